import {
  decodeWatchRequest,
  encodeKeyValue,
  encodeStatusResponse,
  encodeWatchResponse,
  newEvent,
  newKeyValue,
  newResponseHeader,
  type WatchRequest,
  type WatchResponse,
} from "@quorate/api";
import { VirtualClock } from "@quorate/base/testing";
import type { Outcome } from "@quorate/client";
import type { FakeServerStream } from "@quorate/client/testing";
import { expect, test, vi } from "vitest";
import { contextFor } from "../testing/context.ts";
import type { BroadcastReceiver } from "./broadcast.ts";
import { Broadcasts } from "./broadcasts.ts";
import { ProgressRequests } from "./progress-requests.ts";

const range = { key: Buffer.from("k"), rangeEnd: new Uint8Array(0) };

/** A cluster that only records the requests for watches. The test sends the events. */
class Cluster {
  readonly requests: WatchRequest[] = [];
  readonly clock: VirtualClock = new VirtualClock();
  readonly broadcasts: Broadcasts;
  /** The watches that start after the next revision. They have a stream of their own. */
  readonly checks: { startRevision: number; refuse(): void }[] = [];
  #stream: FakeServerStream | undefined;

  constructor() {
    const unary = (): Outcome => ({ ok: true, message: encodeStatusResponse({ version: "3.6.0" }) });
    const stream = (opened: FakeServerStream): void => {
      let isForChecks = false;
      const answer = (response: Partial<WatchResponse>) =>
        opened.write(encodeWatchResponse({ header: { ...newResponseHeader(), revision: 100 }, ...response }));
      opened.onMessage((message) => {
        const request = decodeWatchRequest(message);
        const startRevision = request.createRequest?.startRevision ?? 0;
        isForChecks ||= startRevision > 101;
        if (!isForChecks) {
          this.#stream = opened;
          this.#take(request);
        } else if (startRevision > 0) {
          answer({ created: true });
          this.checks.push({ startRevision, refuse: () => answer({ canceled: true, compactRevision: 1 }) });
        }
      });
    };
    this.broadcasts = new Broadcasts(contextFor({ stream, unary }, { clock: this.clock }), []);
  }

  get created(): number[] {
    return this.requests.flatMap(({ createRequest }) => createRequest?.startRevision ?? []);
  }

  #take(request: WatchRequest): void {
    this.requests.push(request);
    if (request.createRequest !== undefined) this.send({ watchId: this.created.length - 1, created: true });
  }

  send(response: Partial<WatchResponse>, revision = 100): void {
    this.#stream?.write(encodeWatchResponse({ header: { ...newResponseHeader(), revision }, ...response }));
  }

  async put(watchId: number, modRevision: number): Promise<void> {
    const kv = encodeKeyValue({ ...newKeyValue(), key: range.key, modRevision });
    this.send({ watchId, events: [{ ...newEvent(), kv }] }, 100);
    await settled();
  }
}

const settled = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

class TestReceiver implements BroadcastReceiver {
  nextRevision: number;
  readonly withPrevious: boolean;
  readonly seen: number[] = [];

  constructor(nextRevision: number, withPrevious = false) {
    this.nextRevision = nextRevision;
    this.withPrevious = withPrevious;
  }

  deliver({ lastRevision, isProgress }: { readonly lastRevision: number; readonly isProgress: boolean }): void {
    if (lastRevision < this.nextRevision) return;
    if (!isProgress) this.seen.push(lastRevision);
    this.nextRevision = lastRevision + 1;
  }

  fail(): void {
    this.seen.push(-1);
  }
}

test("a new watcher gets events at once while another watcher of the key reads old ones", async () => {
  const cluster = new Cluster();
  const old = new TestReceiver(1);
  const current = new TestReceiver(101);
  cluster.broadcasts.add(range, old, 100);
  cluster.broadcasts.add(range, current, 100);
  await settled();
  expect(cluster.created).toEqual([1, 101]);
  await cluster.put(0, 50);
  await cluster.put(1, 101);
  await cluster.put(1, 102);
  // The old watch is still behind, so the new one did not join it.
  expect(current.seen).toEqual([101, 102]);
  expect(old.seen).toEqual([50]);
});

test("receivers of a key of 100 kB share a watch, and no map of the proxy has such a long key", async () => {
  const cluster = new Cluster();
  const long = { key: Buffer.alloc(100_000, "k"), rangeEnd: new Uint8Array(0) };
  const set = vi.spyOn(Map.prototype, "set");
  for (let i = 0; i < 2; i++) cluster.broadcasts.add(long, new TestReceiver(101), 100);
  const lengths = set.mock.calls.map(([key]) => (typeof key === "string" ? key.length : 0));
  set.mockRestore();
  await settled();
  expect(cluster.created).toEqual([101]);
  expect(Math.max(...lengths)).toBeLessThan(1000);
});

test("two watches of a key become one when the older one has caught up", async () => {
  const cluster = new Cluster();
  const receivers = [new TestReceiver(1), new TestReceiver(101)];
  for (const one of receivers) cluster.broadcasts.add(range, one, 100);
  await settled();
  cluster.send({ watchId: -1 });
  await settled();
  expect(cluster.requests.filter(({ cancelRequest }) => cancelRequest !== undefined)).toHaveLength(1);
  const left = cluster.requests.some(({ cancelRequest }) => cancelRequest?.watchId === 0) ? 1 : 0;
  await cluster.put(left, 101);
  expect(receivers.map(({ seen }) => seen)).toEqual([[101], [101]]);
});

test("watchers that want previous values and others share the watch that has them", async () => {
  const cluster = new Cluster();
  cluster.broadcasts.add(range, new TestReceiver(101, true), 100);
  cluster.broadcasts.add(range, new TestReceiver(101), 100);
  await settled();
  expect(cluster.created).toEqual([101]);
  expect(cluster.requests[0]?.createRequest?.prevKv).toBe(true);
});

test("a future watch starts at once at the cluster, and progress is requested as long as somebody waits for it", async () => {
  const cluster = new Cluster();
  cluster.broadcasts.add(range, new TestReceiver(1_000_000), 100);
  await settled();
  expect(cluster.created).toEqual([101]);
  const waiting = {};
  cluster.broadcasts.progress.start(waiting);
  for (let i = 0; i < 3; i++) await cluster.clock.advance(100);
  cluster.broadcasts.progress.stop(waiting);
  await cluster.clock.advance(1000);
  await settled();
  expect(cluster.requests.filter(({ progressRequest }) => progressRequest !== undefined)).toHaveLength(4);
});

test.each([
  ["ends as compacted if the cluster refuses it", 0, [-1]],
  ["is checked only for a few seconds, and then gets its events", 10_000, [1000]],
])("a future watch %s", async (_, waitMs, seen) => {
  const cluster = new Cluster();
  const [future, current] = [new TestReceiver(1000), new TestReceiver(101)];
  for (const one of [future, current]) cluster.broadcasts.add(range, one, 100);
  await settled();
  expect(cluster.checks.map(({ startRevision }) => startRevision)).toEqual([1000]);
  await cluster.clock.advance(waitMs);
  cluster.checks[0].refuse();
  await settled();
  await cluster.put(0, 1000);
  expect([future.seen, current.seen]).toEqual([seen, [1000]]);
});

test("a watcher that shares a watch keeps its events when the history that only another one needs was compacted", async () => {
  const cluster = new Cluster();
  const receivers = [new TestReceiver(5), new TestReceiver(50), new TestReceiver(60)];
  for (const one of receivers) cluster.broadcasts.add(range, one, 100);
  await settled();
  expect(cluster.created).toEqual([5]);
  cluster.send({ watchId: 0, canceled: true, compactRevision: 50 });
  await settled();
  expect(cluster.created).toEqual([5, 50]);
  await cluster.put(1, 70);
  expect(receivers.map(({ seen }) => seen)).toEqual([[-1], [70], [70]]);
});

test("the cluster is asked for progress every 100 ms, however many wait, and again after a time without any", async () => {
  const clock = new VirtualClock();
  const asked: number[] = [];
  const progress = new ProgressRequests(clock, () => asked.push(clock.nowMs()));
  const first = {};
  const second = {};
  progress.start(first);
  progress.start(second);
  progress.stop(first);
  await clock.advance(150);
  progress.stop(second);
  await clock.advance(300);
  progress.start(first);
  expect(asked).toEqual([0, 100, 450]);
});
