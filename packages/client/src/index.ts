// Users of the packed client have no other package. So it exports all that its signatures contain.
export {
  AlarmAction,
  type AlarmMember,
  type AlarmRequest,
  type AlarmResponse,
  AlarmType,
  type CompactionRequest,
  type CompactionResponse,
  type Compare,
  CompareResult,
  CompareTarget,
  decodeKeyValue,
  type DefragmentResponse,
  type DeleteRangeRequest,
  type DeleteRangeResponse,
  DowngradeAction,
  type DowngradeInfo,
  type DowngradeResponse,
  encodeKeyValue,
  EventType,
  FilterType,
  type HashKVResponse,
  type HealthCheckResponse,
  type KeyValue,
  KvError,
  type KvErrorCode,
  type LeaseGrantResponse,
  type LeaseKeepAliveResponse,
  type LeaseLeasesResponse,
  type LeaseRevokeResponse,
  type LeaseStatus,
  type LeaseTimeToLiveResponse,
  type Member,
  type MemberAddResponse,
  type MemberListResponse,
  type MemberPromoteResponse,
  type MemberRemoveResponse,
  type MemberUpdateResponse,
  type MoveLeaderResponse,
  newCompare,
  newDeleteRangeRequest,
  newPutRequest,
  newRangeRequest,
  newRequestOp,
  newTxnRequest,
  ProtoError,
  protocol,
  type PutRequest,
  type PutResponse,
  type RangeRequest,
  type RangeResponse,
  type RequestOp,
  type ResponseHeader,
  type ResponseOp,
  ServingStatus,
  type SnapshotResponse,
  SortOrder,
  SortTarget,
  Status,
  type StatusResponse,
  type TxnRequest,
  type TxnResponse,
  type WatchCreateRequest,
} from "@quorate/api";
export {
  AbortError,
  type ClusterId,
  hexId,
  type LeaseId,
  type MemberId,
  parseHexId,
  toLeaseId,
  toMemberId,
  utf8Decode,
  utf8Encode,
} from "@quorate/base";
export type { ResponseMemory } from "@quorate/grpc";
export {
  Caller,
  type CallerOptions,
  type CallerRequest,
  type CallerStream,
  type CallerStreamListener,
  isOutcomeUnknown,
  type RequestOptions,
  requireLeader,
} from "./caller.ts";
export { Client, prefixEnd } from "./client.ts";
export { type Endpoint, EndpointError, parseEndpoint } from "./endpoint.ts";
export { ClientError, codeOfMessage, explanationIn, failureOf } from "./errors.ts";
export { grpcConnect, toNodeTls } from "./grpc-transport.ts";
export type { KeepAliveOptions } from "./keep-alive.ts";
export type { Repeat } from "./repeating.ts";
export type {
  CallOptions,
  Connect,
  ConnectionLimits,
  Failure,
  Fields,
  Outcome,
  Stream,
  StreamEnd,
  StreamListener,
  StreamTransport,
  TlsOptions,
  Transport,
} from "./transport.ts";
export { CompactedError, WatchStream } from "./watch/watch-stream.ts";
export type { WatchBatch, WatchEvent, WatchOptions, WatchRequest } from "./watch/watcher.ts";
export { Election, findLeader, type Leader, observeLeaders } from "./concurrency/election.ts";
export type { WaitOptions } from "./concurrency/queue.ts";
export { Mutex } from "./concurrency/mutex.ts";
export { Session, SessionLostError, type SessionOptions } from "./concurrency/session.ts";
export type { User } from "./login.ts";
