import { type LogIndex, type MemberId, utf8Decode, utf8Encode } from "@quorate/base";
import type { Member } from "@quorate/member";
import { valueOf } from "@quorate/mvcc";
import { type ApplyResult, anonymous } from "@quorate/state";
import { Clients } from "../clients/clients.ts";
import type { CrashMode } from "../disk/disk.ts";
import { checkClientHistory } from "../clients/history-check.ts";
import type { Link } from "../network/link.ts";
import { proposeJudged } from "../clients/judged-write.ts";
import type { SimNode } from "../machine/node.ts";
import { Operators } from "../operators/operators.ts";
import { drawPlan, type RunPlan } from "../plan.ts";
import { proposalOf } from "../clients/requests.ts";
import type { Steppable } from "../seed-run.ts";
import { check, type CheckId, Violation } from "../invariants/violation.ts";
import { World, type WorldOptions } from "../world.ts";
import { Attempt } from "./attempt.ts";
import { hashOf } from "./hash.ts";
import { Waits } from "./waits.ts";
import { MemberOutput } from "./member-output.ts";

/** A scripted test of the fault catalogue. */
export interface Scenario {
  /** ID in the fault catalogue, like `M24`. */
  readonly id: string;
  readonly title: string;
  readonly members: number;
  /** Values that override those of the plan. */
  readonly plan?: Partial<RunPlan>;
  readonly options?: WorldOptions;
  /** ID of a check that must fail, for scenarios that show the consequences of rules that Quorate does not follow. */
  readonly finding?: string;
  run(cluster: ScenarioCluster): Promise<void>;
}

/** Names of the members: the leader first, then the others in the order of their machines. */
export type MemberNames = readonly [leader: string, first: string, second: string, ...rest: string[]];

/** Maximum number of events in a scenario. */
const eventsMax = 2_000_000;
const limitMs = 30_000;
/** Strict checks only count members that have been connected for five seconds. */
const steadyMs = 6_000;

/** The cluster of a scenario, with actions, checks, and waits in virtual time. */
export class ScenarioCluster implements Steppable {
  readonly world: World;
  readonly clients: Clients;
  readonly operators: Operators;
  /** Numbers that a test can check. */
  readonly facts: Map<string, number> = new Map();
  readonly output: MemberOutput;
  readonly #waits: Waits;
  #done = false;
  #puts = 0;
  readonly #scenario: Scenario;
  #started = false;

  /** @param onLogLine receives the log lines of the members. */
  constructor(scenario: Scenario, seed: number, onLogLine?: (line: string) => void) {
    const drawn = drawPlan({ seed, members: scenario.members, kinds: [] });
    const quietPlan: Partial<RunPlan> = {
      operators: [],
      memberAddPolicy: "learner-first",
      rejoin: false,
      driftPpm: 0,
      turnUs: 20,
      turnJitterUs: Math.min(drawn.turnJitterUs, 500),
      latencyUs: Math.min(drawn.latencyUs, 2_000),
      latencyJitterUs: Math.min(drawn.latencyJitterUs, 2_000),
      preVote: true,
      learnersMax: 1,
      bootstrapsWithMajority: true,
      snapshotCount: 10_000,
      walSegmentBytes: 64_000_000,
    };
    this.#scenario = scenario;
    this.output = new MemberOutput(onLogLine);
    this.world = new World(
      { ...drawn, ...quietPlan, ...scenario.plan },
      { ...scenario.options, logLines: (...line) => this.output.onLine(...line) },
    );
    const { watcher } = this.world.network;
    this.world.network.watcher = {
      onSend: (from, message, to) => {
        const onArrival = watcher?.onSend(from, message, to);
        this.output.onMessage(this.world.nodes[from.number]?.name ?? "", message);
        return onArrival;
      },
    };
    this.world.supervised = false;
    this.clients = new Clients(this.world);
    this.operators = new Operators(this.world);
    this.world.createCluster(scenario.members);
    this.#waits = new Waits(this.world.scheduler);
    this.world.afterEvent.push(() => this.#waits.check());
  }

  step(): boolean {
    if (!this.#started) {
      this.#started = true;
      this.#scenario.run(this).then(
        () => {
          this.#done = true;
        },
        (error: unknown) => {
          this.world.fail(error);
          this.#done = true;
        },
      );
    }
    if (this.world.scheduler.count > eventsMax) this.world.fail(new Violation("script", "the script does not end"));
    return !this.#done && this.world.step();
  }

  settle(): void {
    this.world.settle();
  }

  /** Checks the history of the clients at the end. */
  checkClientHistory(): void {
    if (this.world.failure !== undefined || !this.world.hasOneLog) return;
    this.world.guard(() => checkClientHistory(this.clients.recorder.history(), this.world.globalLog, this.world.model));
  }

  /** Resolves when `holds` returns true. Rejects after `ms`. */
  until(what: string, holds: () => boolean, ms: number = limitMs): Promise<void> {
    return this.#waits.until(what, holds, ms);
  }

  wait(ms: number): Promise<void> {
    return this.#waits.wait(ms);
  }

  node(name: string): SimNode {
    return this.world.node(name);
  }

  member(name: string): Member {
    const { member } = this.node(name);
    if (member === undefined) throw new Violation("script", `${name} does not run`);
    return member;
  }

  expect(condition: boolean, id: CheckId, message: string): void {
    check(condition, id, () => message);
  }

  /** Waits for a leader and returns its name. */
  async leader(ms: number = limitMs): Promise<string> {
    await this.until("a leader", () => this.leaderNow() !== undefined, ms);
    return this.leaderNow() as string;
  }

  leaderNow(): string | undefined {
    const leader = this.world.leader();
    return leader?.member?.raftStatus().role === "leader" ? leader.name : undefined;
  }

  /** Waits for a leader other than `old` and returns its name. */
  async anotherLeader(old: string, ms: number = limitMs): Promise<string> {
    await this.until(`another leader than ${old}`, () => ![undefined, old].includes(this.leaderNow()), ms);
    return this.leaderNow() as string;
  }

  /** Resolves when all initial members run, follow one leader, and have published their attributes. */
  async ready(): Promise<MemberNames> {
    await this.until("a cluster that is ready", () => {
      const members = this.world.runningMembers();
      const lead = members[0]?.lead ?? 0n;
      return (
        members.length === this.#scenario.members &&
        lead !== 0n &&
        members.every((member) => member.lead === lead && member.publisher.isPublished)
      );
    });
    const leader = await this.leader();
    return [leader, ...this.others(leader)] as unknown as MemberNames;
  }

  /** Like `ready`, and waits until strict checks allow changes of members. */
  async readyForChanges(): Promise<MemberNames> {
    await this.ready();
    await this.wait(steadyMs);
    const leader = await this.leader();
    return [leader, ...this.others(leader)] as unknown as MemberNames;
  }

  /** Returns the names of all other machines. */
  others(...names: readonly string[]): string[] {
    return this.world.nodes.map(({ name }) => name).filter((name) => !names.includes(name));
  }

  /** Proposes a put and records it in the history of the clients. Rejects when the outcome is unknown. */
  async put(name: string, key: string, value: string, cancelUs?: number): Promise<ApplyResult> {
    const request = { kind: "put", key, value } as const;
    const proposal = proposalOf(request) as { kind: number; body: Uint8Array };
    const { recorder } = this.clients;
    const { scheduler } = this.world;
    this.#puts += 1;
    const id = recorder.invoke(`script ${this.#puts}`, scheduler.nowUs, request);
    const outcome = await new Promise<ApplyResult>((settle, fail) =>
      proposeJudged(this.world, this.member(name), { ...proposal, id, origin: name, cancelUs, settle, fail }),
    );
    if (outcome.kind === "put") {
      const { revision } = outcome;
      recorder.finish(id, scheduler.nowUs, { status: "ok", revision, response: { kind: "put" } });
    }
    return outcome;
  }

  /** Proposes any request. `kind` is its field number in `InternalRaftRequest`. */
  propose(name: string, kind: number, body: Uint8Array): Promise<ApplyResult> {
    const member = this.member(name);
    return new Promise((resolve, reject) => member.propose(kind, body, { settle: resolve, fail: reject }, anonymous));
  }

  /** Repeats a put on the current leader until it succeeds. */
  async mustPut(key: string, value: string, ms: number = limitMs): Promise<void> {
    const endUs = this.world.scheduler.nowUs + ms * 1000;
    for (;;) {
      const name = this.leaderNow();
      if (name !== undefined) {
        const outcome = await this.put(name, key, value).catch(() => undefined);
        if (outcome?.kind === "put") return;
      }
      if (this.world.scheduler.nowUs > endUs) throw new Violation("G7", `no put of ${key} succeeds`);
      await this.wait(100);
    }
  }

  /** Tracks an operation without waiting for it. */
  attempt<T>(promise: Promise<T>): Attempt<T> {
    return new Attempt(promise, () => this.world.scheduler.nowUs);
  }

  /** Returns the result of a linearizable read. Rejects when the member cannot serve it. */
  get(name: string, key: string): Promise<string | undefined> {
    const member = this.member(name);
    return new Promise((resolve, reject) => {
      member.linearizable({ ready: () => resolve(this.stored(name, key)), fail: reject });
    });
  }

  /** Returns the value in a member's store without any read protocol. */
  stored(name: string, key: string): string | undefined {
    const found = this.member(name).stateMachine.store.range({ key: utf8Encode(key) });
    const row = found.kind === "ok" ? found.rows[0] : undefined;
    return row === undefined ? undefined : utf8Decode(valueOf(row));
  }

  /** Returns whether a put through the member succeeds within `ms`. */
  async canPut(name: string, ms: number): Promise<boolean> {
    let answered = false;
    this.put(name, "probe", `probe ${this.world.scheduler.count}`).then(
      (outcome) => {
        answered = outcome.kind === "put";
      },
      () => undefined,
    );
    await this.wait(ms);
    return answered;
  }

  id(name: string): MemberId {
    return this.member(name).id;
  }

  link(from: string, to: string): Link {
    return this.world.network.link(this.node(from), this.node(to));
  }

  cut(from: string, to: string): void {
    this.link(from, to).setCut(true);
  }

  split(left: readonly string[], right: readonly string[]): void {
    for (const a of left) {
      for (const b of right) {
        this.cut(a, b);
        this.cut(b, a);
      }
    }
  }

  isolate(name: string): void {
    this.split([name], this.others(name));
  }

  /** Ends all faults of both links between two machines. */
  repair(a: string, b: string): void {
    this.link(a, b).repair();
    this.link(b, a).repair();
  }

  heal(): void {
    this.world.network.repairAll();
  }

  kill(name: string): void {
    this.node(name).kill();
  }

  power(name: string, mode: CrashMode = "oldest"): void {
    this.node(name).losePower(mode);
  }

  boot(name: string): void {
    this.node(name).boot();
  }

  /** Starts a node and waits until its member runs. */
  async bootAndWait(name: string): Promise<void> {
    this.boot(name);
    await this.until(`${name} to run`, () => this.node(name).isUp);
  }

  /** Kills the process and empties its disk. */
  wipe(name: string): void {
    this.node(name).wipe();
  }

  /** Pauses the process of a node. */
  pause(name: string, ms: number): void {
    const { nowUs } = this.world.scheduler;
    this.node(name).process?.hold(nowUs, nowUs + ms * 1000);
  }

  /** Adds a machine without a member. */
  machine(name: string): SimNode {
    return this.world.addNode(name, { state: "existing", cluster: new Map() });
  }

  /** Resolves when these members have applied all entries up to `index`. */
  async applied(index: LogIndex, ...names: readonly string[]): Promise<void> {
    await this.until(`${names.join(" and ")} to apply ${index}`, () =>
      names.every((name) => this.member(name).applied >= index),
    );
  }

  /** Resolves when all running members have applied the same entries. Checks that their stores are equal. */
  async converged(): Promise<void> {
    // Hashes are taken at this moment, because the scenario continues only after the next event.
    let hashes: ReadonlySet<string> = new Set();
    await this.until("all members to apply the same", () => {
      const members = this.world.runningMembers();
      const [first] = members;
      if (first === undefined || !members.every(({ applied, lead }) => applied === first.applied && lead !== 0n))
        return false;
      hashes = new Set(members.map(hashOf));
      return true;
    });
    this.expect(hashes.size === 1, "G3", `members have different stores: ${[...hashes].join(" | ")}`);
  }
}
