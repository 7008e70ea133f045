/** A prefix with a codec: the namespace, the type and the unit of watching at once. */
import { decodeKeyValue, type KeyValue, type PutRequest, type RequestOp } from "@quorate/api";
import type { LeaseId } from "@quorate/base";
import type { CallerRequest } from "../calling/options.ts";
import { withOutcome } from "../errors.ts";
import { isOutcomeUnknown } from "../outcome.ts";
import { type Calls, cleanUpMs } from "./calls.ts";
import type { Codec } from "./codecs.ts";
import {
  type Entry,
  encodeIn,
  entryIn,
  entryOrSkip,
  keyIn,
  keyOf,
  type KeyRange,
  rangeIn,
  type Space,
} from "./entries.ts";
import { InputError } from "./errors.ts";
import { Follower, type FollowOptions } from "./follow.ts";
import { type CallLimits, checkInteger, checkOptions, checkText, demand, limitNames } from "./input.ts";
import {
  checkListOptions,
  type KeysOptions,
  type Listing,
  listingOf,
  type ListOptions,
  pagesOf,
  throwForRevision,
} from "./listing.ts";
import {
  checkPrefixToDelete,
  checkSession,
  type LeaseOwner,
  type Ops,
  opsOf,
  type When,
  whenOf,
  type Written,
} from "./operations.ts";
import { deleteOp, isUnchanged, leaseOfSession, putOp, throwForLease } from "./txn.ts";
import { type ChangesOptions, type Watch, watchIn } from "./watch.ts";

/** The options of `get`. */
export interface GetOptions extends CallLimits {
  /** Reads the key as it was at this revision. */
  readonly revision?: number | undefined;
  /** Reads from any member, also without a quorum. The result may be old. */
  readonly serializable?: boolean | undefined;
}

/** The options of `put`, `create` and `replace`. */
export interface PutOptions extends CallLimits {
  /** The key ends with this session. */
  readonly session?: LeaseOwner | undefined;
  /** The key ends after this time, with a lease of its own. */
  readonly ttlSeconds?: number | undefined;
}

const getNames = [...limitNames, "revision", "serializable"];
const putNames = [...limitNames, "session", "ttlSeconds"];

function checkEntry(entry: Entry<unknown>): void {
  demand(
    Number.isSafeInteger(entry?.modRevision) && entry.modRevision > 0,
    "the entry",
    "a result of get or list",
    entry,
  );
}

/** @typeParam Input what writes accept, if a schema changes values when it reads them. */
export class Keyspace<Value, Input = Value> implements Space<Value, Input> {
  readonly prefix: string;
  readonly codec: Codec<Value, Input>;
  /** Operations for `txn`. */
  readonly op: Ops<Value, Input>;
  readonly #calls: Calls;

  /** Use `keyspace()` of the client. @internal */
  constructor(calls: Calls, prefix: string, codec: Codec<Value, Input>) {
    checkText("the prefix of a keyspace", prefix);
    const isCodec =
      typeof codec?.encode === "function" && typeof codec.decode === "function" && !("~standard" in codec);
    demand(isCodec, "the codec of a keyspace", "a result of json(), json(schema), text() or bytes()", codec);
    this.#calls = calls;
    this.prefix = prefix;
    this.codec = codec;
    this.op = opsOf(this);
  }

  /** Conditions for `txn`. */
  when(key: string): When<Input> {
    return whenOf(this, key);
  }

  /** @throws InvalidValueError if the stored value does not fit the codec. */
  async get(key: string, options?: GetOptions): Promise<Entry<Value> | undefined> {
    checkOptions("get", options, getNames);
    const { revision, serializable = false } = options ?? {};
    checkInteger("revision", revision, 1);
    const range = { key: keyIn(this, key), revision: revision ?? 0, serializable };
    const { client } = this.#calls;
    const { kvs } = await this.#calls
      .read("get", this.prefix + key, options, (request) =>
        client.range(range, serializable ? ({ ...request, metadata: [] } as CallerRequest) : request),
      )
      .catch((error: unknown) => throwForRevision(error, range.revision));
    return kvs[0] && entryIn(this, decodeKeyValue(kvs[0]));
  }

  /** Reads the entries in pages, all at one revision. @throws (from the loop) CompactedError if that revision is gone. */
  list(options: ListOptions = {}): Listing<Entry<Value>> {
    checkListOptions("list", options);
    return listingOf(
      () => pagesOf(this.#calls, this, options),
      (kv) => entryOrSkip(this, kv, options.onInvalid),
    );
  }

  /** Like `list`, without the values. */
  keys(options: KeysOptions = {}): Listing<string> {
    checkListOptions("keys", options);
    return listingOf(
      () => pagesOf(this.#calls, this, options, true),
      (kv) => keyOf(this, kv),
    );
  }

  async count(options: CallLimits & { readonly prefix?: string | undefined } = {}): Promise<number> {
    checkOptions("count", options, [...limitNames, "prefix"]);
    const range = { ...rangeIn(this, options.prefix), countOnly: true };
    const { client } = this.#calls;
    return (await this.#calls.read("count", this.prefix, options, (request) => client.range(range, request))).count;
  }

  /** Writes a key. Without `session` and `ttlSeconds`, it stays for ever, even if it had a lease. */
  async put(key: string, value: Input, options?: PutOptions): Promise<Written> {
    const put = await this.#toPut("put", key, value, options);
    const { client } = this.#calls;
    const { header } = await this.#calls
      .write("put", this.prefix + key, options, (request) => client.put(put, request))
      .catch((error: unknown) => this.#failPut(error, put.lease, options));
    return { revision: header?.revision ?? 0 };
  }

  /** Writes a key that does not exist. Returns undefined if it does. */
  async create(key: string, value: Input, options?: PutOptions): Promise<Entry<Value> | undefined> {
    const put = await this.#toPut("create", key, value, options);
    const revision = await this.#putIf("create", key, 0, put, options);
    return revision === undefined
      ? undefined
      : this.#written({ ...put, modRevision: revision, createRevision: revision, version: 1 });
  }

  /** Writes a key that has not changed since `entry` was read. Otherwise returns undefined. The key keeps its lease. */
  async replace(entry: Entry<Value>, value: Input, options?: PutOptions): Promise<Entry<Value> | undefined> {
    checkEntry(entry);
    const { key, createRevision, version, leaseId } = entry;
    const put = await this.#toPut("replace", key, value, options, entry);
    const ignoreLease = put.lease === 0n && leaseId !== undefined;
    const modRevision = await this.#putIf("replace", key, entry.modRevision, { ...put, ignoreLease }, options);
    if (modRevision === undefined) return undefined;
    return this.#written({
      ...put,
      lease: put.lease || (leaseId ?? put.lease),
      modRevision,
      createRevision,
      version: version + 1,
    });
  }

  /**
   * Deletes a key. An entry is deleted only if it has not changed since it was read.
   *
   * @returns false if nothing was deleted.
   */
  async delete(target: string | Entry<Value>, options?: CallLimits): Promise<boolean> {
    checkOptions("delete", options);
    if (typeof target !== "object") return (await this.#delete(target, { key: keyIn(this, target) }, options)) > 0;
    checkEntry(target);
    const op = deleteOp({ key: keyIn(this, target.key) });
    return (await this.#writeIf("delete", target.key, target.modRevision, op, options)) !== undefined;
  }

  /** Deletes the keys that begin with `prefix`, which must not be empty. Returns their number. */
  async deletePrefix(prefix: string, options?: CallLimits): Promise<number> {
    checkOptions("deletePrefix", options);
    checkPrefixToDelete(prefix);
    return await this.#delete(prefix, rangeIn(this, prefix), options);
  }

  /** Deletes all keys of the keyspace, and returns their number. With an empty prefix, this needs `wholeStore`. */
  async deleteAll(options: CallLimits & { readonly wholeStore?: boolean | undefined } = {}): Promise<number> {
    checkOptions("deleteAll", options, [...limitNames, "wholeStore"]);
    if (this.prefix === "" && options.wholeStore !== true) {
      throw new InputError(
        "this keyspace has an empty prefix, so every key of the store would be deleted; if you mean it, pass { wholeStore: true }",
      );
    }
    return await this.#delete("", rangeIn(this), options);
  }

  /**
   * Yields each revision that changes the keyspace, once and in order, even if members fail.
   *
   * @throws (from the loop) CompactedError or RestoredError if the history is gone, and InvalidValueError.
   */
  watch(options: ChangesOptions = {}): Watch<Value> {
    return watchIn(this.#calls, this, options);
  }

  /** Returns a copy of the keyspace that stays current. */
  follow(options: FollowOptions = {}): Follower<Value> {
    return new Follower(this.#calls, this, options);
  }

  async #toPut(
    method: string,
    name: string,
    input: Input,
    options: PutOptions | undefined,
    read?: Entry<Value>,
  ): Promise<Pick<PutRequest, "key" | "value" | "lease">> {
    checkOptions(method, options, putNames);
    const key = keyIn(this, name);
    const value = await encodeIn(this, name, input, read);
    return {
      key,
      value,
      lease:
        options?.ttlSeconds === undefined ? this.#leaseOf(options) : await this.#grant(options.ttlSeconds, options),
    };
  }

  #leaseOf(options: PutOptions | undefined): LeaseId {
    checkSession(options?.session);
    return leaseOfSession(options?.session);
  }

  async #grant(ttlSeconds: number, options: PutOptions): Promise<LeaseId> {
    checkInteger("ttlSeconds", ttlSeconds, 1);
    if (options.session !== undefined) throw new InputError("a write takes a session or ttlSeconds, but not both");
    try {
      return (await this.#calls.client.leaseGrant(ttlSeconds, this.#calls.request(options))).id;
    } catch (error) {
      throw error instanceof Error ? withOutcome(error, "not-applied") : error;
    }
  }

  /** Revokes the lease that was granted for a put that has not happened. */
  async #dropGrant(lease: LeaseId, options: PutOptions | undefined): Promise<void> {
    if (options?.ttlSeconds !== undefined) await this.#calls.waitAtMost(cleanUpMs, this.#calls.revoke(lease));
  }

  async #failPut(error: unknown, lease: LeaseId, options: PutOptions | undefined): Promise<never> {
    if (!isOutcomeUnknown(error)) await this.#dropGrant(lease, options);
    return throwForLease(error);
  }

  async #putIf(
    method: string,
    key: string,
    modRevision: number,
    put: Partial<PutRequest> & Pick<PutRequest, "lease">,
    options: PutOptions | undefined,
  ): Promise<number | undefined> {
    const revision = await this.#writeIf(method, key, modRevision, putOp(put), options).catch((error: unknown) =>
      this.#failPut(error, put.lease, options),
    );
    if (revision === undefined) await this.#dropGrant(put.lease, options);
    return revision;
  }

  async #written(kv: KeyValue): Promise<Entry<Value>> {
    try {
      return await entryIn(this, kv);
    } catch (error) {
      throw error instanceof Error ? withOutcome(error, "applied") : error;
    }
  }

  /** Returns the revision of the write. Undefined if the key has another `modRevision`. */
  async #writeIf(
    method: string,
    key: string,
    modRevision: number,
    op: RequestOp,
    options: CallLimits | undefined,
  ): Promise<number | undefined> {
    const txn = { compare: [isUnchanged(keyIn(this, key), modRevision)], success: [op] };
    const { client } = this.#calls;
    const { succeeded, header } = await this.#calls.write(method, this.prefix + key, options, (request) =>
      client.txn(txn, request),
    );
    return succeeded ? header?.revision : undefined;
  }

  async #delete(name: string, range: KeyRange, options: CallLimits | undefined): Promise<number> {
    const { client } = this.#calls;
    return (
      await this.#calls.write("delete", this.prefix + name, options, (request) => client.deleteRange(range, request))
    ).deleted;
  }
}
