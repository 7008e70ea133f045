// Runs vitest and counts its results.
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { stripVTControlCharacters } from "node:util";
import { root, run } from "./run.mjs";

/** @typedef {{ passed: number, failed: number, skipped: number }} Counts */

/**
 * Counts the results in vitest's JSON report, and prints a line for each failure. A file that cannot be loaded counts as one failure.
 *
 * @param {string} file
 * @returns {Counts}
 */
function countResults(file) {
  const report = JSON.parse(readFileSync(file, "utf8"));
  const failures = report.testResults.flatMap(({ name, status, message, assertionResults }) => {
    if (status !== "failed") return [];
    const path = relative(root, name);
    const tests = assertionResults.filter((test) => test.status === "failed");
    if (tests.length === 0) return [`${path}: ${firstLine(message)}`];
    return tests.map(({ fullName, failureMessages }) => `${path}: ${fullName}: ${firstLine(failureMessages[0])}`);
  });
  // The log of a long run may be shortened in the middle. Its end should tell what failed.
  for (const failure of failures) console.log(`failed: ${failure}`);
  return {
    passed: report.numPassedTests,
    failed: failures.length,
    skipped: report.numPendingTests + report.numTodoTests,
  };
}

/** @param {string} [text] */
function firstLine(text = "") {
  return stripVTControlCharacters(text).split("\n", 1)[0];
}

/**
 * Runs tests.
 *
 * @param {readonly string[]} args arguments for vitest: paths, or a title
 * @param {{ long: boolean, capture?: boolean, background?: boolean, timeoutMs?: number }} options long: also run the
 * files in `tests/long.json`.
 * @returns {Promise<Counts & { output: string }>}
 */
export async function runVitest(args, { long, capture = false, background = false, timeoutMs = 3_600_000 }) {
  const dir = mkdtempSync(join(tmpdir(), "quorate-test-"));
  const report = join(dir, "report.json");
  const reporters = ["--reporter=default", "--reporter=json", `--outputFile.json=${report}`];
  const env = {
    ...process.env,
    ...(long && { QUORATE_LONG_TESTS: "true" }),
    // Extra authorities add 0.1 s to each start of Node. So only the tests that download something pass them on.
    NODE_EXTRA_CA_CERTS: undefined,
    TEST_EXTRA_CA_CERTS: process.env["NODE_EXTRA_CA_CERTS"],
  };
  const { code, output } = await run(
    process.execPath,
    [join(root, "node_modules/vitest/vitest.mjs"), "run", ...reporters, ...args],
    {
      env,
      capture,
      background,
      timeoutMs,
    },
  );
  let counts = { passed: 0, failed: 0, skipped: 0 };
  try {
    counts = countResults(report);
  } catch {
    console.error("vitest wrote no report");
  } finally {
    rmSync(dir, { recursive: true, force: true });
  }
  if (code !== 0 && counts.failed === 0) {
    console.log(`failed: vitest ${args[0]} ended with ${code}: it found no test, or had an error outside of the tests`);
    counts.failed = 1;
  }
  return { ...counts, output };
}

/** Returns the last line of a test run. @param {Counts} counts */
export function summary({ passed, failed, skipped }) {
  return `${passed} passed, ${failed} failed${skipped > 0 ? `, ${skipped} skipped` : ""}`;
}
