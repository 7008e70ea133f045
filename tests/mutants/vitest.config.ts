/** The configuration of `npm run mutants`: one project with all test files, each in a process of its own. */
import { join } from "node:path";
import { defineConfig, type Plugin } from "vitest/config";
import { project } from "../../vitest.config.ts";

function plantedMutant(text: string): Plugin {
  const { file, from, to } = JSON.parse(text) as Record<"file" | "from" | "to", string>;
  const path = join(import.meta.dirname, "../..", file);
  return {
    name: "planted-mutant",
    enforce: "pre",
    transform: (code, id) => (id === path ? code.replace(from, () => to) : undefined),
  };
}

const mutant = process.env["QUORATE_MUTANT"];

export default defineConfig({
  // Vitest's cache does not know the mutant, and would serve a file as an earlier run has transformed it.
  ...project({ include: ["packages/*/src/**/*.test.ts", "tests/**/*.test.ts"], fsModuleCache: false }),
  plugins: mutant === undefined ? [] : [plantedMutant(mutant)],
});
