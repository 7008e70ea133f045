// Starts a bundled command. `npm run build` creates the bundles.

/**
 * Runs `dist/<name>.mjs`. Ends the process with 1 if the bundle does not exist.
 *
 * Node caches the compiled code. The cache is next to the bundle, because only users who can change the
 * bundle should be able to change the cache.
 *
 * @param {"quorate" | "quoratectl" | "quorateutl"} name
 */
export async function launch(name) {
  const [major, minor] = process.versions.node.split(".").map(Number);
  if (major < 26 || (major === 26 && minor < 15)) {
    process.stderr.write(`Quorate needs Node 26.15 or later, but this is Node ${process.versions.node}.\n`);
    process.exit(1);
  }
  // An import of these modules would also load everything that they load on demand.
  const { existsSync } = process.getBuiltinModule("node:fs");
  const bundle = new URL(`../dist/${name}.mjs`, import.meta.url);
  if (!existsSync(bundle)) {
    process.stderr.write(`${name} is not built; run "npm run setup" in the repository\n`);
    process.exit(1);
  }
  // quoratectl has a cache of its own.
  if (name !== "quoratectl")
    process.getBuiltinModule("node:module").enableCompileCache(`${import.meta.dirname}/../dist/.cache`);
  await import(bundle.href);
}
