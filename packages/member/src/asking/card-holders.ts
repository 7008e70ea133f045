/** Turns what running members tell each other into the facts for `remedyFor`. */
import { type Holder, isCopyReason } from "@quorate/api";
import { type Card, isEmpty } from "./card.ts";

export interface CardHolder extends Holder {
  readonly card: Card;
}

/** @param history 0 for this member, and for those that are in no conflict with it. */
export function cardHolder(card: Card, history: number): CardHolder {
  const { id, fence, voters, laterVoters } = card;
  const ofFence = fence === undefined ? "intact" : isCopyReason(fence) ? "copy" : "replaced";
  return {
    card,
    id,
    history,
    condition: isEmpty(card) ? "empty" : ofFence,
    last: { term: card.lastTerm, index: card.lastIndex },
    commit: card.commit,
    floor: card.reach,
    hasWrites: card.hasWrites,
    voters: voters.join() === laterVoters.join() ? [voters] : [laterVoters, voters],
    learners: laterVoters.includes(id) ? [] : [id],
  };
}
