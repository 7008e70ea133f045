/** Tells whether two stopped directories belong to one timeline. */
import { type LogIndex, noMember, type Term, toMemberId } from "@quorate/base";
import { type LogSummary, relationOf } from "../records/lineage.ts";
import type { DatabaseFacts } from "./database-facts.ts";
import type { LogContent } from "./log-facts.ts";

interface Parts {
  readonly log: LogContent | undefined;
  readonly database: DatabaseFacts | undefined;
}

export const clusterIdOf = ({ log, database }: Parts): bigint | undefined =>
  log?.clusterId ?? database?.extension?.clusterId;

const termAt = ({ log, database }: Parts, index: LogIndex): Term | undefined =>
  log?.entries.get(index)?.[0] ?? database?.extension?.spans.find(({ from, to }) => from <= index && index <= to)?.term;

/** In one timeline, a term has one entry at an index, and committed entries are equal. */
function forkOfEntries({ log }: Parts, other: Parts): LogIndex | undefined {
  if (log === undefined) return undefined;
  // A forced cluster has dropped all later entries of this member, and some of them may be acknowledged.
  const isForcedOut = other.database?.extension?.forcedOut.some((id) => id === log.memberId) === true;
  const ofOther = Math.max(other.log?.commit ?? 0, other.database?.index ?? 0);
  // The leader of a later term has all entries that were committed before.
  const isLater = log.last.term > (other.log?.last ?? other.database ?? log.last).term;
  const committed = isForcedOut || isLater ? ofOther : Math.min(log.commit, ofOther);
  for (const [index, [term, sum]] of log.entries) {
    const otherSum = other.log?.entries.get(index)?.[1] ?? sum;
    // Each member writes the first entries by itself, and versions encode them differently.
    const isForked = term === (termAt(other, index) ?? term) ? term > 1 && sum !== otherSum : index <= committed;
    if (isForked) return index;
  }
  return undefined;
}

const handshakeOf = ({ index, term, revision, extension, restoredSpans = [] }: DatabaseFacts): LogSummary => ({
  ...{ id: toMemberId(1n), lead: noMember, term, commitTerm: term, revision, spans: extension?.spans ?? restoredSpans },
  ...{ commit: index, applied: index, lastIndex: index },
});

/** Lineages reach further back than the files of a log. */
function forkOfDatabases({ database: a }: Parts, { database: b }: Parts): LogIndex | undefined {
  if (a === undefined || b === undefined || a.index === 0 || b.index === 0) return undefined;
  // A database of etcd has no lineage. It still cannot continue a backup with a higher revision.
  const isAhead = (one: DatabaseFacts, other: DatabaseFacts): boolean =>
    one.term === 1 && one.revision > other.revision;
  if (isAhead(a, b) || isAhead(b, a)) return 1;
  const relation = relationOf(handshakeOf(a), handshakeOf(b));
  return relation.kind === "forked" ? relation.index : undefined;
}

/** Returns an index at which the timelines differ. Undefined if nothing shows that they do. */
export function forkOf(a: Parts, b: Parts): LogIndex | undefined {
  const ours = clusterIdOf(a);
  const theirs = clusterIdOf(b);
  if (ours !== undefined && theirs !== undefined && ours !== theirs) return 1;
  return forkOfEntries(a, b) ?? forkOfEntries(b, a) ?? forkOfDatabases(a, b);
}
