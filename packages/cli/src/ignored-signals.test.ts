import { expect, test } from "vitest";
import { looksLikeNohup } from "./ignored-signals.ts";

test.each([
  ["linux", [], true],
  ["linux", [0], false],
  ["linux", [1], false],
  ["linux", [2], false],
  ["darwin", [0], true],
  ["darwin", [0, 1], false],
  ["darwin", [0, 2], false],
  ["win32", [], false],
])("on %s with a terminal at the descriptors %j, SIGHUP is ignored: %s", (platform, terminals, expected) => {
  expect(looksLikeNohup((descriptor) => terminals.includes(descriptor), platform)).toBe(expected);
});
