/**
 * Keeps a restarted member from giving a vote that contradicts what its peers report.
 *
 * A disk can be rolled back without a trace. Suppose that m1 and m2 commit a write while m3 is down. Then the disk of
 * m2 is rolled back, and all three restart, with m1 partitioned from m3. m1 has forgotten the acknowledgement of m2, so
 * nothing fences m2. By Raft's rules, m2 may elect m3, and the write would be lost.
 *
 * So the first report of each peer raises a *floor*. m2 votes only in a later term, and only for a log that is as up to
 * date as the reported ones. Here m1 wins.
 *
 * Reported terms and committed entries never expire, because they block no legitimate candidate. The end of a voter's
 * log counts only for a limited time, in which that voter can win. Otherwise its failure would block all other
 * candidates.
 *
 * The price is that an election may wait for this time. The floor cannot protect a write that no reachable member has.
 */
import type { MemberId, Term } from "@quorate/base";
import type { EntryPosition, Floor } from "@quorate/datadir";
import type { Handshake } from "../../peer-rpc/handshake.ts";
import { endsBefore } from "../handshake/divergence.ts";

/** Returns a floor with the higher term and the later log position of `a` and `b`. */
export const higherFloor = (a: Floor, b: Floor): Floor => ({
  term: Math.max(a.term, b.term),
  log: endsBefore(a.log, b.log) ? b.log : a.log,
});

/** No cluster reaches this term. A floor above it is refused, because the next elections could overflow the term. */
export const floorTermMax: Term = 2 ** 52;

export const noFloor: Floor = { term: 0, log: { term: 0, index: 0 } };

export class VoteFloor {
  #lasting: Floor;
  readonly #logs: Map<MemberId, { readonly log: EntryPosition; readonly untilMs: number }> = new Map();

  constructor(stored: Floor | undefined) {
    this.#lasting = stored ?? noFloor;
  }

  get term(): Term {
    return this.#lasting.term;
  }

  raise(floor: Floor): void {
    this.#lasting = higherFloor(this.#lasting, floor);
  }

  /** Raises the floor by the first report of a peer. @param untilMs until when the end of the peer's log counts. */
  onReport(handshake: Handshake, untilMs: number): void {
    this.raise({ term: handshake.term, log: { term: handshake.commitTerm, index: handshake.commit } });
    if (handshake.voters.includes(handshake.id)) this.#logs.set(handshake.id, { log: handshake.reach, untilMs });
  }

  /** Called when the process of a member has ended. */
  onGone(id: MemberId): void {
    this.#logs.delete(id);
  }

  /** Called when this member has a leader. */
  onLeader(): void {
    this.#logs.clear();
  }

  /** Tells whether this member may vote for a log that ends at `log`, as far as logs are concerned. */
  allowsLog(log: EntryPosition, nowMs: number): boolean {
    if (endsBefore(log, this.#lasting.log)) return false;
    return [...this.#logs.values()].every((known) => nowMs >= known.untilMs || !endsBefore(log, known.log));
  }
}
