import {
  errorText,
  largestLimits,
  type Logger,
  type LogLevel,
  type MemberId,
  newScheduler,
  noMember,
  silentLogger,
} from "@quorate/base";
import { BootError, Storage } from "@quorate/datadir";
import { Member, type MemberOptions, type MemberPorts, type MemberStopReason, type WaitingHost } from "@quorate/member";
import { openMember } from "@quorate/machine";
import type { HardState, Message, MessageChannel } from "@quorate/raft";
import { type Directory, Inode } from "../disk/directory-tree.ts";
import { DiskPort } from "../disk/disk-port.ts";
import { type CrashMode, SimDisk } from "../disk/disk.ts";
import { copyOfData, type DataFacts, newData } from "../timelines/data-facts.ts";
import type { GlobalLog } from "../invariants/global-log.ts";
import { directoryFor } from "../network/peer-rpc-port.ts";
import type { Host } from "../network/host.ts";
import { type Network, NodeLink } from "../network/network.ts";
import { lineOf, type RunPlan } from "../plan.ts";
import { type LoopSpeed, MachineTime, ProcessClock } from "../time/clock.ts";
import { RandomStream } from "../time/random-stream.ts";
import { type EventScheduler, SimProcess } from "../time/scheduler.ts";
import { type LogReader, MemberLog } from "./member-log.ts";
import type { CrashAtSend, DiskImage, DownReason, InitialCluster } from "./node-state.ts";
import { waitingPortsOf } from "./peers.ts";

/** Receives what happens to a node. */
export interface NodeWatcher extends LogReaders {
  /** A process did not find all durable records of its log. */
  onMissing(node: SimNode, missing: string): void;
  /** A fault has taken data from the disk. */
  onDataLoss(node: SimNode): void;
  onBooting(node: SimNode, options: MemberOptions): void;
  onBoot(node: SimNode, member: Member): void;
  onStopServing(node: SimNode, member: Member): void;
  /** The process is about to end, possibly in the middle of an event. */
  onEnding(node: SimNode): void;
  /** `--rejoin` discards the directory. */
  onDiscard(node: SimNode): void;
  onDown(node: SimNode): void;
  /** An error that no fault explains. */
  onBroken(node: SimNode, error: unknown): void;
  onNote(text: string): void;
}

export interface LogReaders {
  readerOf(node: SimNode): LogReader;
}

/** What a node uses of its world. */
export interface NodeWorld {
  readonly plan: RunPlan;
  readonly scheduler: EventScheduler;
  readonly network: Network;
  readonly globalLog: GlobalLog;
  readonly watcher: NodeWatcher;
  /** Options that override those of the plan on all members. */
  readonly overrides: Partial<MemberOptions>;
  readonly logLines: ((node: string, level: LogLevel, message: string, fields: unknown) => void) | undefined;
}

export const clusterToken = "sim";
const memberDirectory = "/data/member";
const logDirectory = `${memberDirectory}/wal`;
/** A new segment has another suffix until it is complete. Its records count after it was renamed. */
const segmentSuffix = ".wal";
const clientUrl = (name: string): string => `http://${name}:2379`;

/** A machine with a disk, and the member that runs on it. */
export class SimNode implements Host {
  readonly name: string;
  readonly number: number;
  readonly disk: SimDisk;
  readonly time: MachineTime;
  readonly log: MemberLog;
  /** The peer URL that it advertises at its first start. */
  readonly url: string;
  process: SimProcess | undefined;
  member: Member | undefined;
  /** The seed peers of `quorate start`. Undefined with etcd's flags. */
  seedPeers: readonly string[] | undefined;
  waiting: WaitingHost | undefined;
  listeningUs = 0;
  downReason: DownReason | undefined = "new";
  /** The error of the last start that failed. */
  startError = "";
  initialCluster: InitialCluster;
  /** What the simulator knows about the data directory. */
  data: DataFacts = newData();
  /** The directories that the machine had before. */
  readonly formerData: { readonly data: DataFacts; readonly untilUs: number }[] = [];
  /** A member has stopped on this directory, because it has met another disk or timeline. */
  hasConflict = false;
  /** Operators have retired this machine. */
  isRetired = false;
  /** A fault of the disk may take acknowledged data, and the next start shows whether it has. */
  mayForget = false;
  /** Number of successful starts. */
  starts = 0;
  /** When the last process began. */
  bootUs = 0;
  /** Supervisors start no process before this time. */
  keptDownUntilUs = 0;
  /** Options for the next starts. */
  readonly overrides: Partial<MemberOptions> = {};
  /** Options that the operator removes after a successful start. */
  nextStart: Partial<MemberOptions> = {};
  /** Speed of the event loop. */
  readonly speed: LoopSpeed;
  /** A planned crash before or after a message. */
  crashAtSend: CrashAtSend | undefined;
  /** The member was removed, and stopped without knowing whether the others have applied the removal. */
  removalUnconfirmed = false;
  /** The power was cut after the last process had started. */
  powerLost = false;
  boots = 0;
  /** The durable hard state when the process started. */
  durableAtStart: HardState = { term: 0, vote: noMember, commit: 0 };
  #link: NodeLink | undefined;
  /** The directory that `--rejoin` has discarded last. */
  #discarded: Directory | undefined;
  #onEnd: (() => void) | undefined;
  readonly #world: NodeWorld;

  constructor(world: NodeWorld, name: string, number: number, initialCluster: InitialCluster) {
    const { plan, scheduler } = world;
    const random = new RandomStream(plan.seed, `machine ${name}`);
    this.name = name;
    this.number = number;
    this.url = `http://${name}:2380`;
    this.initialCluster = initialCluster;
    this.disk = new SimDisk(scheduler, new RandomStream(plan.seed, `disk ${name}`), {
      syncUs: plan.syncUs,
      syncJitterUs: plan.syncJitterUs,
    });
    const drift = plan.driftPpm === 0 ? 0 : random.below(2 * plan.driftPpm + 1) - plan.driftPpm;
    this.time = new MachineTime(scheduler, drift);
    const { turnUs, turnJitterUs, timerJitterUs } = plan;
    this.speed = { turnUs, turnJitterUs, timerJitterUs };
    this.#world = world;
    this.log = new MemberLog(world.globalLog, world.watcher.readerOf(this), (inode) => this.#isNamed(inode));
    this.disk.watcher = {
      onWrite: (path, inode, bytes) => {
        if (!path.startsWith(logDirectory) || path.endsWith(".broken")) return;
        this.log.onWrite(inode.number, bytes);
      },
      onSyncStart: (inode) => this.log.onSyncStart(inode.number),
      onNames: () => this.log.advance(),
      onMoved: (from, directory) => {
        if (from !== memberDirectory) return;
        world.watcher.onDiscard(this);
        this.#discarded = directory;
        this.#setData(newData());
      },
    };
    world.network.hosts.set(this.url, this);
  }

  get isUp(): boolean {
    return this.member !== undefined;
  }

  /** Whether a process is running, even if its member has not opened its storage yet. */
  get isAlive(): boolean {
    return this.process?.alive === true;
  }

  /** Whether a log segment would keep its name after a power cut. */
  #isNamed(inode: number): boolean {
    return this.disk.names.durableFiles(logDirectory, segmentSuffix).some((file) => file.number === inode);
  }

  /** Whether the whole log would survive a power cut. */
  #logIsDurable(): boolean {
    // After a dropped sync, the member believes that its log is durable.
    if (this.disk.droppedSyncs > 0) return true;
    const { names } = this.disk;
    const durable = names.durableFiles(logDirectory, segmentSuffix);
    const seen = names.directory(logDirectory, "look").seen;
    for (const [name, file] of seen) {
      if (!name.endsWith(segmentSuffix) || !(file instanceof Inode)) continue;
      if (file.pages.dirty || !durable.includes(file)) return false;
    }
    return true;
  }

  #options(): MemberOptions {
    const { plan } = this.#world;
    return {
      name: this.name,
      dataDir: "/data",
      walDir: undefined,
      advertisePeerUrls: this.initialCluster.cluster.get(this.name) ?? [this.url],
      advertiseClientUrls: [clientUrl(this.name)],
      initialCluster: this.initialCluster.cluster,
      initialClusterState: this.initialCluster.state,
      initialClusterToken: clusterToken,
      heartbeatMs: plan.heartbeatMs,
      electionMs: plan.electionMs,
      initialElectionTickAdvance: true,
      preVote: plan.preVote,
      snapshotCount: plan.snapshotCount,
      snapshotCatchUpEntries: plan.catchUpEntries,
      snapshotFilesMax: 5,
      walFilesMax: 5,
      walSegmentBytes: plan.walSegmentBytes,
      walThreadBytesMin: plan.walThreadBytesMin,
      backendBatchMs: plan.backendBatchMs,
      backendBatchLimit: plan.backendBatchLimit,
      memory: { ...largestLimits, pageCache: 4 * 1024 * 1024 },
      quotaBytes: 0,
      requestBytesMax: 1024 * 1024,
      txnOpsMax: 128,
      learnersMax: plan.learnersMax,
      bootstrapsWithMajority: plan.bootstrapsWithMajority,
      memberAddPolicy: plan.memberAddPolicy,
      rejoin: plan.rejoin,
      leaseCheckpoints: plan.leaseCheckpointMs > 0,
      leaseCheckpointMs: plan.leaseCheckpointMs,
      keysAtOnce: plan.keysAtOnce,
      strictReconfigCheck: true,
      serverVersion: "3.6.14",
      unsafeNoFsync: false,
      reserve: this.seedPeers && "spare",
      ...lineOf(plan, this.name),
      ...this.overrides,
      ...this.nextStart,
      ...this.#world.overrides,
    };
  }

  #logger(process: SimProcess): Logger {
    const { logLines } = this.#world;
    if (logLines === undefined) return silentLogger;
    return {
      log: (level, message, fields) => {
        if (process.alive) logLines(this.name, level, message, fields);
      },
    };
  }

  boot(): void {
    const { scheduler, network, plan, watcher } = this.#world;
    const process = new SimProcess(this.number);
    this.process = process;
    this.downReason = undefined;
    this.boots += 1;
    this.bootUs = scheduler.nowUs;
    const random = new RandomStream(plan.seed, `process ${this.name} ${this.boots}`);
    const disk = new DiskPort(this.disk, process, () => this.time.wallMs());
    const clock = new ProcessClock(scheduler, process, this.time, random, this.speed);
    const ports: MemberPorts = {
      clock,
      scheduler: newScheduler(clock),
      random: new RandomStream(plan.seed, `member ${this.name} ${this.boots}`),
      disk,
      logger: this.#logger(process),
      peerRpc: directoryFor(network, this, process),
      ...waitingPortsOf(this),
    };
    const options = this.#options();
    watcher.onNote(`${this.name} starts`);
    watcher.onBooting(this, options);
    if (this.mayForget) this.log.expectOlderState();
    openMember(options, ports).then(
      (storage) => {
        if (process.alive) this.#start(storage.options, ports, storage, process);
      },
      (error: unknown) => {
        if (process.alive) this.#refuse(error);
      },
    );
  }

  #start(options: MemberOptions, ports: MemberPorts, storage: Storage, process: SimProcess): void {
    const { network, scheduler, watcher } = this.#world;
    const { initial } = storage;
    const missing = this.log.missingFrom(initial);
    if (missing !== undefined) watcher.onMissing(this, missing);
    this.starts += 1;
    this.durableAtStart = missing === undefined ? this.log.durableState : initial.hardState;
    this.log.reopen(initial, this.#logIsDurable());
    this.data.isDamaged = false;
    this.mayForget &&= this.disk.faults.dropsSyncs || this.disk.droppedSyncs > 0;
    this.nextStart = {};
    const link = new NodeLink(network, this, process);
    this.#link = link;
    try {
      const member = new Member(options, ports, storage, link, (reason) => {
        if (process.alive) this.#onStop(reason);
      });
      this.member = member;
      link.member = member;
      this.listeningUs = scheduler.nowUs;
      watcher.onBoot(this, member);
      this.powerLost = false;
      member.start();
      watcher.onNote(`${this.name} is up, applied ${initial.applied}, term ${initial.hardState.term}`);
    } catch (error) {
      if (process.alive) watcher.onBroken(this, error);
    }
  }

  onConnection(from: MemberId, urls: readonly string[]): void {
    this.#link?.onConnection(from, urls);
  }

  channelFrom(id: MemberId): MessageChannel {
    return this.#link?.hasPeer(id) === true ? "streamed" : "posted";
  }

  onRefused(by: Host): void {
    this.#link?.onRefused(by);
  }

  #refuse(error: unknown): void {
    const message = errorText(error);
    this.#end("refused");
    this.startError = message;
    Object.assign(this.nextStart, { forceNewCluster: false });
    this.#world.watcher.onNote(`${this.name} does not start: ${message}`);
    if (!(error instanceof BootError)) this.#world.watcher.onBroken(this, error);
    this.#world.watcher.onDown(this);
  }

  #onStop(reason: MemberStopReason): void {
    const { watcher } = this.#world;
    if (reason.kind === "conflict" || reason.kind === "rejoin") {
      this.#stopServing(reason);
      return;
    }
    this.#end(reason.kind === "removed" ? "removed" : "failed");
    this.removalUnconfirmed = reason.kind === "removed" && !reason.known;
    if (reason.kind === "removed") watcher.onNote(`${this.name} stops: it was removed`);
    else {
      watcher.onNote(`${this.name} stops: ${String(reason.error)}`);
      if (!isDiskFailure(reason.error)) watcher.onBroken(this, reason.error);
    }
    watcher.onDown(this);
  }

  /** The member has met another disk or timeline, and shuts down gracefully. */
  #stopServing(reason: Extract<MemberStopReason, { kind: "conflict" | "rejoin" }>): void {
    const { watcher } = this.#world;
    const { member } = this;
    if (member === undefined) return;
    const isConflict = reason.kind === "conflict";
    watcher.onNote(`${this.name} stops serving: ${isConflict ? reason.message : "it starts again to rejoin"}`);
    watcher.onStopServing(this, member);
    if (!isConflict) Object.assign(this.nextStart, reason.once);
    this.hasConflict = true;
    this.removalUnconfirmed = false;
    const downReason = isConflict ? (reason.isFinal ? "removed" : "conflict") : "stopped";
    this.#close(member, downReason).catch((error: unknown) => watcher.onBroken(this, error));
  }

  #end(downReason: DownReason): void {
    this.#world.watcher.onEnding(this);
    if (this.process !== undefined) this.process.alive = false;
    this.#onEnd?.();
    this.process = undefined;
    this.member = undefined;
    this.waiting = undefined;
    // Only the process that has obeyed `quorate recover`, or leaves its branch, knows of it.
    if (downReason !== "stopped" && (this.nextStart.isRecovering ?? this.nextStart.leaving) !== undefined)
      this.nextStart = {};
    this.downReason = downReason;
    this.disk.faults.stepsLeft = 0;
    this.disk.faults.syncStepsLeft = 0;
    this.crashAtSend = undefined;
    this.disk.releaseLocks();
  }

  /** Kills the process. Its writes stay in the page cache. */
  kill(): void {
    if (!this.isAlive) return;
    this.#end("killed");
    this.#world.watcher.onNote(`${this.name} is killed`);
    this.#world.watcher.onDown(this);
  }

  /** Cuts the power of the machine. */
  losePower(mode: CrashMode): void {
    const alive = this.isAlive;
    if (alive) this.#end("killed");
    this.#world.watcher.onNote(`${this.name} loses power (${mode})`);
    this.cutPower(mode);
    if (alive) this.#world.watcher.onDown(this);
  }

  /** Called before and after each message, to run a planned crash. */
  onSending(message: Message, isSent: boolean): void {
    const { crashAtSend } = this;
    if (crashAtSend === undefined || crashAtSend.isSent !== isSent) return;
    if (crashAtSend.type !== undefined && (message.type !== crashAtSend.type || message.reject)) return;
    crashAtSend.left -= 1;
    if (crashAtSend.left > 0) return;
    this.crashAtSend = undefined;
    crashAtSend.crash();
  }

  cutPower(mode: CrashMode): void {
    this.disk.crash(mode);
    this.log.onPowerCut();
    if (this.#discarded !== undefined && this.disk.names.find(memberDirectory) === this.#discarded) {
      this.#discarded = undefined;
      this.data = this.formerData.pop()?.data ?? this.data;
    }
    this.powerLost = true;
  }

  image(): DiskImage {
    return { files: this.disk.image(), data: copyOfData(this.data) };
  }

  /** Kills the process, and gives the machine another disk. @param image undefined for an empty disk. */
  replaceDisk(image: DiskImage | undefined, kind: "files" | "blocks" = "blocks"): void {
    this.kill();
    if (image === undefined) this.disk.wipe();
    else this.disk.restore(image.files, kind);
    this.nextStart = {};
    this.#setData(image === undefined ? newData() : copyOfData(image.data));
  }

  #setData(data: DataFacts): void {
    this.formerData.push({ data: this.data, untilUs: this.#world.scheduler.nowUs });
    this.data = data;
    this.hasConflict = false;
    this.#world.watcher.onDataLoss(this);
  }

  wipe(): void {
    this.replaceDisk(undefined);
  }

  /** Restores an earlier copy of the disk. @param flags for the next start. */
  rollBack(image: DiskImage, kind: "files" | "blocks", flags: Partial<MemberOptions> = {}): void {
    this.replaceDisk(image, kind);
    this.data.rollback = kind === "files" || flags.restored === true ? "copy" : "silent";
    this.data.isNewCopy = this.data.rollback === "copy" && this.data.owner !== undefined;
    this.nextStart = { ...flags };
  }

  /** Stops the process in order, as a supervisor does. */
  async stop(): Promise<void> {
    const { member, process } = this;
    if (member === undefined || process === undefined) return;
    try {
      // The process may end meanwhile, and its timers with it.
      await new Promise<void>((resolve, reject) => {
        this.#onEnd = resolve;
        member.transferVoteAndLeadership().then(resolve, reject);
      });
    } catch (error) {
      if (process.alive) this.#onStop({ kind: "fatal", error });
    }
    if (this.member === member) await this.#close(member, "stopped");
  }

  async #close(member: Member, downReason: DownReason): Promise<void> {
    const { process } = this;
    // A process closes its listeners first.
    this.member = undefined;
    try {
      await member.stop();
    } catch (error) {
      if (process?.alive === true) this.#onStop({ kind: "fatal", error });
    }
    if (process?.alive !== true) return;
    this.#end(downReason);
    this.#world.watcher.onNote(`${this.name} has stopped`);
    this.#world.watcher.onDown(this);
  }
}

/** Whether the error or one of its causes is a disk error. */
function isDiskFailure(error: unknown): boolean {
  for (let at = error; at instanceof Error; at = at.cause) if (at.name === "DiskError") return true;
  return false;
}
