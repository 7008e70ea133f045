import type {
  CompactionRequest,
  DeleteRangeRequest,
  KvErrorCode,
  PutRequest,
  RangeRequest,
  RequestOp,
  ResponseOp,
  TxnRequest,
} from "@quorate/api";
import { type LeaseId, PartMeter, type Steps, txnResponseBytesMax } from "@quorate/base";
import { type KeyChange, keyWork, leaseOf, type MvccStore, SortedRuns, valueOf, type WriteTxn } from "@quorate/mvcc";
import type { Leases } from "./leases.ts";
import { LeaseUpdater } from "./lease-updater.ts";
import { inSteps, type LongChange } from "./long-change.ts";
import { OperationCounts } from "./operation-counts.ts";
import type { ApplyResult } from "./apply-result.ts";
import { RangeReader, revisionErrorCode, toRangeQuery } from "./range-reader.ts";
import { PathChooser, type TxnPath } from "./txn-path.ts";
import { responseOp, type KvHost, TxnRun } from "./txn-run.ts";

const noLease = 0n as LeaseId;

/** Executes key-value requests on the store, and returns their responses. */
export class KvMachine implements KvHost {
  readonly store: MvccStore;
  readonly leases: Leases;
  /** Counters of executed operations, for metrics. */
  readonly counts: OperationCounts = new OperationCounts();
  /** Called after each transaction that changed keys. `changes` is undefined if they are too many. */
  onChanges: ((changes: readonly KeyChange[] | undefined, revision: number) => void) | undefined;

  /** Requests with more keys or operations take several steps. */
  readonly keysAtOnce: number;
  /** Maximum memory of all pairs in the response of a transaction. */
  readonly responseBytesMax: number;

  constructor(
    store: MvccStore,
    leases: Leases,
    keysAtOnce: number,
    responseBytesMax: number = txnResponseBytesMax(Number.POSITIVE_INFINITY),
  ) {
    this.responseBytesMax = responseBytesMax;
    this.keysAtOnce = keysAtOnce;
    this.store = store;
    this.leases = leases;
  }

  get revision(): number {
    return this.store.revision;
  }

  #refused(code: KvErrorCode): ApplyResult {
    return { kind: "refused", revision: this.store.revision, code };
  }

  end(txn: WriteTxn, known = 0): void {
    this.counts.endTxn();
    const changes = txn.end();
    if (txn.count === 0) return;
    this.leases.onChanges(known === 0 ? changes : changes.slice(known));
    this.onChanges?.(txn.count === changes.length ? changes : undefined, txn.revision);
  }

  range(request: RangeRequest): ApplyResult {
    this.counts.add("range");
    this.counts.endTxn();
    const outcome = this.store.range(toRangeQuery(request));
    if (outcome.kind !== "ok") return this.#refused(revisionErrorCode(outcome));
    const { rows, more, count, revision } = outcome;
    return { kind: "range", revision, response: { kvs: rows as Uint8Array[], more, count } };
  }

  put(request: PutRequest): ApplyResult {
    if (request.lease !== noLease && !this.leases.has(request.lease)) return this.#refused("leaseNotFound");
    const txn = this.store.begin();
    if (request.prevKv || request.ignoreValue || request.ignoreLease) this.counts.add("range");
    const refusal = this.#checkExisting(txn, request);
    if (refusal !== undefined) {
      this.end(txn);
      return this.#refused(refusal);
    }
    const prevKv = this.putIn(txn, request);
    this.end(txn);
    return { kind: "put", revision: txn.revision, response: { prevKv } };
  }

  #checkExisting(txn: WriteTxn, request: PutRequest): KvErrorCode | undefined {
    if (!request.ignoreValue && !request.ignoreLease) return undefined;
    return txn.state(request.key) === undefined ? "keyNotFound" : undefined;
  }

  putIn(txn: WriteTxn, request: PutRequest): Uint8Array | undefined {
    let { value, lease } = request;
    if (request.ignoreValue || request.ignoreLease) {
      const state = txn.state(request.key);
      const old = state === undefined ? undefined : this.store.row(state.modRevision, state.modSub);
      if (old !== undefined && request.ignoreValue) value = valueOf(old);
      if (old !== undefined && request.ignoreLease) lease = leaseOf(old);
    }
    const change = txn.put(request.key, value, lease);
    this.counts.add("put");
    return request.prevKv ? this.previous(change) : undefined;
  }

  previous(change: KeyChange): Uint8Array | undefined {
    return change.prevRevision === 0 ? undefined : this.store.row(change.prevRevision, change.prevSub);
  }

  /** Deletes a range. With very many keys, this takes several turns. @param needsResponse as for `txn`. */
  deleteRange(request: DeleteRangeRequest, needsResponse = true): ApplyResult | LongChange {
    return inSteps(this.#deleteRange(request, needsResponse));
  }

  *#deleteRange(request: DeleteRangeRequest, needsResponse: boolean): Steps<ApplyResult> {
    const run = new TxnRun(this, needsResponse);
    const response = yield* run.deleteRange(request);
    return run.end((revision, bytes) => ({ kind: "deleteRange", revision, response, bytes }));
  }

  /** Revokes a lease: deletes its keys at one revision, and then the lease. With very many keys, this takes several turns. */
  revokeLease(id: LeaseId): ApplyResult | LongChange {
    return this.leases.has(id) ? inSteps(this.#revokeLease(id)) : this.#refused("leaseNotFound");
  }

  *#revokeLease(id: LeaseId): Steps<ApplyResult> {
    const slots = this.leases.slotsOf(id);
    if (slots.length > 0) {
      const meter = new PartMeter(this.keysAtOnce);
      const order = yield* this.#inKeyOrder(slots, meter);
      const txn = this.store.begin();
      const updater = new LeaseUpdater(this.leases);
      for (let next = order.next(); next >= 0; next = order.next()) {
        const key = this.store.index.keyOf(slots[next] as number);
        txn.deleteRange(key);
        if (!meter.add(keyWork(key))) continue;
        updater.update(txn);
        yield;
      }
      this.counts.add("delete", slots.length);
      this.end(txn, updater.known);
    }
    this.leases.remove(id);
    return { kind: "leaseRevoke", revision: this.store.revision, response: {} };
  }

  /** Sorts the slots of existing keys, because all members must delete them in the same order. */
  *#inKeyOrder(slots: readonly number[], meter: PartMeter): Steps<SortedRuns> {
    const { index } = this.store;
    const ranks: number[] = [];
    const order = new SortedRuns((a, b) => (ranks[a] as number) - (ranks[b] as number));
    for (const slot of slots) {
      const key = index.keyOf(slot);
      ranks.push(index.rankOf(key));
      const hasSorted = order.add();
      if (meter.add(keyWork(key)) || hasSorted) yield;
    }
    return order;
  }

  compact(request: CompactionRequest): ApplyResult {
    const result = this.store.compact(request.revision);
    if (result.kind !== "ok") return this.#refused(revisionErrorCode(result));
    return { kind: "compaction", revision: this.store.revision, response: {} };
  }

  /**
   * Executes a transaction.
   *
   * Members without a client for this transaction skip its top-level ranges. So these ranges must not decide about the
   * writes. If a top-level range fails, only the response is an error, unless `strict` is set.
   *
   * @param needsResponse false if no client of this member waits for the response.
   * @param strict the transaction changes nothing if a top-level range cannot be read. Clusters from 3.7 on do this.
   */
  txn(request: TxnRequest, needsResponse: boolean, strict: boolean): ApplyResult | LongChange {
    return inSteps(this.#txn(request, needsResponse, strict));
  }

  *#txn(request: TxnRequest, needsResponse: boolean, strict: boolean): Steps<ApplyResult> {
    const meter = new PartMeter(this.keysAtOnce);
    const path = yield* new PathChooser(this.store, this.counts, meter).choose(request);
    const refusal = yield* this.#checkPath(path, !strict, meter);
    // Compares and checks count as a separate transaction, as in etcd.
    this.counts.endTxn();
    if (refusal !== undefined) return this.#refused(refusal);
    const run = new TxnRun(this, needsResponse);
    const response = yield* run.execute(path);
    return run.end((revision, bytes) => ({ kind: "txn", revision, response, bytes }));
  }

  /**
   * Returns the error of a top-level range that cannot be read, or undefined. The member that receives a transaction
   * checks this before it proposes it. Other members apply the transaction without checking these ranges.
   */
  *unreadableRange(request: TxnRequest): Steps<KvErrorCode | undefined> {
    const meter = new PartMeter(this.keysAtOnce);
    const release = this.store.pinNewest();
    try {
      return this.#unreadableIn(yield* new PathChooser(this.store, new OperationCounts(), meter).choose(request));
    } finally {
      release();
    }
  }

  #unreadableIn(path: TxnPath): KvErrorCode | undefined {
    for (const { requestRange } of path.ops) {
      const refusal = requestRange === undefined ? undefined : this.#checkRevision(requestRange);
      if (refusal !== undefined) return refusal;
    }
    return undefined;
  }

  /** Executes a transaction without writes. All parts read the revision that is the newest one at the start. */
  *readOnlyTxn(request: TxnRequest): Steps<ApplyResult> {
    const { revision } = this.store;
    const release = this.store.pinNewest();
    try {
      const meter = new PartMeter(this.keysAtOnce);
      const { succeeded, ops } = yield* new PathChooser(this.store, this.counts, meter).choose(request);
      this.counts.add("range", ops.length);
      this.counts.endTxn();
      const reader = new RangeReader(this.store, meter, true, this.responseBytesMax);
      const responses: ResponseOp[] = [];
      for (const { requestRange } of ops) {
        if (requestRange === undefined) continue;
        const response = yield* reader.read(requestRange, revision);
        if (typeof response === "string") return this.#refused(response);
        responses.push(responseOp({ responseRange: response }));
        if (meter.add()) yield;
      }
      return { kind: "txn", revision, response: { succeeded, responses }, bytes: reader.bytes };
    } finally {
      release();
    }
  }

  /** @param lenient true if ranges of this level are not checked. */
  *#checkPath(path: TxnPath, lenient: boolean, meter: PartMeter): Steps<KvErrorCode | undefined> {
    for (let i = 0; i < path.ops.length; i++) {
      const nested = path.nested[i];
      const refusal =
        nested === undefined
          ? this.#checkOp(path.ops[i] as RequestOp, lenient)
          : yield* this.#checkPath(nested, false, meter);
      if (refusal !== undefined) return refusal;
      if (meter.add()) yield;
    }
    return undefined;
  }

  #checkOp(op: RequestOp, lenient: boolean): KvErrorCode | undefined {
    if (op.requestRange !== undefined) return lenient ? undefined : this.#checkRevision(op.requestRange);
    const put = op.requestPut;
    if (put === undefined) return undefined;
    if (put.ignoreValue || put.ignoreLease) this.counts.add("range");
    if ((put.ignoreValue || put.ignoreLease) && this.store.state(put.key) === undefined) return "keyNotFound";
    if (put.lease !== noLease && !this.leases.has(put.lease)) return "leaseNotFound";
    return undefined;
  }

  #checkRevision(request: RangeRequest): KvErrorCode | undefined {
    const refusal = this.store.refusal(request.revision);
    return refusal === undefined ? undefined : revisionErrorCode(refusal);
  }
}
