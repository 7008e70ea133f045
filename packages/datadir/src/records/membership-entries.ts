/** Log entries that change members, in etcd's format. */
import { CorruptError, type LogIndex, noMember } from "@quorate/base";
import { type ConfChange, ConfChangeType, decodeConfChange, decodeConfChangeV2 } from "@quorate/raft";
import {
  clusterVersionText,
  type MemberRecord,
  type MembershipChange,
  parseMemberJson,
  parseVersion,
  toJointChange,
  understands,
  type V2Cluster,
  type SemanticVersion,
} from "@quorate/state";
import { areAttributesTooLong, arePeerUrlsTooLong, isPeerUrl } from "./member-data.ts";

/** Maximum size of an entry with the data of a member. It is checked before the entry is decoded. */
export const memberBytesMax: number = 64 * 1024;

/** The most members that a snapshot may list. Raft and the transport work for each member at each heartbeat. */
export const snapshotMembersMax = 1000;

/** With this number of removed members, additions are refused. The receiver of a snapshot accepts 50,000. */
export const removedMembersMax = 40_000;

/** Returns the error text for an unsupported version. It formats the parsed version, as a received text can be long. */
export const unsupportedText = (version: SemanticVersion): string =>
  `this version does not support cluster version ${clusterVersionText(version)}`;

/** Returns why a snapshot with these members and this cluster version cannot be used. Undefined if it can. */
export function clusterFault({
  members,
  clusterVersion,
}: Pick<V2Cluster, "members" | "clusterVersion">): string | undefined {
  if (members.length > snapshotMembersMax) return "the snapshot has too many members";
  const version = parseVersion(clusterVersion);
  // Refuse an unknown version now. Otherwise the member would refuse its own data at its next start.
  const isKnown = version === undefined || understands(version);
  return isKnown ? undefined : unsupportedText(version);
}

const notOneMember = "a change of members does not name one member";

const emptyChange: ConfChange = {
  id: 0n,
  type: ConfChangeType.addNode,
  nodeId: 0n as ConfChange["nodeId"],
  context: new Uint8Array(0),
};

/** Decodes the data of an entry that changes members. Empty data decodes to an addition without effect. */
export const parseConfChange = (data: Uint8Array): ConfChange =>
  data.length === 0 ? emptyChange : decodeConfChange(data);

/** Decodes the data of an entry that changes members. @throws CorruptError if it contains an invalid member. */
export const parseMembershipChange = (index: LogIndex, data: Uint8Array): MembershipChange =>
  toMembershipChange(index, parseConfChange(data));

export function toMembershipChange(index: LogIndex, change: ConfChange): MembershipChange {
  if (change.type === ConfChangeType.removeNode) {
    return { type: change.type, nodeId: change.nodeId, member: undefined };
  }
  try {
    const member = parseMemberJson(change.context);
    return { type: change.type, nodeId: change.nodeId, member };
  } catch (error) {
    throw new CorruptError("raft log", `the member in entry ${index} cannot be decoded`, { cause: error });
  }
}

/**
 * Returns why a proposed membership change must not get into the log, where it would crash each etcd member. Undefined
 * if it may.
 *
 * @throws Error if `data` cannot be decoded.
 */
export function membershipFault(data: Uint8Array): string | undefined {
  if (data.length > memberBytesMax) return "a change of members is too large";
  const { type, nodeId, context } = parseConfChange(data);
  if (type === ConfChangeType.removeNode) return undefined;
  const { record, isPromote } = parseMemberJson(context);
  return record.id === nodeId ? recordFault(record, isPromote) : notOneMember;
}

/** Like `membershipFault`, for a joint entry. A change that does not fit the members has no effect when it is applied. */
export function jointChangeFault(data: Uint8Array): string | undefined {
  if (data.length > memberBytesMax) return "a change of members is too large";
  const change = toJointChange(decodeConfChangeV2(data));
  if (change === undefined) return "a joint change of members has an unknown form";
  return change.kind === "learner" ? recordFault(change.member, false) : undefined;
}

function recordFault(record: MemberRecord, isPromote: boolean): string | undefined {
  if (record.id === noMember) return notOneMember;
  if (arePeerUrlsTooLong(record.peerUrls)) return "a member has too many or too long peer URLs";
  if (areAttributesTooLong(record)) return "the name and the client URLs of a member are too long";
  const hasUrls = record.peerUrls.length > 0 && record.peerUrls.every(isPeerUrl);
  if (!isPromote && !hasUrls) return "a member has no valid peer URLs";
  return undefined;
}
