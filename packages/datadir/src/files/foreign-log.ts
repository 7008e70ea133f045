/**
 * Tells whether a database comes from a restore that did not write the log next to it.
 *
 * Suppose that an operator restores a backup into a spare folder, and copies only its database over that of m1. A
 * restored database has one applied entry for each member, so it looks like a very old one. m1 would apply its whole old
 * log to the restored keys, and would differ from m2 and m3. If all members did that, they would undo the restore.
 *
 * | the log began with | what shows that the database is not its own |
 * | --- | --- |
 * | a first start | The database has data that the entries up to its index cannot have written. |
 * | a restore, and is *bound* | The database lacks the stamp that it got before the log was bound. |
 * | a restore, and is not bound | The log has writes that the database lacks, and no crash explains that. |
 * | any of them | The stamp or the lineage of the database names other entries. |
 *
 * Two restores with the same flags write the same log. So a start commits the database with its stamp, and then *binds*
 * the log with a second record of the restore's snapshot. etcd and releases up to 0.12.0 accept that record, but do not
 * write it. After a crash before their first commit, their own database looks like a newly restored one. Only there do
 * the times of the files count.
 */
import type { LogIndex, MemberId, Term } from "@quorate/base";
import type { Span } from "@quorate/state";

/** A log is compared with a lineage up to this entry. No restore has more members. */
export const headEntries = 64;

/** What a database tells about its past. */
export interface DatabasePast {
  readonly index: LogIndex;
  /** etcd 3.4 does not update it, also in a restore. */
  readonly term: Term;
  readonly revision: number;
  /** It has keys, leases, users, roles or a cluster version, which the first entries of a log never write. */
  readonly hasContent: boolean;
  readonly memberIds: readonly MemberId[];
  /** It has members, and none of them has published its client URLs. */
  readonly isUnpublished: boolean;
  /** Undefined unless Quorate has written to it. `spans` is undefined if another program has changed it since. */
  readonly stamp:
    | { readonly clusterId: bigint; readonly index: LogIndex; readonly spans: readonly Span[] | undefined }
    | undefined;
  readonly modifiedMs: number;
}

/** What a log tells about its past. */
export interface LogPast {
  readonly memberId: MemberId;
  readonly clusterId: bigint;
  /** The last entry of term 1, which a first start or a restore has written. 0 if the log begins later. */
  readonly bootstrapEnd: LogIndex;
  /** The index of the snapshot that a restore has written, or 0. */
  readonly restoredAt: LogIndex;
  readonly isBound: boolean;
  /** The newest snapshot after term 1, or 0. */
  readonly snapshotIndex: LogIndex;
  /** The database of that snapshot waits for its installation. */
  readonly hasReceived: boolean;
  readonly hasJump: boolean;
  readonly commit: LogIndex;
  readonly lastIndex: LogIndex;
  /** The first entry of a client. Infinity if there is none. */
  readonly firstClientIndex: LogIndex;
  /** The first put or transaction, but not before the first entry that would change the database. Infinity if there is none. */
  readonly firstPutIndex: LogIndex;
  /** The committed entries up to `headEntries`. */
  readonly head: ReadonlyMap<LogIndex, Pick<Span, "term" | "mark">>;
  /** Its last process has not closed it. */
  readonly wasInterrupted: boolean;
  readonly modifiedMs: number;
}

/** `restored-again`: the log began with a restore of the same members, perhaps even from the same backup. */
export type Foreignness = "foreign" | "restored-again";

const foreignIf = (isForeign: boolean): Foreignness | undefined => (isForeign ? "foreign" : undefined);

const beginsRestored = ([first]: readonly Span[]): boolean =>
  first?.term === 1 && (first.mark !== 0 || first.setup !== undefined);

/** Returns the lineage of a database that Quorate has written last, as a member of this cluster. */
const ownSpans = ({ stamp }: DatabasePast, clusterId: bigint): readonly Span[] | undefined =>
  stamp?.clusterId === clusterId ? stamp.spans : undefined;

function contradicts(spans: readonly Span[], { head }: LogPast): boolean {
  return spans.some(({ term, markIndex, mark }) => {
    const entry = term > 1 ? head.get(markIndex) : undefined;
    return entry !== undefined && (entry.term !== term || entry.mark !== mark);
  });
}

/** Tells whether the beginning of the log is enough to see that the database is its own. That is the usual case. */
export function fitsHead(database: DatabasePast, log: LogPast): boolean {
  const spans = ownSpans(database, log.clusterId);
  return spans !== undefined && database.term > 1 && !contradicts(spans, log);
}

/** Tells whether a database that lacks the write at `index` cannot have run with this log. */
function lacksWithoutCrash(index: LogIndex, database: DatabasePast, log: LogPast): boolean {
  if (!log.wasInterrupted) return index <= log.commit;
  // After a crash, the log may lack the commit index of an acknowledged write.
  return Number.isFinite(index) && database.modifiedMs > log.modifiedMs;
}

/** Judges a database that has content, but has applied no entry of a leader. */
function judgeUnused(database: DatabasePast, log: LogPast): Foreignness | undefined {
  const { index, term, isUnpublished, memberIds } = database;
  const spans = ownSpans(database, log.clusterId);
  // etcd 3.4 raises its index only with a change of keys. Its restore keeps the members of the backup.
  if (spans !== undefined && !beginsRestored(spans)) return undefined;
  const isUntouched = term === 1 && isUnpublished;
  if (log.restoredAt !== index)
    return foreignIf(log.bootstrapEnd > 0 || (index < log.snapshotIndex && !log.hasReceived));
  if (isUntouched && !memberIds.includes(log.memberId)) return "foreign";
  if (log.snapshotIndex > index && log.snapshotIndex <= log.commit && !log.hasReceived) return "restored-again";
  if (spans !== undefined) return undefined;
  const firstWrite = isUntouched ? log.firstClientIndex : log.firstPutIndex;
  return log.isBound || lacksWithoutCrash(firstWrite, database, log) ? "restored-again" : undefined;
}

/** Judges a database that has run in another folder after its restore, or whose restore has more members than the log. */
function isUsedElsewhere(database: DatabasePast, log: LogPast): boolean {
  const { index, revision, stamp } = database;
  const isFirstStart = log.restoredAt === 0 && log.bootstrapEnd > 0;
  if (stamp?.spans !== undefined) {
    if (stamp.clusterId === log.clusterId && !contradicts(stamp.spans, log)) return false;
    // After a restore, etcd may have stopped at just the entry and the revision of the stamp in the backup.
    return isFirstStart || log.isBound || lacksWithoutCrash(log.firstPutIndex, database, log);
  }
  if (log.restoredAt === 0 && index < log.snapshotIndex && !log.hasReceived)
    return index <= headEntries && revision > index;
  // A log that has lost its end is damaged, and cannot show what the database should have.
  if (log.snapshotIndex > 0 || log.hasJump || index > log.lastIndex) return false;
  const isBeforeWrites = index < log.firstClientIndex;
  if (isFirstStart) return revision > index || (revision > 1 && isBeforeWrites);
  return log.isBound && isBeforeWrites && (stamp?.clusterId !== log.clusterId || stamp.index > index);
}

/** Returns undefined if nothing shows that the log was not written with the database. */
export function foreignnessOf(database: DatabasePast, log: LogPast): Foreignness | undefined {
  const { index, term, hasContent, memberIds } = database;
  if (index === 0 || !hasContent) return undefined;
  const isUnused = index <= log.bootstrapEnd || (term === 1 && index === memberIds.length);
  return isUnused ? judgeUnused(database, log) : foreignIf(isUsedElsewhere(database, log));
}
