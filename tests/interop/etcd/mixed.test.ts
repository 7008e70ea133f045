import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { Writers } from "../../e2e/support/writers.ts";
import { scaled, Scope, ServerCluster, type ServerMember, waitFor } from "../../support/index.ts";
import {
  etcdctl,
  etcds,
  putMany,
  hashes,
  haveCtl,
  quickMemberChanges,
  transferLeadership,
  allKeys,
} from "./support.ts";

/** A cluster with two members of etcd and one of Quorate. */
describe.skipIf(!haveCtl).each(etcds)("a cluster of Quorate and %s", (etcd) => {
  const scope = new Scope();
  let cluster: ServerCluster;
  let ours: ServerMember;
  let real: ServerMember;
  const member = (which: ServerMember | undefined): ServerMember => which as ServerMember;

  beforeAll(async () => {
    cluster = await ServerCluster.start(scope, {
      program: etcd,
      members: ["quorate", etcd, etcd],
      flags: [quickMemberChanges],
    });
    [ours, real] = cluster.members;
  });
  afterAll(() => scope.close());

  test("a mixed cluster starts, accepts writes through every member under every leader, and its members agree", async () => {
    for (const leader of cluster.members) {
      await transferLeadership(cluster, leader);
      for (const asked of cluster.members) {
        await etcdctl([asked], "put", `${leader.name}/${asked.name}`, "v");
        await putMany(asked, `${leader.name}/${asked.name}/`, 20);
      }
      expect(await etcdctl([leader], "del", `${leader.name}/${leader.name}`)).toBe("1\n");
    }
    const before = await hashes(cluster.members);
    expect(before.distinct).toHaveLength(1);
    await etcdctl([member(ours)], "compaction", String(before.revision - 5), "--physical");
    // Each member deletes old revisions at its own speed. Until all are done, their hashes belong to different
    // compactions.
    await waitFor("the compaction to be over", async () => (await hashes(cluster.members)).distinct.length === 1);
  });

  test("all members of a mixed cluster agree on leases that were revoked or have expired", async () => {
    await transferLeadership(cluster, member(real));
    const grant = async (seconds: number): Promise<string> => {
      const said = await etcdctl([member(real)], "lease", "grant", String(seconds));
      return /lease ([0-9a-f]+) granted/.exec(said)?.[1] ?? "";
    };
    const long = await grant(600);
    for (const asked of cluster.members) {
      await etcdctl([asked], "put", `long/${asked.name}`, "v", `--lease=${long}`);
      await etcdctl([asked], "put", `kept/${asked.name}`, "v");
    }
    const short = await grant(2);
    await etcdctl([member(ours)], "put", "short/1", "v", `--lease=${short}`);
    await etcdctl([member(real)], "lease", "revoke", long);
    await waitFor("the short lease to end", async () => {
      const left = await Promise.all(cluster.members.map((asked) => allKeys(asked, "short/")));
      return left.every(({ size }) => size === 0);
    });
    expect((await hashes(cluster.members)).distinct).toHaveLength(1);
    for (const asked of cluster.members) {
      expect((await allKeys(asked, "long/")).size).toBe(0);
      expect((await allKeys(asked, "kept/")).size).toBe(3);
    }
    await expect(etcdctl([member(ours)], "put", "k", "v", `--lease=${long}`)).rejects.toThrow(
      "requested lease not found",
    );
  });

  test("a mixed cluster loses no write when its leaders are killed under load", async () => {
    const writers = new Writers(cluster.endpoints, "load/", 4, scaled(20, 0));
    try {
      await waitFor("writers to be under way", () => writers.count > 50);
      for (const victim of [member(ours), member(real)]) {
        await transferLeadership(cluster, victim);
        await victim.kill();
        const gone = writers.count;
        await waitFor("writes to go on without it", () => writers.count > gone + 100);
        victim.start();
        await victim.ready();
        const back = writers.count;
        await waitFor("writes next to the returned member", () => writers.count > back + 100);
      }
    } finally {
      await writers.stop();
    }
    for (const asked of cluster.members) {
      expect(writers.missingFrom(await allKeys(asked, "load/"))).toEqual([]);
    }
    expect((await hashes(cluster.members)).distinct).toHaveLength(1);
  });

  test("two members of a mixed cluster exchange their programs after a kill, and exchange them back", async () => {
    for (const programs of [
      [etcd, "quorate"],
      ["quorate", etcd],
    ]) {
      const pair = [member(ours), member(real)];
      for (const [i, one] of pair.entries()) {
        await one.kill();
        one.program = programs[i] as string;
        one.start();
        await one.ready();
        await putMany(one, `after-${one.name}-is-${one.program}/`, 50);
        expect((await hashes(cluster.members)).distinct).toHaveLength(1);
      }
    }
    await cluster.stop();
  });
});
