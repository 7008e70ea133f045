// `npm run bench -- --standby`: what a distant or frozen standby costs the main site.
import { connect } from "@quorate/client";
import { bootstrapCluster, PeerNetwork, Scope, ServerCluster, type ServerMember, waitFor } from "../support/index.ts";
import { newDataDir } from "./bench-data.ts";
import { runLoad } from "./load.ts";
import { resetPeak, usageOf } from "./usage.ts";

const places = ["near", "distant", "frozen"] as const;
type Place = (typeof places)[number];

/** In each direction. */
const delayMs = 100;
const barRatio = 1.1;
const memoryLimitMegabytes = 384;
/** Together, the portions are several times the memory limit. */
const flood = { portions: 4, requests: 2500, valueBytes: 100_000 } as const;

const medianOf = (values: readonly number[]): number => values.toSorted((a, b) => a - b)[values.length >> 1] ?? 0;

/** Starts three voters and a standby. A near standby uses the proxies too, so that only the delay differs. */
async function startSites(scope: Scope) {
  const cluster = await ServerCluster.create(scope, { program: "quorate", members: 4, dir: newDataDir(scope) });
  const network = await PeerNetwork.between(scope, cluster);
  const named = (name: string | undefined) => cluster.members.find((one) => one.name === name) as ServerMember;
  const standby = named("m4");
  await bootstrapCluster(cluster, (one) => [
    `--memory-limit=${memoryLimitMegabytes}MiB`,
    `--standby=${one === standby}`,
  ]);
  const etcd = connect({ endpoints: cluster.endpoints.slice(0, 3) });
  scope.defer(() => etcd.close());
  scope.defer(() => standby.process.signal("SIGCONT"));
  /** Lets the standby catch up, and then moves it. Returns the leader. */
  return async (place: Place) => {
    standby.process.signal("SIGCONT");
    network.delay(standby, 0);
    const isCurrent = async () =>
      (await etcd.members.status()).members.every((one) => one.state === "healthy" && one.lagEntries === 0);
    await waitFor("the standby to catch up", isCurrent, { timeoutMs: 300_000 });
    if (place === "distant") network.delay(standby, delayMs);
    if (place === "frozen") standby.process.signal("SIGSTOP");
    const { members, leader } = await etcd.members.status();
    return named(members.find(({ id }) => id === leader)?.name);
  };
}

async function measure(scope: Scope, rounds: number): Promise<readonly object[]> {
  const moveStandby = await startSites(scope);
  const medianPutMs = async (place: Place): Promise<number> => {
    const { clientUrl } = await moveStandby(place);
    return (await runLoad({ workload: "put", endpoints: [clientUrl], clients: 8, requests: 4000 })).p50Ms;
  };
  // Warms the compiler up.
  await medianPutMs("near");
  const times: Record<Place, number[]> = { near: [], distant: [], frozen: [] };
  for (let round = 0; round < rounds; round++) {
    for (const place of round % 2 === 0 ? places : places.toReversed()) times[place].push(await medianPutMs(place));
  }
  for (const place of places) {
    const ratio = medianOf(times[place].map((ms, round) => ms / (times.near[round] ?? 0)));
    console.log(
      `${place.padEnd(7)} standby: median put ${times[place].map((ms) => ms.toFixed(1)).join(" ")} ms, ${ratio.toFixed(2)} of near`,
    );
    if (ratio > barRatio) process.exitCode = 1;
  }

  const { clientUrl, process: leader } = await moveStandby("frozen");
  const peaks: number[] = [];
  while (peaks.length < flood.portions) {
    resetPeak([leader.pid]);
    await runLoad({ workload: "put", endpoints: [clientUrl], clients: 8, ...flood });
    peaks.push(Math.round(usageOf([leader.pid]).peakMegabytes));
  }
  console.log(
    `frozen standby: the leader's peak in each ${(flood.requests * flood.valueBytes) / 1e6} MB of writes is ${peaks.join(" ")} MB`,
  );
  if (Math.max(...peaks) > memoryLimitMegabytes) process.exitCode = 1;
  await moveStandby("near");
  return [{ medianPutMs: times, leaderPeakMegabytes: peaks }];
}

export async function runStandby(rounds: number): Promise<readonly object[]> {
  const scope = new Scope();
  try {
    return await measure(scope, rounds);
  } finally {
    await scope.close();
  }
}
