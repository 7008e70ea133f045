/**
 * The queue of clients that wait for a lock or a leadership. Each session has the key `<name>/<lease ID in hex>`. The
 * key that was created first holds the lock. Go's `concurrency` package and etcd's Lock and Election services use the
 * same keys, so all of them exclude each other.
 */
import {
  type Compare,
  CompareResult,
  CompareTarget,
  decodeKeyValue,
  FilterType,
  type KeyValue,
  newCompare,
  newDeleteRangeRequest,
  newPutRequest,
  newRangeRequest,
  newRequestOp,
  type PutRequest,
  type RangeRequest,
  type ResponseHeader,
  SortOrder,
  SortTarget,
} from "@quorate/api";
import { AbortError, utf8Encode } from "@quorate/base";
import type { RequestOptions } from "../calling/options.ts";
import { type Client, prefixEnd } from "../client.ts";
import { isTemporary } from "../errors.ts";
import { firstOf } from "../signals.ts";
import { realTime, sleep } from "../time.ts";
import { CompactedError } from "../watch/watch-stream.ts";
import type { WatchRequest } from "../watch/watcher.ts";
import { type Session, SessionLostError } from "./session.ts";

/** Options of a single call. */
export interface WaitOptions {
  readonly signal?: AbortSignal | undefined;
}

/** Returns the range request for the oldest or the newest key of the queue. */
export function oldestOrNewest(
  name: string,
  sortOrder: number,
): Pick<RangeRequest, "key" | "rangeEnd" | "limit" | "sortOrder" | "sortTarget"> {
  const key = utf8Encode(`${name}/`);
  return { key, rangeEnd: prefixEnd(key), limit: 1, sortOrder, sortTarget: SortTarget.CREATE };
}

/** Pause after a failed read. */
const retryMs = 100;

/** Repeats a read until it succeeds or fails for good. So a client keeps its place in the queue during an outage. */
export async function retryRead<T>(read: () => Promise<T>, signal: AbortSignal | undefined): Promise<T> {
  for (;;) {
    try {
      return await read();
    } catch (error) {
      if (signal?.aborted === true || !isTemporary(error)) throw error;
    }
    await sleep(realTime, retryMs * (1 - Math.random() / 2), signal);
  }
}

/** Waits until the key that existed at `revision` is deleted. May return earlier, like `untilEvent`. */
export function untilDeleted(client: Client, key: Uint8Array, revision: number, signal: AbortSignal): Promise<void> {
  return untilEvent(client, { key, startRevision: revision + 1, filters: [FilterType.NOPUT] }, signal);
}

/**
 * Waits for the first event of a watch. Also returns if its history was compacted, or if a backup may have been restored,
 * which needs a new stream. So the caller must read again.
 */
export async function untilEvent(client: Client, request: WatchRequest, signal: AbortSignal): Promise<void> {
  try {
    let starts = 0;
    for await (const { header, events, isStart } of client.watch(request, { signal, announcesStarts: true })) {
      if (events.length > 0) return;
      const mayBeRestored = isStart === true && (++starts > 1 || header.revision + 1 < (request.startRevision ?? 0));
      // The pause is for a member that only lags.
      if (mayBeRestored) return await sleep(realTime, retryMs, signal);
    }
  } catch (error) {
    if (!(error instanceof CompactedError)) throw error;
  }
}

/** No key has this create revision. A missing key has 0. */
const noRevision = -1;

/** The key of one session in the queue. */
export class QueueKey {
  readonly key: string;
  readonly #session: Session;
  readonly #name: string;
  readonly #keyBytes: Uint8Array;
  /** Create revision of the key. */
  #revision = noRevision;
  /** "unknown": deleting the key failed, so it may still exist. */
  #state: "absent" | "present" | "unknown" = "absent";

  readonly #request: RequestOptions;
  /** A request to create the key had no clear end, so the key may appear at any time. */
  mayAppear = false;

  /** @param request the options of each call. */
  constructor(session: Session, name: string, request: RequestOptions = {}) {
    this.#request = request;
    this.#session = session;
    this.#name = name;
    this.key = `${name}/${session.leaseId.toString(16)}`;
    this.#keyBytes = utf8Encode(this.key);
  }

  /** The create revision of the key. Each holder has a higher one than the holders before it. */
  get revision(): number {
    return this.#revision;
  }

  /** Returns a comparison for transactions: the key still exists since `acquire`. */
  isHeld(): Compare {
    const target = { target: CompareTarget.CREATE, createRevision: this.#revision };
    return { ...newCompare(), key: this.#keyBytes, result: CompareResult.EQUAL, ...target };
  }

  /** Returns the request that writes the key. */
  put(value: Uint8Array): PutRequest {
    return { ...newPutRequest(), key: this.#keyBytes, value, lease: this.#session.leaseId };
  }

  /**
   * Creates the key.
   *
   * @returns the existing pair if the same lease had created the key before, and whether the key is the oldest.
   */
  async #create(
    value: Uint8Array,
    signal: AbortSignal,
  ): Promise<{ header: ResponseHeader | undefined; before: KeyValue | undefined; isOldest: boolean }> {
    const isNew = { ...newCompare(), key: this.#keyBytes, target: CompareTarget.CREATE, createRevision: 0 };
    const first = {
      ...newRequestOp(),
      requestRange: { ...newRangeRequest(), ...oldestOrNewest(this.#name, SortOrder.ASCEND) },
    };
    const own = { ...newRequestOp(), requestRange: { ...newRangeRequest(), key: this.#keyBytes } };
    const put = { ...newRequestOp(), requestPut: this.put(value) };
    const request = { compare: [isNew], success: [put, first], failure: [own, first] };
    const { header, succeeded, responses } = await this.#session.client
      .txn(request, { ...this.#request, signal })
      .catch((error: unknown) => {
        this.mayAppear ||= error instanceof AbortError || isTemporary(error);
        throw error;
      });
    const [mine, oldest] = responses.map((response) => response.responseRange?.kvs[0]);
    const before = succeeded || mine === undefined ? undefined : decodeKeyValue(mine);
    this.#revision = before?.createRevision ?? header?.revision ?? noRevision;
    const isOldest = oldest === undefined || decodeKeyValue(oldest).createRevision === this.#revision;
    return { header, before, isOldest };
  }

  async #untilOldest(signal: AbortSignal): Promise<void> {
    const { client } = this.#session;
    const older = { ...oldestOrNewest(this.#name, SortOrder.DESCEND), maxCreateRevision: this.#revision - 1 };
    for (;;) {
      const { header, kvs } = await retryRead(() => client.range(older, { ...this.#request, signal }), signal);
      const [next] = kvs;
      if (next === undefined) return;
      await untilDeleted(client, decodeKeyValue(next).key, header?.revision ?? 0, signal);
    }
  }

  /**
   * Creates the key and waits until it is the oldest. If this fails, deletes the key again.
   *
   * @param waits false: give up at once if another client holds the lock.
   * @returns undefined if another client holds the lock and `waits` is false.
   * @throws SessionLostError if the lease or the key is lost, AbortError when the caller's signal fires.
   */
  async acquire(value: Uint8Array, waits: boolean, options: WaitOptions): Promise<Acquired | undefined> {
    const { client, signal: lost } = this.#session;
    lost.throwIfAborted();
    if (this.#state !== "unknown") this.#session.reserve(this.key);
    this.#state = "present";
    this.#revision = noRevision;
    const { signal, release } = firstOf(lost, options.signal);
    try {
      const { header, before, isOldest } = await this.#create(value, signal);
      if (isOldest) return { header, before };
      if (!waits) {
        await this.release();
        return undefined;
      }
      await this.#untilOldest(signal);
      const own = await retryRead(() => client.range({ key: this.#keyBytes }, { ...this.#request, signal }), signal);
      if (own.kvs.length === 0)
        throw new SessionLostError(`the key ${this.key} was deleted while this client waited; try again`);
      return { header: own.header, before };
    } catch (error) {
      // If this fails too, the next `acquire` or `release` deletes the key, or it is deleted when the lease ends.
      await this.release().catch(() => {
        this.#state = "unknown";
      });
      throw lost.aborted ? lost.reason : error;
    } finally {
      release();
    }
  }

  /** Deletes the key. */
  async release(): Promise<void> {
    if (this.#state === "absent") return;
    const { client, signal } = this.#session;
    const requestDeleteRange = { ...newDeleteRangeRequest(), key: this.#keyBytes };
    // A request that has timed out may arrive after the next `acquire`, and must not delete the new key.
    const compare = this.#revision === noRevision ? [] : [this.isHeld()];
    if (!signal.aborted)
      await client.txn({ compare, success: [{ ...newRequestOp(), requestDeleteRange }] }, this.#request);
    this.#revision = noRevision;
    this.#state = "absent";
    this.#session.free(this.key);
  }
}

/** The result of `acquire`. */
export interface Acquired {
  readonly header: ResponseHeader | undefined;
  /** The previous pair with the same key. */
  readonly before: KeyValue | undefined;
}
