/**
 * One position in the queue for a lock or a leadership. `queue-rules.ts` has the keys and their order.
 *
 * Any request that has failed may still arrive, at any later time. Two rules make that harmless for the next holder:
 *
 * - Each deletion names the create revision of its key.
 * - A session never takes over a key that it has released before. It deletes that key, and creates a new one.
 */
import {
  type Compare,
  CompareResult,
  CompareTarget,
  decodeKeyValue,
  type KeyValue,
  newCompare,
  newDeleteRangeRequest,
  newPutRequest,
  newRangeRequest,
  newRequestOp,
  type PutRequest,
  type RangeRequest,
  type RangeResponse,
  type ResponseHeader,
  SortOrder,
  SortTarget,
} from "@quorate/api";
import { utf8Encode } from "@quorate/base";
import type { RequestOptions } from "../calling/options.ts";
import { prefixEnd } from "../client.ts";
import { outcomeOf } from "../outcome.ts";
import { delayed, firstOf, throwIfAborted } from "../signals.ts";
import { blockersOf, type LockMode, exclusive, queueKeyOf, holdersMaxOf } from "./queue-rules.ts";
import { releasedKeysOf } from "./released-keys.ts";
import { retryRead, untilDeleted } from "./waiting.ts";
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

/** No key has this create revision. A missing key has 0. */
const noRevision = -1;
/** After an abort, the request that creates the key has this time to end. Its response removes all doubt. */
const answerMs = 1000;

export interface QueueKeyOptions {
  /** The options of each call. */
  readonly request?: RequestOptions;
  /** Default: exclusive. */
  readonly lockMode?: LockMode;
  /** Tells apart the shared requests of one session. */
  readonly serial?: number;
  /** Called with each key that the request finds in its way. If it throws, the request fails. */
  readonly onBlocked?: (kv: KeyValue) => void;
  /** Called if a request to create the key had no clear end, so that the key may appear at any time. */
  readonly onDoubt?: () => void;
}

/** The key of one session in the queue. */
export class QueueKey {
  readonly key: string;
  readonly #session: Session;
  readonly #name: string;
  readonly #keyBytes: Uint8Array;
  readonly #lockMode: LockMode;
  readonly #options: QueueKeyOptions;
  /** Create revision of the key. */
  #revision = noRevision;
  /** True from a request that may have created the key until its deletion. */
  #mayExist = false;
  /** True while the session keeps other tasks from using the key. */
  #isReserved = false;
  /** Counts the calls of `acquire`. */
  #attempts = 0;
  #releasing: Promise<void> | undefined;

  constructor(session: Session, name: string, options: QueueKeyOptions = {}) {
    this.#options = options;
    this.#session = session;
    this.#name = name;
    this.#lockMode = options.lockMode ?? exclusive;
    this.key = queueKeyOf(name, session.leaseId, this.#lockMode, options.serial ?? 0);
    this.#keyBytes = utf8Encode(this.key);
  }

  /** The create revision of the key. Each holder has a higher one than the holders that it has waited for. */
  get revision(): number {
    return this.#revision;
  }

  /** Returns a comparison for transactions: the key still exists since `acquire`. */
  isHeld(): Compare {
    return this.#createdAt(this.#revision);
  }

  /** Tells whether a stored key is that of the last `acquire`. True as long as that is not known. */
  mayBe({ createRevision }: KeyValue): boolean {
    return this.#revision === noRevision || this.#revision === createRevision;
  }

  #createdAt(createRevision: number): Compare {
    return {
      ...newCompare(),
      key: this.#keyBytes,
      result: CompareResult.EQUAL,
      target: CompareTarget.CREATE,
      createRevision,
    };
  }

  /** Returns the request that writes the key. */
  put(value: Uint8Array): PutRequest {
    return { ...newPutRequest(), key: this.#keyBytes, value, lease: this.#session.leaseId };
  }

  /** Creates the key unless it exists. Also returns the oldest key of the queue. */
  async #create(value: Uint8Array, signal: AbortSignal): Promise<Entered> {
    throwIfAborted(signal);
    const { client } = this.#session;
    const first = {
      ...newRequestOp(),
      requestRange: { ...newRangeRequest(), ...oldestOrNewest(this.#name, SortOrder.ASCEND) },
    };
    const own = { ...newRequestOp(), requestRange: { ...newRangeRequest(), key: this.#keyBytes } };
    const put = { ...newRequestOp(), requestPut: this.put(value) };
    const request = { compare: [this.#createdAt(0)], success: [put, first], failure: [own, first] };
    const end = delayed(signal, client.time, answerMs);
    try {
      const { header, succeeded, responses } = await client.txn(request, {
        ...this.#options.request,
        signal: end.signal,
      });
      this.#mayExist = true;
      const [mine, oldest] = responses
        .map(({ responseRange }) => responseRange?.kvs[0])
        .map((kv) => kv && decodeKeyValue(kv));
      return { header, before: succeeded ? undefined : mine, oldest };
    } catch (error) {
      if (outcomeOf(error as Error) === "unknown") {
        this.#mayExist = true;
        this.#options.onDoubt?.();
      }
      throw error;
    } finally {
      end.release();
    }
  }

  /** Creates the key, or takes over the one that the lease had before this session. */
  async #enter(value: Uint8Array, signal: AbortSignal): Promise<Entered> {
    for (;;) {
      const entered = await this.#create(value, signal);
      if (entered.before === undefined) return entered;
      if (this.#lockMode.mode === "write" && !releasedKeysOf(this.#session).mayHave(this.key)) return entered;
      await this.#delete(entered.before.createRevision);
    }
  }

  #read(range: Partial<RangeRequest>, signal: AbortSignal): Promise<RangeResponse> {
    return retryRead(() => this.#session.client.range(range, { ...this.#options.request, signal }), signal);
  }

  /** @returns false if an older key is in the way, and `waits` is false. */
  async #untilAdmitted(revision: number, oldest: KeyValue, waits: boolean, signal: AbortSignal): Promise<boolean> {
    const { onBlocked } = this.#options;
    if (blockersOf(this.#lockMode, [oldest]).length > 0) {
      onBlocked?.(oldest);
      if (!waits) return false;
    }
    const holdersMax = holdersMaxOf(this.#lockMode);
    const older = {
      ...oldestOrNewest(this.#name, SortOrder.DESCEND),
      limit: Number.isFinite(holdersMax) ? holdersMax : 0,
      maxCreateRevision: revision - 1,
    };
    for (;;) {
      const { header, kvs } = await this.#read(older, signal);
      const blockers = blockersOf(
        this.#lockMode,
        kvs.map((kv) => decodeKeyValue(kv)),
      );
      if (blockers.length === 0) return true;
      for (const kv of blockers) onBlocked?.(kv);
      if (!waits) return false;
      await untilDeleted(
        this.#session.client,
        blockers.map(({ key }) => key),
        header?.revision ?? 0,
        signal,
      );
    }
  }

  /**
   * Creates the key and waits until no older key is in its way. If this fails, deletes the key again.
   *
   * @param waits false: give up at once if another client holds the lock.
   * @returns undefined if another client holds the lock and `waits` is false.
   * @throws SessionLostError if the lease or the key is lost, AbortError when the caller's signal fires.
   */
  async acquire(value: Uint8Array, waits: boolean, options: WaitOptions): Promise<Acquired | undefined> {
    const lost = this.#session.signal;
    lost.throwIfAborted();
    this.#session.reserve(this.key);
    this.#isReserved = true;
    this.#revision = noRevision;
    const attempt = ++this.#attempts;
    const { signal, release } = firstOf(lost, options.signal);
    try {
      const { header, before, oldest } = await this.#enter(value, signal);
      const revision = before?.createRevision ?? header?.revision ?? noRevision;
      this.#revision = revision;
      throwIfAborted(signal);
      if (!this.#isReserved)
        throw new SessionLostError(`the key ${this.key} was released while this client asked for it`);
      if (oldest === undefined || oldest.createRevision === revision) return { header, before };
      if (!(await this.#untilAdmitted(revision, oldest, waits, signal))) {
        await this.release();
        return undefined;
      }
      // A key that was deleted and created again has lost its position.
      const own = await this.#read(
        { key: this.#keyBytes, minCreateRevision: revision, maxCreateRevision: revision },
        signal,
      );
      if (own.kvs.length === 0)
        throw new SessionLostError(`the key ${this.key} was deleted while this client waited; try again`);
      return { header: own.header, before };
    } catch (error) {
      // If this fails too, the next `acquire` or `release` deletes the key, or it is deleted when the lease ends.
      if (attempt === this.#attempts) await this.release().catch(() => undefined);
      throw lost.aborted ? lost.reason : error;
    } finally {
      release();
    }
  }

  /** Waits until the key of the last `acquire` is gone, by a deletion or with its lease. It outlasts outages. */
  async untilGone(signal: AbortSignal): Promise<void> {
    const own = { key: this.#keyBytes, minCreateRevision: this.#revision, maxCreateRevision: this.#revision };
    for (;;) {
      const { header, kvs } = await this.#read(own, signal);
      if (kvs.length === 0) return;
      await untilDeleted(this.#session.client, [this.#keyBytes], header?.revision ?? 0, signal);
    }
  }

  /** Deletes the key. If this fails, it may be called again, and the session may ask for the lock again. */
  release(): Promise<void> {
    this.#releasing ??= this.#release().finally(() => {
      this.#releasing = undefined;
    });
    return this.#releasing;
  }

  async #release(): Promise<void> {
    const session = this.#session;
    if (!this.#isReserved) {
      // Another task that has asked for the lock since a failed release replaces the key by itself.
      if (!this.#mayExist || session.isReserved(this.key)) return;
      session.reserve(this.key);
    }
    try {
      if (this.#mayExist && !session.signal.aborted) {
        if (this.#lockMode.mode === "write") releasedKeysOf(session).add(this.key);
        const revision = this.#revision === noRevision ? await this.#storedRevision() : this.#revision;
        if (revision !== undefined) await this.#delete(revision);
      }
      this.#revision = noRevision;
      this.#mayExist = false;
    } finally {
      this.#isReserved = false;
      session.free(this.key);
    }
  }

  async #storedRevision(): Promise<number | undefined> {
    const { kvs } = await this.#session.client.range({ key: this.#keyBytes }, this.#options.request);
    return kvs[0] && decodeKeyValue(kvs[0]).createRevision;
  }

  async #delete(createRevision: number): Promise<void> {
    const success = [{ ...newRequestOp(), requestDeleteRange: { ...newDeleteRangeRequest(), key: this.#keyBytes } }];
    await this.#session.client.txn({ compare: [this.#createdAt(createRevision)], success }, this.#options.request);
  }
}

interface Entered extends Acquired {
  readonly oldest: KeyValue | undefined;
}

/** The result of `acquire`. */
export interface Acquired {
  readonly header: ResponseHeader | undefined;
  /** The previous pair with the same key. */
  readonly before: KeyValue | undefined;
}
