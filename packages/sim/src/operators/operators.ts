import { errorText, hexId, type MemberId } from "@quorate/base";
import type { Member } from "@quorate/member";
import { RandomStream } from "../time/random-stream.ts";
import { EventKind } from "../time/scheduler.ts";
import type { SimNode } from "../machine/node.ts";
import type { OperatorKind } from "../plan.ts";
import { MaintenanceOperator } from "./maintenance.ts";
import { MistypedUrls } from "./mistyped-urls.ts";
import { Reconfigurations } from "./reconfigurations.ts";
import type { World } from "../world.ts";

/** Maximum number of machines in a run. */
const machinesMax = 14;
const checkIntervalUs = 500_000;
const removalUs = 8_000_000;

/** Operators that add, promote, remove and replace members, as far as the members allow it. */
export class Operators {
  readonly world: World;
  /** Numbers of successful and of failed requests, for statistics. */
  succeeded = 0;
  failed = 0;
  /** Operators start nothing new. */
  finishing = false;
  readonly mistypedUrls: MistypedUrls = new MistypedUrls();
  readonly #random: RandomStream;
  /** New machines. Their member may not have been added yet. */
  readonly #joining: Set<SimNode> = new Set();
  /** Members whose disk is lost. Operators remove them. */
  readonly #lost: Map<SimNode, MemberId> = new Map();
  readonly #maintenance: MaintenanceOperator;
  readonly #reconfigurations: Reconfigurations;
  #removingUntilUs = 0;
  #asked = 0;

  constructor(world: World) {
    this.world = world;
    this.#random = new RandomStream(world.plan.seed, "operators");
    this.#maintenance = new MaintenanceOperator(world);
    this.#reconfigurations = new Reconfigurations(world, this);
  }

  start(): void {
    this.#later();
    this.#checkLater();
    this.#maintenance.start();
  }

  /** Starts nothing new, and completes what was started. */
  finish(): void {
    this.finishing = true;
    this.#maintenance.running = false;
    if (!this.world.plan.hasDisasters) return;
    // The recovery takes over.
    this.#joining.clear();
    this.#lost.clear();
  }

  /** Whether a request has had no response. Its member may still propose it, unless the process has ended. */
  get hasOpenRequest(): boolean {
    return this.#asked > this.succeeded + this.failed;
  }

  /** Whether all added members run, and all operations have ended. */
  get settled(): boolean {
    const members = this.#mostAdvanced()?.stateMachine.membership;
    if (members === undefined) return false;
    for (const node of this.#joining) {
      if (!node.isUp && members.list().some(({ peerUrls }) => peerUrls.includes(node.url))) return false;
    }
    return members.joint === undefined && this.#mostAdvanced()?.operations.running === undefined;
  }

  #later(): void {
    const { plan, scheduler } = this.world;
    const gapUs = this.#random.below(2 * plan.operatorGapUs + 1);
    scheduler.after(gapUs, EventKind.operator, undefined, () => {
      if (this.finishing) return;
      if (plan.operators.length > 0 && this.#lostCount === 0) this.#act(this.#random.pick(plan.operators));
      this.#later();
    });
  }

  #checkLater(): void {
    this.world.scheduler.after(checkIntervalUs, EventKind.operator, undefined, () => {
      this.#check();
      this.#checkLater();
    });
  }

  /** Returns the running member that has applied most. */
  #mostAdvanced(): Member | undefined {
    let mostAdvanced: Member | undefined;
    for (const member of this.world.runningMembers()) {
      if (!this.#knows(member)) continue;
      if (mostAdvanced === undefined || member.applied > mostAdvanced.applied) mostAdvanced = member;
    }
    return mostAdvanced;
  }

  #knows(member: Member): boolean {
    return member.stateMachine.membership.get(member.id) !== undefined;
  }

  #any(): Member | undefined {
    return this.#random.pickAny(this.world.runningMembers());
  }

  /** Notes a request and its outcome in the timeline. */
  follow(what: string, promise: Promise<unknown>): void {
    this.#asked += 1;
    const number = this.#asked;
    this.world.note(`operator ${number}: ${what}`);
    promise.then(
      () => {
        this.succeeded += 1;
        this.world.note(`operator ${number}: done`);
      },
      (error: unknown) => {
        this.failed += 1;
        this.world.note(`operator ${number}: ${errorText(error)}`);
      },
    );
  }

  #act(kind: OperatorKind): void {
    const member = this.#any();
    if (member === undefined) return;
    const at = member.options.name;
    const members = member.stateMachine.membership.list();
    switch (kind) {
      case "add":
      case "addLearner":
        this.#add(member, kind === "addLearner");
        return;
      case "promote":
        for (const { id, isLearner } of members) {
          if (isLearner) this.follow(`promote ${hexId(id)} at ${at}`, member.changes.promote(id));
        }
        return;
      case "remove": {
        const target = this.#random.pickAny(members);
        if (target !== undefined && members.length > 1) {
          this.follow(`remove ${hexId(target.id)} at ${at}`, member.changes.remove(target.id));
        }
        return;
      }
      case "update":
        this.#update(member);
        return;
      case "joint":
        this.#reconfigurations.act(member);
        return;
      case "moveLeader":
        this.#moveLeader();
        return;
    }
  }

  newMachine(): SimNode | undefined {
    const { world } = this;
    if (world.nodes.length >= machinesMax) return undefined;
    const node = world.addNode(`m${world.nodes.length + 1}`, { state: "existing", cluster: new Map() });
    this.#joining.add(node);
    return node;
  }

  #add(member: Member, isLearner: boolean): void {
    const node = member.stateMachine.membership.list().length >= 7 ? undefined : this.newMachine();
    if (node === undefined) return;
    const what = isLearner ? "learner" : "voter";
    this.follow(`add ${node.name} as ${what} at ${member.options.name}`, member.changes.add([node.url], isLearner));
  }

  #update(member: Member): void {
    const { world } = this;
    const target = this.#random.pickAny(world.nodes.filter((node) => node.member !== undefined));
    if (target?.member === undefined) return;
    const url = `http://${target.name}-${this.#asked}:2380`;
    world.network.hosts.set(url, target);
    this.follow(
      `update ${target.name} to ${url} at ${member.options.name}`,
      member.changes.update(target.member.id, [url]),
    );
  }

  #moveLeader(): void {
    const leader = this.world.leader()?.member;
    const target = this.#random.pickAny(leader?.stateMachine.membership.list() ?? []);
    if (leader === undefined || target === undefined) return;
    this.follow(`move leader to ${hexId(target.id)}`, leader.leadership.transferTo(target.id));
  }

  /** The disk of a member is lost. Operators remove the member and add another machine. */
  replace(node: SimNode, id: MemberId): void {
    node.isRetired = true;
    this.#lost.set(node, id);
  }

  /** Number of members with a lost disk that have not been removed yet. */
  get #lostCount(): number {
    const members = this.#mostAdvanced()?.stateMachine.membership;
    let count = 0;
    for (const id of this.#lost.values()) if (members?.isRemoved(id) !== true) count += 1;
    return count;
  }

  #check(): void {
    const mostAdvanced = this.#mostAdvanced();
    if (mostAdvanced === undefined) return;
    for (const node of this.#joining) this.#maybeBoot(node, mostAdvanced);
    this.#removeLost(mostAdvanced);
  }

  /** Starts a new machine after its member was added, with the list of members that the most advanced member has. */
  #maybeBoot(node: SimNode, mostAdvanced: Member): void {
    // An operation changes the members while the machine starts, and a list that is outdated is refused.
    const hasNoLog = node.starts === 0 || (node.downReason === "refused" && node.data.owner === undefined);
    if (node.isAlive || !hasNoLog || node.downReason === "removed") return;
    const list = mostAdvanced.stateMachine.membership.list();
    if (!list.some(({ peerUrls }) => peerUrls.includes(node.url))) return;
    node.initialCluster = { state: "existing", cluster: this.world.clusterAsSeenBy(mostAdvanced) };
    if (node.starts === 0) node.boot();
  }

  #removeLost(mostAdvanced: Member): void {
    const { scheduler } = this.world;
    if (scheduler.nowUs < this.#removingUntilUs) return;
    for (const [node, id] of this.#lost) {
      // A member that does not know the ID may not have applied its addition yet.
      if (mostAdvanced.stateMachine.membership.isRemoved(id)) {
        this.#lost.delete(node);
        if (!this.finishing) this.#add(mostAdvanced, false);
        continue;
      }
      // The member may end before it responds.
      this.#removingUntilUs = scheduler.nowUs + removalUs;
      const removal = mostAdvanced.changes.remove(id).finally(() => {
        this.#removingUntilUs = 0;
      });
      this.follow(`remove ${node.name}, whose disk is gone`, removal);
      return;
    }
  }
}
