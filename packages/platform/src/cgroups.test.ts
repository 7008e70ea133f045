import { expect, test } from "vitest";
import { cgroupLimitBytes } from "./cgroups.ts";

test.each([
  ["no cgroups", "", {}, Number.POSITIVE_INFINITY],
  ["no limit", "0::/a/b\n", { "a/memory.max": "max\n", "a/b/memory.max": "max\n" }, Number.POSITIVE_INFINITY],
  ["a limited slice", "0::/a/b\n", { "a/memory.max": "500\n", "a/b/memory.max": "max\n" }, 500],
  ["a lower limit of its own", "0::/a/b\n", { "a/memory.max": "500\n", "a/b/memory.max": "300\n" }, 300],
  ["a container with its own systemd", "0::/a:b\n", { "memory.max": "700\n", "a:b/memory.max": "900\n" }, 700],
  [
    "version 1",
    "5:cpu:/c\n4:memory:/a/b\n0::/\n",
    { "memory/a/memory.limit_in_bytes": "500\n", "memory/c/memory.limit_in_bytes": "1\n" },
    500,
  ],
])("the lowest memory limit is found for a process with %s", (_title, groups, files, bytes) => {
  const read = (path) => (path === "/proc/self/cgroup" ? groups : (files[path.replace("/sys/fs/cgroup/", "")] ?? ""));
  expect(cgroupLimitBytes(read)).toBe(bytes);
});
