import { expect, test } from "vitest";
import { burstsOf } from "./bursts.ts";
import { isMarkedForDeletion } from "./kubernetes.ts";

const one = (deleted: number, more = {}) => ({ created: 2, written: 2, begun: deleted, deleted, ...more });
const many = (count: number, first: number, step: number, more = {}) =>
  Array.from({ length: count }, (_, at) => one(first + at * step, more));
const locks = many(500, 15, 10).map(({ deleted }) => one(deleted, { created: deleted - 1, written: deleted - 1 }));

test.each([
  ["no deletion", [], ""],
  ["deletions one by one", many(300, 100, 1), "99:300"],
  ["deletions in a busy cluster", many(300, 100, 150), "99:300"],
  ["two distant deletions", [one(100), one(151)], "150:1 99:1"],
  ["a burst long after another", [...many(9, 100, 1), ...many(20, 300, 1)], "299:20 99:9"],
  ["one request just after a wanted deletion", [one(98), ...many(20, 100, 0)], "97:21 99:20"],
  ["keys that were written after a near deletion", [one(90), ...many(20, 100, 1, { written: 95 })], "99:20 89:1"],
  ["a repeated deletion", [...many(5, 100, 0), ...many(5, 102, 0, { created: 101, written: 101 })], "101:5 99:5"],
  [
    "a namespace that was marked long before",
    [one(900, { begun: 100 }), ...many(20, 500, 1, { written: 300 })],
    "99:21",
  ],
  ["locks between an old deletion and a burst", [one(21), ...locks, ...many(20, 3001, 10)], "3000:20 14:2"],
])("the search groups %s", (_title, deletions, expected) => {
  expect(
    burstsOf(deletions, 2)
      .map(({ before, keys }) => `${before}:${keys}`)
      .join(" "),
  ).toBe(expected);
});

test.each([
  ["k8s\0\x0a\x01x\x12\x07\x0a\x05\x0a\x01n\x4a\0", true],
  ["k8s\0\x0a\x01x\x12\x07\x0a\x03\x0a\x01n\x4a\0", false],
  ["k8s\0\x12\x7f", false],
  ['{"metadata":{"deletionTimestamp":"2026-01-01T00:00:00Z"}}', true],
  ['{"spec":{"deletionTimestamp":"x"}}', false],
  ['a "deletionTimestamp"', false],
])("the value %j has Kubernetes' mark for deletion: %s", (value, expected) => {
  expect(isMarkedForDeletion(Buffer.from(value, "latin1"))).toBe(expected);
});
