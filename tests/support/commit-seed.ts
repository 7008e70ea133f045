import { spawnSync } from "node:child_process";
import { repositoryRoot } from "./binaries.ts";

/**
 * Returns the first seed for the random rounds of a slow test, below 2^28.
 *
 * The hash of the commit determines it. So one commit always runs the same rounds, and few rounds for each commit add
 * up to many. The variable TEST_SEED chooses another seed. Outside a git repository, the seed is 1.
 *
 * @throws Error if TEST_SEED is no such number.
 */
export function commitSeed(): number {
  const chosen = process.env["TEST_SEED"];
  if (chosen !== undefined) {
    if (/^\d+$/.test(chosen) && Number(chosen) < 2 ** 28) return Number(chosen);
    throw new Error(`TEST_SEED must be a whole number below ${2 ** 28}, not "${chosen}"`);
  }
  const { status, stdout } = spawnSync("git", ["rev-parse", "HEAD"], { cwd: repositoryRoot, encoding: "utf8" });
  return status === 0 ? Number.parseInt(stdout.slice(0, 7), 16) : 1;
}
