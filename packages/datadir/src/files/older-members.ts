import type { LogIndex, MemberId } from "@quorate/base";
import {
  ConfChangeType,
  type ConfState,
  decodeConfChangeV2,
  type Entry,
  EntryType,
  type Snapshot,
} from "@quorate/raft";
import {
  announcementOf,
  decodeV2Store,
  type MemberRecord,
  ClusterMembership,
  type MembershipChange,
  parseRaftRequest,
  type StateMachine,
  type StateTable,
  type Tables,
  toJointChange,
} from "@quorate/state";
import { parseMembershipChange } from "../records/membership-entries.ts";

/** A table without storage. `Membership` also keeps its members in memory, which is enough here. */
const noTable: StateTable = {
  get: () => undefined,
  put: () => undefined,
  delete: () => undefined,
  range: () => undefined,
};

const noTables: Tables = {
  alarm: noTable,
  auth: noTable,
  authRoles: noTable,
  authUsers: noTable,
  cluster: noTable,
  key: noTable,
  lease: noTable,
  members: noTable,
  members_removed: noTable,
  meta: noTable,
};

/** The members before the first entry. */
interface MembershipStart {
  readonly members: readonly MemberRecord[];
  readonly removed: readonly MemberId[];
  readonly clusterVersion: string;
  readonly confState: ConfState | undefined;
}

/**
 * Corrects the members in a database of etcd 3.4 or 3.5 so that they match its consistent index.
 *
 * These versions read their members from the v2 store: the one in the Raft snapshot, plus later changes in the log.
 * The database contains the members too, but they can be wrong. etcd 3.4 writes them before the index, and a restored
 * backup keeps the members of the old cluster.
 */
export function alignOlderMembers(
  stateMachine: StateMachine,
  snapshot: Snapshot | undefined,
  entries: readonly Entry[],
  learnersMax: number,
): void {
  const { appliedState, membership } = stateMachine;
  if (appliedState.storageVersion !== "" || appliedState.index === 0) return;
  const nobody = { members: [], removed: [], clusterVersion: "" };
  const start = snapshot === undefined ? nobody : decodeV2Store(snapshot.data);
  if (start === undefined) return;
  const known = entries.filter(({ index }) => index <= appliedState.index);
  const past = replayMembership({ ...start, confState: snapshot?.metadata.confState }, known, learnersMax);
  membership.replaceUnlessEqual(past.list(), past.removed(), past.clusterVersion);
}

/** Returns the members after `entries`, without a change of the database. */
export function replayMembership(
  { members, removed, clusterVersion, confState }: MembershipStart,
  entries: readonly Entry[],
  learnersMax: number,
): ClusterMembership {
  const past = new ClusterMembership(noTables, learnersMax);
  past.replaceUnlessEqual(members, removed, clusterVersion);
  if (confState !== undefined) past.adoptConfState(confState);
  for (const entry of entries) replayChange(past, entry.index, entry);
  return past;
}

/** Tells whether a change removes the last voter. Raft refuses that, so the entry had no effect when it was applied. */
function removesLastVoter(members: ClusterMembership, { type, nodeId }: MembershipChange): boolean {
  if (type !== ConfChangeType.removeNode) return false;
  const { voters } = members.confState();
  return voters.length === 1 && voters[0] === nodeId;
}

/** Tells whether `replayChange` needs this entry. */
export const isAboutMembers = ({ type, data }: Entry): boolean =>
  type !== EntryType.normal || announcementOf(parseRaftRequest(data)) !== undefined;

/** Applies what an entry changes about the members. */
export function replayChange(members: ClusterMembership, index: LogIndex, entry: Entry): void {
  if (entry.type === EntryType.confChange) {
    const change = parseMembershipChange(index, entry.data);
    if (members.validate(change) === undefined && !removesLastVoter(members, change)) members.apply(change);
    return;
  }
  if (entry.type === EntryType.confChangeV2) {
    const change = toJointChange(decodeConfChangeV2(entry.data));
    if (change !== undefined && members.allowsJoint(change)) members.applyJoint(change);
    return;
  }
  if (entry.data.length === 0) return;
  const announcement = announcementOf(parseRaftRequest(entry.data));
  if (announcement?.kind === "attributes") {
    members.setAttributes(announcement.id, announcement.name, announcement.clientUrls);
  } else if (announcement?.kind === "clusterVersion") members.setClusterVersion(announcement.text);
}
