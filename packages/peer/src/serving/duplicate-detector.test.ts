import { toMemberId } from "@quorate/base";
import { expect, test } from "vitest";
import { DuplicateDetector } from "./duplicate-detector.ts";

const one = toMemberId(1n);
const other = toMemberId(2n);

test("a member that restarts repeatedly does not count as two processes", () => {
  const watch = new DuplicateDetector();
  for (let start = 0; start < 100; start++) {
    for (const id of [one, other, one]) expect(watch.onStream(id, `process ${start}`, "here")).toBeUndefined();
  }
});

test("two processes that run as the same member are detected, with both addresses", () => {
  const watch = new DuplicateDetector();
  const found = ["a", "b", "a", "b", "a"].map((name) => watch.onStream(one, name, `at ${name}`));
  expect(found).toEqual([undefined, undefined, undefined, ["at a", "at b"], ["at b", "at a"]]);
});
