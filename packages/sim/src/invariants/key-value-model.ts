import {
  AlarmAction,
  AlarmType,
  type Compare,
  CompareResult,
  CompareTarget,
  decodeAlarmRequest,
  decodeCompactionRequest,
  decodeDeleteRangeRequest,
  decodeLeaseGrantRequest,
  decodeLeaseRevokeRequest,
  decodePutRequest,
  decodeTxnRequest,
  type DeleteRangeRequest,
  type PutRequest,
  type RequestOp,
  type TxnRequest,
} from "@quorate/api";
import { compareBytes, emptyBytes, type LeaseId, type LogIndex, type MemberId } from "@quorate/base";
import { parseRaftRequest, RequestKind } from "@quorate/state";
import type { LoggedEntry } from "./global-log.ts";

/** A version of a key. */
export interface ModelVersion {
  readonly modRevision: number;
  readonly createRevision: number;
  /** Number of writes since the key was created; 0 when this version is a deletion. */
  readonly version: number;
  readonly value: Uint8Array;
  readonly lease: LeaseId;
}

/** One row of the `key` bucket: a key that a revision wrote or deleted. */
export interface ModelChange {
  readonly key: string;
  readonly version: ModelVersion;
  /** Position among the changes of its revision. */
  readonly sub: number;
}

/** Returns a key as text with one character per byte, so that text and bytes have the same order. */
export function modelKeyOf(bytes: Uint8Array): string {
  let text = "";
  for (let i = 0; i < bytes.length; i++) text += String.fromCharCode(bytes[i] as number);
  return text;
}

/** The inverse of {@link modelKeyOf}. */
export const keyBytes = (text: string): Uint8Array => Uint8Array.from(text, (character) => character.charCodeAt(0));

interface Effect {
  readonly revision: number;
  readonly compactRevision: number;
  readonly keys: readonly string[];
}

const noKeys: readonly string[] = [];
const noLease = 0n as LeaseId;

/**
 * A naive model of the key-value store. It executes the committed entries and keeps all versions, so it can tell the
 * state at each revision and after each entry. It shares only the decoding of requests with the members.
 *
 * The simulator and the crash explorer compare members with it. `@quorate/history` has a model of its own, so that an
 * error in one of the two is found by the other.
 */
export class KeyValueModel {
  revision = 1;
  compactRevision = -1;
  readonly #keys: Map<string, ModelVersion[]> = new Map();
  readonly #sorted: string[] = [];
  readonly #effects: Effect[] = [{ revision: 1, compactRevision: -1, keys: noKeys }];
  /** For each revision the keys that it changed, in order. */
  readonly #changed: Map<number, readonly string[]> = new Map();
  /** All existing leases with their keys. */
  readonly leases: Map<LeaseId, Set<string>> = new Map();
  readonly #leaseOf: Map<string, LeaseId> = new Map();
  /** How often each value was written. */
  readonly values: Map<string, number> = new Map();
  /** All rows that were ever written, in the order of the store. */
  readonly changes: ModelChange[] = [];
  /** Members that have raised the CORRUPT alarm. While there are any, members execute nothing but alarms. */
  readonly #corrupt: Set<MemberId> = new Set();
  #touched: string[] = [];

  /** Index of the last executed entry. */
  get index(): LogIndex {
    return this.#effects.length - 1;
  }

  revisionAt(index: LogIndex): number {
    return (this.#effects[index] as Effect).revision;
  }

  compactRevisionAt(index: LogIndex): number {
    return (this.#effects[index] as Effect).compactRevision;
  }

  /** Returns the keys that an entry changed. */
  changedBy(index: LogIndex): readonly string[] {
    return (this.#effects[index] as Effect).keys;
  }

  /** Returns the keys that a revision changed, in order. */
  changedAt(revision: number): readonly string[] {
    return this.#changed.get(revision) ?? noKeys;
  }

  /** All keys that ever existed, in order. */
  get keys(): readonly string[] {
    return this.#sorted;
  }

  /** Executes the next committed entry. */
  commit(entry: Pick<LoggedEntry, "type" | "data">): void {
    this.#touched = [];
    if (entry.type === 0 && entry.data.length > 0) this.#execute(entry.data);
    const { revision, compactRevision } = this;
    if (this.#touched.length > 0) this.#changed.set(revision, this.#touched);
    this.#effects.push({ revision, compactRevision, keys: this.#touched.length === 0 ? noKeys : this.#touched });
  }

  #execute(data: Uint8Array): void {
    const { kind, body } = parseRaftRequest(data);
    const next = this.revision + 1;
    if (kind === RequestKind.alarm) this.#alarm(body);
    if (this.#corrupt.size > 0) return;
    if (kind === RequestKind.put) {
      const put = decodePutRequest(body);
      if (!this.#canPut(put)) return;
      this.#put(put, next);
      this.revision = next;
    } else if (kind === RequestKind.leaseGrant) {
      const { id } = decodeLeaseGrantRequest(body);
      if (!this.leases.has(id)) this.leases.set(id, new Set());
    } else if (kind === RequestKind.leaseRevoke) {
      this.#revoke(decodeLeaseRevokeRequest(body).id, next);
      if (this.#touched.length > 0) this.revision = next;
    } else if (kind === RequestKind.deleteRange) {
      if (this.#delete(decodeDeleteRangeRequest(body), next) > 0) this.revision = next;
    } else if (kind === RequestKind.txn) {
      this.#txn(decodeTxnRequest(body), next);
      if (this.#touched.length > 0) this.revision = next;
    } else if (kind === RequestKind.compaction) {
      const { revision } = decodeCompactionRequest(body);
      if (revision > this.compactRevision && revision <= this.revision) this.compactRevision = revision;
    }
  }

  /** Returns the version of a key at `revision`, which may be a deletion. Undefined when the key did not exist yet. */
  at(key: string, revision: number): ModelVersion | undefined {
    const versions = this.#keys.get(key);
    if (versions === undefined) return undefined;
    for (let i = versions.length - 1; i >= 0; i--) {
      const version = versions[i] as ModelVersion;
      if (version.modRevision <= revision) return version;
    }
    return undefined;
  }

  /**
   * Returns the keys in `[from, to)` that exist at `revision`, in order. An empty `to` selects only `from`, and "\0"
   * all keys from `from` on.
   */
  range(from: string, to: string, revision: number): { readonly key: string; readonly version: ModelVersion }[] {
    const found: { readonly key: string; readonly version: ModelVersion }[] = [];
    for (const key of this.#within(from, to)) {
      const version = this.at(key, revision);
      if (version !== undefined && version.version > 0) found.push({ key, version });
    }
    return found;
  }

  #within(from: string, to: string): readonly string[] {
    if (to === "") return this.#keys.has(from) ? [from] : noKeys;
    return this.#sorted.filter((key) => key >= from && (to === "\0" || key < to));
  }

  #alarm(body: Uint8Array): void {
    const { action, alarm, memberId } = decodeAlarmRequest(body);
    if (alarm !== AlarmType.CORRUPT) return;
    if (action === AlarmAction.ACTIVATE) this.#corrupt.add(memberId);
    else if (action === AlarmAction.DEACTIVATE) this.#corrupt.delete(memberId);
  }

  #canPut({ key, lease, ignoreLease }: PutRequest): boolean {
    if (ignoreLease && (this.at(modelKeyOf(key), this.revision)?.version ?? 0) === 0) return false;
    return lease === noLease || this.leases.has(lease);
  }

  /** Deletes the keys of a lease in order, all at one revision. */
  #revoke(id: LeaseId, revision: number): void {
    for (const key of [...(this.leases.get(id) ?? [])].sort()) this.#remove(key, revision);
    this.leases.delete(id);
  }

  #remove(key: string, revision: number): void {
    this.#attach(key, noLease);
    this.#set(key, { modRevision: revision, createRevision: 0, version: 0, value: emptyBytes, lease: noLease });
  }

  #attach(key: string, lease: LeaseId): void {
    this.leases.get(this.#leaseOf.get(key) ?? noLease)?.delete(key);
    this.#leaseOf.set(key, lease);
    this.leases.get(lease)?.add(key);
  }

  #set(key: string, version: ModelVersion): void {
    const versions = this.#keys.get(key);
    this.changes.push({ key, version, sub: this.#touched.length });
    this.#touched.push(key);
    if (versions === undefined) {
      this.#keys.set(key, [version]);
      const at = this.#sorted.findIndex((other) => other > key);
      this.#sorted.splice(at < 0 ? this.#sorted.length : at, 0, key);
    } else if ((versions[versions.length - 1] as ModelVersion).modRevision === version.modRevision) {
      versions[versions.length - 1] = version;
    } else versions.push(version);
  }

  #put(request: PutRequest, revision: number): void {
    const key = modelKeyOf(request.key);
    const before = this.at(key, revision);
    const isNew = before === undefined || before.version === 0;
    const value = request.ignoreValue && before !== undefined ? before.value : request.value;
    const text = modelKeyOf(request.value);
    this.values.set(text, (this.values.get(text) ?? 0) + 1);
    const lease = request.ignoreLease && before !== undefined ? before.lease : request.lease;
    this.#attach(key, lease);
    this.#set(key, {
      modRevision: revision,
      createRevision: isNew ? revision : before.createRevision,
      version: isNew ? 1 : before.version + 1,
      value,
      lease,
    });
  }

  #delete(request: DeleteRangeRequest, revision: number): number {
    const found = this.range(modelKeyOf(request.key), modelKeyOf(request.rangeEnd), revision);
    for (const { key } of found) this.#remove(key, revision);
    return found.length;
  }

  /**
   * Evaluates all comparisons on the state before the transaction, nested ones included. Then runs the chosen branches
   * in order.
   */
  #txn(request: TxnRequest, revision: number): void {
    const run: RequestOp[] = [];
    const choose = (txn: TxnRequest): void => {
      const holds = txn.compare.every((compare) => this.#holds(compare));
      for (const op of holds ? txn.success : txn.failure) {
        if (op.requestTxn === undefined) run.push(op);
        else choose(op.requestTxn);
      }
    };
    choose(request);
    if (!run.every(({ requestPut }) => requestPut === undefined || this.#canPut(requestPut))) return;
    for (const op of run) {
      if (op.requestPut !== undefined) this.#put(op.requestPut, revision);
      else if (op.requestDeleteRange !== undefined) this.#delete(op.requestDeleteRange, revision);
    }
  }

  /** All keys of the compared range must satisfy the comparison. An empty range is compared like a missing key. */
  #holds(compare: Compare): boolean {
    const found = this.range(modelKeyOf(compare.key), modelKeyOf(compare.rangeEnd), this.revision);
    if (found.length === 0) return holdsFor(compare, undefined);
    return found.every(({ version }) => holdsFor(compare, version));
  }
}

function holdsFor(compare: Compare, version: ModelVersion | undefined): boolean {
  let order: number;
  if (compare.target === CompareTarget.VALUE) {
    if (version === undefined) return false;
    order = compareBytes(version.value, compare.value ?? emptyBytes);
  } else if (compare.target === CompareTarget.MOD) {
    order = (version?.modRevision ?? 0) - (compare.modRevision ?? 0);
  } else if (compare.target === CompareTarget.CREATE) {
    order = (version?.createRevision ?? 0) - (compare.createRevision ?? 0);
  } else order = (version?.version ?? 0) - (compare.version ?? 0);
  if (compare.result === CompareResult.EQUAL) return order === 0;
  if (compare.result === CompareResult.NOT_EQUAL) return order !== 0;
  return compare.result === CompareResult.GREATER ? order > 0 : order < 0;
}
