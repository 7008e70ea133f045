import { expect, test } from "vitest";
import { SharedText } from "./shared-text.ts";

test("a text that thousands of clients request at once is made a few times per second", () => {
  let nowMs = 0;
  let made = 0;
  const text = new SharedText(
    () => `${++made} ${" ".repeat(1024 * 1024)}`,
    () => nowMs,
  );
  for (let i = 0; i < 3000; i++) {
    text.bytes();
    nowMs += 1;
  }
  expect(made).toBe(12);
  expect(text.bytes().toString().slice(0, 3)).toBe("13 ");
});
