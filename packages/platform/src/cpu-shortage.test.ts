import { expect, test } from "vitest";
import { CpuShortage } from "./cpu-shortage.ts";

const version1 = (ms) => ({
  "/proc/self/cgroup": "3:cpuset:/\n2:cpu,cpuacct:/pod/member\n",
  "/sys/fs/cgroup/cpu/pod/member/cpu.cfs_quota_us": "30000\n",
  "/sys/fs/cgroup/cpu/pod/member/cpu.stat": `nr_throttled 7\nthrottled_time ${ms * 1e6}\n`,
});
const version2 = (ms) => ({
  "/proc/self/cgroup": "0::/pod/member\n",
  "/sys/fs/cgroup/pod/member/cpu.max": "max 100000\n",
  "/sys/fs/cgroup/pod/cpu.max": "30000 100000\n",
  "/sys/fs/cgroup/pod/cpu.stat": `nr_throttled 7\nthrottled_usec ${ms * 1e3}\n`,
});

/** Each phase has its seconds, and the percentages in which the thread runs, waits, and its group is throttled. */
function after(phases, groups = version2) {
  const ms = { now: 0, ran: 0, waited: 0, throttled: 0 };
  const files = () => ({
    "/proc/thread-self/schedstat": `${ms.ran * 1e6} ${ms.waited * 1e6} 9\n`,
    ...groups(ms.throttled),
  });
  const cpu = new CpuShortage((path) => files()[path] ?? "");
  cpu.update(0);
  for (const { seconds = 10, ran, waited, throttled = 0, frozenMs = 0 } of phases) {
    ms.now += frozenMs;
    for (let step = 0; step < 10 * seconds; step++) {
      for (const [name, more] of Object.entries({ now: 100, ran, waited, throttled })) ms[name] += more;
      cpu.update(ms.now);
    }
  }
  return cpu;
}

const calm = { ran: 20, waited: 1 };
const starved = { ran: 15, waited: 52 };

test.each([
  ["a calm host", false, false, [calm]],
  ["much work of its own", false, false, [{ ran: 95, waited: 5 }]],
  ["a load that members and clients share", false, false, [{ ran: 35, waited: 60 }]],
  ["short waits of an idle thread", false, false, [{ ran: 2, waited: 20 }]],
  ["a limit that only holds up other processes", false, false, [{ ...calm, throttled: 90 }]],
  ["one second on a busy host", true, false, [calm, { ...starved, seconds: 1 }]],
  ["the first second of a start on a busy host", true, false, [{ ...starved, seconds: 1 }]],
  ["ten seconds on a busy host", true, true, [calm, starved]],
  ["the end of a shortage", false, false, [starved, { ...calm, seconds: 3 }]],
])("after %s, a shortage is acute: %s, and lasting: %s", (_, isAcute, isLasting, phases) => {
  const cpu = after(phases);
  expect([cpu.isAcute, cpu.lasting !== undefined]).toEqual([isAcute, isLasting]);
});

test.each([
  ["ten seconds on a calm host", false, calm],
  ["ten seconds on a busy host", true, starved],
  ["a freeze of 4 s and 3 s on a busy host", true, { ...starved, frozenMs: 4000, seconds: 3 }],
  ["a freeze of 5 s and 9 s on a busy host", false, { ...starved, frozenMs: 5000, seconds: 9 }],
  ["a freeze of 5 s and 11 s on a busy host", true, { ...starved, frozenMs: 5000, seconds: 11 }],
])("after %s, a thread wants long turns: %s", (_, expected, phase) => {
  expect(after([starved, phase]).wantsLongTurns).toBe(expected);
});

test.each([10, 30, 50, 80])("both versions of cgroups show an exhausted limit of %i percent of a core", (ran) => {
  const phases = [{ seconds: 12, ran, waited: 100 - ran, throttled: 2 * (100 - ran) }];
  for (const groups of [version1, version2])
    expect(after(phases, groups).lasting).toBe(`its CPU limit stops it for ${100 - ran} % of the time`);
});

test("a system without these counts shows no shortage", () => {
  expect(after([starved], () => ({ "/proc/thread-self/schedstat": "" })).lasting).toBeUndefined();
});
