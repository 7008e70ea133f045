import { expect, test } from "vitest";
import { withoutTrailingSeparator } from "./directory-path.ts";

test.each([
  ["linux", "/wal//", "/wal"],
  ["linux", "/", "/"],
  ["linux", "wal\\", "wal\\"],
  ["win32", ".\\wal\\", ".\\wal"],
  ["win32", "D:/wal/", "D:/wal"],
  ["win32", "D:\\", "D:\\"],
])("on %s, the directory %s has the path %s", (platform, typed, path) => {
  expect(withoutTrailingSeparator(typed, platform)).toBe(path);
});
