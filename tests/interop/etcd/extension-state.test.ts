/** Members of etcd keep a frozen copy of Quorate's bucket. They send it in snapshots, and their tools restore it. */
import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { afterEach, describe, expect, test } from "vitest";
import {
  initialCluster,
  realBinary,
  runProgram,
  Scope,
  ServerCluster,
  type ServerMember,
} from "../../support/index.ts";
import { assignZones, expectAgreement, expectNoFence, swapProgram } from "./mixed-states.ts";
import { allKeys, etcdctl, etcds, haveCtl, putMany, shortLog, transferLeadership } from "./support.ts";

let scope = new Scope();
afterEach(async () => {
  await scope.close();
  scope = new Scope();
});

const token = "extension-state";
const entriesKept = (etcd: string): number => (etcd === "etcd-3.4" || etcd === "etcd-3.5" ? 5_000 : 10);

/** Stops a member until the leader has dropped the entries that it needs. */
async function returnBySnapshot(cluster: ServerCluster, member: ServerMember, leader: ServerMember): Promise<void> {
  await transferLeadership(cluster, leader);
  expectNoFence(member);
  await member.stop();
  await putMany(leader, `without-${member.name}/`, entriesKept(leader.program) + 300);
  member.start();
  await member.process.waitForOutput(/applied snapshot/);
  await member.ready();
  await expectAgreement(cluster);
}

/** Restores all members with etcd's tool. The URLs and the token stay, so all IDs stay too. */
async function restoreInPlace(cluster: ServerCluster, etcd: string, file: string): Promise<void> {
  const tool = realBinary(etcd === "etcd-3.4" ? "etcdctl-3.4" : etcd.replace("etcd", "etcdutl")) ?? "";
  await Promise.all(cluster.members.map((member) => member.kill()));
  for (const { name, peerUrl, dataDir } of cluster.members) {
    rmSync(dataDir, { recursive: true });
    const own = ["--name", name, "--initial-advertise-peer-urls", peerUrl, "--data-dir", dataDir];
    const all = ["--initial-cluster", initialCluster(cluster.members), "--initial-cluster-token", token];
    const run = await runProgram(tool, ["snapshot", "restore", file, ...own, ...all]);
    expect(run.code, run.stderr).toBe(0);
  }
}

describe.skipIf(!haveCtl).each(etcds)("the extension state next to %s", (etcd) => {
  test(`stale copies in snapshots and restores of ${etcd} fence no member, and the zones become known again`, async () => {
    const cluster = await ServerCluster.create(scope, {
      program: etcd,
      members: ["quorate", "quorate", etcd],
      flags: shortLog(etcd),
      token,
    });
    const [m1, m2, m3] = cluster.members as [ServerMember, ServerMember, ServerMember];
    assignZones(cluster, "first");
    cluster.startAll();
    await cluster.ready();
    await putMany(m1, "k/", 50);
    await expectAgreement(cluster);

    // The copy of m2 has a zone for m2, and none for m3. Both are wrong from now on.
    await swapProgram(m2, etcd, "stop");
    expect(readFileSync(join(m2.dataDir, "member/snap/db"), "latin1")).toContain("first-m2");
    await swapProgram(m3, "quorate", "kill");
    await expectAgreement(cluster);
    const backup = join(scope.dir("backup"), "backup.db");
    await etcdctl([m1], "snapshot", "save", backup);

    await returnBySnapshot(cluster, m1, m2);
    // After it has sent a snapshot, etcd keeps its log for 30 s, or until a restart.
    await swapProgram(m2, etcd, "kill");
    await returnBySnapshot(cluster, m3, m2);

    // etcd has written terms and entries that the bucket of m2 does not know.
    await swapProgram(m1, etcd, "kill");
    await swapProgram(m2, "quorate", "stop");
    await transferLeadership(cluster, m2);
    await putMany(m3, "later/", 50);
    await expectAgreement(cluster);

    await restoreInPlace(cluster, etcd, backup);
    assignZones(cluster, "restored");
    cluster.startAll();
    await cluster.ready();
    await putMany(m1, "k/restored/", 10);
    await expectAgreement(cluster);
    for (const member of cluster.members) expect((await allKeys(member, "k/")).size).toBe(60);
  }, 120_000);
});
