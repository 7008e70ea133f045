import type {
  AlarmResponse,
  CompactionResponse,
  DeleteRangeResponse,
  KvErrorCode,
  LeaseGrantResponse,
  LeaseRevokeResponse,
  PutResponse,
  RangeResponse,
  TxnResponse,
} from "@quorate/api";

/**
 * The outcome of an applied request. `revision` is for the header of the response, which is not set here. A refused
 * request has changed nothing, unless the code is `responseTooLarge`.
 * `bytes` is the memory of the pairs in a response.
 */
export type ApplyResult =
  | { readonly kind: "put"; readonly revision: number; readonly response: Partial<PutResponse> }
  | {
      readonly kind: "deleteRange";
      readonly revision: number;
      readonly response: Partial<DeleteRangeResponse>;
      readonly bytes: number;
    }
  | { readonly kind: "range"; readonly revision: number; readonly response: Partial<RangeResponse> }
  | { readonly kind: "txn"; readonly revision: number; readonly response: Partial<TxnResponse>; readonly bytes: number }
  | { readonly kind: "compaction"; readonly revision: number; readonly response: Partial<CompactionResponse> }
  | { readonly kind: "leaseGrant"; readonly revision: number; readonly response: Partial<LeaseGrantResponse> }
  | { readonly kind: "leaseRevoke"; readonly revision: number; readonly response: Partial<LeaseRevokeResponse> }
  | { readonly kind: "alarm"; readonly revision: number; readonly response: Partial<AlarmResponse> }
  | { readonly kind: "login"; readonly revision: number; readonly index: number }
  | { readonly kind: "done"; readonly revision: number }
  | { readonly kind: "refused"; readonly revision: number; readonly code: KvErrorCode };
