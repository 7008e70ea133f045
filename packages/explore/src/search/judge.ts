/**
 * Checks that a term has one leader, and that no committed entry is lost.
 *
 * A member can forget that it has led a term or committed an entry. So each state of the search has a *record* of the run,
 * which the judge updates with each new view of a member.
 */
import type { Term } from "@quorate/base";
import { firstEntryIndex, type JudgedEntry, type RaftHost } from "../model/raft-host.ts";

/** What the judge sees of a member. */
export interface MemberView {
  readonly id: number;
  readonly term: Term;
  readonly committed: readonly JudgedEntry[];
  /** At a leader, its entries of earlier terms. */
  readonly inherited: readonly JudgedEntry[] | undefined;
}

interface Election {
  readonly id: number;
  readonly term: Term;
  readonly inherited: readonly JudgedEntry[];
}

export interface RunRecord {
  /** In the order of the terms. */
  readonly elections: readonly Election[];
  /** The longest log that a member has committed, and the term in which it did. */
  readonly committed: readonly JudgedEntry[];
  readonly term: Term;
}

export const lostEntry = "a committed entry is lost";

export const emptyRecord: RunRecord = { elections: [], committed: [], term: 0 };

export function memberViewOf({ raw, log }: RaftHost): MemberView {
  const { term } = raw;
  const inherited = raw.role === "leader" ? log.filter((entry) => entry.term < term) : undefined;
  return { id: Number(raw.id), term, committed: log.slice(0, raw.commit - firstEntryIndex + 1), inherited };
}

/** Describes the first of the committed entries that `log` lacks. */
function firstMissing(committed: readonly JudgedEntry[], log: readonly JudgedEntry[]): string | undefined {
  const at = committed.findIndex(({ term, content }, k) => term !== log[k]?.term || content !== log[k].content);
  const entry = committed[at];
  return entry === undefined ? undefined : `entry ${at + firstEntryIndex} (${entry.content}, term ${entry.term})`;
}

/** @returns the record after the view, or the fault. */
export function recordAfterView(record: RunRecord, { id, term, committed, inherited }: MemberView): RunRecord | string {
  const replaced = firstMissing(record.committed.slice(0, committed.length), committed);
  if (replaced !== undefined) return `${lostEntry}: m${id} commits another one for ${replaced}`;
  let next = committed.length > record.committed.length ? { ...record, committed, term } : record;

  if (inherited !== undefined) {
    const earlier = record.elections.find((election) => election.term === term);
    if (earlier !== undefined && earlier.id !== id)
      return `a term has two leaders: m${earlier.id} and m${id} in term ${term}`;
    if (earlier === undefined)
      next = { ...next, elections: [...next.elections, { id, term, inherited }].sort((a, b) => a.term - b.term) };
  }

  // A leader of an earlier term may lack an entry, because it cannot commit another one in its place.
  for (const leader of next.elections.filter((election) => election.term > next.term)) {
    const missing = firstMissing(next.committed, leader.inherited);
    if (missing !== undefined) return `${lostEntry}: m${leader.id} leads term ${leader.term} without ${missing}`;
  }
  return next;
}
