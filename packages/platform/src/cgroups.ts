/** Reads the own cgroup and those above it, because a slice of systemd or a pod limits all groups below it. */
import { readFileSync } from "node:fs";

export function readOrEmpty(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch {
    // Other systems have no cgroups, and a container sees only a part of them.
    return "";
  }
}

type Read = (path: string) => string;

/** Returns the folders of these groups for one controller. Version 2 names no controllers. */
function groupsOf(controller: "cpu" | "memory", read: Read): { folder: string; version: 1 | 2 }[] {
  return [...read("/proc/self/cgroup").matchAll(/^\d+:([^:\n]*):(\/.*)$/gm)].flatMap(([, names = "", group = ""]) => {
    if (names !== "" && !names.split(",").includes(controller)) return [];
    const version = names === "" ? 2 : 1;
    const root = version === 2 ? "/sys/fs/cgroup" : `/sys/fs/cgroup/${controller}`;
    const parts = [root, ...group.split("/").filter((name) => name !== "")];
    return parts.map((_, at) => ({ folder: parts.slice(0, at + 1).join("/"), version }));
  });
}

/** Returns the lowest memory limit, or Infinity if there is none. Node knows only that of the own group. */
export function cgroupLimitBytes(read: Read = readOrEmpty): number {
  const limits = groupsOf("memory", read).map(({ folder, version }) =>
    Number(read(`${folder}/${version === 2 ? "memory.max" : "memory.limit_in_bytes"}`)),
  );
  return Math.min(...limits.filter((bytes) => bytes > 0));
}

/** Returns for how long CPU limits have stopped these groups in total. */
export function cgroupThrottledMs(read: Read = readOrEmpty): number {
  let sumMs = 0;
  for (const { folder, version } of groupsOf("cpu", read)) {
    // The statistics of a large group are costly, so only a group with a limit is asked for them.
    if (!/^\d/.test(read(`${folder}/${version === 2 ? "cpu.max" : "cpu.cfs_quota_us"}`))) continue;
    const [, count = 0] = /^throttled_(?:usec|time) (\d+)$/m.exec(read(`${folder}/cpu.stat`)) ?? [];
    sumMs += Number(count) / (version === 2 ? 1e3 : 1e6);
  }
  return sumMs;
}
