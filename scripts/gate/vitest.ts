/** Runs vitest once. */
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { type Cost, noteCosts } from "./costs.ts";
import { type FileReport, judge, type Result } from "./results.ts";

/** The exports of `scripts/lib/run.mjs` that the runner needs. */
export interface Checkout {
  readonly root: string;
  readonly run: (
    command: string,
    args: readonly string[],
    options: { env?: NodeJS.ProcessEnv; capture?: boolean; timeoutMs?: number },
  ) => Promise<{ code: number; output: string }>;
}

export interface VitestRun {
  readonly args: readonly string[];
  /** Each of these files must run. */
  readonly files: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  /** Returns the output instead of printing it. */
  readonly capture?: boolean;
  readonly timeoutMs?: number;
}

/** Lets vitest find the slow files too. */
export const withSlowFiles: Readonly<Record<string, string>> = { QUORATE_LONG_TESTS: "true" };
export const fastConfig = "--config=vitest.fast.config.ts";

const choosesTitles = (args: readonly string[]): boolean => args.some((arg) => /^(-t|--testNamePattern)/.test(arg));
const fromRoot = (root: string, path: string): string => relative(root, path).replaceAll("\\", "/");

function readReports(root: string, path: string): FileReport[] {
  if (!existsSync(path)) return [];
  const { testResults } = JSON.parse(readFileSync(path, "utf8")) as { testResults: FileReport[] };
  return testResults.map((report) => ({ ...report, name: fromRoot(root, report.name) }));
}

/** Keeps what `tests/setup.ts` has measured, for the files whose tests have all passed. */
function keepCosts(root: string, path: string, reports: readonly FileReport[]): void {
  if (!existsSync(path)) return;
  const whole = reports.filter(({ assertionResults }) => assertionResults.every(({ status }) => status === "passed"));
  const rows = readFileSync(path, "utf8")
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line) as [string, Cost])
    .filter(([file]) => whole.some(({ name }) => name === file));
  noteCosts(root, Object.fromEntries(rows));
}

/** With the variable CI, a skipped test is a failure, unless the arguments choose tests by their titles. */
export async function runVitest(
  { root, run }: Checkout,
  { args, files, env: own, capture = false, timeoutMs = 3_600_000 }: VitestRun,
): Promise<{ result: Result; output: string }> {
  const folder = mkdtempSync(join(tmpdir(), "quorate-test-"));
  const [reportPath, costsPath] = [join(folder, "report.json"), join(folder, "costs")];
  const reporters = ["--reporter=default", "--reporter=json", `--outputFile.json=${reportPath}`];
  const env: NodeJS.ProcessEnv = {
    ...process.env,
    ...own,
    TEST_COSTS_FILE: costsPath,
    // Extra authorities add 0.1 s to each start of Node. So only the tests that download something pass them on.
    NODE_EXTRA_CA_CERTS: undefined,
    TEST_EXTRA_CA_CERTS: process.env["NODE_EXTRA_CA_CERTS"],
  };
  try {
    const words = [join(root, "node_modules/vitest/vitest.mjs"), "run", ...reporters, ...args];
    const { code, output } = await run(process.execPath, words, { env, capture, timeoutMs });
    const reports = readReports(root, reportPath);
    if (env["TEST_SCALE"] !== "full") keepCosts(root, costsPath, reports);
    return {
      result: judge(reports, code, { files, allowsSkips: env["CI"] !== "true" || choosesTitles(args) }),
      output,
    };
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}
