/** Builds the server of an earlier release from the history of this repository. */
import { spawnSync } from "node:child_process";
import { mkdirSync, readdirSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { repositoryRoot, runProgram, type Scope } from "../support/index.ts";

/** The commit of 0.12.0, which is the only release with which this one must form a cluster. */
export const previousRelease = "ba1cbac5";

/** Tells whether the history has the commit of a release. A shallow clone or an export lacks it. */
export const hasRelease = (commit: string): boolean =>
  spawnSync("git", ["cat-file", "-e", `${commit}^{commit}`], { cwd: repositoryRoot, timeout: 10_000 }).status === 0;

/** Returns a folder with the source of a release. It has today's libraries, so nothing is downloaded. */
async function unpackRelease(scope: Scope, commit: string): Promise<string> {
  const root = scope.dir(commit);
  const archive = join(root, "source.tar");
  await run(repositoryRoot, "git", "archive", `--output=${archive}`, commit, ".", ":!tests", ":!docs");
  await run(root, "tar", "-xf", archive);
  const libraries = join(repositoryRoot, "node_modules");
  const modules = join(root, "node_modules");
  mkdirSync(join(modules, "@quorate"), { recursive: true });
  for (const name of readdirSync(libraries)) {
    if (name !== "@quorate" && !name.startsWith(".")) symlinkSync(join(libraries, name), join(modules, name));
  }
  for (const name of readdirSync(join(root, "packages"))) {
    symlinkSync(join(root, "packages", name), join(modules, "@quorate", name));
  }
  return root;
}

/** Returns the path of the release's `quorate`. */
export async function buildRelease(scope: Scope, commit: string): Promise<string> {
  const root = await unpackRelease(scope, commit);
  await run(root, process.execPath, "scripts/build.mjs");
  return join(root, "packages/cli/bin/quorate.mjs");
}

async function run(cwd: string, command: string, ...args: string[]): Promise<void> {
  const { code, stdout, stderr } = await runProgram(command, args, { cwd, timeoutMs: 60_000 });
  if (code !== 0) throw new Error(`${command} ${args.join(" ")} ended with ${code}\n${stderr}${stdout}`);
}
