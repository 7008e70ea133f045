/** Runs vitest once. */
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, dirname, join, relative } from "node:path";
import { type FileReport, judge, type Result } from "./results.ts";
import { testFiles } from "./tiers.ts";

export interface Checkout {
  readonly root: string;
  /** The path of the Node that runs the tests, and the programs that they start. */
  readonly node: string;
  /** The function of `scripts/lib/run.mjs`. */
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

export const fastRun = (root: string): VitestRun => ({ args: ["--project=fast*"], files: testFiles(root, "fast") });

const choosesTitles = (args: readonly string[]): boolean => args.some((arg) => /^(-t|--testNamePattern)/.test(arg));
const fromRoot = (root: string, path: string): string => relative(root, path).replaceAll("\\", "/");

function readReports(root: string, path: string): FileReport[] {
  if (!existsSync(path)) return [];
  const { testResults } = JSON.parse(readFileSync(path, "utf8")) as { testResults: FileReport[] };
  return testResults.map((report) => ({ ...report, name: fromRoot(root, report.name) }));
}

/** With the variable CI, a skipped test is a failure, unless the arguments choose tests by their titles. */
export async function runVitest(
  { root, node, run }: Checkout,
  { args, files, env: own, capture = false, timeoutMs = 3_600_000 }: VitestRun,
): Promise<{ result: Result; output: string }> {
  const folder = mkdtempSync(join(tmpdir(), "quorate-test-"));
  const reportPath = join(folder, "report.json");
  const reporters = ["--reporter=default", "--reporter=json", `--outputFile.json=${reportPath}`];
  const env: NodeJS.ProcessEnv = {
    ...process.env,
    ...own,
    ...(node !== process.execPath && { PATH: [dirname(node), process.env["PATH"]].join(delimiter) }),
    // Extra CAs add 0.1 s to each start of Node. So only the tests that download something pass them on.
    NODE_EXTRA_CA_CERTS: undefined,
    TEST_EXTRA_CA_CERTS: process.env["NODE_EXTRA_CA_CERTS"],
  };
  try {
    const words = [join(root, "node_modules/vitest/vitest.mjs"), "run", ...reporters, ...args];
    const { code, output } = await run(node, words, { env, capture, timeoutMs });
    const reports = readReports(root, reportPath);
    return {
      result: judge(reports, code, { files, allowsSkips: env["CI"] !== "true" || choosesTitles(args) }),
      output,
    };
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}
