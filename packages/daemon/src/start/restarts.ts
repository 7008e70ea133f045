/** Looks at the machine in each round, and starts the server again when its `MachineSettings` no longer fit. */
import { setTimeout as sleep } from "node:timers/promises";
import { errorText, InvariantError, type Logger, type MemberId, LogThrottle } from "@quorate/base";
import { BootError } from "@quorate/datadir";
import { DirectoryChanged } from "@quorate/machine";
import type { MemberPorts, MemberStopReason } from "@quorate/member";
import { type StartAttempt, type Supervised, warnOfNoFlock } from "@quorate/server";
import type { ServerConfig } from "@quorate/config";
import { noteDirectory } from "./directory-notes.ts";
import { MachineSettings, type ReadCommand } from "./machine-settings.ts";

const roundMs = 1000;
const warningIntervalMs = 10_000;

export class Restarts {
  readonly #read: ReadCommand;
  #settings: MachineSettings;
  #config: ServerConfig;
  /** Of the last member that has run in this process. */
  #memberId: MemberId | undefined;
  #watched: MachineSettings | undefined;
  /** Ends what runs with the present settings. A machine that waits for its cluster asks `isOutdated` instead. */
  #onChange: (() => void) | undefined;

  constructor(read: ReadCommand, settings: MachineSettings, config: ServerConfig) {
    this.#read = read;
    this.#settings = settings;
    this.#config = config;
  }

  get isOutdated(): boolean {
    return this.#settings.change !== undefined;
  }

  /** See `StartHooks.supervise`. */
  async start<Server extends Supervised>(
    logger: Logger,
    onStop: (reason: MemberStopReason) => void,
    attempt: (given: StartAttempt) => Promise<Server>,
  ): Promise<Server> {
    let isStopped = false;
    const stop = (reason: MemberStopReason): void => {
      if (isStopped) return;
      isStopped = true;
      // After a mount, the member fails at its next new file.
      const isHidden = reason.kind === "fatal" && this.#settings.disk.replacedPath() !== undefined;
      onStop(isHidden ? { kind: "rejoin" } : reason);
    };
    for (let isChanged = this.isOutdated; ; isChanged = true) {
      this.#onChange = undefined;
      if (isChanged) await this.#chooseAgain(logger);
      if (this.#watched !== this.#settings) this.#begin(logger);
      try {
        const hold: StartAttempt["hold"] = (ports) => this.#hold(ports);
        const server = await attempt({
          config: this.#config,
          disk: this.#settings.disk,
          onStop: stop,
          hold,
          isChanged,
        });
        // A start that fails or only waits must not hide where the data is.
        await noteDirectory(this.#config, this.#settings.commandLine, logger);
        this.#memberId = await this.#settings.memberId();
        this.#onChange = () => void (server.isClosing || stop({ kind: "rejoin" }));
        return server;
      } catch (error) {
        if (error instanceof InvariantError || !(error instanceof DirectoryChanged || this.isOutdated)) throw error;
      }
    }
  }

  async #chooseAgain(logger: Logger): Promise<void> {
    const reason = this.#settings.change ?? "the data directory must be read again";
    const { command, settings } = await MachineSettings.make(this.#read);
    if (command.kind !== "serve" || settings === undefined) {
      const problems = command.kind === "refused" ? command.problems : [];
      throw new BootError([reason, ...problems.map(({ message }) => message)].join("; "));
    }
    const hasOtherFiles = this.#settings.isSwapped || this.#settings.disk.replacedPath() !== undefined;
    settings.isSwapped =
      hasOtherFiles && this.#memberId !== undefined && this.#memberId === (await settings.memberId());
    this.#settings = settings;
    this.#config = command.config;
    const { name, dataDir, initialAdvertisePeerUrls } = command.config;
    const fields = { reason, name, "data-dir": dataDir, "peer-urls": initialAdvertisePeerUrls.map(({ text }) => text) };
    logger.log("warn", "this machine starts again", fields);
  }

  #begin(logger: Logger): void {
    const settings = this.#settings;
    const { dataDir } = this.#config;
    this.#watched = settings;
    settings.onNoFlock = () => warnOfNoFlock(logger);
    if (settings.unused.length > 0) {
      const fields = { "data-dir": dataDir, unused: settings.unused, advice: "set --data-dir to the right one" };
      logger.log("warn", "several directories hold a member of this machine", fields);
    }
    this.#watch(settings, logger).catch((error: unknown) =>
      logger.log("error", "stopped looking at this machine", { error: errorText(error) }),
    );
  }

  async #watch(settings: MachineSettings, logger: Logger): Promise<void> {
    const logThrottle = new LogThrottle(() => performance.now(), warningIntervalMs);
    while (settings === this.#settings) {
      const mayWarn = logThrottle.passes("");
      const warn = (message: string, reason: string | undefined): void => {
        if (reason !== undefined && mayWarn) logger.log("warn", message, { reason });
      };
      warn("this machine waits for its cluster", settings.obstacle);
      if (settings.obstacle === undefined) warn("this member lacks its address", settings.absence);
      await sleep(roundMs, undefined, { ref: false });
      await settings.poll().catch((error: unknown) => warn("cannot look at this machine", errorText(error)));
      if (this.isOutdated) this.#onChange?.();
    }
  }

  async #hold(ports: Pick<MemberPorts, "listen">): Promise<void> {
    const reason = this.#settings.obstacle;
    if (reason === undefined) return;
    // For `quorate init`, an answer without a report means that the machine is starting, and not that it is empty.
    const listening = await ports.listen?.({
      reason,
      answer: async () => "{}",
      receive: async () => ({ status: 409, body: reason }),
    });
    await new Promise<void>((resolve) => {
      this.#onChange = resolve;
    });
    await listening?.close();
    throw new DirectoryChanged();
  }
}
