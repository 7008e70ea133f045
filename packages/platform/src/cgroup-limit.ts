/** Node reads the memory limit of the own cgroup only. But a slice of systemd or a pod limits all groups below it. */
import { readFileSync } from "node:fs";

function readOrEmpty(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch {
    // Other systems have no cgroups, and a container sees only a part of them.
    return "";
  }
}

/** @param line of `/proc/self/cgroup`. Version 2 names no controllers. */
function limitFiles(line: string): string[] {
  const [, controllers, group] = /^\d+:([^:]*):(\/.*)$/.exec(line) ?? [];
  if (controllers === undefined || group === undefined) return [];
  if (controllers !== "" && !controllers.split(",").includes("memory")) return [];
  const [root, file] =
    controllers === "" ? ["/sys/fs/cgroup", "memory.max"] : ["/sys/fs/cgroup/memory", "memory.limit_in_bytes"];
  const folders = [root, ...group.split("/").filter((name) => name !== "")];
  return folders.map((_, at) => [...folders.slice(0, at + 1), file].join("/"));
}

/** Returns the lowest memory limit of this process's cgroup and of those above it. Infinity if there is none. */
export function cgroupLimitBytes(read: (path: string) => string = readOrEmpty): number {
  const files = read("/proc/self/cgroup").split("\n").flatMap(limitFiles);
  return Math.min(...files.map((path) => Number(read(path))).filter((bytes) => bytes > 0));
}
