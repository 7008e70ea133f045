// `npm run bench -- --costs`: single kinds of calls that the twelve workloads lack.
import { randomBytes } from "node:crypto";
import { AuthMethods, KVMethods, SortOrder, SortTarget } from "@quorate/api";
import { keyOf, keysEnd, objectOf, putAll } from "../large/objects.ts";
import { type Started, startCluster, type Trial } from "../light/clusters.ts";
import type { Figures, Workloads } from "../light/workloads.ts";
import { runLoad } from "../load.ts";
import { withClient } from "../member-calls.ts";
import { resetPeak, usageOf } from "../usage.ts";
import { ManyWatches } from "../watch/many-watches.ts";
import { base64, grpcRoute, httpRoute, jsonRoute } from "./routes.ts";

/** Runs `work` twice. Returns the CPU time of all members for each of the `count` operations of the second run. */
async function warmCpuOf({ pids }: Started, count: number, work: () => Promise<unknown>): Promise<Figures> {
  await work();
  resetPeak(pids);
  const before = usageOf(pids);
  await work();
  const after = usageOf(pids);
  return { "CPU µs": (after.cpuMicros - before.cpuMicros) / count, "peak MB": after.peakMegabytes };
}

async function repeat(count: number, call: (number: number) => Promise<unknown>): Promise<void> {
  for (let number = 0; number < count; number++) await call(number);
}

async function startOne(trial: Trial): Promise<Started & { readonly url: string }> {
  const started = await startCluster(trial, { members: 1 });
  return { ...started, url: started.cluster.endpoints[0] as string };
}

/** Rewrites each key once, in transactions, and replays these events with their previous values. */
async function replay(trial: Trial, valueOf: typeof objectOf): Promise<Figures> {
  const started = await startOne(trial);
  const [events, replays] = [20_000 * trial.scale, 3];
  const startRevision = await withClient(started.url, async (client) => {
    await putAll(client, 0, events, valueOf);
    const { header } = await client.status();
    await putAll(client, 0, events, (number) => valueOf(number + 1));
    return (header?.revision ?? 0) + 1;
  });
  const watchAll = async (): Promise<void> => {
    const watches = new ManyWatches(started.url, { connections: 1, streams: 1 });
    try {
      await watches.watch(1, () => ({ key: keyOf(0), rangeEnd: keysEnd, startRevision, prevKv: true }));
      await watches.received(events);
    } finally {
      watches.close();
    }
  };
  return await warmCpuOf(started, replays * events, () => repeat(replays, watchAll));
}

async function login(trial: Trial): Promise<Figures> {
  const started = await startOne(trial);
  const send = grpcRoute(trial.scope, started.url);
  const root = { name: "root", password: "a right password" };
  await send(AuthMethods.userAdd, root);
  await send(AuthMethods.roleAdd, { name: "root" });
  await send(AuthMethods.userGrantRole, { user: "root", role: "root" });
  await send(AuthMethods.authEnable, {});
  const count = 20 * trial.scale;
  return await warmCpuOf(started, count, () => repeat(count, () => send(AuthMethods.authenticate, root)));
}

async function putPods(trial: Trial): Promise<Figures> {
  const started = await startCluster(trial);
  const requests = 8000 * trial.scale;
  const load = { workload: "put", endpoints: started.cluster.endpoints, clients: 64, valueBytes: 8192 } as const;
  return await warmCpuOf(started, requests, async () => {
    const { errors } = await runLoad({ ...load, requests });
    if (errors > 0) throw new Error(`${errors} of ${requests} puts failed`);
  });
}

async function jsonPut(trial: Trial): Promise<Figures> {
  const started = await startOne(trial);
  const send = jsonRoute(trial.scope, started.url);
  const [count, value] = [300 * trial.scale, base64(randomBytes(100_000))];
  const put = (number: number) => send(KVMethods.put, { key: base64(keyOf(number % 100)), value });
  return await warmCpuOf(started, count, () => repeat(count, put));
}

async function health(trial: Trial): Promise<Figures> {
  const started = await startCluster(trial);
  const routes = started.cluster.endpoints.map((url) => httpRoute(trial.scope, url));
  const count = 3000 * trial.scale;
  const ask = (number: number) => Array.fromAsync(routes[number % routes.length]?.("/health") ?? []);
  return await warmCpuOf(started, count, () => repeat(count, ask));
}

/** The values are equal in their first 200 bytes, as documents of one kind often are. */
async function sorted(trial: Trial): Promise<Figures> {
  const started = await startOne(trial);
  const [keys, count] = [1000 * trial.scale, 100];
  const valueOf = (number: number): Buffer => Buffer.concat([objectOf(0).subarray(0, 200), objectOf(number)], 1000);
  return await withClient(started.url, async (client) => {
    await putAll(client, 0, keys, valueOf);
    const request = { key: keyOf(0), rangeEnd: keysEnd, sortOrder: SortOrder.ASCEND, sortTarget: SortTarget.VALUE };
    const list = async (): Promise<void> => {
      if ((await client.range(request)).kvs.length !== keys) throw new Error("a sorted range lacks keys");
    };
    return await warmCpuOf(started, count, () => repeat(count, list));
  });
}

export const costWorkloads: Workloads = {
  "replay-pods": (trial) => replay(trial, objectOf),
  "replay-small": (trial) => replay(trial, (number) => objectOf(number).subarray(0, 256)),
  login,
  "put-pods": putPods,
  "json-put": jsonPut,
  health,
  sorted,
};
