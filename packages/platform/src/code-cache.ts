/** Runs a CommonJS bundle with V8's code cache. ES modules cannot use this cache. */

// An import of these modules would also load everything that they load on demand.
const fs = process.getBuiltinModule("node:fs");
const paths = process.getBuiltinModule("node:path");
const { Script } = process.getBuiltinModule("node:vm");

/** A cache file starts with a copy of its source, because V8 compares only the lengths. */
function readCache(path: string, source: Buffer): Buffer | undefined {
  try {
    const bytes = fs.readFileSync(path);
    return source.equals(bytes.subarray(0, source.length)) ? bytes.subarray(source.length) : undefined;
  } catch {
    return undefined;
  }
}

/** V8 does not check the content. So the file gets its name only when it is complete and durable. */
function writeCache(path: string, content: () => Buffer): void {
  const fresh = `${path}.${process.pid}`;
  try {
    fs.mkdirSync(paths.dirname(path), { recursive: true });
    const descriptor = fs.openSync(fresh, "wx", 0o644);
    try {
      fs.writeFileSync(descriptor, content());
      fs.fsyncSync(descriptor);
      fs.renameSync(fresh, path);
    } finally {
      fs.rmSync(fresh, { force: true });
    }
  } catch {
    // The disk is full, or the installation is read-only or an archive of Yarn. Commands then only start more slowly.
  }
}

export interface CachedBundle {
  readonly exports: unknown;
  /** Writes the code that is compiled by now. Undefined if the cache is current. */
  readonly save: (() => void) | undefined;
}

/**
 * Runs a bundle that requires only modules of Node and files next to it. The cache is next to the bundle, because only
 * users who can change the bundle should be able to change it.
 *
 * @param source the code, if the file contains it in another form.
 * @param late modules of Node that are loaded at their first use, which makes each use slower.
 */
export function loadCached(
  filename: string,
  source: Buffer = fs.readFileSync(filename),
  late: readonly string[] = [],
): CachedBundle {
  const path = paths.join(
    paths.dirname(filename),
    ".cache",
    `${paths.basename(filename)}-${process.version}-${process.arch}`,
  );
  const cachedData = readCache(path, source);
  const script = new Script(`(function (require, module) {${source.toString()}\n})`, { filename, cachedData });
  const module = { exports: {} };
  (script.runInThisContext() as (...args: unknown[]) => void)(requireFor(filename, late), module);
  const save = (): void => writeCache(path, () => Buffer.concat([source, script.createCachedData()]));
  return { exports: module.exports, save: script.cachedDataRejected === false ? undefined : save };
}

/** A closure in `loadCached` would keep the source in memory. */
function requireFor(filename: string, late: readonly string[]): (name: string) => unknown {
  const load = (name: string): object =>
    process.getBuiltinModule(name) ?? (process.getBuiltinModule("node:module").createRequire(filename)(name) as object);
  // For `await import(…)`, a bundle lists and copies the exports.
  const loadingLate = (name: string): ProxyHandler<object> => ({
    get: (_, key): unknown => Reflect.get(load(name), key),
    ownKeys: () => Object.keys(load(name)),
  });
  return (name): unknown => (late.includes(name) ? new Proxy({}, loadingLate(name)) : load(name));
}

/** Like `loadCached`. The first run writes the cache when it ends. */
export function runCached(filename: string, source?: Buffer, late?: readonly string[]): void {
  const { save } = loadCached(filename, source, late);
  if (save !== undefined) process.once("exit", save);
}
