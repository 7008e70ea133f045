import { expect, test } from "vitest";
import { nextJob, runScheduled } from "../../scripts/gate/schedule.ts";
import { pause } from "../support/index.ts";

const kinds = {
  a: { cost: { cpu: 10, wall: 100 }, isAlone: true },
  d: { cost: { cpu: 10, wall: 100 }, isDelicate: true },
  l: { cost: { cpu: 1, wall: 200 } },
  s: { cost: { cpu: 40, wall: 50 } },
};
/** Each letter is a file: alone, delicate, long or short. */
const jobsLike = (letters) => letters.split("").map((letter) => ({ letter, ...kinds[letter] }));
const repeated = (count, ...values) => Array.from({ length: count }, () => values).flat();
const machines = {
  idle: repeated(30, 0),
  busy: repeated(30, 1),
  crowded: repeated(30, 1.5),
  "crowded with pauses": repeated(10, 5, 0, 0),
  "idle again": [...repeated(30, 9), ...repeated(30, 0)],
  "hardly measured": repeated(29, 0),
};

test.each([
  { remaining: "sla", running: "", machine: "crowded", cores: 2, next: "a" },
  { remaining: "sl", running: "", machine: "crowded", cores: 2, next: "l" },
  { remaining: "lda", running: "", machine: "idle", cores: 2, next: "a" },
  { remaining: "ld", running: "", machine: "idle", cores: 2, next: "d" },
  { remaining: "ld", running: "d", machine: "idle", cores: 2, next: "d" },
  { remaining: "ld", running: "d", machine: "crowded", cores: 2, next: undefined },
  { remaining: "l", running: "d", machine: "idle", cores: 8, next: undefined },
  { remaining: "a", running: "s", machine: "idle", cores: 8, next: undefined },
  { remaining: "s", running: "a", machine: "idle", cores: 8, next: undefined },
  { remaining: "sl", running: "ss", machine: "busy", cores: 2, next: "l" },
  { remaining: "sl", running: "l", machine: "crowded", cores: 2, next: undefined },
  { remaining: "sl", running: "l", machine: "crowded with pauses", cores: 2, next: undefined },
  { remaining: "sl", running: "l", machine: "idle again", cores: 2, next: "l" },
  { remaining: "sl", running: "l", machine: "hardly measured", cores: 2, next: undefined },
  { remaining: "s", running: "lllll", machine: "idle", cores: 2, next: "s" },
  { remaining: "s", running: "llllll", machine: "idle", cores: 2, next: undefined },
  { remaining: "", running: "", machine: "idle", cores: 2, next: undefined },
])(
  "of the slow files $remaining, $next starts next to $running on $cores cores that are $machine",
  ({ remaining, running, machine, cores, next }) => {
    expect(nextJob(jobsLike(remaining), jobsLike(running), { cores, samples: machines[machine] })?.letter).toBe(next);
  },
);

test.each([9, 4, 0])("each slow file either runs once or is returned, if there is time for %i of 9", async (count) => {
  const [jobs, started] = [jobsLike("sslslslsa"), []];
  const run = async (job) => void started.push(job);
  const left = await runScheduled(jobs, { cores: 2, demand: () => 0, run, isLate: () => started.length >= count });
  expect([started.length, left.length, new Set([...started, ...left]).size]).toEqual([count, 9 - count, 9]);
});

test("a second slow file waits while the machine is crowded, and starts next to the first one afterwards", async () => {
  const [samples, startedAt] = [[], []];
  const demand = () => (samples.push(samples.length < 35 ? 50 : 0), samples.at(-1));
  const run = async () => {
    startedAt.push(samples.length);
    while (startedAt.length < 2) await pause(10);
  };
  await runScheduled(jobsLike("ls"), { cores: 2, demand, run, isLate: () => false });
  expect(startedAt).toEqual([0, 35 + 30]);
});
