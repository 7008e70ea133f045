/** The loads of most clusters: nearly idle, just started, with TLS, and with a few requests at a time. */
import { pause, realBinary } from "../../support/index.ts";
import { checkHashes } from "../answers.ts";
import { runLoad } from "../load.ts";
import { threadMicrosOf, usageOf } from "../usage.ts";
import { type Started, startCluster, type Trial } from "./clusters.ts";
import { startApiServer, writeConfigMaps, writesEach } from "./kubernetes.ts";

/** Figures by their names. Less is better. */
export type Figures = Readonly<Record<string, number>>;

const clients = 16;

/** Measures the CPU time of all members for each of the `count` operations of `work`. */
async function cpuOf({ cluster, pids }: Started, count: number, work: () => Promise<void>): Promise<Figures> {
  const before = usageOf(pids);
  await work();
  const after = usageOf(pids);
  await checkHashes(cluster.endpoints);
  return {
    "CPU µs": (after.cpuMicros - before.cpuMicros) / count,
    "peak MB": after.peakMegabytes,
  };
}

async function put({ cluster }: Started, requests: number): Promise<void> {
  const { errors } = await runLoad({
    workload: "put",
    endpoints: cluster.endpoints,
    requests,
    clients,
    valueBytes: 1500,
  });
  if (errors > 0) throw new Error(`${errors} of ${requests} puts failed`);
}

async function idle(trial: Trial): Promise<Figures> {
  const { cluster, pids } = await startCluster(trial);
  const startedMs = performance.now();
  const after = async (seconds: number): Promise<number> => {
    await pause(startedMs + seconds * 1000 * trial.scale - performance.now());
    const before = threadMicrosOf(pids);
    const fromMs = performance.now();
    await pause(20_000 * trial.scale);
    return (threadMicrosOf(pids) - before) / (performance.now() - fromMs);
  };
  // V8 compiles for some minutes.
  const figures = { "CPU ms/s after 15 s": await after(15), "CPU ms/s after 120 s": await after(120) };
  await cluster.ready();
  return figures;
}

async function firstPuts(trial: Trial): Promise<Figures> {
  const started = await startCluster(trial, { tls: ["peers"] });
  const requests = 10_000 * trial.scale;
  return await cpuOf(started, requests, () => put(started, requests));
}

async function kubernetes(trial: Trial): Promise<Figures> {
  const started = await startCluster(trial, { tls: ["peers", "clients"] });
  const api = await startApiServer(trial, realBinary("kube-apiserver") as string, started.secureUrls);
  const count = 2_500 * trial.scale;
  return await cpuOf(started, count * writesEach, () => writeConfigMaps(api, count, clients));
}

/** Workloads by name, for `--only`. */
export type Workloads = Readonly<Record<string, (trial: Trial) => Promise<Figures>>>;

export const lightWorkloads: Workloads = {
  idle,
  "first-puts": firstPuts,
  kubernetes,
};
