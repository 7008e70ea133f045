/** Applies entries to a database that no member serves. */
import type { Backend } from "@quorate/backend";
import { type Entry, EntryType } from "@quorate/raft";
import { parseRaftRequest, type StateMachine } from "@quorate/state";
import { replayChange } from "./older-members.ts";

/** The database commits after entries of this size, so that its batch stays small. */
const batchBytes = 16 * 1024 * 1024;

/** Applies the entries that `machine` lacks, and commits them. Changes of members get no row in `member history`. */
export async function applyOffline(backend: Backend, machine: StateMachine, entries: readonly Entry[]): Promise<void> {
  const { appliedState, membership, own } = machine;
  backend.onBeforeCommit = () => {
    appliedState.write();
    own.write(machine.stamp);
  };
  let bytes = 0;
  for (const entry of entries) {
    const { type, term, index, data } = entry;
    if (index <= appliedState.index) continue;
    if (type !== EntryType.normal) {
      replayChange(membership, index, entry);
      machine.applyMembership(index, term, undefined, membership.confState());
    } else if (data.length === 0) machine.advance(index, term);
    else machine.apply(index, term, parseRaftRequest(data), false);
    own.lineage.add(entry, machine.store.revision);
    bytes += data.length;
    if (bytes < batchBytes) continue;
    bytes = 0;
    await backend.commit();
  }
  await backend.commit();
}
