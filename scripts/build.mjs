// Bundles the commands: packages/cli/src/bin/X.ts becomes packages/cli/dist/X.mjs, which packages/cli/bin/X.mjs starts.
// Modules imported with `await import(…)` are loaded only when needed. The build runs before every start.
import { existsSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { bundleCommands, bundleForCache, bundleLibraries, bundleMember, bundleThread } from "./lib/bundle.mjs";
import { root, since } from "./lib/run.mjs";

export const commands = ["quorate", "quoratectl", "quorateutl"];

/**
 * Builds every command whose source exists, the client, and the libraries `quorate/testing` and `quorate/embed`.
 *
 * @param {{ quiet: boolean, forPacking?: boolean }} options quiet: print only changed commands. forPacking: leave no
 * files of earlier builds.
 * @returns {Promise<boolean>} false if a command cannot be bundled. The error was printed.
 */
export async function buildAll({ quiet, forPacking = false }) {
  const sourceOf = (name) => join(root, `packages/cli/src/bin/${name}.ts`);
  const missing = commands.filter((name) => !existsSync(sourceOf(name)));
  if (!quiet) for (const name of missing) console.log(`${name.padEnd(12)} has no source (${sourceOf(name)})`);
  const entries = Object.fromEntries(
    commands.filter((name) => !missing.includes(name)).map((name) => [name, sourceOf(name)]),
  );
  if (Object.keys(entries).length === 0) return true;
  const started = performance.now();
  try {
    const keepOldMs = forPacking ? 0 : undefined;
    const client = {
      index: "packages/client/src/index.ts",
      protocol: "packages/client/src/protocol.ts",
    };
    const hosted = "packages/hosted/src";
    const libraries = { testing: `${hosted}/test-cluster/index.ts`, embed: `${hosted}/embed/index.ts` };
    const dist = join(root, "packages/cli/dist");
    const hostedDist = join(root, "packages/hosted/dist");
    const { quoratectl, ...withChunks } = entries;
    const [built, ctl] = await Promise.all([
      bundleMember(sourceOf("member"), join(dist, "member.cjs")).then((inputs) =>
        bundleCommands(withChunks, dist, keepOldMs, inputs),
      ),
      bundleForCache(sourceOf("everyday-ctl"), join(dist, "everyday-ctl.cjs")),
      bundleForCache(quoratectl, join(dist, "quoratectl.cjs")),
      bundleLibraries({ quoratectl: sourceOf("cached-ctl") }, dist, "esm"),
      bundleLibraries({ "password-thread": "packages/server/src/auth/password-thread.ts" }, dist, "cjs"),
      bundleLibraries({ "audit-thread": "packages/server/src/audit/audit-thread.ts" }, dist, "cjs"),
      // quoratectl loads it only for --cluster-key.
      bundleLibraries({ "cluster-key": "packages/platform/src/cluster-key/index.ts" }, dist, "cjs"),
      // And this one only for backups in S3 or with encryption.
      bundleLibraries({ "backup-libraries": "packages/backup/src/backup-libraries.ts" }, dist, "cjs"),
      // And this one only for import.
      bundleLibraries({ "key-file-libraries": "packages/keys/src/file/key-file-libraries.ts" }, dist, "cjs"),
      bundleThread({ source: `${hosted}/thread-main.ts`, cached: `${hosted}/cached-thread.ts` }, hostedDist),
      bundleLibraries(libraries, hostedDist, "esm"),
      bundleLibraries(libraries, hostedDist, "cjs"),
      // For Jest, which cannot load an ES module.
      bundleLibraries(client, join(root, "packages/client/dist"), "cjs"),
      bundleCommands(client, join(root, "packages/client/dist"), keepOldMs),
    ]);
    for (const { name, bytes, changed } of [...built, { name: "quoratectl", ...ctl }]) {
      const state = changed ? "built" : "is current";
      if (changed || !quiet)
        console.log(`${name.padEnd(12)} ${state}, loads ${(bytes / 1000).toFixed(0)} kB at its start`);
    }
    if (!quiet) console.log(`in ${since(started)}`);
    return true;
  } catch (error) {
    process.stderr.write(`cannot bundle the commands\n${error instanceof Error ? error.message : String(error)}\n`);
    return false;
  }
}

if (import.meta.url === pathToFileURL(process.argv[1] ?? "").href) {
  process.exitCode = (await buildAll({ quiet: false })) ? 0 : 1;
}
