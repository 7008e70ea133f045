import { readFileSync } from "node:fs";
import { Client, grpcConnect } from "@quorate/client";
import { afterEach, expect, test } from "vitest";
import { Scope, ServerCluster } from "../support/index.ts";
import { KvClient } from "./support/kv-client.ts";

const scope = new Scope();
afterEach(() => scope.close());

const mebibyte = 1024 * 1024;

/** Returns the resident memory of a process in bytes. */
function residentBytes(pid: number): number {
  const [, kibibytes = ""] = /^VmRSS:\s+(\d+) kB$/m.exec(readFileSync(`/proc/${pid}/status`, "utf8")) ?? [];
  return Number(kibibytes) * 1024;
}

test("the memory of a member does not grow while the same twenty keys are overwritten", async () => {
  // One commit of the database per put, so that a leak of one commit shows within seconds.
  const flags = ["--backend-batch-limit=1"];
  const { members } = await ServerCluster.start(scope, { program: "quorate", members: 1, flags });
  const [member] = members;
  if (member === undefined) throw new Error("the cluster has no member");
  const client = new KvClient(member.clientUrl);
  const write = async (puts: number): Promise<number> => {
    for (let i = 0; i < puts; i++) await client.put(`k${i % 20}`, `${i}`);
    return residentBytes(member.process.pid);
  };
  const before = await write(1_000);
  const after = await write(4_000);
  client.close();
  expect(after - before).toBeLessThan(60 * mebibyte);
});

test("a client cannot grant so many leases that the member runs out of memory", async () => {
  const nodeOptions = ["--max-old-space-size=64", "--max-semi-space-size=4"];
  const cluster = await ServerCluster.start(scope, { program: "quorate", members: 1, nodeOptions });
  const client = new Client({ endpoints: cluster.endpoints, connect: grpcConnect });
  let granted = 0;
  const grantAll = async (): Promise<void> => {
    // Leases need the most memory if each one ends at another time.
    while (granted < 200_000) await client.leaseGrant(100_000 + granted++);
  };
  const errors = await Promise.all(Array.from({ length: 200 }, () => grantAll().catch(String)));
  expect([...new Set(errors)]).toEqual([expect.stringContaining("database space exceeded")]);
  await client.put({ key: Buffer.from("k"), value: Buffer.from("v") });
  // After some leases have ended, there is room again.
  const { leases } = await client.leases();
  await Promise.all(leases.slice(0, 500).map(({ id }) => client.leaseRevoke(id)));
  await client.leaseGrant(10);
  await client.close();
});
