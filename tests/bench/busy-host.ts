/** `npm run bench -- --busy`: three warm members get 100 puts per second, while other programs keep all cores busy. */
import { availableParallelism } from "node:os";
import { encodePutRequest, KVMethods } from "@quorate/api";
import { pause, Scope } from "../support/index.ts";
import { checkHashes } from "./answers.ts";
import { startCluster, type Trial } from "./light/clusters.ts";
import type { Figures, Workloads } from "./light/workloads.ts";
import { keyOf, p99 } from "./own-clients/writers.ts";
import { callDuring } from "./paced-calls.ts";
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

/** It ends by itself if the benchmark is killed. */
const busyLoop = "while kill -0 $PPID; do :; done";

/** Returns the latency of each put. */
async function put(urls: readonly string[], { kilobytes, perSecond, seconds }: Puts, scale: number): Promise<number[]> {
  const value = Buffer.alloc(kilobytes * 1000, "v");
  const { tookMs, errors } = await callDuring(pause(seconds * 1000 * scale), {
    urls,
    perSecond,
    timeoutMs: 60_000,
    method: KVMethods.put,
    requestAt: (i) => encodePutRequest({ key: keyOf("busy/", i % 1000), value }),
  });
  if (errors.length > 0) throw new Error(`${errors.length} puts have failed: ${String(errors[0])}`);
  return tookMs;
}

async function nextToLoops(trial: Trial, { perCore, nice = 0 }: { perCore: number; nice?: number }): Promise<Figures> {
  const { cluster, pids } = await startCluster(trial);
  for (const puts of warmUp) await put(cluster.endpoints, puts, trial.scale);
  const loops = new Scope();
  trial.scope.defer(() => loops.close());
  for (let i = 0; i < perCore * availableParallelism(); i++) {
    loops.spawn({ name: `loop-${i}`, command: "nice", args: ["-n", String(nice), "sh", "-c", busyLoop] });
  }
  const figures: Record<string, number> = {};
  for (const puts of measured) {
    const before = threadMicrosOf(pids);
    const tookMs = await put(cluster.endpoints, puts, trial.scale);
    figures[`${puts.kilobytes} kB, p50 ms`] = median(tookMs);
    figures[`${puts.kilobytes} kB, p99 ms`] = p99(tookMs);
    figures[`${puts.kilobytes} kB, CPU µs`] = (threadMicrosOf(pids) - before) / tookMs.length;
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
};
