import {
  CompareResult,
  CompareTarget,
  encodeTxnRequest,
  KvError,
  newCompare,
  newDeleteRangeRequest,
  newPutRequest,
  newRangeRequest,
  newRequestOp,
  newTxnResponse,
  type RequestOp,
  type TxnRequest,
  type TxnResponse,
} from "@quorate/api";
import { AbortError, concatBytes, type LeaseId, runAtOnce, type Steps, utf8Encode } from "@quorate/base";
import { type Member, patientCaller, type Proposer } from "@quorate/member";
import { decodeKeyValue, type KeyValue, SortOrder, SortTarget } from "@quorate/mvcc";
import { checkTxn, RequestKind, txnCost } from "@quorate/state";
import { EventQueue } from "./event-queue.ts";
import { queueRangeEnd, newQueuePositions, type QueuePositions } from "./queue-positions.ts";
import { SharedReadings } from "./shared-readings.ts";

const noLease = 0n as LeaseId;
/** Lifetime of the lease for a client without a lease. Nothing renews it. */
const leaseSecondsDefault = 60;
/** Maximum length of the name of a lock or an election. */
const nameBytesMax = 16_384;

export const op = (one: Partial<RequestOp>): RequestOp => ({ ...newRequestOp(), ...one });

/** Compares the create revision of `key`. 0 means that the key does not exist. */
export const createdAt = (key: Uint8Array, revision: number): TxnRequest["compare"][number] => ({
  ...newCompare(),
  key,
  target: CompareTarget.CREATE,
  result: CompareResult.EQUAL,
  createRevision: revision,
});

export const putKeyOp = (key: Uint8Array, value: Uint8Array, lease: LeaseId): RequestOp =>
  op({ requestPut: { ...newPutRequest(), key, value, lease } });

/** Tells whether a write as root was refused because users changed, or authentication began, after it was proposed. */
const isOvertaken = (error: unknown): boolean =>
  error instanceof KvError && (error.code === "authOldRevision" || error.code === "userEmpty");

/** A refusal of the lock service or the election service. Its message is the text of etcd. */
export class LockQueueError extends Error {
  override readonly name: string = "ContestError";
}

/** What the queue needs of its server. */
export interface LockQueueHost {
  /** The checks throw `KvError` if there is no room. */
  readonly quota: { check(cost: number): void; checkLease(): void };
  /** `listener` is called when the server stops. The server then waits until the returned function is called. */
  readonly streams: { onClose(listener: () => void): () => void };
}

/** The oldest key of a name at one revision. */
export interface OldestKey {
  /** Undefined if no key exists. */
  readonly row: KeyValue | undefined;
  readonly revision: number;
}

/** A client's position in the queue for a name. */
export interface QueueEntry {
  readonly key: Uint8Array;
  readonly lease: LeaseId;
  /** The lease was granted only for this call, so no other call can have the same key. */
  readonly isAnonymous: boolean;
  /** Create revision of `key`. The lowest one holds the lock. */
  readonly revision: number;
  /** Revision at which the key was created or found. */
  readonly enteredAt: number;
  /** Value of an existing key. Undefined if the key is new. */
  readonly value: Uint8Array | undefined;
  /** No other key exists. */
  readonly isAlone: boolean;
}

/**
 * The queue that locks and elections share. Each client creates a key under `<name>/`, and the oldest key wins. Go's
 * `concurrency` package uses the same keys, so its clients and ours exclude each other.
 */
export class LockQueue {
  readonly #member: Member;
  readonly #host: LockQueueHost;
  readonly #positions: QueuePositions;
  readonly #oldest: SharedReadings<undefined, OldestKey>;

  constructor(member: Member, host: LockQueueHost) {
    this.#member = member;
    this.#host = host;
    this.#positions = newQueuePositions(member);
    this.#oldest = new SharedReadings(member, (prefix) => this.#readOldest(prefix));
  }

  async #grantLease(who: Proposer): Promise<LeaseId> {
    this.#host.quota.checkLease();
    const id = this.#member.newLeaseId();
    const body = this.#member.stateMachine.leases.encodeGrant(id, leaseSecondsDefault);
    await this.#member.whenProposed(RequestKind.leaseGrant, body, who);
    return id;
  }

  /** Runs a transaction. @throws KvError. */
  async txn(
    who: Proposer,
    request: TxnRequest,
  ): Promise<{ readonly response: TxnResponse; readonly revision: number }> {
    const cost = txnCost(request);
    if (cost > 0) this.#host.quota.check(cost);
    const code = runAtOnce(checkTxn(request, this.#member.options.txnOpsMax));
    if (code !== undefined) throw new KvError(code);
    const outcome = await this.#member.whenProposed(RequestKind.txn, encodeTxnRequest(request), who);
    if (outcome.kind !== "txn") throw new Error(`a transaction came to an outcome of kind ${outcome.kind}`);
    return { response: { ...newTxnResponse(), ...outcome.response }, revision: outcome.revision };
  }

  /** Returns the oldest key of a name. With very many clients in the queue, this takes several turns. @throws KvError. */
  oldest(name: Uint8Array): Promise<OldestKey> {
    return this.#oldest.ask(this.prefixOf(name), undefined);
  }

  *#readOldest(prefix: Uint8Array): Steps<() => OldestKey> {
    const order = { sortOrder: SortOrder.ascend, sortTarget: SortTarget.create };
    const requestRange = { ...newRangeRequest(), key: prefix, rangeEnd: queueRangeEnd(prefix), limit: 1, ...order };
    const { kv } = this.#member.stateMachine;
    const outcome = yield* kv.readOnlyTxn({ compare: [], success: [op({ requestRange })], failure: [] });
    if (outcome.kind === "refused") throw new KvError(outcome.code);
    if (outcome.kind !== "txn") throw new Error(`a range came to an outcome of kind ${outcome.kind}`);
    const [row] = outcome.response.responses?.[0]?.responseRange?.kvs ?? [];
    const oldest = { row: row && decodeKeyValue(row), revision: outcome.revision };
    return () => oldest;
  }

  /** @throws KvError for a very long name, because each waiting client needs some copies of it. */
  prefixOf(name: Uint8Array): Uint8Array {
    if (name.length > nameBytesMax) {
      throw new KvError("requestTooLarge", { explanation: `The name must have at most ${nameBytesMax} bytes.` });
    }
    return concatBytes([name, utf8Encode("/")]);
  }

  /** Creates the client's key, or finds the existing key of its lease. */
  async enter(who: Proposer, name: Uint8Array, asked: LeaseId, value: Uint8Array): Promise<QueueEntry> {
    const prefix = this.prefixOf(name);
    const lease = asked === noLease ? await this.#grantLease(who) : asked;
    // A negative lease has a minus sign, as in the keys of etcd's clients.
    const key = concatBytes([prefix, utf8Encode(lease.toString(16))]);
    // All members apply this. Counting is fast even if very many clients wait, but searching the oldest key is not.
    const count = op({
      requestRange: { ...newRangeRequest(), key: prefix, rangeEnd: queueRangeEnd(prefix), countOnly: true },
    });
    const { response, revision } = await this.txn(who, {
      compare: [createdAt(key, 0)],
      success: [putKeyOp(key, value, lease), count],
      failure: [op({ requestRange: { ...newRangeRequest(), key } }), count],
    });
    const row = response.succeeded ? undefined : response.responses[0]?.responseRange?.kvs[0];
    const own = row === undefined ? undefined : decodeKeyValue(row);
    return {
      key,
      lease,
      isAnonymous: asked === noLease,
      revision: own?.createRevision ?? revision,
      enteredAt: revision,
      value: own?.value,
      isAlone: response.responses[1]?.responseRange?.count === 1,
    };
  }

  /**
   * Waits until all older keys are deleted.
   *
   * @returns the revision at which the key became the oldest. Undefined if the key itself is gone: its lease has ended,
   * or a client has deleted it.
   * @throws AbortError when the signal fires, KvError when the member stops. The key is deleted then, because no client
   * would release the lock.
   */
  async whenFirst(name: Uint8Array, entry: QueueEntry, signal: AbortSignal): Promise<number | undefined> {
    if (entry.isAlone) {
      // A client with its own lease can call again and finds its key.
      if (!signal.aborted || !entry.isAnonymous) return entry.enteredAt;
      await this.#leave(name, entry);
      throw new AbortError("the caller gave up before it got the lock");
    }
    const controller = new AbortController();
    const end = (): void => controller.abort();
    if (signal.aborted) end();
    signal.addEventListener("abort", end, { once: true });
    let isStopping = false;
    const finish = this.#host.streams.onClose(() => {
      isStopping = true;
      end();
    });
    try {
      return await this.#wait(name, entry, controller.signal);
    } catch (error) {
      await this.#leave(name, entry);
      throw isStopping ? new KvError("stopped") : error;
    } finally {
      signal.removeEventListener("abort", end);
      finish();
    }
  }

  /**
   * Deletes the key. Also resolves if this fails, because the key ends with its lease. Thousands of clients can leave
   * together, so they share the time of each turn.
   */
  #leave(name: Uint8Array, entry: QueueEntry): Promise<void> {
    return new Promise((resolve) => {
      // oxlint-disable-next-line typescript/no-floating-promises -- it never rejects
      this.#member.scheduler.clients.start(() => void this.#deleteKey(name, entry).then(resolve));
    });
  }

  async #deleteKey(name: Uint8Array, entry: QueueEntry): Promise<void> {
    for (let isDone = false; !isDone;) {
      // The caller is gone, so there is no one to inform of another error.
      isDone = await this.#tryToLeave(name, entry).catch((error: unknown) => !isOvertaken(error));
    }
  }

  /**
   * Deletes the key only while an older one exists. After that, another call with the same lease may have won with this
   * key, for example through another member after a broken connection.
   *
   * @returns false if the older key was deleted in the meantime.
   */
  async #tryToLeave(name: Uint8Array, entry: QueueEntry): Promise<boolean> {
    // The token of the client may have ended while it waited.
    const root = { ...this.#member.stateMachine.auth.root, caller: patientCaller };
    const success = [op({ requestDeleteRange: { ...newDeleteRangeRequest(), key: entry.key } })];
    if (entry.isAnonymous) return (await this.txn(root, { compare: [], success, failure: [] })).response.succeeded;
    const { older } = await this.#positions.ask(this.prefixOf(name), entry.revision);
    if (older === undefined) return true;
    const compare = [createdAt(older.key, older.createRevision)];
    return (await this.txn(root, { compare, success, failure: [] })).response.succeeded;
  }

  async #wait(name: Uint8Array, entry: QueueEntry, signal: AbortSignal): Promise<number | undefined> {
    for (;;) {
      const { revision, exists, older } = await this.#positions.ask(this.prefixOf(name), entry.revision);
      if (!exists) return undefined;
      if (older === undefined) return revision;
      await this.#whenDeleted([older.key, entry.key], revision, signal);
    }
  }

  /**
   * Resolves when one of `keys` was deleted after `revision`, or when the history needed to know that was compacted.
   */
  async #whenDeleted(keys: readonly Uint8Array[], revision: number, signal: AbortSignal): Promise<void> {
    const events = this.watch(
      keys.map((key) => ({ key, startRevision: revision + 1, skipPuts: true })),
      signal,
    );
    try {
      await events.next();
    } finally {
      events.close();
    }
  }

  watch(specs: ConstructorParameters<typeof EventQueue>[1], signal: AbortSignal): EventQueue {
    const member = this.#member;
    return new EventQueue(member.watches, specs, member.stateMachine.store.revision, signal);
  }
}
