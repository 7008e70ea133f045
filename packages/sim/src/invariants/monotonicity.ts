import { hexId, type LogIndex, type MemberId, noMember, type Term } from "@quorate/base";
import type { HardState } from "@quorate/raft";
import { check } from "./violation.ts";

/**
 * I6: a leader never replaces its own entries. Term, commit index and applied index never decrease. A member votes once
 * in a term, also across restarts.
 */
export class Monotonicity {
  readonly #votes: Map<string, MemberId> = new Map();

  /** A member writes its hard state. */
  onHardState(name: string, state: HardState, before: HardState): void {
    check(state.term >= before.term, "I6", () => `${name} falls from term ${before.term} to ${state.term}`);
    check(state.commit >= before.commit, "I6", () => `${name} falls from commit ${before.commit} to ${state.commit}`);
  }

  /** A vote has become durable or was sent. */
  onVote(name: string, id: MemberId, term: Term, vote: MemberId): void {
    const key = `${hexId(id)} ${term}`;
    const known = this.#votes.get(key);
    if (known === undefined) this.#votes.set(key, vote);
    else check(known === vote, "I6", () => `${name} votes for ${hexId(known)} and for ${hexId(vote)} in term ${term}`);
  }

  /** A fault has taken the votes from the member's disk. I1 checks that a second vote elects no second leader. */
  forget(id: MemberId): void {
    const prefix = `${hexId(id)} `;
    for (const key of [...this.#votes.keys()]) if (key.startsWith(prefix)) this.#votes.delete(key);
  }

  /** A member replaces its entries from `index` on. */
  onTruncate(name: string, leads: boolean, index: LogIndex): void {
    check(!leads, "I6", () => `${name} leads and replaces its own entry ${index}`);
  }

  onProgress(name: string, what: string, before: number, now: number): void {
    check(now >= before, "I6", () => `${name} falls from ${what} ${before} to ${now}`);
  }

  /** A process has started and read its disk. */
  onBoot(name: string, durable: HardState, found: HardState): void {
    check(
      found.term >= durable.term,
      "I6",
      () => `${name} starts in term ${found.term}, though term ${durable.term} was durable`,
    );
    check(
      found.term > durable.term || durable.vote === noMember || found.vote === durable.vote,
      "I6",
      () => `${name} starts without its durable vote for ${hexId(durable.vote)} in term ${durable.term}`,
    );
  }
}
