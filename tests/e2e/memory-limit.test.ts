/** Follows `--memory-limit` to the memory of real processes. */
import { existsSync } from "node:fs";
import { newRangeRequest, newRequestOp } from "@quorate/api";
import { largestLimits, MemoryPool } from "@quorate/base";
import { Client } from "@quorate/client";
import { afterEach, expect, test } from "vitest";
import { memoryOf } from "../bench/memory.ts";
import { scaled, Scope, ServerCluster, type ServerMember, startFront } from "../support/index.ts";
import { clientOf } from "./support/operations.ts";

let scope = new Scope();
afterEach(async () => {
  await scope.close();
  scope = new Scope();
});

/** Returns the samples of a gauge of the memory budgets, by budget. */
async function accounts(member: ServerMember, kind: "limit" | "used"): Promise<Map<string, number>> {
  const text = await (await fetch(`${member.clientUrl}/metrics`)).text();
  const samples = text.matchAll(
    new RegExp(`^quorate_memory_account_${kind}_bytes\\{account="(\\w+)"\\} (\\S+)$`, "gm"),
  );
  return new Map([...samples].map(([, name = "", bytes]) => [name, Number(bytes)]));
}

test.skipIf(!existsSync("/proc/self/status"))(
  "puts of more than 384 MiB succeed within --memory-limit 384MiB, and each memory budget has its gauges",
  { timeout: 180_000 },
  async () => {
    const cluster = await ServerCluster.start(scope, {
      program: "quorate",
      members: 1,
      flags: ["--memory-limit=384MiB"],
    });
    const member = cluster.members[0] as ServerMember;
    const client = clientOf(scope, [member]);
    const value = new Uint8Array(16_384).fill(7);
    let sent = 0;
    let peak = 0;
    const write = async (): Promise<void> => {
      while (sent < scaled(26_000, 40_000)) {
        if (sent % 100 === 0) peak = Math.max(peak, memoryOf(member.process.pid).anonMegabytes);
        await client.put({ key: Buffer.from(`key ${sent++}`), value }, { timeoutMs: 30_000 });
      }
    };
    await Promise.all(Array.from({ length: 200 }, write));
    expect(peak).toBeGreaterThan(100);
    expect(peak).toBeLessThan(384);
    const limits = await accounts(member, "limit");
    const used = await accounts(member, "used");
    expect(limits.size).toBe(Object.keys(largestLimits).length - 1 + Object.keys(new MemoryPool(0).budgets).length);
    expect([...used.keys()].sort()).toEqual([...limits.keys()].sort());
    expect(limits.get("log")).toBe(Math.floor(0.2 * 256 * 1024 * 1024));
    expect(used.get("log")).toBeGreaterThan(16 * 1024 * 1024);
  },
);

test("--memory-limit sets the largest response of a member to a transaction, and the size of a proxy's cache", async () => {
  const cluster = await ServerCluster.start(scope, {
    program: "quorate",
    members: 1,
    flags: ["--memory-limit=192MiB"],
  });
  const member = cluster.members[0] as ServerMember;
  const client = clientOf(scope, [member]);
  const key = Buffer.from("key");
  await client.put({ key, value: new Uint8Array(600_000) });
  const read = { ...newRequestOp(), requestRange: { ...newRangeRequest(), key } };
  const readTimes = (length: number) => client.txn({ success: Array.from({ length }, () => read) });
  // 64 MiB are left after the memory for Node. One response may exceed its budget of 2 MB.
  expect((await readTimes(10)).responses).toHaveLength(10);
  await expect(readTimes(112)).rejects.toThrow("trying to send message larger than max");
  expect((await accounts(member, "limit")).get("watch_events")).toBe(Math.floor(0.03 * 64 * 1024 * 1024));

  const cacheHitsWith = async (limit: string): Promise<string | undefined> => {
    const flags = ["--memory-limit", limit];
    const { address } = await startFront(scope, { program: "grpc-proxy", endpoints: cluster.endpoints, flags });
    const reader = new Client({ endpoints: [address], followMembers: false });
    scope.defer(() => reader.close());
    for (let i = 0; i < 2; i++) await reader.range({ key, serializable: true });
    const metrics = await (await fetch(`http://${address}/proxy/metrics`)).text();
    return /^etcd_grpc_proxy_cache_hits_total (\d+)$/m.exec(metrics)?.[1];
  };
  // The caches keep answers of up to 256 KiB and 1 MiB.
  expect(await Promise.all(["192MiB", "384MiB"].map(cacheHitsWith))).toEqual(["0", "1"]);
});
