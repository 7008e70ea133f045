/** Applies entries to a database that no member serves. */
import type { Backend } from "@quorate/backend";
import { type Entry, EntryType } from "@quorate/raft";
import { parseRaftRequest, type StateMachine } from "@quorate/state";
import { replayChange } from "./older-members.ts";

/** The database commits after entries of this size, so that its batch stays small. */
const batchBytes = 16 * 1024 * 1024;

/** Applies the entries that `stateMachine` lacks, and commits them. Changes of members get no row in `member history`. */
export async function applyOffline(
  backend: Backend,
  stateMachine: StateMachine,
  entries: Iterable<Entry>,
): Promise<void> {
  const { appliedState, membership, extension } = stateMachine;
  backend.onBeforeCommit = () => {
    appliedState.write();
    extension.write(stateMachine.stamp);
  };
  let bytes = 0;
  for (const entry of entries) {
    const { type, term, index, data } = entry;
    if (index <= appliedState.index) continue;
    if (type !== EntryType.normal) {
      replayChange(membership, index, entry);
      stateMachine.applyMembership(index, term, undefined, membership.confState());
    } else if (data.length === 0) stateMachine.advance(index, term);
    else stateMachine.apply(index, term, parseRaftRequest(data), false);
    extension.lineage.add(entry, stateMachine.store.revision);
    bytes += data.length;
    if (bytes < batchBytes) continue;
    bytes = 0;
    await backend.commit();
  }
  await backend.commit();
}
