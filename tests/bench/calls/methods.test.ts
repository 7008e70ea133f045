import { methods } from "@quorate/calls";
import { expect, test } from "vitest";
import { methodRows } from "./method-rows.ts";
import { formatCell } from "./methods.ts";

test("the table of methods has a row for each method that etcd has too", () => {
  const measured = new Set<string>(methodRows.flatMap(({ paths }) => paths));
  expect([...methods.keys()].filter((path) => !path.startsWith("/quoratepb.") && !measured.has(path))).toEqual([]);
});

test.each([
  [
    [
      [100, 200, 100],
      [50, 80, 90],
    ],
    "80 (0.50) ",
  ],
  [[[100], [160]], "160 (1.60)!"],
  [[[], []], "– "],
])("a cell of the table of methods shows the times %j as %j", (cpuMicros, text) => {
  expect(formatCell(cpuMicros)).toBe(text);
});
