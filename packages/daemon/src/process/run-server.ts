import { isatty } from "node:tty";
import { hideSecrets } from "@quorate/base";
import type { StartMode } from "@quorate/member";
import { supervise } from "@quorate/machine";
import { isJournal, LogOutputs, ServiceManager, tuneV8, warnOfResizes, ZapLogger } from "@quorate/platform";
import { AuditOutput, authVariableIn, type ServerOverrides } from "@quorate/server";
import {
  type CompleteFlags,
  type FlagProblem,
  goErrorText,
  helpText,
  type ServerCommand,
  type ServerConfig,
  serverFlags,
  usageText,
  versionText,
  withoutStart,
} from "@quorate/config";
import { flagsLauncher, type Launch, type Launcher, readerOf } from "../launcher.ts";
import { exitCodeOf, ProcessHost, startFailure } from "./process-host.ts";
import { StartReport } from "./start-report.ts";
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
  launcher: Launcher = flagsLauncher(withoutStart),
): Promise<number> {
  const readLine = await readerOf(args, env);
  let hasLogFlags = false;
  const read = (complete: CompleteFlags): ServerCommand =>
    readLine((flags) => {
      hasLogFlags = logFlags.some((name) => flags.isGiven(name));
      return complete(flags);
    });
  const launch = await launcher.launch(read);
  const { command } = launch;
  // `quorate start` replaces no command of etcd, so its log may differ from etcd's.
  const terminal = launcher.mode === "start" && !hasLogFlags ? openTerminal(env) : undefined;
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
      if (invalid === undefined) reportProblems(logger, command.problems, launcher.mode);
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
      return await serve(command.config, logger, env, { launch, terminal });
    }
  }
}

function reportProblems(logger: ZapLogger, problems: readonly FlagProblem[], mode: StartMode["kind"]): void {
  for (const problem of problems) {
    const message = problem.stage === "start" ? startFailure(mode) : "failed to verify flags";
    logger.log(problem.stage === "start" ? "fatal" : "error", message, { flag: problem.flag, error: problem.message });
  }
}

/** Returns undefined unless a person reads the log: in a terminal, or in the journal of a unit that asks for plain text. */
function openTerminal(env: Environment): TerminalLog | undefined {
  const isTerminal = isatty(2);
  if (!isTerminal && !(env["QUORATE_PLAIN_JOURNAL"] === "true" && isJournal(2))) return undefined;
  const stderr = new LogOutputs(["stderr"]);
  return new TerminalLog({
    write: (text, level) => stderr.write(text, level),
    columns: isTerminal ? () => process.stderr.columns || 80 : undefined,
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

async function serve(
  config: ServerConfig,
  logger: ZapLogger,
  env: Environment,
  { launch, terminal }: { readonly launch: Launch; readonly terminal: TerminalLog | undefined },
): Promise<number> {
  const { auditLog, rotation } = config.log;
  let audit: AuditOutput | undefined;
  try {
    if (auditLog !== "") audit = await AuditOutput.open({ auditLog, rotation }, logger);
  } catch (error) {
    logger.log("fatal", "cannot open the audit log", { error: `--audit-log ${auditLog}: ${goErrorText(error)}` });
    return 1;
  }
  const { QUORATE_STARTED_FILE: startedFile = "" } = env;
  const startReport = startedFile === "" ? undefined : new StartReport(startedFile, logger);
  const manager = new ServiceManager(env, logger);
  // An installer may start the missing members only when this one is ready.
  const onMissingMembers: ServerOverrides["onMissingMembers"] = ({ names, hasMajority }) =>
    // oxlint-disable-next-line typescript/no-floating-promises -- it never rejects
    void manager.notify({ isReady: hasMajority, status: `waiting for ${names.join(", ")} to bootstrap the cluster` });
  const source = launch.sourceOf(config, logger, {
    audit,
    onDiscovering: () => host.onWaiting(),
    onWaiting: () => host.onWaiting(),
    onMissingMembers,
    authVariable: authVariableIn(env),
  });
  const host: ProcessHost = new ProcessHost(source, { config, logger, manager, startReport, terminal });
  const exit = await supervise(host);
  host.repeatError(exit);
  await audit?.drain();
  // A request to a peer may still fail, and its line would hide the cause of the exit.
  logger.close();
  if (exit.kind === "shutdown") host.endWithSignal();
  return exitCodeOf(exit);
}
