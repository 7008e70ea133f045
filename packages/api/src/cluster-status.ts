/** The parts of `ClusterStatusResponse` that servers and clients compute alike. */
import type { MemberId } from "@quorate/base";
import type { ClusterStatusResponse, MemberHealth } from "./gen/quorate.gen.ts";
import { isLopsided, quorumOf, toleranceOf, type Voter, zoneSizes } from "./tolerance.ts";

export type MemberRole = "voter" | "pending-voter" | "learner";
export type MemberState = "healthy" | "catching-up" | "unstarted" | "unreachable" | "crash-looping" | "fenced";

/**
 * Counts the voters, and computes what the cluster can lose.
 *
 * @param hasQuorum voters that catch up can complete a quorum, so the states alone do not tell this.
 * @param outgoing the old half of a joint configuration.
 */
export function countVoters(
  members: readonly MemberHealth[],
  hasQuorum: boolean,
  outgoing: readonly MemberId[] = [],
): Pick<ClusterStatusResponse, "hasQuorum" | "voters" | "quorum" | "canLose"> {
  const toVoter = ({ zone, state }: MemberHealth): Voter => ({ zone, isHealthy: hasQuorum && state === "healthy" });
  const voters = members.filter(({ role }) => role === "voter").map(toVoter);
  const old = members.filter(({ id }) => outgoing.includes(id)).map(toVoter);
  return { hasQuorum, voters: voters.length, quorum: quorumOf(voters.length), canLose: toleranceOf([voters, old]) };
}

/** A weakness of the configuration that exists also while all voters are healthy. */
export interface LayoutWarning {
  readonly problem: string;
  readonly advice: string;
}

export function layoutWarnings(members: readonly Pick<MemberHealth, "role" | "zone">[]): LayoutWarning[] {
  const voters = members.filter(({ role }) => role === "voter");
  const count = voters.length;
  const warnings: LayoutWarning[] = [];
  if (count > 0 && count % 2 === 0) {
    const advice = `${count} voters survive no more failures than ${count - 1}. Add or remove one voter.`;
    warnings.push({ problem: "the cluster has an even number of voters", advice });
  }
  const [largest] = zoneSizes(voters);
  if (largest !== undefined && isLopsided(voters)) {
    const effect = count - largest.voters < quorumOf(count) ? ", so its failure stops the cluster" : "";
    const fact = `Zone ${JSON.stringify(largest.zone)} has ${largest.voters} of ${count} voters${effect}.`;
    const advice = `${fact} Spread the voters evenly over at least three zones.`;
    warnings.push({ problem: "the voters are lopsided across zones", advice });
  }
  return warnings;
}
