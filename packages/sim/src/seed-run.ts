import { Clients } from "./clients/clients.ts";
import { Faults } from "./faults/fault-schedule.ts";
import { Healing } from "./healing.ts";
import { checkClientHistory } from "./clients/history-check.ts";
import { LeaseClients } from "./clients/leases/lease-clients.ts";
import { Operators } from "./operators/operators.ts";
import { PolicySite } from "./operators/policy-site.ts";
import { drawPlan, type RunPlan, type SeedRunRequest } from "./plan.ts";
import { RecoveryOperator } from "./operators/recovery.ts";
import { Violation } from "./invariants/violation.ts";
import { WatchClients } from "./clients/watch-clients.ts";
import { type Note, World, type WorldOptions } from "./world.ts";

/** The result of a run. */
export interface RunResult {
  readonly seed: number;
  readonly plan: RunPlan;
  readonly events: number;
  readonly trace: string;
  /** Duration in virtual time. */
  readonly seconds: number;
  readonly failure: { readonly invariant: string; readonly message: string } | undefined;
  readonly faults: readonly { readonly number: number; readonly text: string }[];
  /** Numbers of the faults that are needed to repeat the run. */
  readonly tried: readonly number[];
  readonly notes: readonly Note[];
  /** The IDs of the operations that the policy has started. */
  readonly policyActions: readonly string[];
  readonly answered: number;
  readonly unknown: number;
  /** Whether the history of the clients was checked. */
  readonly historyChecked: boolean;
}

/** A simulation that `drive` runs: step, run all promises, settle, and so on until `step` returns false. */
export interface Steppable {
  /** Runs one event. Returns false when the simulation is over. */
  step(): boolean;
  /** Must be called after each step, when no promise has anything left to run. */
  settle(): void;
}

/** The run counts as stuck when the healing phase takes more events. */
const healEventsMax = 400_000;

/** The run of one seed: a phase with faults, then a healing phase in which the cluster must converge. */
export class SeedRun implements Steppable {
  readonly world: World;
  readonly clients: Clients;
  readonly operators: Operators;
  readonly faults: Faults;
  readonly watchClients: WatchClients;
  readonly leaseClients: LeaseClients;
  readonly policy: PolicySite | undefined;
  readonly #plan: RunPlan;
  #healing: Healing | undefined;
  #healEvents = 0;
  /** Whether the histories were checked at the end; undefined before. */
  historyChecked: boolean | undefined;

  constructor(request: SeedRunRequest, options: WorldOptions = {}) {
    const plan = drawPlan(request);
    this.#plan = plan;
    this.world = new World(plan, options);
    this.clients = new Clients(this.world);
    this.operators = new Operators(this.world);
    this.faults = new Faults(this.world, this.operators);
    this.watchClients = new WatchClients(this.world);
    this.leaseClients = new LeaseClients(this.world);
    this.world.createCluster(plan.members);
    this.clients.start(plan.clients);
    this.watchClients.start(plan.watchClients);
    this.leaseClients.start(plan.leaseClients);
    this.operators.start();
    this.faults.start();
    this.policy = plan.hasPolicy ? new PolicySite(this.world, this.operators) : undefined;
    this.policy?.start();
  }

  step(): boolean {
    if (this.#healing?.done !== true) return this.world.step();
    if (this.historyChecked === undefined) {
      this.#checkClientHistories();
      this.policy?.awaitCalm();
    }
    return this.policy?.isCalm === false && this.world.step();
  }

  settle(): void {
    const { world } = this;
    world.settle();
    const { count } = world.scheduler;
    if (this.#healing === undefined) {
      if (count < this.#plan.events) return;
      world.note("faults end");
      this.clients.running = false;
      this.operators.finish();
      this.watchClients.finish();
      this.leaseClients.finish();
      this.faults.endAll();
      this.#healing = new Healing(world, this.clients.recorder, () => [
        ...(this.operators.settled ? [] : ["operators"]),
        ...this.watchClients.unfinished,
        ...this.leaseClients.unfinished,
      ]);
      this.#healEvents = count;
      const healing = this.#healing;
      if (this.#plan.hasDisasters) new RecoveryOperator(world, this.operators, () => healing.start()).start();
      else healing.start();
    } else if (count - this.#healEvents > healEventsMax) {
      world.fail(new Violation("G7", `not healed after ${healEventsMax} events`));
    }
  }

  #checkClientHistories(): void {
    this.historyChecked = false;
    if (!this.world.hasOneLog) return;
    this.world.guard(() => {
      this.watchClients.verify();
      this.leaseClients.verify();
      checkClientHistory(this.clients.recorder.history(), this.world.globalLog, this.world.model);
      this.historyChecked = true;
    });
  }

  result(): RunResult {
    const { scheduler, failure, notes } = this.world;
    return {
      seed: this.#plan.seed,
      plan: this.#plan,
      events: scheduler.count,
      trace: scheduler.trace,
      seconds: scheduler.nowUs / 1_000_000,
      failure:
        failure === undefined
          ? undefined
          : {
              invariant: failure instanceof Violation ? failure.invariant : failure.name,
              message: failure instanceof Violation ? failure.message : (failure.stack ?? failure.message),
            },
      faults: this.faults.list,
      tried: this.faults.tried,
      notes,
      policyActions: [...(this.policy?.actions ?? [])],
      answered: this.clients.answered,
      unknown: this.clients.unknown,
      historyChecked: this.historyChecked === true,
    };
  }
}
