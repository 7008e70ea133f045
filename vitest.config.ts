import { join } from "node:path";
import { defineConfig, type Plugin } from "vitest/config";
import { filesBySpeed } from "./scripts/gate/costs.ts";
import { testBundles } from "./scripts/gate/test-bundles.ts";
import { briefRunEnvironment, briefRunOptions } from "./tests/support/brief-runs.ts";
import { scaled } from "./tests/support/scale.ts";

/** Plants the bug that `npm run mutants` gives, so that it can see whether a test finds it. */
function plantedMutant(text: string): Plugin {
  const { file, from, to } = JSON.parse(text) as Record<"file" | "from" | "to", string>;
  const path = join(import.meta.dirname, file);
  return {
    name: "planted-mutant",
    enforce: "pre",
    transform: (code, id) => (id === path ? code.replace(from, () => to) : undefined),
  };
}

const mutant = process.env["QUORATE_MUTANT"];
/** Without it the tests answer within minutes; see `npm run test:long`. */
const withLongTests = process.env["QUORATE_LONG_TESTS"] !== undefined;
const { slow } = filesBySpeed(import.meta.dirname);

export default defineConfig({
  plugins: [mutant === undefined ? testBundles(import.meta.dirname, slow) : plantedMutant(mutant)],
  // Tests use the source of the client, and users get its build.
  ssr: { resolve: { conditions: ["quorate-source", "node"] } },
  test: {
    include: ["packages/*/src/**/*.test.ts", "tests/**/*.test.ts"],
    setupFiles: ["tests/setup.ts"],
    exclude: ["**/node_modules/**", "**/dist/**", ...(withLongTests ? [] : slow)],
    // This only ends a test that hangs. Slow tests share the cores with other files.
    testTimeout: scaled(withLongTests ? 180_000 : 60_000, 600_000),
    expect: { poll: { timeout: 20_000 } },
    hookTimeout: 120_000,
    pool: "forks",
    execArgv: [...briefRunOptions],
    env: briefRunEnvironment,
    maxWorkers: 2,
  },
});
