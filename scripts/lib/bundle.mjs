// Bundles programs with esbuild.
import { spawnSync } from "node:child_process";
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  statSync,
  unlinkSync,
  writeFileSync,
} from "node:fs";
import { isBuiltin } from "node:module";
import { dirname, join } from "node:path";
import { licensesOf } from "./licenses.mjs";
import { root } from "./run.mjs";

/** Old chunks are deleted after this time, because running processes may still load them. */
const oldChunkMs = 600_000;

/** Optional native parts of ws. It works without them. */
const wsAddons = ["bufferutil", "utf-8-validate"];

/** Imported late, because setup.mjs may have installed it just before. */
async function esbuild(options) {
  const { build } = await import("esbuild");
  return await build(options);
}

/**
 * Gives `require` to the CommonJS libraries, which need it for the modules of Node. `node:http` is loaded in the same
 * way, because an import reads all its exports, and one of them loads a whole client for `fetch` and WebSocket.
 */
const nodeRequire = {
  name: "node-require",
  setup(build) {
    build.onResolve({ filter: /^(node:)?[a-z][a-z\d_/]*$/ }, ({ kind, path }) => {
      if (kind !== "require-call" || !isBuiltin(path)) return undefined;
      return { path, namespace: "node-require" };
    });
    build.onResolve({ filter: /^node:http$/ }, ({ path }) => ({ path, namespace: "node-require" }));
    build.onLoad({ filter: /./, namespace: "node-require" }, ({ path }) => ({
      contents: `module.exports = process.getBuiltinModule("${path}");`,
    }));
  },
};

/**
 * Returns a plugin that bundles the page of the console for browsers, in place of the import of `console-page.js`.
 *
 * @param {string[]} inputs gets the source files of the page.
 */
const consolePage = (inputs) => ({
  name: "console-page",
  setup(build) {
    build.onResolve({ filter: /\/console-page\.js$/ }, () => ({ path: "console-page", namespace: "console-page" }));
    build.onLoad({ filter: /./, namespace: "console-page" }, async () => {
      const options = { platform: "browser", target: "es2022", minify: true, sourcemap: false, metafile: true };
      const entryPoints = ["packages/console/page/main.tsx"];
      const { outputFiles, metafile } = await esbuild({ ...common, ...options, entryPoints, outdir: "page" });
      inputs.push(...Object.keys(metafile.inputs));
      const textOf = (type) => JSON.stringify(outputFiles.find(({ path }) => path.endsWith(type))?.text);
      return { contents: `export const script = ${textOf(".js")}, style = ${textOf(".css")};` };
    });
  },
});

/** @returns {string} the commit of the source, with `-dirty` after changes of the product. Empty if it is unknown. */
function sourceCommit() {
  // Without this check, git would answer for a repository around the source.
  if (!existsSync(join(root, ".git"))) {
    const given =
      process.env["SOURCE_COMMIT"] || readFileSync(join(root, "scripts/packing/exported-commit.txt"), "utf8");
    return /^[\da-f]{7,12}/.exec(given)?.[0] ?? "";
  }
  const git = (...args) =>
    spawnSync("git", ["--no-optional-locks", ...args], { cwd: root, encoding: "utf8" }).stdout ?? "";
  const commit = git("rev-parse", "--verify", "HEAD").slice(0, 12);
  return commit && git("status", "--porcelain", "packages", "scripts", "deploy") ? `${commit}-dirty` : commit;
}

const common = {
  define: { SOURCE_COMMIT: JSON.stringify(sourceCommit()) },
  absWorkingDir: root,
  bundle: true,
  write: false,
  format: "esm",
  platform: "node",
  conditions: ["quorate-source", "module"],
  target: "node26",
  minifySyntax: true,
  legalComments: "none",
  sourcemap: "linked",
  sourcesContent: false,
  logLevel: "silent",
  // The builds of these libraries for Node are CommonJS, which does not work in an ES module.
  alias: {
    yaml: "./node_modules/yaml/browser/index.js",
    "jsonc-parser": "./node_modules/jsonc-parser/lib/esm/main.js",
  },
};

/**
 * Bundles `entry` with all its imports into one ES module and a source map.
 *
 * @param {string} entry
 * @param {string} outfile
 * @param {readonly import("esbuild").Plugin[]} [plugins]
 * @returns {Promise<void>} rejects with esbuild's error if the sources are invalid.
 */
export async function bundle(entry, outfile, plugins = []) {
  // These CommonJS libraries do not work in an ES module, and only tests and scripts use them.
  const external = ["@grpc/grpc-js", "typescript", "vitest", ...wsAddons];
  const { outputFiles } = await esbuild({
    ...common,
    entryPoints: [entry],
    outfile,
    external,
    plugins: [nodeRequire, ...plugins],
  });
  outputFiles.forEach(replace);
}

/**
 * Bundles several commands into `outdir`: one `<name>.mjs` each, and `chunks/` for shared modules and for modules
 * imported with `await import(…)`. So each command loads only what it needs. Also writes the licences of the libraries.
 *
 * @param {Readonly<Record<string, string>>} entries source by name
 * @param {string} outdir
 * @param {number} [keepOldMs] how long the chunks of earlier builds stay.
 * @param {readonly string[]} [otherInputs] source files of other bundles in `outdir`, for the licences.
 * @returns {Promise<{ name: string, bytes: number, changed: boolean }[]>} for each command the bytes that it loads at
 * its start. Rejects with esbuild's error if the sources are invalid.
 */
export async function bundleCommands(entries, outdir, keepOldMs = oldChunkMs, otherInputs = []) {
  const pageInputs = [];
  const { outputFiles, metafile } = await esbuild({
    ...common,
    entryPoints: entries,
    outdir,
    splitting: true,
    metafile: true,
    chunkNames: "chunks/[name]-[hash]",
    outExtension: { ".js": ".mjs" },
    external: wsAddons,
    plugins: [nodeRequire, consolePage(pageInputs)],
  });
  // Write chunks first, so that a new command finds all its chunks.
  const isEntry = (file) => dirname(file.path) === outdir;
  const ordered = [...outputFiles].sort((a, b) => Number(isEntry(a)) - Number(isEntry(b)));
  const changed = new Set(ordered.filter(replace).map((file) => file.path));
  dropOldChunks(join(outdir, "chunks"), new Set(outputFiles.map((file) => file.path)), keepOldMs);
  const contents = Buffer.from(licensesOf([...Object.keys(metafile.inputs), ...pageInputs, ...otherInputs]));
  replace({ path: join(outdir, "THIRD-PARTY-LICENSES.txt"), contents });
  return Object.keys(entries).map((name) => {
    const loaded = loadedAtStart(metafile.outputs, join(outdir, `${name}.mjs`));
    return {
      name,
      bytes: [...loaded].reduce((sum, path) => sum + (metafile.outputs[path]?.bytes ?? 0), 0),
      changed: [...loaded].some((path) => changed.has(join(root, path))),
    };
  });
}

/**
 * Returns a plugin that leaves an import to a file next to the bundle.
 *
 * @param {RegExp} filter
 * @param {string} path
 * @returns {import("esbuild").Plugin}
 */
const nextToBundle = (filter, path) => ({
  name: "next-to-bundle",
  setup: (build) => build.onResolve({ filter }, () => ({ path, external: true })),
});

const threadSource = nextToBundle(/\/thread-source\.cjs$/, "./thread-source.cjs");
const backupLibraries = nextToBundle(/\/backup-libraries\.ts$/, "./backup-libraries.cjs");
const keyFileLibraries = nextToBundle(/\/key-file-libraries\.ts$/, "./key-file-libraries.cjs");
const clusterKey = nextToBundle(/^@quorate\/platform\/cluster-key$/, "./cluster-key.cjs");

/**
 * Bundles libraries into one file each, without chunks.
 *
 * @param {Readonly<Record<string, string>>} entries source by name
 * @param {string} outdir
 * @param {"esm" | "cjs"} format
 */
export async function bundleLibraries(entries, outdir, format) {
  const outExtension = { ".js": format === "esm" ? ".mjs" : ".cjs" };
  const options = { ...common, entryPoints: entries, outdir, format, outExtension, sourcemap: false };
  const define = format === "cjs" ? { ...common.define, "import.meta.filename": "__filename" } : common.define;
  const inject = ["scripts/lib/text-codecs.mjs"];
  (await esbuild({ ...options, define, inject, plugins: [threadSource] })).outputFiles.forEach(replace);
}

/** What `runCached` needs. With lines, a stack trace does not print the whole text. */
const cacheable = {
  format: "cjs",
  sourcemap: false,
  minifyWhitespace: true,
  lineLimit: 200,
  supported: { "dynamic-import": false },
};

/**
 * Bundles a command into one CommonJS file for `runCached`.
 *
 * @param {string} entry
 * @param {string} outfile
 * @returns {Promise<{ bytes: number, changed: boolean }>}
 */
export async function bundleForCache(entry, outfile) {
  const options = { ...common, ...cacheable, entryPoints: [entry], outfile };
  // esbuild would keep this library, although it removes the code that imports it.
  const plugins = [
    nextToBundle(/\/self-signed\.ts$/, "only-for-servers"),
    clusterKey,
    backupLibraries,
    keyFileLibraries,
  ];
  const { outputFiles } = await esbuild({ ...options, plugins });
  if (outputFiles[0].text.includes("only-for-servers")) throw new Error(`${entry} creates certificates`);
  return { bytes: outputFiles[0].contents.length, changed: replace(outputFiles[0]) };
}

/**
 * Bundles the start modes of a member into one CommonJS file for `loadCached`.
 *
 * @param {string} entry
 * @param {string} outfile
 * @returns {Promise<string[]>} its source files.
 */
export async function bundleMember(entry, outfile) {
  const plugins = [
    nextToBundle(/\/password-thread\.ts$/, "./password-thread.cjs"),
    nextToBundle(/\/audit-thread\.ts$/, "./audit-thread.cjs"),
  ];
  const options = { ...common, ...cacheable, entryPoints: [entry], outfile, external: wsAddons, metafile: true };
  const { outputFiles, metafile } = await esbuild({ ...options, plugins });
  outputFiles.forEach(replace);
  return Object.keys(metafile.inputs);
}

/**
 * Bundles the main modules of threads into `thread-source.cjs`, which exports them as texts for `new Worker`.
 *
 * @param {{ source: string, cached: string }} entries
 * @param {string} outdir
 */
export async function bundleThread(entries, outdir) {
  const options = { ...common, ...cacheable, external: wsAddons };
  const textOf = async (entry) => {
    const { outputFiles } = await esbuild({ ...options, entryPoints: [entry] });
    return JSON.stringify(`${outputFiles[0]?.text}//# sourceURL=quorate-thread\n`);
  };
  const [source, cached] = await Promise.all([entries.source, entries.cached].map(textOf));
  const filename = 'typeof __filename === "string" ? __filename : undefined';
  const contents = Buffer.from(`module.exports = { source: ${source}, cached: ${cached}, filename: ${filename} };\n`);
  replace({ path: join(outdir, "thread-source.cjs"), contents });
}

/** Returns the files that a command loads at its start, with paths relative to the root. */
function loadedAtStart(outputs, entry) {
  const loaded = new Set();
  const waiting = Object.keys(outputs).filter((path) => join(root, path) === entry);
  for (let path = waiting.pop(); path !== undefined; path = waiting.pop()) {
    if (loaded.has(path)) continue;
    loaded.add(path);
    for (const { path: next, kind, external } of outputs[path]?.imports ?? []) {
      if (kind === "import-statement" && external !== true) waiting.push(next);
    }
  }
  return loaded;
}

/**
 * Writes a file if its content has changed. Uses a rename, so that no process reads a partial file.
 *
 * @param {{ path: string, contents: Uint8Array }} file
 * @returns {boolean} true if it has changed
 */
function replace({ path, contents }) {
  if (isSame(path, contents)) return false;
  mkdirSync(dirname(path), { recursive: true });
  const fresh = `${path}.${process.pid}.new`;
  writeFileSync(fresh, contents);
  renameSync(fresh, path);
  return true;
}

/** @param {string} path @param {Uint8Array} contents @returns {boolean} */
function isSame(path, contents) {
  try {
    return readFileSync(path).equals(contents);
  } catch {
    return false; // The file does not exist yet.
  }
}

/** @param {string} dir @param {ReadonlySet<string>} current @param {number} keepMs */
function dropOldChunks(dir, current, keepMs) {
  let names = [];
  try {
    names = readdirSync(dir);
  } catch {
    return; // There are no chunks.
  }
  for (const path of names.map((name) => join(dir, name)).filter((name) => !current.has(name))) {
    try {
      if (keepMs === 0 || Date.now() - statSync(path).mtimeMs > keepMs) unlinkSync(path);
    } catch {
      // Another build has deleted it already.
    }
  }
}
