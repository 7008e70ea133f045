import { expect, test } from "vitest";
import {
  burstMemoryLimits,
  largestLimits,
  memoryBytesMin,
  memoryLimits,
  proxyMemoryLimits,
  txnResponseBytesMax,
  writeWindowBytes,
} from "./memory-limits.ts";

const mib = 1024 * 1024;

test.each([192, 384, 1024, 4096, 65_536])("with %i MiB, all budgets together leave 128 MiB for Node", (totalMib) => {
  const sum = Object.values(memoryLimits(totalMib * mib)).reduce((a, b) => a + b);
  // The budget for posted messages gets 4 MiB even if its share is smaller.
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

test.each([
  [512, 50],
  [1024, 100],
  [12_288, 400],
])("with %i MiB, a burst of %i MB fits each budget on its way", (totalMib, megabytes) => {
  const limits = burstMemoryLimits(totalMib * mib);
  // One connection is refused from seven eighths on.
  expect(Math.min(limits.incompleteRequests, (limits.requests * 7) / 8)).toBeGreaterThan(megabytes * 1e6);
  const { proposals, forwardedProposals, streamedChecks, log } = limits;
  expect(Math.min(proposals, forwardedProposals, streamedChecks / 2, log / 3)).toBeGreaterThan(
    writeWindowBytes(limits),
  );
});

test("the largest request can arrive from a client and from a member, however small the memory is", () => {
  const { incompleteRequests, peerPosts } = memoryLimits(memoryBytesMin, 50 * mib);
  expect(Math.min(incompleteRequests, peerPosts)).toBeGreaterThan(54 * mib);
});

test.each([
  [192, 16],
  [256, 32],
  [384, 64],
  [65_536, 64],
])("a proxy with %i MiB gives each of its caches %i MiB, and leaves 128 MiB for Node", (totalMib, cacheMib) => {
  const limits = proxyMemoryLimits(totalMib * mib);
  expect(limits).toMatchObject({ rangeCache: cacheMib * mib, leasedKeys: cacheMib * mib });
  expect(Object.values(limits).reduce((a, b) => a + b)).toBeLessThanOrEqual((totalMib - 128) * mib);
});

test.each([
  [192, 1.5, 64],
  [192, 50, 100],
  [384, 1.5, 256],
  [1152, 1.5, 1024],
  [65_536, 1.5, 1024],
])("with %i MiB and requests of %f MiB, the response of a transaction may need %i MiB", (total, request, response) => {
  expect(txnResponseBytesMax(total * mib, request * mib)).toBe(response * mib);
});
