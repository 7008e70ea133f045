/** The workloads for leases. */
import type { LeaseId, MemberId } from "@quorate/base";
import { type Client, prefixEnd } from "@quorate/client";
import { pause, type ServerMember, waitFor } from "../../support/index.ts";
import { withClient } from "../member-calls.ts";
import { type Bench, cpuMicrosOf, grouped, type Workload } from "../own-clients/bench.ts";
import { keyOf, p99, putAtRate } from "../own-clients/writers.ts";
import { attachAll, grantAll } from "./grants.ts";

/** In seconds. So long that leases end only on purpose. */
const longTtl = 3600;
const waitMs = 180_000;

async function countKeys(client: Client, prefix: string): Promise<number> {
  const key = Buffer.from(prefix);
  return (await client.range({ key, rangeEnd: prefixEnd(key), countOnly: true })).count;
}

/** 500 clients grant leases, each one after the other. */
async function measureGrants(bench: Bench): Promise<void> {
  const clients = 500;
  const count = bench.quick ? 10_000 : 100_000;
  const url = bench.member.clientUrl;
  const grant = (part: number): Promise<unknown> =>
    grantAll(url, { count: count * part, clients, ttlAt: () => longTtl });
  await grant(1 / 2);
  let seconds = 0;
  const micros = await cpuMicrosOf(bench, async () => {
    const startedMs = performance.now();
    await grant(1);
    seconds = (performance.now() - startedMs) / 1000;
  });
  await grant(1 / 5);
  bench.record(`${clients} clients: leases granted a second`, count / seconds, { atLeast: 1.5 });
  bench.record(`${clients} clients: CPU, µs a grant`, micros / count, { atMost: 0.6 });
}

/** 50,000 leases with one key each end within one second. Meanwhile, other clients put keys. */
async function measureExpiry(bench: Bench): Promise<void> {
  const count = bench.quick ? 3_000 : 50_000;
  const grantMs = bench.quick ? 10_000 : 30_000;
  const prefix = "ending/";
  const endMs = performance.now() + grantMs;
  const leases = await grantAll(bench.member.clientUrl, {
    count,
    clients: 500,
    ttlAt: () => Math.ceil((endMs - performance.now()) / 1000),
  });
  await attachAll(bench.client, { count, prefix, leaseAt: (i) => leases[i] as LeaseId });
  if ((await countKeys(bench.client, prefix)) < count) throw new Error("leases ended before all had their keys");
  await bench.forgetTurns();
  await pause(endMs - performance.now());
  let isOver = false;
  const others = putAtRate(bench.client, {
    perSecond: 500,
    keyAt: (i) => keyOf("others/", i % 100),
    isOver: () => isOver,
  });
  try {
    const areGone = async (): Promise<true | undefined> =>
      (await countKeys(bench.client, prefix)) === 0 ? true : undefined;
    await waitFor("all leases to end", areGone, { timeoutMs: waitMs, intervalMs: 200 });
  } finally {
    isOver = true;
  }
  const what = `${grouped(count)} leases end at once`;
  bench.record(`${what}: ms until all are gone`, performance.now() - endMs, { atMost: 1 });
  bench.record(`${what}: p99 ms of others' puts`, p99(await others), { atMost: 1 });
}

/** Transfers the leadership. Returns the time from the election of the new leader to the first answered renewal. */
async function changeLeader(from: ServerMember, to: ServerMember, lease: LeaseId): Promise<number> {
  return withClient(to.clientUrl, async (client) => {
    const { header } = await client.status();
    const targetId = header?.memberId ?? (0n as MemberId);
    const transfer = withClient(from.clientUrl, (old) => old.moveLeader(targetId));
    while ((await client.status()).leader !== targetId);
    const electedMs = performance.now();
    await client.leaseKeepAliveOnce(lease);
    const tookMs = performance.now() - electedMs;
    await transfer;
    return tookMs;
  });
}

/** A cluster of three members has 100,000 leases with ten keys each. Then the leader changes. */
async function measureLeaderChange(bench: Bench): Promise<void> {
  const count = bench.quick ? 10_000 : 100_000;
  const keysEach = 10;
  const leases = await grantAll(bench.member.clientUrl, { count, clients: 500, ttlAt: () => longTtl });
  const leaseAt = (i: number): LeaseId => leases[i % count] as LeaseId;
  await attachAll(bench.client, { count: count * keysEach, prefix: "kept/", leaseAt });
  await bench.forgetTurns();
  const tookMs: number[] = [];
  for (let i = 0; i < 9; i++) {
    const [from, to] = [i, i + 1].map((at) => bench.members[at % bench.members.length] as ServerMember);
    await pause(2_000);
    tookMs.push(await changeLeader(from as ServerMember, to as ServerMember, leaseAt(i * 1_000)));
  }
  const value = tookMs.toSorted((a, b) => a - b)[Math.floor(tookMs.length / 2)] ?? Number.NaN;
  const what = `${grouped(count)} leases, ${grouped(count * keysEach)} keys: ms from a leader's election to its first renewal`;
  bench.record(what, value, { atMost: 1 });
}

/** The workloads for leases by name, for `--only`. */
export const leaseWorkloads: Readonly<Record<string, Workload>> = {
  "lease-grant": { members: 1, run: measureGrants },
  "lease-expiry": { members: 1, run: measureExpiry },
  "lease-leader": { members: 3, run: measureLeaderChange },
};
