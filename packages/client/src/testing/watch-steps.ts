/** Steps and scripted servers that the tests of watches share. */
import {
  decodeWatchRequest,
  encodeKeyValue,
  encodeStatusResponse,
  encodeWatchResponse,
  type Event,
  EventType,
  MaintenanceMethods,
  newKeyValue,
  newResponseHeader,
  newWatchResponse,
  type WatchCreateRequest,
  type WatchResponse,
} from "@quorate/api";
import { expect } from "vitest";
import { Client } from "../client.ts";
import { fakeConnect, type FakeServerStream } from "./index.ts";
import { answer, type TestNetwork } from "./test-network.ts";
import type { Failure } from "../transport.ts";
import type { WatchBatch, WatchOptions, WatchRequest } from "../watch/watcher.ts";

export const key: Buffer = Buffer.from("k");

/** A put at a revision. Its value is the revision as text, padded to `size`. */
export function put(revision: number, size = 0): Event {
  const value = Buffer.from(String(revision).padEnd(size));
  const kv = encodeKeyValue({ ...newKeyValue(), key, value, modRevision: revision, createRevision: revision });
  return { type: EventType.PUT, kv, prevKv: undefined };
}

/** The server's side of a stream, controlled by the test. */
export class ServedStream {
  readonly endpoint: string;
  readonly metadata: FakeServerStream["metadata"];
  readonly creates: WatchCreateRequest[] = [];
  readonly cancels: number[] = [];
  progressRequests = 0;
  cancelled = false;
  readonly #stream: FakeServerStream;

  /** @param createsAt answers each create request at this revision. */
  constructor(stream: FakeServerStream, createsAt?: number) {
    this.#stream = stream;
    this.endpoint = stream.endpoint;
    this.metadata = stream.metadata;
    stream.onCancel(() => {
      this.cancelled = true;
    });
    stream.onMessage((message) => {
      const request = decodeWatchRequest(message);
      if (request.createRequest !== undefined) this.creates.push(request.createRequest);
      if (request.createRequest !== undefined && createsAt !== undefined)
        this.created(this.creates.length - 1, createsAt);
      if (request.cancelRequest !== undefined) this.cancels.push(request.cancelRequest.watchId);
      if (request.progressRequest !== undefined) this.progressRequests += 1;
    });
  }

  send(response: Partial<WatchResponse>, revision: number): void {
    const header = { ...newResponseHeader(), revision };
    this.#stream.write(encodeWatchResponse({ ...newWatchResponse(), header, ...response }));
  }

  created(watchId: number, revision: number): void {
    this.send({ created: true, watchId }, revision);
  }

  events(watchId: number, events: Event[], revision: number, fragment = false): void {
    this.send({ watchId, events, fragment }, revision);
  }

  lose(message = "connection lost", status = 14): void {
    this.#stream.fail(status, message);
  }
}

interface FakeCluster {
  readonly client: Client;
  readonly streams: ServedStream[];
  readonly pauses: number[];
}

/** @param refuse returns the error for streams that cannot be opened. */
export function fakeCluster(
  endpoints: readonly string[],
  refuse?: (endpoint: string, count: number) => Failure | undefined,
): FakeCluster {
  const streams: ServedStream[] = [];
  const pauses: number[] = [];
  let count = 0;
  const connect = fakeConnect({
    unary: ({ path, endpoint }) => {
      expect(path).toBe(MaintenanceMethods.status);
      return { ok: true, message: encodeStatusResponse({ version: endpoint.startsWith("old") ? "3.5.7" : "3.5.8" }) };
    },
    stream: (stream) => {
      count += 1;
      const refusal = refuse?.(stream.endpoint, count);
      if (refusal === undefined) streams.push(new ServedStream(stream));
      return refusal;
    },
  });
  let nowMs = 0;
  const pause = async (ms: number): Promise<void> => {
    pauses.push(ms);
    nowMs += ms;
  };
  return {
    client: new Client({ followMembers: false, endpoints, connect, pause, nowMs: () => nowMs }),
    streams,
    pauses,
  };
}

/** Waits until everything that was sent has arrived. */
export async function settle(): Promise<void> {
  for (let turn = 0; turn < 20; turn++) await new Promise((resolve) => setImmediate(resolve));
}

/** Starts a watch that the server has created with the id 0. */
export async function watching(
  { client, streams }: FakeCluster,
  request: WatchRequest = { key },
  options: WatchOptions = {},
): Promise<{ watch: AsyncIterableIterator<WatchBatch, undefined>; served: ServedStream }> {
  const watch = client.watch(request, options);
  await settle();
  const served = streams.at(-1) as ServedStream;
  served.created(0, 10);
  await settle();
  return { watch, served };
}

export const revisions = (batch: IteratorResult<WatchBatch, undefined>): number[] | undefined =>
  batch.value?.events.map((event) => event.kv.modRevision);

/** Starts servers with this version, and returns their streams. Each creates its watches at revision 10 unless `isManual`. */
export function serveWatches(
  net: TestNetwork,
  { hosts = "a", version = "3.6.0", isManual = false } = {},
): ServedStream[] {
  const streams: ServedStream[] = [];
  const header = { ...newResponseHeader(), revision: 10 };
  for (const host of hosts.split(" ")) {
    net.servers.set(host, {
      unary: () => answer(encodeStatusResponse({ header, version })),
      stream: (stream) => void streams.push(new ServedStream(stream, isManual ? undefined : 10)),
    });
  }
  net.time.random = () => 0;
  return streams;
}
