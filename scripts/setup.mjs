// Prepares a fresh clone: installs the packages of package-lock.json, bundles the commands, and links them into
// node_modules/.bin. Later runs do only what is missing. Most other scripts call it first.
import { existsSync, mkdirSync, readFileSync, rmSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { root, run } from "./lib/run.mjs";

/** @returns {string | undefined} why node_modules differs from package-lock.json. Undefined if it does not differ. */
function staleReason() {
  const hidden = join(root, "node_modules/.package-lock.json");
  if (!existsSync(hidden)) return "node_modules is missing or unfinished";
  const wanted = JSON.parse(readFileSync(join(root, "package-lock.json"), "utf8")).packages;
  const present = JSON.parse(readFileSync(hidden, "utf8")).packages;
  for (const [path, entry] of Object.entries(wanted)) {
    if (!path.startsWith("node_modules/") || entry.optional === true) continue; // Optional packages are for other platforms.
    const found = present[path];
    if (found === undefined) return `${path} is missing`;
    if (found.version !== entry.version) return `${path} is ${found.version}, not ${entry.version}`;
    if (found.integrity !== entry.integrity) return `${path} has another checksum than in the lock file`;
    if (entry.link === true && !existsSync(join(root, path))) return `${path} is not linked`;
  }
  return undefined;
}

/** Runs npm without the options of the npm that runs this script, such as `--dry-run` or `--workspace` of `npm pack`. */
function npm(args) {
  const inherited = /^npm_config_(dry_run|global|location|json|workspaces?|include_workspace_root)$/i;
  const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !inherited.test(name)));
  // On Windows, npm is a batch file, which only the shell can start.
  if (process.platform !== "win32") return run("npm", args, { env, capture: true });
  return run(env["ComSpec"] ?? "cmd.exe", ["/d", "/c", "npm", ...args], { env, capture: true });
}

/**
 * Installs the packages of the lock file.
 *
 * `npm ci` refuses a lock file without the optional packages for other platforms. npm writes such a file if the
 * registry does not offer them all. `npm install --no-save` installs the same versions and does not change the lock
 * file.
 *
 * @returns {Promise<boolean>} false after a failure. npm's output was printed.
 */
async function install() {
  const flags = ["--no-audit", "--no-fund", "--loglevel=error", "--include=dev", "--ignore-scripts"];
  let result = await npm(["ci", ...flags]);
  if (result.code !== 0 && result.output.includes("Missing: ")) {
    result = await npm(["install", "--no-save", ...flags]);
  }
  // After a failed download, npm can end with 0.
  if (result.code === 0 && existsSync(join(root, "node_modules/.package-lock.json"))) return true;
  process.stderr.write(
    `${result.output}\nnpm could not install the packages; check the connection to the package registry\n`,
  );
  return false;
}

/** Links the commands of packages/cli. npm does this only if it installs something after a command was added. */
function linkCommands() {
  // On Windows, npm writes batch files instead, and only administrators may create links.
  if (process.platform === "win32") return;
  const { bin } = JSON.parse(readFileSync(join(root, "packages/cli/package.json"), "utf8"));
  const localBin = join(root, "node_modules/.bin");
  mkdirSync(localBin, { recursive: true });
  for (const [name, file] of Object.entries(bin)) {
    const link = join(localBin, name);
    if (existsSync(link)) continue;
    try {
      rmSync(link, { force: true }); // It may be a broken link.
      symlinkSync(join("../@quorate/cli", file), link);
    } catch (error) {
      if (error.code !== "EEXIST") throw error; // Another process has created it.
    }
  }
}

/** @returns {Promise<boolean>} false after a failure. npm's output was printed. */
export async function installMissingPackages() {
  const reason = staleReason();
  if (reason === undefined) return true;
  console.log(`installing packages (${reason})`);
  return await install();
}

/**
 * Installs, builds and links what is missing.
 *
 * @param {{ forPacking?: boolean }} [options] see `buildAll`.
 * @returns {Promise<boolean>} false after a failure. The reason was printed.
 */
export async function setup(options = {}) {
  if (!(await installMissingPackages())) return false;
  linkCommands();
  const { buildAll } = await import("./build.mjs"); // Imported late, because it needs esbuild, which may have been installed just now.
  return buildAll({ ...options, quiet: true });
}

if (import.meta.url === pathToFileURL(process.argv[1] ?? "").href) {
  const good = await setup();
  if (good) console.log("ready");
  process.exitCode = good ? 0 : 1;
}
