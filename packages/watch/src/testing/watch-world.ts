import { largestLimits, MemoryPool, SeededRandom, silentLogger, textOfBytes, utf8Encode } from "@quorate/base";
import { VirtualClock } from "@quorate/base/testing";
import { ChangeFeed, decodeKeyValue, MvccStore, noLease } from "@quorate/mvcc";
import { MemoryMeta, MemoryRows } from "@quorate/mvcc/conformance";
import {
  type EventBatch,
  type WatchChannel,
  type HubWatcher,
  WatchHub,
  type WatchSink,
  type WatchSpec,
} from "../index.ts";

export type Op = { readonly put: string; readonly value?: string } | { readonly delete: string; readonly end?: string };

/** An event as a client received it. */
export interface ReceivedEvent {
  readonly revision: number;
  readonly key: string;
  readonly isDeletion: boolean;
}

/** The range of all keys. */
export const everything = { key: utf8Encode("\0"), rangeEnd: utf8Encode("") };

export const revisionsOf = (events: readonly ReceivedEvent[] | undefined): number[] =>
  (events ?? []).map(({ revision }) => revision);

/** A client with one channel. It stores its events, and can stop reading. */
export class TestClient implements WatchSink {
  readonly channel: WatchChannel;
  /** The events of each watcher, by its ID. */
  readonly events: Map<number, ReceivedEvent[]> = new Map();
  readonly batches: Map<number, { readonly batch: EventBatch; readonly revision: number }[]> = new Map();
  readonly compactedAt: Map<number, number> = new Map();
  /** The answers to progress requests. */
  readonly progressed: number[] = [];
  reads = true;

  constructor(hub: WatchHub) {
    this.channel = hub.open(this);
  }

  deliver(watcher: HubWatcher, batch: EventBatch, revision: number): boolean {
    const events = this.events.get(watcher.id) ?? [];
    this.events.set(watcher.id, events);
    for (const event of batch.events) {
      events.push({ revision: event.revision, key: event.key, isDeletion: event.isDeletion });
    }
    const batches = this.batches.get(watcher.id) ?? [];
    this.batches.set(watcher.id, [...batches, { batch, revision }]);
    return this.reads;
  }

  compacted(watcher: HubWatcher, compactRevision: number): void {
    this.compactedAt.set(watcher.id, compactRevision);
  }

  progress(revision: number): void {
    this.progressed.push(revision);
  }

  /** Requests the progress. Returns whether the answer has come at once. */
  asksProgress(world: WatchWorld): boolean {
    const before = this.progressed.length;
    this.channel.requestProgress(world.store.revision);
    return this.progressed.length > before;
  }

  read(): void {
    this.reads = true;
    this.channel.resume();
  }
}

/** Creates a watcher. @throws Error if it is refused. */
export function createWatcher(world: WatchWorld, client: TestClient, spec: WatchSpec): HubWatcher {
  const watcher = client.channel.create(spec, world.store.revision);
  if (typeof watcher === "string") throw new Error(watcher);
  return watcher;
}

/** A store with a watch hub, and the complete history of its changes. */
export class WatchWorld {
  readonly clock: VirtualClock;
  readonly feed: ChangeFeed;
  readonly hub: WatchHub;
  readonly failures: unknown[] = [];
  /** All changes in their order. */
  readonly history: ReceivedEvent[] = [];
  readonly #transactions: (readonly Op[])[] = [];

  /** @param watchEvents the memory for events. */
  constructor(seed = 1, watchEvents: number = largestLimits.watchEvents) {
    const random = new SeededRandom(seed);
    // Each reading takes some time, so that turns sometimes exceed their budget.
    this.clock = new VirtualClock({ readingMs: () => random.below(3) });
    this.feed = new ChangeFeed(openStore(new MemoryRows(), new MemoryMeta()));
    this.hub = new WatchHub(this.feed, this.clock, (error) => this.failures.push(error), {
      watches: new MemoryPool(largestLimits.pool).watches,
      eventBytesMax: watchEvents,
    });
  }

  get store(): MvccStore {
    return this.feed.store;
  }

  apply(...ops: readonly Op[]): void {
    this.#transactions.push(ops);
    this.#record(this.store, ops, true);
  }

  #record(store: MvccStore, ops: readonly Op[], publish: boolean): void {
    const changes = execute(store, ops);
    for (const { key, revision, kind } of changes) {
      this.history.push({ revision, key: textOfBytes(key), isDeletion: kind === "delete" });
    }
    if (publish && changes.length > 0) this.feed.publish(store, changes, store.revision);
  }

  /** Replaces the store with one that has the additional transactions `missed` and is compacted to a revision. */
  installSnapshot(missed: readonly (readonly Op[])[], compactRevision: number | undefined): void {
    const [rows, meta] = [new MemoryRows(), new MemoryMeta()];
    const next = openStore(rows, meta);
    for (const ops of this.#transactions) execute(next, ops);
    for (const ops of missed) {
      this.#transactions.push(ops);
      this.#record(next, ops, false);
    }
    const revision = Math.max(compactRevision ?? 0, this.store.compactRevision);
    if (revision > 0) compact(next, revision);
    // As in a member, the index of the new store is restored from its rows.
    this.feed.replaceStore(openStore(rows, meta));
  }

  compact(revision: number): void {
    compact(this.store, revision);
  }

  /** Runs turns until the hub has nothing to do, and all compactions are done. */
  settle(): void {
    for (let turns = 0; this.clock.runTurn(); turns++) {
      this.store.stepCompaction(1000);
      if (turns > 20_000) throw new Error("the hub does not come to rest");
    }
    finishCompactions(this.store);
    if (this.store.compacting) throw new Error("a compaction waits although the hub has nothing to do");
  }

  /** Decodes the `KeyValue` of the last event. */
  static kv(batch: EventBatch): { key: string; value: string; previous: string | undefined } {
    const { kv, previous } = batch.event;
    const { key, value } = decodeKeyValue(kv);
    const before = previous === undefined ? undefined : textOfBytes(decodeKeyValue(previous).value);
    return { key: textOfBytes(key), value: textOfBytes(value), previous: before };
  }
}

function openStore(rows: MemoryRows, meta: MemoryMeta): MvccStore {
  const store = new MvccStore(rows, meta, { logger: silentLogger });
  const job = store.restore();
  while (!job.step(1000));
  return store;
}

function execute(store: MvccStore, ops: readonly Op[]): ReturnType<ReturnType<MvccStore["begin"]>["end"]> {
  const txn = store.begin();
  for (const op of ops) {
    if ("put" in op) txn.put(utf8Encode(op.put), utf8Encode(op.value ?? `${op.put}@${txn.revision}`), noLease);
    else txn.deleteRange(utf8Encode(op.delete), op.end === undefined ? undefined : utf8Encode(op.end));
  }
  return txn.end();
}

function compact(store: MvccStore, revision: number): void {
  store.compact(revision);
  finishCompactions(store);
}

/** Compacts until nothing is left, or until the hub has to read something first. */
function finishCompactions(store: MvccStore): void {
  while (store.stepCompaction(1000) === "working");
}
