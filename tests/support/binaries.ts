import { execFileSync } from "node:child_process";
import { accessSync, constants, existsSync } from "node:fs";
import { basename, delimiter, dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

/** The root of the repository: the first folder above this file with a lock file. Also works from a bundle. */
export const repositoryRoot: string = findRoot(dirname(fileURLToPath(import.meta.url)));

function findRoot(start: string): string {
  for (let dir = start; ; dir = dirname(dir)) {
    if (existsSync(join(dir, "package-lock.json"))) return dir;
    if (dir === dirname(dir)) throw new Error(`${start} is not in the repository`);
  }
}

/** Programs of Debian's packages, which have a name without a version. The version is checked with `args`. */
const installedAs: Readonly<Record<string, { name: string; args: string[]; version: RegExp }>> = {
  "etcd-3.4": { name: "etcd", args: ["--version"], version: /etcd Version: 3\.4\./ },
  "etcdctl-3.4": { name: "etcdctl", args: ["version"], version: /etcdctl version: 3\.4\./ },
};

function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}

function findInPath(name: string): string | undefined {
  const folders = (process.env["PATH"] ?? "").split(delimiter).filter((folder) => folder !== "");
  return folders.map((folder) => join(folder, name)).find(isExecutable);
}

function findInstalled(name: string): string | undefined {
  const known = installedAs[name];
  if (known === undefined) return undefined;
  const path = findInPath(known.name);
  if (path === undefined) return undefined;
  const env = { ...process.env, ETCDCTL_API: "3" };
  const said = execFileSync(path, known.args, { encoding: "utf8", env, timeout: 10_000 });
  return known.version.test(said) ? path : undefined;
}

const found = new Map<string, string | undefined>();

/**
 * Finds a real program: `etcd-3.4` … `etcd-3.7`, `etcdctl-…`, `etcdutl-…`, `benchmark`, `etcd-dump-logs`, `bbolt`,
 * `h2spec`, `h2load`, `curl`, `grpc-interop-client`, `grpc-interop-server`.
 *
 * @returns its path in `.peers` or in PATH. Undefined if it is missing, so that a test can skip itself.
 * @throws Error if it is missing and the environment variable CI is `true`, because CI must run all tests.
 */
export function realBinary(name: string): string | undefined {
  if (!found.has(name)) {
    const own = [".peers/bin", ".peers/conda/bin"].map((folder) => join(repositoryRoot, folder, name));
    found.set(name, own.find(isExecutable) ?? findInPath(name) ?? findInstalled(name));
  }
  const path = found.get(name);
  if (path === undefined && process.env["CI"] === "true") {
    throw new Error(`${name} is missing; .ci/install installs it`);
  }
  return path;
}

/** Returns an error that names missing programs, and the command that provides them. */
export function missingError(...names: readonly string[]): Error {
  const isBuilt = !names.some((name) => name in installedAs);
  const remedy = isBuilt ? `"npm run peers -- --only ${names.join()}", which needs Go` : '".ci/install" on Debian 12';
  return new Error(`${names.join(", ")} ${names.length === 1 ? "is" : "are"} missing; run ${remedy}`);
}

const localBin = join(repositoryRoot, "node_modules/.bin");

/** Returns the arguments of `spawn`. Quorate's commands run on this Node, because only a shell starts npm's wrappers on Windows. */
export function spawnable(command: string, args: readonly string[]): [string, readonly string[]] {
  const script = join(repositoryRoot, `packages/cli/bin/${basename(command)}.mjs`);
  return dirname(command) === localBin && existsSync(script) ? [process.execPath, [script, ...args]] : [command, args];
}

/**
 * Returns the path of one of Quorate's commands, as a user would start it.
 *
 * @throws Error if it is not built. `npm run setup` builds it, and `npm test` starts with that.
 */
export function ownBinary(name: "quorate" | "quoratectl" | "quorateutl"): string {
  const path = join(localBin, name);
  const bundle = join(repositoryRoot, `packages/cli/dist/${name}.mjs`);
  if (!existsSync(path) || !existsSync(bundle)) throw new Error(`${name} is not built; run "npm run setup"`);
  return path;
}
