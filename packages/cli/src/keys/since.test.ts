import { expect, test } from "vitest";
import { firstRevisionSince } from "./since.ts";

/** Revision N was written in second N. */
const authorsOf = (isKnown) => async (revisions) =>
  new Map(revisions.map((one) => [one, { isKnown: isKnown(one), timeMs: one * 1000, reason: "it runs etcd" }]));

test.each([
  ["a time in a long history", 1_234_567.9, 5e6, () => true, 1_234_567],
  ["a time after the last write", 200, 100, () => true, 101],
  ["a time before the first write", 0, 100, () => true, 2],
  ["an empty store", 5, 1, () => false, 2],
  ["a time among unknown revisions", 50, 100, (one) => one < 40 || one > 60, 40],
  ["a time before the oldest record", 50, 1e6, (one) => one > 999_990, 2],
  ["a time among a few new records", 999_995, 1e6, (one) => one > 999_990, 999_995],
])("history --since finds the first revision for %s", async (_title, second, newest, isKnown, expected) => {
  expect(await firstRevisionSince(second * 1000, newest, authorsOf(isKnown))).toBe(expected);
});

test("history --since refuses a time if the cluster knows none", async () => {
  await expect(
    firstRevisionSince(
      0,
      9,
      authorsOf(() => false),
    ),
  ).rejects.toThrow("are unknown: it runs etcd");
});
