/** The `MachineHost` of one process on a simulated machine. */
import { invariant, type Logger, type LogLevel, newScheduler } from "@quorate/base";
import {
  checkNoDuplicateMember,
  HostWatcher,
  type MachineExit,
  type MachineHost,
  type MemberSetup,
  type StartedServer,
} from "@quorate/machine";
import type { MemberOptions, Member, MemberPorts, MemberStopReason, MemberStorage, WaitingHost } from "@quorate/member";
import { DiskPort } from "../disk/disk-port.ts";
import { DeadProcessError, type SimDisk } from "../disk/disk.ts";
import { directoryFor } from "../network/peer-rpc-port.ts";
import type { Host } from "../network/host.ts";
import type { Network } from "../network/network.ts";
import { type LoopSpeed, ProcessClock } from "../time/clock.ts";
import { RandomStream } from "../time/random-stream.ts";
import { type EventScheduler, SimProcess } from "../time/scheduler.ts";
import { probeOf, urlAt } from "./host-probe.ts";
import type { StartFlags } from "./node-state.ts";
import { waitingPortsOf } from "./peers.ts";

/** What a process uses of its `SimNode`. */
interface HostedNode extends Host {
  readonly name: string;
  readonly url: string;
  readonly hasAddress: boolean;
  readonly disk: SimDisk;
  readonly speed: LoopSpeed;
  readonly boots: number;
  readonly seedPeers: readonly string[] | undefined;
  readonly overrides: Partial<MemberOptions>;
  member: Member | undefined;
  waiting: WaitingHost | undefined;
  flags(): MemberOptions & StartFlags;
  startMember(
    storage: MemberStorage,
    ports: MemberPorts,
    process: SimProcess,
    onStop: (reason: MemberStopReason) => void,
  ): Member;
  onBooting(options: MemberOptions): void;
  onMemberStop(reason: MemberStopReason): void;
  onRestart(): void;
  onExit(exit: MachineExit): void;
}

interface HostWorld {
  readonly plan: { readonly seed: number };
  readonly scheduler: EventScheduler;
  readonly network: Network;
  readonly watcher: { onNote(text: string): void };
  readonly logLines: ((node: string, level: LogLevel, message: string, fields: unknown) => void) | undefined;
}

export class SimHost implements MachineHost<StartedServer> {
  readonly mode: "flags" | "start";
  readonly logger: Logger;
  readonly shutdown: Promise<void>;
  /** Resolves when the process has ended. */
  readonly ended: Promise<void>;
  readonly #node: HostedNode;
  readonly #world: HostWorld;
  /** Owns the timers of the watcher. Each start of a member has another `SimProcess`, which ends with its connections. */
  readonly #process: SimProcess;
  #watcher: HostWatcher | undefined;
  #requestShutdown: () => void = () => undefined;
  #onEnd: () => void = () => undefined;
  #onMemberStop: () => void = () => undefined;
  #hasStarted = false;

  constructor(node: HostedNode, world: HostWorld) {
    this.#node = node;
    this.#world = world;
    this.#process = new SimProcess(node.number);
    this.mode = node.seedPeers === undefined ? "flags" : "start";
    this.logger = {
      log: (level, message, fields) => {
        if (this.isAlive) world.logLines?.(node.name, level, message, fields);
      },
    };
    this.shutdown = new Promise((resolve) => {
      this.#requestShutdown = resolve;
    });
    this.ended = new Promise((resolve) => {
      this.#onEnd = resolve;
    });
  }

  get isAlive(): boolean {
    return this.#process.alive;
  }

  requestShutdown(): void {
    this.#requestShutdown();
  }

  end(): void {
    this.#process.alive = false;
    this.#onEnd();
  }

  /** Returns the `SimProcess` of the present start. @throws DeadProcessError, which keeps a killed supervisor from acting. */
  #current(): SimProcess {
    const { process } = this.#node;
    if (!this.isAlive || process === undefined) throw new DeadProcessError("the supervisor after the end");
    return process;
  }

  #clockOf(process: SimProcess, stream: string): ProcessClock {
    const { name, boots, time, speed } = this.#node;
    const random = new RandomStream(this.#world.plan.seed, `${stream} ${name} ${boots}`);
    return new ProcessClock(this.#world.scheduler, process, time, random, speed);
  }

  #diskOf(process: SimProcess): DiskPort {
    const { disk, time } = this.#node;
    return new DiskPort(disk, process, () => time.wallMs(), this.mode === "start");
  }

  onStart(): void {
    if (this.#hasStarted) {
      this.#current();
      this.#node.onRestart();
    }
    this.#hasStarted = true;
  }

  async configure(reason: string | undefined): Promise<HostWatcher | undefined> {
    if (this.mode === "flags") return undefined;
    const node = this.#node;
    this.#current();
    if (reason !== undefined) this.#world.watcher.onNote(`${node.name} chooses its settings again: ${reason}`);
    const probe = probeOf({
      clock: this.#clockOf(this.#process, "watcher"),
      disk: this.#diskOf(this.#process),
      flags: () => node.flags(),
      typedUrls: node.overrides.advertisePeerUrls,
      ownUrl: () => (node.hasAddress ? node.url : undefined),
    });
    this.#watcher = await HostWatcher.open(probe);
    return this.#watcher;
  }

  #options(): MemberOptions {
    const flags = this.#node.flags();
    if (this.#watcher === undefined) return flags;
    const { name, address } = this.#watcher;
    invariant(address !== undefined, "a machine without an address opens its directory");
    return { ...flags, name, advertisePeerUrls: [urlAt(address)] };
  }

  async setUp(): Promise<MemberSetup<StartedServer>> {
    const node = this.#node;
    const { network, plan } = this.#world;
    const process = this.#current();
    const clock = this.#clockOf(process, "process");
    const ports = {
      clock,
      scheduler: newScheduler(clock),
      random: new RandomStream(plan.seed, `member ${node.name} ${node.boots}`),
      disk: this.#diskOf(process),
      logger: this.logger,
      peerRpc: directoryFor(network, node, process),
      ...waitingPortsOf(node),
    };
    return {
      ports,
      options: async () => {
        this.#current();
        const options = this.#options();
        node.onBooting(options);
        return options;
      },
      start: async ({ options, storage, cause }, onStop) => {
        // A server asks for its original at each start. Here only a refused copy does, so two processes can also meet later.
        if (storage.identity.record.refusedFor !== undefined && cause.kind !== "recovery") {
          await checkNoDuplicateMember(options, ports, storage).catch(async (error: unknown) => {
            await storage.close();
            throw error;
          });
        }
        const member = node.startMember(storage, ports, this.#current(), (reason) => {
          if (!process.alive) return;
          node.onMemberStop(reason);
          this.#onMemberStop();
          onStop(reason);
        });
        return { member, hasServed: false };
      },
    };
  }

  serve({ member }: StartedServer): Promise<void> {
    return member.publisher.whenPublished();
  }

  async stop({ member }: StartedServer, isShutdown: boolean): Promise<void> {
    this.#current();
    if (isShutdown) {
      await new Promise<void>((resolve, reject) => {
        this.#onMemberStop = resolve;
        member.transferVoteAndLeadership().then(resolve, reject);
      });
      this.#current();
    }
    // A process closes its listeners first.
    this.#node.member = undefined;
    await member.stop();
  }

  /** A member that was removed or has failed gets no time to close its files. That is the harder case. */
  report(exit: MachineExit): void {
    if (this.isAlive && (exit.kind === "removed" || exit.kind === "fatal")) this.#node.onExit(exit);
  }
}
