/** `--force-new-cluster`: one member of a lost cluster goes on alone. */
import { afterEach, describe, expect, test } from "vitest";
import { Scope, ServerCluster, type ServerMember, statuses, waitFor } from "../../support/index.ts";
import {
  addMember,
  allKeys,
  etcdctl,
  haveAllEtcds,
  hashes,
  haveCtl,
  putMany,
  quickMemberChanges,
  remove,
} from "./support.ts";

let scope = new Scope();
afterEach(async () => {
  await scope.close();
  scope = new Scope();
});

const force = "--force-new-cluster";

async function startForced(member: ServerMember): Promise<void> {
  member.flags = [...member.flags, force];
  member.start();
  await member.ready();
  member.flags = member.flags.filter((flag) => flag !== force);
}

/** Waits until a member refuses to start or stops by itself. */
async function expectRefused(member: ServerMember, code: number, message: string): Promise<void> {
  if (member.process.exit !== undefined) member.start();
  const exit = await member.process.waitForExit(30_000);
  expect([exit.code, member.process.output]).toEqual([code, expect.stringContaining(message)]);
}

describe.skipIf(!haveCtl || !haveAllEtcds)("after the loss of two of three members", () => {
  test.each(["quorate", "etcd-3.5", "etcd-3.7"])(
    "a member of a cluster of %s continues alone with all acknowledged writes, and the cluster can grow again",
    async (program) => {
      const cluster = await ServerCluster.start(scope, { program, flags: [quickMemberChanges] });
      const [left, lost, other] = cluster.members as [ServerMember, ServerMember, ServerMember];
      const removed = await addMember(cluster, left, program);
      await remove(left, removed);
      const learner = await addMember(cluster, left, program, { learner: true });
      await putMany(left, "k/", 500);
      await Promise.all([left, lost, other, learner].map((member) => member.kill()));

      left.program = "quorate";
      await startForced(left);
      expect(left.process.output).toContain("entries that only the lost members have are lost");
      expect((await allKeys(left, "k/")).size).toBe(500);
      const list = await waitFor("a cluster of one member", async () => {
        const lines = (await etcdctl([left], "member", "list")).trim().split("\n");
        return lines.length === 1 ? lines[0] : undefined;
      });
      expect(list).toMatch(/, started, m1, .*, false$/);
      await etcdctl([left], "put", "k/after", "1");

      const added = await addMember(cluster, left, "quorate");
      expect((await hashes([left, added])).distinct).toHaveLength(1);
      const [status] = await statuses({ endpoints: [left.clientUrl] });
      // Neither the lost members nor the one that was removed before can return.
      for (const old of [lost, removed]) {
        old.program = "quorate";
        await expectRefused(old, 80, "removed");
      }
      expect((await statuses({ endpoints: [left.clientUrl] }))[0]?.term).toBe(status?.term);
    },
  );

  test("a learner becomes the only voter", async () => {
    const cluster = await ServerCluster.start(scope, { program: "quorate", members: 1, flags: [quickMemberChanges] });
    const [voter] = cluster.members as [ServerMember];
    await putMany(voter, "k/", 100);
    const learner = await addMember(cluster, voter, "quorate", { learner: true });
    await waitFor("the learner to have all keys", async () => {
      const [ours, theirs] = await statuses({ endpoints: cluster.endpoints });
      return ours?.appliedIndex === theirs?.appliedIndex;
    });
    await Promise.all(cluster.members.map((member) => member.kill()));
    await startForced(learner);
    expect((await allKeys(learner, "k/")).size).toBe(100);
    expect(await etcdctl([learner], "member", "list")).toMatch(/^\S+, started, m2, .*, false\n$/);
  });

  test("the flag is refused without data, and while other members run", async () => {
    const cluster = await ServerCluster.start(scope, { program: "quorate" });
    const [first, second] = cluster.members as [ServerMember, ServerMember];
    await first.stop();
    first.flags = [...first.flags, force];
    await expectRefused(first, 1, `still runs at http`);
    const empty = await ServerCluster.create(scope, { program: "quorate", members: 1, flags: [force] });
    const [member] = empty.members as [ServerMember];
    member.start();
    await expectRefused(member, 1, "--force-new-cluster needs the data of a member");
    // The cluster still works.
    await etcdctl([second], "put", "a", "1");
  });

  test("the flag on a cluster of one member raises the revision only once, and keeps the keys", async () => {
    const cluster = await ServerCluster.start(scope, { program: "quorate", members: 1 });
    const [member] = cluster.members as [ServerMember];
    await etcdctl([member], "put", "a", "1");
    const revisions = [];
    for (let start = 0; start < 2; start++) {
      await member.stop();
      await startForced(member);
      revisions.push(JSON.parse(await etcdctl([member], "get", "a", "-w", "json")).header.revision);
    }
    expect([revisions[0] > 1e9, revisions[1]]).toEqual([true, revisions[0]]);
    expect(member.process.output).toContain("--force-new-cluster has no effect");
    expect(await etcdctl([member], "get", "a")).toBe("a\n1\n");
  });
});
