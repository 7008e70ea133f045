import { expect, test } from "vitest";
import { MemoryCluster } from "../../testing/cluster.ts";

test("members that need longer than an election timeout for a new connection still exchange their handshakes", async () => {
  const cluster = await MemoryCluster.start(2);
  cluster.kill("m2");
  cluster.connectMs = 2500;
  const restarted = await cluster.boot("m2");
  await cluster.clock.advance(30_000);
  expect(restarted.publisher.isPublished).toBe(true);
});
