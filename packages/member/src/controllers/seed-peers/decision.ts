/** Decides what a running member with `quorate start` learns from a seed peer that is of no other branch. */
import type { Handshake } from "../../peer-rpc/handshake.ts";
import type { MemberReport } from "../../peer-rpc/reports.ts";
import { conflictOf } from "../../identity/handshake/conflict.ts";

export interface SeedPeerFacts {
  readonly own: Handshake;
  readonly hasLeader: boolean;
  readonly seedPeer: Pick<MemberReport, "handshake" | "isConfirmed" | "members">;
  /** This member's timeline has removed the seed peer. */
  readonly hasRemovedIt: boolean;
}

/**
 * - `greet`: the seed peer has this member in its list, so their handshakes decide the rest.
 * - `ended`: the cluster has gone on without this member.
 * - `twin`: the seed peer runs as this member, and the cluster uses that process, or only this one is fenced, or
 *   both lead and this one yields.
 * - `warn`: a second cluster serves, and only an operator can choose.
 */
export type SeedPeerDecision = "none" | "greet" | "ended" | "twin" | "warn";

const lists = ({ branch }: Handshake, { peerUrls }: Handshake): boolean =>
  peerUrls.some((url) => branch.seedPeers?.includes(url));

/**
 * Tells whether this process must stop for another one that leads under the same ID, as two copies of an only voter
 * can. A process yields only to one in its own `--peers`.
 */
function yieldsTo(own: Handshake, twin: Handshake): boolean {
  if (own.lead !== own.id || twin.lead !== twin.id || !lists(own, twin)) return false;
  const ahead = twin.revision - own.revision;
  return ahead > 0 || (ahead === 0 && (!lists(twin, own) || twin.peerUrls.join() < own.peerUrls.join()));
}

export function decideOnSeedPeer({ own, hasLeader, seedPeer, hasRemovedIt }: SeedPeerFacts): SeedPeerDecision {
  const { handshake, isConfirmed, members } = seedPeer;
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
