/** etcd's Go clients know all members, and one of these cannot serve them. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { KvClient } from "../../e2e/support/kv-client.ts";
import { read } from "../../e2e/support/machines.ts";
import { scopeOfTest } from "../../library/support.ts";
import {
  ctl,
  ctlOk,
  freePorts,
  ownBinary,
  pause,
  planDevCluster,
  realBinary,
  ServerCluster,
} from "../../support/index.ts";
import { addTlsEndpoints, cuttableCluster, haveClients, steadyClients } from "./steady-clients.ts";

const redirect = "there is no connection available";
const hasNoLeader = /sending clients to the other members, because this member has no leader/;
/** The outcome of a put that a member has proposed before it notices the cut is unknown. */
const butPuts = (failures) => failures.filter((text) => !text.includes(" put: "));
/** A watch stays at a partitioned member for 15 election timeouts. It must get its events when that member is back. */
const butSilence = (failures) => failures.filter((text) => !text.endsWith(" watch: silent"));

describe.skipIf(!haveClients)("a member that cannot serve", () => {
  test.each([
    ["follower", "without", "without"],
    ["leader", "with", "without"],
    ["follower", "without", "with"],
    ["leader", "with", "with"],
  ])("clients move on from a %s that is cut off, %s users and %s TLS", async (role, users, tls) => {
    let secure;
    const { cluster, network, ...members } = await cuttableCluster(async (created) => {
      if (tls === "with") secure = await addTlsEndpoints(created);
    });
    const { endpoints } = cluster;
    for (const words of users === "with" ? ["user add root:pw", "auth enable"] : [])
      await ctlOk(words.split(" "), { endpoints });
    // Before each stream, the client 3.4 logs in over a new connection, which is not sent on. The known issues say so.
    const withUsers = { versions: ["3.5", "3.6", "3.7"], flags: ["-user=root:pw"] };
    const { clients, failures } = await steadyClients(secure?.endpoints ?? endpoints, {
      ...(users === "with" && withUsers),
      env: secure === undefined ? {} : { SSL_CERT_FILE: secure.ca },
    });
    network.cutOff(members[role]);
    await members[role].process.waitForOutput(hasNoLeader);
    expect(butPuts(butSilence(await failures()))).toEqual([]);
    // The cut lasts longer than the TTL of the leases.
    await pause(8000);
    expect(butSilence(await failures())).toEqual([]);
    network.heal();
    await members[role].process.waitForOutput(/serving clients again/);
    await pause(1000);
    expect(await failures()).toEqual([]);
    for (const { program } of clients) expect(program.output).toContain(redirect);
  });

  test("no call fails while a member catches up on 6 MB at 3 Mbit/s", async () => {
    const { cluster, network, leader, follower } = await cuttableCluster();
    const { failures } = await steadyClients(cluster.endpoints, { versions: ["3.7"] });
    network.cutOff(follower);
    await follower.process.waitForOutput(hasNoLeader);
    await failures();
    const client = new KvClient(leader.clientUrl);
    scopeOfTest().defer(() => client.close());
    for (let i = 0; i < 120; i++) await client.put(`large/${i}`, "v".repeat(50_000));
    network.throttle(follower, 3);
    network.heal();
    await follower.process.waitForOutput(/serving clients again/, 90_000);
    await pause(3000);
    expect(await failures()).toEqual([]);
  });

  test("without a quorum, etcdctl gets the usual answers, and clients succeed as soon as the quorum is back", async () => {
    const { cluster, leader, follower, other } = await cuttableCluster();
    const { failures } = await steadyClients(cluster.endpoints);
    await Promise.all([leader.kill(), other.kill()]);
    await follower.process.waitForOutput(hasNoLeader);
    const tool = { program: "etcdctl-3.7", endpoints: [follower.clientUrl] };
    const { stderr } = await ctl(["put", "k", "v"], tool);
    expect(stderr).toContain("context deadline exceeded");
    expect(stderr).not.toContain(redirect);
    await ctlOk(["endpoint", "status"], tool);
    await ctlOk(["get", "k", "--consistency=s"], tool);
    const save = ["snapshot", "save", join(scopeOfTest().dir("snapshot"), "db")];
    await ctlOk(save, tool);
    const own = { ...tool, program: ownBinary("quoratectl") };
    expect(await ctl(save, own)).toMatchObject({ code: 5, stderr: expect.stringContaining("add --consistency s") });
    await ctlOk([...save, "--consistency", "s"], own);
    other.start();
    await follower.process.waitForOutput(/serving clients again/);
    await failures();
    await pause(2000);
    // The clients end a lease by their own clock, which has run on during the outage.
    expect((await failures()).filter((text) => !text.endsWith("lease: lost"))).toEqual([]);
  });

  test("the cluster of npm start keeps lock waiters and quiet watches through two short losses of the quorum", async () => {
    const dataDir = scopeOfTest().dir("dev");
    const endpoints = await planDevCluster(dataDir);
    const dev = scopeOfTest().spawn({
      name: "dev",
      command: ownBinary("quorate"),
      args: ["dev", "--data-dir", dataDir],
    });
    scopeOfTest().defer(() => dev.stop());
    await dev.waitForOutput(/is ready/);
    const load = { versions: ["3.5", "3.7"], flags: ["-mixed", "-interval=1s", "-ttl=60"] };
    const clients = [await steadyClients(endpoints, load), await steadyClients(endpoints.slice(0, 1), load)];
    const { header } = JSON.parse(await ctlOk(["put", "k", "v", "-w=json"], { endpoints }));
    await ctlOk(["compact", String(header.revision)], { endpoints });
    const pids = readFileSync(`/proc/${dev.pid}/task/${dev.pid}/children`, "utf8").trim().split(" ").map(Number);
    expect(pids).toHaveLength(3);
    for (const frozen of [pids.slice(1), pids.slice(0, 2)]) {
      for (const pid of frozen) process.kill(pid, "SIGSTOP");
      await pause(5000);
      for (const pid of frozen) process.kill(pid, "SIGCONT");
      await ctlOk(["get", "k", "--command-timeout=20s"], { endpoints });
      await pause(2000);
    }
    const failures = (await Promise.all(clients.map((client) => client.failures()))).flat();
    expect(failures).toContain("3.7 put, WithRequireLeader: etcdserver: no leader");
    expect(
      failures.filter((text) => / (lock waiter|quiet watch|session|(get|grant), no deadline):/.test(text)),
    ).toEqual([]);
  });

  test("watches without WithRequireLeader leave a partitioned member, and get each event", async () => {
    const { cluster, network, follower } = await cuttableCluster();
    const { failures } = await steadyClients(cluster.endpoints, { flags: ["-interval=500ms", "-ttl=60"] });
    network.cutOff(follower);
    await follower.process.waitForOutput(hasNoLeader);
    expect(await failures()).toContainEqual(expect.stringContaining("watch: silent"));
    // The client's choice of an endpoint is a race with its other calls, so a watch can need a second round.
    await pause(28_000);
    expect(butPuts(await failures())).toEqual([]);
  }, 120_000);

  test.each(["without", "with"])(
    "quiet watches, lock waiters and candidates outlast 60 s without a quorum, %s users",
    async (users) => {
      const { cluster, leader, follower, other } = await cuttableCluster();
      const login = users === "with" ? ["--user=root:pw"] : [];
      const run = (...words) => ctlOk([...words, ...login], { endpoints: cluster.endpoints });
      for (const words of users === "with" ? ["user add root:pw", "auth enable"] : [])
        await ctlOk(words.split(" "), { endpoints: cluster.endpoints });
      const flags = ["-interval=5s", "-ttl=600", ...login];
      const mixed = { versions: ["3.5", "3.6", "3.7"], flags: ["-mixed", ...flags] };
      const clients = [
        await steadyClients([follower.clientUrl], mixed),
        await steadyClients([follower.clientUrl], { versions: ["3.4"], flags }),
      ];
      const { header } = JSON.parse(await run("put", "k", "v", "-w=json"));
      await run("compact", String(header.revision));
      await Promise.all([leader.kill(), other.kill()]);
      await pause(60_000);
      other.start();
      await follower.process.waitForOutput(/serving clients again/);
      await pause(6000);
      const failures = (await Promise.all(clients.map((client) => client.failures()))).flat();
      expect(failures).toContain("3.7 candidate, WithRequireLeader: etcdserver: no leader");
      expect(failures.filter((text) => / (lock waiter|candidate|quiet watch|watch):/.test(text))).toEqual([]);
    },
    180_000,
  );

  test("clients from 3.5 on keep their calls, watches and leases with a learner, whose snapshots need the leader", async () => {
    const cluster = await ServerCluster.start(scopeOfTest(), { program: "quorate", members: 1 });
    const { endpoints } = cluster;
    const learner = await cluster.join();
    await ctlOk(["member", "add", learner.name, "--learner", `--peer-urls=${learner.peerUrl}`], { endpoints });
    await learner.start().waitForOutput(/ready to serve client requests/);
    const { failures } = await steadyClients(cluster.endpoints, { versions: ["3.5", "3.6", "3.7"] });
    await pause(2000);
    expect(await failures()).toEqual([]);
    const save = ["snapshot", "save", join(scopeOfTest().dir("snapshot"), "db")];
    const atLearner = { program: ownBinary("quoratectl"), endpoints: [learner.clientUrl] };
    await ctlOk(save, atLearner);
    await cluster.members[0].kill();
    expect(await ctl(save, atLearner)).toMatchObject({ code: 5, stderr: expect.stringContaining("--consistency s") });
  });

  test.skipIf(realBinary("haproxy") === undefined)("HAProxy with the manual's settings moves its clients", async () => {
    const [port, ...checks] = await freePorts(4);
    const { cluster, network, follower } = await cuttableCluster(({ members }) => {
      for (const [i, { flags }] of members.entries()) flags.push(`--listen-metrics-urls=http://127.0.0.1:${checks[i]}`);
    });
    const settings = /^```haproxy\n(.*?)^```/ms
      .exec(read("proxies.md"))[1]
      .replace("10.0.0.10:2379", `127.0.0.1:${port}`)
      .replace(/10\.0\.0\.(\d):2379/g, (_, n) => `${new URL(cluster.endpoints[n - 1]).host} port ${checks[n - 1]}`);
    expect(settings).not.toContain("10.0.0.");
    const file = join(scopeOfTest().dir("haproxy"), "haproxy.cfg");
    writeFileSync(file, settings);
    const haproxy = scopeOfTest().spawn({ name: "haproxy", command: realBinary("haproxy"), args: ["-db", "-f", file] });
    // With four clients, each member gets one.
    const { failures } = await steadyClients([`127.0.0.1:${port}`]);
    network.cutOff(follower);
    await haproxy.waitForOutput(new RegExp(`${follower.name} is DOWN`));
    await pause(500);
    await failures();
    await pause(2000);
    expect(await failures()).toEqual([]);
  });
});
