/** The parts of `ClusterStatusResponse` that servers and clients compute alike. */
import type { ClusterStatusResponse, MemberHealth } from "./gen/quorate.gen.ts";
import { isLopsided, quorumOf, toleranceOf, type Voter, zoneSizes } from "./tolerance.ts";

export type MemberRole = "voter" | "pending-voter" | "learner";
export type MemberState =
  "healthy" | "catching-up" | "stalled" | "unstarted" | "unreachable" | "crash-looping" | "fenced";

/** Tables tell spares and standbys from other learners. */
export type ShownRole = MemberHealth["role"] | "spare" | "standby";

/** Returns the voters: one list, or the new and the old half of a joint configuration. */
export function halvesOf<Row extends { readonly role: ShownRole; readonly half: string }>(
  members: readonly Row[],
): Row[][] {
  const voters = members.filter(({ role }) => role === "voter");
  if (!voters.some(({ half }) => half === "incoming" || half === "outgoing")) return [voters];
  return [voters.filter(({ half }) => half !== "outgoing"), voters.filter(({ half }) => half !== "incoming")];
}

/**
 * Counts the voters, and computes what the cluster can lose.
 *
 * @param hasQuorum voters that catch up can complete a quorum, so the states alone do not tell this.
 */
export function countVoters(
  members: readonly MemberHealth[],
  hasQuorum: boolean,
): Pick<ClusterStatusResponse, "hasQuorum" | "voters" | "quorum" | "canLose"> {
  const toVoter = ({ id, cutFrom, zone, state }: MemberHealth): Voter => ({
    id,
    cutFrom,
    zone,
    isHealthy: hasQuorum && state === "healthy",
  });
  const sets = halvesOf(members).map((half) => half.map(toVoter));
  const voters = sets[0]?.length ?? 0;
  return { hasQuorum, voters, quorum: quorumOf(voters), canLose: toleranceOf(sets) };
}

/** A weakness of the configuration that exists also while all voters are healthy. */
export interface LayoutWarning {
  readonly code: "even-voters" | "lopsided-zones";
  readonly problem: string;
  readonly advice: string;
}

export function layoutWarnings(members: readonly Pick<MemberHealth, "role" | "zone" | "half">[]): LayoutWarning[] {
  const [voters = []] = halvesOf(members);
  const count = voters.length;
  const warnings: LayoutWarning[] = [];
  if (count > 0 && count % 2 === 0) {
    const advice = `${count} voters survive no more failures than ${count - 1}. Add or remove one voter.`;
    warnings.push({ code: "even-voters", problem: "the cluster has an even number of voters", advice });
  }
  const [largest] = zoneSizes(voters);
  if (largest !== undefined && isLopsided(voters)) {
    const effect = count - largest.voters < quorumOf(count) ? ", so its failure stops the cluster" : "";
    const fact = `Zone ${JSON.stringify(largest.zone)} has ${largest.voters} of ${count} voters${effect}.`;
    const advice = `${fact} Spread the voters evenly over at least three zones.`;
    warnings.push({ code: "lopsided-zones", problem: "the voters are lopsided across zones", advice });
  }
  return warnings;
}
