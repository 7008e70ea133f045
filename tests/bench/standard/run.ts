// `npm run bench`: etcd's load generator against three warm members with mutual TLS.
import { errorText } from "@quorate/base";
import type { Certificates } from "@quorate/platform/testing";
import { Scope, type ServerCluster } from "../../support/index.ts";
import { checkAnswers } from "../answers.ts";
import { newCertificates, type Started, startCluster } from "../light/clusters.ts";
import { probeKey, probeValue, runGenerator } from "../load.ts";
import { withClient } from "../member-calls.ts";
import { functionShares, readProfile } from "../profile.ts";
import type { Cell } from "../table.ts";
import { resetPeak, usageOf } from "../usage.ts";
import { ManyWatches } from "../watch/many-watches.ts";
import { preload, type StandardWorkload } from "./workloads.ts";

export interface StandardOptions {
  readonly rounds: number;
  readonly servers: readonly string[];
  readonly workloads: readonly StandardWorkload[];
  /** A factor for the number of requests. */
  readonly scale: number;
  readonly flags: readonly string[];
  readonly nodeOptions: readonly string[];
  /** A directory for CPU profiles of Quorate's members. */
  readonly profile: string | undefined;
}

/** The load generator reports no 99th percentile of fewer requests. */
const requestsMin = 100;

async function measure(
  { pids, secureUrls }: Started,
  certificates: Certificates,
  { name, args, requests, watchers }: StandardWorkload,
): Promise<Omit<Cell, "round" | "server">> {
  const tls = {
    ca: certificates.read("ca.pem"),
    cert: certificates.read("member.pem"),
    key: certificates.read("member.key"),
  };
  const { count = 0, connections = 0 } = watchers ?? {};
  const crowd = new ManyWatches(secureUrls, { connections, streams: connections, tls });
  try {
    await crowd.watch(count, () => ({ key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) }));
    resetPeak(pids);
    const before = usageOf(pids);
    const result = await runGenerator(secureUrls, requests, [
      ...args.split(" "),
      `--cacert=${certificates.path("ca.pem")}`,
      `--cert=${certificates.path("member.pem")}`,
      `--key=${certificates.path("member.key")}`,
    ]);
    if (result.errors > 0) throw new Error(`${name}: ${result.errors} of ${requests} requests failed`);
    const answeredMs = performance.now();
    await crowd.received(count * requests);
    const seconds = requests / result.requestsPerSecond + (performance.now() - answeredMs) / 1000;
    const after = usageOf(pids);
    return {
      ...result,
      workload: name,
      requestsPerSecond: requests / seconds,
      cpuMicrosPerRequest: (after.cpuMicros - before.cpuMicros) / requests,
      peakMegabytes: after.peakMegabytes,
    };
  } finally {
    crowd.close();
  }
}

/** Shuts the members down, so that they write their profiles, and prints where the leader spent its time. */
async function printProfile(cluster: ServerCluster, dir: string): Promise<void> {
  const { pid } = (await cluster.leader()).process;
  await cluster.stop();
  const profile = readProfile(dir, pid);
  if (profile === undefined) throw new Error(`the leader left no profile in ${dir}`);
  console.log(`where the leader's time went (self time, idle left out; all of it in ${dir})`);
  for (const { name, percent } of functionShares(profile).slice(0, 30)) {
    console.log(`${percent.toFixed(1).padStart(6)} %  ${name}`);
  }
}

/** Runs the workloads on a new cluster of one server program. */
async function* runRound(
  { workloads, scale, flags, profile, ...options }: StandardOptions,
  server: string,
  certificates: Certificates,
): AsyncGenerator<Omit<Cell, "round" | "server">> {
  const scope = new Scope();
  const scaled = (requests: number): number => Math.max(requestsMin, Math.round(requests * scale));
  const nodeOptions = [...options.nodeOptions];
  if (profile !== undefined) nodeOptions.push("--cpu-prof", `--cpu-prof-dir=${profile}`);
  try {
    const trial = { scope, server, flags, nodeOptions, certificates, scale };
    const started = await startCluster(trial, { tls: ["peers", "clients"] });
    const { endpoints } = started.cluster;
    const probe = { key: Buffer.from(probeKey), value: Buffer.from(probeValue) };
    await withClient(endpoints[0] as string, (client) => client.put(probe));
    await measure(started, certificates, preload);
    for (const workload of workloads) {
      const { requests, warmUpRequests = requests } = workload;
      await measure(started, certificates, { ...workload, requests: scaled(warmUpRequests) });
      yield await measure(started, certificates, { ...workload, requests: scaled(requests) });
    }
    await checkAnswers(endpoints, preload.requests);
    if (profile !== undefined && server === "quorate") await printProfile(started.cluster, profile);
  } finally {
    await scope.close();
  }
}

/** Runs all rounds, in which the servers alternate. A failure ends only the round of its server. */
export async function runStandard(options: StandardOptions): Promise<{ cells: Cell[]; failures: string[] }> {
  const cells: Cell[] = [];
  const failures: string[] = [];
  if (options.workloads.length === 0) return { cells, failures };
  const certificates = newCertificates();
  for (let round = 1; round <= options.rounds; round++) {
    for (const server of round % 2 === 1 ? options.servers : options.servers.toReversed()) {
      try {
        for await (const cell of runRound(options, server, certificates)) {
          cells.push({ round, server, ...cell });
          console.error(
            `round ${round} ${server} ${cell.workload}: ${cell.requestsPerSecond.toFixed(0)}/s, ` +
              `p99 ${cell.p99Ms.toFixed(1)} ms, CPU ${cell.cpuMicrosPerRequest.toFixed(0)} µs`,
          );
        }
      } catch (error) {
        failures.push(`round ${round} ${server} failed: ${errorText(error)}`);
        console.error(failures.at(-1));
      }
    }
  }
  return { cells, failures };
}
