import { isatty } from "node:tty";
import { errorText, hideSecrets } from "@quorate/base";
import { BootError, diskErrorText } from "@quorate/datadir";
import type { MemberStopReason } from "@quorate/member";
import {
  LogOutputs,
  NodeDisk,
  notifyStarted,
  ServiceManager,
  tuneV8,
  warnOfResizes,
  ZapLogger,
} from "@quorate/platform";
import {
  AuditOutput,
  authVariableIn,
  hasWalFiles,
  QuorateServer,
  type ServerOverrides,
  type StartHooks,
} from "@quorate/server";
import {
  type CompleteFlags,
  type FlagProblem,
  goErrorText,
  helpText,
  readCommand,
  type ServerCommand,
  type ServerConfig,
  serverFlags,
  usageText,
  versionText,
  withoutStart,
} from "@quorate/config";
import { startFields } from "./settings-log.ts";
import { logFlags, TerminalLog } from "./terminal-log.ts";

type Environment = Readonly<Record<string, string | undefined>>;

/** Prints the texts that depend on the command and on its terminal. */
export interface UsageOutput {
  /** @param inTerminal the same text, with the commands last. */
  help(text: string, inTerminal: string): void;
  /** Reports an invalid command line. `flags` has the names of the valid flags. */
  error(problem: FlagProblem, usage: string, flags: readonly string[]): void;
}

/**
 * Runs a server until it stops. For `--help`, `--version` and invalid flags, it prints the same as etcd.
 *
 * @param args the command line without the program's name.
 * @returns the exit code. After a signal, the process ends with that signal instead.
 */
export async function runServer(
  args: readonly string[],
  env: Environment,
  usage: UsageOutput,
  hooks?: StartHooks,
): Promise<number> {
  // The YAML library takes time to load, so it is loaded only when needed.
  const namesFile = [...Object.keys(env), ...args].some((word) => /config.file/i.test(word));
  const parseYaml = namesFile ? (await import("@quorate/config/yaml")).parseYaml : undefined;
  let hasLogFlags = false;
  const read = (complete: CompleteFlags = withoutStart): ServerCommand => {
    const completeFlags: CompleteFlags = (flags) => {
      hasLogFlags = logFlags.some((name) => flags.isGiven(name));
      return complete(flags);
    };
    return readCommand(args, { variables: env, parseYaml, completeFlags });
  };
  const command = hooks === undefined ? read() : await hooks.readCommand(read);
  const terminal = hooks?.isQuorateStart === true && !hasLogFlags && isatty(2) ? openTerminal() : undefined;
  switch (command.kind) {
    case "version":
      process.stdout.write(
        versionText({ nodeVersion: process.version, platform: process.platform, arch: process.arch }),
      );
      return 0;
    case "help":
      usage.help(command.stdout, helpText("last"));
      return 0;
    case "refused": {
      const invalid = command.problems.find(({ stage }) => stage === "usage");
      const names = serverFlags.map(({ name }) => name);
      if (invalid !== undefined) usage.error(invalid, `${usageText}\n`, names);
      const logger = new ZapLogger(
        terminal ?? new LogOutputs(["stderr"]),
        { level: "info", format: "json" },
        "etcdmain/etcd.go:1",
      );
      for (const notice of command.notices) logger.log(notice.level, notice.message, notice.fields);
      if (invalid === undefined) reportProblems(logger, command.problems, hooks);
      return command.exitCode;
    }
    case "serve": {
      const logger = openLogger(command.config, terminal);
      if (typeof logger === "string") {
        process.stderr.write(`${logger}\n`);
        return 1;
      }
      terminal?.showSettings(command.config);
      logger.log("info", "Running: ", { args: ["quorate", ...hideSecrets(args)] });
      for (const notice of command.notices) logger.log(notice.level, notice.message, notice.fields);
      tuneV8(command.config.memoryLimitBytes);
      warnOfResizes(logger, command.config.memoryLimitBytes);
      return await serve(command.config, logger, env, { hooks, terminal });
    }
  }
}

/** etcd reports each failure of a start as "discovery failed", and scripts may search for that. */
const startFailure = (hooks: StartHooks | undefined): string =>
  hooks?.isQuorateStart === true ? "failed to start" : "discovery failed";

function reportProblems(logger: ZapLogger, problems: readonly FlagProblem[], hooks: StartHooks | undefined): void {
  for (const problem of problems) {
    const message = problem.stage === "start" ? startFailure(hooks) : "failed to verify flags";
    logger.log(problem.stage === "start" ? "fatal" : "error", message, { flag: problem.flag, error: problem.message });
  }
}

function openTerminal(): TerminalLog {
  const stderr = new LogOutputs(["stderr"]);
  return new TerminalLog({
    write: (text) => stderr.write(text),
    columns: () => process.stderr.columns || 80,
    wallMs: () => Date.now(),
  });
}

function openLogger(config: ServerConfig, terminal: TerminalLog | undefined): ZapLogger | string {
  try {
    return new ZapLogger(
      terminal ?? new LogOutputs(config.log.outputs, config.log.rotation),
      config.log,
      "etcdmain/etcd.go:1",
    );
  } catch (error) {
    return `--log-outputs ${config.log.outputs.join(",")}: ${goErrorText(error)}`;
  }
}

const signals = ["SIGTERM", "SIGINT"] as const;

async function serve(
  config: ServerConfig,
  logger: ZapLogger,
  env: Environment,
  { hooks, terminal }: { readonly hooks: StartHooks | undefined; readonly terminal: TerminalLog | undefined },
): Promise<number> {
  const { auditLog, rotation } = config.log;
  let audit: AuditOutput | undefined;
  try {
    if (auditLog !== "") audit = await AuditOutput.open({ auditLog, rotation }, logger);
  } catch (error) {
    logger.log("fatal", "cannot open the audit log", { error: `--audit-log ${auditLog}: ${goErrorText(error)}` });
    return 1;
  }
  const onStarted = (): void => notifyStarted(env, logger);
  const manager = new ServiceManager(env, logger);
  // An installer may start the missing members only when this one is ready.
  const onMissingMembers: ServerOverrides["onMissingMembers"] = ({ names, hasMajority }) =>
    void manager.notify({ isReady: hasMajority, status: `waiting for ${names.join(", ")} to bootstrap the cluster` });
  for (let once: Restart["once"]; ; ) {
    // A member that joins again has no data, but its cluster has passed this check.
    const authVariable = once === undefined ? authVariableIn(env) : undefined;
    const overrides = { hooks, once, audit, onStarted, onMissingMembers, authVariable };
    const end = await serveOnce(config, logger, manager, overrides, terminal);
    if (typeof end === "number") {
      await audit?.drain();
      // A request to a peer may still fail, and its line would hide the cause of the exit.
      logger.close();
      return end;
    }
    ({ once } = end);
  }
}

type Restart = Extract<MemberStopReason, { kind: "rejoin" }>;

/** Returns the exit code, unless the member must start again. */
async function serveOnce(
  config: ServerConfig,
  logger: ZapLogger,
  manager: ServiceManager,
  overrides: ServerOverrides,
  terminal: TerminalLog | undefined,
): Promise<number | Restart> {
  let stopped: (end: number | Restart) => void = () => undefined;
  const exit = new Promise<number | Restart>((resolve) => {
    stopped = resolve;
  });
  let server: QuorateServer;
  let fatalError: string | undefined;
  try {
    logger.log("info", "starting an etcd server", startFields(config, hasWalFiles(config, new NodeDisk())));
    server = await QuorateServer.start(
      config,
      logger,
      (reason) => {
        if (reason.kind === "fatal") fatalError ??= fatalText(reason.error);
        stopped(reason.kind === "rejoin" ? reason : report(logger, reason));
      },
      overrides,
    );
  } catch (error) {
    logger.log("fatal", startFailure(overrides.hooks), { error: errorText(error) });
    if (!(error instanceof BootError) && error instanceof Error && error.stack !== undefined && isBug(error)) {
      process.stderr.write(`${error.stack}\n`);
    }
    return 1;
  }
  if (terminal !== undefined) terminal.server = server;
  // One Ctrl-C can send two signals: one from the terminal and one from a parent process. Only the first counts.
  let stopping = false;
  const stopListening = (): void => {
    for (const name of signals) process.off(name, onFirst);
  };
  const onFirst = (signal: NodeJS.Signals): void => {
    if (stopping) return;
    stopping = true;
    onSignal(signal, server, logger, overrides.audit, stopListening).catch(() => process.exit(1));
  };
  for (const name of signals) process.on(name, onFirst);
  server.serveClients().then(
    () => {
      overrides.hooks?.onServing?.();
      return manager.notify({ isReady: true });
    },
    (error: unknown) => {
      const message = error instanceof BootError ? startFailure(overrides.hooks) : "listener failed";
      logger.log("fatal", message, { error: errorText(error) });
      fatalError ??= errorText(error);
      stopped(1);
    },
  );
  const end = await exit;
  await settle(server, closeMs);
  // The shutdown has logged many lines since the error, and a supervisor shows only the last ones.
  if (end === 1 && fatalError !== undefined) logger.log("error", "exiting because of an error", { error: fatalError });
  if (typeof end === "number") return end;
  if (stopping) return 0;
  stopListening();
  return end;
}

const fatalText = (error: unknown): string => diskErrorText(error) ?? errorText(error);

/** Tells whether an error is a bug: an `InvariantError` or a `TypeError`. */
const isBug = (error: Error): boolean => error instanceof TypeError || error.name === "InvariantError";

/** Exit code of a removed member. Supervisors must not restart it (docs/troubleshooting.md). */
const removedExitCode = 80;

/** Exit code of a member that has stopped for another disk or timeline. A restart does no harm. */
const conflictExitCode = 81;

const removedError = "the member has been permanently removed from the cluster";

/** Logs why the member stopped by itself. Returns the exit code. */
function report(logger: ZapLogger, reason: Exclude<MemberStopReason, { kind: "rejoin" }>): number {
  if (reason.kind === "conflict") {
    if (reason.isFinal) logger.log("warn", "server error", { error: removedError });
    logger.log("fatal", "this member stops, and keeps its data", { error: reason.message });
    return reason.isFinal ? removedExitCode : conflictExitCode;
  }
  if (reason.kind === "removed") {
    logger.log("warn", "server error", { error: removedError });
    // The other members may still need this member's log and its vote, so a supervisor should restart it.
    if (!reason.known) return 1;
    logger.log("warn", "this member cannot rejoin with its data; move its --data-dir away before you add it again");
    return removedExitCode;
  }
  const { error } = reason;
  logger.log("fatal", "the member stopped after a fatal error", {
    error: fatalText(error),
    stacktrace: error instanceof Error ? (error.stack ?? "") : "",
  });
  return 1;
}

/** Time for closing a server whose member has stopped. */
const closeMs = 5000;

/** Closes the server, but waits at most `limitMs`. */
async function settle(server: QuorateServer, limitMs: number): Promise<void> {
  const late = new Promise<void>((resolve) => {
    setTimeout(resolve, limitMs).unref();
  });
  await Promise.race([server.close().catch(() => undefined), late]);
}

/**
 * Stops the server, then ends the process with the same signal, so that the parent process sees the usual exit status.
 */
async function onSignal(
  signal: NodeJS.Signals,
  server: QuorateServer,
  logger: ZapLogger,
  audit: AuditOutput | undefined,
  stopListening: () => void,
): Promise<void> {
  logger.log("info", "received signal; shutting down", { signal: signal === "SIGTERM" ? "terminated" : "interrupt" });
  await server.shutDown();
  await audit?.drain();
  logger.close();
  if (process.pid === 1) process.exit(0);
  stopListening();
  process.kill(process.pid, signal);
}
