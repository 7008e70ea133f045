// Users of the packed client have no other package. So it exports all that its signatures contain.
export {
  AlarmAction,
  type AlarmMember,
  type AlarmRequest,
  type AlarmResponse,
  AlarmType,
  type ApplyRequest,
  type AuthRoleGetResponse,
  type AuthRoleListResponse,
  type AuthStatusResponse,
  type AuthUserGetResponse,
  type AuthUserListResponse,
  type CanLose,
  type CatchUp,
  type ClusterStatusResponse,
  type CompactionRequest,
  type CompactionResponse,
  type Compare,
  CompareResult,
  CompareTarget,
  type ConnectionCheck,
  decodeKeyValue,
  type DefragmentResponse,
  type DeleteRangeRequest,
  type DeleteRangeResponse,
  DowngradeAction,
  type DowngradeInfo,
  type DowngradeResponse,
  encodeKeyValue,
  EventType,
  type ExpiringCertificate,
  FilterType,
  type HashKVResponse,
  type HealthCheckResponse,
  type KeyGeneration,
  type KeyStatus,
  type KeyUse,
  type KeyValue,
  KvError,
  type KvErrorCode,
  type Explained,
  type RefusalDetails,
  type RefusalReason,
  type RefusedClient,
  type Successor,
  type UpperSnake,
  type LeaseGrantResponse,
  type LeaseKeepAliveResponse,
  type LeaseLeasesResponse,
  type LeaseRevokeResponse,
  type LeaseStatus,
  type LeaseTimeToLiveResponse,
  type Member,
  type MemberAddResponse,
  type MemberEdit,
  type MemberHealth,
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
  type LeaderLoss,
  type Operation,
  type Permission,
  PermissionType,
  type Plan,
  type PlanStep,
  type PolicyStatus,
  ProtoError,
  type PutRequest,
  type PutResponse,
  type RangeRequest,
  type RangeResponse,
  type RequestOp,
  type Setting,
  type ResponseHeader,
  type ResponseOp,
  ServingStatus,
  type StatusWord,
  type StatusWords,
  type SnapshotResponse,
  type Slowness,
  SortOrder,
  SortTarget,
  Status,
  type StatusResponse,
  type Tolerance,
  toleranceOf,
  type Transfer,
  type TxnRequest,
  type TxnResponse,
  type Voter,
  type VoterSets,
  type WatchCreateRequest,
} from "@quorate/api";
export {
  AbortError,
  type ClusterId,
  hexId,
  type LeaseId,
  type MemberId,
  parseHexId,
  type ResponseMemory,
  type Timer,
  toLeaseId,
  toMemberId,
  utf8Decode,
  utf8Encode,
  type WriteOutcome,
} from "@quorate/base";
export { Auth, type AuthChange } from "./auth.ts";
export { Caller } from "./caller.ts";
export type { Contact, ContactEvent } from "./calling/contact.ts";
export type { CallerOptions, CallerRequest, RequestOptions } from "./calling/options.ts";
export type { CallerStream, CallerStreamListener } from "./calling/stream.ts";
export { requireLeader } from "./transport.ts";
export { Client, prefixEnd } from "./client.ts";
export { readClusterStatus } from "./cluster-status.ts";
export { type Presence, type RollCall, takeRollCall } from "./roll-call.ts";
export { type Endpoint, EndpointError, parseAdvertised, parseEndpoint, validEndpoints } from "./endpoint.ts";
export { findForeignUrls, findUsableUrls, type ForeignUrls } from "./member-urls.ts";
export { type Advertiser, matchStores, type StoreMatch, type StoreState } from "./same-store.ts";
export { ClientError, codeOfMessage, explanationIn, failureOf, isTemporary } from "./errors.ts";
export { isOutcomeUnknown } from "./outcome.ts";
export { grpcConnect, type NodeTlsOptions, toNodeTls } from "./grpc-transport.ts";
export type { KeepAliveOptions } from "./keep-alive.ts";
export { type ChangeRequest, type Edit, isUnsupported, Membership } from "./membership/membership.ts";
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
export { checkedSnapshot } from "./checked-snapshot.ts";
export type { Atomic, AtomicOptions } from "./typed/atomically.ts";
export type { TracedCall, Calls, Resource } from "./typed/calls.ts";
export {
  bytes,
  type Codec,
  json,
  type JsonOptions,
  type StandardSchema,
  text,
  type SchemaResult,
  type SchemaIssue,
} from "./typed/codecs.ts";
export type { Entry, Space, OnInvalid } from "./typed/entries.ts";
export {
  ConditionError,
  InputError,
  InvalidValueError,
  LockBusyError,
  NameConflictError,
  OperationError,
  RestoredError,
} from "./typed/errors.ts";
export { connect, type Etcd } from "./typed/etcd.ts";
export type { Follower, FollowOptions } from "./typed/follow.ts";
export type { CallLimits } from "./typed/input.ts";
export type { GetOptions, Keyspace, PutOptions } from "./typed/keyspace.ts";
export type { CurrentLeader, LeadOptions } from "./typed/lead.ts";
export type { Term, WithLockOptions } from "./typed/term.ts";
export type { Connection, ConnectionListener, ConnectionState } from "./typed/connection.ts";
export type { OnError } from "./typed/handlers.ts";
export type { RegisterOptions } from "./typed/lasting-registration.ts";
export type { LiveSessionOptions } from "./typed/leases.ts";
export type { LockOptions } from "./typed/lock-request.ts";
export type { LockOwner, LockStatus } from "./typed/lock-status.ts";
export type { NewInstance, Registration } from "./typed/registrations.ts";
export type { KeysOptions, Listing, ListOptions } from "./typed/listing.ts";
export type { Lock } from "./typed/locks.ts";
export type { SavedSnapshot, Maintenance } from "./typed/maintenance.ts";
export type { ApplyOptions, NewMember, Members } from "./typed/members.ts";
export type {
  AnyOp,
  Condition,
  Written,
  LeaseOwner,
  Ops,
  When,
  GetOp,
  ListOp,
  CountOp,
  PutOp,
  DeleteOp,
  DeletePrefixOp,
  Relation,
  NumberTest,
  Op,
  ResultOf,
} from "./typed/operations.ts";
export type { Instance, Services } from "./typed/services.ts";
export type { LiveSession } from "./typed/session.ts";
export type { ConnectOptions } from "./typed/settings.ts";
export type { TlsSettings } from "./typed/tls-settings.ts";
export type { Txn, TxnResult, Results } from "./typed/txn.ts";
export type { Change, Changes, ChangesOptions, Watch } from "./typed/watch.ts";
export type { Time } from "./time.ts";
