/**
 * Requests and responses of etcd clients: the input of the history checker. `json-lines.ts` describes the
 * file with them.
 *
 * Keys and values are strings, either text or raw bytes with one character per byte (U+0000 to U+00FF). Keys are
 * ordered by code point, which is the order of their bytes in both cases.
 */

/** A key-value in a response. Fields that the client did not record are not checked. */
export interface SeenKeyValue {
  readonly key: string;
  readonly value?: string;
  readonly createRevision?: number;
  readonly modRevision?: number;
  readonly version?: number;
  /** Decimal; "0" is no lease. */
  readonly lease?: string;
}

export type CompareResult = "=" | "!=" | ">" | "<";

interface CompareKeys {
  readonly key: string;
  /** End of a range. All keys in the range must satisfy the comparison. */
  readonly rangeEnd?: string;
  /** Relation of the stored value to the given one: ">" means that the stored value is greater. */
  readonly result: CompareResult;
}

export type Compare =
  | (CompareKeys & { readonly target: "version" | "create" | "mod"; readonly value: number })
  | (CompareKeys & { readonly target: "value" | "lease"; readonly value: string });

export interface PutRequest {
  readonly kind: "put";
  readonly key: string;
  readonly value: string;
  readonly lease?: string;
  readonly prevKv?: boolean;
  readonly ignoreValue?: boolean;
  readonly ignoreLease?: boolean;
}

export interface RangeRequest {
  readonly kind: "range";
  readonly key: string;
  /** Absent or empty: only `key`. "\0": all keys from `key` on. Otherwise the first key after the range. */
  readonly rangeEnd?: string;
  /** Revision to read; 0 or absent for the newest one. Not allowed in a transaction. */
  readonly revision?: number;
  readonly limit?: number;
  readonly countOnly?: boolean;
  readonly keysOnly?: boolean;
  /** A serializable read may return an earlier state. Its response names the revision. */
  readonly serializable?: boolean;
}

export interface DeleteRequest {
  readonly kind: "delete";
  readonly key: string;
  readonly rangeEnd?: string;
  readonly prevKv?: boolean;
}

export interface TxnRequest {
  readonly kind: "txn";
  /** A file may leave out empty lists. */
  readonly compares: readonly Compare[];
  readonly success: readonly TxnStep[];
  readonly failure: readonly TxnStep[];
}

export type TxnStep = PutRequest | RangeRequest | DeleteRequest | TxnRequest;

export interface CompactRequest {
  readonly kind: "compact";
  readonly revision: number;
}

/**
 * The end of a lease, by request or by time, which deletes its keys. The result is always recorded as unknown, because
 * the response does not tell whether there were keys. The end by time may be recorded with the start time of the lease.
 */
export interface RevokeRequest {
  readonly kind: "revoke";
  readonly lease: string;
}

export type HistoryRequest = TxnStep | CompactRequest | RevokeRequest;

export interface PutResponse {
  readonly kind: "put";
  /** null: the key did not exist. Absent: not requested, and not checked. */
  readonly prevKv?: SeenKeyValue | null;
}

export interface RangeResponse {
  readonly kind: "range";
  readonly kvs: readonly SeenKeyValue[];
  readonly count?: number;
  readonly more?: boolean;
}

export interface DeleteResponse {
  readonly kind: "delete";
  readonly deleted: number;
  readonly prevKvs?: readonly SeenKeyValue[];
}

export interface TxnResponse {
  readonly kind: "txn";
  readonly succeeded: boolean;
  /** One response for each step of the chosen branch. */
  readonly responses: readonly StepResponse[];
}

export type StepResponse = PutResponse | RangeResponse | DeleteResponse | TxnResponse;

export interface CompactResponse {
  readonly kind: "compact";
}

export type HistoryResponse = StepResponse | CompactResponse;

/** A response with the revision in its header. */
export interface OkResult {
  readonly status: "ok";
  readonly revision: number;
  readonly response: HistoryResponse;
}

/**
 * A definite failure: the request has changed nothing and never will.
 *
 * The errors "compacted" and "future" of ranges and compactions are checked like responses. Other errors can have any
 * text.
 */
export interface FailedResult {
  readonly status: "failed";
  readonly error?: string;
}

/**
 * No response, because of a timeout or a lost connection. The request may take effect at any time after its start, or
 * never.
 */
export interface UnknownResult {
  readonly status: "unknown";
  readonly error?: string;
}

export type OperationResult = OkResult | FailedResult | UnknownResult;

/** A request of a client with its result. */
export interface HistoryOperation {
  readonly client: string | number;
  /** Time just before the client sent the request: an integer in any unit, from one clock for all clients. */
  readonly invoke: number;
  /** Time just after the response arrived, at least `invoke`. Ignored when the result is unknown. */
  readonly return: number;
  readonly request: HistoryRequest;
  readonly result: OperationResult;
}

/** A stored key with all its fields. */
export interface StoredKeyValue {
  readonly key: string;
  readonly value: string;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  readonly lease: string;
}

/** The content of the store before the first operation. */
export interface HistoryStart {
  /** Revision of the store; 1 for a new one. */
  readonly revision: number;
  /** The last compacted revision; -1 for none. */
  readonly compactRevision: number;
  readonly kvs: readonly StoredKeyValue[];
}

/** All operations of a cluster's clients, in any order. There must have been no other writers. */
export interface ClientHistory {
  /** Default: a new, empty store. */
  readonly start?: HistoryStart;
  readonly operations: readonly HistoryOperation[];
}
