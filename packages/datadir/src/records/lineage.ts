/** Compares two logs by their lineages. */
import type { LogIndex, MemberId, Term } from "@quorate/base";
import { isByOperator, type Span } from "@quorate/state";

/** Describes the log of a member. It is part of each handshake. */
export interface LogSummary {
  readonly id: MemberId;
  readonly term: Term;
  readonly lead: MemberId;
  readonly commit: LogIndex;
  readonly commitTerm: Term;
  readonly applied: LogIndex;
  readonly lastIndex: LogIndex;
  readonly revision: number;
  /** The lineage, up to `lastIndex`. */
  readonly spans: readonly Span[];
}

export type LogRelation =
  /** Raft must not mix these logs. They differ from `index` on, or earlier. */
  | { readonly kind: "forked"; readonly index: LogIndex }
  /** They share an entry of a leader. */
  | { readonly kind: "related" }
  /** They are blank, or their lineages do not overlap. */
  | { readonly kind: "unknown" };

/** Tells whether two spans of one term come from different leaders, or from different backups. */
function differ(a: Span, b: Span): boolean {
  if ((a.isWhole && b.from < a.from) || (b.isWhole && a.from < b.from)) return true;
  if (!a.isWhole || !b.isWhole) return false;
  if (a.setup !== undefined && b.setup !== undefined && a.setup !== b.setup) return true;
  const reaches = (one: Span, other: Span): boolean => one.markIndex > 0 && one.markIndex <= other.to;
  return (reaches(a, b) || reaches(b, a)) && (a.markIndex !== b.markIndex || a.mark !== b.mark);
}

/** Tells whether `leader` must have all committed entries of `other`, because it leads the same or a later term. */
const mustHold = (leader: LogSummary, other: LogSummary): boolean =>
  leader.lead === leader.id && leader.term >= other.term;

/** Tells whether Raft could never replace the entries of either log at `index`. */
function isFinal(a: LogSummary, b: LogSummary, index: LogIndex): boolean {
  if (index <= a.commit) return index <= b.commit || mustHold(b, a);
  return index <= b.commit && mustHold(a, b);
}

/** Tells whether the log of a leader ends before an entry that was committed in an earlier term. */
const endsEarly = (leader: LogSummary, other: LogSummary): boolean =>
  mustHold(leader, other) && leader.lastIndex < other.commit && leader.term > other.commitTerm;

/**
 * Tells whether two logs have forked. The result is the same in both directions. It stays right if a handshake is old,
 * because committed entries never change.
 */
export function relationOf(a: LogSummary, b: LogSummary): LogRelation {
  let index = Number.POSITIVE_INFINITY;
  let isRelated = false;
  for (const ours of a.spans) {
    for (const theirs of b.spans) {
      const from = Math.max(ours.from, theirs.from);
      if (ours.term !== theirs.term) {
        if (from <= Math.min(ours.to, theirs.to) && isFinal(a, b, from)) index = Math.min(index, from);
      } else if (differ(ours, theirs)) index = Math.min(index, ours.from, theirs.from);
      else if (ours.term > 1 && ours.markIndex > 0 && ours.markIndex === theirs.markIndex) isRelated = true;
    }
  }
  if (endsEarly(a, b)) index = Math.min(index, a.lastIndex);
  if (endsEarly(b, a)) index = Math.min(index, b.lastIndex);
  if (index !== Number.POSITIVE_INFINITY) return { kind: "forked", index };
  return { kind: isRelated ? "related" : "unknown" };
}

/**
 * Tells whether two logs that have forked were bootstrapped separately: both are known from their start, and share no
 * leader's entry.
 */
export function areBootstrappedApart(a: LogSummary, b: LogSummary): boolean {
  const isShared = (ours: Span): boolean =>
    ours.term > 1 && ours.markIndex > 0 && b.spans.some(({ term, mark }) => term === ours.term && mark === ours.mark);
  return [a, b].every(({ spans }) => spans[0]?.from === 1) && !a.spans.some(isShared);
}

/** Returns the last revision before the fork point `index`. 0 if neither lineage tells it. */
export function lastCommonRevision(a: LogSummary, b: LogSummary, index: LogIndex): number {
  // One of the logs begins a term there. In the other one, a term begins only later, after some writes.
  const revisions = [a, b].map(({ spans, applied, revision }) => {
    if (applied < index) return revision;
    const next = spans.find(({ from }) => from >= index);
    if (next === undefined) return Number.POSITIVE_INFINITY;
    return next.from > applied ? revision : next.revision;
  });
  const revision = Math.min(...revisions);
  return revision === Number.POSITIVE_INFINITY ? 0 : revision;
}

/**
 * Tells whether two spans may have the same entries. Equal terms are not enough, because a recovery takes the same next
 * term as the next leader of the old members.
 */
const maybeSame = (a: Span, b: Span): boolean =>
  a.term === b.term && !differ(a, b) && isByOperator(a) === isByOperator(b);

/**
 * Returns the fork point: the first index that is not known to be in both logs. Entries that are not committed count too.
 *
 * After a recovery, two branches count the same terms. So a term that follows a recovery of only one log needs equal marks.
 * A term has no mark yet just after its election, or while a member installs a snapshot of it.
 */
export function forkPointIndex(a: Pick<LogSummary, "spans">, b: Pick<LogSummary, "spans">): LogIndex {
  let end = 0;
  let isInDoubt = false;
  const terms = new Set([...a.spans, ...b.spans].map(({ term }) => term));
  for (const term of [...terms].sort((x, y) => x - y)) {
    const [ours = [], theirs = []] = [a, b].map(({ spans }) => spans.filter((span) => span.term === term));
    const pairs = ours.flatMap((x) => theirs.filter((y) => maybeSame(x, y)).map((y) => [x, y] as const));
    if (pairs.length === 0) isInDoubt ||= term > 1 && [...ours, ...theirs].some(isByOperator);
    for (const [x, y] of pairs) {
      if (x.markIndex > 0 && x.markIndex === y.markIndex && x.mark === y.mark) isInDoubt = false;
      if (!isInDoubt) end = Math.max(end, Math.min(x.to, y.to));
    }
  }
  return end + 1;
}

/** Tells whether the logs have entries of different terms at `index`, so that Raft would replace one of them. */
export function differAt(a: LogSummary, b: LogSummary, index: LogIndex): boolean {
  const [ours, theirs] = [a, b].map(({ spans }) => spans.find(({ from, to }) => from <= index && index <= to));
  return ours !== undefined && theirs !== undefined && ours.term !== theirs.term;
}
