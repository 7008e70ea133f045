/** A watch of a range that notices if the cluster has left the timeline that it follows. */
import {
  decodeKeyValue,
  type KeyValue,
  KvError,
  type RangeRequest,
  type RangeResponse,
  type ResponseHeader,
  SortOrder,
  SortTarget,
} from "@quorate/api";
import { AbortError, equalBytes } from "@quorate/base";
import { ClientError, closedError, deadlineError, failureOf } from "../errors.ts";
import { firstOf } from "../signals.ts";
import type { WatchBatch, WatchEvent } from "../watch/watcher.ts";
import type { Calls } from "./calls.ts";
import type { KeyRange } from "./entries.ts";
import { RestoredError } from "./errors.ts";
import type { CallLimits } from "./input.ts";

/** What a reader of all keys of the range knows about them. */
export interface KnownKeys {
  readonly clusterId: bigint;
  /** The keys with the highest `modRevision`, in their order. */
  readonly newest: readonly KeyValue[];
  /** The number of keys after the last batch. */
  count(): number;
}

/** `timeoutMs` limits the time until the watch has begun. */
export interface ContinuousWatchOptions extends CallLimits {
  readonly from?: number | undefined;
  readonly prevKv?: boolean | undefined;
  readonly known?: KnownKeys | undefined;
  /** Needs `known`. Called with false when the stream fails, and with true when the reader has caught up after that. */
  readonly onCurrent?: ((isCurrent: boolean) => void) | undefined;
}

/** The range at one revision, as far as a reader needs it to know that it has caught up. */
interface Goal {
  readonly revision: number;
  /** The highest `modRevision`, or 0 if the reader has seen it. */
  readonly lastWrite: number;
  readonly count: number;
}

/** After the last write, only deletions can be missing, and those show in the number of keys. */
function hasCaughtUp(goal: Goal, revision: number, count: number): boolean {
  return revision >= goal.revision || (revision >= goal.lastWrite && count === goal.count);
}

const isSame = (a: KeyValue, b: KeyValue | undefined): boolean =>
  a.modRevision === b?.modRevision && equalBytes(a.key, b.key) && equalBytes(a.value, b.value);

export class ContinuousWatch {
  /** Resolves when a member has created the watch. */
  readonly started: Promise<void>;
  readonly #calls: Calls;
  readonly #range: KeyRange;
  readonly #known: KnownKeys | undefined;
  readonly #batches: AsyncIterableIterator<WatchBatch, undefined>;
  readonly #closing: AbortController = new AbortController();
  readonly #end: ReturnType<typeof firstOf>;
  /** All events up to this revision were delivered. */
  #revision = 0;
  #clusterId = 0n;
  /** The range has no writes from this revision on, except those in `#last`. */
  #since = 1;
  /** Events that end with the last changed revision. */
  #last: readonly WatchEvent[];
  readonly #onCurrent: ContinuousWatchOptions["onCurrent"];
  /** Why the last stream has failed. */
  #interruption: { readonly error: unknown } | undefined;
  #goal: Goal | undefined;

  constructor(calls: Calls, range: KeyRange, options: ContinuousWatchOptions) {
    const { from = 0, prevKv = false, known, signal } = options;
    if (calls.closing.aborted) throw closedError();
    this.#calls = calls;
    this.#range = range;
    this.#known = known;
    this.#last = known?.newest.map((kv) => ({ type: "put", kv, prevKv: undefined })) ?? [];
    const request = { ...range, startRevision: from, prevKv, progressNotify: true };
    this.#onCurrent = options.onCurrent;
    const onInterrupted = (error: unknown): void => {
      this.#interruption = { error };
      this.#goal = undefined;
      this.#onCurrent?.(false);
    };
    this.#batches = calls.client.watch(request, { signal, announcesStarts: true, joinsBatches: true, onInterrupted });
    this.#end = firstOf(signal, calls.closing, this.#closing.signal);
    calls.countWatch(1);
    const onEnd = (): void => {
      this.#end.release();
      calls.countWatch(-1);
      // The caller's signal ends the batches with an error.
      if (signal?.aborted !== true) this.#batches.return?.().catch(() => undefined);
    };
    this.#end.signal.addEventListener("abort", onEnd, { once: true });
    const first = this.#firstBatch(calls.withTimeout(options).timeoutMs ?? 0);
    if (from === 0) calls.holdWrites(first);
    this.started = first.then((header) => header && this.#begin(header, from));
    this.started.catch(() => this.close());
  }

  async #firstBatch(timeoutMs: number): Promise<ResponseHeader | undefined> {
    let isLate = false;
    const timer = this.#calls.time.later(timeoutMs, () => {
      isLate = true;
      this.close();
    });
    const { value } = await this.#batches.next().finally(() => timer.cancel());
    if (!isLate) return value?.header;
    const endpoints = this.#calls.client.endpoints.join(", ");
    const error = this.#interruption?.error;
    const isUnsent = error instanceof ClientError && failureOf(error)?.unsent === true;
    // With a user, the watch still waits for its login.
    const { lastError } = isUnsent
      ? this.#calls.caller.nameError(error.endpoint, error)
      : (this.#calls.lastFailure ?? {});
    throw deadlineError("", {
      lastError,
      explanation: `No member with a leader has accepted the watch at ${endpoints}.`,
    });
  }

  async #begin(header: ResponseHeader, from: number): Promise<void> {
    this.#revision = from === 0 ? header.revision : from - 1;
    this.#since = this.#known === undefined ? this.#revision + 1 : 1;
    this.#clusterId = this.#known?.clusterId ?? header.clusterId;
    // The cluster may have been restored since the known keys were read. A lower revision can also mean that this member lags.
    const isDoubtful = this.#known !== undefined || header.revision < this.#revision;
    if (isDoubtful || header.clusterId !== this.#clusterId) await this.#verify();
  }

  /**
   * Returns the events of the next revisions. Undefined after `close`.
   *
   * @throws CompactedError, RestoredError, and the errors of `Client.watch`.
   */
  async next(): Promise<readonly WatchEvent[] | undefined> {
    try {
      await this.started;
      for (;;) {
        if (this.#goal !== undefined && hasCaughtUp(this.#goal, this.#revision, this.#known?.count() ?? 0)) {
          this.#goal = undefined;
          this.#onCurrent?.(true);
        }
        const { value: batch } = await this.#batches.next();
        if (batch === undefined) return undefined;
        const last = batch.events.at(-1);
        if (last !== undefined) {
          this.#revision = last.kv.modRevision;
          this.#last = batch.events;
          return batch.events;
        }
        if (batch.isStart === true) await this.#verify();
        else this.#revision = batch.header.revision;
      }
    } catch (error) {
      const wasClosed = this.#calls.closing.aborted || this.#closing.signal.aborted;
      this.close();
      if (wasClosed && error instanceof AbortError) return undefined;
      throw error;
    }
  }

  /** A restored cluster may have passed the revision again, so this also compares what the range was at it. */
  async #verify(): Promise<void> {
    const interruption = this.#interruption;
    const { header } = await this.#read({ key: this.#range.key, countOnly: true });
    const { revision = 0, clusterId = 0n } = header ?? {};
    const isOther = clusterId !== this.#clusterId && clusterId !== 0n && this.#clusterId !== 0n;
    if (isOther || revision < this.#revision || !(await this.#hasSameKeys()))
      throw new RestoredError(this.#revision, revision);
    if (this.#onCurrent === undefined) return;
    // Without an interruption, the reader has just listed the keys.
    const goal = interruption === undefined ? { revision: 0, lastWrite: 0, count: 0 } : await this.#readGoal();
    if (interruption === this.#interruption) this.#goal = goal;
  }

  async #readGoal(): Promise<Goal> {
    const newest = { sortTarget: SortTarget.MOD, sortOrder: SortOrder.DESCEND, limit: 1, keysOnly: true };
    const { header, kvs, count } = await this.#read({ ...this.#range, ...newest, minModRevision: this.#revision + 1 });
    return { revision: header?.revision ?? 0, lastWrite: kvs[0] ? decodeKeyValue(kvs[0]).modRevision : 0, count };
  }

  async #hasSameKeys(): Promise<boolean> {
    const revision = this.#revision;
    if (revision === 0) return true;
    const minModRevision = this.#last.at(-1)?.kv.modRevision ?? this.#since;
    const last = this.#last.filter(({ kv }) => kv.modRevision === minModRevision);
    const puts = last.filter(({ type }) => type === "put").map(({ kv }) => kv);
    const deleted = last.find(({ type }) => type === "delete")?.kv.key;
    try {
      const { kvs, count } = await this.#read({ ...this.#range, revision, minModRevision, limit: puts.length + 1 });
      const found = kvs.map((kv) => decodeKeyValue(kv));
      puts.sort((a, b) => Buffer.compare(a.key, b.key));
      if (found.length !== puts.length || !puts.every((kv, at) => isSame(kv, found[at]))) return false;
      if (this.#known !== undefined) return count === this.#known.count();
      if (deleted === undefined || puts.some(({ key }) => equalBytes(key, deleted))) return true;
      return (await this.#read({ key: deleted, revision, countOnly: true })).count === 0;
    } catch (error) {
      // If the watch needs the compacted revisions, it fails by itself.
      if (error instanceof KvError && error.code === "compacted") return true;
      throw error;
    }
  }

  #read(range: Partial<RangeRequest>): Promise<RangeResponse> {
    const calls = this.#calls;
    const { signal } = this.#end;
    return calls.persist(signal, () => calls.client.range(range, calls.request({ signal })));
  }

  close(): void {
    this.#closing.abort();
  }
}
