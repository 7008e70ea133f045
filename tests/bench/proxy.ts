// `npm run bench -- --proxy`: `quorate grpc-proxy` and `etcd grpc-proxy` in front of the same etcd 3.7 member.
import { type Front, Scope, ServerCluster, startFront } from "../support/index.ts";
import { newDataDir, quotaFlag } from "./bench-data.ts";
import { probeKey, probeValue, runLoad, type Workload } from "./load.ts";
import { withClient } from "./member-calls.ts";
import { resetPeak, usageOf } from "./usage.ts";

export interface ProxyOptions {
  readonly rounds: number;
  readonly clients: readonly number[];
  /** Multiplies the number of requests. */
  readonly scale: number;
}

export interface ProxyResult {
  readonly proxy: string;
  readonly workload: Workload;
  readonly clients: number;
  readonly requestsPerSecond: number;
  readonly p99Ms: number;
  /** CPU time of the proxy per request. */
  readonly cpuMicros: number;
  readonly peakMegabytes: number;
}

const workloads: readonly Workload[] = ["put", "get-linearizable"];
const requests: Readonly<Partial<Record<Workload, number>>> = { put: 60_000, "get-linearizable": 150_000 };
const proxies = ["etcd", "quorate"] as const;

async function measure(
  { process, address }: Front,
  load: { workload: Workload; clients: number; requests: number },
): Promise<Omit<ProxyResult, "proxy">> {
  const { workload, clients } = load;
  const endpoints = [`http://${address}`];
  await runLoad({ ...load, endpoints, requests: Math.max(clients, Math.ceil(load.requests / 5)) });
  resetPeak([process.pid]);
  const before = usageOf([process.pid]);
  const { requestsPerSecond, p99Ms, errors } = await runLoad({ ...load, endpoints });
  if (errors > 0) throw new Error(`${errors} requests failed`);
  const after = usageOf([process.pid]);
  const cpuMicros = (after.cpuMicros - before.cpuMicros) / load.requests;
  return { workload, clients, requestsPerSecond, p99Ms, cpuMicros, peakMegabytes: after.peakMegabytes };
}

/** Measures all workloads with both proxies, prints each result at once, and returns all. */
export async function runProxies({ rounds, clients: allClients, scale }: ProxyOptions): Promise<ProxyResult[]> {
  const results: ProxyResult[] = [];
  const scope = new Scope();
  try {
    const flags = ["--log-level=error", quotaFlag];
    const cluster = await ServerCluster.start(scope, {
      program: "etcd-3.7",
      members: 1,
      dir: newDataDir(scope),
      flags,
    });
    const url = cluster.endpoints[0] as string;
    await withClient(url, (client) => client.put({ key: Buffer.from(probeKey), value: Buffer.from(probeValue) }));
    const front = { program: "grpc-proxy", endpoints: [url] } as const;
    const running = {
      etcd: await startFront(scope, { ...front, of: "etcd-3.7" }),
      quorate: await startFront(scope, front),
    };
    for (let round = 0; round < rounds; round++) {
      for (const workload of workloads) {
        for (const clients of allClients) {
          for (const proxy of round % 2 === 0 ? proxies : proxies.toReversed()) {
            const load = { workload, clients, requests: Math.ceil((requests[workload] ?? 0) * scale) };
            const result = { proxy, ...(await measure(running[proxy], load)) };
            results.push(result);
            const { requestsPerSecond, p99Ms, cpuMicros, peakMegabytes } = result;
            console.log(
              `${workload.padEnd(17)} ${String(clients).padStart(4)} ${proxy.padEnd(8)}` +
                `${requestsPerSecond.toFixed(0).padStart(7)}/s  p99 ${p99Ms.toFixed(1).padStart(6)} ms` +
                `${cpuMicros.toFixed(1).padStart(7)} µs CPU  ${peakMegabytes.toFixed(0).padStart(4)} MB`,
            );
          }
        }
      }
    }
    return results;
  } finally {
    await scope.close();
  }
}
