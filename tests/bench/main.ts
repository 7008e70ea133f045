// Compares Quorate and real etcd with the same load generator. The servers take turns. scripts/bench.mjs bundles and
// starts this program, and lists the options. docs/benchmarks.md describes the method.
import { errorText } from "@quorate/base";
import { writeFileSync } from "node:fs";
import { cpus } from "node:os";
import { ctlOk, realBinary, Scope, ServerCluster, type ServerMember } from "../support/index.ts";
import { newDataDir, quotaFlag } from "./bench-data.ts";
import { runAccess } from "./access.ts";
import { runAgentBench } from "./agent.ts";
import { checkAnswers } from "./answers.ts";
import { runBackup } from "./backup.ts";
import { runBounds } from "./bounds/run.ts";
import { runGrowth } from "./growth.ts";
import { runLarge } from "./large-store.ts";
import { runLibrary } from "./library.ts";
import { runDatabaseUsage } from "./database-usage.ts";
import { runLifecycle } from "./lifecycle.ts";
import { runStandby } from "./standby.ts";
import { runLight } from "./light/run.ts";
import { lightWorkloads } from "./light/workloads.ts";
import { overloadWorkloads } from "./overload/workloads.ts";
import {
  type Load,
  type LoadResult,
  probeKey,
  probeValue,
  rangeLimit,
  runLoad,
  shapes,
  type Workload,
} from "./load.ts";
import { fill } from "./member-calls.ts";
import {
  isInstalled,
  type Options,
  readBackupOptions,
  readBoundOptions,
  readGrowthOptions,
  readLightOptions,
  readOptions,
  readProxyOptions,
  readLargeOptions,
  readReplaceOptions,
  readSizeOptions,
  readTurnOptions,
  readValues,
  readOwnClientsOptions,
  textOf,
  type Values,
} from "./options.ts";
import { runOwnClients } from "./own-clients/run.ts";
import { formatMeasurements } from "./own-clients/table.ts";
import { functionShares, readProfile } from "./profile.ts";
import { runProxies } from "./proxy.ts";
import { runReplace } from "./replace.ts";
import { runSizes } from "./sizes.ts";
import { type Cell, type FailedCell, formatTable } from "./table.ts";
import { runTurns } from "./turns.ts";
import { resetPeak, usageOf } from "./usage.ts";

/** Returns the measurement that an option selects instead of the loads. */
function otherBench(values: Values): (() => Promise<readonly object[]>) | undefined {
  if (values["sizes"] === true) return () => runSizes(readSizeOptions(values));
  if (values["turns"] === true) return () => runTurns(readTurnOptions(values));
  if (values["bounds"] === true) return () => runBounds(readBoundOptions(values));
  if (values["backup"] === true) return () => runBackup(readBackupOptions(values));
  if (values["agent"] === true) {
    const isQuick = values["quick"] === true;
    const defaults = { servers: "quorate", rounds: isQuick ? "1" : "5", points: isQuick ? "16" : "100,1024" };
    return () => runAgentBench(readBackupOptions({ ...defaults, ...values }), isQuick ? 5000 : 100_000);
  }
  if (values["replace"] === true) return () => runReplace(readReplaceOptions(values));
  if (values["usage"] === true) return runDatabaseUsage;
  if (values["large"] === true) return () => runLarge(readLargeOptions(values));
  if (values["lifecycle"] === true) return () => runLifecycle(Number(values["rounds"] ?? 5));
  if (values["standby"] === true) return () => runStandby(Number(values["rounds"] ?? 5));
  if (values["access"] === true)
    return () =>
      runAccess({ rounds: Number(values["rounds"] ?? 5), requests: values["quick"] === true ? 3000 : 10_000 });
  if (values["library"] === true)
    return () =>
      runLibrary({ rounds: Number(values["rounds"] ?? 5), requests: values["quick"] === true ? 2000 : 10_000 });
  if (values["light"] === true) return () => runLight(readLightOptions(values, lightWorkloads));
  if (values["overload"] === true) return () => runLight(readLightOptions(values, overloadWorkloads));
  if (values["proxy"] === true) return () => runProxies(readProxyOptions(values));
  if (values["growth"] === true) return () => runGrowth(readGrowthOptions(values));
  return undefined;
}

const probeRequests = 100;
/**
 * Each measurement starts with a warm-up by the same load, with this part of its requests. The number of clients must
 * be the same, because it determines the size of batches.
 */
const warmUpPart = 0.2;
const probedSeconds = 4;

/** Returns the number of requests that take a few seconds on two cores. */
async function requestsFor(load: Omit<Load, "requests">): Promise<number> {
  const requests = shapes[load.workload].requests(load.clients);
  if (requests > 0) return requests;
  const { requestsPerSecond } = await runLoad({ ...load, requests: probeRequests });
  return Math.max(probeRequests, Math.round(requestsPerSecond * probedSeconds));
}

/** Returns the endpoints, with the leader first. So a single client always uses the leader. */
function leaderFirst(cluster: ServerCluster, leader: ServerMember): string[] {
  return [leader.clientUrl, ...cluster.endpoints.filter((url) => url !== leader.clientUrl)];
}

/** Stops the members regularly, so that they write their profiles, and prints where the leader spent its time. */
async function printProfile(cluster: ServerCluster, leader: ServerMember, dir: string): Promise<void> {
  const { pid } = leader.process;
  await cluster.stop();
  const profile = readProfile(dir, pid);
  if (profile === undefined) throw new Error(`the leader left no profile in ${dir}`);
  console.log(`where the leader's time went (self time, idle left out; all of it in ${dir})`);
  for (const { name, percent } of functionShares(profile).slice(0, 30)) {
    console.log(`${percent.toFixed(1).padStart(6)} %  ${name}`);
  }
}

/** Prepares a new cluster: writes the keys to read, and warms up the code. */
async function prepare(
  { workload, keys }: { workload: Workload; keys: number },
  endpoints: readonly string[],
  scale: number,
): Promise<void> {
  if (keys > 0) {
    await fill(endpoints[0] as string, keys);
    await runLoad({ workload, endpoints, clients: 10, requests: probeRequests });
    return;
  }
  if (workload.startsWith("get")) {
    await runLoad({ workload: "put", endpoints, clients: 100, requests: 10_000 });
    await ctlOk(["put", probeKey, probeValue], { program: "etcdctl-3.7", endpoints });
  }
  await runLoad({ workload, endpoints, clients: 100, requests: Math.round(20_000 * scale) });
}

/** Runs a load. @throws Error if a request fails. */
async function runWithoutErrors(load: Load): Promise<LoadResult> {
  const result = await runLoad(load);
  if (result.errors > 0) throw new Error(`${result.errors} of ${result.requests} requests failed`);
  return result;
}

async function measure(
  cluster: ServerCluster,
  load: { workload: Workload; endpoints: readonly string[]; clients: number; requests: number },
): Promise<Omit<Cell, "round" | "server">> {
  const pids = cluster.members.map((member) => member.process.pid);
  resetPeak(pids);
  const before = usageOf(pids);
  const result = await runWithoutErrors(load);
  const after = usageOf(pids);
  return {
    ...result,
    workload: load.workload,
    clients: load.clients,
    cpuMicrosPerRequest: (after.cpuMicros - before.cpuMicros) / result.requests,
    peakMegabytes: after.peakMegabytes,
  };
}

/** Runs one workload with each number of clients on a new cluster of one server program. */
async function runGroup(
  { server, workload, round }: { server: string; workload: Workload; round: number },
  options: Options,
  sink: { cells: Cell[]; failed: FailedCell[] },
): Promise<void> {
  const scope = new Scope();
  const shape = shapes[workload];
  const allClients = options.clients ?? shape.clients;
  const dir = newDataDir(scope);
  let waiting = [...allClients];
  try {
    const flags = ["--log-level=error", quotaFlag, ...options.flags];
    const nodeOptions = [...options.nodeOptions];
    if (options.profile !== undefined) nodeOptions.push("--cpu-prof", `--cpu-prof-dir=${options.profile}`);
    const { members } = shape;
    const cluster = await ServerCluster.start(scope, { program: server, members, dir, flags, nodeOptions });
    const leader = await cluster.leader();
    const endpoints = leaderFirst(cluster, leader);
    const keys = shape.preload === 0 ? 0 : (options.keys ?? shape.preload);
    await prepare({ workload, keys }, endpoints, options.scale);
    for (const clients of allClients) {
      const wanted = Math.ceil((await requestsFor({ workload, endpoints, clients })) * options.scale);
      // The load generator reports no 99th percentile of fewer requests.
      const requests = Math.max(probeRequests, wanted);
      await runWithoutErrors({
        workload,
        endpoints,
        clients,
        requests: Math.max(clients, Math.ceil(requests * warmUpPart)),
      });
      const cell = { round, server, ...(await measure(cluster, { workload, endpoints, clients, requests })) };
      sink.cells.push(cell);
      waiting = waiting.filter((other) => other !== clients);
      const rate = cell.requestsPerSecond.toFixed(0).padStart(7);
      const cpu = cell.cpuMicrosPerRequest.toFixed(1).padStart(6);
      console.error(
        `round ${round} ${workload.padEnd(17)} ${String(clients).padStart(4)} ${server.padEnd(9)}${rate}/s${cpu} µs`,
      );
    }
    await checkAnswers({ workload, urls: cluster.endpoints, keys, rangeLimit });
    if (options.profile !== undefined && server === "quorate") await printProfile(cluster, leader, options.profile);
  } catch (error) {
    const failure = errorText(error);
    console.error(`round ${round} ${workload} ${server} failed: ${failure}`);
    // If all measurements are complete, the check of the data has failed. The results stay in the table, but the run
    // fails.
    const lost = waiting.length > 0 ? waiting : allClients;
    for (const clients of lost) sink.failed.push({ round, server, workload, clients, failure });
  } finally {
    await scope.close();
  }
}

async function main(): Promise<void> {
  const values = readValues();
  const other = otherBench(values);
  if (other !== undefined) {
    const measured = await other();
    const json = textOf(values["json"]);
    if (json !== undefined) writeFileSync(json, `${JSON.stringify(measured, null, 2)}\n`);
    return;
  }
  const options = readOptions(values);
  const sink = await runLoads(options);
  const ownOptions = readOwnClientsOptions(values);
  const own = await runOwnClients(ownOptions);
  if (options.only.length > 0) console.log(formatTable(sink.cells, sink.failed, options.servers.filter(isInstalled)));
  if (ownOptions.only.length > 0) console.log(`\n${formatMeasurements(own.measured, ownOptions.servers)}`);
  if (options.json !== undefined)
    writeFileSync(options.json, `${JSON.stringify({ ...sink, ownClients: own }, null, 2)}\n`);
  if (sink.failed.length > 0 || own.failures.length > 0) process.exitCode = 1;
}

/** Runs the workloads of the load generator. */
async function runLoads(options: Options): Promise<{ cells: Cell[]; failed: FailedCell[] }> {
  for (const tool of ["benchmark", "txn-load", "etcdctl-3.7"]) {
    if (realBinary(tool) === undefined) throw new Error(`${tool} is missing; "npm run peers" builds it`);
  }
  const servers = options.servers.filter(isInstalled);
  const absent = options.servers.filter((server) => !servers.includes(server));
  if (absent.length > 0) console.error(`not measured, because not there: ${absent.join(", ")}`);
  const sink: { cells: Cell[]; failed: FailedCell[] } = { cells: [], failed: [] };
  for (let round = 1; round <= options.rounds; round++) {
    for (const [i, workload] of options.only.entries()) {
      // Another server starts in each group, so that a slower machine affects all of them.
      const turn = (round + i) % servers.length;
      for (const server of [...servers.slice(turn), ...servers.slice(0, turn)]) {
        await runGroup({ server, workload, round }, options, sink);
      }
    }
  }
  console.log(
    `${cpus().length} × ${cpus()[0]?.model ?? "?"}, three members each unless it says one, ${options.rounds} round(s), medians`,
  );
  return sink;
}

// The servers are killed when this process exits. But a signal would end it without this.
for (const [signal, code] of [
  ["SIGINT", 130],
  ["SIGTERM", 143],
  ["SIGHUP", 129],
] as const) {
  process.once(signal, () => process.exit(code));
}

await main().catch((error: unknown) => {
  console.error(errorText(error));
  process.exitCode = 2;
});
