import { expect, test } from "vitest";
import { inBatches } from "../../scripts/gate/batches.ts";
import { fileJob } from "../../scripts/gate/jobs.ts";

const units = "tests/containers/units.test.ts";
const batchesOf = (walls) => {
  const costs = Object.fromEntries(Object.entries(walls).map(([path, wall]) => [path, { cpu: 1, wall }]));
  return inBatches(Object.keys(walls).map((path) => fileJob(path, costs)));
};

test.each([
  [{ a: 100, b: 40, c: 21 }, ["a", "b", "c"]],
  [{ c: 20, a: 100, b: 40 }, ["a", "b, c"]],
  [{ a: 1, b: 1, c: 1, d: 1, e: 1, f: 1, g: 1 }, ["a, b, c, d, e, f", "g"]],
  [{ a: 3, [units]: 2, b: 1 }, ["a", units, "b"]],
])("files with the seconds %j run as %j", (walls, names) => {
  expect(batchesOf(walls).map(({ name }) => name)).toEqual(names);
});

test("a batch gives each of its files to vitest, and needs a result of each", () => {
  const [{ args, files, cost }] = batchesOf({ a: 3, b: 2, c: 1 });
  expect([args.toSorted(), files, cost]).toEqual([
    ["--maxWorkers=1", "a", "b", "c"],
    ["a", "b", "c"],
    { cpu: 3, wall: 6 },
  ]);
});
