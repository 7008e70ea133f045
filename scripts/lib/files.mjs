import { existsSync } from "node:fs";
import { join } from "node:path";
import { fail, run } from "./run.mjs";

/**
 * @param {string} checkout
 * @returns {Promise<string[]>} the relative paths of all files that git does not ignore, committed or not.
 */
export async function filesOf(checkout) {
  const args = ["ls-files", "-z", "--cached", "--others", "--exclude-standard"];
  const { code, stdout, output } = await run("git", args, { cwd: checkout, capture: true });
  if (code !== 0) fail(`git cannot list the files\n${output}`);
  return stdout.split("\0").filter((file) => file !== "" && existsSync(join(checkout, file)));
}
