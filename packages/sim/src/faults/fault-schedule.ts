import { RandomStream } from "../time/random-stream.ts";
import { EventKind } from "../time/scheduler.ts";
import type { SimNode } from "../machine/node.ts";
import type { Operators } from "../operators/operators.ts";
import type { FaultKind } from "../plan.ts";
import { faultActions } from "./fault-actions.ts";
import type { FaultContext } from "./fault-context.ts";
import type { World } from "../world.ts";

/** A fault that was injected. */
export interface FaultRecord {
  readonly number: number;
  readonly kind: FaultKind;
  readonly atUs: number;
  readonly untilUs: number;
  readonly text: string;
}

/**
 * The schedule of faults. Each fault has a number and its own random stream. So its kind, target and start stay the
 * same when other faults are left out, and a failing schedule can be shrunk.
 */
export class Faults {
  readonly list: FaultRecord[] = [];
  /** Numbers of all faults that had a target, including those without any effect. */
  readonly tried: number[] = [];
  readonly #world: World;
  readonly #operators: Operators;
  readonly #ends: Set<() => void> = new Set();
  #ended = false;

  constructor(world: World, operators: Operators) {
    this.#world = world;
    this.#operators = operators;
  }

  start(): void {
    if (this.#world.plan.faults.length > 0) this.#next(1, 0);
  }

  #next(number: number, beforeUs: number): void {
    const { plan, scheduler } = this.#world;
    const random = new RandomStream(plan.seed, `fault ${number}`);
    const atUs = beforeUs + 1 + random.below(2 * plan.faultGapUs);
    scheduler.at(atUs, EventKind.fault, undefined, () => {
      if (this.#ended) return;
      if (plan.onlyFaults === undefined || plan.onlyFaults.has(number)) this.#inject(number, random);
      this.#next(number + 1, atUs);
    });
  }

  #inject(number: number, random: RandomStream): void {
    const world = this.#world;
    const kind = random.pick(world.plan.faults);
    const durationUs = random.pick([100_000, 1_000_000, 3_000_000, 10_000_000]) + random.below(1_000_000);
    const running = world.nodes.filter((node) => node.isAlive);
    const victim = this.#victim(random, running);
    if (victim === undefined) return;
    const context: FaultContext = { world, operators: this.#operators, random, victim, running, durationUs };
    const { nowUs } = world.scheduler;
    this.tried.push(number);
    const injected = faultActions[kind](context);
    if (injected === undefined) return;
    const record = { number, kind, atUs: nowUs, untilUs: nowUs + durationUs, text: `${kind} ${injected.text}` };
    this.list.push(record);
    world.note(`fault ${number}: ${record.text}`);
    const { end } = injected;
    if (end === undefined) return;
    this.#ends.add(end);
    world.scheduler.after(durationUs, EventKind.fault, undefined, () => {
      if (!this.#ends.delete(end)) return;
      world.note(`fault ${number} ends`);
      end();
    });
  }

  /** Chooses the leader more often than other members. */
  #victim(random: RandomStream, running: readonly SimNode[]): SimNode | undefined {
    const leader = this.#world.leader();
    if (leader !== undefined && random.chance(this.#world.plan.leaderPermille)) return leader;
    return random.pickAny(running);
  }

  /** Ends all faults for good. */
  endAll(): void {
    this.#ended = true;
    for (const end of this.#ends) end();
    this.#ends.clear();
    const world = this.#world;
    world.network.repairAll();
    world.network.keepsOld = false;
    for (const node of world.nodes) {
      node.time.setRate(0);
      node.disk.clearFaults();
      node.crashAtSend = undefined;
      node.keptDownUntilUs = 0;
      world.superviseLater(node, true);
    }
  }
}
