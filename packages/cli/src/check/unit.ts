/** The settings of a unit, with its drop-ins, as systemd has loaded them. */
import { spawnSync } from "node:child_process";
import { existsSync, realpathSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import type { ServiceFacts } from "@quorate/daemon/check";
import { ownerOf } from "@quorate/platform/other-processes";
import { isBelow, type PathRule, pathRulesOf, providedFolders, whyForbidden } from "./sandbox.ts";
import { shownWords } from "./unit-command.ts";

export const unitEnvironmentFile = "/etc/quorate/member.env";
/** The first step of the shipped unit creates this folder, and gives all its files to the user unless that user owns it. */
const stateFolder = "/var/lib/quorate";

export interface Unit {
  /** From `Environment=`. The files override them. */
  readonly variables: Readonly<Record<string, string>>;
  /** Each path may be a pattern. */
  readonly files: readonly { readonly path: string; readonly isOptional: boolean }[];
  /** Empty for root, and for a user that exists only while the unit runs. */
  readonly user: string;
  readonly groups: readonly string[];
  readonly workingDirectory: string;
  readonly pid: number;
  readonly mayUseLowPorts: boolean;
  readonly memoryBytes: number;
  /** The words of `ExecStart=`. Undefined for the shipped line, which has no flags, and lets the settings choose the start mode. */
  readonly command: readonly string[] | undefined;
  readonly preparesStateFolder: boolean;
  readonly providedFolders: readonly string[];
  readonly pathRules: readonly PathRule[];
  /** Its standard output is a socket, which cannot be opened by a path. */
  readonly logsToJournal: boolean;
  /** The files of the unit have changed since systemd has loaded them. */
  readonly isOutdated: boolean;
}

/** `systemctl show` puts an assignment with special characters into quotation marks. */
function variablesIn(list: string): Record<string, string> {
  const items = [...list.matchAll(/"((?:[^"\\]|\\.)*)"|\S+/g)].map(
    ([word, quoted]) => quoted?.replaceAll(/\\(.)/g, "$1") ?? word,
  );
  return Object.fromEntries(items.map((item) => [item.slice(0, item.indexOf("=")), item.slice(item.indexOf("=") + 1)]));
}

/**
 * @param shown the output of `systemctl show`.
 * @param unitText the output of `systemctl cat`.
 * @returns undefined if systemd has no such unit.
 */
export function parseUnit(shown: string, unitText: string): Unit | undefined {
  const all = (name: string): string[] =>
    shown.split("\n").flatMap((line) => (line.startsWith(`${name}=`) ? line.slice(name.length + 1) : []));
  const one = (name: string): string => all(name)[0] ?? "";
  if (one("LoadState") !== "loaded") return undefined;
  const files = all("EnvironmentFiles").flatMap((line) => {
    const [, path, isOptional] = /^(.*) \(ignore_errors=(?:(yes)|no)\)$/.exec(line) ?? [];
    return path === undefined ? [] : { path, isOptional: isOptional !== undefined };
  });
  const [, command = ""] = /argv\[\]=(.*?) ; ignore_errors=/.exec(one("ExecStart")) ?? [];
  const memoryLimits = ["MemoryMax", "MemoryHigh", "MemoryLimit"].map((name) => Number(one(name)));
  return {
    variables: variablesIn(one("Environment")),
    files,
    user: one("DynamicUser") === "yes" ? "" : one("User"),
    groups: `${one("Group")} ${one("SupplementaryGroups")}`.split(" ").filter((name) => name !== ""),
    workingDirectory: one("WorkingDirectory").replace(/^!/, "") || "/",
    pid: Number(one("MainPID")),
    mayUseLowPorts: one("AmbientCapabilities").includes("cap_net_bind_service"),
    memoryBytes: Math.min(...memoryLimits.filter((bytes) => bytes > 0)),
    command: one("ExecStart").includes("QUORATE_PEERS+start") ? undefined : shownWords(command, unitText),
    preparesStateFolder: all("ExecStartPre").some((line) => line.includes(stateFolder) && line.includes("chown")),
    providedFolders: providedFolders(one),
    pathRules: pathRulesOf(one),
    logsToJournal: one("StandardOutput").startsWith("journal"),
    isOutdated: one("NeedDaemonReload") === "yes",
  };
}

/** Returns an empty text if the command fails, as on a machine without systemd. */
function systemctl(...args: string[]): string {
  const { status, stdout } = spawnSync("systemctl", args, { encoding: "utf8", timeout: 30_000 });
  return status === 0 ? stdout : "";
}

/** Undefined if this machine does not run systemd, or has no such unit. */
export function loadedUnit(name: string): Unit | undefined {
  const full = name.endsWith(".service") ? name : `${name}.service`;
  return parseUnit(systemctl("show", "--", full), systemctl("cat", "--", full));
}

/** Returns the major version of the running systemd, or 0 without one. */
export const systemdVersion = (): number => Number(/\d+/.exec(systemctl("show", "--property=Version"))?.[0] ?? 0);

/** Resolves the links in the part of an absolute path that exists. */
const withoutLinks = (path: string): string =>
  existsSync(path) ? realpathSync(path) : join(withoutLinks(dirname(path)), basename(path));

/** Returns what the unit adds to the settings. Call it as the user of the unit. */
export function serviceFactsOf(unit: Unit): ServiceFacts {
  const { pid, mayUseLowPorts, memoryBytes, preparesStateFolder, logsToJournal } = unit;
  const folders = [...unit.providedFolders, ...(preparesStateFolder ? [stateFolder] : [])];
  const prepared = folders.filter((folder) => ownerOf(folder) !== process.getuid?.());
  const rules = unit.pathRules.map((rule) => ({ ...rule, path: withoutLinks(resolve(rule.path)) }));
  return {
    pid,
    mayUseLowPorts,
    memoryBytes,
    prepares: (path) => prepared.some((folder) => isBelow(resolve(path), folder)),
    whyDenied: (path, use) => {
      if (!/^\/(dev\/std(out|err)|(dev|proc\/self)\/fd\/[12])$/.test(path))
        return whyForbidden(rules, withoutLinks(resolve(path)), use);
      return logsToJournal ? "the unit logs to the journal, which has no path; write stdout or stderr" : undefined;
    },
  };
}
