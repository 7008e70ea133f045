import {
  decodeWatchResponse,
  encodeRangeResponse,
  newResponseHeader,
  newWatchCreateRequest,
  newWatchRequest,
  Status,
  type WatchResponse,
} from "@quorate/api";
import { MemoryBudget } from "@quorate/base";
import { failed } from "@quorate/client/testing";
import { VirtualClock } from "@quorate/base/testing";
import type { ServerStream } from "@quorate/grpc";
import { expect, test } from "vitest";
import type { ProxyContext } from "../context.ts";
import type { EncodedRange } from "../key-range.ts";
import { contextFor } from "../testing/context.ts";
import { Broadcasts } from "./broadcasts.ts";
import { CurrentRevision } from "./current-revision.ts";
import { type WatchParts, ProxyWatchStream } from "./watch-stream.ts";

const settled = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

function partsOf(context: ProxyContext): WatchParts & { revision: CurrentRevision } {
  const { clock, scheduler, namespace } = context;
  const revision = new CurrentRevision(context);
  return {
    clock,
    scheduler,
    caller: context.caller,
    credentials: [],
    broadcasts: new Broadcasts(context, []),
    revision,
    memory: context.pool.watches,
    namespace,
  };
}

test("requests for progress that arrive together get one answer, after the watches that were requested with them", async () => {
  const header = { ...newResponseHeader(), revision: 9 };
  const context = contextFor({ unary: () => ({ ok: true, message: encodeRangeResponse({ header }) }) });
  const responses: WatchResponse[] = [];
  const client = {
    onDrain: () => undefined,
    holdRequest: () => undefined,
    resume: () => undefined,
    write: ([message]: readonly [Uint8Array]) => responses.push(decodeWatchResponse(message)) > 0,
  };
  const parts = partsOf(context);
  const stream = new ProxyWatchStream(client as unknown as ServerStream, parts);
  const createRequest = { ...newWatchCreateRequest(), key: Buffer.from("k") };
  stream.take({ ...newWatchRequest(), createRequest });
  await settled();
  for (let i = 0; i < 100; i++) stream.take({ ...newWatchRequest(), progressRequest: {} });
  stream.take({ ...newWatchRequest(), createRequest });
  for (let turn = 0; turn < 5; turn++) await settled();
  const texts = responses.map(({ watchId, created }) => `${created ? "created" : "progress"} ${watchId}`);
  // The first request was handled alone.
  expect(texts).toEqual(["created 0", "progress -1", "created 1", "progress -1"]);
  stream.close();
});

test("the answer to a progress request waits for the old events of a watch that was created after the request", async () => {
  const header = { ...newResponseHeader(), revision: 9 };
  const context = contextFor({ unary: () => ({ ok: true, message: encodeRangeResponse({ header }) }) });
  const ids: number[] = [];
  const client = {
    onDrain: () => undefined,
    holdRequest: () => undefined,
    resume: () => undefined,
    write: ([message]: readonly [Uint8Array]) => ids.push(decodeWatchResponse(message).watchId) > 0,
  };
  const stream = new ProxyWatchStream(client as unknown as ServerStream, partsOf(context));
  const createRequest = { ...newWatchCreateRequest(), key: Buffer.from("k"), startRevision: 2 };
  for (const request of [
    { createRequest },
    { progressRequest: {} },
    { createRequest },
    { cancelRequest: { watchId: 0 } },
  ]) {
    stream.take({ ...newWatchRequest(), ...request });
    await settled();
  }
  // Two watches were created, and one was cancelled. The other one has not got its events.
  expect(ids).toEqual([0, 1, 0]);
  stream.close();
});

test("a cancelled watch of a proxy uses no memory while no member can be reached", async () => {
  const context = contextFor({ unary: () => failed(Status.unavailable, "no connection") });
  const parts = partsOf(context);
  const { revision } = parts;
  const waits = new Set<unknown>();
  const read = revision.read.bind(revision);
  revision.read = (take) => {
    const leave = read(take);
    waits.add(take);
    return () => waits.delete(take) && leave();
  };
  const client = { onDrain: () => undefined, holdRequest: () => undefined } as unknown as ServerStream;
  const createRequest = { ...newWatchCreateRequest(), key: Buffer.from("k") };
  const open = (): ProxyWatchStream => {
    const stream = new ProxyWatchStream(client, parts);
    stream.take({ ...newWatchRequest(), createRequest });
    return stream;
  };
  const first = open();
  await settled();
  const second = open();
  expect(waits.size).toBe(2);
  first.close();
  second.close();
  second.take({ ...newWatchRequest(), createRequest });
  expect(waits.size).toBe(0);
  await context.caller.close();
});

test("watches of a proxy keep only their keys in memory, and are refused when there are too many", async () => {
  const header = { ...newResponseHeader(), revision: 9 };
  const context = contextFor({ unary: () => ({ ok: true, message: encodeRangeResponse({ header }) }) });
  const ranges: EncodedRange[] = [];
  const broadcasts = {
    add: (range: EncodedRange) => ranges[ranges.push(range) - 1],
    remove: () => undefined,
    progress: { stop() {} },
  };
  const memory = new MemoryBudget(250_000);
  const parts = { ...partsOf(context), broadcasts: broadcasts as unknown as Broadcasts, memory };
  const responses: WatchResponse[] = [];
  const held: number[] = [];
  const client = {
    onDrain: () => undefined,
    holdRequest: (bytes: number) => held.push(bytes),
    resume: () => undefined,
    write: ([message]: readonly [Uint8Array]) => responses.push(decodeWatchResponse(message)) > 0,
  };
  const stream = new ProxyWatchStream(client as unknown as ServerStream, parts);
  const chunk = new Uint8Array(1_000_000);
  const create = async (): Promise<void> => {
    stream.take({
      ...newWatchRequest(),
      createRequest: { ...newWatchCreateRequest(), key: chunk.subarray(0, 100_000) },
    });
    for (let turn = 0; turn < 3; turn++) await settled();
  };
  for (let i = 0; i < 3; i++) await create();
  expect(held).toEqual([100_000, 0, 100_000, 0, 100_000, 0]);
  expect(ranges.map(({ key }) => key.buffer.byteLength)).toEqual([100_000, 100_000]);
  expect(responses.map(({ canceled }) => canceled)).toEqual([false, false, true]);
  stream.take({ ...newWatchRequest(), cancelRequest: { watchId: 0 } });
  await create();
  expect(responses.at(-1)).toMatchObject({ created: true, canceled: false });
  stream.close();
});

test("the watches of a client that has left end in several turns, so that a proxy continues to serve others", async () => {
  const header = { ...newResponseHeader(), revision: 9 };
  const clock = new VirtualClock();
  const context = contextFor({ unary: () => ({ ok: true, message: encodeRangeResponse({ header }) }) }, { clock });
  let ended = 0;
  const broadcasts = { add: (range) => range, remove: () => (ended += 1), progress: { stop: () => undefined } };
  const parts = { ...partsOf(context), broadcasts: broadcasts as unknown as Broadcasts };
  const ignored = (): void => undefined;
  const client = { onDrain: ignored, holdRequest: ignored, resume: ignored, pause: ignored, write: () => true };
  const stream = new ProxyWatchStream(client as unknown as ServerStream, parts);
  const createRequest = { ...newWatchCreateRequest(), key: Buffer.from("k") };
  for (let i = 0; i < 2000; i++) stream.take({ ...newWatchRequest(), createRequest });
  for (let turn = 0; turn < 10; turn++) await settled();
  stream.close();
  expect(ended).toBeLessThan(500);
  await clock.advance(1000);
  expect(ended).toBe(2000);
});

test("a stream that ends while it takes the next requests creates no watches any more", async () => {
  const header = { ...newResponseHeader(), revision: 9 };
  const context = contextFor({ unary: () => ({ ok: true, message: encodeRangeResponse({ header }) }) });
  const added: EncodedRange[] = [];
  const broadcasts = {
    add: (range: EncodedRange) => added[added.push(range) - 1],
    progress: { stop: () => undefined },
  };
  const parts = { ...partsOf(context), broadcasts: broadcasts as unknown as Broadcasts };
  const client = { onDrain: () => undefined, holdRequest: () => undefined, resume: () => stream.close() };
  const stream = new ProxyWatchStream(client as unknown as ServerStream, parts);
  stream.take({ ...newWatchRequest(), createRequest: { ...newWatchCreateRequest(), key: Buffer.from("k") } });
  for (let turn = 0; turn < 3; turn++) await settled();
  expect(added).toEqual([]);
});
