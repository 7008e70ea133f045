/** Checks of the entries that other members propose, and of posted entries. */
import {
  AlarmAction,
  decodeAlarmRequest,
  decodeCompactionRequest,
  decodeDeleteRangeRequest,
  decodeLeaseCheckpointRequest,
  decodeLeaseGrantRequest,
  decodeLeaseRevokeRequest,
  decodePutRequest,
  decodeRangeRequest,
} from "@quorate/api";
import { PartMeter, type Steps } from "@quorate/base";
import { type Entry, EntryType, type Message, type MessageChannel, MessageType } from "@quorate/raft";
import {
  announcementOf,
  checkAuthRequest,
  decodeTxn,
  isAuthChange,
  isDowngradeTarget,
  parseRaftRequest,
  parseVersion,
  type RaftRequest,
  readV2Request,
  RequestKind,
  understands,
} from "@quorate/state";
import {
  areAttributesTooLong,
  jointChangeFault,
  memberBytesMax,
  membershipFault,
  unsupportedText,
} from "@quorate/datadir";

/** Maximum number of fields of a request in an entry. Members write up to 17. */
const requestFieldsMax = 100;

/** Other members may permit larger requests than this one, so entries up to this size are always accepted. */
const entryBytesAccepted = 10 * 1024 * 1024;

/** Clients can activate half as many, so that members can still raise their own. */
const alarmsMax = 2000;

/** Leaders send at most 1,000 checkpoints in a request, with about 20 bytes each. */
const checkpointsMax = 2000;
const checkpointBytesMax = 64 * 1024;

/** The checks pause after this amount of work: the number of entries, plus one for every 16 bytes. */
const workPerPart = 1000;
const bytesPerWork = 16;

/** The decoders of the other requests that the state machine can apply. */
const decoders: Readonly<Partial<Record<number, (body: Uint8Array, kind: number) => unknown>>> = {
  [RequestKind.put]: decodePutRequest,
  [RequestKind.deleteRange]: decodeDeleteRangeRequest,
  [RequestKind.range]: decodeRangeRequest,
  [RequestKind.compaction]: decodeCompactionRequest,
  [RequestKind.leaseGrant]: decodeLeaseGrantRequest,
  [RequestKind.leaseRevoke]: decodeLeaseRevokeRequest,
  [RequestKind.alarm]: decodeAlarmRequest,
  [RequestKind.authenticate]: checkAuthRequest,
};

/** Requests without effect. Their bodies are never decoded. */
const withoutEffect: ReadonlySet<number> = new Set([
  RequestKind.downgradeVersionTest,
  RequestKind.authStatus,
  RequestKind.authUserGet,
  RequestKind.authUserList,
  RequestKind.authRoleGet,
  RequestKind.authRoleList,
]);

/** What the checks of entries need to know about the member. */
export interface EntryContext {
  readonly channel: MessageChannel;
  /** Raft gets a message with a run ID only after its sender has shown its handshake. */
  readonly hasRunId: boolean;
  /** Maximum of operations in a transaction per level. */
  readonly txnOpsMax: number;
  /** Maximum size of a request. */
  readonly requestBytesMax: number;
  /** Whether the log needs so much memory that only appends on streams are accepted. Raft limits those. */
  readonly isLogFull: boolean;
  /** Number of active alarms. */
  readonly alarms: number;
}

/** Returns why no entry of the message may get into the log. @throws Error if an entry cannot be decoded. */
export function* entriesFault({ type, entries }: Message, context: EntryContext): Steps<string | undefined> {
  if (type === MessageType.app && context.isLogFull && entries.length > 0) return "the log needs too much memory";
  const meter = new PartMeter(workPerPart);
  for (const entry of entries) {
    const fault = yield* entryFault(entry, type === MessageType.prop, context);
    if (fault !== undefined) return fault;
    if (meter.add(1 + entry.data.length / bytesPerWork)) yield;
  }
  return undefined;
}

function* entryFault({ type, data }: Entry, isProposal: boolean, context: EntryContext): Steps<string | undefined> {
  if (data.length > Math.max(context.requestBytesMax, entryBytesAccepted)) return "an entry is too large";
  if (type === EntryType.normal) {
    if (data.length === 0) return isProposal ? "a proposal has no data" : undefined;
    return yield* requestFault(parseRaftRequest(data, requestFieldsMax), context);
  }
  if (type === EntryType.confChange) return membershipFault(data);
  // Only the leader writes such entries, after it has checked that no member runs etcd.
  if (isProposal || !context.hasRunId) return "joint changes of members come only from the leader";
  // A leader that has joined while this member was off can only post them.
  return jointChangeFault(data);
}

function* requestFault(request: RaftRequest, { txnOpsMax, alarms }: EntryContext): Steps<string | undefined> {
  const { kind, body } = request;
  if (kind === RequestKind.alarm && alarms >= alarmsMax) {
    const { action } = decodeAlarmRequest(body);
    if (action === AlarmAction.ACTIVATE) return "too many alarms are active";
  }
  if (kind === RequestKind.txn) {
    return (yield* decodeTxn(body, txnOpsMax)) === undefined ? "the transaction has too many operations" : undefined;
  }
  if (kind === RequestKind.leaseCheckpoint) return checkpointFault(body);
  const decode = isAuthChange(kind) ? checkAuthRequest : decoders[kind];
  if (decode !== undefined) {
    decode(body, kind);
    return undefined;
  }
  return withoutEffect.has(kind) ? undefined : announcementFault(request);
}

function checkpointFault(body: Uint8Array): string | undefined {
  const isTooLong = body.length > checkpointBytesMax;
  if (isTooLong || decodeLeaseCheckpointRequest(body).checkpoints.length > checkpointsMax) {
    return "the request has too many checkpoints of leases";
  }
  return undefined;
}

function announcementFault(request: RaftRequest): string | undefined {
  // The keys of clients of etcd's API version 2 are below /1. They have no effect.
  if (request.kind === RequestKind.v2 && !readV2Request(request.body).path.startsWith("/0/")) return undefined;
  if (request.body.length > memberBytesMax) return "an announcement is too large";
  const announcement = announcementOf(request);
  if (announcement === undefined) {
    return request.kind === RequestKind.v2 ? undefined : `this version does not support request ${request.kind}`;
  }
  if (announcement.kind === "attributes") {
    if (areAttributesTooLong(announcement)) return "the name and the client URLs of a member are too long";
    const { name, clientUrls } = announcement;
    return name === "" && clientUrls.length === 0 ? "a member publishes no attributes" : undefined;
  }
  const text = announcement.kind === "clusterVersion" ? announcement.text : announcement.targetVersion;
  if (announcement.kind === "downgrade" && text === "") return undefined;
  const version = parseVersion(text);
  if (version === undefined) return "the cluster version is malformed";
  // Members that join would refuse to start, and the leader never raises the version to another major one.
  if (version.major < 3) return "the cluster version is too old";
  if (announcement.kind === "downgrade" && !isDowngradeTarget(version)) {
    return "the target of the downgrade is too old";
  }
  // After such an entry, this member could not start again.
  return understands(version) ? undefined : unsupportedText(version);
}
