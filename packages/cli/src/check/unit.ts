/** The settings of the unit `quorate`, with its drop-ins, as systemd has loaded them. */
import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { resolve } from "node:path";
import type { ServiceFacts } from "@quorate/daemon/check";
import { ownerOf } from "@quorate/platform/other-processes";

export const unitEnvironmentFile = "/etc/quorate/member.env";
/** The first step of the unit creates this folder, and gives all its files to the user unless that user owns it. */
const stateFolder = "/var/lib/quorate";

export interface Unit {
  /** From `Environment=`. The files override them. */
  readonly variables: Readonly<Record<string, string>>;
  readonly files: readonly string[];
  /** Empty for root. */
  readonly user: string;
  readonly groups: readonly string[];
  readonly workingDirectory: string;
  readonly pid: number;
  readonly mayUseLowPorts: boolean;
  /** A drop-in has replaced the command, so the unit may have flags too. */
  readonly hasOwnCommand: boolean;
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

/** @param shown the output of `systemctl show`. @returns undefined if systemd has no such unit. */
export function parseUnit(shown: string): Unit | undefined {
  const all = (name: string): string[] =>
    shown.split("\n").flatMap((line) => (line.startsWith(`${name}=`) ? line.slice(name.length + 1) : []));
  const one = (name: string): string => all(name)[0] ?? "";
  if (one("LoadState") !== "loaded") return undefined;
  const files = all("EnvironmentFiles").flatMap((line) => {
    const [, path = "", isOptional] = /^(.*) \(ignore_errors=(?:(yes)|no)\)$/.exec(line) ?? [];
    return path === "" || (isOptional !== undefined && !existsSync(path)) ? [] : path;
  });
  return {
    variables: variablesIn(one("Environment")),
    files,
    user: one("User"),
    groups: `${one("Group")} ${one("SupplementaryGroups")}`.split(" ").filter((name) => name !== ""),
    workingDirectory: one("WorkingDirectory").replace(/^!/, "") || "/",
    pid: Number(one("MainPID")),
    mayUseLowPorts: one("AmbientCapabilities").includes("cap_net_bind_service"),
    hasOwnCommand: !one("ExecStart").includes("QUORATE_PEERS+start"),
    isOutdated: one("NeedDaemonReload") === "yes",
  };
}

/** Undefined if this machine does not run systemd, or has no such unit. */
export function loadedUnit(): Unit | undefined {
  const { status, stdout } = spawnSync("systemctl", ["show", "quorate.service"], { encoding: "utf8", timeout: 30_000 });
  return status === 0 ? parseUnit(stdout) : undefined;
}

/** Returns what the unit adds to the settings. Call it as the user of the unit. */
export function serviceFactsOf({ pid, mayUseLowPorts }: Unit): ServiceFacts {
  const isPrepared = ownerOf(stateFolder) !== process.getuid?.();
  return { pid, mayUseLowPorts, prepares: (path) => isPrepared && `${resolve(path)}/`.startsWith(`${stateFolder}/`) };
}
