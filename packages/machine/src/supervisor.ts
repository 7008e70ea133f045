/** Does the work of each phase in `machine-state.ts`. `supervise` is the only loop that starts a member again. */
import { hexId, invariant, LogThrottle, sleepOn } from "@quorate/base";
import { Storage, toJson, whyNoQuarantine, writeRemovalMarker } from "@quorate/datadir";
import type { Joiner, MemberOptions, MemberPorts, MemberStopReason } from "@quorate/member";
import { type HostWatcher, hostPollMs, hostWarningMs } from "./host-watcher.ts";
import type { MachineHost, MemberSetup, StartedServer } from "./machine-host.ts";
import {
  type HostChange,
  initialMachineState,
  type MachineEvent,
  type MachineExit,
  type MachineMemory,
  type MachinePhase,
  type MachineState,
  next,
} from "./machine-state.ts";
import { awaitAdmission, openAdmitted, openDirectory } from "./start-opening.ts";
import type { StartCause } from "./start-ports.ts";
import type { Admission, VacantDirectory } from "./vacant-directory.ts";

/** Runs a machine until its process must end. */
export async function supervise<Server extends StartedServer>(host: MachineHost<Server>): Promise<MachineExit> {
  const supervisor = new Supervisor(host);
  let state = initialMachineState;
  while (state.phase.kind !== "exited") state = next(host.mode, state, await supervisor.work(state));
  return supervisor.end(state.phase.exit);
}

/** The member that runs now. */
interface Run<Server> {
  readonly server: Server;
  /** Resolves with the first reason for which it has stopped by itself. */
  readonly stopped: Promise<MemberStopReason>;
  isReady: boolean;
}

/** Holds what the phases open. It makes no transition. */
class Supervisor<Server extends StartedServer> {
  readonly #host: MachineHost<Server>;
  #phase: MachinePhase | undefined;
  #isShutdown = false;
  #watcher: HostWatcher | undefined;
  #setup: MemberSetup<Server> | undefined;
  #options: MemberOptions | undefined;
  #run: Run<Server> | undefined;

  constructor(host: MachineHost<Server>) {
    this.#host = host;
  }

  /** Returns the event that ends the phase. Never rejects. */
  work(state: MachineState): Promise<MachineEvent> {
    const work = this.#work(state).catch((error: unknown) => ({ kind: "failed", error, host: this.#change }) as const);
    const shutdown = this.#host.shutdown.then(() => {
      this.#isShutdown = true;
      return { kind: "shutdown" } as const;
    });
    return state.phase.kind === "stopping" ? work : Promise.race([shutdown, work]);
  }

  end(exit: MachineExit): MachineExit {
    this.#watcher?.stop();
    if (this.#phase?.kind !== "stopping" || this.#phase.next !== exit) this.#host.report(exit);
    this.#phase = { kind: "exited", exit };
    return exit;
  }

  async #work({ phase, memory }: MachineState): Promise<MachineEvent> {
    const isStart = this.#phase === undefined || this.#phase.kind === "stopping";
    this.#phase = phase;
    if (isStart) this.#host.onStart();
    this.#host.logger.log("info", "the machine enters a phase", { phase: phase.kind });
    invariant(phase.kind !== "exited", "a machine works after its exit");
    switch (phase.kind) {
      case "configuring":
        return await this.#configure(phase.cause, memory);
      case "waiting-for-host":
        return await this.#waitForHost(phase.obstacle);
      case "opening":
        return await this.#open(phase.cause, phase.admission, memory);
      case "waiting-for-cluster":
        return await this.#waitForCluster(phase.directory, memory);
      case "running":
        return await this.#serve();
      case "removed": {
        const { mode } = this.#parts.ports;
        return await (mode.kind === "join" ? this.#askIfAddedAgain(mode.joiner) : this.#markRemoval());
      }
      case "stopping": {
        const run = this.#running;
        if (phase.next.kind !== "restart") this.#host.report(phase.next);
        await this.#host.stop(run.server, phase.next.kind === "shutdown");
        this.#run = undefined;
        return { kind: "closed", hasServed: run.isReady, isShutdown: this.#isShutdown, host: this.#change };
      }
    }
  }

  get #change(): HostChange {
    return { isOutdated: this.#watcher?.change !== undefined, isHidden: this.#watcher?.isHidden === true };
  }

  get #parts(): MemberSetup<Server> {
    invariant(this.#setup !== undefined, "the machine is not configured");
    return this.#setup;
  }

  get #running(): Run<Server> {
    invariant(this.#run !== undefined, "no member was started");
    return this.#run;
  }

  async #configure({ kind }: StartCause, { memberId }: MachineMemory): Promise<MachineEvent> {
    if (kind === "process-start" || kind === "machine-changed") {
      const old = this.#watcher;
      old?.stop();
      // A failure to choose again is final.
      this.#watcher = undefined;
      const watcher = await this.#host.configure(old && (old.change ?? "the data directory must be read again"));
      if (old !== undefined) await watcher?.takeOver(old, memberId);
      watcher?.start(this.#host.logger);
      this.#watcher = watcher;
    }
    this.#options = undefined;
    this.#setup = await this.#host.setUp();
    return { kind: "configured", obstacle: this.#host.awaitedMount?.() ?? this.#watcher?.obstacle };
  }

  async #waitForHost(reason: string): Promise<MachineEvent> {
    // For `quorate init`, an answer without a report means that the machine is starting, and not that it is empty.
    const listening = await this.#parts.ports.listen?.({
      reason,
      answer: async () => "{}",
      receive: async () => ({ status: 409, body: reason }),
    });
    await (reason === this.#watcher?.obstacle ? this.#watcher.whenChanged() : this.#whenMounted(reason));
    await listening?.close();
    return { kind: "machine-changed" };
  }

  async #whenMounted(reason: string): Promise<void> {
    const { clock } = this.#parts.ports;
    const logThrottle = new LogThrottle(() => clock.nowMs(), hostWarningMs);
    while (!this.#isShutdown && this.#host.awaitedMount?.() === reason) {
      if (logThrottle.passes("")) this.#host.logger.log("warn", "this machine waits for its cluster", { reason });
      await sleepOn(clock, hostPollMs);
    }
  }

  async #open(cause: StartCause, admission: Admission | undefined, memory: MachineMemory): Promise<MachineEvent> {
    const setup = this.#parts;
    this.#options ??= await setup.options(memory.memberId === undefined);
    // `quorate recover` has compared the log of this member with those of the other survivors.
    const options = cause.kind === "recovery" ? { ...this.#options, trustCopy: true } : this.#options;
    const ports: MemberPorts = { ...setup.ports, logger: this.#host.logger };
    const found = await (admission === undefined ? openDirectory(options, ports, cause) : openAdmitted(admission));
    if (!(found instanceof Storage)) return { kind: "no-member", directory: found };
    const { promise: stopped, resolve: stop } = Promise.withResolvers<MemberStopReason>();
    const server = await setup.start({ options, storage: found, cause }, (reason) => {
      const isExiting = this.#phase?.kind === "stopping" && this.#phase.next.kind !== "restart";
      if (isExiting && reason.kind === "fatal") this.#host.report(reason);
      stop(reason);
    });
    this.#run = { server, stopped, isReady: false };
    return { kind: "started", memberId: found.memberId };
  }

  async #waitForCluster(directory: VacantDirectory, memory: MachineMemory): Promise<MachineEvent> {
    const result = await awaitAdmission(directory, memory, () => this.#change.isOutdated);
    if (result.kind === "admitted") return result;
    // `quorate start` logs its new settings instead.
    if (this.#host.mode !== "start")
      this.#host.logger.log("warn", "the data directory has changed while this machine waited; reading it again", {
        "data-dir": directory.options.dataDir,
      });
    return result;
  }

  #serve(): Promise<MachineEvent> {
    const run = this.#running;
    const { id, clusterId } = run.server.member;
    return new Promise((resolve, reject) => {
      run.stopped
        .then((reason) => {
          const isRemoved = run.server.member.stateMachine.membership.isRemoved(id);
          resolve({ kind: "member-stopped", reason, member: { id, clusterId }, isRemoved, host: this.#change });
        })
        .catch(reject);
      this.#watcher?.whenChanged().then(() => resolve({ kind: "machine-changed" }), reject);
      this.#host.serve(run.server).then(() => void (run.isReady = true), reject);
    });
  }

  /** Writes the marker that keeps `quorate start` from running the removed member again. */
  async #markRemoval(): Promise<MachineEvent> {
    const { disk, logger } = this.#parts.ports;
    const { id, clusterId, identity, storage } = this.#running.server.member;
    const { dataDir, name, advertisePeerUrls } = storage.options;
    logger.log("warn", "the cluster has gone on without this member; its files are kept", { "data-dir": dataDir });
    await writeRemovalMarker(disk, dataDir, {
      former: { clusterId, id },
      seedPeers: [...storage.stateMachine.membership.list(), ...storage.remotes].flatMap(({ peerUrls }) => peerUrls),
      handshake: toJson(identity.lastHandshake()),
      own: { name, peerUrls: advertisePeerUrls },
    });
    return { kind: "stays-out" };
  }

  /** `quorate join` goes on if its cluster waits for this machine again, and the old files can be quarantined. */
  async #askIfAddedAgain(joiner: Joiner): Promise<MachineEvent> {
    const { member, hasServed } = this.#running.server;
    const { id, clusterId, options } = member;
    if (!(await joiner.isAddedAgain(clusterId, { id, hasServed })) || this.#isShutdown) return { kind: "stays-out" };
    const obstacle = whyNoQuarantine(this.#parts.ports.disk, options.dataDir);
    const outcome = obstacle === undefined ? "it starts again" : `it cannot quarantine its old files: ${obstacle}`;
    this.#host.logger.log("warn", `join: this member was removed and added again; ${outcome}`, {
      "removed-member-id": hexId(id),
      "data-dir": options.dataDir,
    });
    return obstacle === undefined ? { kind: "added-again", removedId: id } : { kind: "stays-out" };
  }
}
