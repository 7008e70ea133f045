import type { SimNode } from "../machine/node.ts";
import type { Link } from "../network/link.ts";
import type { Network } from "../network/network.ts";
import { EventKind } from "../time/scheduler.ts";
import { type DataFacts, isLaterDisk } from "./data-facts.ts";
import { areOneTimeline } from "./timeline-tree.ts";

/** No fault of a link is shorter. */
export const sampleUs = 100_000;
/** Two members have met when they could reach each other for this time. */
export const meetingUs = 3_000_000;

/** A member remembers only the disks from which it takes messages. */
function mayTrust(a: DataFacts, b: DataFacts): boolean {
  const isAccepted = (data: DataFacts): boolean => !isLaterDisk(data) || (data.applied?.term ?? 0) > 1;
  return isAccepted(a) && isAccepted(b) && areOneTimeline(a.applied, b.applied);
}

/** Finds out which members can reach each other, from the faults alone. It does not look at what members do. */
export class Reachability {
  readonly #network: Network;
  readonly #nodes: readonly SimNode[];
  readonly #turnUs: number;
  /** When a fault was last seen. */
  readonly #faultUs: Map<SimNode | Link, number> = new Map();

  /** @param turnUs duration of a turn on a machine that is not slowed down. */
  constructor(network: Network, nodes: readonly SimNode[], turnUs: number) {
    this.#network = network;
    this.#nodes = nodes;
    this.#turnUs = turnUs;
  }

  /** @param onMeeting called again and again for two members that have reached each other's machines for a while. */
  start(onMeeting: (node: SimNode, other: SimNode) => void): void {
    this.#network.scheduler.after(sampleUs, EventKind.script, undefined, () => {
      this.#sample(onMeeting);
      this.start(onMeeting);
    });
  }

  #sample(onMeeting: (node: SimNode, other: SimNode) => void): void {
    const sinceUs = this.#network.scheduler.nowUs - meetingUs;
    const running = this.#nodes.filter(({ isAlive }) => isAlive);
    for (const node of running) {
      for (const other of running) {
        if (other === node || !this.#isCalmSince(node, other, sinceUs) || node.listeningUs > sinceUs) continue;
        onMeeting(node, other);
        const { owner } = other.data;
        if (owner === undefined || node.data.met.has(owner.key) || !mayTrust(node.data, other.data)) continue;
        if (this.#lists(node, other) && this.#lists(other, node)) node.data.met.set(owner.key, owner.disk);
      }
    }
  }

  /** Whether `other` has run and has been reachable for `node` without any fault from `sinceUs` until now. */
  reachesSince(node: SimNode, other: SimNode, sinceUs: number): boolean {
    return this.#isCalmSince(node, other, sinceUs) && this.#lists(node, other) && this.#lists(other, node);
  }

  /** A member that cannot write its disk learns nothing for good, so faults of disks count too. */
  #isCalmSince(node: SimNode, other: SimNode, sinceUs: number): boolean {
    const there = this.#linkFaultUs(this.#network.link(node, other));
    const back = this.#linkFaultUs(this.#network.link(other, node));
    const faultUs = Math.max(this.#nodeFaultUs(node), this.#nodeFaultUs(other), there, back);
    return faultUs + sampleUs <= sinceUs && other.listeningUs <= sinceUs;
  }

  /** Whether both run, and `node` has the member of `other` in its list, at a URL where that one listens. */
  #lists({ member }: SimNode, other: SimNode): boolean {
    if (member === undefined || other.member?.clusterId !== member.clusterId) return false;
    return this.#network.hostAt(member.stateMachine.membership.get(other.member.id)?.peerUrls ?? []) === other;
  }

  #nodeFaultUs(node: SimNode): number {
    const { nowUs } = this.#network.scheduler;
    const { disk, process, speed } = node;
    const { slowUs, syncFailures, room, readFailures } = disk.faults;
    const hasFault = slowUs > 0 || syncFailures > 0 || readFailures > 0 || room !== Number.POSITIVE_INFINITY;
    if (hasFault || speed.turnUs > this.#turnUs) this.#faultUs.set(node, nowUs);
    return Math.max(this.#faultUs.get(node) ?? 0, disk.syncsResumeUs, process?.resumeUs ?? 0);
  }

  #linkFaultUs(link: Link): number {
    const hasFault = link.cut || link.halfOpen || link.loss > 0 || link.delayUs > 0 || link.bytesPerMs > 0;
    if (hasFault) this.#faultUs.set(link, this.#network.scheduler.nowUs);
    return Math.max(this.#faultUs.get(link) ?? 0, link.repairedUs);
  }
}
