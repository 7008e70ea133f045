/** Follows `--memory-limit` to the memory of real processes. */
import { existsSync } from "node:fs";
import { largestLimits } from "@quorate/base";
import { afterEach, expect, test } from "vitest";
import { memoryOf } from "../bench/memory.ts";
import { Scope, ServerCluster, type ServerMember } from "../support/index.ts";
import { clientOf } from "./support/operations.ts";

let scope = new Scope();
afterEach(async () => {
  await scope.close();
  scope = new Scope();
});

/** Returns the samples of a gauge of the accounts, by account. */
async function accounts(member: ServerMember, kind: "limit" | "used"): Promise<Map<string, number>> {
  const text = await (await fetch(`${member.clientUrl}/metrics`)).text();
  const samples = text.matchAll(
    new RegExp(`^quorate_memory_account_${kind}_bytes\\{account="(\\w+)"\\} (\\S+)$`, "gm"),
  );
  return new Map([...samples].map(([, name = "", bytes]) => [name, Number(bytes)]));
}

test.skipIf(!existsSync("/proc/self/status"))(
  "40,000 puts of 16 kB succeed within --memory-limit 384MiB, and each account has its gauges",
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
      while (sent < 40_000) {
        if (sent % 100 === 0) peak = Math.max(peak, memoryOf(member.process.pid).anonMegabytes);
        await client.put({ key: Buffer.from(`key ${sent++}`), value }, { timeoutMs: 30_000 });
      }
    };
    await Promise.all(Array.from({ length: 200 }, write));
    expect(peak).toBeGreaterThan(100);
    expect(peak).toBeLessThan(384);
    const [limits, used] = [await accounts(member, "limit"), await accounts(member, "used")];
    expect(limits.size).toBe(Object.keys(largestLimits).length);
    expect([...used.keys()].sort()).toEqual([...limits.keys()].sort());
    expect(limits.get("log")).toBe(64 * 1024 * 1024);
    expect(used.get("log")).toBeGreaterThan(16 * 1024 * 1024);
  },
);
