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
function groupsOf(controller: "cpu" | "memory", read: Read): { folder: string; version: 1 | 2; isOwn: boolean }[] {
  return [...read("/proc/self/cgroup").matchAll(/^\d+:([^:\n]*):(\/.*)$/gm)].flatMap(([, names = "", group = ""]) => {
    if (names !== "" && !names.split(",").includes(controller)) return [];
    const version = names === "" ? 2 : 1;
    const root = version === 2 ? "/sys/fs/cgroup" : `/sys/fs/cgroup/${controller}`;
    const parts = [root, ...group.split("/").filter((name) => name !== "")];
    return parts.map((_, at) => ({
      folder: parts.slice(0, at + 1).join("/"),
      version,
      isOwn: at === parts.length - 1,
    }));
  });
}

/** Each is Infinity if there is none. */
export interface CgroupLimits {
  /** The limit of the process's own group, such as its container. */
  readonly ownBytes: number;
  /** The lowest limit of that group and of those above it, which the process may share with others. */
  readonly lowestBytes: number;
}

/** Above `memory.high`, the kernel throttles a process. The soft limit of version 1 is only a reservation. */
const limitFiles = { 1: ["memory.limit_in_bytes"], 2: ["memory.max", "memory.high"] } as const;

/** Node's `constrainedMemory` knows only the own group, and takes the reservation for a limit. */
export function cgroupLimits(read: Read = readOrEmpty): CgroupLimits {
  const limits = groupsOf("memory", read).flatMap(({ folder, version, isOwn }) => {
    const texts = limitFiles[version].map((name) => read(`${folder}/${name}`));
    const bytes = Math.min(...texts.map(Number).filter((one) => one > 0 && one < Number.MAX_SAFE_INTEGER));
    return texts.some((text) => text !== "") ? [{ bytes, isOwn }] : [];
  });
  // A container may see its own group only at the root of the mount, under another path than the kernel names.
  const own = limits.length === 1 ? limits[0] : limits.find(({ isOwn }) => isOwn);
  return {
    ownBytes: own?.bytes ?? Number.POSITIVE_INFINITY,
    lowestBytes: Math.min(...limits.map(({ bytes }) => bytes)),
  };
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
