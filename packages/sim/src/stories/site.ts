import { encodePutRequest, isByPolicy, newPutRequest } from "@quorate/api";
import { errorText, utf8Encode } from "@quorate/base";
import type { MemberOptions } from "@quorate/member";
import { anonymous, RequestKind } from "@quorate/state";
import { GlobalLog } from "../invariants/global-log.ts";
import type { InitialCluster } from "../machine/node-state.ts";
import type { NodeWatcher, NodeWorld } from "../machine/node.ts";
import type { Link } from "../network/link.ts";
import { Network } from "../network/network.ts";
import { drawPlan, type RunPlan } from "../plan.ts";
import { RandomStream } from "../time/random-stream.ts";
import { EventKind, EventScheduler } from "../time/scheduler.ts";
import type { StoryListener } from "./listener.ts";
import { StoryMachine, valueFor } from "./machine.ts";
import type { Line } from "./story.ts";

const electionMs = 500;
/** A supervisor starts a member again after this time. */
const restartMs = 1500;
/** If the members have not settled after this time, they wait for something. */
const patienceMs = 8 * electionMs;
const pollMs = 50;
/** A follower has applied an entry after this time, and a commit takes no longer. */
const commitMs = 100;
/** Above the numbers of the machines, and below those of the outsiders. */
const workstationNumber = 30;

/** The machines have no faults. The seed still decides the timeouts of elections, and the order of messages. */
const planOf = (seed: number, rejoin: boolean): RunPlan => ({
  ...drawPlan({ seed }),
  ...{ rejoin, electionMs, preVote: true, learnersMax: 1, memberAddPolicy: "learner-first", leaseCheckpointMs: 0 },
  bootstrapsWithMajority: false,
  keyBatchMs: 2000,
  ...{ walSegmentBytes: 64_000, backendBatchMs: 100, backendBatchLimit: 10_000, syncUs: 300, syncJitterUs: 500 },
  ...{ latencyUs: 300, latencyJitterUs: 500, turnUs: 20, turnJitterUs: 30, timerJitterUs: 1000, driftPpm: 0 },
});

/** Spares serve a moment before the policy gives them votes, if they are enough for the next odd number. */
function awaitsVotes(cluster: readonly StoryMachine[]): boolean {
  const spares = cluster.filter(({ member }) => member?.isSpare).length;
  return cluster.some(({ member }) => {
    const running = member?.operations.running;
    const voters = member?.stateMachine.membership.confState().voters.length ?? 0;
    // From three voters to five, the policy waits for `replace-after`.
    return (voters !== 3 && spares > voters % 2) || (running !== undefined && isByPolicy(running));
  });
}

const ignore = (): void => undefined;

/** The machines of a story, with their supervisors. Unlike `World`, it has no checks that assume one timeline. */
export class Site implements NodeWorld {
  readonly plan: RunPlan;
  readonly scheduler: EventScheduler = new EventScheduler();
  readonly network: Network;
  readonly globalLog: GlobalLog = new GlobalLog();
  readonly overrides: Partial<MemberOptions> = {};
  readonly logLines: NodeWorld["logLines"];
  readonly watcher: NodeWatcher;
  readonly machines: StoryMachine[] = [];
  /** Machines with the same key that the operator never counts as members. */
  readonly outsiders: StoryMachine[] = [];
  /** Faults that last until the end of the next step. Each function ends one. */
  readonly repairs: (() => void)[] = [];
  readonly line: Line;
  /** Where the operator runs `quorate init` and `quorate recover`. */
  readonly workstation: StoryMachine;
  /** Of all members that have ever run. */
  readonly clusterIds: Set<bigint> = new Set();
  /** An error of a member that no step explains. */
  failure: Error | undefined;
  /** Called when the process of a machine has ended by itself, before the next one starts. */
  onExit: (machine: StoryMachine) => void = ignore;
  readonly listener: StoryListener | undefined;
  readonly #print: ((line: string) => void) | undefined;

  /** @param print receives the timeline, with the warnings of the members. */
  constructor(seed: number, line: Line, print?: (line: string) => void, listener?: StoryListener) {
    this.line = line;
    this.listener = listener;
    this.plan = planOf(seed, line === "--rejoin");
    const { latencyUs, latencyJitterUs } = this.plan;
    this.network = new Network(this.scheduler, new RandomStream(seed, "network"), latencyUs, latencyJitterUs);
    this.network.reachesCallers = true;
    this.#print = print;
    this.logLines = (name, level, message, fields) => {
      if (level === "info" || level === "debug") return;
      const { advice, reason } = (fields ?? {}) as Record<string, string | undefined>;
      this.machine(name).advice.add(advice ?? reason ?? message);
      listener?.onWarning(this.machine(name), message, (fields ?? {}) as Record<string, unknown>);
      if (print !== undefined) this.note(`  ${name}: ${message} ${JSON.stringify(fields ?? {})}`);
    };
    this.watcher = {
      ...{
        onMissing: ignore,
        onDataLoss: ignore,
        onBooting: ignore,
        onStopServing: ignore,
        onEnding: ignore,
        onDiscard: ignore,
      },
      readerOf: () => ({ onEntry: ignore, onTruncate: ignore, onHardState: ignore, onDurable: ignore }),
      onBoot: (node, { clusterId }) => {
        if (this.machines.some((one) => one === node)) this.clusterIds.add(clusterId);
      },
      onNote: (text) => {
        const [, name, message = ""] = /^(\w+) (?:stops serving|does not start): (.*)/.exec(text) ?? [];
        if (name !== undefined) this.machine(name).advice.add(message);
        listener?.onProcess(text);
        this.note(`  ${text}`);
      },
      onDown: ({ name }) => this.#supervise(this.machine(name)),
      onBroken: ({ name }, error) => {
        this.failure ??= new Error(`${name} broke: ${errorText(error)}`, { cause: error });
      },
    };
    this.workstation = new StoryMachine(this, "workstation", workstationNumber, { state: "new", cluster: new Map() });
  }

  note(text: string): void {
    this.#print?.(`${(this.scheduler.nowUs / 1e6).toFixed(3)} ${text}`);
  }

  /** Notes what the operator does or sees. */
  report(text: string): void {
    this.listener?.onReport(text);
    this.note(text);
  }

  /** Returns a new machine, which is off. */
  addMachine(line: InitialCluster = { state: "new", cluster: new Map() }): StoryMachine {
    const machine = new StoryMachine(this, `m${this.machines.length + 1}`, this.machines.length, line);
    machine.disk.watcher = undefined;
    this.machines.push(machine);
    if (this.line === "start") machine.setSeedPeers(this.members);
    this.#cutLinks();
    return machine;
  }

  /** Returns a new outsider, which is off. */
  addOutsider(): StoryMachine {
    const count = this.outsiders.length + 1;
    const machine = new StoryMachine(this, `x${count}`, workstationNumber + count, this.workstation.initialCluster);
    machine.disk.watcher = undefined;
    this.outsiders.push(machine);
    this.#cutLinks();
    return machine;
  }

  /** Returns the links of a machine, in both directions. */
  linksOf(machine: StoryMachine): Link[] {
    const others = [...this.machines, ...this.outsiders, this.workstation].filter((one) => one !== machine);
    return others.flatMap((other) => [this.network.link(machine, other), this.network.link(other, machine)]);
  }

  setCutOff(machine: StoryMachine, isCutOff: boolean): void {
    this.report(`${machine.name} is ${isCutOff ? "partitioned" : "connected again"}`);
    machine.isCutOff = isCutOff;
    if (!isCutOff) for (const link of this.linksOf(machine)) link.setCut(false);
    this.#cutLinks();
  }

  #cutLinks(): void {
    for (const one of this.machines) if (one.isCutOff) for (const link of this.linksOf(one)) link.setCut(true);
  }

  machine(name: string): StoryMachine {
    const machine = [...this.machines, ...this.outsiders].find((one) => one.name === name);
    if (machine === undefined) throw new Error(`no machine is called ${name}`);
    return machine;
  }

  /** The machines that the operator counts as members. */
  get members(): StoryMachine[] {
    return this.machines.filter(({ isAbandoned }) => !isAbandoned);
  }

  get leaders(): StoryMachine[] {
    return this.machines.filter(({ member, isReady }) => isReady && member?.isLeader === true);
  }

  /** Returns the leader and the machines that follow it. */
  clusterOf(leader: StoryMachine): StoryMachine[] {
    const follows = ({ member }: StoryMachine): boolean =>
      member !== undefined &&
      member.lead === leader.member?.id &&
      member.identity.peer(member.lead).handshake?.runId === leader.member.identity.runId &&
      !member.identity.peer(member.lead).hasConflict;
    return this.machines.filter((one) => one === leader || (one.isReady && follows(one)));
  }

  #supervise(machine: StoryMachine): void {
    this.network.closePorts(machine, () => !machine.isAlive);
    if (!machine.isOn || machine.downReason === "restarting") return;
    machine.exitedUs = this.scheduler.nowUs;
    this.onExit(machine);
    if (machine.downReason === "removed" && !machine.removalUnconfirmed) return;
    const { boots } = machine;
    this.scheduler.after(restartMs * 1000, EventKind.supervisor, undefined, () => {
      if (machine.isOn && machine.boots === boots) machine.boot();
    });
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.scheduler.after(ms * 1000, EventKind.script, undefined, resolve));
  }

  /** Lets the database of each running member store all applied entries. */
  async commitDatabases(): Promise<void> {
    await this.sleep(commitMs);
    const commits = this.machines.flatMap(({ member }) =>
      member ? this.succeeds(member.storage.commit(), commitMs) : [],
    );
    await Promise.all([...commits, this.sleep(commitMs)]);
  }

  /** Returns whether `isDone` has held within the time. */
  async until(isDone: () => boolean, ms: number = patienceMs): Promise<boolean> {
    for (let waitedMs = 0; waitedMs < ms && !isDone(); waitedMs += pollMs) await this.sleep(pollMs);
    return isDone();
  }

  /** Returns whether a request has succeeded in time. One to a process that has ended never settles. */
  async succeeds(request: Promise<unknown>, ms: number = patienceMs): Promise<boolean> {
    const outcome = request.then(
      () => true,
      (error: unknown) => {
        this.note(`  a request has failed: ${errorText(error)}`);
        return false;
      },
    );
    return await Promise.race([outcome, this.sleep(ms).then(() => false)]);
  }

  /** Waits until one leader has all members that have not exited, or until nothing happens any more. */
  async settle(ms: number = patienceMs): Promise<void> {
    const sinceUs = this.scheduler.nowUs;
    const isOut = ({ isOn, isAlive, exitedUs, downReason, waiting, isCutOff }: StoryMachine): boolean =>
      !isOn ||
      isCutOff ||
      waiting?.reason.includes("stays out") === true ||
      (!isAlive && (exitedUs >= sinceUs || downReason === "removed"));
    await this.sleep(pollMs);
    await this.until(() => {
      const [leader] = this.leaders;
      if (leader === undefined) return this.machines.every(({ isOn }) => !isOn);
      const cluster = this.clusterOf(leader);
      return this.machines.every((one) => cluster.includes(one) || isOut(one)) && !awaitsVotes(cluster);
    }, ms);
  }

  /** Returns whether the write was acknowledged. */
  async put({ member }: StoryMachine, key: string): Promise<boolean> {
    const body = encodePutRequest({ ...newPutRequest(), key: utf8Encode(key), value: valueFor(key) });
    return (
      member !== undefined && (await this.succeeds(member.whenProposed(RequestKind.put, body, anonymous), electionMs))
    );
  }
}
