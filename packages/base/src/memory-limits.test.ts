import { expect, test } from "vitest";
import {
  largestLimits,
  memoryBytesMin,
  memoryLimits,
  proxyMemoryLimits,
  txnResponseBytesMax,
  writeWindowBytes,
} from "./memory-limits.ts";
import { MemoryPool } from "./memory-pool.ts";

const mib = 1024 * 1024;

test.each([384, 1024, 4096, 65_536])(
  "with %i MiB, the budgets overlap by at most a tenth of what Node leaves",
  (totalMib) => {
    const sum = Object.values(memoryLimits(totalMib * mib)).reduce((a, b) => a + b);
    expect(sum).toBeLessThanOrEqual(1.1 * (totalMib - 128) * mib);
  },
);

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
  [512, 105],
  [1024, 250],
  [12_288, 1400],
])("with %i MiB, a burst of %i MB fits each budget on its way", (totalMib, megabytes) => {
  const limits = memoryLimits(totalMib * mib);
  // One connection is refused from seven eighths on.
  expect((new MemoryPool(limits.pool).requests.bytesMax * 7) / 8).toBeGreaterThan(megabytes * 1e6);
  const { proposals, forwardedProposals, streamedChecks, log } = limits;
  expect(Math.min(proposals, forwardedProposals, streamedChecks / 2, log / 3)).toBeGreaterThan(
    writeWindowBytes(limits),
  );
});

test("each budget on the way of the largest request has room for others next to it, however small the memory is", () => {
  const { pool, peerPosts, proposals, forwardedProposals, streamedChecks } = memoryLimits(memoryBytesMin, 50 * mib);
  const { incompleteRequests, requests } = new MemoryPool(pool, 50 * mib);
  const limits = [
    incompleteRequests.bytesMax,
    requests.bytesMax,
    peerPosts,
    proposals,
    forwardedProposals,
    streamedChecks,
  ];
  expect(Math.min(...limits)).toBe(100 * mib);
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
