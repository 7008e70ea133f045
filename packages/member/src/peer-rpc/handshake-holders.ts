/** Turns what running members tell each other into the facts for `remedyFor`. */
import type { DataCopy } from "@quorate/api";
import { type Handshake, isEmpty } from "./handshake.ts";

export interface HandshakeHolder extends DataCopy {
  readonly handshake: Handshake;
}

/** @param timeline 0 for this member, and for those that are in no conflict with it. */
export function handshakeHolder(handshake: Handshake, timeline: number): HandshakeHolder {
  const { id, fenceKind, voters, laterVoters } = handshake;
  const ofFence = fenceKind === undefined ? "intact" : fenceKind === "copy" ? "copy" : "replaced";
  return {
    handshake,
    id,
    timeline,
    condition: isEmpty(handshake) ? "empty" : ofFence,
    last: { term: handshake.lastTerm, index: handshake.lastIndex },
    commit: handshake.commit,
    floor: handshake.reach,
    hasWrites: handshake.hasWrites,
    voters: voters.join() === laterVoters.join() ? [voters] : [laterVoters, voters],
    learners: laterVoters.includes(id) ? [] : [id],
  };
}
