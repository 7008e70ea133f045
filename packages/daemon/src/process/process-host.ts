/** The `MachineHost` of a process: signals, the service manager, and the log lines and codes of an exit. */
import { errorText, invariant } from "@quorate/base";
import { BootError, diskErrorText } from "@quorate/datadir";
import type { MachineExit, MachineHost, MemberSetup } from "@quorate/machine";
import type { Member, MemberPorts, StartMode } from "@quorate/member";
import { NodeDisk, type ServiceManager, type ZapLogger } from "@quorate/platform";
import { hasWalFiles, type QuorateServer } from "@quorate/server";
import type { ServerConfig } from "@quorate/config";
import type { ServerSource } from "../launcher.ts";
import { awaitedMountOf } from "../volumes.ts";
import { startFields } from "./settings-log.ts";
import type { StartReport } from "./start-report.ts";
import type { TerminalLog } from "./terminal-log.ts";

const signals = ["SIGTERM", "SIGINT"] as const;

/** Time for closing a server whose member has stopped. */
const closeMs = 5000;

/** Exit code of a removed member. Service managers must not restart it (docs/troubleshooting.md). */
const removedExitCode = 80;

/** Exit code of a member that has stopped for another disk or timeline. A restart does no harm. */
const conflictExitCode = 81;

const removedError = "the member has been permanently removed from the cluster";

export function exitCodeOf(exit: MachineExit): number {
  if (exit.kind === "conflict") return exit.isFinal ? removedExitCode : conflictExitCode;
  // Without a confirmation, the others may still need this member's log and its vote, so it should be restarted.
  if (exit.kind === "removed" && exit.known) return removedExitCode;
  return exit.kind === "shutdown" ? 0 : 1;
}

/** etcd reports each failure of a start as "discovery failed", and scripts may search for that. */
export const startFailure = (mode: StartMode["kind"]): string =>
  mode === "start" ? "failed to start" : "discovery failed";

const fatalText = (error: unknown): string => diskErrorText(error) ?? errorText(error);

/** Tells whether an error is a bug: an `InvariantError` or a `TypeError`. */
const isBug = (error: Error): boolean => error instanceof TypeError || error.name === "InvariantError";

interface ProcessParts {
  readonly config: ServerConfig;
  readonly logger: ZapLogger;
  readonly manager: ServiceManager;
  /** Undefined unless the unit waits for one. */
  readonly startReport: StartReport | undefined;
  readonly terminal: TerminalLog | undefined;
}

type Host = MachineHost<QuorateServer>;

export class ProcessHost implements Host {
  readonly mode: StartMode["kind"];
  readonly configure: Host["configure"];
  readonly logger: ZapLogger;
  readonly shutdown: Promise<void>;
  readonly #source: ServerSource;
  readonly #parts: ProcessParts;
  #ports: MemberPorts | undefined;
  #signal: NodeJS.Signals | undefined;
  #onSignal: (signal: NodeJS.Signals) => void = () => undefined;
  #firstError: string | undefined;

  constructor(source: ServerSource, parts: ProcessParts) {
    this.mode = source.mode;
    this.configure = source.configure;
    this.#source = source;
    this.logger = parts.logger;
    this.#parts = parts;
    this.shutdown = new Promise((resolve) => {
      this.#onSignal = (signal) => {
        // One Ctrl-C can send two signals: one from the terminal and one from a parent process. Only the first counts.
        if (this.#signal !== undefined) return;
        this.#signal = signal;
        const name = signal === "SIGTERM" ? "terminated" : "interrupt";
        this.logger.log("info", "received signal; shutting down", { signal: name });
        resolve();
      };
    });
  }

  onStart(): void {
    const { config } = this.#parts;
    // Without a server, a signal ends the process at once.
    this.#releaseSignals();
    this.logger.log("info", "starting an etcd server", startFields(config, hasWalFiles(config, new NodeDisk())));
  }

  async setUp(): Promise<MemberSetup<QuorateServer>> {
    const setup = await this.#source.setUp();
    this.#ports = setup.ports;
    return setup;
  }

  awaitedMount(): string | undefined {
    return awaitedMountOf(this.#source.currentConfig());
  }

  /** Called when the machine begins to wait for other machines. @param member undefined if it runs none. */
  onWaiting(member?: Member): void {
    invariant(this.#ports !== undefined, "a machine waits before it is set up");
    this.#parts.startReport?.onWaiting({ config: this.#source.currentConfig(), ports: this.#ports, member });
  }

  async serve(server: QuorateServer): Promise<void> {
    const { manager, startReport, terminal } = this.#parts;
    if (terminal !== undefined) terminal.server = server;
    for (const name of signals) process.on(name, this.#onSignal);
    this.onWaiting(server.member);
    await server.serveClients();
    // The member may have been removed or stopped before it was ready.
    if (!server.hasServed) return;
    startReport?.onServing();
    // It logs its own failures, and the member has served without it.
    manager.notify({ isReady: true }).catch(() => undefined);
  }

  async stop(server: QuorateServer, isShutdown: boolean): Promise<void> {
    if (isShutdown) return await server.shutDown();
    const late = new Promise<void>((resolve) => {
      setTimeout(resolve, closeMs).unref();
    });
    await Promise.race([server.close().catch(() => undefined), late]);
  }

  report(exit: MachineExit): void {
    const { logger } = this;
    switch (exit.kind) {
      case "shutdown":
        return;
      case "conflict":
        if (exit.isFinal) logger.log("warn", "server error", { error: removedError });
        return logger.log("fatal", "this member stops, and keeps its data", { error: exit.message });
      case "removed":
        logger.log("warn", "server error", { error: removedError });
        if (!exit.known) return;
        return logger.log(
          "warn",
          "this member cannot rejoin with its data; move its --data-dir away before you add it again",
        );
      case "fatal":
        this.#firstError ??= fatalText(exit.error);
        return logger.log("fatal", "the member stopped after a fatal error", {
          error: fatalText(exit.error),
          stacktrace: exit.error instanceof Error ? (exit.error.stack ?? "") : "",
        });
      case "serve-failed": {
        this.#firstError ??= errorText(exit.error);
        const message = exit.error instanceof BootError ? startFailure(this.mode) : "listener failed";
        return logger.log("fatal", message, { error: errorText(exit.error) });
      }
      case "start-failed": {
        const { error } = exit;
        logger.log("fatal", startFailure(this.mode), { error: errorText(error) });
        if (error instanceof Error && error.stack !== undefined && isBug(error))
          process.stderr.write(`${error.stack}\n`);
      }
    }
  }

  /** The shutdown has logged many lines since the error, and a service manager shows only the last ones. */
  repeatError(exit: MachineExit): void {
    if (exitCodeOf(exit) === 1 && this.#firstError !== undefined)
      this.logger.log("error", "exiting because of an error", { error: this.#firstError });
  }

  /** Ends the process with the signal that it has received, so that its parent sees the usual exit status. */
  endWithSignal(): void {
    if (process.pid === 1) process.exit(0);
    this.#releaseSignals();
    process.kill(process.pid, this.#signal);
  }

  #releaseSignals(): void {
    for (const name of signals) process.off(name, this.#onSignal);
  }
}
