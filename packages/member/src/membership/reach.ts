import type { MemberId } from "@quorate/base";
import type { MemberContext } from "../context.ts";

/** Why this member cannot count on another one, or on itself. */
export type Absence =
  | { readonly id: MemberId; readonly state: "unstarted" | "unreachable" }
  | { readonly id: MemberId; readonly state: "fenced"; readonly reason: string };

/** The voters, from the point of view of one member. */
export interface VoterReach {
  readonly voters: number;
  readonly quorum: number;
  readonly missing: readonly Absence[];
}

/** Tells which members are missing, for explanations. It sends no message, so it can answer each refused request. */
export class Reach {
  readonly #context: MemberContext;

  constructor(context: MemberContext) {
    this.#context = context;
  }

  ofVoters(): VoterReach {
    const voters = this.#context.membership.list().filter(({ isLearner }) => !isLearner);
    const missing = voters.flatMap(({ id }) => this.absenceOf(id) ?? []);
    return { voters: voters.length, quorum: Math.floor(voters.length / 2) + 1, missing };
  }

  /** Returns undefined if the member is there. */
  absenceOf(id: MemberId): Absence | undefined {
    const { link, localId, membership } = this.#context;
    if (id === localId || link.activeSince(id) > 0) return undefined;
    return { id, state: membership.get(id)?.name === "" ? "unstarted" : "unreachable" };
  }
}
