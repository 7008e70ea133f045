/**
 * What a start knows before its member has applied the log.
 *
 * The database is committed later than the log, and may lack any number of entries. Suppose that m1 is copied while its
 * database has no members yet, and the copy starts at another address. By its database, the copy has not moved and has no
 * peers. It would then apply its log, and call m2 and m3. So no decision of a start may read the database alone.
 */
import { InvariantError, type LogIndex } from "@quorate/base";
import { type Entry, EntryType } from "@quorate/raft";
import {
  type ClusterMembership,
  ExtensionState,
  type MemberRecord,
  parseRaftRequest,
  RequestKind,
  type StateMachine,
} from "@quorate/state";
import type { OpenedLog } from "./log-opening.ts";
import { replayChange, replayMembership } from "./older-members.ts";

type Log = Pick<OpenedLog, "entries" | "hardState">;
type Database = Pick<StateMachine, "membership"> & { readonly appliedState: { readonly index: LogIndex } };

export interface LoggedState {
  /** Each member that the cluster may have, as the newest entry describes it. */
  readonly members: readonly MemberRecord[];
  /** The extension rows after all entries. */
  readonly extension: ExtensionState;
  /** An entry may turn authentication on or off. Only applying it shows whether it does. */
  readonly mayToggleAuth: boolean;
}

const copyOf = (membership: ClusterMembership): ClusterMembership =>
  replayMembership(
    {
      members: membership.list(),
      removed: membership.removed(),
      clusterVersion: membership.clusterVersion,
      confState: membership.confState(),
    },
    [],
    membership.learnersMax,
  );

/** Visits the entries that the database lacks, up to the first unreadable one. Raft may still replace that. */
function forUnapplied({ entries }: Log, { appliedState }: Database, visit: (entry: Entry) => void): void {
  try {
    for (const entry of entries) if (entry.index > appliedState.index) visit(entry);
  } catch (error) {
    if (error instanceof InvariantError) throw error;
  }
}

/**
 * Returns each membership that may be in effect, oldest first. Raft can still drop a change after the commit index, so
 * the membership before such a change counts too.
 */
export function possibleMemberships(log: Log, database: Database): ClusterMembership[] {
  const earlier: ClusterMembership[] = [];
  const membership = copyOf(database.membership);
  forUnapplied(log, database, (entry) => {
    if (entry.type !== EntryType.normal && entry.index > log.hardState.commit) earlier.push(copyOf(membership));
    replayChange(membership, entry.index, entry);
  });
  return [...earlier, membership];
}

/** Returns the members after all entries of the log. @throws CorruptError */
export function finalMembership({ entries }: Pick<Log, "entries">, database: Database): ClusterMembership {
  const membership = copyOf(database.membership);
  for (const entry of entries)
    if (entry.index > database.appliedState.index) replayChange(membership, entry.index, entry);
  return membership;
}

/** See `LoggedState.members`. */
export function loggedMembers(log: Log, database: Database): MemberRecord[] {
  const records = possibleMemberships(log, database).flatMap((membership) => membership.list());
  return [...new Map(records.map((record) => [record.id, record])).values()];
}

export function loggedState(log: Log, stateMachine: StateMachine): LoggedState {
  const extension = new ExtensionState(() => false);
  for (const { key, value, rank } of stateMachine.extension.rows()) extension.put(key, value, rank);
  let mayToggleAuth = false;
  forUnapplied(log, stateMachine, ({ type, data, index }) => {
    if (type !== EntryType.normal || data.length === 0) return;
    const request = parseRaftRequest(data);
    if (request.extension !== undefined) extension.apply(request.extension, index);
    mayToggleAuth ||= request.kind === RequestKind.authEnable || request.kind === RequestKind.authDisable;
  });
  return { members: loggedMembers(log, stateMachine), extension, mayToggleAuth };
}
