/** Chooses the settings that `quorate check` tests: those of the unit, or those of its own command line. */
import { spawnSync } from "node:child_process";
import { isUtf8 } from "node:buffer";
import { existsSync, readFileSync } from "node:fs";
import type { Logger } from "@quorate/base";
import { goErrorText, ValueError } from "@quorate/config";
import type { ServiceFacts } from "@quorate/daemon/check";
import { parseEnvironmentFile } from "./environment-file.ts";
import { meantVariable } from "./spelling.ts";
import { loadedUnit, serviceFactsOf, type Unit, unitEnvironmentFile } from "./unit.ts";

export interface SettingsSource {
  /** Completes the sentence "Checking …". */
  readonly title: string;
  readonly variables: Readonly<Record<string, string | undefined>>;
  readonly service: ServiceFacts;
}

const noService: ServiceFacts = { pid: 0, mayUseLowPorts: false, prepares: () => false };

function readText(path: string): string {
  let bytes: Buffer;
  try {
    bytes = readFileSync(path);
  } catch (cause) {
    throw new ValueError(`cannot read ${path}: ${goErrorText(cause)}`, { cause });
  }
  if (isUtf8(bytes) && !bytes.includes(0)) return bytes.toString();
  throw new ValueError(`${path} is not in UTF-8, which systemd requires; save it in that encoding`);
}

/** Logs an error for each line that has no effect. A later line and a later file override an earlier one. */
function variablesOfFiles(paths: readonly string[], logger: Logger): Record<string, string> {
  const all = paths.flatMap((path) => {
    const { variables, ignoredLines } = parseEnvironmentFile(readText(path));
    // The text of such a line may have a secret.
    for (const line of ignoredLines)
      logger.log("error", `systemd ignores line ${line} of ${path}`, {
        advice: "write NAME=value, without `export`, and save the file without a byte order mark",
      });
    return Object.entries(variables);
  });
  return Object.fromEntries(all);
}

/** Reports the variables that resemble a setting, and leaves them out. The server notices only those with its prefixes. */
function withoutMisspelt(variables: Readonly<Record<string, string>>, logger: Logger): Record<string, string> {
  const kept = Object.entries(variables).filter(([name]) => {
    const meant = meantVariable(name);
    if (meant !== undefined) logger.log("error", `the variable ${name} has no effect`, { advice: `write ${meant}` });
    return meant === undefined;
  });
  return Object.fromEntries(kept);
}

/** Root may read and write every file, so it would not notice what stops the member. */
function becomeUserOf({ user, groups }: Unit): void {
  const { status, stdout } = spawnSync("id", ["-G", "--", user], { encoding: "utf8" });
  if (status !== 0) throw new ValueError(`the unit quorate has User=${user}, but this user does not exist; create it`);
  const [primary = 0, ...others] = stdout.trim().split(" ").map(Number);
  process.setgroups?.([primary, ...others, ...groups]);
  process.setgid?.(primary);
  process.setuid?.(user);
}

/** @throws ValueError */
function sourceOfUnit(unit: Unit, logger: Logger): SettingsSource {
  if (unit.isOutdated) throw new ValueError("the unit quorate has changed; run `systemctl daemon-reload` first");
  if (unit.hasOwnCommand)
    throw new ValueError(
      `the unit quorate has an ExecStart= of its own; as its user, run \`quorate check --environment-file ${unitEnvironmentFile}\` with the arguments of that line`,
    );
  const variables = withoutMisspelt({ ...unit.variables, ...variablesOfFiles(unit.files, logger) }, logger);
  if (process.getuid?.() === 0 && unit.user !== "") becomeUserOf(unit);
  process.chdir(unit.workingDirectory);
  return { title: `the unit quorate, with ${unit.files.join(" and ")}`, variables, service: serviceFactsOf(unit) };
}

/**
 * A service does not get the variables of a shell, so a file replaces them.
 *
 * @param files those of `--environment-file`. @throws ValueError
 */
export function chooseSource(files: readonly string[], hasArguments: boolean, logger: Logger): SettingsSource {
  const isOfUnit = files.length === 0 && !hasArguments;
  const unit = isOfUnit ? loadedUnit() : undefined;
  if (unit !== undefined) return sourceOfUnit(unit, logger);
  const paths = isOfUnit && existsSync(unitEnvironmentFile) ? [unitEnvironmentFile] : files;
  if (paths.length === 0)
    return {
      title: "the flags of this command, and the variables of this shell",
      variables: process.env,
      service: noService,
    };
  const variables = withoutMisspelt(variablesOfFiles(paths, logger), logger);
  return { title: paths.join(" and "), variables, service: noService };
}
