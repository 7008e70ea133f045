import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { PassThrough } from "node:stream";
import { Worker } from "node:worker_threads";
import { expect, test } from "vitest";
import { noteWarningsOfStream, throwOnWarnings } from "./node-warnings.ts";
import { runProgram } from "./program.ts";
import { Scope } from "./scope.ts";

const overflow = "setTimeout(() => {}, 2 ** 31)";
const line = "(node:7) TimeoutOverflowWarning: 2147483648 does not fit\n";

test.each([
  [
    "a running program",
    (scope) => scope.spawn({ name: "m1", command: process.execPath, args: ["-e", overflow] }).waitForExit(),
  ],
  ["a finished program", () => runProgram(process.execPath, ["-e", overflow])],
  ["a thread", () => once(new Worker(overflow, { eval: true, execArgv: [], stderr: true }).stderr, "end")],
  ["the test's process", () => new Promise((resolve) => setTimeout(resolve, 2 ** 31))],
  ["a log file", (scope) => writeFileSync(join(scope.dir(), "m1.log"), line)],
  [
    "a line that arrives in two parts",
    () => {
      const stream = new PassThrough();
      noteWarningsOfStream("m1", stream);
      stream.write(line.slice(0, 4));
      return once(stream.end(line.slice(4)), "end");
    },
  ],
])("a warning of Node is noticed in %s", async (_where, act) => {
  const scope = new Scope();
  await act(scope);
  await scope.close();
  expect(throwOnWarnings).toThrow(/TimeoutOverflowWarning/);
});

test.fails("a warning of Node fails a test that asserts nothing about it", async () => {
  await runProgram(process.execPath, ["-e", overflow]);
});

test("a warning of Quorate's own commands is no warning of Node", async () => {
  await runProgram(process.execPath, ["-e", "console.error('Warning: --peers has no effect')"]);
  expect(throwOnWarnings).not.toThrow();
});
