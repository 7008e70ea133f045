import { hexId, type LogLevel } from "@quorate/base";
import type { Member, MemberOptions } from "@quorate/member";
import type { Message } from "@quorate/raft";
import { checkDiscard, checkStop } from "./timelines/stops.ts";
import { Timelines } from "./timelines/timelines.ts";
import { Meetings } from "./timelines/meetings.ts";
import { InvariantChecks } from "./invariants/invariant-checks.ts";
import { RandomStream } from "./time/random-stream.ts";
import { type CrashMode, DeadProcessError } from "./disk/disk.ts";
import { EventKind, EventScheduler } from "./time/scheduler.ts";
import { GlobalLog } from "./invariants/global-log.ts";
import type { LogReader } from "./machine/member-log.ts";
import { KeyValueModel } from "./invariants/key-value-model.ts";
import { Network } from "./network/network.ts";
import { type NodeWatcher, type NodeWorld, SimNode } from "./machine/node.ts";
import type { InitialCluster } from "./machine/node-state.ts";
import type { RunPlan } from "./plan.ts";
import { Violation } from "./invariants/violation.ts";

/** Options of a world in addition to its plan. */
export interface WorldOptions {
  readonly overrides?: Partial<MemberOptions>;
  /** Receives the log lines of the members. */
  readonly logLines?: (node: string, level: LogLevel, message: string, fields: unknown) => void;
  /** Violations with these IDs are collected in `tolerated` and do not end the run. */
  readonly tolerate?: readonly string[];
}

/** An entry in the timeline of a run. */
export interface Note {
  readonly atUs: number;
  readonly event: number;
  readonly text: string;
}

const notesKept = 2000;
/** A supervisor waits at least this long before it restarts a member that refused to start. */
const patienceUs = 500_000;

const urlsOf = (cluster: InitialCluster["cluster"]): string => [...cluster.values()].flat().sort().join();

/** A simulated cluster with its machines, network, virtual time and checks. */
export class World implements NodeWorld, NodeWatcher {
  readonly plan: RunPlan;
  readonly scheduler: EventScheduler = new EventScheduler();
  readonly network: Network;
  readonly globalLog: GlobalLog = new GlobalLog();
  readonly model: KeyValueModel = new KeyValueModel();
  readonly checks: InvariantChecks;
  readonly timelines: Timelines;
  readonly nodes: SimNode[] = [];
  readonly overrides: Partial<MemberOptions>;
  readonly logLines: WorldOptions["logLines"] | undefined;
  readonly notes: Note[] = [];
  readonly tolerated: Violation[] = [];
  /** The error that ended the run. */
  failure: Error | undefined;
  /** The highest revision that any client has seen. */
  seenRevision = 0;
  /** Whether supervisors restart processes. */
  supervised = true;
  /** Called after the end of a process. */
  readonly onNodeDown: ((node: SimNode) => void)[] = [];
  readonly afterEvent: (() => void)[] = [];
  readonly #tolerate: ReadonlySet<string>;
  readonly #supervisor: RandomStream;
  /** The peer URLs of the first members. */
  #initialMembers = "";

  constructor(plan: RunPlan, options: WorldOptions = {}) {
    this.plan = plan;
    this.overrides = options.overrides ?? {};
    this.logLines = options.logLines;
    this.#tolerate = new Set(options.tolerate ?? []);
    this.network = new Network(
      this.scheduler,
      new RandomStream(plan.seed, "network"),
      plan.latencyUs,
      plan.latencyJitterUs,
    );
    this.checks = new InvariantChecks(this.globalLog, this.model);
    this.#supervisor = new RandomStream(plan.seed, "supervisor");
    this.timelines = new Timelines(this.network, this.nodes, plan.turnUs, (text) => this.note(text));
    if (plan.hasDisasters) {
      const meetings = new Meetings(this.network, this.nodes);
      this.timelines.reachability.start((node, other) => this.guard(() => meetings.check(node, other)));
    }
    this.network.watcher = {
      onSend: (from, message, to) => this.#onSend(from as SimNode, message, to as SimNode | undefined),
    };
  }

  /** Whether all members still have one timeline. `checks`, `globalLog` and `model` apply only that long. */
  get hasOneLog(): boolean {
    return this.timelines.splitReason === undefined;
  }

  /** Runs a check that assumes a single timeline. */
  #guardOneLog(action: () => void): void {
    if (this.hasOneLog) this.guard(action);
  }

  #onSend(node: SimNode, message: Message, to: SimNode | undefined): (() => void) | undefined {
    this.guard(() => this.timelines.onSend(node, message, to));
    this.#guardOneLog(() => this.checks.onSend(node, message));
    return to === undefined ? undefined : this.timelines.onDeparture(node, message, to);
  }

  get watcher(): NodeWatcher {
    return this;
  }

  /** Creates the machines of a new cluster and starts them. */
  createCluster(count: number): void {
    const names = Array.from({ length: count }, (_, i) => `m${i + 1}`);
    const cluster = new Map(names.map((name) => [name, [`http://${name}:2380`]]));
    this.#initialMembers = urlsOf(cluster);
    for (const name of names) this.addNode(name, { state: "new", cluster });
    for (const node of this.nodes) {
      this.scheduler.after(this.#supervisor.below(20_000), EventKind.supervisor, undefined, () => node.boot());
    }
  }

  addNode(name: string, initialCluster: InitialCluster): SimNode {
    const node = new SimNode(this, name, this.nodes.length, initialCluster);
    this.nodes.push(node);
    return node;
  }

  node(name: string): SimNode {
    const node = this.nodes.find((other) => other.name === name);
    if (node === undefined) throw new Error(`no machine is called ${name}`);
    return node;
  }

  /** Returns the running members in the order of their machines. */
  runningMembers(): Member[] {
    return this.nodes.flatMap(({ member }) => (member === undefined ? [] : [member]));
  }

  /** Returns the initial cluster for a new node. Like the output of `member add`, it has all members of `member`. */
  clusterAsSeenBy(member: Member): Map<string, readonly string[]> {
    const cluster = new Map<string, readonly string[]>();
    const records = member.stateMachine.membership.list();
    for (const { id, peerUrls } of records) {
      const node = this.nodes[this.network.hostAt(peerUrls)?.number ?? -1];
      // The mistyped URL of another member can lead to this machine too.
      const owner = node && records.find((record) => record.peerUrls.includes(node.url));
      const isOwn = node !== undefined && !cluster.has(node.name) && (owner?.id ?? id) === id;
      cluster.set(isOwn ? node.name : hexId(id), peerUrls);
    }
    return cluster;
  }

  /** Returns the node that leads in the highest term, according to itself. */
  leader(): SimNode | undefined {
    let found: SimNode | undefined;
    for (const node of this.nodes) {
      if (node.member?.isLeader !== true) continue;
      if (found === undefined || node.member.term > (found.member?.term ?? 0)) found = node;
    }
    return found;
  }

  note(text: string): void {
    this.scheduler.mixText(text);
    if (this.notes.length >= notesKept) this.notes.splice(0, notesKept / 2);
    this.notes.push({ atUs: this.scheduler.nowUs, event: this.scheduler.count, text });
  }

  /** Runs a check. A violation ends the run, unless it is tolerated. */
  guard(action: () => void): void {
    try {
      action();
    } catch (error) {
      this.fail(error);
    }
  }

  fail(error: unknown): void {
    if (error instanceof Violation && this.#tolerate.has(error.invariant)) {
      this.tolerated.push(error);
      return;
    }
    this.failure ??= error instanceof Error ? error : new Error(String(error));
  }

  /**
   * Runs the next event. Its promises must have run before `settle` is called.
   *
   * @returns false when the run is over.
   */
  step(): boolean {
    if (this.failure !== undefined) return false;
    try {
      return this.scheduler.step();
    } catch (error) {
      const { current } = this.scheduler;
      // Errors of a process that was just killed do not matter.
      const isOver = error instanceof DeadProcessError || current?.alive === false;
      if (!isOver) {
        this.fail(
          new Violation(
            "G8",
            `an event threw: ${error instanceof Error ? (error.stack ?? error.message) : String(error)}`,
          ),
        );
      }
      return true;
    }
  }

  /** Runs the checks after an event. */
  settle(): void {
    const { current } = this.scheduler;
    this.guard(() => {
      if (current !== undefined) {
        const node = this.nodes[current.number];
        if (node !== undefined) this.#afterEvent(node);
      } else for (const node of this.nodes) this.#afterEvent(node);
      for (const look of this.afterEvent) look();
    });
  }

  #afterEvent(node: SimNode): void {
    this.timelines.afterEvent(node);
    if (this.hasOneLog) this.checks.afterEvent(node);
  }

  readerOf(node: SimNode): LogReader {
    const reader = this.checks.readerOf(node);
    return {
      onEntry: (entry, hash, previousTerm) => {
        this.guard(() => this.timelines.onEntry(node, entry, hash));
        this.#guardOneLog(() => reader.onEntry(entry, hash, previousTerm));
      },
      onSnapshot: (index, term) => this.guard(() => this.timelines.onSnapshot(node, index, term)),
      onTruncate: (index, term) => this.#guardOneLog(() => reader.onTruncate(index, term)),
      onHardState: (state, before) => this.#guardOneLog(() => reader.onHardState(state, before)),
      onDurable: () => this.#guardOneLog(() => reader.onDurable()),
    };
  }

  onMissing(node: SimNode, missing: string): void {
    if (!node.mayForget) {
      this.fail(new Violation("I5", `${node.name} starts without what was durable: ${missing}`));
      return;
    }
    this.note(`${node.name} has forgotten ${missing}`);
    node.data.rollback = "silent";
    this.onDataLoss(node);
  }

  onDataLoss(node: SimNode): void {
    node.log.onDataLoss();
    this.checks.onDataLoss(node);
  }

  onBooting(node: SimNode, options: MemberOptions): void {
    const { name, data } = node;
    if (options.forceNewCluster === true) {
      this.timelines.onForce(node);
    } else if (data.owner === undefined && options.initialClusterState === "new") {
      if (urlsOf(options.initialCluster) !== this.#initialMembers)
        this.timelines.split(`${name} has the flags of another cluster`);
    }
  }

  onBoot(node: SimNode, member: Member): void {
    this.guard(() => this.timelines.onBoot(node, member));
    this.#guardOneLog(() => this.checks.onBoot(node, member.storage, node.durableAtStart));
  }

  onStopServing(node: SimNode, member: Member): void {
    this.guard(() => checkStop(node, member, this.nodes, this.network));
  }

  onDiscard(node: SimNode): void {
    this.note(`${node.name} discards its directory`);
    this.guard(() => checkDiscard(node));
  }

  onBroken(node: SimNode, error: unknown): void {
    const text = error instanceof Error ? (error.stack ?? error.message) : String(error);
    this.fail(new Violation("G8", `${node.name} broke: ${text}`));
  }

  onNote(text: string): void {
    this.note(text);
  }

  onEnding(node: SimNode): void {
    this.#guardOneLog(() => this.checks.onEnding(node));
  }

  onDown(node: SimNode): void {
    this.checks.onDown(node);
    this.timelines.onDown(node);
    if (!node.powerLost) this.network.closePorts(node, () => !node.isAlive && !node.powerLost);
    for (const tell of this.onNodeDown) tell(node);
    this.superviseLater(node);
  }

  /**
   * Whether a supervisor would restart the process. A removed member is restarted too, unless it knows that the others
   * have applied its removal.
   */
  mayRestart(node: SimNode): boolean {
    if (node.downReason === undefined || node.downReason === "new" || node.isRetired) return false;
    if (node.downReason === "restarting") return false;
    return node.downReason !== "removed" || node.removalUnconfirmed;
  }

  /** @param hurries restarts at the usual pace. By default, a member that refused to start has to wait longer. */
  superviseLater(
    node: SimNode,
    hurries: boolean = node.downReason !== "refused" && node.downReason !== "conflict",
  ): void {
    if (!this.supervised || !this.mayRestart(node)) return;
    const { restartUs } = this.plan;
    const delayUs = (hurries ? restartUs : Math.max(restartUs, patienceUs)) + this.#supervisor.below(restartUs);
    this.scheduler.after(delayUs, EventKind.supervisor, undefined, () => this.#restart(node));
  }

  #restart(node: SimNode): void {
    if (this.mayRestart(node) && this.scheduler.nowUs >= node.keptDownUntilUs) node.boot();
  }

  /** Kills the process, and lets the supervisor start the next one only after `us`. */
  keepDown(node: SimNode, us: number): void {
    node.keptDownUntilUs = Math.max(node.keptDownUntilUs, this.scheduler.nowUs + us);
    node.kill();
    this.scheduler.after(us, EventKind.supervisor, undefined, () => this.#restart(node));
  }

  /** Decides what a power cut keeps of the data that is not durable. */
  drawCrashMode(random: RandomStream): CrashMode {
    return random.pick(["oldest", "newest", "sectors", "mixed"] as const);
  }
}
