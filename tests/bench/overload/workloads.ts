/** `npm run bench -- --overload`: members that are flooded, have lost their peers, or have just started. */
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { connect, createSecureContext } from "node:tls";
import { ctlOk, pause, ServerCluster, type ServerMember } from "../../support/index.ts";
import { newDataDir } from "../bench-data.ts";
import { startCluster, type Trial } from "../light/clusters.ts";
import type { Figures, Workloads } from "../light/workloads.ts";
import { probeKey, probeValue, runLoad, type Workload } from "../load.ts";
import { untilAnswered } from "../member-calls.ts";
import { mainThreadMicrosOf, threadMicrosOf } from "../usage.ts";
import { listFlood, putFlood } from "./floods.ts";

async function deadPeers(trial: Trial): Promise<Figures> {
  const { cluster, pids } = await startCluster(trial, { tls: ["peers"] });
  await Promise.all(cluster.members.slice(1).map((member) => member.kill()));
  await pause(10_000 * trial.scale);
  const survivor = pids.slice(0, 1);
  const before = threadMicrosOf(survivor);
  const fromMs = performance.now();
  await pause(15_000 * trial.scale);
  return { "CPU ms/s": (threadMicrosOf(survivor) - before) / (performance.now() - fromMs) };
}

async function startOnce({ scope, server, flags, nodeOptions }: Trial): Promise<Figures> {
  const setup = { program: server, members: 1, dir: newDataDir(scope), flags, nodeOptions };
  const member = (await ServerCluster.create(scope, setup)).members[0] as ServerMember;
  const { pid } = member.start();
  await untilAnswered(member.clientUrl, performance.now(), (client) => client.put({ key: Buffer.from("first") }));
  return { "CPU ms": threadMicrosOf([pid]) / 1000 };
}

/** The first member of an installation writes the code cache. */
async function start(trial: Trial): Promise<Figures> {
  await startOnce(trial);
  await pause(3000);
  return await startOnce(trial);
}

/** The preface of HTTP/2, with empty settings. */
const preface = Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0");

async function handshakes(trial: Trial): Promise<Figures> {
  const { pids, secureUrls } = await startCluster(trial, { members: 1, tls: ["clients"] });
  const [ca, cert, key] = ["ca.pem", "member.pem", "member.key"].map((name) =>
    readFileSync(trial.certificates.path(name)),
  );
  const secureContext = createSecureContext({ ca, cert, key });
  const port = Number(new URL(secureUrls[0] as string).port);
  const count = 1000 * trial.scale;
  const before = threadMicrosOf(pids);
  for (let i = 0; i < count; i++) {
    const socket = connect({ host: "127.0.0.1", port, secureContext, ALPNProtocols: ["h2"] }).setNoDelay(true);
    socket.write(preface);
    await once(socket, "data", { signal: AbortSignal.timeout(10_000) });
    socket.destroy();
  }
  return { "CPU µs": (threadMicrosOf(pids) - before) / count };
}

/**
 * Measures the time of a request that limits a leader with all clients. In Quorate, this is the time of the main thread.
 * etcd spreads its time over all cores. So the inverse of the ratio is the number of its cores that equal that thread.
 */
async function ceiling(trial: Trial): Promise<Figures> {
  const leader = await (await startCluster(trial)).cluster.leader();
  const { pid } = leader.process;
  const endpoints = [leader.clientUrl];
  await ctlOk(["put", probeKey, probeValue], { program: "etcdctl-3.7", endpoints });
  const microsNow = (): number => (trial.server.startsWith("etcd") ? threadMicrosOf([pid]) : mainThreadMicrosOf(pid));
  const microsEach = async (workload: Workload): Promise<number> => {
    const load = { workload, endpoints, clients: 1000, requests: 40_000 * trial.scale };
    await runLoad(load);
    const before = microsNow();
    if ((await runLoad(load)).errors > 0) throw new Error(`requests of the workload ${workload} have failed`);
    return (microsNow() - before) / load.requests;
  };
  return { "put µs": await microsEach("put"), "get µs": await microsEach("get-linearizable") };
}

export const overloadWorkloads: Workloads = {
  "put-flood": putFlood,
  "list-flood": listFlood,
  "dead-peers": deadPeers,
  start,
  handshakes,
  ceiling,
};
