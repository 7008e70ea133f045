/** Linearizable reads from memory, with etcd's leasing protocol. */
import {
  decodeKeyValue,
  encodeKeyValue,
  type KeyValue,
  KvError,
  newResponseHeader,
  type RangeRequest,
  type RangeResponse,
  type ResponseHeader,
  type TxnRequest,
  type TxnResponse,
} from "@quorate/api";
import { emptyBytes, equalBytes, errorText, TaskGroup, textOfBytes } from "@quorate/base";
import { Session } from "@quorate/client";
import { userAdvice } from "../cluster-check.ts";
import type { ProxyContext } from "../context.ts";
import { contains, type EncodedRange, overlaps, RangeSet } from "../key-range.ts";
import { type LeasedKey, LeasedKeys } from "./leased-keys.ts";
import { type LeasingKey, LeasingRequests, revokeValue } from "./leasing-requests.ts";

/** Sends a transaction as a client. */
export type Send = (request: TxnRequest) => Promise<TxnResponse>;

/** If the proxy crashes, nobody can write its keys for this time. */
const ttlSeconds = 5;
const retryMs = 1000;
/** A writer asks again after this time if the owner of a key has not answered. */
const waitMs = 200;
/** Longer keys are not kept. Otherwise the names of missing keys could use up the memory. */
const keyBytesMax = 4096;
/** Number of leasing keys in one transaction. */
const batchSize = 50;
/** Limit for one transaction. Its ranges are compared with all keys of the proxy, which would delay other clients. */
const deletedRangesMax = 100;

const allKeys: EncodedRange = { key: emptyBytes, rangeEnd: new Uint8Array(1) };

/** A write that waits until other proxies have deleted their leasing keys. */
interface Waiter {
  readonly leasingKeys: Set<string>;
  wake: () => void;
}

/** Tells whether the pair of the key is enough to answer the request. */
function isSimple(request: RangeRequest): boolean {
  const { key, rangeEnd, revision, sortOrder, sortTarget } = request;
  const { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = request;
  const options = [
    revision,
    sortOrder,
    sortTarget,
    minModRevision,
    maxModRevision,
    minCreateRevision,
    maxCreateRevision,
  ];
  return (
    key.length > 0 && key.length <= keyBytesMax && rangeEnd.length === 0 && options.every((option) => option === 0)
  );
}

function answer(
  { keysOnly, countOnly }: RangeRequest,
  header: ResponseHeader,
  pair: Uint8Array | undefined,
): RangeResponse {
  if (pair === undefined) return { header, kvs: [], more: false, count: 0 };
  const wanted = keysOnly ? encodeKeyValue({ ...decodeKeyValue(pair), value: emptyBytes }) : pair;
  return { header, kvs: countOnly ? [] : [wanted], more: false, count: 1 };
}

export class Leasing {
  readonly #context: ProxyContext;
  readonly #requests: LeasingRequests;
  readonly #keys: LeasedKeys;
  readonly #tasks: TaskGroup;
  readonly #waiters: Set<Waiter> = new Set();
  /** Undefined while the proxy has no lease. Then it forwards all reads. */
  #session: Session | undefined;
  /** The newest header. */
  #header: ResponseHeader = newResponseHeader();

  /** @param pauseMs time before the proxy takes a key again that others have written. */
  constructor(context: ProxyContext, prefix: string, pauseMs = 2000) {
    this.#context = context;
    this.#tasks = new TaskGroup(context.clock);
    this.#requests = new LeasingRequests(prefix);
    this.#keys = new LeasedKeys(() => context.clock.nowMs(), pauseMs, context.memory.leasedKeys);
  }

  // The lease of this proxy

  /** Gets a lease, and a new one each time that it is lost. */
  start(): void {
    const { logger } = this.#context;
    const again = (): void => void this.#tasks.after(retryMs, () => this.start());
    this.#holdLease().then(again, (error: unknown) => {
      if (this.#tasks.isStopped) return;
      logger.log("warn", "reads are not cached now, because the proxy has no lease", {
        error: errorText(error),
        advice: userAdvice(error),
      });
      again();
    });
  }

  async #holdLease(): Promise<void> {
    const { client, namespace } = this.#context;
    const session = await Session.open(client, { ttlSeconds });
    try {
      const range = namespace.range(this.#requests.all);
      const { header } = await client.range({ ...range, countOnly: true });
      this.#session = session;
      const watch = { ...range, startRevision: (header?.revision ?? 0) + 1 };
      for await (const { events } of client.watch(watch, { signal: session.signal })) {
        for (const { type, kv } of events) {
          const leasing = { ...kv, key: namespace.strip(kv.key) };
          if (type === "delete") this.#onDeleted(leasing);
          else if (kv.lease === session.leaseId && equalBytes(kv.value, revokeValue)) this.#onRevoked(leasing);
        }
      }
    } finally {
      this.#session = undefined;
      this.#keys.clear();
      await session.close();
      // The lease of a lost session may still exist. It would hold back all writers.
      client.leaseRevoke(session.leaseId).catch(() => undefined);
    }
  }

  /** Releases all keys, so that others can write them at once. */
  async close(): Promise<void> {
    this.#tasks.stop();
    const session = this.#session;
    this.#session = undefined;
    await session?.close();
  }

  #onRevoked({ key, createRevision }: KeyValue): void {
    const known = this.#keys.find(this.#requests.keyOf(key));
    if (known !== undefined) this.#keys.forget(known);
    this.#release([{ key, createRevision }]);
  }

  #onDeleted({ key, modRevision }: KeyValue): void {
    const known = this.#keys.find(this.#requests.keyOf(key));
    if (known !== undefined && known.leasingRevision > 0 && known.leasingRevision < modRevision) {
      this.#keys.forget(known);
    }
    const name = textOfBytes(key);
    for (const { leasingKeys, wake } of this.#waiters) {
      if (leasingKeys.delete(name) && leasingKeys.size === 0) wake();
    }
  }

  #giveUp(known: readonly LeasedKey[]): void {
    for (const one of known) this.#keys.forget(one);
    const owned = known.filter(({ leasingRevision }) => leasingRevision > 0);
    this.#release(
      owned.map(({ key, leasingRevision }) => ({
        key: this.#requests.leasingKeys({ key, rangeEnd: emptyBytes }).key,
        createRevision: leasingRevision,
      })),
    );
  }

  /** Deletes leasing keys of this proxy. If this fails, it is repeated when another proxy asks for the key. */
  #release(leasing: readonly LeasingKey[]): void {
    const { client, namespace } = this.#context;
    for (let i = 0; i < leasing.length; i += batchSize) {
      const request = this.#requests.release(leasing.slice(i, i + batchSize));
      client.txn(namespace.txn(request)).catch(() => undefined);
    }
  }

  // Reads

  /** Returns the answer to a read from memory, if the proxy owns the key. */
  cached(request: RangeRequest, user: string): RangeResponse | undefined {
    if (this.#session?.isAlive !== true || !isSimple(request)) return undefined;
    const pair = this.#keys.read(request.key, user);
    return pair && answer(request, this.#header, pair);
  }

  /**
   * Reads a key, and takes its leasing key.
   *
   * @returns undefined if the proxy should only forward the request.
   */
  async read(request: RangeRequest, user: string, send: Send): Promise<RangeResponse | undefined> {
    const session = this.#session;
    const { key } = request;
    if (session?.isAlive !== true || !isSimple(request) || contains(this.#requests.all, key)) return undefined;
    const known = this.#keys.startAcquiring(key, user);
    if (known === undefined) return undefined;
    const response = await send(this.#requests.acquire(key, session.leaseId)).catch(() => undefined);
    const header = response?.header;
    if (response === undefined || header === undefined) {
      this.#keys.forget(known);
      return undefined;
    }
    this.#learn(header);
    const [pair, leasingKey] = response.responses.map(({ responseRange }) => responseRange?.kvs[0]);
    if (response.succeeded && pair !== undefined) {
      known.leasingRevision = header.revision;
      if (this.#keys.owns(known)) this.#giveUp(this.#keys.update(known, pair, header.revision));
      else this.#giveUp([known]);
    } else {
      this.#keys.forget(known);
      const existing = leasingKey && decodeKeyValue(leasingKey);
      // The response to an earlier request was lost, unless that request has its own entry.
      if (existing?.lease === session.leaseId && this.#keys.find(key) === undefined) this.#release([existing]);
    }
    return answer(request, header, pair);
  }

  #learn(header: ResponseHeader): void {
    if (header.revision >= this.#header.revision) this.#header = header;
  }

  // Writes

  /**
   * Applies the transaction of a client after all other proxies have released the keys that it may write.
   *
   * @throws the error of the cluster, or KvError for a transaction that writes too much.
   */
  async write(txn: TxnRequest, writes: readonly EncodedRange[], send: Send, user: string): Promise<TxnResponse> {
    const deletedRanges = writes.filter(({ rangeEnd }) => rangeEnd.length > 0).length;
    if (deletedRanges > deletedRangesMax) throw new KvError("tooManyOps");
    for (let revision = 0; ;) {
      const response = await this.#tryWrite(txn, writes, send, user, revision);
      const { header = newResponseHeader(), succeeded, responses } = response;
      this.#learn(header);
      const [first] = responses;
      if (succeeded && first?.responseTxn !== undefined) return { ...first.responseTxn, header };
      const leasingKeys = responses.flatMap(
        ({ responseRange }) => responseRange?.kvs.map((kv) => decodeKeyValue(kv)) ?? [],
      );
      const others = leasingKeys.filter(({ lease }) => lease !== this.#session?.leaseId);
      if (others.length === 0) revision = header.revision;
      else await this.#revoke(others, send);
    }
  }

  async #tryWrite(
    txn: TxnRequest,
    writes: readonly EncodedRange[],
    send: Send,
    user: string,
    revision: number,
  ): Promise<TxnResponse> {
    // A client that writes the leasing keys takes them from all proxies.
    const isForAll = writes.some((range) => overlaps(range, this.#requests.all));
    const ranges = new RangeSet(isForAll ? [allKeys] : writes);
    const touched = this.#keys.startWrite(isForAll ? [allKeys] : writes);
    for (const known of touched) if (ranges.has(known.key)) this.#keys.forget(known);
    const kept = touched.filter((known) => this.#keys.owns(known));
    const request = isForAll
      ? this.#requests.writeLeasingKeys(txn, revision)
      : this.#requests.write(txn, writes, kept, revision);
    try {
      const response = await send(request);
      if (response.succeeded) this.#update(kept, response, user);
      return response;
    } catch (error) {
      // The write may still be applied. It fails if the proxy takes the key again before.
      this.#giveUp(kept);
      throw error;
    } finally {
      this.#keys.endWrite(touched);
    }
  }

  /**
   * Takes the new pairs of the written keys, which follow the response of the client. Another user than the writer may
   * just have lost its permission, so it must get a new value from the cluster.
   */
  #update(kept: readonly LeasedKey[], { header, responses }: TxnResponse, writer: string): void {
    for (const [i, known] of kept.entries()) {
      const pair = responses[i + 1]?.responseRange?.kvs[0];
      const isKept = pair !== undefined && known.user === writer && decodeKeyValue(pair).lease === 0n;
      this.#giveUp(isKept ? this.#keys.update(known, pair, header?.revision ?? 0) : [known]);
    }
  }

  /** Asks other proxies to release leasing keys, and waits a little for them. */
  async #revoke(others: readonly KeyValue[], send: Send): Promise<void> {
    const waiter: Waiter = {
      leasingKeys: new Set(others.map(({ key }) => textOfBytes(key))),
      wake: () => undefined,
    };
    const released = new Promise<void>((resolve) => {
      waiter.wake = resolve;
      this.#context.clock.startTimer(waitMs, resolve);
    });
    this.#waiters.add(waiter);
    try {
      const asked = others.filter(({ lease, value }) => lease === 0n || !equalBytes(value, revokeValue));
      for (let i = 0; i < asked.length; i += batchSize) {
        await send(this.#requests.revoke(asked.slice(i, i + batchSize)));
      }
      await released;
    } finally {
      this.#waiters.delete(waiter);
    }
  }
}
