/** The command `quorate check`. */
import { escapeControls, type Logger } from "@quorate/base";
import { EndpointError } from "@quorate/client";
import { serverFlags, ValueError } from "@quorate/config";
import { checkMemberSettings, type CheckRequest, TerminalLog } from "@quorate/daemon/check";
import { joinLauncher } from "@quorate/daemon/join";
import { withWholePeers } from "@quorate/daemon/start";
import { ZapLogger } from "@quorate/platform";
import { printHelp } from "../help-output.ts";
import { JoinUsageError, parseJoinLine, withoutJoinVariables } from "../join.ts";
import { memberUsage } from "../member-usage.ts";
import { processStreams } from "../process-streams.ts";
import { type CheckLine, chooseSource, type SettingsSource } from "./sources.ts";

const usage = `Usage: quorate check [--unit NAME]
       quorate check [--environment-file FILE] [start | join CLIENT_URL] [flags of the member]

Tests the settings of a member before a restart. It changes nothing, and works next to the running member.
It exits with 1 for what would keep the member from serving, for a misspelt setting, and for a data directory other than that of the running member.

Without arguments, it tests the unit quorate: /etc/quorate/member.env and the drop-ins, as the user of the unit.
With arguments, or without that unit, it tests the flags and the variables with which this shell would start a member.

  --unit NAME               Test this unit of systemd, such as etcd. Further arguments replace those of its ExecStart=.
  --environment-file FILE   Take the variables from this file of systemd, and not from this shell. It may be repeated.
`;

const ownFlags = ["environment-file", "unit"];

/** Separates the flags of this command from the arguments of the member. Returns an exit code for a wrong line. */
function parseCheckLine(all: readonly string[]): CheckLine | number {
  const [units, files, args]: [string[], string[], string[]] = [[], [], []];
  const words = all.values();
  for (const word of words) {
    const [, name, attached] = /^--?(environment-file|unit)(?:=(.*))?$/s.exec(word) ?? [];
    const value = name === undefined ? word : (attached ?? words.next().value ?? "");
    if (name !== undefined && value === "") return refuseUsage(`--${name}`, `flag needs an argument: -${name}`);
    (name === undefined ? args : name === "unit" ? units : files).push(value);
  }
  if (units.length > 1) return refuseUsage("--unit", "--unit is given twice; check one unit at a time");
  if (units.length > 0 && files.length > 0)
    return refuseUsage("--environment-file", "a unit names its own files; leave out --environment-file or --unit");
  return { unit: units[0], files, args };
}

/** @throws JoinUsageError, EndpointError */
function startOf({
  args,
  variables,
  isWholeCommand,
}: SettingsSource): Pick<CheckRequest, "args" | "variables" | "mode"> {
  const [verb, ...rest] = args;
  if (verb === "start") return { args: withWholePeers(rest), variables, mode: "start" };
  if (verb !== "join") return { args: withWholePeers(args), variables, mode: isWholeCommand ? "flags" : "by-settings" };
  const join = parseJoinLine(rest, variables);
  return { args: join.rest, variables: withoutJoinVariables(variables), mode: joinLauncher(join, join.rest) };
}

function refuseUsage(flag: string, message: string): number {
  const names = serverFlags.map(({ name }) => name);
  memberUsage("quorate check", ownFlags).error({ stage: "usage", flag, message }, `\n${usage}`, names);
  return 2;
}

/** @param args the arguments after `check`. Returns the exit code. */
export async function runCheck(args: readonly string[]): Promise<number> {
  if (args.some((arg) => /^--?h(elp)?$/.test(arg))) {
    printHelp(processStreams, usage);
    return 0;
  }
  const line = parseCheckLine(args);
  if (typeof line === "number") return line;
  const terminal = new TerminalLog({
    write: (text, level) => (level === "info" ? processStreams.out(text) : processStreams.err(text)),
    columns: undefined,
    wallMs: () => Date.now(),
  });
  const lines = new ZapLogger(terminal, { level: "warn", format: "json" });
  let hasFailed = false;
  const logger: Logger = {
    log: (level, message, fields) => {
      hasFailed ||= level === "error";
      lines.log(level, message, fields);
    },
  };
  try {
    const source = chooseSource(line, logger);
    processStreams.out(`Checking ${escapeControls(source.title)}.\n`);
    const command = await checkMemberSettings(
      { ...startOf(source), service: source.service, onSettings: (config) => terminal.showSettings(config) },
      logger,
    );
    if (command?.kind === "version") return refuseUsage("--version", "--version starts no member");
    const invalid = command?.kind === "refused" ? command.problems.find(({ stage }) => stage === "usage") : undefined;
    if (invalid !== undefined) return refuseUsage(invalid.flag, invalid.message);
  } catch (error) {
    if (!(error instanceof ValueError || error instanceof JoinUsageError || error instanceof EndpointError))
      throw error;
    logger.log("error", error.message);
  }
  if (hasFailed) processStreams.err("Correct these settings before you restart the member.\n");
  else processStreams.out("OK: the member can start with these settings.\n");
  return hasFailed ? 1 : 0;
}
