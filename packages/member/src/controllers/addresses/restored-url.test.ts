import { expect, test } from "vitest";
import { replacesDefaultUrl } from "./restored-url.ts";

const restored = { isRestored: true, stored: [["http://localhost:2380"]], advertised: ["https://m1:2380"] };

test.each([
  [{}, true],
  [{ isRestored: false }, false],
  [{ stored: [["http://localhost:2380"], ["http://localhost:2382"]] }, false],
  [{ stored: [["http://m0:2380"]] }, false],
  [{ advertised: ["http://localhost:2380"] }, false],
])("the only member of a restore without flags, but with %j, replaces its stored peer URL: %s", (changes, replaces) => {
  expect(replacesDefaultUrl({ ...restored, ...changes })).toBe(replaces);
});
