import { emptyBytes, invariant, type LogIndex, noMember, type Term } from "@quorate/base";
import type { ConfState, Entry, HardState, Ready, Snapshot } from "@quorate/raft";

/** The state that survives a crash. */
export interface Disk {
  readonly hardState: HardState;
  readonly snapshot: Snapshot;
  readonly entries: readonly Entry[];
}

export function newSnapshot(index: LogIndex, term: Term, confState: ConfState): Snapshot {
  return { data: emptyBytes, metadata: { confState, index, term } };
}

/** Returns a disk with only a configuration. If this is empty, the member waits for a snapshot. */
export function newDisk(confState: ConfState): Disk {
  const at = confState.voters.length > 0 ? 1 : 0;
  return { hardState: { term: at, vote: noMember, commit: at }, snapshot: newSnapshot(at, at, confState), entries: [] };
}

export const lastIndexOf = ({ snapshot, entries }: Disk): LogIndex => snapshot.metadata.index + entries.length;

export function termAt({ snapshot: { metadata }, entries }: Disk, index: LogIndex): Term | undefined {
  return index === metadata.index ? metadata.term : entries[index - metadata.index - 1]?.term;
}

/** Tells whether a disk has a committed entry, in its log or in its snapshot. */
export const holds = (disk: Disk, index: LogIndex, term: Term): boolean =>
  index < disk.snapshot.metadata.index || termAt(disk, index) === term;

/** Returns the disk after a write. */
export function written(disk: Disk, batch: Pick<Ready, "hardState" | "snapshot" | "entries">): Disk {
  const { hardState = disk.hardState, snapshot = disk.snapshot } = batch;
  const before = batch.snapshot === undefined ? disk.entries : [];
  const [first] = batch.entries;
  if (first === undefined) return { hardState, snapshot, entries: before };
  const kept = first.index - snapshot.metadata.index - 1;
  invariant(kept >= 0 && kept <= before.length, "the log on disk has a gap");
  return { hardState, snapshot, entries: [...before.slice(0, kept), ...batch.entries] };
}
