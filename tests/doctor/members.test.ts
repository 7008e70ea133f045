/** Doctor names members that do not work, and its steps bring them back. */
import { rmSync } from "node:fs";
import { describe, expect, test } from "vitest";
import { addUsers, cheapHashes, root } from "../e2e/support/users.ts";
import { programs, scopeOfTest } from "../library/support.ts";
import { freePort, ownBinary, pause, PeerNetwork, runProgram, ServerCluster, waitFor } from "../support/index.ts";
import { doctor, expectHealthy, follow, kinds, startCluster, type Trio } from "./support.ts";

const long = { timeout: 150_000 };

test.each(programs)(
  "doctor is silent about %s: at rest, under load, and right after a planned restart",
  long,
  async (program) => {
    const { cluster, trio, etcd } = await startCluster({ program });
    await expectHealthy(cluster.endpoints.slice(0, 1));
    let isLoaded = true;
    const load = Array.from({ length: 8 }, async (_, at) => {
      while (isLoaded)
        await etcd
          .keyspace("")
          .put(`k${at}`, "v")
          .catch(() => pause(50));
    });
    try {
      await expectHealthy(cluster.endpoints);
      for (const member of trio.slice(0, 2)) {
        await member.stop();
        member.start();
        await expectHealthy(cluster.endpoints);
      }
    } finally {
      isLoaded = false;
      await Promise.all(load);
    }
  },
);

describe.each(kinds)("%s", (program) => {
  test("a dead member, and then a member without its disk", long, async () => {
    const { cluster, trio, etcd } = await startCluster({ program });
    await etcd.keyspace("").put("a", "kept");
    await trio[2].kill();
    const report = await doctor(cluster.endpoints);
    expect(report.names).toEqual(["no-tolerance", "member-dead m3"]);
    await follow(report.find("member-dead"), cluster);
    await expectHealthy(cluster.endpoints);

    await trio[1].kill();
    rmSync(trio[1].dataDir, { recursive: true });
    const { steps } = (await doctor(cluster.endpoints)).find("member-dead");
    await follow({ steps: steps.slice(1) }, cluster, "its data is lost");
    await expectHealthy(cluster.endpoints);
  });

  test("a frozen member", long, async () => {
    const { cluster, trio } = await startCluster({ program });
    trio[0].process.signal("SIGSTOP");
    const report = await doctor(cluster.endpoints);
    expect(report.names).toEqual(["no-tolerance", "member-dead m1"]);
    await follow(report.find("member-dead"), cluster);
    await expectHealthy(cluster.endpoints);
  });

  test("a flapping member", long, async () => {
    const { cluster, trio } = await startCluster({ program });
    for (let restart = 0; restart < 4; restart++) {
      await trio[2].kill();
      await pause(300);
      trio[2].start();
      await trio[2].ready();
      await pause(500);
    }
    expect((await doctor(cluster.endpoints)).names).toContain("member-flapping m3");
  });

  test("a member that is cut off, and misses a change of members", long, async () => {
    const scope = scopeOfTest();
    const cluster = await ServerCluster.create(scope, { program });
    const network = await PeerNetwork.between(scope, cluster);
    cluster.startAll();
    await cluster.ready();
    const [m1, , m3] = cluster.members as Trio;
    const add = ["member", "add", "m4", "--learner", `--peer-urls=http://127.0.0.1:${await freePort()}`];
    const ctl = (...args: string[]) => runProgram(ownBinary("quoratectl"), [`--endpoints=${m1.clientUrl}`, ...args]);
    const id = await waitFor("the addition", async () => /Member +(\w+) added/.exec((await ctl(...add)).stdout)?.[1], {
      intervalMs: 500,
    });
    await pause(300);
    network.cutOff(m3);
    await waitFor("the removal", async () => (await ctl("member", "remove", id)).code === 0);
    expect((await doctor(cluster.endpoints)).names).toEqual(["members-disagree", "no-tolerance", "member-isolated m3"]);
    network.heal();
    await m3.ready();
    await expectHealthy(cluster.endpoints);
  });

  test("a learner that never started", long, async () => {
    const { cluster, etcd } = await startCluster({ program, members: 1 });
    await etcd.client.memberAdd([`http://127.0.0.1:${await freePort()}`], true);
    const report = await doctor(cluster.endpoints);
    expect(report.findings).toMatchObject([{ code: "learner-unstarted" }]);
    await follow(report.find("learner-unstarted"), cluster, "it was added by mistake");
    await expectHealthy(cluster.endpoints);
  });

  test("a voter that never started", long, async () => {
    const cluster = await ServerCluster.create(scopeOfTest(), { program });
    const [m1, m2, m3] = cluster.members as Trio;
    for (const member of [m1, m2]) member.start();
    await Promise.all([m1.ready(), m2.ready()]);
    expect((await doctor([m1.clientUrl])).names).toEqual(["no-tolerance", expect.stringMatching(/^member-unstarted/)]);
    m3.start();
    await m3.ready();
    await expectHealthy(cluster.endpoints);
  });

  test("two voters", long, async () => {
    const { cluster } = await startCluster({ program, members: 2 });
    expect((await doctor(cluster.endpoints)).names).toEqual(["no-tolerance", "even-voters"]);
  });

  test("after a lost quorum, the runbook continues from the survivor that holds the most", long, async () => {
    const { cluster, etcd } = await startCluster({ program, members: 5 });
    const [behind, ahead, ...lost] = cluster.members as Trio;
    await behind.kill();
    await waitFor("a write", () => etcd.keyspace("").put("last", "acknowledged"));
    await pause(500);
    await Promise.all(lost.map((member) => member.kill()));
    // Otherwise it would get the write from the other survivor.
    await waitFor(
      "the end of the leadership",
      async () => !(await (await fetch(`${ahead.clientUrl}/metrics`)).text()).includes("\netcd_server_has_leader 1"),
    );
    behind.start();
    const report = await doctor(cluster.endpoints);
    const finding = report.find("no-quorum");
    expect(finding.evidence.join("\n")).toMatch(/missing: .*m3, m4, m5\nsurvivor 1: m2 /);
    expect(
      report.findings.flatMap(({ steps }) => steps).filter(({ command }) => command?.includes("member remove")),
    ).toEqual([]);
    const steps = finding.steps.filter(({ text, on }) => !/m[45]/.test(on ?? text) || text.startsWith("Bring"));
    await follow({ steps }, cluster, "they are lost for good");
    await expectHealthy(cluster.endpoints.slice(0, 3));
    expect((await etcd.keyspace("").get("last"))?.value).toBe("acknowledged");
  });

  test("with authentication, doctor needs a user, and still names a lost quorum", long, async () => {
    const { cluster, trio, etcd } = await startCluster({ program, flags: [cheapHashes] });
    await addUsers(etcd.client);
    const user = `--user=${root.name}:${root.password}`;
    await expectHealthy(cluster.endpoints.slice(0, 1), user);
    expect((await doctor(cluster.endpoints, "--user=root:wrong")).find("access-denied").evidence[0]).toContain(
      "authentication failed",
    );
    await Promise.all([trio[0].kill(), trio[1].kill()]);
    const report = await doctor(cluster.endpoints, user);
    expect(report.names).toContain("no-quorum");
    expect(JSON.stringify(report)).not.toContain(root.password);
  });
});

test("a fenced member of Quorate", long, async () => {
  const { cluster, trio } = await startCluster({ program: "quorate" });
  await trio[2].kill();
  rmSync(trio[2].dataDir, { recursive: true });
  await Promise.all([trio[0].kill(), trio[1].kill()]);
  trio[2].start();
  await pause(1500);
  for (const member of trio.slice(0, 2)) member.start();
  await trio[0].ready();
  const report = await doctor(cluster.endpoints);
  expect(report.names).toEqual(["no-tolerance", "member-fenced m3"]);
  await follow(report.find("member-fenced"), cluster);
  await expectHealthy(cluster.endpoints);
});

test("a majority in one zone", async () => {
  const cluster = await ServerCluster.create(scopeOfTest(), { program: "quorate" });
  cluster.members.forEach((member, at) => member.flags.push(`--zone=${at === 0 ? "a" : "b"}`));
  cluster.startAll();
  await cluster.ready();
  await waitFor("the zones", async () => (await doctor(cluster.endpoints)).names.join() === "lopsided-zones");
});

test("the text shows the evidence and the steps, and escapes what other machines say", async () => {
  const cluster = await ServerCluster.create(scopeOfTest(), { program: "quorate" });
  for (const member of cluster.members)
    member.flags = member.flags.map((flag) => flag.replace(/(?<=[=,])m3(?==|$)/, "m3\x1b[2J'`id`"));
  cluster.startAll();
  await cluster.ready();
  await cluster.members[2]?.kill();
  const { code, stdout } = await runProgram(ownBinary("quoratectl"), ["doctor"], {
    env: { ETCDCTL_ENDPOINTS: cluster.endpoints.join() },
  });
  expect([code, stdout.includes("\x1b")]).toEqual([1, false]);
  expect(stdout).toMatch(
    /^CRITICAL: the next failure of a voter stops the cluster \(no-tolerance\)\n {2}- 2 of 3 voters/m,
  );
  expect(stdout).toMatch(/^ +ETCDCTL_ENDPOINTS=\S+ quoratectl member remove \w+$/m);
});
