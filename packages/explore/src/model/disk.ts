import { emptyBytes, type LogIndex, noMember } from "@quorate/base";
import type { ConfState, Entry, HardState, Ready, Snapshot } from "@quorate/raft";

/** What a member has stored. */
export interface StoredState {
  readonly hardState: HardState;
  readonly snapshot: Snapshot;
  readonly entries: readonly Entry[];
}

export type UnsyncedBatch = Pick<Ready, "token" | "snapshot" | "entries" | "hardState">;

/** Returns the disk of a member that has never run. */
export function firstDisk(confState: ConfState): StoredState {
  const snapshot = { data: emptyBytes, metadata: { confState, index: 1, term: 1 } };
  return { hardState: { term: 1, vote: noMember, commit: 1 }, snapshot, entries: [] };
}

/**
 * Returns the disk after each record of these batches, beginning with `disk` itself. A crash before the fsync can leave
 * any of them. Entries come before their hard state. A snapshot is installed together with its hard state.
 */
export function disksDuring(disk: StoredState, batches: readonly UnsyncedBatch[]): StoredState[] {
  const disks = [disk];
  let last = disk;
  const write = (change: Partial<StoredState>): void => void disks.push((last = { ...last, ...change }));
  for (const { snapshot, entries, hardState } of batches) {
    if (snapshot !== undefined) write({ snapshot, entries: [], hardState: hardState ?? last.hardState });
    for (const entry of entries)
      write({ entries: [...last.entries.filter(({ index }) => index < entry.index), entry] });
    if (hardState !== undefined && snapshot === undefined) write({ hardState });
  }
  return disks;
}

/** A commit index needs no fsync, so a restart may find any earlier one. */
export function commitsAfterCrash({ snapshot, hardState }: StoredState): LogIndex[] {
  const { index } = snapshot.metadata;
  return Array.from({ length: hardState.commit - index + 1 }, (_, at) => index + at);
}
