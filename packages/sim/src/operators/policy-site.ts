import { isByPolicy, type Setting } from "@quorate/api";
import type { Member } from "@quorate/member";
import { checkPolicyAction } from "../invariants/policy-actions.ts";
import { check } from "../invariants/violation.ts";
import type { SimNode } from "../machine/node.ts";
import { lineOf } from "../plan.ts";
import { RandomStream } from "../time/random-stream.ts";
import { EventKind } from "../time/scheduler.ts";
import type { World } from "../world.ts";
import type { ReconfigurationHost } from "./reconfigurations.ts";

const lookUs = 500_000;
/** Longer than `replace-after`, and than the time after which a member is steady. */
const quietUs = 12_000_000;
/** Growth to three and to five, two rounds of spreading, and a new leader after each of these. */
const calmActionsMax = 6;

/** For runs with the policy: starts spares, changes settings, reboots all machines in turn, and lets one flap. */
export class PolicySite {
  /** The IDs of the policy's operations. */
  readonly actions: Set<string> = new Set();
  /** After the faults, the policy has done nothing for a while, and plans nothing. */
  isCalm = false;
  readonly #world: World;
  readonly #host: ReconfigurationHost;
  readonly #random: RandomStream;
  readonly #checked: WeakMap<Member, number> = new WeakMap();

  constructor(world: World, host: ReconfigurationHost) {
    this.#world = world;
    this.#host = host;
    this.#random = new RandomStream(world.plan.seed, "policy");
  }

  start(): void {
    const random = this.#random;
    const members = random.between(4, 7);
    this.#world.afterEvent.push(() => this.#checkActions());
    this.#every(1_500_000, () => this.#addSpare(members));
    this.#every(6_000_000, () => this.#changeSettings());
    if (random.chance(500)) this.#flap(random.below(members));
    if (random.chance(500)) this.#rebootInTurn();
  }

  /** Repeats an action after random pauses with this mean, until the faults end. */
  #every(meanUs: number, action: () => void): void {
    this.#world.scheduler.after(meanUs / 2 + this.#random.below(meanUs), EventKind.operator, undefined, () => {
      if (this.#host.finishing) return;
      action();
      this.#every(meanUs, action);
    });
  }

  #addSpare(members: number): void {
    const leader = this.#world.leader()?.member;
    if (leader === undefined || leader.stateMachine.membership.list().length >= members) return;
    const node = this.#host.newMachine();
    if (node !== undefined) this.#host.follow(`add ${node.name} as spare`, leader.changes.addSpare([node.url]));
  }

  #changeSettings(): void {
    const random = this.#random;
    const member = random.pickAny(this.#world.runningMembers());
    if (member === undefined) return;
    const settings: Setting[] = [
      { name: "voters", value: random.pick(["3", "3", "3", "3", "3", "5"]) },
      { name: "replace-after", value: random.pick(["1s", "1s", "2s", "4s", "never"]) },
      { name: "leader-zone", value: random.pick(["none", member.options.zone ?? ""]) },
    ];
    this.#host.follow(`set ${settings.map(({ value }) => value).join(" ")}`, member.settings.set(settings));
  }

  #takeDown(node: SimNode | undefined, why: string): void {
    if (node?.isAlive !== true) return;
    const us = this.#random.pick([300_000, 1_500_000, 3_000_000]);
    this.#world.note(`${node.name} is down for ${us / 1000} ms: ${why}`);
    this.#world.keepDown(node, us);
  }

  #flap(number: number): void {
    this.#every(4_000_000, () => this.#takeDown(this.#world.nodes[number], "it flaps"));
  }

  #rebootInTurn(): void {
    const { nodes } = this.#world;
    let turn = 0;
    this.#every(6_000_000, () => this.#takeDown(nodes[turn++ % nodes.length], "a rolling reboot"));
  }

  #checkActions(): void {
    const { nodes, plan, scheduler } = this.#world;
    const member = nodes[scheduler.current?.number ?? -1]?.member;
    if (member === undefined || this.#checked.get(member) === member.stateMachine.extension.changes) return;
    this.#checked.set(member, member.stateMachine.extension.changes);
    for (const operation of member.operations.stored.filter(isByPolicy)) {
      if (!this.actions.has(operation.id)) this.#world.note(`policy: ${operation.id}, because ${operation.reason}`);
      this.actions.add(operation.id);
      checkPolicyAction(operation, (name) => lineOf(plan, name));
    }
  }

  /** Call this when the cluster has healed. */
  awaitCalm(): void {
    const world = this.#world;
    const healedAt = this.actions.size;
    let busy = { atUs: world.scheduler.nowUs, actions: healedAt };
    const look = (): void => {
      const { nowUs } = world.scheduler;
      const actions = this.actions.size;
      check(actions - healedAt <= calmActionsMax, "I24", () => "the policy keeps acting after the faults have ended");
      const isPlanning = (world.leader()?.member?.policy.status()?.next ?? "") !== "";
      if (isPlanning || actions > busy.actions) busy = { atUs: nowUs, actions };
      this.isCalm = nowUs - busy.atUs >= quietUs;
      if (!this.isCalm) world.scheduler.after(lookUs, EventKind.script, undefined, () => world.guard(look));
    };
    look();
  }
}
