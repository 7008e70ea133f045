/** Applies entries to a database that no member serves. */
import type { Backend } from "@quorate/backend";
import { type Logger, runAtOnce } from "@quorate/base";
import { MvccStore, type RowStore } from "@quorate/mvcc";
import { type Entry, EntryType } from "@quorate/raft";
import { parseRaftRequest, StateMachine, type Tables } from "@quorate/state";
import { replayChange } from "./older-members.ts";

/** The database commits after entries of this size, so that its batch stays small. */
const batchBytes = 16 * 1024 * 1024;
const rowsPerStep = 100_000;

/** Reads the whole state of a database. It has no limit for learners, and no quota, which decides only about responses. */
export function loadOffline(tables: Tables, rows: RowStore, logger: Logger): StateMachine {
  const store = new MvccStore(rows, tables.meta, { logger });
  const options = {
    learnersMax: Number.POSITIVE_INFINITY,
    leaseTtlSecondsMin: 2,
    quotaBytes: 0,
    databaseSize: () => 0,
  };
  const stateMachine = new StateMachine(tables, store, options);
  runAtOnce(stateMachine.load());
  const job = store.restore();
  while (!job.step(rowsPerStep));
  runAtOnce(stateMachine.leases.attachAll(job.leasedKeys()));
  return stateMachine;
}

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
