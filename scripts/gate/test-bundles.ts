/**
 * Gives a slow test file to vitest as one bundle. A slow file has a process of its own, and vitest would need two seconds to
 * load the packages into it, module by module.
 */
import { mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { pathToFileURL } from "node:url";
import { build, type Plugin as BuildPlugin, transform } from "esbuild";
import type { Plugin } from "vitest/config";
import { needsOwnProcess } from "./test-files.ts";

/** In the bundle, each module still knows the place of its source. Libraries stay outside, so `tests/setup.ts` reaches them. */
const asUnbundled: BuildPlugin = {
  name: "as-unbundled",
  setup(bundler) {
    bundler.onResolve({ filter: /^[^./]/ }, ({ kind, path }) =>
      kind === "entry-point" || /^@?quorate\//.test(path) ? undefined : { path, external: true },
    );
    bundler.onLoad({ filter: /\.(ts|mjs)$/ }, async ({ path }) => {
      const text = readFileSync(path, "utf8");
      if (!text.includes("import.meta.")) return undefined;
      const define = {
        "import.meta.url": JSON.stringify(pathToFileURL(path).href),
        "import.meta.dirname": JSON.stringify(dirname(path)),
        "import.meta.filename": JSON.stringify(path),
      };
      const { code } = await transform(text, { define, loader: "ts", sourcefile: path, sourcemap: "inline" });
      return { contents: code };
    });
  },
};

/** @param files paths from the root. Those that replace a module or change their process stay as they are. */
export function testBundles(root: string, files: readonly string[]): Plugin {
  return {
    name: "test-bundles",
    enforce: "pre",
    async load(id) {
      const path = relative(root, id).replaceAll("\\", "/");
      if (!files.includes(path) || needsOwnProcess(root, path)) return undefined;
      const outfile = join(root, "node_modules/.cache/tests", `${path}.mjs`);
      const { outputFiles } = await build({
        entryPoints: [id],
        outfile,
        bundle: true,
        write: false,
        format: "esm",
        platform: "node",
        target: "node20",
        conditions: ["quorate-source"],
        // With `sideEffects: false`, esbuild forgets to initialise some modules that `import()` also reaches.
        ignoreAnnotations: true,
        sourcemap: "linked",
        sourcesContent: false,
        logLevel: "error",
        plugins: [asUnbundled],
      });
      mkdirSync(dirname(outfile), { recursive: true });
      // The slices of a soak load the same bundle at the same time.
      for (const file of outputFiles) {
        writeFileSync(`${file.path}.${process.pid}`, file.contents);
        renameSync(`${file.path}.${process.pid}`, file.path);
      }
      return `import ${JSON.stringify(outfile)};`;
    },
  };
}
