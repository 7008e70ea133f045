import { execFileSync } from "node:child_process";
import { expect, test } from "vitest";
import { isPosix } from "../../../../tests/support/system.ts";
import { assignment } from "./assignment.ts";

test("a usual value has the double quotes of etcdctl", () => {
  expect(assignment("A", "m1=http://a:2380")).toBe('A="m1=http://a:2380"');
});

test.runIf(isPosix).each(["$(echo x)", "`echo x`", "it's $HOME", 'a "b" \\c', "ä b"])(
  "a shell reads the printed value %s as text",
  (value) => {
    expect(execFileSync("sh", ["-c", `${assignment("A", value)}; printf %s "$A"`], { encoding: "utf8" })).toBe(value);
  },
);
