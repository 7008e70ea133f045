// `npm run bench -- --faults`: the five cases of the README. Both programs run with etcd's flags and their defaults.
import { rmSync } from "node:fs";
import { holdJoint } from "../e2e/support/hold-joint.ts";
import {
  ctl,
  ctlOk,
  freePort,
  pause,
  PeerNetwork,
  Scope,
  ServerCluster,
  type ServerMember,
  waitFor,
} from "../support/index.ts";
import { SteadyClient } from "../support/steady-client.ts";
import type { LightOptions } from "./light/run.ts";
import { withClient } from "./member-calls.ts";

/** Returns the outcome in words. */
type FaultCase = (scope: Scope, program: string) => Promise<string>;

/** Time for several elections. */
const patienceMs = 10_000;
const at = ({ clientUrl }: ServerMember) => ({ program: "etcdctl-3.7", endpoints: [clientUrl] });

async function byRole(cluster: ServerCluster): Promise<[leader: ServerMember, ServerMember, ServerMember]> {
  const leader = await cluster.leader();
  return [leader, ...(cluster.members.filter((member) => member !== leader) as [ServerMember, ServerMember])];
}

async function writesAt(member: ServerMember): Promise<string> {
  const put = async (): Promise<boolean> => (await ctl(["put", "k", "v"], at(member))).code === 0;
  return await waitFor("a write", put, { timeoutMs: patienceMs }).then(
    () => "writes go on",
    () => "writes stop",
  );
}

/** Two members have a write. One of them is down for a while, and the other restarts without its data. */
const wipedDisk: FaultCase = async (scope, program) => {
  const [leader, wiped, lagging] = await byRole(await ServerCluster.start(scope, { program }));
  await lagging.stop();
  await ctlOk(["put", "acknowledged", "yes"], at(leader));
  await Promise.all([leader.kill(), wiped.kill()]);
  rmSync(wiped.dataDir, { recursive: true });
  await lagging.start().waitForOutput(/serving peer traffic/);
  wiped.flags.push("--initial-cluster-state=existing");
  wiped.start();
  await pause(patienceMs);
  leader.start();
  await lagging.ready();
  return (await ctlOk(["get", "acknowledged"], at(lagging))) === "" ? "the write is lost" : "the write is kept";
};

const mistypedAddition: FaultCase = async (scope, program) => {
  const member = await (await ServerCluster.start(scope, { program, members: 1 })).leader();
  await ctlOk(["member", "add", "m2", `--peer-urls=http://127.0.0.1:${await freePort()}`], at(member));
  return await writesAt(member);
};

/** The old and the new machine fail together, as soon as the new one votes. etcd adds a learner first. */
const zoneSwap: FaultCase = async (scope, program) => {
  const cluster = await ServerCluster.start(scope, { program });
  const [leader, old] = await byRole(cluster);
  const added = await cluster.join();
  await withClient(leader.clientUrl, async (client) => {
    if (program.startsWith("etcd")) {
      const { id } = await waitFor("the addition", async () => (await client.memberAdd([added.peerUrl], true)).member);
      added.start();
      await waitFor("the promotion", () => client.memberPromote(id));
    } else {
      holdJoint(scope, old);
      added.startJoining([leader.clientUrl], `--replace=${old.name}`);
      const isJoint = async () => (await client.clusterStatus()).members.some(({ half }) => half === "outgoing");
      await waitFor("the joint configuration", isJoint, { intervalMs: 5 });
    }
  });
  await Promise.all([old.kill(), added.kill()]);
  return await writesAt(leader);
};

/** etcd's Go client knows all members, and makes 50 puts and 50 gets per second, each with a timeout of 5 s. */
async function callsAfter(scope: Scope, cluster: ServerCluster, fault: () => unknown): Promise<string> {
  const client = await SteadyClient.start(scope, "3.7", cluster.endpoints, ["-interval=20ms"]);
  await pause(3000);
  await client.endPhase();
  await fault();
  await pause(20_000);
  const { calls, failures } = await client.endPhase();
  const others = failures.filter((text) => !/^(put|get):/.test(text));
  return [`${failures.length - others.length} of ${calls} calls fail in 20 s`, ...new Set(others)].join("; ");
}

const killedLeader: FaultCase = async (scope, program) => {
  const cluster = await ServerCluster.start(scope, { program });
  const leader = await cluster.leader();
  return await callsAfter(scope, cluster, () => leader.kill());
};

const cutOffFollower: FaultCase = async (scope, program) => {
  const cluster = await ServerCluster.create(scope, { program });
  const network = await PeerNetwork.between(scope, cluster);
  cluster.startAll();
  await cluster.ready();
  const [, follower] = await byRole(cluster);
  return await callsAfter(scope, cluster, () => network.cutOff(follower));
};

export const faultCases: Readonly<Record<string, FaultCase>> = {
  "wiped-disk": wipedDisk,
  "mistyped-add": mistypedAddition,
  "zone-swap": zoneSwap,
  "killed-leader": killedLeader,
  "cut-off": cutOffFollower,
};

export async function runFaults({
  only,
  rounds,
  servers,
}: Pick<LightOptions, "only" | "rounds" | "servers">): Promise<object[]> {
  const results: object[] = [];
  for (const [name, run] of Object.entries(faultCases).filter(([one]) => only.includes(one))) {
    for (const server of Array.from({ length: rounds }, () => servers).flat()) {
      const scope = new Scope();
      try {
        const outcome = await run(scope, server);
        console.log(`${name.padEnd(15)}${server.padEnd(10)} ${outcome}`);
        results.push({ name, server, outcome });
      } finally {
        await scope.close();
      }
    }
  }
  return results;
}
