import { expect, test } from "vitest";
import { largestLimits, memoryBytesMin, memoryLimits } from "./memory-limits.ts";

const mib = 1024 * 1024;

test.each([192, 384, 1024, 4096, 65_536])("with %i MiB, all accounts together leave 128 MiB for Node", (totalMib) => {
  const sum = Object.values(memoryLimits(totalMib * mib)).reduce((a, b) => a + b);
  // The account for posted messages gets 4 MiB even if its share is smaller.
  expect(sum).toBeLessThanOrEqual((totalMib - 128 + 4) * mib);
});

test("more memory never lowers a limit, and no limit grows above 13 GiB", () => {
  let before = memoryLimits(memoryBytesMin);
  for (let total = memoryBytesMin; total < 20_000 * mib; total += 100 * mib) {
    const limits = memoryLimits(total);
    for (const [name, bytes] of Object.entries(before))
      expect(limits[name as keyof typeof limits]).toBeGreaterThanOrEqual(bytes);
    before = limits;
  }
  expect(memoryLimits(13 * 1024 * mib)).toEqual(largestLimits);
});

test("the largest request can arrive from a client and from a member, however small the memory is", () => {
  const { incompleteRequests, peerPosts } = memoryLimits(memoryBytesMin, 50 * mib);
  expect(Math.min(incompleteRequests, peerPosts)).toBeGreaterThan(54 * mib);
});
