/** The five cases of the README. Both programs run with etcd's flags and their defaults. */
import { rmSync } from "node:fs";
import { basename } from "node:path";
import { holdJoint } from "../../e2e/support/hold-joint.ts";
import {
  ctl,
  ctlOk,
  freePort,
  pause,
  type Scope,
  ServerCluster,
  type ServerMember,
  waitFor,
} from "../../support/index.ts";
import { SteadyClient } from "../../support/steady-client.ts";
import { withClient } from "../member-calls.ts";
import { at, byRole, idOf, startRelayed } from "./members.ts";

/** Returns the outcome in words. */
type FaultCase = (scope: Scope, program: string) => Promise<string>;

/** Time for several elections. */
const patienceMs = 10_000;
const isEtcd = (program: string): boolean => basename(program).startsWith("etcd");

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
  await wiped.start().waitForOutput(/serving peer traffic|no answer yet/);
  lagging.start();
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

/**
 * Each member has its own zone, and one is replaced as the program's manual says. A zone fails in the middle of that: for
 * etcd after the removal, and for Quorate in the joint configuration.
 */
async function failZone(scope: Scope, program: string, zone: number): Promise<string> {
  const cluster = await ServerCluster.start(scope, { program });
  const [leader, old, other] = await byRole(cluster);
  const added = await cluster.join();
  const oldId = await idOf(old);
  await withClient(leader.clientUrl, async (client) => {
    if (isEtcd(program)) {
      await waitFor("the removal", () => client.memberRemove(oldId));
      return;
    }
    holdJoint(scope, old);
    added.startJoining([leader.clientUrl], `--replace=${old.name}`);
    const isJoint = async () => (await client.clusterStatus()).members.some(({ half }) => half === "outgoing");
    await waitFor("the joint configuration", isJoint, { intervalMs: 5 });
  });
  const failing = [[leader], [other], [old, added]][zone] ?? [];
  await Promise.all(failing.filter(({ started }) => started).map((member) => member.kill()));
  return await writesAt(failing.includes(leader) ? other : leader);
}

/** Returns how long etcd has only two voters if a script removes the old member, and then promotes a current learner. */
async function learnerWindowMs(scope: Scope, program: string): Promise<number> {
  const cluster = await ServerCluster.start(scope, { program });
  const [leader, old] = await byRole(cluster);
  const added = await cluster.join();
  const oldId = await idOf(old);
  return await withClient(leader.clientUrl, async (client) => {
    const { id } = await waitFor("the addition", async () => (await client.memberAdd([added.peerUrl], true)).member);
    added.start();
    await pause(patienceMs);
    const startedMs = performance.now();
    await client.memberRemove(oldId);
    await waitFor("the promotion", () => client.memberPromote(id), { intervalMs: 5 });
    return Math.round(performance.now() - startedMs);
  });
}

const zoneSwap: FaultCase = async (scope, program) => {
  const outcomes: string[] = [];
  for (const [zone, name] of ["the leader's zone", "a follower's zone", "the replaced zone"].entries()) {
    outcomes.push(`without ${name}, ${await failZone(scope, program, zone)}`);
    await scope.close();
  }
  if (isEtcd(program)) outcomes.push(`with a learner, the risk lasts ${await learnerWindowMs(scope, program)} ms`);
  return outcomes.join("; ");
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
  const { cluster, network } = await startRelayed(scope, { program });
  const [, follower] = await byRole(cluster);
  return await callsAfter(scope, cluster, () => network.cutOff(follower));
};

export const readmeCases: Readonly<Record<string, FaultCase>> = {
  "wiped-disk": wipedDisk,
  "mistyped-add": mistypedAddition,
  "zone-swap": zoneSwap,
  "killed-leader": killedLeader,
  "cut-off": cutOffFollower,
};
