import {
  decodeWatchResponse,
  encodeCompactionRequest,
  encodeDeleteRangeRequest,
  encodePutRequest,
  encodeWatchRequest,
  KVMethods,
  newWatchCreateRequest,
  type WatchCreateRequest,
  WatchMethods,
  type WatchResponse,
} from "@quorate/api";
import { utf8Encode } from "@quorate/base";
import { largestMapIn } from "@quorate/base/testing";
import { Metadata } from "@quorate/grpc";
import { describe, expect, test } from "vitest";
import { ServedMember, type TestStream } from "../../testing/served-member.ts";

const key = utf8Encode("key");

const create = (request: Partial<WatchCreateRequest>): Uint8Array =>
  encodeWatchRequest({ createRequest: { ...newWatchCreateRequest(), key, ...request } });
const cancel = (watchId: number): Uint8Array => encodeWatchRequest({ cancelRequest: { watchId } });
const askProgress: Uint8Array = encodeWatchRequest({ progressRequest: {} });

function put(served: ServedMember, value = "value"): Promise<Uint8Array> {
  return served.call(KVMethods.put, encodePutRequest({ key, value: utf8Encode(value) }));
}

/** Returns the responses since the last call. */
const take = (stream: TestStream): WatchResponse[] => stream.answers.splice(0).map(decodeWatchResponse);

/** Summarizes a response. */
function told({ watchId, created, canceled, cancelReason, compactRevision, header, events }: WatchResponse): string {
  const kind = [
    created ? "created" : "",
    canceled ? "canceled" : "",
    events.length > 0 ? `${events.length} events` : "",
  ];
  const rest = [cancelReason, compactRevision > 0 ? `compacted ${compactRevision}` : ""];
  return [watchId, ...kind, ...rest, `at ${header?.revision}`].filter((word) => word !== "").join(" ");
}

describe("a watch stream", () => {
  test("a watch stream answers requests and sends events in order, also after a refused request", async () => {
    const served = await ServedMember.start();
    const stream = served.stream(WatchMethods.watch);
    stream.send(create({}));
    stream.send(create({ startRevision: -1 }));
    stream.send(create({ rangeEnd: key }));
    stream.send(create({ watchId: 9 }));
    stream.send(create({ watchId: 9 }));
    stream.send(cancel(77));
    stream.send(encodeWatchRequest({}));
    await put(served);
    stream.send(cancel(9));
    await put(served);
    stream.send(askProgress);
    expect(take(stream).map(told)).toEqual([
      "0 created at 1",
      "-1 created canceled etcdserver: mvcc: required revision has been compacted at 1",
      "-1 created canceled mvcc: watcher range is empty at 1",
      "9 created at 1",
      "-1 created canceled mvcc: duplicate watch ID provided on the WatchStream at 1",
      "9 1 events at 2",
      "0 1 events at 2",
      "9 canceled at 2",
      "0 1 events at 3",
      "-1 at 3",
    ]);
  });

  test("a client that has chosen the highest watch ID and all low ones gets a refusal, and the member continues", async () => {
    const served = await ServedMember.start();
    const stream = served.stream(WatchMethods.watch);
    for (let watchId = 1; watchId <= 1000; watchId++) stream.send(create({ watchId }));
    stream.send(create({ watchId: Number.MAX_SAFE_INTEGER }));
    take(stream);
    for (let i = 0; i < 3; i++) stream.send(create({}));
    const refusal = "-1 created canceled mvcc: duplicate watch ID provided on the WatchStream at 1";
    expect(take(stream).map(told)).toEqual(["0 created at 1", refusal, refusal]);
  });

  test("a malformed message ends only its own watch stream", async () => {
    const served = await ServedMember.start();
    const broken = served.stream(WatchMethods.watch);
    const other = served.stream(WatchMethods.watch);
    for (const stream of [broken, other]) stream.send(create({}));
    broken.send(Uint8Array.of(0x0a, 0xff));
    expect(broken.failure).toContain("failed to unmarshal");
    await put(served);
    expect([take(broken).length, take(other).length]).toEqual([1, 2]);
    expect(served.member.watches.channelCount).toBe(1);
  });

  test("a watcher of compacted history is created, gets one cancellation, and can still be cancelled", async () => {
    const served = await ServedMember.start();
    for (let i = 0; i < 4; i++) await put(served);
    await served.call(KVMethods.compact, encodeCompactionRequest({ revision: 4 }));
    const stream = served.stream(WatchMethods.watch);
    stream.send(create({ startRevision: 2 }));
    await served.clock.advance(100);
    stream.send(askProgress);
    stream.send(cancel(0));
    expect(take(stream).map(told)).toEqual(["0 created at 5", "0 canceled compacted 4 at 0", "0 canceled at 5"]);
  });

  test("quiet watchers with progress_notify get progress notifications", async () => {
    const served = await ServedMember.start(["--watch-progress-notify-interval=1s"]);
    const stream = served.stream(WatchMethods.watch);
    stream.send(create({ progressNotify: true }));
    stream.send(create({}));
    take(stream);
    await served.clock.advance(1150);
    expect(take(stream).map(told)).toEqual(["0 at 1"]);
    await put(served);
    take(stream);
    await served.clock.advance(1000);
    expect(take(stream)).toEqual([]);
    await served.clock.advance(1150);
    expect(take(stream).map(told)).toEqual(["0 at 2"]);
    stream.cancel();
    await served.clock.advance(5000);
    expect(take(stream)).toEqual([]);
  });

  test("very many watchers with progress_notify and fragment are stored in small maps", async () => {
    const served = await ServedMember.start();
    const stream = served.stream(WatchMethods.watch);
    const request = create({ progressNotify: true, fragment: true });
    const largest = largestMapIn(() => {
      for (let i = 0; i < 40_000; i++) stream.send(request);
    });
    expect(largest).toBe(32_768);
  });

  test("a watch stream gets no progress notifications while its client does not read", async () => {
    const served = await ServedMember.start(["--watch-progress-notify-interval=100ms"]);
    const stream = served.stream(WatchMethods.watch);
    for (let i = 0; i < 20; i++) stream.send(create({ progressNotify: true }));
    take(stream);
    stream.reads = false;
    await served.clock.advance(5000);
    expect(take(stream)).toHaveLength(1);
    stream.drain();
    await served.clock.advance(115);
    expect(take(stream)).toHaveLength(20);
  });

  test("large watch responses are split between events if the watcher allows fragments", async () => {
    const served = await ServedMember.start(["--max-request-bytes=100000"]);
    for (let i = 0; i < 10; i++) await put(served, "v".repeat(90_000));
    const stream = served.stream(WatchMethods.watch);
    stream.send(create({ startRevision: 2, fragment: true }));
    stream.send(create({ startRevision: 2 }));
    take(stream);
    await served.clock.advance(100);
    const answers = take(stream);
    const shape = (id: number): unknown[] =>
      answers.filter(({ watchId }) => watchId === id).map(({ events, fragment }) => [events.length, fragment]);
    expect(shape(0)).toEqual([
      [6, true],
      [4, false],
    ]);
    expect(shape(1)).toEqual([[10, false]]);
  });

  test("a watcher gets previous pairs on request, and no events of filtered types", async () => {
    const served = await ServedMember.start();
    const stream = served.stream(WatchMethods.watch);
    stream.send(create({ prevKv: true, filters: [0] }));
    stream.send(create({ filters: [1, 42] }));
    await put(served);
    await served.call(KVMethods.deleteRange, encodeDeleteRangeRequest({ key }));
    const events = take(stream).flatMap(({ watchId, events: batch }) => batch.map((event) => ({ watchId, event })));
    expect(events).toMatchObject([
      { watchId: 1, event: { type: 0, prevKv: undefined } },
      { watchId: 0, event: { type: 1, prevKv: expect.any(Uint8Array) } },
    ]);
  });

  test("a watch stream reads no requests while its client does not read", async () => {
    const served = await ServedMember.start();
    const stream = served.stream(WatchMethods.watch);
    stream.reads = false;
    stream.send(create({}));
    expect(stream.isPaused).toBe(true);
    for (let i = 0; i < 5; i++) await put(served);
    expect(take(stream).map(told)).toEqual(["0 created at 1", "0 1 events at 2"]);
    stream.drain();
    await served.clock.advance(100);
    expect(stream.isPaused).toBe(false);
    expect(take(stream).map(told)).toEqual(["0 4 events at 6"]);
  });

  test("a watch stream that requires a leader ends when the member has none, and others stay open", async () => {
    const served = await ServedMember.start();
    const metadata = new Metadata();
    metadata.add("hasleader", "true");
    const wanting = served.stream(WatchMethods.watch, metadata);
    const patient = served.stream(WatchMethods.watch);
    Object.defineProperty(served.member, "lead", { get: () => 0n });
    await served.clock.advance(2500);
    expect(wanting.failure).toBeUndefined();
    await served.clock.advance(1000);
    expect([wanting.failure, patient.failure]).toEqual(["etcdserver: no leader", undefined]);
    expect(served.stream(WatchMethods.watch, metadata).failure).toBe("etcdserver: no leader");
  });

  test("a watch stream ends when the server stops, and later ones end at once", async () => {
    const served = await ServedMember.start();
    const stream = served.stream(WatchMethods.watch);
    served.streams.close();
    expect(stream.failure).toBe("etcdserver: server stopped");
    expect(served.stream(WatchMethods.watch).failure).toBe("etcdserver: server stopped");
    expect(served.member.watches.channelCount).toBe(0);
  });
});

test("a progress request that arrives while revisions are joined is answered after their events", async () => {
  const served = await ServedMember.start();
  const stream = served.stream(WatchMethods.watch);
  for (let i = 0; i < 40; i++) stream.send(create({}));
  take(stream);
  served.member.storage.changes.subscribe({ onChanges: () => stream.send(askProgress), onStoreReplaced: () => {} });
  await put(served);
  const responses = take(stream).map(told);
  expect(responses).toHaveLength(41);
  expect(responses.at(-1)).toBe("-1 at 2");
});

test("a revision of nearly 4 MiB does not share its response with earlier revisions", async () => {
  const served = await ServedMember.start();
  const rangeEnd = utf8Encode("kez");
  for (let i = 0; i < 4; i++) {
    const request = { key: utf8Encode(`key${i}`), value: new Uint8Array(1_045_000) };
    await served.call(KVMethods.put, encodePutRequest(request));
  }
  await put(served, "v".repeat(10_000));
  await served.call(KVMethods.deleteRange, encodeDeleteRangeRequest({ key, rangeEnd }));
  const stream = served.stream(WatchMethods.watch);
  stream.send(create({ rangeEnd, prevKv: true, startRevision: 6 }));
  await served.clock.advance(100);
  expect(Math.max(...stream.answers.map(({ length }) => length))).toBeLessThan(4 * 2 ** 20);
  expect(take(stream).map(told)).toEqual(["0 created at 7", "0 1 events at 6", "0 5 events at 7"]);
});
