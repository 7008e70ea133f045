import { expect, test } from "vitest";
import { bitOf } from "./addresses.ts";

test.each([
  ["30000", "30000-32767", 0],
  ["32767", "30000-32767", 2767],
  ["32768", "30000-32767", undefined],
  ["10.96.0.1", "30000-32767", undefined],
  ["10.96.0.1", "10.96.0.0/12", 0],
  ["10.96.1.0", "10.96.0.0/12", 255],
  ["10.112.0.1", "10.96.0.0/12", undefined],
  ["30000", "10.96.0.0/12", undefined],
  ["fd00::1", "fd00::/112", undefined],
])("the address %s has in the range %s the bit %s", (address, range, bit) => {
  expect(bitOf(address, range)).toBe(bit);
});
