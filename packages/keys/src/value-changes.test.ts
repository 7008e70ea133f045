import { expect, test } from "vitest";
import { ValueChanges } from "./value-changes.ts";

const linesOf = (old, current, values = new ValueChanges()) =>
  values.linesOf(Buffer.from(old, "latin1"), Buffer.from(current, "latin1")).map((line) => line.slice(7));
const x = "x".repeat(40);

test("a preview has each changed line of a value", () => {
  const config = (level, host) => `level: ${level}\n${"same\n".repeat(9)}host: ${host}\n`;
  expect(linesOf(config("info", "db.prod"), config("warn", "db.test")).join("|")).toBe(
    "- level: info|+ level: warn|  same|  same|@ 5 equal lines|  same|  same|- host: db.prod|+ host: db.test",
  );
});

test.for(['"a":1,', "x"])("a preview has each change of a long line of %s, but little of the rest", (filler) => {
  const line = (...words) => ["", ...words, ""].join(filler.repeat(2000));
  const text = linesOf(line("AA", "BB", "CC"), line("DD", "EE", "FF")).join("\n");
  expect(text).toMatch(/^- .*AA.*\n- .*BB.*\n- .*CC[^]*^\+ .*DD.*\n\+ .*EE.*\n\+ .*FF/m);
  expect(text.length).toBeLessThan(800);
});

test.for([
  ["a\n", "a\r\n", ["- a", '+ "a\\r"']],
  ["a\n", "a \n", ["- a", '+ "a "']],
  ["a", "a\n", ["- a", "+ a", "@ only the new value ends with a line break"]],
  ["\xff", "\x1b[2J", ['- "\\xff"', '+ "\\x1b[2J"']],
] as const)("a preview makes the change from %j to %j visible", ([old, current, lines]) => {
  expect(linesOf(`${x}\n${old}`, `${x}\n${current}`)).toEqual([`  ${x}`, ...lines]);
});

test("a preview says what its limits leave out", () => {
  expect(linesOf("", "a\n".repeat(300))).toContain("@ 50 more added lines left out");
  expect(linesOf("", "a".repeat(160 * 300)).at(-1)).toBe("@ 100 more lines left out");
  for (const limits of [
    { rowsMax: 1, timeoutMs: 1e6 },
    { rowsMax: 1e6, timeoutMs: 1e-9 },
  ]) {
    const values = new ValueChanges(limits);
    expect(linesOf(x, `${x}y`, values)).toHaveLength(2);
    expect(linesOf(x, `${x}y`, values)).toEqual(["@ changes left out: too many to show"]);
  }
});
