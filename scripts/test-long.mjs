// npm run test:long: runs the slow tests. tests/long.json lists their files by what they need from the machine, and
// long-tests/schedule.ts decides from that which files run at the same time.
//
//   npm run test:long
//   npm run test:long -- --minutes 10    starts no file after ten minutes. Each remaining file counts as skipped
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { availableParallelism, tmpdir } from "node:os";
import { join } from "node:path";
import { importProgram } from "./lib/program.mjs";
import { fail, parseArgs, root, since } from "./lib/run.mjs";
import { runVitest, summary } from "./lib/vitest.mjs";
import { setup } from "./setup.mjs";

/** Ends a file that hangs. The slowest one, in containers, needs over 15 minutes on an overloaded machine. */
const fileTimeoutMs = 25 * 60_000;
/** A file in the background can last as long as all others together. */
const backgroundTimeoutMs = 75 * 60_000;

const { options, rest } = parseArgs(process.argv.slice(2), ["minutes"]);
const minutes = Number(options["minutes"] ?? Number.POSITIVE_INFINITY);
if (!(minutes >= 0) || rest.length > 0) fail("usage: npm run test:long [-- --minutes N]");
if (!(await setup())) {
  console.log("0 passed, 1 failed");
  process.exit(1);
}

const { testSeed, runFiles, shuffled } = await importProgram("scripts/long-tests/index.ts");
const seed = testSeed;
process.env["TEST_SEED"] = String(seed); // A commit during the run does not change it.
const files = shuffled(JSON.parse(readFileSync(join(root, "tests/long.json"), "utf8")), seed);
console.log(`${files.length} files, TEST_SEED=${seed}`);

// Each file has its own vitest. With this cache, they compile each source file only once.
const cache = mkdtempSync(join(tmpdir(), "quorate-modules-"));
process.on("exit", () => rmSync(cache, { recursive: true, force: true }));
const flags = ["--maxWorkers=1", "--experimental.fsModuleCache", `--experimental.fsModuleCachePath=${cache}`];

const started = performance.now();
const total = { passed: 0, failed: 0, skipped: 0 };

async function run({ path: file, load }) {
  const background = load === "background";
  const begun = performance.now();
  const { output, ...counts } = await runVitest([file, ...flags], {
    long: true,
    capture: true,
    background,
    timeoutMs: background ? backgroundTimeoutMs : fileTimeoutMs,
  });
  for (const key of /** @type {const} */ (["passed", "failed", "skipped"])) total[key] += counts[key];
  console.log(`${counts.failed === 0 ? "ok  " : "FAIL"} ${file}: ${summary(counts)} (${since(begun)})`);
  if (counts.failed > 0) console.log(output);
}

const isLate = () => performance.now() - started >= minutes * 60_000;
const left = await runFiles(files, { cores: availableParallelism(), run, isLate });
for (const file of left) console.log(`skipped: ${file} was not started within ${minutes} minutes`);
total.skipped += left.length;
console.log(`in ${since(started)}`);
console.log(summary(total));
process.exitCode = total.failed > 0 ? 1 : 0;
