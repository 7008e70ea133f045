import { CorruptError, type LogIndex, noMember } from "@quorate/base";
import { type ConfState, type Entry, type HardState, isConfChange } from "./types.ts";

/** The stored state with which a member starts. For a new member, all fields are 0 or empty. */
export interface InitialState {
  readonly hardState: HardState;
  /** The configuration at `applied`. */
  readonly confState: ConfState;
  /** Index of the snapshot. */
  readonly snapshotIndex: LogIndex;
  readonly snapshotTerm: number;
  /** The entries after the snapshot, without a gap. */
  readonly entries: readonly Entry[];
  /** Last applied index of the state machine. */
  readonly applied: LogIndex;
}

/** The recovered state, and the part of it that is durable. */
export interface Recovered {
  readonly hardState: HardState;
  readonly durable: HardState;
  readonly applied: LogIndex;
}

/**
 * Recovers a lost hard state from the log.
 *
 * After a crash, the log may have the entries of the last write, but not the hard state after them. Some of it follows
 * from the entries:
 *
 * - The term is at least that of the last entry. This member has not voted in this term, because a vote would have been
 *   durable before.
 * - A leader appends a change of members only after it has applied the previous one. So of two changes in the log, the
 *   first one is committed. Otherwise this member could start an election with a configuration that is two changes old,
 *   and there could be two leaders in one term.
 *
 * ```
 *   hard state   commit 5
 *   log          … 5 │ 6  7+4  8  9+5      →  commit 7
 * ```
 *
 * @throws CorruptError if the log lacks committed or applied entries.
 */
export function recoverHardState(initial: InitialState): Recovered {
  const { hardState, snapshotIndex, entries } = initial;
  const last = entries[entries.length - 1];
  const lastIndex = last === undefined ? snapshotIndex : last.index;
  const lastTerm = last === undefined ? 0 : last.term;
  const applied = Math.max(initial.applied, snapshotIndex);
  const durable: HardState = { ...hardState, commit: Math.max(hardState.commit, snapshotIndex) };
  if (durable.commit > lastIndex) {
    throw new CorruptError("raft log", `commit index ${durable.commit} is past the last index ${lastIndex}`);
  }
  if (applied > lastIndex) {
    throw new CorruptError("raft log", `applied index ${applied} is past the last index ${lastIndex}`);
  }
  let commit = Math.max(durable.commit, applied);
  const known = commit;
  let newest: LogIndex = 0;
  for (const entry of entries) {
    if (entry.index <= known || !isConfChange(entry)) continue;
    if (newest > 0) commit = newest;
    newest = entry.index;
  }
  const knowsTerm = hardState.term >= lastTerm;
  return {
    hardState: knowsTerm ? { ...hardState, commit } : { term: lastTerm, vote: noMember, commit },
    durable,
    applied,
  };
}
