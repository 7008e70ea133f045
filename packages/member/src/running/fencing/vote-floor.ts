import type { MemberId, Term } from "@quorate/base";
import type { Floor, EntryPosition } from "../../data-dir/identity-file.ts";
import type { Handshake } from "../../asking/handshake.ts";
import { endsBefore } from "../handshake/divergence.ts";

/** Returns the floor that satisfies both. */
export const higherFloor = (a: Floor, b: Floor): Floor => ({
  term: Math.max(a.term, b.term),
  log: endsBefore(a.log, b.log) ? b.log : a.log,
});

/** No cluster reaches this term. A floor above it is refused, because the next elections could overflow the term. */
export const floorTermMax: Term = 2 ** 52;

export const noFloor: Floor = { term: 0, log: { term: 0, index: 0 } };

/**
 * The votes that a member does not give after its start. Its disk may have been rolled back without a trace, so it gives
 * no vote that contradicts what the other members report.
 *
 * Their terms and committed entries count for ever: that never keeps a legitimate candidate from winning. The end of a
 * voter's log counts only for a while, in which this voter can win itself. Otherwise its death would block the others.
 */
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

  /** Takes the first handshake of a member. @param untilMs how long the end of its log counts. */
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
