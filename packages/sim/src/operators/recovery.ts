import { isAddition, type MemberEdit, stateOfOperation } from "@quorate/api";
import { hexId, type MemberId } from "@quorate/base";
import type { Member } from "@quorate/member";
import type { MemberRecord } from "@quorate/state";
import { isLaterDisk, knowsAnotherDisk } from "../timelines/data-facts.ts";
import { areOneTimeline, isBehind } from "../timelines/timeline-tree.ts";
import { check } from "../invariants/violation.ts";
import type { SimNode } from "../machine/node.ts";
import { RandomStream } from "../time/random-stream.ts";
import { EventKind } from "../time/scheduler.ts";
import type { World } from "../world.ts";
import type { Operators } from "./operators.ts";
import { whyLeaderIsDue } from "./sound-quorum.ts";

const roundUs = 500_000;
/** The members have this time to meet before the operator acts, and before a missing leader counts as lost. */
const patienceUs = 6_000_000;
/** A member proposes a waiting change again within this time. */
const reproposalUs = 3_000_000;
const recoveryMaxUs = 60_000_000;
/** Elections without pre-votes can take this much longer (see `Healing`). */
const slowElectionsUs = 65_000_000;

/**
 * An operator who repairs the cluster after disasters, with the commands that the members advise.
 *
 * | situation | action |
 * | --- | --- |
 * | no leader, although a quorum has its data | none: this breaks G7 |
 * | no leader otherwise | stops all members, and starts the newest with `--force-new-cluster` |
 * | several clusters | keeps the largest, and turns off the machines that it does not list |
 * | a member with a lost disk or another timeline | moves its directory away and starts it with `--rejoin`, or `member remove` |
 * | a wrong URL | `member update`, or `member remove` if the member never started |
 * | a machine with `--rejoin` waits, because `--max-learners` is reached | `member promote` |
 *
 * The operator never touches a member that only has an older copy. It must catch up by itself.
 */
export class RecoveryOperator {
  readonly #world: World;
  readonly #operators: Operators;
  readonly #onDone: () => void;
  readonly #random: RandomStream;
  /** When each leader last answered a linearizable read. */
  readonly #servedUs: Map<Member, number> = new Map();
  /** Machines that were started with `--rejoin`, and the members that they stood for. */
  readonly #rejoining: Map<SimNode, MemberId> = new Map();
  /** Members that the operator has decided to remove. */
  readonly #unwanted: Set<MemberId> = new Set();
  /** Machines that were started with `--force-new-cluster`. A directory without a member refuses this. */
  readonly #forced: Set<SimNode> = new Set();
  #startedUs = 0;
  #leaderSeenUs = 0;
  #requestUntilUs = 0;
  /** When something was last found wrong. */
  #openUs = 0;

  constructor(world: World, operators: Operators, onDone: () => void) {
    this.#world = world;
    this.#operators = operators;
    this.#onDone = onDone;
    this.#random = new RandomStream(world.plan.seed, "recovery");
  }

  start(): void {
    const { scheduler, nodes, plan } = this.#world;
    const resumeUs = nodes.map(({ process, disk }) => Math.max(process?.resumeUs ?? 0, disk.syncsResumeUs));
    this.#startedUs = Math.max(scheduler.nowUs + 2 * plan.restartUs, ...resumeUs);
    this.#leaderSeenUs = this.#startedUs;
    this.#openUs = this.#startedUs;
    for (const node of nodes) Object.assign(node.nextStart, { forceNewCluster: false });
    this.#later();
  }

  #later(): void {
    const world = this.#world;
    world.scheduler.after(roundUs, EventKind.script, undefined, () => world.guard(() => this.#round()));
  }

  #round(): void {
    const { scheduler, plan } = this.#world;
    const elapsedUs = scheduler.nowUs - this.#startedUs;
    const [leader] = this.#servingLeaders();
    const mayAct = elapsedUs >= patienceUs;
    let open = ["no leader"];
    if (leader?.member === undefined) this.#withoutLeader();
    else {
      this.#leaderSeenUs = Math.max(this.#leaderSeenUs, scheduler.nowUs);
      open = this.#repair(leader, leader.member, mayAct);
    }
    if (open.length > 0) this.#openUs = scheduler.nowUs;
    const isQuiet = !this.#operators.hasOpenRequest || scheduler.nowUs - this.#openUs > reproposalUs;
    if (open.length === 0 && elapsedUs >= 0 && isQuiet) {
      this.#onDone();
      return;
    }
    const limitUs = recoveryMaxUs + (plan.preVote ? 0 : slowElectionsUs);
    check(elapsedUs < limitUs, "G7", () => `not repaired after ${limitUs / 1_000_000} s: ${open.join("; ")}`);
    this.#later();
  }

  /** Returns the leaders that have a quorum, the one with most members first. */
  #servingLeaders(): SimNode[] {
    const { scheduler, nodes } = this.#world;
    const serving = nodes.filter(({ member }) => {
      if (member?.isLeader !== true) return false;
      member.linearizable({ ready: () => void this.#servedUs.set(member, scheduler.nowUs), fail: () => undefined });
      return scheduler.nowUs - (this.#servedUs.get(member) ?? 0) <= 2 * roundUs;
    });
    const sizeOf = ({ member }: SimNode): number => member?.stateMachine.membership.list().length ?? 0;
    return serving.sort((a, b) => sizeOf(b) - sizeOf(a));
  }

  #withoutLeader(): void {
    const world = this.#world;
    const { mistypedUrls } = this.#operators;
    world.network.reachesCallers ||= world.runningMembers().some((member) => mistypedUrls.haveVotersChanged(member));
    const waitedUs = world.scheduler.nowUs - this.#leaderSeenUs;
    if (waitedUs < patienceUs) return;
    const reason = whyLeaderIsDue(world);
    if (reason === undefined) this.#force();
    else {
      const limitUs = 2 * patienceUs + (world.plan.preVote ? 0 : slowElectionsUs);
      check(waitedUs < limitUs, "G7", () => `there is no leader, although ${reason}`);
    }
  }

  /** Continues with the newest directory that has not refused this. Without one, begins with an empty store. */
  #force(): void {
    const world = this.#world;
    let newest: SimNode | undefined;
    for (const node of world.nodes) {
      const { last, owner } = node.data;
      if (node.isRetired || this.#forced.has(node) || last === undefined || owner === undefined) continue;
      if (newest?.data.last === undefined || isBehind(newest.data.last, last)) newest = node;
    }
    const chosen = newest ?? (world.nodes[0] as SimNode);
    for (const node of world.nodes) {
      node.keptDownUntilUs = Number.POSITIVE_INFINITY;
      node.kill();
    }
    this.#rejoining.clear();
    this.#unwanted.clear();
    if (newest === undefined) {
      world.note(`recovery: no directory is usable, and ${chosen.name} begins again`);
      chosen.wipe();
      const url = `http://${chosen.name}-again:2380`;
      world.network.hosts.set(url, chosen);
      chosen.initialCluster = { state: "new", cluster: new Map([[chosen.name, [url]]]) };
    } else {
      world.note(`recovery: --force-new-cluster on ${chosen.name}`);
      chosen.nextStart = { ...chosen.nextStart, forceNewCluster: true };
      this.#forced.add(chosen);
    }
    this.#boot(chosen);
    this.#leaderSeenUs = world.scheduler.nowUs;
    this.#startedUs = world.scheduler.nowUs - patienceUs;
  }

  #boot(node: SimNode): void {
    node.isRetired = false;
    node.keptDownUntilUs = 0;
    if (!node.isAlive) node.boot();
  }

  /** Returns what is still wrong. */
  #repair(leader: SimNode, member: Member, mayAct: boolean): string[] {
    const open: string[] = [];
    const listed = new Set<SimNode>();
    for (const record of member.stateMachine.membership.list()) {
      const own = this.#world.nodes.find((node) => this.#isDirectoryOf(node, record, leader));
      const node = own ?? this.#machineAt(record);
      if (node !== undefined) listed.add(node);
      const hasRightUrl = own !== undefined && this.#world.network.hostAt(record.peerUrls) === own;
      if (hasRightUrl && own.member?.lead === member.id && own.member.publisher.isPublished) continue;
      open.push(`${hexId(record.id)} at ${record.peerUrls.join()} (${node?.downReason ?? "runs"} ${node?.startError})`);
      if (!mayAct) continue;
      if (own === undefined) this.#replace(member, record, node);
      else if (hasRightUrl) this.#boot(own);
      else this.#correctUrl(member, record.id, own);
    }
    for (const node of this.#world.nodes) {
      if (listed.has(node) || node.isRetired) continue;
      const isAway = !node.isAlive && !this.#world.mayRestart(node);
      // An operation that fails removes its learners. One that has waited may remove a member that was just repaired.
      // Both stay out.
      const isOwn = (edit: MemberEdit): boolean =>
        edit.id === node.data.owner?.id || (isAddition(edit) && edit.id === this.#rejoining.get(node));
      const removes = (state: string, edit: MemberEdit): boolean =>
        member.stateMachine.membership.isRemoved(edit.id) &&
        (edit.action === "remove" || stateOfOperation({ state }) !== "succeeded");
      const isOut = member.operations.stored.some(({ state, plan }) =>
        plan?.edits.some((edit) => isOwn(edit) && removes(state, edit)),
      );
      if (isOut) this.#rejoining.delete(node);
      if (this.#rejoining.has(node)) {
        open.push(`${node.name} has not rejoined (${node.startError})`);
        this.#makeRoomForLearner(member);
      } else if (mayAct || isAway) this.#retire(node);
      else open.push(`${node.name} is no member`);
    }
    return open;
  }

  #correctUrl(member: Member, id: MemberId, { name, url }: SimNode): void {
    // A follower with a wrong URL of its leader gets the correction only by answering over the leader's own streams.
    this.#world.network.reachesCallers = true;
    this.#request(`update ${name} to ${url}`, () => member.changes.update(id, [url]));
  }

  #makeRoomForLearner({ changes, stateMachine: { membership } }: Member): void {
    const learners = membership.list().filter(({ isLearner }) => isLearner);
    if (learners.length < membership.learnersMax) return;
    const { id } = this.#random.pick(learners);
    this.#request(`promote ${hexId(id)}`, () => changes.promote(id));
  }

  /** Whether the machine has the data of this member of the leader's cluster. */
  #isDirectoryOf(node: SimNode, { id }: MemberRecord, leader: SimNode): boolean {
    const { data, member } = node;
    if (data.owner?.id !== id || data.owner.clusterId !== leader.data.owner?.clusterId) return false;
    if (node.isRetired || !areOneTimeline(data.applied, leader.data.applied)) return false;
    // It has lost data, and says so.
    if (node.downReason === "refused" && (data.isDamaged || node.mayForget)) return false;
    if (node === leader || (member?.lead === leader.member?.id && member?.publisher.isPublished === true)) return true;
    // It may have met the leader's earlier disk more briefly than the simulator records. Both then advise `--rejoin`.
    if (isLaterDisk(leader.data) && leader.member?.identity.peer(id).hasConflict === true) return false;
    return !isLaterDisk(data) && !node.hasConflict && !knowsAnotherDisk(data, leader.data);
  }

  /** Returns the machine for which the URL of a member was meant. */
  #machineAt({ peerUrls }: MemberRecord): SimNode | undefined {
    return this.#world.nodes.find(({ name }) => peerUrls.some((url) => new RegExp(`//${name}\\b`).test(url)));
  }

  #replace(member: Member, { id, name }: MemberRecord, node: SimNode | undefined): void {
    if (node !== undefined && this.#rejoining.has(node)) {
      // The list may have had only wrong URLs of the running members.
      const { network } = this.#world;
      const hasPeer = [...node.initialCluster.cluster.values()].some(
        (urls) => network.hostAt(urls)?.member !== undefined,
      );
      // Or the operator has corrected one of its URLs since. Then the member refuses the list, as etcd does.
      const isOutdated = node.startError.startsWith("error validating peerURLs");
      if (!hasPeer || isOutdated)
        node.initialCluster = { state: "existing", cluster: this.#world.clusterAsSeenBy(member) };
      return;
    }
    if (node === undefined || node.isRetired || this.#random.chance(250)) this.#unwanted.add(id);
    if (node === undefined || this.#unwanted.has(id)) {
      if (node !== undefined) this.#retire(node);
      this.#request(`remove ${hexId(id)}`, () => member.changes.remove(id));
      return;
    }
    const cluster = this.#world.clusterAsSeenBy(member);
    const { initialCluster } = node;
    const isListed = ([other, urls]: readonly [string, readonly string[]]): boolean =>
      initialCluster.cluster.get(other)?.join() === urls.join();
    const keepsFlags = name !== "" && initialCluster.cluster.size === cluster.size && [...cluster].every(isListed);
    this.#world.note(`recovery: ${node.name} starts without its directory, with --rejoin`);
    node.wipe();
    node.initialCluster = keepsFlags ? initialCluster : { state: "existing", cluster };
    Object.assign(node.overrides, { rejoin: true });
    this.#rejoining.set(node, id);
    this.#boot(node);
  }

  #retire(node: SimNode): void {
    if (!node.isRetired && node.isAlive) this.#world.note(`recovery: ${node.name} is turned off`);
    node.isRetired = true;
    node.kill();
  }

  /** Sends one request at a time. */
  #request(what: string, send: () => Promise<unknown>): void {
    const { scheduler } = this.#world;
    if (scheduler.nowUs < this.#requestUntilUs) return;
    // The member may end before it responds.
    this.#requestUntilUs = scheduler.nowUs + patienceUs;
    const done = send().finally(() => {
      this.#requestUntilUs = 0;
    });
    this.#operators.follow(`recovery: ${what}`, done);
  }
}
