// Plants bugs ("mutants") into the production code, in bundles and in tests. The source files stay unchanged.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { root, run, tools } from "./run.mjs";

/**
 * A change of one place in one file.
 *
 * @typedef {{ id: string, what: string, file: string, from: string, to: string,
 *   checkers: readonly string[], tests?: readonly string[], transcript?: string }} Mutant
 */

/** @param {Mutant | undefined} mutant @returns {import("esbuild").Plugin[]} */
export function planted(mutant) {
  if (mutant === undefined) return [];
  const path = join(root, mutant.file);
  const setup = (build) =>
    build.onLoad({ filter: /\.ts$/ }, (args) => {
      if (args.path !== path) return undefined;
      const parts = readFileSync(path, "utf8").split(mutant.from);
      if (parts.length !== 2)
        throw new Error(`${mutant.id}: its text "from" occurs ${parts.length - 1} times in ${mutant.file}, not once`);
      return { contents: parts.join(mutant.to), loader: "ts" };
    });
  return [{ name: "mutant", setup }];
}

/**
 * Runs the tests of a mutant, file by file, until one fails.
 *
 * @param {readonly string[]} files
 * @param {Mutant | undefined} mutant undefined means the unchanged code.
 * @returns {Promise<{ found: number, seen: number, output: string }>} number of files that failed, and number of files
 * that ran.
 */
export async function runTests(files, mutant) {
  const env = {
    ...process.env,
    // Some bugs show only in a few of the random rounds.
    TEST_SCALE: "full",
    ...(mutant === undefined ? {} : { QUORATE_MUTANT: JSON.stringify(mutant) }),
  };
  for (const [index, file] of files.entries()) {
    const args = [tools.vitest, "run", "--config=tests/mutants/vitest.config.ts", "--bail=1", "--reporter=dot", file];
    const { code, output } = await run(process.execPath, args, { env, capture: true });
    if (code !== 0) return { found: 1, seen: index + 1, output };
  }
  return { found: 0, seen: files.length, output: "" };
}
