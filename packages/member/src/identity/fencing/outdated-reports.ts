/**
 * Decides which reports a copy must request again, because they may be outdated.
 *
 * A leader still counts the acknowledgements that the copy has forgotten. Suppose that the disk of the leader m1 hangs,
 * and only m2 has its last write. m2 starts from a copy, and m3 reports its log. m3 then gets the write, and m1 commits
 * it with the forgotten acknowledgement. m1 loses power, and reports a log without the write. Neither report has it.
 *
 * A leader drops these acknowledgements when it meets the new process of the copy, or when its own process ends. The
 * moment at which the copy learns of that is the *cutoff* of that member. Each commit with a forgotten acknowledgement is
 * earlier, so a quorum has its entry by then. The rule is therefore: for each member that may have led, the copy needs
 * reports that it has requested after the cutoff, from at least one member of each quorum.
 *
 * That is not needed for a term whose commits the floor covers anyway. The log of a leader has all entries that its own
 * term and earlier ones can commit. So does each log of a later term.
 *
 * The price is one more round trip. If m3 fails before it, m2 waits for m3.
 */
import { type MemberId, noMember, type Term } from "@quorate/base";
import { type Handshake, isEmpty } from "../../peer-rpc/handshake.ts";

/** Moments are serials of the copy's own handshakes, so the clock does not matter. */
export interface OrderedReport {
  readonly handshake: Handshake;
  /** The report is not older than the request with this serial. 0 if the member has only sent reports unasked. */
  readonly requestSerial: number;
}

export interface ReportFacts {
  readonly localId: MemberId;
  /** The newest report of each member. */
  readonly reports: ReadonlyMap<MemberId, OrderedReport>;
  /** When the copy learned that a member has met it, or that the member's data is gone. */
  readonly cutoffs: ReadonlyMap<MemberId, number>;
  /** When the peer port of a member first refused a connection. */
  readonly refusals: ReadonlyMap<MemberId, number>;
  /** The members that cannot report. */
  readonly excused: ReadonlySet<MemberId>;
  /** The voters before and after all known membership changes. */
  readonly voters: readonly MemberId[];
  /** Whether such a change is in progress, so that the quorums are not just the majorities of `voters`. */
  readonly isChanging: boolean;
  /** The term of the last entry that the floor requires. */
  readonly floorLogTerm: Term;
}

/** Tells whether the sender still has all that it has acknowledged. A copy or an empty directory may not. */
export const remembersPromises = (handshake: Handshake): boolean =>
  handshake.fence === undefined && !isEmpty(handshake);

/** Returns the members from which the copy needs a new report, or a first one because they may lead. */
export function unconfirmedMembers(facts: ReportFacts): MemberId[] {
  const { localId, reports, cutoffs, excused, voters, floorLogTerm } = facts;
  const handshakes = [...reports.values()].map(({ handshake }) => handshake);
  const leaders = handshakes.filter(({ id, lead }) => lead === id && cutoffs.has(id));
  const coveredTerm = Math.max(floorLogTerm - 1, ...leaders.map(({ term }) => term));
  // A leader that has lost its vote is in no list of voters.
  const followed = handshakes.flatMap(({ lead, term }) => (lead !== noMember && term > coveredTerm ? lead : []));
  const mayHaveLed = (id: MemberId): boolean =>
    id !== localId && !excused.has(id) && lastLedTerm(reports.get(id)?.handshake) > coveredTerm;
  const members = [...new Set([...voters, ...reports.keys(), ...followed])].filter(mayHaveLed).flatMap((id) => {
    // A firewall may refuse the copy while the others still follow that member.
    const refusal = followed.includes(id) ? undefined : facts.refusals.get(id);
    const cutoff = Math.min(cutoffs.get(id) ?? Number.POSITIVE_INFINITY, refusal ?? Number.POSITIVE_INFINITY);
    return Number.isFinite(cutoff) ? outdatedVoters(facts, id, cutoff) : id;
  });
  return [...new Set(members)];
}

/** Returns the last term that the sender of a report may have led. */
function lastLedTerm(handshake: Handshake | undefined): Term {
  if (handshake === undefined || !remembersPromises(handshake)) return Number.POSITIVE_INFINITY;
  const { id, lead, term } = handshake;
  return lead === noMember || lead === id ? term : term - 1;
}

/** Returns the voters whose reports may be older than the last commit of `leader`, unless the other reports are enough. */
function outdatedVoters(
  { localId, reports, voters, isChanging }: ReportFacts,
  leader: MemberId,
  cutoff: number,
): MemberId[] {
  // The only other voter is in each quorum, and votes for no log without its entries.
  if (!isChanging && voters.length === 2 && voters.includes(localId)) return [];
  const ofVoters = voters.flatMap((id) => reports.get(id) ?? []);
  const isCurrent = ({ handshake, requestSerial }: OrderedReport): boolean =>
    handshake.id === leader || requestSerial > cutoff;
  const current = ofVoters.filter((report) => isCurrent(report) && remembersPromises(report.handshake));
  if (!isChanging && 2 * current.length >= voters.length) return [];
  return ofVoters.flatMap((report) => (isCurrent(report) ? [] : report.handshake.id));
}
