import { expect, test } from "vitest";
import { cgroupLimits } from "./cgroups.ts";

const none = Number.POSITIVE_INFINITY;
const unlimited = "9223372036854771712\n";

test.each([
  ["no cgroups", "", {}, none, none],
  ["no limit", "0::/a/b\n", { "a/memory.max": "max\n", "a/b/memory.max": "max\n" }, none, none],
  ["a limited slice", "0::/a/b\n", { "a/memory.max": "500\n", "a/b/memory.max": "max\n" }, none, 500],
  ["MemoryHigh on its slice", "0::/a/b\n", { "a/memory.high": "500\n", "a/b/memory.max": "max\n" }, none, 500],
  ["MemoryHigh of its own", "0::/a\n", { "a/memory.high": "400\n", "a/memory.max": "500\n" }, 400, 400],
  ["a lower limit of its own", "0::/a/b\n", { "a/memory.max": "500\n", "a/b/memory.max": "300\n" }, 300, 300],
  ["a container", "0::/\n", { "memory.max": "700\n", "memory.high": "max\n" }, 700, 700],
  ["a container with its own systemd", "0::/a:b\n", { "memory.max": "700\n", "a:b/memory.max": "900\n" }, 900, 700],
  ["a container of version 1", "4:memory:/docker/a\n0::/\n", { "memory/memory.limit_in_bytes": "500\n" }, 500, 500],
  [
    "a reservation of version 1",
    "4:memory:/a\n",
    { "memory/a/memory.limit_in_bytes": unlimited, "memory/a/memory.soft_limit_in_bytes": "200\n" },
    none,
    none,
  ],
  [
    "a limited parent in version 1",
    "5:cpu:/c\n4:memory:/a/b\n0::/\n",
    {
      "memory/a/memory.limit_in_bytes": "500\n",
      "memory/a/b/memory.limit_in_bytes": unlimited,
      "memory/c/memory.limit_in_bytes": "1\n",
    },
    none,
    500,
  ],
])("the memory limits are found for a process with %s", (_title, groups, files, ownBytes, lowestBytes) => {
  const read = (path) => (path === "/proc/self/cgroup" ? groups : (files[path.replace("/sys/fs/cgroup/", "")] ?? ""));
  expect(cgroupLimits(read)).toEqual({ ownBytes, lowestBytes });
});
