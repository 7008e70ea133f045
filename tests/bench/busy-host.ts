/** `npm run bench -- --busy`: three warm members get 100 puts per second, while other programs keep all cores busy. */
import { readFileSync } from "node:fs";
import { encodePutRequest, KVMethods } from "@quorate/api";
import { type BusyLoops, startBusyLoops } from "../support/busy-loops.ts";
import { pause } from "../support/index.ts";
import { checkHashes } from "./answers.ts";
import { startCluster, type Trial } from "./light/clusters.ts";
import type { Figures, Workloads } from "./light/workloads.ts";
import { keyOf, p99 } from "./own-clients/writers.ts";
import { callDuring, type PacedResult } from "./paced-calls.ts";
import { median } from "./table.ts";
import { threadMicrosOf } from "./usage.ts";

interface Puts {
  readonly kilobytes: number;
  readonly perSecond: number;
  readonly seconds: number;
}

const warmUp: readonly Puts[] = [
  { kilobytes: 50, perSecond: 100, seconds: 2 },
  { kilobytes: 1, perSecond: 1000, seconds: 10 },
];
const measured: readonly Puts[] = [1, 50].map((kilobytes) => ({ kilobytes, perSecond: 100, seconds: 8 }));

function put(urls: readonly string[], { kilobytes, perSecond, seconds }: Puts, scale: number): Promise<PacedResult> {
  const value = Buffer.alloc(kilobytes * 1000, "v");
  return callDuring(pause(seconds * 1000 * scale), {
    urls,
    perSecond,
    timeoutMs: 60_000,
    method: KVMethods.put,
    requestAt: (i) => encodePutRequest({ key: keyOf("busy/", i % 1000), value }),
  });
}

async function nextToLoops(trial: Trial, load: BusyLoops): Promise<Figures> {
  const { ownSession = false } = load;
  if (ownSession && readFileSync("/proc/sys/kernel/sched_autogroup_enabled", "utf8").trim() !== "1")
    throw new Error("equal-shares needs `sysctl kernel.sched_autogroup_enabled=1`");
  const { cluster, pids } = await startCluster(trial, { ownSession });
  for (const puts of warmUp) await put(cluster.endpoints, puts, trial.scale);
  const loops = startBusyLoops(trial.scope, load);
  const figures: Record<string, number> = {};
  for (const puts of measured) {
    const before = threadMicrosOf(pids);
    const { tookMs, errors } = await put(cluster.endpoints, puts, trial.scale);
    figures[`${puts.kilobytes} kB, p50 ms`] = median(tookMs);
    figures[`${puts.kilobytes} kB, p99 ms`] = p99(tookMs);
    figures[`${puts.kilobytes} kB, CPU µs`] = (threadMicrosOf(pids) - before) / tookMs.length;
    figures[`${puts.kilobytes} kB, failed`] = errors.length;
  }
  await loops.close();
  await checkHashes(cluster.endpoints);
  return figures;
}

export const busyWorkloads: Workloads = {
  "no-loops": (trial) => nextToLoops(trial, { perCore: 0 }),
  "nice-loops": (trial) => nextToLoops(trial, { perCore: 4, nice: 10 }),
  loops: (trial) => nextToLoops(trial, { perCore: 4 }),
  "many-loops": (trial) => nextToLoops(trial, { perCore: 8 }),
  starved: (trial) => nextToLoops(trial, { perCore: 16 }),
  "equal-shares": (trial) => nextToLoops(trial, { perCore: 4, ownSession: true }),
};
