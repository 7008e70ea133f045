/** Optimistic transactions: read at one revision, write if no read key has changed, and otherwise start again. */
import { decodeKeyValue, type KeyValue, KvError, newRequestOp, type RequestOp } from "@quorate/api";
import type { LeaseId } from "@quorate/base";
import { withOutcome } from "../errors.ts";
import { isCallError } from "../outcome.ts";
import { within } from "../limits.ts";
import { throwIfAborted, unlessAborted } from "../signals.ts";
import type { Calls } from "./calls.ts";
import { encodeIn, type Entry, entryIn, keyIn, type Space } from "./entries.ts";
import { ConditionError, InputError, InvalidValueError } from "./errors.ts";
import { type CallLimits, checkFunction, checkOptions, demand, limitNames } from "./input.ts";
import { type Condition, type LeaseOwner, opsOf, type PutOp } from "./operations.ts";
import { isUnchanged, leaseOfSession, putOp, throwForLease, toCompares, toRequest } from "./txn.ts";

/** The options of `atomically`. */
export interface AtomicOptions extends CallLimits {
  /** Limits all attempts together. By default, only each request has a timeout. */
  readonly timeoutMs?: number | undefined;
  /** Further conditions for the writes, such as `lock.held`. If one is false, the call throws a `ConditionError`. */
  readonly if?: readonly Condition[] | undefined;
}

/** One attempt of `atomically`. */
export interface Atomic {
  /** Also sees the writes of this attempt. Their entries have the revisions and the version 0. */
  get<Value>(keyspace: Space<Value>, key: string): Promise<Entry<Value> | undefined>;
  /** A key that this attempt has read keeps its lease, unless you name a session or delete the key first. */
  put<Input>(
    keyspace: Space<unknown, Input>,
    key: string,
    value: NoInfer<Input>,
    options?: { readonly session?: LeaseOwner | undefined },
  ): void;
  delete(keyspace: Space, key: string): void;
}

const noLease = 0n as LeaseId;
const pauseMsMax = 200;

/** To name a lease, a user may need the right to write all its keys. To leave it as it is, the user does not. */
function withKeptLease(op: RequestOp, read: KeyValue | undefined): RequestOp {
  const put = op.requestPut;
  const isKept = put !== undefined && put.lease !== noLease && put.lease === read?.lease;
  return isKept ? putOp({ ...put, lease: noLease, ignoreLease: true }) : op;
}

class Attempt implements Atomic {
  readonly #calls: Calls;
  readonly #limits: CallLimits;
  /** The revision of the first read. */
  #revision: Promise<number> | undefined;
  readonly #reads: Map<string, Promise<KeyValue | undefined>> = new Map();
  readonly #writes: Map<string, Promise<RequestOp>> = new Map();
  /** The values that `get` has returned. */
  readonly #values: Map<string, { readonly codec: unknown; readonly value: unknown }> = new Map();
  isOver = false;
  /** A compaction has removed the revision of the reads. */
  isCompacted = false;

  constructor(calls: Calls, limits: CallLimits) {
    this.#calls = calls;
    this.#limits = limits;
  }

  #check(keyspace: Space): void {
    if (this.isOver) throw new InputError("this transaction is over; await each step in the function of atomically");
    demand(typeof keyspace?.prefix === "string", "the first argument", "a keyspace", keyspace);
  }

  async get<Value>(keyspace: Space<Value>, key: string): Promise<Entry<Value> | undefined> {
    this.#check(keyspace);
    const name = keyspace.prefix + key;
    const kv = await this.#current(name, keyIn(keyspace, key));
    const entry = kv && (await entryIn(keyspace, kv));
    if (entry !== undefined) this.#values.set(name, { codec: keyspace.codec, value: entry.value });
    return entry;
  }

  async #current(name: string, key: Uint8Array): Promise<KeyValue | undefined> {
    const written = this.#writes.get(name);
    if (written !== undefined) {
      const put = (await written).requestPut;
      return put && { ...put, modRevision: 0, createRevision: 0, version: 0 };
    }
    if (!this.#reads.has(name)) this.#reads.set(name, this.#read(name, key));
    return await this.#reads.get(name);
  }

  async #read(name: string, key: Uint8Array): Promise<KeyValue | undefined> {
    const calls = this.#calls;
    const answer = (this.#revision ?? Promise.resolve(0)).then((revision) =>
      calls.read("get", name, this.#limits, (request) => calls.client.range({ key, revision }, request)),
    );
    this.#revision ??= answer.then(({ header }) => header?.revision ?? 0);
    this.#revision.catch(() => undefined);
    answer.catch((error: unknown) => {
      this.isCompacted ||= error instanceof KvError && error.code === "compacted";
    });
    const [kv] = (await answer).kvs;
    return kv && decodeKeyValue(kv);
  }

  put<Input>(
    keyspace: Space<unknown, Input>,
    key: string,
    value: Input,
    options?: { readonly session?: LeaseOwner | undefined },
  ): void {
    this.#check(keyspace);
    this.#write(keyspace.prefix + key, this.#toPut(opsOf(keyspace).put(key, value, options)));
  }

  async #toPut(op: PutOp): Promise<RequestOp> {
    const name = op.prefix + op.key;
    const read = this.#values.get(name);
    const key = keyIn(op, op.key);
    const [value, kept] = await Promise.all([
      encodeIn(op, op.key, op.value as never, read?.codec === op.codec ? read : undefined),
      this.#leaseOf(name),
    ]);
    return putOp({ key, value, lease: op.session === undefined ? kept : leaseOfSession(op.session) });
  }

  /** If the lease ends before the commit, its key is deleted, and the attempt starts again. */
  async #leaseOf(name: string): Promise<LeaseId> {
    const written = this.#writes.get(name);
    const known = written === undefined ? await this.#reads.get(name) : (await written).requestPut;
    return known?.lease ?? noLease;
  }

  delete(keyspace: Space, key: string): void {
    this.#check(keyspace);
    this.#write(keyspace.prefix + key, toRequest(opsOf(keyspace).delete(key)));
  }

  #write(name: string, request: Promise<RequestOp>): void {
    // `commit` throws the error.
    request.catch(() => undefined);
    this.#writes.set(name, request);
  }

  /** @returns false if a key has changed since it was read. */
  async commit(conditions: readonly Condition[] | undefined): Promise<boolean> {
    const calls = this.#calls;
    const outer = await toCompares(conditions);
    const success = await Promise.all(
      [...this.#writes].map(async ([name, write]) => withKeptLease(await write, await this.#reads.get(name))),
    );
    if (success.length === 0 && outer.length === 0) return true;
    const compare = await Promise.all(
      [...this.#reads].map(async ([name, read]) =>
        isUnchanged(keyIn({ prefix: "" }, name), (await read)?.modRevision ?? 0),
      ),
    );
    const requestTxn = { compare, success, failure: [] };
    const txn = outer.length === 0 ? requestTxn : { compare: outer, success: [{ ...newRequestOp(), requestTxn }] };
    const { succeeded, responses } = await calls
      .write("txn", "", this.#limits, (request) => calls.client.txn(txn, request))
      .catch(throwForLease);
    if (outer.length === 0) return succeeded;
    if (!succeeded) throw new ConditionError("a condition of atomically is false, so nothing was written");
    return responses[0]?.responseTxn?.succeeded === true;
  }
}

/** Only the commit writes, and its errors have their outcome already. Errors of the program stay as they are. */
function throwWithOutcome(error: unknown): never {
  const isOwn = isCallError(error) || error instanceof InvalidValueError;
  throw isOwn && !("outcome" in error) ? withOutcome(error, "not-applied") : error;
}

export async function atomically<Result>(
  calls: Calls,
  work: (attempt: Atomic) => Result | Promise<Result>,
  options: AtomicOptions = {},
): Promise<Result> {
  checkFunction("the first argument of atomically", work, true);
  checkOptions("atomically", options, [...limitNames, "if"]);
  return await within(calls, options, async (signal) => {
    for (let round = 1; ; round++) {
      throwIfAborted(signal);
      const attempt = new Attempt(calls, { signal, timeoutMs: options.timeoutMs });
      try {
        const result = await unlessAborted(Promise.resolve(work(attempt)), signal);
        attempt.isOver = true;
        if (await attempt.commit(options.if)) return result;
      } catch (error) {
        attempt.isOver = true;
        if (!attempt.isCompacted) throw error;
      }
      await calls.caller.pause(Math.random() * Math.min(2 ** round, pauseMsMax), signal);
    }
  }).catch(throwWithOutcome);
}
