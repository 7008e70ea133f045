/** Chooses the settings that `quorate check` tests: those of a unit, or those of its own command line. */
import { spawnSync } from "node:child_process";
import { existsSync, globSync, readFileSync } from "node:fs";
import { userInfo } from "node:os";
import type { Logger } from "@quorate/base";
import { goErrorText, ValueError } from "@quorate/config";
import { noService, type ServiceFacts } from "@quorate/daemon/check";
import { type EnvironmentFile, parseEnvironmentFile } from "./environment-file.ts";
import { isSetting, meantVariable } from "./spelling.ts";
import { unitCommandOf } from "./unit-command.ts";
import { loadedUnit, serviceFactsOf, systemdVersion, type Unit, unitEnvironmentFile } from "./unit.ts";

/** The command line of `quorate check`. */
export interface CheckLine {
  readonly unit: string | undefined;
  /** From `--environment-file`. */
  readonly files: readonly string[];
  /** The arguments of the member. */
  readonly args: readonly string[];
}

export interface SettingsSource {
  /** Completes the sentence "Checking …". */
  readonly title: string;
  readonly args: readonly string[];
  /** The arguments are all that the member gets. Otherwise settings with seed peers mean `quorate start`, as in the shipped unit. */
  readonly isWholeCommand: boolean;
  readonly variables: Readonly<Record<string, string | undefined>>;
  readonly service: ServiceFacts;
}

type Variables = Readonly<Record<string, string>>;

function readEnvironmentFile(path: string, version: number): EnvironmentFile {
  let text: string;
  try {
    text = readFileSync(path, "utf8");
  } catch (cause) {
    throw new ValueError(`cannot read ${path}: ${goErrorText(cause)}`, { cause });
  }
  const file = parseEnvironmentFile(text, version);
  if (file !== undefined) return file;
  throw new ValueError(`${path} is not in UTF-8, which systemd requires; save it in that encoding`);
}

/** Logs an error for each line that has no effect. A later line and a later file override an earlier one. */
function variablesOfFiles(paths: readonly string[], logger: Logger): Variables {
  const version = systemdVersion();
  const all = paths.flatMap((path) => {
    const { variables, ignoredLines, swallowedLines } = readEnvironmentFile(path, version);
    // The text of such a line may have a secret.
    const report = (lines: readonly number[], advice: string): void => {
      for (const line of lines) logger.log("error", `systemd ignores line ${line} of ${path}`, { advice });
    };
    report(ignoredLines, "write NAME=value, without `export`, and save the file without a byte order mark");
    report(
      swallowedLines,
      "remove the backslash at the end of the comment above it, which systemd before 254 continues",
    );
    return Object.entries(variables);
  });
  return Object.fromEntries(all);
}

/** Returns the files in the order of systemd. A required pattern without a file stays, so that reading it fails. */
export function pathsOfFiles(files: Unit["files"]): string[] {
  return files.flatMap(({ path, isOptional }) => {
    const found = /[*?[]/.test(path) ? globSync(path).toSorted() : [path];
    return isOptional ? found.filter((one) => existsSync(one)) : found.length > 0 ? found : path;
  });
}

/** Reports the variables that resemble a setting, and leaves them out. The server notices only those with its prefixes. */
function withoutMisspelt(variables: Variables, logger: Logger): Variables {
  const kept = Object.entries(variables).filter(([name]) => {
    const meant = meantVariable(name);
    if (meant !== undefined) logger.log("error", `the variable ${name} has no effect`, { advice: `write ${meant}` });
    return meant === undefined;
  });
  return Object.fromEntries(kept);
}

/** Root may read and write every file, so it would not notice what stops the member. */
function becomeUserOf(name: string, { user, groups }: Unit): void {
  const idsOf = (option: string): number[] => {
    const { status, stdout } = spawnSync("id", [option, "--", user], { encoding: "utf8" });
    if (status !== 0)
      throw new ValueError(`the unit ${name} has User=${user}, but this user does not exist; create it`);
    return stdout.trim().split(" ").map(Number);
  };
  const [[uid = 0], [primary = 0, ...others]] = [idsOf("-u"), idsOf("-G")];
  process.setgroups?.([primary, ...others, ...groups.map((group) => (/^\d+$/.test(group) ? Number(group) : group))]);
  process.setgid?.(primary);
  process.setuid?.(uid);
}

function enterDirectoryOf(name: string, { workingDirectory }: Unit, service: ServiceFacts): void {
  const path = workingDirectory === "~" ? userInfo().homedir : workingDirectory;
  try {
    process.chdir(path);
  } catch (cause) {
    if (service.prepares(path)) return process.chdir("/");
    throw new ValueError(`the unit ${name} has WorkingDirectory=${path}: ${goErrorText(cause)}`, { cause });
  }
}

/** @param typed arguments that replace those of the unit's command. @throws ValueError */
function sourceOfUnit(name: string, unit: Unit, typed: readonly string[], logger: Logger): SettingsSource {
  if (unit.isOutdated) throw new ValueError(`the unit ${name} has changed; run \`systemctl daemon-reload\` first`);
  const paths = pathsOfFiles(unit.files);
  const all = { ...unit.variables, ...variablesOfFiles(paths, logger) };
  const command = unit.command && unitCommandOf(unit.command, all);
  if (unit.command !== undefined && command === undefined && typed.length === 0)
    throw new ValueError(
      `cannot tell with which arguments the ExecStart= of the unit ${name} runs the member; put them after \`quorate check --unit ${name}\`, or \`--\` if there are none`,
    );
  // A variable such as ETCD_OPTS has its effect through the command.
  const read = Object.entries(all).filter(([one]) => isSetting(one) || command?.usedVariables.includes(one) !== true);
  const variables = withoutMisspelt(Object.fromEntries(read), logger);
  if (process.getuid?.() === 0 && unit.user !== "") becomeUserOf(name, unit);
  const service = serviceFactsOf(unit);
  enterDirectoryOf(name, unit, service);
  return {
    title: `the unit ${name}${paths.length === 0 ? "" : `, with ${paths.join(" and ")}`}`,
    args: typed.length > 0 ? typed : (command?.args ?? []),
    isWholeCommand: unit.command !== undefined,
    variables,
    service,
  };
}

/** A service does not get the variables of a shell, so a unit or a file replaces them. @throws ValueError */
export function chooseSource({ unit: named, files, args }: CheckLine, logger: Logger): SettingsSource {
  const isBare = files.length === 0 && args.length === 0;
  const name = named ?? "quorate";
  const unit = named !== undefined || isBare ? loadedUnit(name) : undefined;
  if (unit !== undefined) return sourceOfUnit(name, unit, args, logger);
  if (named !== undefined) throw new ValueError(`systemd has loaded no unit ${name}; see \`systemctl status ${name}\``);
  const paths = isBare && existsSync(unitEnvironmentFile) ? [unitEnvironmentFile] : files;
  const common = { args, isWholeCommand: false, service: noService };
  if (paths.length === 0)
    return { ...common, title: "the flags of this command, and the variables of this shell", variables: process.env };
  return { ...common, title: paths.join(" and "), variables: withoutMisspelt(variablesOfFiles(paths, logger), logger) };
}
