/** I22: no member is fenced or stopped by mistake. */
import { noMember } from "@quorate/base";
import type { Member } from "@quorate/member";
import { check } from "../invariants/violation.ts";
import type { SimNode } from "../machine/node.ts";
import type { Network } from "../network/network.ts";
import { type DataFacts, isLaterDisk } from "./data-facts.ts";
import { areOneTimeline } from "./timeline-tree.ts";

/** No handshake or message travels longer. */
const travelMaxUs = 12_000_000;

/** Returns the machines that have had a directory of another timeline while this member could hear of it. */
function conflictingPeersOf(node: SimNode, nodes: readonly SimNode[]): SimNode[] {
  const isConflicting = ({ owner, last, applied }: DataFacts): boolean =>
    owner !== undefined &&
    (owner.clusterId !== node.data.owner?.clusterId ||
      !areOneTimeline(applied, node.data.applied) ||
      // Raft would repair such logs, but after a loss two leaders may have written them in one term.
      (last?.origin.lossReason !== undefined && !areOneTimeline(last, node.data.last)) ||
      (last?.origin.lossReason !== undefined && !last.contains(node.data.applied ?? last)));
  return nodes.filter(
    ({ data, formerData }) =>
      isConflicting(data) ||
      formerData.some((former) => former.untilUs > node.bootUs - travelMaxUs && isConflicting(former.data)),
  );
}

/** Whether another cluster has run a member with its name and URL, but another ID, and it has no writes or is alone. */
function isClaimedByName({ clusterId, stateMachine, options }: Member, { member: peer }: SimNode): boolean {
  if (peer === undefined || peer.clusterId === clusterId) return false;
  const voters = stateMachine.membership.list().filter(({ isLearner }) => !isLearner);
  if (stateMachine.store.revision > 1 && voters.length > 1) return false;
  const started = peer.stateMachine.membership.list().filter(({ clientUrls }) => clientUrls.length > 0);
  return started.some(
    ({ id, name, peerUrls }) =>
      stateMachine.membership.get(id) === undefined &&
      name === options.name &&
      peerUrls.some((url) => options.advertisePeerUrls.includes(url)),
  );
}

/** Whether the timeline was forced, or restored and written to. The log of a restored one begins after its root. */
function ranksHigh({ last, applied }: DataFacts): boolean {
  if (last === undefined) return false;
  const { wasForced, root } = last.origin;
  return wasForced || (root.index > 0 && (applied?.revision ?? 0) > (root.revision ?? Number.POSITIVE_INFINITY));
}

const hasWrites = ({ applied }: DataFacts): boolean => (applied?.revision ?? 1) > 1;

/** Whether `peer` has writes and lists one of its members, and no directory of its own cluster has applied a write. */
function losesToWrites({ clusterId, stateMachine }: Member, peer: SimNode, nodes: readonly SimNode[]): boolean {
  if (nodes.some(({ data }) => data.owner?.clusterId === clusterId && hasWrites(data))) return false;
  const listed = peer.member?.stateMachine.membership.list() ?? [];
  return hasWrites(peer.data) && listed.some(({ id }) => stateMachine.membership.get(id) !== undefined);
}

/** Whether faults have given the member a reason to stay out of its cluster. */
function mayStayOut(node: SimNode, member: Member, nodes: readonly SimNode[], network: Network): boolean {
  const { data } = node;
  if (data.hasStayedOut || isLaterDisk(data)) return true;
  if (data.last?.origin.wasForced === true && data.forcedOut.length === 0) return true;
  if (nodes.some((other) => other.data.forcedOut.includes(member.id))) return true;
  const conflictingPeers = conflictingPeersOf(node, nodes);
  if (conflictingPeers.length === 0)
    return data.rollback !== undefined && node.formerData.some((old) => isLaterDisk(old.data));
  if (data.owner?.isFirstOfId !== true || data.last?.origin.lossReason !== undefined) return true;
  if (conflictingPeers.some((peer) => isClaimedByName(member, peer) || losesToWrites(member, peer, nodes))) return true;
  const voters = member.stateMachine.membership.list().filter(({ isLearner }) => !isLearner);
  const isVoter = (peer: SimNode): boolean => voters.some(({ id }) => id === peer.data.owner?.id);
  if (conflictingPeers.some((peer) => isVoter(peer) && ranksHigh(peer.data))) return true;
  const listsIt = (peer: SimNode): boolean => peer.member?.stateMachine.membership.get(member.id) !== undefined;
  const isSoleVoter = voters.length === 1 && voters[0]?.id === member.id;
  if (isSoleVoter && !ranksHigh(data) && conflictingPeers.some((peer) => listsIt(peer) && ranksHigh(peer.data)))
    return true;
  const lost = voters.filter(({ id, peerUrls }) =>
    conflictingPeers.some((peer) => peer.data.owner?.id === id || network.hostAt(peerUrls) === peer),
  );
  // A member that has no entry of a leader yet can take any cluster with its ID for its own.
  return lost.length > voters.length / 2 || (data.applied?.term ?? 0) <= 1;
}

/** Whether another copy of the directory has run, and the cluster lists the member at URLs that this one does not know. */
function hasMoved({ data, formerData }: SimNode, member: Member, nodes: readonly SimNode[]): boolean {
  const hasSuccessor = formerData.some(
    ({ data: { owner, rollback, isNewCopy } }) => owner === data.owner && rollback !== undefined && !isNewCopy,
  );
  const urlsAt = (one: Member | undefined): readonly string[] =>
    one?.clusterId === member.clusterId ? (one.stateMachine.membership.get(member.id)?.peerUrls ?? []) : [];
  const known = new Set([...member.options.advertisePeerUrls, ...urlsAt(member)]);
  return hasSuccessor && nodes.some((other) => urlsAt(other.member).some((url) => !known.has(url)));
}

/** Whether it runs an older copy in which it is the only voter, and its cluster has removed it since. */
function wasRemovedSince(
  { data }: SimNode,
  { id, clusterId, stateMachine }: Member,
  nodes: readonly SimNode[],
): boolean {
  const isAlone = stateMachine.membership.list().every((one) => one.id === id || one.isLearner);
  const knowsRemoval = ({ member }: SimNode): boolean =>
    member?.clusterId === clusterId && member.stateMachine.membership.isRemoved(id);
  return data.rollback !== undefined && isAlone && nodes.some(knowsRemoval);
}

/** Whether it has no leader, and most of its voters have run with its backup and were then restored from it again. */
function isOutnumberedByRestores(
  { data }: SimNode,
  { lead, stateMachine }: Member,
  nodes: readonly SimNode[],
): boolean {
  const origin = data.last?.origin;
  if (lead !== noMember || origin === undefined || origin.root.index === 0) return false;
  const restored = nodes.filter((other) => isLaterDisk(other.data) && other.data.applied === origin.root);
  const { voters } = stateMachine.membership.confState();
  return voters.filter((id) => restored.some((other) => other.data.owner?.id === id)).length > voters.length / 2;
}

/** A member has stopped because of another disk or timeline. */
export function checkStop(node: SimNode, member: Member, nodes: readonly SimNode[], network: Network): void {
  node.data.isTakenForMoved = hasMoved(node, member, nodes);
  const hasReason =
    node.data.isTakenForMoved ||
    wasRemovedSince(node, member, nodes) ||
    isOutnumberedByRestores(node, member, nodes) ||
    mayStayOut(node, member, nodes, network);
  check(hasReason, "I22", () => `${node.name} stops, although it has its own disk and no timeline outweighs its own`);
  node.data.hasStayedOut = true;
}

/** `--rejoin` discards a directory. */
export function checkDiscard({ name, data }: SimNode): void {
  check(!hasWrites(data), "I22", () => `${name} discards a directory with writes of clients`);
}

/** A member starts. A copy must wait until it is safe, unless the operator forces it. */
export function checkStart({ name, data }: SimNode, member: Member): void {
  const mustWait = data.isNewCopy && data.last?.origin.wasForced !== true;
  data.isNewCopy = false;
  check(!mustWait || member.identity.fence !== undefined, "I22", () => `${name} is a copy, and starts without a fence`);
}

/** A member says that it is fenced. */
export function checkFence(node: SimNode, member: Member, nodes: readonly SimNode[], network: Network): void {
  if (node.data.rollback !== undefined || node.data.hasStayedOut) return;
  const hasReason = mayStayOut(node, member, nodes, network);
  check(
    hasReason,
    "I22",
    () => `${node.name} is fenced, although it has all its data: ${member.identity.fence?.reason}`,
  );
  node.data.hasStayedOut = true;
}
