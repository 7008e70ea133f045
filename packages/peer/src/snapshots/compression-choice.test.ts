import { expect, test } from "vitest";
import { CompressionChoice } from "./compression-choice.ts";

const frameBytes = 1e6;

/** Returns the seconds for 2 GB. Speeds are in MB/s. The buffers of the connection take 8 MB at once. */
function secondsFor({ link, compressor, share }, choice = new CompressionChoice(0)) {
  let [nowMs, linkFreeMs] = [0, 0];
  for (let frame = 0; frame < 2000; frame++) {
    const speed = typeof link === "number" ? link : link(nowMs);
    const wireBytes = choice.compressesNext ? frameBytes * share : frameBytes;
    if (choice.compressesNext) {
      nowMs += 1000 / compressor;
      choice.onCompressed(frameBytes, wireBytes, 1000 / compressor);
    }
    linkFreeMs = Math.max(linkFreeMs, nowMs) + wireBytes / speed / 1000;
    nowMs = Math.max(nowMs, linkFreeMs - 8000 / speed);
    choice.onSent(wireBytes, nowMs);
  }
  return linkFreeMs / 1000;
}

test.each([
  ["a slow link", { link: 60, compressor: 300, share: 0.25 }, 2000 / 240],
  ["a very slow link", { link: 1, compressor: 300, share: 0.1 }, 2000 / 10],
  ["a link that the compressor cannot fill", { link: 100, compressor: 200, share: 0.06 }, 2000 / 200],
  ["a fast link", { link: 1000, compressor: 300, share: 0.25 }, 2000 / 1000],
  ["a starved compressor", { link: 60, compressor: 40, share: 0.25 }, 2000 / 60],
  ["data that does not shrink", { link: 60, compressor: 300, share: 1 }, 2000 / 60],
])("a snapshot takes about the time of the better way with %s", (_, setting, bestSeconds) => {
  expect(secondsFor(setting) / bestSeconds).toBeLessThan(1.1);
});

test("compression ends if a link that was slow at first turns out to be fast", () => {
  const setting = { link: (nowMs) => (nowMs < 400 ? 50 : 1000), compressor: 300, share: 0.25 };
  expect(secondsFor(setting)).toBeLessThan(0.55 * (2000 / 300));
});
