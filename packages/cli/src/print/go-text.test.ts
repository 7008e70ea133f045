import { expect, test } from "vitest";
import { humanBytes } from "./go-text.ts";

// Recorded from the column QUOTA of `etcdctl endpoint status`, version 3.6.
test.each([
  [9, "9 B"],
  [999, "999 B"],
  [1050, "1.1 kB"],
  [9949, "9.9 kB"],
  [9950, "10 kB"],
  [10_500, "10 kB"],
  [10_549, "10 kB"],
  [10_550, "11 kB"],
  [11_449, "11 kB"],
  [11_450, "12 kB"],
  [999_449, "999 kB"],
  [999_450, "1000 kB"],
  [2 ** 31, "2.1 GB"],
  [1e12 - 1, "1000 GB"],
  [1e12, "1.0 TB"],
])("a size of %d bytes is printed as %s", (bytes, text) => {
  expect(humanBytes(bytes)).toBe(text);
});
