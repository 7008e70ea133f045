/** Judges the report of vitest. */
import { stripVTControlCharacters } from "node:util";

/** One file in vitest's JSON report. */
export interface FileReport {
  /** The path from the root of the repository. */
  readonly name: string;
  readonly status: string;
  readonly message?: string;
  readonly assertionResults: readonly {
    readonly fullName: string;
    readonly status: string;
    readonly failureMessages?: readonly string[];
  }[];
}

export interface Result {
  readonly passed: number;
  readonly skipped: number;
  /** One line for each failure. */
  readonly failures: readonly string[];
}

export interface Demands {
  /** Each of these files must have run. */
  readonly files: readonly string[];
  readonly allowsSkips: boolean;
}

export const failure = (line: string): Result => ({ passed: 0, skipped: 0, failures: [line] });

export function sumOf(results: readonly Result[]): Result {
  return {
    passed: results.reduce((sum, { passed }) => sum + passed, 0),
    skipped: results.reduce((sum, { skipped }) => sum + skipped, 0),
    failures: results.flatMap(({ failures }) => failures),
  };
}

const firstLine = (text = ""): string => stripVTControlCharacters(text).split("\n", 1).join();

function judgeFile({ name, status, message, assertionResults: tests }: FileReport, allowsSkips: boolean): Result {
  const failed = tests.filter((test) => test.status === "failed");
  const skipped = tests.filter((test) => test.status !== "failed" && test.status !== "passed");
  const passed = tests.length - failed.length - skipped.length;
  const failures = failed.map((test) => `${name}: ${test.fullName}: ${firstLine(test.failureMessages?.[0])}`);
  if (status === "failed" && failed.length === 0)
    failures.push(`${name}: ${firstLine(message) || "a hook has failed"}`);
  // A failure explains the skips after it.
  if (allowsSkips || failures.length > 0) return { passed, skipped: skipped.length, failures };
  const why = "skipped, but this run needs every test; a program or a right is probably missing";
  return { passed, skipped: 0, failures: skipped.map(({ fullName }) => `${name}: ${fullName}: ${why}`) };
}

/** @param exitCode that of vitest, which also tells of errors outside of the tests. */
export function judge(reports: readonly FileReport[], exitCode: number, { files, allowsSkips }: Demands): Result {
  const missing = files.filter((path) => !reports.some(({ name }) => name === path));
  const result = sumOf([
    ...reports.map((report) => judgeFile(report, allowsSkips)),
    ...missing.map((path) => failure(`${path} has no result; it did not start, or did not end`)),
  ]);
  if (exitCode === 0 || result.failures.length > 0) return result;
  const subject = files.length === 1 ? `${files.join()}: vitest` : "vitest";
  return sumOf([
    result,
    failure(`${subject} ended with ${exitCode}: it found no test, or had an error outside of one`),
  ]);
}

export function summary({ passed, failures, skipped }: Result): string {
  return `${passed} passed, ${failures.length} failed${skipped > 0 ? `, ${skipped} skipped` : ""}`;
}

/** Prints the end of a run. A long log may be shortened in the middle, so it names each failure. @returns the exit code. */
export function conclude(result: Result): number {
  for (const line of result.failures) console.log(`failed: ${line}`);
  console.log(summary(result));
  return result.failures.length === 0 ? 0 : 1;
}
