import { emptyBytes, silentLogger, utf8Encode } from "@quorate/base";
import { entryMemory } from "@quorate/raft";
import { MemoryCluster, valueAt } from "@quorate/member/testing";
import { expect, test } from "vitest";
import { extensionTableOf } from "./extension-bucket.ts";
import { openOffline } from "./offline.ts";

test("a start leaves old applied entries in the WAL, and a member that lacks them gets a snapshot", async () => {
  const cluster = await MemoryCluster.start(3);
  const node = cluster.node("m1");
  const memory = { ...node.running.options.memory, log: 50_000 };
  cluster.kill("m3");
  await cluster.clock.until(() => cluster.leader() !== undefined);
  for (let at = 0; at < 100; at++) await cluster.settle(cluster.put(node.running, "k", `${at}`.padEnd(2000)));
  const { spans } = node.running.stateMachine.extension.lineage;
  for (const name of ["m1", "m2"]) {
    await cluster.settle(cluster.node(name).running.stop());
    cluster.node(name).overrides = { memory };
  }
  // As after a run of etcd, the start must rebuild the lineage.
  const ports = { disk: node.disk, clock: cluster.clock, logger: silentLogger };
  const backend = await cluster.settle(openOffline("/data/member/snap/db", false, ports));
  extensionTableOf(backend).put(utf8Encode("stamp"), emptyBytes);
  await cluster.settle(backend.close());
  const { storage, stateMachine } = await cluster.boot("m1");
  expect(entryMemory(storage.initial.entries)).toBeLessThanOrEqual(memory.log);
  expect([storage.snapshotIndex, stateMachine.extension.lineage.spans]).toEqual([
    0,
    spans.map((span) => ({ ...span, revision: 0 })),
  ]);
  await cluster.boot("m2");
  const lagging = await cluster.boot("m3");
  await cluster.clock.until(() => valueAt(lagging, "k")?.trim() === "99" && storage.snapshotIndex > 100);
  expect(new Set(await cluster.hashes()).size).toBe(1);
});
