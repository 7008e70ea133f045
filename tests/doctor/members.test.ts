/**
 * Doctor sees real members that do not work, and its steps bring them back. The tables in `packages/doctor` check the
 * rules themselves.
 */
import { existsSync, rmSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { addUsers, cheapHashes, clientAs, root } from "../e2e/support/users.ts";
import { programs, scopeOfTest } from "../library/support.ts";
import { freePort, PeerNetwork, ServerCluster, type ServerMember, waitFor } from "../support/index.ts";
import {
  doctor,
  expectHealthy,
  follow,
  keepWriting,
  kinds,
  metricOf,
  noSyncs,
  shared,
  startCluster,
  type Trio,
  writeLastTo,
} from "./support.ts";

const long = { timeout: 150_000 };
const clientOf = ({ clientUrl }: ServerMember) => clientAs(scopeOfTest(), [clientUrl]);

test.each(programs)(
  "doctor is silent about %s: at rest, under load, and right after a planned restart of the leader",
  long,
  async (program) => {
    const { cluster } = await startCluster({ program });
    await expectHealthy(cluster.endpoints.slice(0, 1));
    keepWriting(cluster.endpoints);
    await expectHealthy(cluster.endpoints);
    const leader = await cluster.leader();
    await leader.stop();
    leader.start();
    await expectHealthy(cluster.endpoints);
  },
);

describe.each(kinds)("one cluster of %s", (program) => {
  // Each test leaves it healthy, apart from the last one.
  const started = shared((scope) => startCluster({ program }, scope));

  test("doctor names a dead member, and its steps restart it", long, async () => {
    const { cluster, trio } = started();
    await trio[2].kill();
    const report = await doctor(cluster.endpoints);
    expect(report.names).toEqual(["no-tolerance", "member-dead m3"]);
    expect(report.find("member-dead").evidence.join()).toMatch(/client URL .*ECONNREFUSED.*peer URL .*ECONNREFUSED/);
    await follow(report.find("member-dead"), cluster);
    await expectHealthy(cluster.endpoints);
  });

  test("doctor names a learner that never started, and its step removes it", long, async () => {
    const { cluster, etcd } = started();
    const peerUrl = `http://127.0.0.1:${await freePort()}`;
    await waitFor("the addition", () => etcd.client.memberAdd([peerUrl], true), { intervalMs: 200 });
    const report = await doctor(cluster.endpoints);
    expect(report.findings).toMatchObject([{ code: "learner-unstarted" }]);
    await follow(report.find("learner-unstarted"), cluster, "it was added by mistake");
    await expectHealthy(cluster.endpoints);
  });

  test("doctor's steps replace a member that has lost its disk", long, async () => {
    const { cluster, trio } = started();
    await trio[1].kill();
    rmSync(trio[1].dataDir, { recursive: true });
    const { steps } = (await doctor(cluster.endpoints)).find("member-dead");
    await follow({ steps: steps.slice(2) }, cluster, "its data is lost");
    await expectHealthy(cluster.endpoints);
  });

  test("doctor names a frozen member, and its steps restart it", long, async () => {
    const { cluster, trio } = started();
    trio[0].process.signal("SIGSTOP");
    const report = await doctor(cluster.endpoints);
    expect(report.names).toEqual(["no-tolerance", "member-dead m1"]);
    await follow(report.find("member-dead"), cluster);
    await expectHealthy(cluster.endpoints);
  });

  test("doctor names a member that has restarted again and again", long, async () => {
    const { cluster, trio } = started();
    const [m1, m2, m3] = trio;
    const id = (await clientOf(m3).status()).header.memberId;
    const lossesAt = async (witness: ServerMember): Promise<number | undefined> =>
      program === "quorate"
        ? (await clientOf(witness).clusterStatus()).members.find((member) => member.id === id)?.reconnections
        : await metricOf(witness, new RegExp(`^etcd_network_disconnected_peers_total.*Remote="${id.toString(16)}"`));
    const restart = async (): Promise<boolean> => {
      await m3.kill();
      m3.start();
      await m3.ready();
      return (await Promise.all([m1, m2].map(lossesAt))).every((losses = 0) => losses >= 3);
    };
    await waitFor("three lost connections", restart, { timeoutMs: 100_000 });
    expect((await doctor(cluster.endpoints)).names).toContain("member-flapping m3");
  });
});

describe.each(kinds)("%s", (program) => {
  test("doctor names a member that is cut off, and has missed a change of members", long, async () => {
    const scope = scopeOfTest();
    const cluster = await ServerCluster.create(scope, { program, flags: [noSyncs] });
    const network = await PeerNetwork.between(scope, cluster);
    cluster.startAll();
    await cluster.ready();
    const leader = await cluster.leader();
    const follower = cluster.members.find((member) => member !== leader) as ServerMember;
    const atLeader = clientOf(leader);
    const atFollower = clientOf(follower);
    const peerUrl = `http://127.0.0.1:${await freePort()}`;
    const { member } = await waitFor("the addition", () => atLeader.memberAdd([peerUrl], true), { intervalMs: 200 });
    await waitFor("the follower's list", async () => (await atFollower.memberList(false)).members.length === 4);
    network.cutOff(follower);
    await waitFor("the removal", () => atLeader.memberRemove(member.id));
    await waitFor("the isolation", async () => (await metricOf(follower, /^etcd_server_has_leader /)) === 0);
    const { names } = await doctor(cluster.endpoints);
    expect(names).toEqual(["members-disagree", "no-tolerance", `member-isolated ${follower.name}`]);
    network.heal();
    await follower.ready();
    await expectHealthy(cluster.endpoints);
  });

  test("after a lost quorum, the runbook continues from the survivor that holds the most", long, async () => {
    const { cluster, etcd } = await startCluster({ program, members: 4 });
    const [behind, ahead, ...lost] = cluster.members as Trio;
    await behind.stop();
    await writeLastTo(ahead);
    await Promise.all(lost.map((member) => member.kill()));
    // Otherwise it would get the write from the other survivor.
    await waitFor("the end of the leadership", async () => (await metricOf(ahead, /^etcd_server_has_leader /)) === 0);
    await behind.start().waitForOutput(/serving peer traffic/);
    const report = await doctor(cluster.endpoints);
    const finding = report.find("no-quorum");
    expect(finding.evidence.join("\n")).toMatch(/missing: .*m3, m4\nsurvivor 1: m2 /);
    const steps = finding.steps.filter(({ text, on }) => !(on ?? text).includes("m4"));
    await follow({ steps }, cluster, "they are lost for good");
    await expectHealthy(cluster.endpoints.slice(0, 3));
    expect((await etcd.keyspace("").get("last"))?.value).toBe("acknowledged");
  });

  test("with authentication, doctor needs a user, and still names a lost quorum", long, async () => {
    const { cluster, trio, etcd } = await startCluster({ program, flags: [cheapHashes] });
    await addUsers(etcd.client);
    const user = `--user=${root.name}:${root.password}`;
    expect(await doctor(cluster.endpoints.slice(0, 1), user)).toMatchObject({
      names: ["peer-port-weaker"],
      unchecked: [],
    });
    expect((await doctor(cluster.endpoints, "--user=root:wrong")).find("access-denied").evidence[0]).toContain(
      "authentication failed",
    );
    await Promise.all([trio[0].kill(), trio[1].kill()]);
    const report = await doctor(cluster.endpoints, user);
    expect(report.names).toContain("no-quorum");
    expect(JSON.stringify(report)).not.toContain(root.password);
  });
});

test("doctor names a fenced member of Quorate, and its steps replace it, and then its lost machine", long, async () => {
  const { cluster, trio } = await startCluster({ program: "quorate" });
  await trio[2].kill();
  rmSync(trio[2].dataDir, { recursive: true });
  await Promise.all([trio[0].kill(), trio[1].kill()]);
  trio[2].flags.push("--bootstrap-with-majority");
  trio[2].start();
  // With an answer from the others, it would refuse to start.
  await waitFor("the new log", () => existsSync(join(trio[2].dataDir, "member/wal")));
  for (const member of trio.slice(0, 2)) member.start();
  await trio[0].ready();
  const report = await doctor(cluster.endpoints);
  expect(report.names).toEqual(["no-tolerance", "member-fenced m3"]);
  await follow(report.find("member-fenced"), cluster);
  await expectHealthy(cluster.endpoints);

  await trio[2].kill();
  const { steps } = (await doctor(cluster.endpoints)).find("member-dead");
  const { command } = steps.find(({ onlyIf }) => onlyIf === "the machine is gone for good");
  expect(command).toMatch(/^quorate join /);
  const m4 = await cluster.join();
  m4.flags = [
    ...command.replace("NAME", "m4").split(" ").slice(1),
    ...m4.flags.filter((flag) => /^--(data-dir|listen)/.test(flag)),
  ];
  m4.start();
  const names = async () => (await clientOf(trio[0]).memberList(true)).members.map(({ name }) => name).sort();
  await expect.poll(names, { timeout: 60_000, interval: 500 }).toEqual(["m1", "m2", "m4"]);
  await expectHealthy(cluster.endpoints.slice(0, 2));
});
