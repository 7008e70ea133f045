import {
  type DeleteRangeRequest,
  type DeleteRangeResponse,
  type KvErrorCode,
  newResponseHeader,
  newTxnResponse,
  type PutRequest,
  type RangeResponse,
  type RequestOp,
  type ResponseOp,
  type TxnResponse,
} from "@quorate/api";
import { PartMeter, type Steps } from "@quorate/base";
import type { KeyChange, MvccStore, WriteTxn } from "@quorate/mvcc";
import type { Leases } from "./leases.ts";
import { LeaseUpdater } from "./lease-updater.ts";
import type { OperationCounts } from "./operation-counts.ts";
import type { ApplyResult } from "./apply-result.ts";
import { header, RangeReader, readWork } from "./range-reader.ts";
import type { TxnPath } from "./txn-path.ts";

/** Number of keys that are deleted between two checks of the work. */
const keysPerStep = 256;

/** What a run needs from the `KvMachine`. */
export interface KvHost {
  readonly store: MvccStore;
  readonly leases: Leases;
  readonly counts: OperationCounts;
  readonly keysAtOnce: number;
  readonly responseBytesMax: number;
  /** Puts a key. Returns the replaced row if it was requested. */
  putIn(txn: WriteTxn, request: PutRequest): Uint8Array | undefined;
  /** Returns the row that a change has replaced. */
  previous(change: KeyChange): Uint8Array | undefined;
  /** Ends the transaction and publishes its changes. @param known number of changes that the leases know already. */
  end(txn: WriteTxn, known: number): void;
}

export function responseOp(one: Partial<ResponseOp>): ResponseOp {
  return {
    responseRange: one.responseRange,
    responsePut: one.responsePut,
    responseDeleteRange: one.responseDeleteRange,
    responseTxn: one.responseTxn,
  };
}

/** Executes the writes of one request in parts. Other requests may read between two parts, and see the state before. */
export class TxnRun {
  readonly #host: KvHost;
  readonly #needsResponse: boolean;
  readonly #txn: WriteTxn;
  readonly #meter: PartMeter;
  readonly #ranges: RangeReader;
  readonly #leases: LeaseUpdater;
  #refusal: KvErrorCode | undefined;

  /** @param needsResponse false if no client of this member waits for the response. */
  constructor(host: KvHost, needsResponse: boolean) {
    this.#host = host;
    this.#needsResponse = needsResponse;
    this.#txn = host.store.begin();
    this.#meter = new PartMeter(host.keysAtOnce);
    this.#ranges = new RangeReader(host.store, this.#meter, false, host.responseBytesMax);
    this.#leases = new LeaseUpdater(host.leases);
  }

  /** Executes the operations of a transaction and of the nested ones. @param isTop whether it is not nested. */
  *execute(path: TxnPath, isTop = true): Steps<TxnResponse> {
    const responses: ResponseOp[] = [];
    for (let i = 0; i < path.ops.length; i++) {
      const nested = path.nested[i];
      const op = path.ops[i] as RequestOp;
      let response: ResponseOp | undefined;
      if (nested !== undefined) response = responseOp({ responseTxn: yield* this.execute(nested, false) });
      // Nobody reads the ranges at the top if no client waits for the response.
      else if (op.requestRange !== undefined && isTop && !this.#needsResponse) this.#host.counts.add("range");
      else response = this.#executeKey(op) ?? (yield* this.#executeRange(op));
      if (response !== undefined) responses.push(response);
      if (this.#meter.add()) yield* this.#pause();
    }
    return {
      ...newTxnResponse(),
      header: isTop ? undefined : newResponseHeader(),
      succeeded: path.succeeded,
      responses,
    };
  }

  /** Executes an operation on a single key. Returns undefined for others. Most transactions have only this kind. */
  #executeKey({ requestPut, requestRange }: RequestOp): ResponseOp | undefined {
    if (requestPut !== undefined) {
      if (requestPut.prevKv || requestPut.ignoreValue || requestPut.ignoreLease) this.#host.counts.add("range");
      const previous: Uint8Array[] = [];
      const before = this.#host.store.reads.bytes;
      this.#keep(previous, this.#host.putIn(this.#txn, requestPut));
      // The value may come from the store.
      const writeWork = (this.#txn.changes.at(-1) as KeyChange).row.length >> 10;
      this.#meter.count(Math.max(writeWork, readWork(this.#host.store, before)));
      return responseOp({ responsePut: { header: header(this.#txn.revision), prevKv: previous[0] } });
    }
    if (requestRange === undefined || requestRange.rangeEnd.length > 0) return undefined;
    this.#host.counts.add("range");
    return responseOp({ responseRange: this.#accept(this.#ranges.readKey(requestRange, this.#txn.readRevision)) });
  }

  *#executeRange({ requestRange, requestDeleteRange }: RequestOp): Steps<ResponseOp | undefined> {
    if (requestRange !== undefined) {
      this.#host.counts.add("range");
      const response = yield* this.#ranges.read(requestRange, this.#txn.readRevision);
      return responseOp({ responseRange: this.#accept(response) });
    }
    if (requestDeleteRange === undefined) return undefined;
    return responseOp({ responseDeleteRange: yield* this.deleteRange(requestDeleteRange) });
  }

  /** Remembers the error of a range. */
  #accept(response: RangeResponse | KvErrorCode): RangeResponse {
    if (typeof response !== "string") return response;
    this.#refusal ??= response;
    return { header: undefined, kvs: [], more: false, count: 0 };
  }

  *deleteRange({ key, rangeEnd, prevKv }: DeleteRangeRequest): Steps<DeleteRangeResponse> {
    const first = this.#txn.count;
    const prevKvs: Uint8Array[] = [];
    this.#host.counts.add("delete");
    if (prevKv) this.#host.counts.add("range");
    const returnsPrevious = prevKv && this.#needsResponse;
    if (rangeEnd.length === 0) {
      const deleted = this.#txn.deleteRange(key);
      if (returnsPrevious) yield* this.#collectPrevious(deleted, prevKvs);
    } else {
      const deleteSome = this.#txn.deleteRangeInSteps(key, rangeEnd);
      for (let isDone = false; !isDone;) {
        const before = this.#txn.changes.length;
        const part = deleteSome(keysPerStep);
        isDone = part.isDone;
        if (returnsPrevious) yield* this.#collectPrevious(this.#txn.changes.slice(before), prevKvs);
        this.#meter.count(part.work);
        if (!isDone && this.#meter.add(0)) yield* this.#pause();
      }
    }
    return { header: header(this.#txn.readRevision), deleted: this.#txn.count - first, prevKvs };
  }

  /** Adds the rows that the changes have replaced. */
  *#collectPrevious(changes: readonly KeyChange[], prevKvs: Uint8Array[]): Steps<void> {
    for (const change of changes) {
      // Reading large values counts as more work.
      if (change !== changes[0] && this.#meter.add(0)) yield* this.#pause();
      const before = this.#host.store.reads.bytes;
      this.#keep(prevKvs, this.#host.previous(change));
      this.#meter.count(readWork(this.#host.store, before));
    }
  }

  /** Adds a replaced row to the response, unless the response becomes too large. */
  #keep(rows: Uint8Array[], row: Uint8Array | undefined): void {
    if (row !== undefined && !this.#ranges.add(rows, [row])) this.#refusal ??= "responseTooLarge";
  }

  *#pause(): Steps<void> {
    this.#leases.update(this.#txn);
    yield;
  }

  /** Ends the transaction. @param outcome returns the outcome for a revision and the memory of the response, unless it is an error. */
  end(outcome: (revision: number, bytes: number) => ApplyResult): ApplyResult {
    const revision = this.#txn.readRevision;
    this.#host.end(this.#txn, this.#leases.known);
    return this.#refusal === undefined
      ? outcome(revision, this.#ranges.bytes)
      : { kind: "refused", revision, code: this.#refusal };
  }
}
