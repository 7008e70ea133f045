import { invariant, type MemberId } from "@quorate/base";
import { type ConfState, MessageType, RawNode } from "@quorate/raft";
import { lastIndexOf } from "./disk.ts";
import type { Group, Node } from "./node.ts";

interface Cluster extends Group {
  readonly nodes: readonly Node[];
  readonly leader: Node | undefined;
  node(id: MemberId): Node;
}

/** Members with the shortest timeouts split their votes very often. */
const electionsMax = 200;
const exchangesMax = 2000;

export const votesIn = ({ voters, votersOutgoing }: ConfState, id: MemberId): boolean =>
  voters.includes(id) || votersOutgoing.includes(id);

/** Ends all faults. Then a leader must commit a new entry, and all members must apply its whole log. */
export function heal(cluster: Cluster): void {
  const { nodes, judge } = cluster;
  for (const node of nodes) {
    node.offersSnapshots = true;
    // A leader of the library never sends acknowledged entries again.
    if (node.isLibrary && judge.counts["losses of durable entries"] > 0) node.restart(true);
    node.takeBatch();
    judge.observe(node.raw, node.isLibrary);
    // A real transport reports the end of each snapshot.
    if (node.raw.role === "leader") for (const { id } of nodes) node.raw.reportSnapshot(id, false);
  }
  if (converges(cluster)) return;
  // Without a leader, only Quorate's members tell each other that a membership change is committed.
  const isUnaware = ({ raw, log }: Node): boolean =>
    raw.commit < judge.confIndex && lastIndexOf(log) >= judge.confIndex;
  invariant(cluster.leader === undefined && nodes.some(isUnaware), "the members do not converge after the faults");
  judge.counts["elections that the library could not finish"] += 1;
  for (const node of nodes.filter(({ isLibrary }) => isLibrary)) {
    node.isLibrary = false;
    node.restart(true);
  }
  invariant(converges(cluster), "the members do not converge after the faults, even without the library");
}

function converges(cluster: Cluster): boolean {
  const { nodes, judge, config } = cluster;
  for (let tick = 1; tick <= electionsMax * config.electionTicks; tick++) {
    settle(cluster);
    const { leader } = cluster;
    if (leader !== undefined && isFollowed(cluster, leader)) {
      const last = lastIndexOf(leader.log);
      leader.raw.propose([Uint8Array.of(1)]);
      settle(cluster);
      if (lastIndexOf(leader.log) > last && isFollowed(cluster, leader) && !judge.confState.autoLeave) return true;
    }
    for (const node of nodes) {
      const isVoter = votesIn(judge.confState, node.id);
      const isMember = isVoter || judge.confState.learners.includes(node.id);
      // A removed member is shut down, unless the others need it for their election.
      if (isMember || leader === undefined || leader === node) node.raw.tick();
      if (!isVoter && node.raw.role === "leader" && tick % config.electionTicks === 0) node.restart(true);
    }
  }
  return false;
}

/** Tells whether all members have applied the whole log of the leader. */
function isFollowed({ nodes, judge }: Cluster, leader: Node): boolean {
  const last = lastIndexOf(leader.log);
  const members = nodes.filter(({ id }) => votesIn(judge.confState, id) || judge.confState.learners.includes(id));
  if (members.some(({ state, disk }) => state.metadata.index !== last || lastIndexOf(disk) !== last)) return false;
  for (const { raw } of members) if (raw instanceof RawNode) judge.checkConf(raw.status().config, judge.confState);
  return true;
}

/** Does all work and delivers all messages, while no time passes. */
function settle(cluster: Cluster): void {
  const { nodes, network, judge } = cluster;
  for (let exchanges = 0, isBusy = true; isBusy; exchanges++) {
    invariant(exchanges < exchangesMax, "the members exchange messages without an end");
    isBusy = false;
    for (const message of network.splice(0)) {
      const receiver = cluster.node(message.to);
      receiver.step(message);
      judge.observe(receiver.raw, receiver.isLibrary);
      if (message.type === MessageType.snap) cluster.node(message.from).raw.reportSnapshot(message.to, true);
    }
    for (const node of nodes) {
      if ([node.takeBatch(), node.finishAppend(), node.finishApply()].includes(true)) isBusy = true;
      judge.observe(node.raw, node.isLibrary);
    }
  }
}
