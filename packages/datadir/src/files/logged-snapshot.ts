/** A start from a snapshot that has a record in the log, but no `.snap` file. etcd 3.7 no longer reads these files. */
import { CorruptError, type Disk, emptyBytes } from "@quorate/base";
import type { Snapshot } from "@quorate/raft";
import { type LogPosition, readWal, skipAll, type SnapshotRecord, WalError } from "@quorate/wal";

function leadsTo(disk: Disk, walDir: string, from: LogPosition, { index, term }: LogPosition): boolean {
  try {
    const isLandmark = (entry: LogPosition): boolean => entry.index === index;
    const { foundStart, entries, skipped } = readWal(disk, walDir, from, { ...skipAll, isLandmark });
    return foundStart && [...(skipped?.landmarks ?? []), ...entries].find(isLandmark)?.term === term;
  } catch (error) {
    if (error instanceof WalError || error instanceof CorruptError) return false;
    throw error;
  }
}

/**
 * Returns the newest snapshot of the log, if a start needs it. If the entries lead up to it, the earlier position is better,
 * because it also works with an older database. The caller must check that the database has reached the snapshot.
 *
 * @param records the committed snapshots of the log, oldest first.
 * @param withFile the newest of them that has a file, or the start of the log.
 */
export function loggedSnapshot(
  disk: Disk,
  walDir: string,
  records: readonly SnapshotRecord[],
  withFile: LogPosition,
): Snapshot | undefined {
  const { index = 0, term = 0, confState } = records.at(-1) ?? {};
  // The records of etcd 3.4 do not name the members.
  if (index <= withFile.index || confState === undefined) return undefined;
  // The first entries of a restored log do not lead to the keys of its backup.
  const isRestored = withFile.index === 0 && records.some((record) => record.term === 1);
  if (!isRestored && leadsTo(disk, walDir, withFile, { index, term })) return undefined;
  return { data: emptyBytes, metadata: { index, term, confState } };
}
