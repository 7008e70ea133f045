import { largestLimits } from "@quorate/base";
import { expect, test } from "vitest";
import { MemoryCluster } from "../testing/cluster.ts";

test("the log in memory gives way to a crowd of connections, and grows again after it", async () => {
  const cluster = await MemoryCluster.start(1, { overrides: { memory: { ...largestLimits, log: 1_000_000 } } });
  const member = cluster.leader();
  const largestLog = async (): Promise<number> => {
    let bytes = 0;
    for (let i = 0; i < 60; i++) {
      await cluster.settle(cluster.put(member, "k", "x".repeat(20_000)));
      bytes = Math.max(bytes, member.memoryUsed().log);
    }
    return bytes;
  };
  member.pool.connections.add(2 * member.pool.bytesMax);
  expect(await largestLog()).toBeLessThan(300_000);
  member.pool.connections.add(-2 * member.pool.bytesMax);
  expect(await largestLog()).toBeGreaterThan(600_000);
});
