/** Runs the commands in a small checkout. A function stands in for vitest, apart from the last test. */
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import * as gate from "../../scripts/gate/index.ts";
import { enduranceFile } from "../../scripts/gate/tiers.ts";
import { run as runReally } from "../../scripts/lib/run.mjs";
import { repositoryRoot, Scope } from "../support/index.ts";

const [fast, a, b, stories] = ["packages/fast", "tests/a", "tests/b", "tests/seeds/stories"].map(
  (name) => `${name}.test.ts`,
);
const scope = new Scope();
let lines = [];

beforeEach(() => {
  lines = [];
  vi.spyOn(console, "log").mockImplementation((line) => lines.push(line));
  vi.stubEnv("CI", "true");
});
afterEach(() => scope.close());

/** `statuses` has the result of the only test of a file. With `lost`, the report lacks the file. */
function checkoutWith(statuses = {}, slow = [a, b]) {
  const root = scope.dir();
  const runs = [];
  for (const path of [fast, ...slow]) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), "");
  }
  const run = async (command, args, { env }) => {
    if (command === "git") return { code: 0, output: "commit" };
    const path = args.find((arg) => slow.includes(arg)) ?? fast;
    runs.push({ path, scale: env.TEST_SCALE, seed: env.TEST_SEED, slice: env.TEST_SLICE });
    const status = statuses[path] ?? "passed";
    const tests = [{ fullName: "it", status: status === "unhandled" ? "passed" : status }];
    const testResults = status === "lost" ? [] : [{ name: join(root, path), status, assertionResults: tests }];
    writeFileSync(args.find((arg) => arg.startsWith("--outputFile")).split("=")[1], JSON.stringify({ testResults }));
    return { code: status === "failed" || status === "unhandled" ? 1 : 0, output: "" };
  };
  return { root, run, runs, node: process.execPath };
}

test.each([
  ["passed", "true", 0, "1 passed, 0 failed"],
  ["failed", "", 1, "0 passed, 1 failed"],
  ["skipped", "", 0, "0 passed, 0 failed, 1 skipped"],
  ["skipped", "true", 1, "0 passed, 1 failed"],
  ["todo", "true", 1, "0 passed, 1 failed"],
  ["lost", "", 1, "0 passed, 1 failed"],
  ["unhandled", "", 1, "1 passed, 1 failed"],
])("with the result '%s' and CI=%s, both commands exit with %i", async (status, ci, code, last) => {
  vi.stubEnv("CI", ci);
  const checkout = checkoutWith({ [fast]: status, [a]: status }, [a]);
  expect([await gate.test(checkout, []), lines.at(-1)]).toEqual([code, last]);
  expect([await gate.testLong(checkout, [], {}), lines.at(-1)]).toEqual([code, last]);
});

test.each([
  ["--maxWorkers=1", true],
  ["--maxWorkers 1", true],
  ["-t vote", true],
  ["--no-color tests/e2e", false],
  ["tests/e2e -t vote", false],
  ["--project gate", false],
])("npm test -- %s runs only the fast files: %s", async (line, isFast) => {
  const checkout = checkoutWith();
  const run = vi.spyOn(checkout, "run");
  await gate.test(checkout, line.split(" "));
  const passed = run.mock.lastCall[1].join(" ");
  expect([passed.includes("--project=fast*"), passed.endsWith(line)]).toEqual([isFast, true]);
});

test("--gate runs only the files of the gate, and their programs find the chosen Node", async () => {
  const checkout = { ...checkoutWith({}, [a, stories]), node: "/other/node" };
  const run = vi.spyOn(checkout, "run");
  expect(await gate.testLong(checkout, [], { gate: true })).toBe(0);
  const [command, args, { env }] = run.mock.lastCall;
  expect([command, env.PATH.split(delimiter)[0]]).toEqual(["/other/node", "/other"]);
  expect(args.filter((arg) => arg.endsWith(".test.ts"))).toEqual([stories]);
});

test("a soak continues with its seed, repeats only what has not passed, and is followed by one with a new seed", async () => {
  const statuses = { [b]: "failed" };
  const checkout = checkoutWith(statuses);
  expect(await gate.soak(checkout, [a], { seed: "7" })).toBe(0);
  expect(await gate.soak(checkout, [], { minutes: "0" })).toBe(3);
  await expect(gate.soak(checkout, [], { seed: "8" })).rejects.toThrow("seed 7 is unfinished");
  expect(await gate.soak(checkout, [], {})).toBe(1);
  statuses[b] = "passed";
  expect([await gate.soak(checkout, [], {}), lines.at(-1)]).toEqual([0, "3 passed, 0 failed"]);
  expect(checkout.runs.splice(0)).toEqual([a, fast, b, b].map((path) => ({ path, scale: "full", seed: "7" })));
  await gate.soak(checkout, [], {});
  expect(checkout.runs.filter(({ seed }) => seed !== "7")).toHaveLength(3);
});

test("the parts of a soak run each file and each slice of the stories once", async () => {
  const checkout = checkoutWith({}, [a, b, stories]);
  for (const part of ["1/3", "2/3", "3/3"]) expect(await gate.soak(checkout, [], { part, new: true })).toBe(0);
  const names = checkout.runs.map(({ path, slice }) => [path, slice].join());
  expect([names.length, new Set(names).size]).toEqual([43, 43]);
});

test("the endurance test gets its duration, and enough time for it", async () => {
  const checkout = checkoutWith({}, [a, enduranceFile]);
  const run = vi.spyOn(checkout, "run");
  for (const [duration, minutes] of [
    [undefined, 120],
    ["1h30m", 90],
    ["0.5h", 30],
    ["24d", 34_560],
  ]) {
    expect(await gate.soak(checkout, ["endurance"], { duration })).toBe(0);
    const { env, timeoutMs } = run.mock.lastCall[2];
    expect([env.TEST_MINUTES, timeoutMs > minutes * 60_000, timeoutMs < 2 ** 31]).toEqual([`${minutes}`, true, true]);
  }
});

test.each([
  [["tests/c"], {}, 'has "tests/c" in its path'],
  [[], { part: "3/2" }, "--part needs"],
  [[], { part: "2" }, "--part needs"],
  [[], { minutes: "1h" }, "--minutes needs"],
  [[a], { duration: "2h" }, "--duration has no effect"],
  ...["2", "", "0m", "2 hours", "1..5h", "25d"].map((duration) => [[], { duration }, "--duration needs"]),
  [[], { seed: "-1" }, "--seed needs"],
])("a soak refuses %j with %j", async (filters, options, text) => {
  await expect(gate.soak(checkoutWith({}, [a, enduranceFile]), filters, options)).rejects.toThrow(text);
});

test("in CI, each way in which vitest skips a test is a failure", async () => {
  const { root } = checkoutWith({}, [a]);
  mkdirSync(join(root, "node_modules"));
  symlinkSync(join(repositoryRoot, "node_modules/vitest"), join(root, "node_modules/vitest"), "junction");
  writeFileSync(
    join(root, a),
    `import { describe, test } from "vitest";
    test("runs", () => {});
    test("late", ({ skip }) => skip());
    describe.runIf(false)("group", () => void test("early", () => {}));`,
  );
  const run = (command, args, options) => runReally(command, args, { ...options, cwd: root, capture: true });
  expect([await gate.testLong({ root, run, node: process.execPath }, [], {}), lines.at(-1)]).toEqual([
    1,
    "1 passed, 2 failed",
  ]);
});
