/** The command `quorate check`. */
import { escapeControls, type Logger } from "@quorate/base";
import { serverFlags, ValueError } from "@quorate/config";
import { checkMemberSettings, TerminalLog } from "@quorate/daemon/check";
import { withWholePeers } from "@quorate/daemon/start";
import { ZapLogger } from "@quorate/platform";
import { printHelp } from "../help-output.ts";
import { memberUsage } from "../member-usage.ts";
import { processStreams } from "../process-streams.ts";
import { chooseSource } from "./sources.ts";

const usage = `Usage: quorate check
       quorate check [--environment-file FILE] [start] [flags of the member]

Tests the settings of a member before a restart. It changes nothing, and works next to the running member.
It exits with 1 for what would stop the start, for a misspelt setting, and for a data directory other than that of the running member.

Without arguments, it tests the unit quorate: /etc/quorate/member.env and the drop-ins, as the user of the unit.
With arguments, or without that unit, it tests the flags and the variables with which this shell would start a member.

  --environment-file FILE   Take the variables from this file of systemd, and not from this shell. It may be repeated.
`;

const fileFlag = "environment-file";

/** Separates the paths of `--environment-file` from the arguments of the member. A path is empty if it is missing. */
function splitArguments(args: readonly string[]): { readonly files: string[]; readonly rest: string[] } {
  const [files, rest]: [string[], string[]] = [[], []];
  const words = args.values();
  for (const word of words) {
    const flag = /^--?environment-file(?:=(.*))?$/s.exec(word);
    if (flag === null) rest.push(word);
    else files.push(flag[1] ?? words.next().value ?? "");
  }
  return { files, rest };
}

function refuseUsage(flag: string, message: string): number {
  const names = serverFlags.map(({ name }) => name);
  memberUsage("quorate check", [fileFlag]).error({ stage: "usage", flag, message }, `\n${usage}`, names);
  return 2;
}

/** @param args the arguments after `check`. Returns the exit code. */
export async function runCheck(args: readonly string[]): Promise<number> {
  if (args.some((arg) => /^--?h(elp)?$/.test(arg))) {
    printHelp(processStreams, usage);
    return 0;
  }
  const { files, rest } = splitArguments(args);
  if (files.includes("")) return refuseUsage(`--${fileFlag}`, `flag needs an argument: -${fileFlag}`);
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
    const { title, variables, service } = chooseSource(files, rest.length > 0, logger);
    processStreams.out(`Checking ${escapeControls(title)}.\n`);
    const isStart = rest[0] === "start";
    const request = { args: withWholePeers(rest.slice(isStart ? 1 : 0)), variables, isStart, service };
    const command = await checkMemberSettings(
      { ...request, onSettings: (config) => terminal.showSettings(config) },
      logger,
    );
    if (command?.kind === "version") return refuseUsage("--version", "--version starts no member");
    const invalid = command?.kind === "refused" ? command.problems.find(({ stage }) => stage === "usage") : undefined;
    if (invalid !== undefined) return refuseUsage(invalid.flag, invalid.message);
  } catch (error) {
    if (!(error instanceof ValueError)) throw error;
    logger.log("error", error.message);
  }
  if (hasFailed) processStreams.err("Correct these settings before you restart the member.\n");
  else processStreams.out("OK: the member can start with these settings.\n");
  return hasFailed ? 1 : 0;
}
