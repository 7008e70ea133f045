/** `npm test` and `npm run test:long`. Together they run each test file once. Both return the exit code. */
import { createRequire } from "node:module";
import { pathToFileURL } from "node:url";
import type * as Vitest from "vitest/node";
import { conclude } from "./results.ts";
import { matching, testFiles } from "./tiers.ts";
import { type Checkout, fastRun, runVitest, type VitestRun } from "./vitest.ts";

/** A computed URL keeps vitest out of the bundle of this script. In a test on Windows, the bare name is not found. */
const vitestApi = pathToFileURL(createRequire(import.meta.url).resolve("vitest/node")).href;

async function runFor(root: string, args: readonly string[]): Promise<VitestRun> {
  const fast = fastRun(root);
  if (args.length === 0) return fast;
  // Only vitest knows whether a word is a path, or the value of an option.
  const { parseCLI } = (await import(vitestApi)) as typeof Vitest;
  const { filter, options } = parseCLI(["vitest", "run", ...args], { allowUnknownOptions: true });
  const choosesFiles = filter.length > 0 || options.project !== undefined;
  return { args: choosesFiles ? args : [...fast.args, ...args], files: [] };
}

/** @param args for vitest. A path or a project chooses among all files, also the slow ones. */
export async function test(checkout: Checkout, args: readonly string[]): Promise<number> {
  const run = await runFor(checkout.root, args);
  return conclude((await runVitest(checkout, run)).result);
}

export async function testLong(
  checkout: Checkout,
  filters: readonly string[],
  options: { readonly gate?: boolean },
): Promise<number> {
  const { root } = checkout;
  const files = matching(options.gate === true ? testFiles(root, "gate") : testFiles(root, "gate", "long"), filters);
  return conclude((await runVitest(checkout, { args: files, files, timeoutMs: 4 * 3_600_000 })).result);
}
