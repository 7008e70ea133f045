import { expect, test } from "vitest";
import { copyFence, fenceOfRow, lostFence, readFence, stoppedFence } from "./fence.ts";
import { copyCauses } from "./wire-texts.ts";

test.each([
  [lostFence, "its data is lost: the cluster knows another disk for it"],
  [stoppedFence, "it has stopped serving, because it has met another side of its cluster"],
  [copyFence(copyCauses.files), "its data directory may be an older copy, because its files were copied"],
  [copyFence(copyCauses.flag), "its data directory may be an older copy, because it was started with --restored"],
])("the fence $kind has the sentence of 0.10.0, which decides if the code is missing", (fence, sentence) => {
  expect([fence.reason, readFence("", sentence)]).toEqual([sentence, fence]);
});

test.each([
  ["copy", "in other words", "copy"],
  ["stopped", "in other words", "stopped"],
  ["lost", "it is no older copy", "lost"],
  ["of a later release", "it may be an older copy", "lost"],
])("the code '%s' with the sentence '%s' is the fence %s", (code, reason, kind) => {
  expect(readFence(code, reason)).toEqual({ kind, reason });
});

test("a row of the status has no fence unless its state says so", () => {
  expect(fenceOfRow({ state: "unreachable", fenceKind: "", reason: "older copy" })).toBeUndefined();
});
