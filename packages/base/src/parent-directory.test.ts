import { expect, test } from "vitest";
import { parentDirectory } from "./parent-directory.ts";

test.each([
  ["/a/b//", ["/a", "/"]],
  ["a/b", ["a"]],
  ["/a\\b/c", ["/a\\b", "/"]],
  ["C:\\data\\m1/member", ["C:\\data\\m1", "C:\\data", "C:\\"]],
  ["c:/data\\", ["c:/"]],
  ["\\\\host\\share\\a\\b", ["\\\\host\\share\\a", "\\\\host\\share\\"]],
  ["..\\a\\b", ["..\\a", "..\\"]],
])("the directories above %s are %j", (path, parents) => {
  expect([path, ...parents].map(parentDirectory)).toEqual([...parents, "."]);
});
