// npm run test:long: runs the slow tests, two files at a time, in the order of tests/long.json. The tests of the
// packages, of consensus and of storage come first.
//
//   npm run test:long
//   npm run test:long -- --minutes 10    starts no new file after ten minutes, and lists the remaining ones
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { fail, parseArgs, root, since } from "./lib/run.mjs";
import { runVitest, summary } from "./lib/vitest.mjs";
import { setup } from "./setup.mjs";

const { options, rest } = parseArgs(process.argv.slice(2), ["minutes"]);
const minutes = Number(options["minutes"] ?? Number.POSITIVE_INFINITY);
if (!(minutes > 0) || rest.length > 0) fail("usage: npm run test:long [-- --minutes N]");
if (!(await setup())) {
  console.log("0 passed, 1 failed");
  process.exit(1);
}

/** @type {readonly string[]} */
const files = JSON.parse(readFileSync(join(root, "tests/long.json"), "utf8"));
const started = performance.now();
const endMs = started + minutes * 60_000;
const total = { passed: 0, failed: 0, skipped: 0 };
const waiting = [...files];

async function work() {
  while (waiting.length > 0 && performance.now() < endMs) {
    const file = waiting.shift();
    const begun = performance.now();
    // A file that is still running at the end gets half of the total time in addition.
    const timeoutMs = Number.isFinite(endMs) ? endMs - begun + minutes * 30_000 : 3_600_000;
    const { output, ...counts } = await runVitest([file, "--maxWorkers=1"], { long: true, capture: true, timeoutMs });
    for (const key of /** @type {const} */ (["passed", "failed", "skipped"])) total[key] += counts[key];
    console.log(`${counts.failed === 0 ? "ok  " : "FAIL"} ${file}: ${summary(counts)} (${since(begun)})`);
    if (counts.failed > 0) console.log(output);
  }
}
await Promise.all([work(), work()]);
if (waiting.length > 0) console.log(`not started after ${minutes} minutes:\n  ${waiting.join("\n  ")}`);
console.log(`in ${since(started)}`);
console.log(summary(total));
process.exitCode = total.failed > 0 ? 1 : 0;
