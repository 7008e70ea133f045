import { expect, test } from "vitest";
import { durationMs, durationText, scanDuration } from "./durations.ts";

test.each([
  ["-1h.5m", { ns: -3630e9 }],
  ["+0", { ns: 0 }],
  ["1h5", { wrongUnit: "" }],
  ["5d", { wrongUnit: "d" }],
  ["h", { wrongUnit: undefined }],
  ["", { wrongUnit: undefined }],
])("the duration %j is scanned as %j", (text, scanned) => {
  expect(scanDuration(text)).toEqual(scanned);
});

test("only a bare number is reported as a duration without a unit", () => {
  expect(() => durationMs("5")).toThrow('time: missing unit in duration "5"');
  expect(() => durationMs("1h5")).toThrow('time: invalid duration "1h5"');
});

test("a negative duration is formatted with its sign", () => {
  expect([-90_000, -0.5, -1e-9].map(durationText)).toEqual(["-1m30s", "-500µs", "0s"]);
});
