// Loads the exhaustive search, which needs to read the private fields of the production code.
import { rmSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { bundle } from "./bundle.mjs";
import { planted } from "./planted.mjs";
import { root } from "./run.mjs";

/**
 * Turns the private fields of a bundle into plain ones. `#name` becomes `$name`, which has the same length, so the source
 * map stays right.
 *
 * @type {import("esbuild").Plugin}
 */
const openFields = {
  name: "open-fields",
  setup(build) {
    build.onEnd(({ outputFiles = [] }) => {
      for (const file of outputFiles.filter(({ path }) => path.endsWith(".mjs")))
        file.contents = Buffer.from(file.text.replaceAll(/(?<=[\s.])#(?=[a-zA-Z])/g, "$$"));
    });
  },
};

/**
 * Returns the exports of `packages/explore`, from a bundle with plain fields.
 *
 * @param {import("./planted.mjs").Mutant} [mutant]
 */
export async function importWithOpenFields(mutant) {
  const program = join(root, "node_modules/.cache/explore", `${crypto.randomUUID()}.mjs`);
  try {
    await bundle(join(root, "packages/explore/src/index.ts"), program, [...planted(mutant), openFields]);
    return await import(pathToFileURL(program).href);
  } finally {
    rmSync(program, { force: true });
    rmSync(`${program}.map`, { force: true });
  }
}
