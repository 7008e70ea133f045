import { silentLogger } from "@quorate/base";
import { MemoryCluster } from "@quorate/member/testing";
import { expect, test } from "vitest";
import { readDatabaseSize } from "./database-size.ts";

const path = "/data/member/snap/db";

test("the size of a database leaves out its free pages only at the quota, and is unknown for a damaged file", async () => {
  const cluster = await MemoryCluster.start(1);
  const { running, disk } = cluster.node("m1");
  for (let at = 0; at < 20; at++) {
    await cluster.settle(cluster.put(running, `k${at}`, "v".repeat(5000)));
    await cluster.clock.advance(1000);
  }
  await cluster.settle(running.stop());
  const read = (quotaBytes: number) =>
    cluster.settle(readDatabaseSize(path, quotaBytes, { disk, clock: cluster.clock, logger: silentLogger }));
  const { bytes, ...below } = await read(2 ** 30);
  expect(below).toEqual({ countedBytes: bytes, hasSpaceAlarm: false });
  const { countedBytes } = await read(bytes);
  expect(countedBytes).toBeGreaterThan(20 * 5000);
  expect(countedBytes).toBeLessThan(bytes);
  disk.open(path, "write").truncate(100);
  expect(await read(bytes)).toBeUndefined();
});
