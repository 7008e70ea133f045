import { expect, test } from "vitest";
import { fitAdvice, fitCommand } from "./fit-advice.ts";

const long = "quoratectl --endpoints http://10.0.0.1:2379 member remove a3";

test.each([
  ["  fits   as it is", ["  fits   as it is"]],
  [
    "  A sentence that is longer than one line keeps its indent.",
    ["  A sentence that is longer than one", "  line keeps its indent."],
  ],
  [
    "A short command is never split: `systemctl enable --now quorate`.",
    ["A short command is never split:", "`systemctl enable --now quorate`."],
  ],
  [
    `Remove it: \`${long}\`, and wait.`,
    ["Remove it:", "  quoratectl --endpoints \\", "    http://10.0.0.1:2379 member remove \\", "    a3", "and wait."],
  ],
])("the advice %j is wrapped at 40 columns", (line, expected) => {
  expect(fitAdvice(line, 40)).toEqual(expected);
  expect(fitAdvice(line, Infinity)).toEqual([line]);
});

test.each([
  [`cp 'a long name with many spaces in it' "and another one"`, 3],
  [`mv ${"x".repeat(60)} y`, 3],
  [`echo ${"word ".repeat(10)}# a comment`, 1],
  [`echo ${"word ".repeat(10)}'no end`, 1],
])("the command %j is broken only where a shell joins it again", (command, count) => {
  const lines = fitCommand(command, "", 40);
  expect([lines.length, lines.join("\n").replaceAll("\\\n  ", "")]).toEqual([count, command]);
});
