import type { Member } from "@quorate/member";
import { isLaterDisk } from "../histories/data-facts.ts";
import type { SimNode } from "../machine/node.ts";
import type { World } from "../world.ts";

/**
 * Returns why the first cluster must elect a leader without `--force-new-cluster`, now that all faults have ended.
 * Undefined if disasters have taken its quorum.
 */
export function whyLeaderIsDue(world: World): string | undefined {
  const { histories, nodes, plan } = world;
  const [origin] = histories.origins.values();
  if (origin === undefined || origin.lossReason !== undefined) return undefined;
  const hasAllData = ({ formerData, data, mayForget, isRetired }: SimNode): boolean =>
    formerData.length === 0 && !data.isDamaged && !mayForget && !isRetired;
  // Only an immediate addition may make a member that does not exist a voter.
  if (nodes.every(hasAllData) && plan.memberAddPolicy === "learner-first") {
    return "no disk has lost data, and the cluster has judged all changes of members";
  }
  const present = nodes.filter(({ data, isUp, hasConflict }) => {
    return (isUp || hasConflict) && data.last?.origin === origin && !isLaterDisk(data);
  });
  const holder = present.find(({ data, member }) => member?.isLearner === false && data.last?.contains(origin.applied));
  if (holder?.member === undefined) return undefined;
  const { voters } = holder.member.raftStatus().config;
  // Members that lag behind have other lists, and each of them must find a quorum.
  const hasQuorum = (member: Member): boolean => {
    const listed = member.machine.membership.list().filter(({ isLearner }) => !isLearner);
    const found = present.filter((node) =>
      listed.some(({ id, peerUrls }) => id === node.data.owner?.id && world.network.hostAt(peerUrls) === node),
    );
    const intact = found.filter(({ data }) => data.rollback === undefined);
    // A copy may wait for all other voters.
    return intact.length > listed.length / 2 || found.length === listed.length;
  };
  const members = present.flatMap(({ member }) => (member !== undefined && voters.includes(member.id) ? [member] : []));
  return members.length > 0 && members.every(hasQuorum) ? "a quorum of the voters has its data" : undefined;
}
