/** What a log tells, and how far it continues a database. */
import { decodeMetadata, type LogEnd } from "@quorate/api";
import type { LogIndex, MemberId } from "@quorate/base";
import type { EntryDigest, WalSalvage } from "@quorate/wal";

export interface LogContent {
  /** Undefined if the record with the IDs is damaged. */
  readonly memberId: MemberId | undefined;
  readonly clusterId: bigint | undefined;
  /** The last entry, or the last snapshot if no entry follows it. */
  readonly last: LogEnd;
  readonly commit: LogIndex;
  /** The term and a checksum of each entry that the files still have. */
  readonly entries: Iterable<readonly [LogIndex, EntryDigest]> & { get(index: LogIndex): EntryDigest | undefined };
  /** A restore began this log, so its first entries do not lead to the keys of the backup. */
  readonly isRestored: boolean;
}

export function logContentOf({ metadata, last, commit, terms, snapshots }: WalSalvage): LogContent {
  const ids = metadata && decodeMetadata(metadata);
  return {
    memberId: ids?.nodeId,
    clusterId: ids?.clusterId,
    last,
    commit,
    entries: terms,
    isRestored: snapshots.some(({ term }) => term === 1),
  };
}

/** Returns the last entry that follows `applied` without a gap, or `applied` itself. Index 0 is an empty database. */
export function reachOf({ entries, isRestored }: LogContent, applied: LogEnd): LogEnd {
  // A database of etcd 3.4 has no term.
  const isOther = applied.term > 0 && (entries.get(applied.index)?.[0] ?? applied.term) !== applied.term;
  let { term, index } = applied;
  if (isOther || (index === 0 && isRestored)) return { term, index };
  for (let next = entries.get(index + 1); next !== undefined && next[0] >= term; next = entries.get(index + 1)) {
    term = next[0];
    index = index + 1;
  }
  return { term: entries.get(index)?.[0] ?? term, index };
}
