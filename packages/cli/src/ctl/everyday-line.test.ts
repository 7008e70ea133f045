import { expect, test } from "vitest";
import { everydayCommands } from "./everyday-commands.ts";
import { everydayWords, isEverydayLine } from "./everyday-line.ts";
import { ctlCommands } from "./main.ts";

test("the small bundle has exactly the commands that begin with an everyday word", () => {
  expect(everydayCommands).toEqual(ctlCommands.filter(({ path }) => everydayWords.includes(path[0])));
});

test.each([
  ["get a", true],
  ["--endpoints host:2379 --hex -w json --cacert=ca.pem endpoint health", true],
  ["--user get role list", false],
  ["--prefix get export", false],
  ["ge a", false],
  ["help get", false],
  ["--endpoints", false],
  ["", false],
])("the line `%s` runs from the small bundle: %s", (line, isEveryday) => {
  expect(isEverydayLine(line.split(" "))).toBe(isEveryday);
});
