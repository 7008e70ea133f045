import { expect, test } from "vitest";
import { burstsOf } from "./bursts.ts";

const one = (deleted: number, more = {}) => ({
  key: "a/b",
  created: 2,
  written: 2,
  begun: deleted,
  marks: [],
  deleted,
  ...more,
});
const many = (count: number, first: number, step: number, more = {}) =>
  Array.from({ length: count }, (_, at) => one(first + at * step, more));
const locks = many(500, 15, 10).map(({ deleted }) => one(deleted, { created: deleted - 1, written: deleted - 1 }));

const between = (key, other) => [...many(9, 100, 2, { key }), ...many(8, 101, 2, other)];

test.each([
  ["no deletion", [], ""],
  ["deletions one by one", many(300, 100, 1), "100:300"],
  ["deletions in a busy cluster", many(300, 100, 150), "100:300"],
  ["two distant deletions", [one(100), one(151)], "151:1 100:1"],
  ["a burst long after another", [...many(9, 100, 1), ...many(20, 300, 1)], "300:20 100:9"],
  ["one request just after a wanted deletion", [one(98), ...many(20, 100, 0)], "100:20 98:1"],
  ["one request in the midst of a longer queue", [...many(50, 51, 2), ...many(20, 100, 0)], "100:20 51:50"],
  [
    "keys that were created after a near deletion",
    [one(90), ...many(20, 100, 1, { created: 95, written: 95 })],
    "100:20 90:1",
  ],
  ["a repeated deletion", [...many(5, 100, 0), ...many(5, 102, 0, { created: 101, written: 101 })], "102:5 100:5"],
  ["single deletions in two folders", between("jobs/1", { key: "settings/1" }), "100:9 101:8"],
  ["single deletions of two kinds of names", between("app/job-3f", { key: "app/timeout" }), "100:9 101:8"],
  ["single deletions in numbered folders", between("app/1/job-a1", { key: "app/2/job-7" }), "100:17"],
  ["single deletions of two authors", between("a/b", { author: "ann" }), "100:9 101:8"],
  [
    "a namespace that was marked long before, next to expired events",
    [one(900, { key: "ns/a", begun: 100, marks: [100] }), ...many(20, 500, 1, { written: 300 }), ...many(3, 600, 0)],
    "100:21 600:3",
  ],
  ["locks between an old deletion and a burst", [one(21), ...locks, ...many(20, 3001, 10)], "3001:20 15:2"],
])("the search groups %s", (_title, deletions, expected) => {
  const authorOf = (revision) => deletions.find(({ deleted }) => deleted === revision).author ?? "";
  expect(
    burstsOf(deletions, 2, authorOf)
      .map((burst) => `${burst.deletions[0].begun}:${burst.deletions.length}`)
      .join(" "),
  ).toBe(expected);
});
