import { toMemberId } from "@quorate/base";
import { encodeMessage, MessageType, newMessage } from "@quorate/raft";
import { afterEach, describe, expect, test } from "vitest";
import { Scope, ServerCluster, type ServerMember, writeUntilCompacted } from "../../support/index.ts";
import {
  etcdctl,
  etcds,
  putMany,
  hashes,
  haveCtl,
  quickMemberChanges,
  addMember,
  transferLeadership,
  listed,
  promote,
  remove,
  shortLog,
} from "./support.ts";

let scope = new Scope();
afterEach(async () => {
  await scope.close();
  scope = new Scope();
});

const entriesKept = (program: string): number => (program === "etcd-3.4" || program === "etcd-3.5" ? 5_000 : 10);

const first = (cluster: ServerCluster): ServerMember => cluster.members[0] as ServerMember;

/** Adds a member as a learner, promotes it, makes it the leader, and removes it. */
async function addLeadRemove(cluster: ServerCluster, guest: string): Promise<void> {
  const host = first(cluster);
  const learner = await addMember(cluster, host, guest, { learner: true });
  expect(await listed(host, learner)).toMatch(/true$/);
  await putMany(host, "while-learning/", 50);
  await promote(host, learner);
  expect((await hashes([host, learner])).distinct).toHaveLength(1);
  await transferLeadership(cluster, learner);
  await etcdctl([learner], "put", "under", guest);
  await transferLeadership(cluster, host);
  await remove(host, learner);
  await etcdctl([host], "put", "without", guest);
  expect(learner.process.output).toContain("the member has been permanently removed from the cluster");
}

/** Raises the term of the only member of a cluster with a forged heartbeat. */
async function raiseTerm({ peerUrl }: ServerMember, term: number): Promise<void> {
  const list = await fetch(`${peerUrl}/members`);
  const id = toMemberId(BigInt(/"id":(\d+)/.exec(await list.text())?.[1] ?? 0));
  const headers = {
    "X-Server-From": "bad",
    "X-Server-Version": "3.6.0",
    "X-Etcd-Cluster-ID": list.headers.get("x-etcd-cluster-id") ?? "",
  };
  const body = encodeMessage(newMessage(MessageType.heartbeat, id, toMemberId(0xbadn), term));
  expect((await fetch(`${peerUrl}/raft`, { method: "POST", headers, body })).status).toBe(204);
}

describe.skipIf(!haveCtl).each(etcds)("clusters with Quorate and %s", (etcd) => {
  test("a member with Quorate joins a cluster of etcd with a very high term from the log or a snapshot", async () => {
    const cluster = await ServerCluster.start(scope, {
      program: etcd,
      members: 1,
      flags: [quickMemberChanges, ...shortLog(etcd)],
    });
    const host = first(cluster);
    await raiseTerm(host, 2 ** 40);
    await cluster.leader();
    await putMany(host, "before/", 50);
    for (const count of [50, entriesKept(etcd) + 300]) {
      await putMany(host, `many-${count}/`, count);
      const guest = await addMember(cluster, host, "quorate");
      expect((await hashes([host, guest])).distinct).toHaveLength(1);
      await remove(host, guest);
    }
    await cluster.stop();
  });

  test("a member with Quorate joins a cluster of etcd from the log or a snapshot, can lead, and can be removed", async () => {
    const cluster = await ServerCluster.start(scope, { program: etcd, members: 1, flags: [quickMemberChanges] });
    const host = first(cluster);
    await putMany(host, "before/", 200);
    await addLeadRemove(cluster, "quorate");
    await cluster.stop();

    host.flags.push(...shortLog(etcd));
    host.start();
    await host.ready();
    await putMany(host, "many/", entriesKept(etcd) + 300);
    const guest = await addMember(cluster, host, "quorate");
    expect((await hashes([host, guest])).distinct).toHaveLength(1);
    expect(guest.process.output).toContain("applied snapshot");
    await putMany(guest, "after/", 50);
    expect((await hashes([host, guest])).distinct).toHaveLength(1);
    await cluster.stop();
  });

  test("a member with etcd joins a cluster led by Quorate from the log or a snapshot, can lead, and can be removed", async () => {
    // The second member keeps the cluster version low enough for the new member.
    const cluster = await ServerCluster.start(scope, {
      program: etcd,
      members: ["quorate", etcd],
      flags: [quickMemberChanges],
    });
    const host = first(cluster);
    await transferLeadership(cluster, host);
    await putMany(host, "before/", 200);
    await addLeadRemove(cluster, etcd);
    await host.stop();

    host.flags.push(...shortLog("quorate"));
    host.start();
    await Promise.all(cluster.running().map((member) => member.ready()));
    await writeUntilCompacted([host], () => putMany(host, "many/", 500));
    await transferLeadership(cluster, host);
    const guest = await addMember(cluster, host, etcd);
    expect((await hashes(cluster.running())).distinct).toHaveLength(1);
    expect(host.process.output).toMatch(/sent database snapshot|sending database snapshot/);
    await putMany(guest, "after/", 50);
    expect((await hashes(cluster.running())).distinct).toHaveLength(1);
    await cluster.stop();
  });
});
