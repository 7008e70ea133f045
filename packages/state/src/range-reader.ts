import {
  type KvErrorCode,
  newResponseHeader,
  type RangeRequest,
  type RangeResponse,
  type ResponseHeader,
} from "@quorate/api";
import type { PartMeter, Steps } from "@quorate/base";
import {
  type MvccStore,
  type RangeQuery,
  type RevisionRefusal,
  RowCopies,
  type SortOrder,
  type SortTarget,
} from "@quorate/mvcc";

/** What is read between two checks of the work. */
const keysPerPart = 256;
const bytesPerPart = 256 * 1024;
/** Reading this number of bytes counts as one more unit of work. */
const bytesPerWork = 1024;
/** Memory of a pair in addition to its bytes. */
const pairCost = 110;

/** Returns the work of the reads since `reads.bytes` was `bytesBefore`. It includes bytes that no response has. */
export const readWork = ({ reads }: MvccStore, bytesBefore: number): number =>
  Math.floor((reads.bytes - bytesBefore) / bytesPerWork);

/** Converts a range request to a query of the store. */
export function toRangeQuery(request: RangeRequest): RangeQuery {
  return {
    key: request.key,
    rangeEnd: request.rangeEnd,
    limit: request.limit,
    revision: request.revision,
    countOnly: request.countOnly,
    keysOnly: request.keysOnly,
    sortOrder: request.sortOrder as SortOrder,
    sortTarget: request.sortTarget as SortTarget,
    minModRevision: request.minModRevision,
    maxModRevision: request.maxModRevision,
    minCreateRevision: request.minCreateRevision,
    maxCreateRevision: request.maxCreateRevision,
  };
}

export const revisionErrorCode = (refusal: RevisionRefusal): KvErrorCode =>
  refusal.kind === "future" ? "futureRev" : "compacted";

/** Returns the header of a response inside a transaction. */
export const header = (revision: number): ResponseHeader => ({ ...newResponseHeader(), revision });

/** Reads the ranges of one transaction in parts, and limits the size of its response. */
export class RangeReader {
  readonly #store: MvccStore;
  readonly #meter: PartMeter;
  /** Whether the store may accept compactions between two parts. */
  readonly #pin: boolean;
  readonly #bytesMax: number;
  readonly #copies: RowCopies = new RowCopies();
  #bytes = 0;

  constructor(store: MvccStore, meter: PartMeter, pin: boolean, bytesMax: number) {
    this.#store = store;
    this.#meter = meter;
    this.#pin = pin;
    this.#bytesMax = bytesMax;
  }

  /** The memory of all pairs in the response. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Reads a single key. @param newest the revision to read, unless the request has one. */
  readKey(request: RangeRequest, newest: number): RangeResponse | KvErrorCode {
    const refusal = this.#store.refusal(request.revision);
    if (refusal !== undefined) return revisionErrorCode(refusal);
    const before = this.#store.reads.bytes;
    const outcome = this.#store.rangeAt(toRangeQuery(request), newest);
    this.#meter.count(readWork(this.#store, before));
    if (outcome.kind !== "ok") return revisionErrorCode(outcome);
    const kvs: Uint8Array[] = [];
    if (!this.add(kvs, outcome.rows)) return "responseTooLarge";
    return { header: header(newest), kvs, more: false, count: outcome.count };
  }

  /** Reads any range. @param newest as for `readKey`. */
  *read(request: RangeRequest, newest: number): Steps<RangeResponse | KvErrorCode> {
    if (request.rangeEnd.length === 0) return this.readKey(request, newest);
    const refusal = this.#store.refusal(request.revision);
    if (refusal !== undefined) return revisionErrorCode(refusal);
    const cursor = this.#store.rangeCursor(toRangeQuery(request), this.#pin, newest);
    if ("kind" in cursor) return revisionErrorCode(cursor);
    const kvs: Uint8Array[] = [];
    try {
      for (;;) {
        const before = this.#store.reads.bytes;
        const slice = cursor.step(keysPerPart, bytesPerPart);
        this.#meter.count(readWork(this.#store, before));
        if (slice.kind === "compacted") return "compacted";
        if (!this.add(kvs, slice.rows)) return "responseTooLarge";
        this.#meter.count(slice.done ? slice.rows.length : keysPerPart);
        if (slice.done) break;
        if (this.#meter.add(0)) yield;
      }
    } finally {
      cursor.close();
    }
    return { header: header(newest), kvs, more: cursor.more, count: cursor.count };
  }

  /** Adds rows to a response. @returns false if the response of the transaction would be too large. Then it adds none. */
  add(kvs: Uint8Array[], rows: readonly Uint8Array[]): boolean {
    for (const row of rows) this.#bytes += row.length + pairCost;
    if (this.#bytes > this.#bytesMax) return false;
    for (const row of rows) kvs.push(this.#copies.keep(row));
    return true;
  }
}
