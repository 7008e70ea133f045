import type { MemberId } from "@quorate/base";
import type { Member } from "@quorate/member";
import { ConfChangeType, decodeConfChange, decodeConfChangeV2, EntryType } from "@quorate/raft";
import { isChange } from "../invariants/global-log.ts";
import { type DataFacts, isLaterDisk } from "../timelines/data-facts.ts";
import { isBehind } from "../timelines/timeline-tree.ts";
import type { SimNode } from "../machine/node.ts";
import type { World } from "../world.ts";

/** Whether a copy awaits an entry that a member has reported, and that a later fault has taken from each disk. */
function awaitsDiscardedEntry({ member }: SimNode, nodes: readonly SimNode[]): boolean {
  const awaited = member?.storage.identity.record.floor?.log;
  if (awaited === undefined) return false;
  const hasIt = ({ data: { last } }: { readonly data: DataFacts }): boolean =>
    last !== undefined && !isBehind(last, awaited);
  return !nodes.some(hasIt) && nodes.some(({ formerData }) => formerData.some(hasIt));
}

/** Returns the members that get a vote by the entries that a machine has written and not applied. */
function unappliedVoters({ log, member }: SimNode): MemberId[] {
  const ids: MemberId[] = [];
  for (let index = (member?.applied ?? log.last) + 1; index <= log.last; index++) {
    const entry = log.entryAt(index);
    if (entry === undefined || !isChange(entry)) continue;
    const changes =
      entry.type === EntryType.confChange ? [decodeConfChange(entry.data)] : decodeConfChangeV2(entry.data).changes;
    for (const { type, nodeId } of changes) if (type === ConfChangeType.addNode) ids.push(nodeId);
  }
  return ids;
}

/**
 * Whether a fenced copy must wait for an absent voter that only the newest log names. The original of the copy may have
 * committed that addition, and then further writes together with the new voter.
 */
function awaitsAddedVoter(present: readonly SimNode[]): boolean {
  const isFencedCopy = ({ data, member }: SimNode): boolean =>
    data.rollback !== undefined && member?.identity.fence !== undefined;
  const ends = present.flatMap(({ data }) => data.last ?? []);
  const newest = present.filter(({ data: { last } }) => last !== undefined && !ends.some((end) => isBehind(last, end)));
  const isAbsent = (id: MemberId): boolean => !present.some(({ data }) => data.owner?.id === id);
  return present.some(isFencedCopy) && newest.flatMap(unappliedVoters).some(isAbsent);
}

/**
 * Returns why the first cluster must elect a leader without `--force-new-cluster`, now that all faults have ended.
 * Undefined if disasters have taken its quorum.
 */
export function whyLeaderIsDue(world: World): string | undefined {
  const { timelines, nodes, plan } = world;
  const [origin] = timelines.origins.values();
  if (origin === undefined || origin.lossReason !== undefined) return undefined;
  const hasAllData = ({ formerData, data, mayForget, isRetired }: SimNode): boolean =>
    formerData.length === 0 && !data.isDamaged && !mayForget && !isRetired;
  // Only an immediate addition may make a member that does not exist a voter.
  if (nodes.every(hasAllData) && plan.memberAddPolicy === "learner-first") {
    return "no disk has lost data, and the cluster has judged all changes of members";
  }
  const present = nodes.filter(({ data, isUp, hasConflict }) => {
    return (isUp || hasConflict) && data.last?.origin === origin && !isLaterDisk(data) && !data.isTakenForMoved;
  });
  const isVoter = ({ id, stateMachine }: Member): boolean => stateMachine.membership.get(id)?.isLearner === false;
  const holder = present.find(({ data, member }) => member && isVoter(member) && data.last?.contains(origin.applied));
  if (holder?.member === undefined || present.some((node) => awaitsDiscardedEntry(node, nodes))) return undefined;
  const { config } = holder.member.raftStatus();
  const voters = [...config.voters, ...config.votersOutgoing];
  // Members that lag behind have other lists, and each of them must find a quorum.
  const hasQuorum = ({ stateMachine: { membership } }: Member): boolean => {
    const listed = membership.list().filter(({ isLearner }) => !isLearner);
    const found = listed.flatMap(({ id, peerUrls }) => {
      const node = present.find((one) => id === one.data.owner?.id && world.network.hostAt(peerUrls) === one);
      return node === undefined ? [] : { id, isIntact: node.data.rollback === undefined };
    });
    const { voters: incoming, votersOutgoing } = membership.confState();
    const isSound = (half: readonly MemberId[]): boolean =>
      half.length === 0 || found.filter(({ id, isIntact }) => isIntact && half.includes(id)).length > half.length / 2;
    if (listed.length > 0 && isSound(incoming) && isSound(votersOutgoing)) return true;
    // A copy may wait for all other voters.
    return found.length === listed.length && !awaitsAddedVoter(present);
  };
  const members = present.flatMap(({ member }) => (member !== undefined && voters.includes(member.id) ? [member] : []));
  return members.length > 0 && members.every(hasQuorum) ? "a quorum of the voters has its data" : undefined;
}
