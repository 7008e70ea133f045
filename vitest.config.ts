import { readFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { defineConfig, type ViteUserConfig } from "vitest/config";
import { needsWholeMachine, testFiles } from "./scripts/gate/tiers.ts";
import { scaled } from "./tests/support/scale.ts";

const root = import.meta.dirname;

/** Adds the settings that all tests have. */
export function project(test: ViteUserConfig["test"]): ViteUserConfig {
  return {
    // Tests use the source of the client, and users get its build.
    ssr: { resolve: { conditions: ["quorate-source", "node"] } },
    test: {
      setupFiles: ["tests/setup.ts"],
      // These limits only end a test that hangs.
      testTimeout: scaled(180_000, 600_000),
      hookTimeout: 120_000,
      expect: { poll: { timeout: 20_000 } },
      ...test,
    },
  };
}

/**
 * Tells whether a file replaces a module or timers, or sets a flag of V8 to measure the heap. In a shared process, fake
 * timers would also get the timers of earlier files, such as the poll of a key file, which lasts as long as its thread.
 */
function needsOwnProcess(file: string): boolean {
  const changes = /vi\.(mock|doMock|resetModules|useFakeTimers)\(|syncBuiltinESMExports|setFlagsFromString/;
  return changes.test(readFileSync(join(root, file), "utf8"));
}

const fast = testFiles(root, "fast");
const long = testFiles(root, "long");
const testTimeout = scaled(60_000, 600_000);

export default defineConfig({
  test: {
    // A file may start several members, which miss their deadlines without enough CPU.
    maxWorkers: availableParallelism() < 8 ? 2 : 4,
    projects: [
      // Loading the packages again for each fast file would cost as much as its tests.
      project({ name: "fast", include: fast.filter((file) => !needsOwnProcess(file)), testTimeout, isolate: false }),
      project({ name: "fast-isolated", include: fast.filter(needsOwnProcess), testTimeout }),
      project({ name: "gate", include: testFiles(root, "gate") }),
      project({ name: "long", include: long.filter((file) => !needsWholeMachine(file)) }),
      project({
        name: "long-alone",
        include: long.filter(needsWholeMachine),
        maxWorkers: 1,
        sequence: { groupOrder: 1 },
      }),
    ],
  },
});
