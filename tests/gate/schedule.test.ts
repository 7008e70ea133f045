import { expect, test } from "vitest";
import { nextJob, runScheduled } from "../../scripts/gate/schedule.ts";

const kinds = {
  a: { cost: { cpu: 10, wall: 300 }, isAlone: true },
  t: { cost: { cpu: 400, wall: 200 } },
  b: { cost: { cpu: 100, wall: 100 } },
  h: { cost: { cpu: 30, wall: 70 } },
  w: { cost: { cpu: 1, wall: 50 } },
};
/** Each letter is a file: alone, using two cores, busy, half busy, or waiting. */
const jobsLike = (letters) => letters.split("").map((letter) => ({ letter, ...kinds[letter] }));

test.each([
  { remaining: "wba", running: "", cores: 2, next: "a" },
  { remaining: "a", running: "w", cores: 8, next: undefined },
  { remaining: "w", running: "a", cores: 8, next: undefined },
  { remaining: "whb", running: "b", cores: 2, next: "b" },
  { remaining: "whb", running: "bh", cores: 2, next: "h" },
  { remaining: "whb", running: "bb", cores: 2, next: undefined },
  { remaining: "t", running: "b", cores: 2, next: "t" },
  { remaining: "w", running: "wwwww", cores: 2, next: "w" },
  { remaining: "w", running: "wwwwwww", cores: 2, next: undefined },
  { remaining: "t", running: "", cores: 1, next: "t" },
  { remaining: "w", running: "b", cores: 1, next: undefined },
  { remaining: "", running: "", cores: 2, next: undefined },
])(
  "of the slow files $remaining, $next starts next to $running on $cores cores",
  ({ remaining, running, cores, next }) => {
    expect(nextJob(jobsLike(remaining), jobsLike(running), cores)?.letter).toBe(next);
  },
);

test.each([9, 4, 0])("each slow file either runs once or is returned, if there is time for %i of 9", async (count) => {
  const [jobs, started] = [jobsLike("wwbhbbtha"), []];
  const run = async (job) => void started.push(job);
  const left = await runScheduled(jobs, { cores: 2, run, isLate: () => started.length >= count });
  expect([started.length, left.length, new Set([...started, ...left]).size]).toEqual([count, 9 - count, 9]);
});
