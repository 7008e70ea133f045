import { matchesGlob } from "node:path";
import { expect, test, vi } from "vitest";
import { filesOf } from "../../scripts/lib/files.mjs";
import { nextFile, runFiles, shuffled } from "../../scripts/long-tests/schedule.ts";
import config from "../../vitest.config.ts";
import longTests from "../long.json" with { type: "json" };
import { repositoryRoot } from "../support/index.ts";

const loads = { a: "alone", g: "background", b: "busy", w: "waiting" };
/** Each letter is a file with one of these loads. */
const filesLike = (letters) => letters.split("").map((letter, at) => ({ path: `${letter}${at}`, load: loads[letter] }));

test.each([
  { remaining: "wba", running: "", cores: 2, next: "a2" },
  { remaining: "wba", running: "w", cores: 8, next: undefined },
  { remaining: "wb", running: "a", cores: 8, next: undefined },
  { remaining: "wb", running: "", cores: 2, next: "b1" },
  { remaining: "wb", running: "w", cores: 2, next: "b1" },
  { remaining: "wb", running: "ww", cores: 2, next: undefined },
  { remaining: "bw", running: "ggb", cores: 2, next: "w1" },
  { remaining: "bw", running: "bw", cores: 2, next: undefined },
  { remaining: "b", running: "b", cores: 2, next: "b0" },
  { remaining: "b", running: "bw", cores: 2, next: undefined },
  { remaining: "w", running: "ww", cores: 2, next: "w0" },
  { remaining: "b", running: "b", cores: 1, next: undefined },
  { remaining: "wbg", running: "bb", cores: 2, next: "g2" },
  { remaining: "g", running: "a", cores: 2, next: undefined },
  { remaining: "", running: "", cores: 2, next: undefined },
])(
  "of the slow files $remaining, $next starts next to $running on $cores cores",
  ({ remaining, running, cores, next }) => {
    expect(nextFile(filesLike(remaining), filesLike(running), cores)?.path).toBe(next);
  },
);

/** Runs files that take one minute each, and starts none after `minutes`. */
async function runWithin(minutes, files) {
  vi.useFakeTimers({ now: 0 });
  const started: string[] = [];
  const run = ({ path }) => new Promise((resolve) => setTimeout(resolve, 60_000, started.push(path)));
  const left = runFiles(files, { cores: 2, run, isLate: () => Date.now() >= minutes * 60_000 });
  await vi.runAllTimersAsync();
  const tookMinutes = Date.now() / 60_000;
  vi.useRealTimers();
  return { started, left: await left, tookMinutes };
}

test("each slow file runs once, and waiting files run next to busy ones", async () => {
  const files = filesLike("wwbbbbgga");
  const { started, left, tookMinutes } = await runWithin(60, files);
  expect(started.toSorted()).toEqual(files.map(({ path }) => path).toSorted());
  expect([left, tookMinutes]).toEqual([[], 4]);
});

test("slow files that come too late are named, and another seed leaves out other files", async () => {
  const all = Object.values(longTests).flat();
  const first = await runWithin(10, shuffled(longTests, 1));
  expect([...first.started, ...first.left].toSorted()).toEqual(all.toSorted());
  expect(first.tookMinutes).toBe(10);
  expect((await runWithin(10, shuffled(longTests, 1))).left).toEqual(first.left);
  expect((await runWithin(10, shuffled(longTests, 2))).left.toSorted()).not.toEqual(first.left.toSorted());
});

test("npm test or npm run test:long runs each test file of the repository, and only one of them does", async () => {
  const tests = (await filesOf(repositoryRoot)).filter((file) => /\.test\.\w+$/.test(file));
  expect(tests.filter((file) => !config.test.include.some((pattern) => matchesGlob(file, pattern)))).toEqual([]);
  const slow = Object.values(longTests).flat();
  expect(slow.toSorted()).toEqual(tests.filter((file) => slow.includes(file)).toSorted());
  expect(Object.keys(longTests)).toEqual(Object.values(loads));
});
