/** `quoratectl member status`, its metrics and its warnings, with real processes. */
import { rmSync } from "node:fs";
import { afterEach, describe, expect, test } from "vitest";
import {
  ctl,
  ctlOk,
  freePort,
  ownBinary,
  realBinary,
  Scope,
  ServerCluster,
  type ServerMember,
  waitFor,
} from "../support/index.ts";

let scope = new Scope();
afterEach(async () => {
  await scope.close();
  scope = new Scope();
});

const program = ownBinary("quoratectl");
const flags = ["--heartbeat-interval=50", "--election-timeout=500"];
type Three = [ServerMember, ServerMember, ServerMember];

interface Shown {
  readonly hasQuorum: boolean;
  readonly leader: string;
  readonly canLose: { members: number; zones: number };
  readonly members: { id: string; name: string; role: string; zone: string; state: string; isLagKnown: boolean }[];
  readonly missingGuarantees: string[];
}

const textAt = (...endpoints: string[]): Promise<string> => ctlOk(["member", "status"], { program, endpoints });

/** Waits until the members have these states, by name. Returns the status. */
function statusWith(endpoints: string[], states: Record<string, string>, hasQuorum = true): Promise<Shown> {
  return waitFor(`the states ${JSON.stringify(states)}`, async () => {
    const shown = JSON.parse(await ctlOk(["member", "status", "-w", "json"], { program, endpoints })) as Shown;
    const actual = Object.fromEntries(shown.members.map(({ name, state }) => [name, state]));
    expect([actual, shown.hasQuorum], JSON.stringify(shown)).toEqual([states, hasQuorum]);
    return shown;
  });
}

const healthy = { m1: "healthy", m2: "healthy", m3: "healthy" };

function metricIs({ clientUrl }: ServerMember, line: string): Promise<boolean> {
  return waitFor(line, async () => (await (await fetch(`${clientUrl}/metrics`)).text()).includes(`\n${line}\n`));
}

async function startInZones(zones: string): Promise<ServerCluster> {
  const cluster = await ServerCluster.create(scope, { program: "quorate", members: zones.length, flags });
  for (const [at, member] of cluster.members.entries()) member.flags.push(`--zone=${zones[at]}`);
  cluster.startAll();
  await cluster.ready();
  return cluster;
}

describe("member status", { timeout: 120_000 }, () => {
  test("member status, metrics and log follow a pause, a kill and the loss of the quorum", async () => {
    const cluster = await startInZones("abc");
    const leader = await cluster.leader();
    const [asked, victim] = cluster.members.filter((member) => member !== leader) as Three;
    const all = await statusWith([asked.clientUrl], healthy);
    expect(all).toMatchObject({ voters: 3, quorum: 2, canLose: { members: 1, zones: 1 }, missingGuarantees: [] });
    expect(all.members.map(({ name, zone }) => name + zone).sort()).toEqual(["m1a", "m2b", "m3c"]);
    for (const member of cluster.members) await metricIs(member, "quorate_cluster_can_lose_zones 1");
    expect(leader.process.output).not.toContain('"msg":"the cluster');

    victim.process.signal("SIGSTOP");
    const without = { ...healthy, [victim.name]: "unreachable" };
    const paused = await statusWith([victim.clientUrl, asked.clientUrl], without);
    expect(paused.canLose).toEqual({ members: 0, zones: 0 });
    await metricIs(asked, "quorate_cluster_can_lose_members 0");
    await asked.process.waitForOutput(/the cluster can lose no more members/);
    victim.process.signal("SIGCONT");
    await statusWith([victim.clientUrl], healthy);

    await victim.kill();
    await statusWith([victim.clientUrl, leader.clientUrl], without);
    await leader.kill();
    const lost = { ...without, [leader.name]: "unreachable" };
    expect(await statusWith(cluster.endpoints, lost, false)).toMatchObject({ leader: "", canLose: { members: 0 } });

    // A member that starts without a quorum is never ready.
    await asked.kill();
    asked.start();
    await statusWith(cluster.endpoints, lost, false);
    const missing = [victim.name, leader.name].sort().join(", ");
    expect(await textAt(asked.clientUrl)).toContain(`Needed: 2.\nMissing: ${missing}.`);
    for (const path of ["/health", "/readyz", "/version"]) {
      const response = await fetch(asked.clientUrl + path);
      expect([response.status, await response.text()]).toEqual([503, expect.stringContaining("has no quorum")]);
    }
    const read = ["get", "k", "--consistency=s", "--command-timeout=300ms"];
    expect((await ctl(read, { program, endpoints: [asked.clientUrl] })).code).toBe(1);
    expect(asked.process.output).not.toContain("ready to serve");
    victim.start();
    await asked.ready();
    await ctlOk(["put", "k", "v"], { program, endpoints: [asked.clientUrl] });
  });

  test("a learner and a proxy report the status, and the advised commands promote and remove", async () => {
    const cluster = await startInZones("a");
    const endpoints = cluster.endpoints;
    const runAdvice = async (words: string, endpoint: string): Promise<boolean> => {
      const command = new RegExp(`${words}: \`quoratectl --endpoints (\\S+) (.*)\``).exec(await textAt(endpoint));
      await ctlOk(command?.[2]?.split(" ") ?? ["none"], { program, endpoints: [command?.[1] ?? endpoint] });
      return true;
    };
    const learner = await cluster.join();
    const add = ["member", "add", "m2", "--learner", `--peer-urls=${learner.peerUrl}`];
    await ctlOk(add, { program, endpoints });
    await statusWith(endpoints, { m1: "healthy", "": "unstarted" });
    await runAdvice("added by mistake, remove \\w+", endpoints.join());
    await ctlOk(add, { program, endpoints });
    learner.flags.push("--zone=a");
    learner.start();
    const both = { m1: "healthy", m2: "healthy" };
    const { members } = await statusWith([learner.clientUrl], both);
    expect(members.find(({ name }) => name === "m2")).toMatchObject({ role: "learner", lagEntries: 0 });
    await waitFor("the promotion", () => runAdvice("give it a vote", learner.clientUrl), { intervalMs: 300 });
    await learner.process.waitForOutput(/even number of voters/);
    await learner.process.waitForOutput(/lopsided across zones/);

    const address = `127.0.0.1:${await freePort()}`;
    const args = ["grpc-proxy", "start", `--endpoints=${endpoints.join()}`, `--listen-addr=${address}`];
    scope.spawn({ name: "proxy", command: ownBinary("quorate"), args });
    expect(await statusWith([address], both)).toMatchObject({ voters: 2, quorum: 2 });
  });

  test.skipIf(realBinary("etcdctl-3.6") === undefined)(
    "a member that is not ready reports its status, and takes no writes away from etcdctl",
    async () => {
      // After a few election timeouts, a member that only lacks its vote becomes ready.
      const cluster = await ServerCluster.start(scope, {
        program: "quorate",
        members: 1,
        flags: ["--election-timeout=8000"],
      });
      const pending = await cluster.join();
      const wrongUrl = `http://127.0.0.1:${await freePort()}`;
      const [first] = cluster.members as Three;
      await ctlOk(["member", "add", "m2", `--peer-urls=${wrongUrl}`], { program, endpoints: [first.clientUrl] });
      pending.flags = pending.flags.map((flag) =>
        flag.startsWith("--listen-peer") ? flag : flag.replace(pending.peerUrl, wrongUrl),
      );
      pending.start();
      const { members } = await statusWith([pending.clientUrl], { m1: "healthy", m2: "healthy" });
      expect(members.find(({ name }) => name === "m2")?.role).toBe("pending-voter");
      expect(await textAt(pending.clientUrl)).toContain(`remove m2: \`quoratectl --endpoints ${first.clientUrl} `);
      expect((await fetch(`${pending.clientUrl}/readyz`)).status).toBe(503);
      const endpoints = [pending.clientUrl, first.clientUrl];
      for (let i = 0; i < 8; i++) await ctlOk(["put", "k", "v"], { program: "etcdctl-3.6", endpoints });
    },
  );

  test("a waiting copy and a wiped member are fenced in the status, the metrics and the health", async () => {
    const cluster = await startInZones("abc");
    const [m1, m2, m3] = cluster.members as Three;
    await ctlOk(["put", "k", "v"], { program, endpoints: [m2.clientUrl] });
    await Promise.all(cluster.members.map((member) => member.kill()));
    const { flags: usual } = m2;
    m2.flags = [...usual, "--restored"];
    m2.start();
    await statusWith([m2.clientUrl], { m1: "unreachable", m2: "fenced", m3: "unreachable" }, false);
    expect(await textAt(m2.clientUrl)).toMatch(/m2 is fenced: .*older copy.*\n.*votes again by itself/);
    await metricIs(m2, "quorate_member_fenced 1");
    expect(await (await fetch(`${m2.clientUrl}/readyz`)).text()).toContain("this member is fenced");
    m1.start();
    m3.start();
    await statusWith([m2.clientUrl], healthy);
    await metricIs(m2, "quorate_member_fenced 0");
    await metricIs(m2, "quorate_member_fenced_total 1");

    await Promise.all(cluster.members.map((member) => member.kill()));
    rmSync(m2.dataDir, { recursive: true });
    m2.flags = [...usual, "--bootstrap-with-majority"];
    m2.start();
    await m2.process.waitForOutput(/serving peer traffic/);
    m3.start();
    for (const { clientUrl } of [m2, m3]) {
      await statusWith([clientUrl], { m1: "unreachable", m2: "fenced", m3: "healthy" }, false);
      expect(await textAt(clientUrl)).toMatch(/m2 is fenced: its data is lost.*--rejoin/s);
    }
    m1.start();
    const shown = await statusWith([m3.clientUrl], { ...healthy, m2: "fenced" });
    expect(shown.canLose).toEqual({ members: 0, zones: 0 });
  });

  test("member status shows a crash loop, and its end", async () => {
    const cluster = await startInZones("abc");
    const leader = await cluster.leader();
    const [asked, victim] = cluster.members.filter((member) => member !== leader) as Three;
    for (let round = 0; round < 3; round++) {
      await victim.kill();
      victim.start();
      await victim.ready();
    }
    const looping = await statusWith([asked.clientUrl], { ...healthy, [victim.name]: "crash-looping" });
    expect(looping.canLose).toEqual({ members: 0, zones: 0 });
    expect(looping.members.find(({ name }) => name === victim.name)).toMatchObject({ reconnections: 3 });
    await statusWith([asked.clientUrl], healthy);
  });

  for (const etcd of ["etcd-3.4", "etcd-3.7"]) {
    test.skipIf(realBinary(etcd) === undefined)(`member status works from the calls of ${etcd}`, async () => {
      const cluster = await ServerCluster.start(scope, { program: etcd, flags });
      const [m1, m2, m3] = cluster.members as Three;
      const all = await statusWith([m1.clientUrl], healthy);
      expect(all.canLose).toEqual({ members: 1, zones: 1 });
      expect(all.missingGuarantees.join()).toContain("is not fenced");
      await m1.kill();
      await statusWith([m1.clientUrl, m2.clientUrl], { ...healthy, m1: "unreachable" });
      await m2.kill();
      await statusWith([m3.clientUrl], { m1: "unreachable", m2: "unreachable", m3: "healthy" }, false);
    });
  }

  test.skipIf(realBinary("etcd-3.7") === undefined).each(["quorate", "etcd-3.7"])(
    "member status and doctor begin with an alarm of %s",
    async (server) => {
      const { endpoints } = await ServerCluster.start(scope, { program: server, flags });
      const body = JSON.stringify({ action: "ACTIVATE", alarm: "NOSPACE", memberID: "1" });
      await fetch(`${endpoints[0]}/v3/maintenance/alarm`, { method: "POST", body });
      const polling = { timeout: 60_000 };
      for (const endpoint of endpoints) await expect.poll(() => textAt(endpoint), polling).toMatch(/^ALARM.*NOSPACE/);
      expect((await ctl(["doctor"], { program, endpoints })).stdout).toMatch(/^.*an alarm stops its writes/);
      await ctlOk(["alarm", "disarm"], { program, endpoints });
      await expect.poll(() => textAt(...endpoints), polling).toMatch(/^OK/);
    },
  );

  test.skipIf(realBinary("etcd-3.6") === undefined)(
    "member status is right at every member of a mixed cluster",
    async () => {
      const members = ["quorate", "etcd-3.6", "etcd-3.6"];
      const cluster = await ServerCluster.start(scope, { program: "quorate", members, flags });
      const [m1, m2, m3] = cluster.members as Three;
      for (const leader of [m1, m2]) {
        await ctlOk(["move-leader", leader.name], { program, endpoints: cluster.endpoints });
        for (const { clientUrl } of [m1, m3]) {
          const shown = await statusWith([clientUrl], healthy);
          expect(shown.members.find(({ id }) => id === shown.leader)?.name).toBe(leader.name);
          expect(shown.members.map(({ isLagKnown }) => isLagKnown)).toEqual([true, true, true]);
          expect(shown.missingGuarantees[0]).toMatch(/run etcd.*: (m2, m3|m3, m2)\./);
        }
      }
      m3.process.signal("SIGSTOP");
      await statusWith([m2.clientUrl], { ...healthy, m3: "unreachable" });
      await metricIs(m1, "quorate_cluster_can_lose_members 0");
    },
  );
});
