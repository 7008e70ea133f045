import { errorText, largestLimits, type LogLevel, type MemberId, noMember } from "@quorate/base";
import { BootError } from "@quorate/datadir";
import { type MachineExit, supervise } from "@quorate/machine";
import {
  Member,
  type MemberOptions,
  type MemberPorts,
  type MemberStopReason,
  type MemberStorage,
  silentMemberListener,
  type WaitingHost,
} from "@quorate/member";
import type { HardState, Message, MessageChannel } from "@quorate/raft";
import { type Directory, Inode } from "../disk/directory-tree.ts";
import { type CrashMode, SimDisk } from "../disk/disk.ts";
import { copyOfData, type DataFacts, newData } from "../timelines/data-facts.ts";
import type { GlobalLog } from "../invariants/global-log.ts";
import type { Host } from "../network/host.ts";
import { type Network, NodeLink } from "../network/network.ts";
import { lineOf, type RunPlan } from "../plan.ts";
import { type LoopSpeed, MachineTime } from "../time/clock.ts";
import { RandomStream } from "../time/random-stream.ts";
import { type EventScheduler, SimProcess } from "../time/scheduler.ts";
import { type LogReader, MemberLog } from "./member-log.ts";
import type { CrashAtSend, DiskImage, DownReason, InitialCluster, StartFlags } from "./node-state.ts";
import { SimHost } from "./sim-host.ts";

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
  /** The peer URL at its own address. See `setAddress`. */
  url: string;
  hasAddress = true;
  /** The timers and connections of the present start. */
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
  nextStart: StartFlags = {};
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
  #host: SimHost | undefined;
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

  /** The command line of the next start. */
  flags(): MemberOptions & StartFlags {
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
      keyBatchMs: plan.keyBatchMs,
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
      seedPeers: this.seedPeers?.join(),
      ...lineOf(plan, this.name),
      ...this.overrides,
      ...this.nextStart,
      ...this.#world.overrides,
    };
  }

  /** Starts a process, which runs the supervisor of the product. */
  boot(): void {
    const host = new SimHost(this, this.#world);
    this.#host = host;
    this.#begin();
    supervise(host).then(
      (exit) => host.isAlive && this.onExit(exit),
      (error: unknown) => this.#world.watcher.onBroken(this, error),
    );
  }

  #begin(): void {
    const { scheduler, watcher } = this.#world;
    this.process = new SimProcess(this.number);
    this.downReason = undefined;
    this.boots += 1;
    this.bootUs = scheduler.nowUs;
    watcher.onNote(`${this.name} starts`);
    if (this.mayForget) this.log.expectOlderState();
  }

  /** The process has closed its member, and starts the next one. It must have released its locks itself. */
  onRestart(): void {
    this.#disconnect("restarting");
    this.#world.watcher.onNote(`${this.name} has stopped`);
    this.#world.watcher.onDown(this);
    this.#begin();
  }

  onBooting(options: MemberOptions): void {
    this.#world.watcher.onBooting(this, options);
  }

  startMember(
    storage: MemberStorage,
    ports: MemberPorts,
    process: SimProcess,
    onStop: (reason: MemberStopReason) => void,
  ): Member {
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
    const member = new Member(storage.options, ports, storage, link, { ...silentMemberListener, onStop });
    this.member = member;
    link.member = member;
    this.listeningUs = scheduler.nowUs;
    watcher.onBoot(this, member);
    this.powerLost = false;
    member.start();
    watcher.onNote(`${this.name} is up, applied ${initial.applied}, term ${initial.hardState.term}`);
    return member;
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

  /** The member has stopped by itself. The supervisor decides what follows. */
  onMemberStop(reason: MemberStopReason): void {
    const { watcher } = this.#world;
    const { member } = this;
    if (member === undefined || (reason.kind !== "conflict" && reason.kind !== "restart")) return;
    const why = reason.kind === "conflict" ? reason.message : "it starts again to rejoin";
    watcher.onNote(`${this.name} stops serving: ${why}`);
    watcher.onStopServing(this, member);
    this.hasConflict = true;
    this.removalUnconfirmed = false;
  }

  /** The process ends by itself, or after a request to stop. */
  onExit(exit: MachineExit): void {
    const { watcher } = this.#world;
    if (exit.kind === "start-failed") return this.#refuse(exit.error);
    if (exit.kind === "shutdown" || exit.kind === "conflict") {
      this.#end(exit.kind === "shutdown" ? "stopped" : exit.isFinal ? "removed" : "conflict");
      watcher.onNote(`${this.name} has stopped`);
    } else {
      this.#end(exit.kind === "removed" ? "removed" : "failed");
      this.removalUnconfirmed = exit.kind === "removed" && !exit.known;
      watcher.onNote(`${this.name} stops: ${exit.kind === "removed" ? "it was removed" : String(exit.error)}`);
      if (exit.kind !== "removed" && !isDiskFailure(exit.error)) watcher.onBroken(this, exit.error);
    }
    watcher.onDown(this);
  }

  #disconnect(downReason: DownReason): void {
    this.#world.watcher.onEnding(this);
    if (this.process !== undefined) this.process.alive = false;
    this.process = undefined;
    this.member = undefined;
    this.waiting = undefined;
    this.downReason = downReason;
    this.disk.faults.stepsLeft = 0;
    this.disk.faults.syncStepsLeft = 0;
    this.crashAtSend = undefined;
  }

  #end(downReason: DownReason): void {
    this.#disconnect(downReason);
    this.#host?.end();
    this.disk.releaseLocks();
  }

  /** Kills the process. Its writes stay in the page cache. */
  kill(): void {
    if (!this.isAlive) return;
    for (const reset of this.process?.resets ?? []) reset();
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

  /**
   * Mounts a volume over the disk, also under a running process. Its open files stay on the hidden disk.
   *
   * @param image undefined for an empty volume.
   * @returns the hidden disk, with the writes that still reach it. Mount that to unmount the volume.
   */
  mount(image: DiskImage | undefined): DiskImage {
    const hidden = { files: this.disk.names.root, data: this.data };
    if (image === undefined) this.disk.wipe();
    else this.disk.restore(image.files, "blocks");
    this.#setData(image === undefined ? newData() : copyOfData(image.data));
    return hidden;
  }

  /** Gives the machine another address, or none, also under a running process. Nothing answers at the old one. */
  setAddress(host: string | undefined): void {
    const { hosts } = this.#world.network;
    if (hosts.get(this.url) === this) hosts.delete(this.url);
    this.hasAddress = host !== undefined;
    if (host === undefined) return;
    this.url = `http://${host}:2380`;
    hosts.set(this.url, this);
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

  /** Stops a process with a member in order, as SIGTERM does. */
  async stop(): Promise<void> {
    if (this.member === undefined) return;
    this.#host?.requestShutdown();
    await this.#host?.ended;
  }
}

/** Whether the error or one of its causes is a disk error. */
function isDiskFailure(error: unknown): boolean {
  for (let at = error; at instanceof Error; at = at.cause) if (at.name === "DiskError") return true;
  return false;
}
