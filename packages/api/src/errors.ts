/**
 * The table of expected errors: code, gRPC status, and etcd's exact text. Clients compare these texts, so never change
 * them. Explanations belong into `KvError.explanation`.
 */
import type { WriteOutcome } from "@quorate/base";
import { specificReasons, toUpperSnake, type UpperSnake } from "./reasons.ts";

export { Status } from "@quorate/base";

/** Maps codes to gRPC status and text. As in etcd, `notEnoughStarted` and `tooManyRequests` have the status Unknown. */
export const errorTable = {
  emptyKey: [3, "etcdserver: key is not provided"],
  keyNotFound: [3, "etcdserver: key not found"],
  valueProvided: [3, "etcdserver: value is provided"],
  leaseProvided: [3, "etcdserver: lease is provided"],
  tooManyOps: [3, "etcdserver: too many operations in txn request"],
  duplicateKey: [3, "etcdserver: duplicate key given in txn request"],
  invalidClientApiVersion: [3, "etcdserver: invalid client api version"],
  invalidCompare: [3, "etcdserver: invalid compare option"],
  invalidSortOption: [3, "etcdserver: invalid sort option"],
  compacted: [11, "etcdserver: mvcc: required revision has been compacted"],
  futureRev: [11, "etcdserver: mvcc: required revision is a future revision"],
  noSpace: [8, "etcdserver: mvcc: database space exceeded"],
  leaseNotFound: [5, "etcdserver: requested lease not found"],
  leaseExist: [9, "etcdserver: lease already exists"],
  noPasswordUser: [2, "auth: authentication failed, password was given for no password user"],
  passwordTooLong: [2, "bcrypt: password length exceeds 72 bytes"],
  verifyOnlyKey: [2, "auth: token signing attempted with verify-only key"],
  notPrimaryLessor: [2, "not a primary lessor"],
  leaseTtlTooLarge: [11, "etcdserver: too large lease TTL"],
  watchCanceled: [1, "etcdserver: watch canceled"],
  memberExist: [9, "etcdserver: member ID already exist"],
  peerUrlExist: [9, "etcdserver: Peer URLs already exists"],
  notEnoughStarted: [2, "etcdserver: re-configuration failed due to not enough started members"],
  memberBadUrls: [3, "etcdserver: given member URLs are invalid"],
  memberNotFound: [5, "etcdserver: member not found"],
  memberNotLearner: [9, "etcdserver: can only promote a learner member"],
  learnerNotReady: [9, "etcdserver: can only promote a learner member which is in sync with leader"],
  tooManyLearners: [9, "etcdserver: too many learner members in cluster"],
  clusterIdMismatch: [9, "etcdserver: cluster ID mismatch"],
  requestTooLarge: [3, "etcdserver: request is too large"],
  tooManyRequests: [2, "etcdserver: too many requests"],
  rootUserNotExist: [9, "etcdserver: root user does not exist"],
  rootRoleNotExist: [9, "etcdserver: root user does not have root role"],
  userAlreadyExist: [9, "etcdserver: user name already exists"],
  userEmpty: [3, "etcdserver: user name is empty"],
  userNotFound: [9, "etcdserver: user name not found"],
  roleAlreadyExist: [9, "etcdserver: role name already exists"],
  roleNotFound: [9, "etcdserver: role name not found"],
  roleEmpty: [3, "etcdserver: role name is empty"],
  authFailed: [3, "etcdserver: authentication failed, invalid user ID or password"],
  permissionNotGiven: [3, "etcdserver: permission not given"],
  permissionDenied: [7, "etcdserver: permission denied"],
  roleNotGranted: [9, "etcdserver: role is not granted to the user"],
  permissionNotGranted: [9, "etcdserver: permission is not granted to the role"],
  authNotEnabled: [9, "etcdserver: authentication is not enabled"],
  invalidAuthToken: [16, "etcdserver: invalid auth token"],
  invalidAuthMgmt: [3, "etcdserver: invalid auth management"],
  authOldRevision: [3, "etcdserver: revision of auth store is old"],
  noLeader: [14, "etcdserver: no leader"],
  notLeader: [9, "etcdserver: not leader"],
  leaderChanged: [14, "etcdserver: leader changed"],
  notCapable: [9, "etcdserver: not capable"],
  stopped: [14, "etcdserver: server stopped"],
  timeout: [14, "etcdserver: request timed out"],
  timeoutDueToLeaderFail: [14, "etcdserver: request timed out, possibly due to previous leader failure"],
  timeoutDueToConnectionLost: [14, "etcdserver: request timed out, possibly due to connection lost"],
  timeoutWaitAppliedIndex: [14, "etcdserver: request timed out, waiting for the applied index took too long"],
  unhealthy: [14, "etcdserver: unhealthy cluster"],
  corrupt: [15, "etcdserver: corrupt cluster"],
  notSupportedForLearner: [9, "etcdserver: rpc not supported for learner"],
  badLeaderTransferee: [9, "etcdserver: bad leader transferee"],
  wrongDowngradeVersionFormat: [3, "etcdserver: wrong downgrade target version format"],
  invalidDowngradeTargetVersion: [3, "etcdserver: invalid downgrade target version"],
  clusterVersionUnavailable: [9, "etcdserver: cluster version not found during downgrade"],
  downgradeInProcess: [9, "etcdserver: cluster has a downgrade job in progress"],
  noInflightDowngrade: [9, "etcdserver: no inflight downgrade job"],
  canceled: [1, "etcdserver: request canceled"],
  deadlineExceeded: [4, "etcdserver: context deadline exceeded"],
  raftProposalDropped: [2, "raft proposal dropped"],
  raftStopped: [2, "raft: stopped"],
  contextDeadlineExceeded: [4, "context deadline exceeded"],
  contextCanceled: [1, "context canceled"],
  unknownMethod: [2, "etcdserver: unknown method"],
  responseTooLarge: [8, "grpc: trying to send message larger than max"],
  timeoutLeaderTransfer: [2, "etcdserver: request timed out, leader transfer took too long"],
  // Only `quoratepb.Membership` returns these.
  badSetting: [3, "quorate: the setting is invalid"],
  badEdits: [3, "quorate: the change of members is invalid"],
  changeRefused: [9, "quorate: the change of members is refused"],
  operationRunning: [9, "quorate: another change of members is running"],
  operationNotFound: [5, "quorate: operation not found"],
} as const;

/** The code of an expected error. */
export type KvErrorCode = keyof typeof errorTable;

/** The stable name of the cause of a refusal. */
export type RefusalReason = UpperSnake<KvErrorCode> | (typeof specificReasons)[number];

/** The numbers, names and IDs of a refusal. Keys are in lower camel case, IDs in hexadecimal, and lists have commas. */
export type RefusalDetails = Readonly<Record<string, string>>;

/** What a refusal says in addition to etcd's code and message. */
export interface Explained {
  /** What happened, why, and what to do next. */
  readonly explanation?: string | undefined;
  /** The default is the code in upper snake case. */
  readonly reason?: RefusalReason | undefined;
  readonly details?: RefusalDetails | undefined;
}

const reasonOfCode = Object.fromEntries(
  (Object.keys(errorTable) as KvErrorCode[]).map((code) => [code, toUpperSnake(code)]),
) as Readonly<Record<KvErrorCode, RefusalReason>>;

/** All reasons. */
export const refusalReasons: readonly RefusalReason[] = [...Object.values(reasonOfCode), ...specificReasons];

const noDetails: RefusalDetails = Object.freeze({});

/**
 * An expected refusal of a request. `message` is etcd's exact text. `explanation`, `reason` and `details` are sent in
 * the status details.
 */
export class KvError extends Error {
  override readonly name = "KvError";
  readonly code: KvErrorCode;
  readonly status: number;
  /** Why the request was refused, and what to do next. Without one, the server adds one when it sends the error. */
  readonly explanation: string | undefined;
  /** The cause, for scripts. A newer server may send a reason that this version does not list. */
  readonly reason: RefusalReason;
  readonly details: RefusalDetails;
  /** Set for the writes of a client from `connect()`. */
  declare readonly outcome?: WriteOutcome;

  constructor(code: KvErrorCode, options: Explained & { readonly cause?: unknown } = {}) {
    const [status, text] = errorTable[code];
    super(text, options.cause === undefined ? undefined : { cause: options.cause });
    this.code = code;
    this.status = status;
    this.explanation = options.explanation;
    this.reason = options.reason ?? reasonOfCode[code];
    this.details = options.details ?? noDetails;
  }
}

/** Tells whether the body of an HTTP error has etcd's text for `code`. The peer port has no other sign of an error. */
export const hasErrorText = (body: string, code: KvErrorCode): boolean =>
  body.includes(errorTable[code][1].replace(/^etcdserver: /, ""));
