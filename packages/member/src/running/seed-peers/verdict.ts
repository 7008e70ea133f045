/** Decides what a running member with `quorate start` learns from a contact that is of no other side. */
import type { Handshake } from "../../asking/handshake.ts";
import type { MemberReport } from "../../asking/reports.ts";
import { conflictOf } from "../handshake/conflict.ts";

export interface SeedPeerFacts {
  readonly own: Handshake;
  readonly hasLeader: boolean;
  readonly contact: Pick<MemberReport, "handshake" | "isConfirmed" | "members">;
  /** The own history has removed the contact. */
  readonly hasRemovedIt: boolean;
}

/**
 * - `greet`: the contact has this member in its list, so their cards decide the rest.
 * - `ended`: the cluster has gone on without this member.
 * - `twin`: the contact runs as this member, and the cluster uses that process, or only this one is fenced, or
 *   both lead and this one yields.
 * - `warn`: a second cluster serves, and only an operator can choose.
 */
export type SeedPeerVerdict = "none" | "greet" | "ended" | "twin" | "warn";

const lists = ({ branch }: Handshake, { peerUrls }: Handshake): boolean =>
  peerUrls.some((url) => branch.seedPeers?.includes(url));

/** Each copy of an only voter can elect itself. None yields to one that is not in its own `--peers`. */
function yieldsTo(own: Handshake, twin: Handshake): boolean {
  if (own.lead !== own.id || twin.lead !== twin.id || !lists(own, twin)) return false;
  const ahead = twin.revision - own.revision;
  return ahead > 0 || (ahead === 0 && (!lists(twin, own) || twin.peerUrls.join() < own.peerUrls.join()));
}

export function decideOnSeedPeer({ own, hasLeader, contact, hasRemovedIt }: SeedPeerFacts): SeedPeerVerdict {
  const { handshake, isConfirmed, members } = contact;
  if (handshake.clusterId !== own.clusterId) return isConfirmed ? "warn" : "none";
  const isPreferred =
    (isConfirmed && (!hasLeader || yieldsTo(own, handshake))) ||
    (own.fence !== undefined && handshake.fence === undefined);
  if (handshake.id === own.id) return handshake.runId !== own.runId && isPreferred ? "twin" : "none";
  if (members.some(({ id }) => id === own.id)) return "greet";
  if (!isConfirmed) return "none";
  if (hasRemovedIt || conflictOf(own, handshake) !== undefined) return "warn";
  return hasLeader ? "none" : "ended";
}
