// The configuration of `npm test`. Loading the packages again for each file costs as much as the tests, so the files
// share their modules.
import { availableParallelism } from "node:os";
import { relative } from "node:path";
import { defineConfig } from "vitest/config";
import { BaseSequencer, type TestSpecification } from "vitest/node";
import { filesBySpeed, readCosts } from "./scripts/gate/costs.ts";
import { needsOwnProcess } from "./scripts/gate/test-files.ts";
import base from "./vitest.config.ts";

const root = import.meta.dirname;
const costs = readCosts(root);
const { fast } = filesBySpeed(root);

/** Starts the longest files first. vitest's own order depends on the previous run. */
class ByCost extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const wall = ({ moduleId }: TestSpecification): number => costs[relative(root, moduleId)]?.wall ?? 0;
    // A worker keeps its modules only while the next file belongs to the same project.
    return files.toSorted(
      (a, b) => a.project.name.localeCompare(b.project.name) || wall(b) - wall(a) || (a.moduleId < b.moduleId ? -1 : 1),
    );
  }
}

// One more than the cores, because some files wait. Each further worker loads all modules again.
const maxWorkers = Math.min(8, availableParallelism() + 1);

export default defineConfig({
  test: {
    sequence: { sequencer: ByCost },
    projects: [true, false].map((isolate) => {
      const include = fast.filter((path) => needsOwnProcess(root, path) === isolate);
      return { ...base, test: { ...base.test, name: isolate ? "isolated" : "shared", include, isolate, maxWorkers } };
    }),
  },
});
