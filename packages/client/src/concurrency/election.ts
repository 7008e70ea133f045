/** Elections. One of the candidates for a name leads at a time, and all clients can see which one. */
import {
  type Compare,
  decodeKeyValue,
  type KeyValue,
  newRequestOp,
  type RangeResponse,
  type ResponseHeader,
  SortOrder,
} from "@quorate/api";
import { utf8Encode } from "@quorate/base";
import type { Client } from "../client.ts";
import { CompactedError } from "../watch/watch-stream.ts";
import { oldestOrNewest, QueueKey, type WaitOptions } from "./queue.ts";
import { type Session, SessionLostError } from "./session.ts";
import { retryRead } from "./waiting.ts";

/** The current leader. `kv.value` is the value that it proclaims. */
export interface Leader {
  readonly header: ResponseHeader | undefined;
  readonly kv: KeyValue;
}

const sameBytes = (a: Uint8Array, b: Uint8Array): boolean => Buffer.compare(a, b) === 0;

/**
 * A candidate. It uses the same keys as Go's `concurrency.Election`, `etcdctl elect` and etcd's Election service.
 *
 * ```ts
 * const election = new Election(session, "scheduler");
 * await election.campaign("host-1");
 * await lead({ signal: session.signal });
 * await election.resign();
 * ```
 */
export class Election {
  readonly #session: Session;
  readonly #queueKey: QueueKey;

  constructor(session: Session, name: string) {
    this.#session = session;
    this.#queueKey = new QueueKey(session, name);
  }

  /** The key of this candidate. */
  get key(): string {
    return this.#queueKey.key;
  }

  /**
   * Waits until this candidate leads.
   *
   * @param value visible to all clients, for example the address of the leader.
   * @throws SessionLostError if the lease ends while the candidate waits, AbortError when the caller's signal fires,
   * and Error if this session is a candidate already.
   */
  async campaign(value: string, options: WaitOptions = {}): Promise<ResponseHeader | undefined> {
    const acquired = await this.#queueKey.acquire(utf8Encode(value), true, options);
    // The key exists already if the session continues with an existing lease.
    if (acquired?.before !== undefined && !sameBytes(acquired.before.value, utf8Encode(value)))
      await this.proclaim(value);
    return acquired?.header;
  }

  /** Changes the visible value. @throws SessionLostError if this candidate no longer leads. */
  async proclaim(value: string): Promise<void> {
    const put = { ...newRequestOp(), requestPut: this.#queueKey.put(utf8Encode(value)) };
    const { succeeded } = await this.#session.client.txn({ compare: [this.isLeading()], success: [put] });
    if (!succeeded) throw new SessionLostError("election: not leader");
  }

  /** Waits until the key of this holder is gone. @internal */
  untilGone(signal: AbortSignal): Promise<void> {
    return this.#queueKey.untilGone(signal);
  }

  /** Returns a comparison for transactions that must be applied only while this candidate leads. */
  isLeading(): Compare {
    return this.#queueKey.isHeld();
  }

  /** Gives up the leadership or the candidacy. If this fails, call it again. Has no effect without a campaign. */
  resign(): Promise<void> {
    return this.#queueKey.release();
  }
}

/** Returns the current leader. Undefined if there is none. */
export async function findLeader(client: Client, name: string, options: WaitOptions = {}): Promise<Leader | undefined> {
  const { header, kvs } = await client.range(oldestOrNewest(name, SortOrder.ASCEND), options);
  const [first] = kvs;
  return first === undefined ? undefined : { header, kv: decodeKeyValue(first) };
}

/**
 * Observes an election: yields the leader, each new value that it proclaims, and each next leader. Ends when the client
 * closes.
 */
export async function* observeLeaders(
  client: Client,
  name: string,
  options: WaitOptions = {},
): AsyncGenerator<Leader, void, undefined> {
  const first = oldestOrNewest(name, SortOrder.ASCEND);
  const { key, rangeEnd } = first;
  const read = (): Promise<RangeResponse> => client.range(first, options);
  const readAgain = async (): Promise<RangeResponse | undefined> => {
    try {
      return client.isClosed ? undefined : await retryRead(read, options.signal);
    } catch (error) {
      if (client.isClosed) return undefined;
      throw error;
    }
  };
  /** Mod revision of the last yielded value. */
  let seen = 0;
  for (let answer: RangeResponse | undefined = await read(); answer !== undefined; answer = await readAgain()) {
    const { header, kvs } = answer;
    const startRevision = (header?.revision ?? 0) + 1;
    const [oldest] = kvs;
    const leader = oldest === undefined ? undefined : decodeKeyValue(oldest);
    if (leader !== undefined && leader.modRevision > seen) {
      seen = leader.modRevision;
      yield { header, kv: leader };
    }
    const request = leader === undefined ? { key, rangeEnd } : { key: leader.key };
    try {
      const watch = client.watch({ ...request, startRevision }, options);
      for await (const next of eventsUntilNextLeader(leader === undefined, watch)) {
        seen = next.kv.modRevision;
        yield next;
      }
    } catch (error) {
      if (!(error instanceof CompactedError || client.isClosed)) throw error;
    }
  }
}

/**
 * Yields the values of a leader until its key is deleted. Without a leader, returns as soon as there is a candidate.
 */
async function* eventsUntilNextLeader(
  isVacant: boolean,
  watch: ReturnType<Client["watch"]>,
): AsyncGenerator<Leader, void, undefined> {
  for await (const { header, events } of watch) {
    for (const { type, kv } of events) {
      if (isVacant || type === "delete") return;
      yield { header, kv };
    }
  }
}
