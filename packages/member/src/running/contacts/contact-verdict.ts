/** Decides what a running member with `quorate start` learns from the report of a contact. */
import type { Card } from "../../asking/card.ts";
import { conflictOf } from "../identity/conflict.ts";
import { hasGivenUp, isOutranked } from "../identity/giving-way.ts";
import type { MemberReport } from "../../asking/reports.ts";

export interface ContactFacts {
  readonly own: Card;
  readonly hasLeader: boolean;
  readonly contact: Pick<MemberReport, "card" | "isConfirmed" | "members">;
  /** The own history has removed the contact. */
  readonly hasRemovedIt: boolean;
}

/**
 * - `greet`: the contact has this member in its list, so their cards decide the rest.
 * - `ended`: the cluster has gone on without this member.
 * - `twin`: the contact runs as this member, and the cluster uses that process, or only this one is fenced.
 * - `warn`: a second cluster serves, and only an operator can choose.
 */
export type ContactVerdict = "none" | "greet" | "ended" | "twin" | "warn";

export function decideOnContact({ own, hasLeader, contact, hasRemovedIt }: ContactFacts): ContactVerdict {
  const { card, isConfirmed, members } = contact;
  if (card.clusterId !== own.clusterId) return isConfirmed ? "warn" : "none";
  const isPreferred = (isConfirmed && !hasLeader) || (own.fence !== undefined && card.fence === undefined);
  if (card.id === own.id) return card.badge !== own.badge && isPreferred ? "twin" : "none";
  if (members.some(({ id }) => id === own.id)) return "greet";
  if (!isConfirmed) return "none";
  const conflict = conflictOf(own, card);
  // After two recoveries, the later one has the higher revision.
  if (conflict !== undefined && hasGivenUp({ card, conflict }))
    return isOutranked(own, { card, conflict }) ? "ended" : "warn";
  if (hasRemovedIt || conflict !== undefined) return "warn";
  return hasLeader ? "none" : "ended";
}
