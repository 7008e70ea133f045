/** Backups move between Quorate and etcd: saved by one, restored by the other, and started by both. */
import { afterEach, describe, expect, test } from "vitest";
import {
  ctl,
  initialCluster,
  ownBinary,
  realBinary,
  runProgram,
  Scope,
  ServerCluster,
  type ServerMember,
  type ServerProgram,
  statuses,
  waitFor,
} from "../../support/index.ts";
import { allKeys, etcdctl, haveAllEtcds, hashes, haveCtl, putMany } from "./support.ts";

let scope = new Scope();
afterEach(async () => {
  await scope.close();
  scope = new Scope();
});

interface Backup {
  readonly file: string;
  readonly keys: ReadonlyMap<string, string>;
  readonly revision: number;
}

/** Fills a member with keys, leases and a compaction, and saves a snapshot with the given tool. */
async function backupOf(program: ServerProgram, tool: string): Promise<Backup> {
  const cluster = await ServerCluster.start(scope, { program, members: 1 });
  const [member] = cluster.members as [ServerMember];
  await putMany(member, "k/", 300, 100);
  const granted = await etcdctl([member], "lease", "grant", "600");
  const lease = /lease ([0-9a-f]+) granted/.exec(granted)?.[1] ?? "";
  await etcdctl([member], "put", "k/leased", "1", `--lease=${lease}`);
  await etcdctl([member], "compaction", "200", "--physical");
  const file = `${scope.dir("backup")}/backup.db`;
  const saved = await runProgram(tool, [`--endpoints=${member.clientUrl}`, "snapshot", "save", file], {
    env: { ETCDCTL_API: "3" },
  });
  expect(saved.code, saved.stderr).toBe(0);
  const [status] = await statuses({ endpoints: [member.clientUrl] });
  const backup = { file, keys: await allKeys(member, "k/"), revision: status?.revision ?? 0 };
  await member.kill();
  return backup;
}

/** Restores all members with one description, as quorateutl asks for. */
async function restoreOurs({ file }: Backup, cluster: ServerCluster): Promise<void> {
  for (const member of cluster.members) {
    const words = ["snapshot", "restore", file, "--cluster", initialCluster(cluster.members), "--name", member.name];
    const run = await runProgram(ownBinary("quorateutl"), [...words, "--data-dir", member.dataDir]);
    expect(run.code, run.stderr).toBe(0);
  }
}

/** Restores members with etcd's flags. */
async function restoreTheirs(
  tool: string,
  { file }: Backup,
  cluster: ServerCluster,
  some = cluster.members,
): Promise<void> {
  for (const member of some) {
    const own = ["--name", member.name, "--initial-advertise-peer-urls", member.peerUrl, "--data-dir", member.dataDir];
    const all = ["--initial-cluster", initialCluster(cluster.members), "--initial-cluster-token", "restored"];
    const run = await runProgram(tool, ["snapshot", "restore", file, ...own, ...all]);
    expect(run.code, run.stderr).toBe(0);
  }
}

/** Starts the restored members. They must be one cluster with the content of the backup, and take writes. */
async function expectRestored(cluster: ServerCluster, backup: Backup, leastRevision: number): Promise<void> {
  cluster.startAll();
  await cluster.ready();
  for (const member of cluster.members) expect(await allKeys(member, "k/")).toEqual(backup.keys);
  const all = await statuses({ endpoints: cluster.endpoints });
  expect(new Set(all.map(({ clusterId }) => clusterId)).size).toBe(1);
  for (const { revision } of all) expect(revision).toBeGreaterThanOrEqual(leastRevision);
  await etcdctl(cluster.members, "put", "k/after", "1");
  expect((await hashes(cluster.members)).distinct).toHaveLength(1);
  const leases = await etcdctl(cluster.members, "lease", "list");
  expect(leases).toContain("found 1 leases");
}

describe.skipIf(!haveCtl || !haveAllEtcds)("a backup of one program starts a cluster of others", () => {
  test.each([
    ["quorate", "etcd-3.6", "etcd-3.7"],
    ["etcd-3.5", "etcd-3.5", "quorate"],
  ])("saved from Quorate, restored by quorateutl, started by %s, %s and %s", async (...programs) => {
    const backup = await backupOf("quorate", realBinary("etcdctl-3.6") ?? "");
    const cluster = await ServerCluster.create(scope, { program: "quorate", members: programs });
    await restoreOurs(backup, cluster);
    await expectRestored(cluster, backup, backup.revision + 1_000_000_000);
    // A client that watches from before the backup must learn that it missed changes.
    const [member] = cluster.members as [ServerMember];
    const watch = ctl(["watch", "k/", "--prefix", `--rev=${backup.revision}`], { endpoints: [member.clientUrl] });
    const { stderr } = await watch;
    expect(stderr).toContain("required revision has been compacted");
  });

  test("saved from Quorate, restored by etcdutl 3.6, started by Quorate and etcd 3.6", async () => {
    const backup = await backupOf("quorate", ownBinary("quoratectl"));
    const cluster = await ServerCluster.create(scope, {
      program: "quorate",
      members: ["quorate", "quorate", "etcd-3.6"],
    });
    await restoreTheirs(realBinary("etcdutl-3.6") ?? "", backup, cluster);
    await expectRestored(cluster, backup, backup.revision);
  });

  test.each(["etcd-3.4", "etcd-3.7"])("saved from %s, restored by quorateutl, started by Quorate", async (program) => {
    const backup = await backupOf(program, ownBinary("quoratectl"));
    const cluster = await ServerCluster.create(scope, { program: "quorate", members: 3 });
    await restoreOurs(backup, cluster);
    await expectRestored(cluster, backup, backup.revision + 1_000_000_000);
  });
});

describe.skipIf(!haveCtl || !haveAllEtcds)("a restore with etcd's flags", () => {
  const quorateutl = ownBinary("quorateutl");

  test("the restore of Kubernetes' manual starts with the usual flags of one member, twice, and watches notice it", async () => {
    const backup = await backupOf("etcd-3.6", ownBinary("quoratectl"));
    const cluster = await ServerCluster.create(scope, { program: "quorate", members: 1 });
    const [member] = cluster.members;
    const run = await runProgram(quorateutl, ["--data-dir", member.dataDir, "snapshot", "restore", backup.file]);
    expect(run.code, run.stderr).toBe(0);
    await expectRestored(cluster, backup, backup.revision + 1_000_000_000);
    await member.stop();
    member.start();
    await member.ready();
    const watch = await ctl(["watch", "k/", `--rev=${backup.revision + 50}`], { endpoints: cluster.endpoints });
    expect(watch.stderr).toContain("required revision has been compacted");
  });

  test("three equal restores do not start with the flags of three members", async () => {
    const { file } = await backupOf("quorate", ownBinary("quoratectl"));
    for (const member of (await ServerCluster.create(scope, { program: "quorate" })).members) {
      expect((await runProgram(quorateutl, ["--data-dir", member.dataDir, "snapshot", "restore", file])).code).toBe(0);
      await member.start().waitForOutput(/belongs to member \w+ named .{1,2}default/);
    }
  });

  test.each(["quorate", "etcd-3.6"])(
    "a member of %s that etcdutl has restored serves nothing next to raised ones",
    async (program) => {
      const backup = await backupOf("quorate", ownBinary("quoratectl"));
      const cluster = await ServerCluster.create(scope, {
        program: "quorate",
        members: ["quorate", "quorate", program],
      });
      const [m1, m2, m3] = cluster.members;
      await restoreTheirs(quorateutl, backup, cluster, [m1, m2]);
      await restoreTheirs(realBinary("etcdutl-3.6"), backup, cluster, [m3]);
      cluster.startAll();
      await Promise.all([m1.ready(), m2.ready()]);
      await etcdctl([m1], "put", "k/after", "1");
      await m3.process.waitForOutput(/cluster ID mismatch|another cluster/);
      expect((await ctl(["get", "k/after", "--command-timeout=2s"], { endpoints: [m3.clientUrl] })).code).not.toBe(0);
    },
  );
});

describe.skipIf(!haveCtl || !haveAllEtcds)("a downgrade", () => {
  test("to 3.5 lets etcd 3.5 replace the members one by one, and ends by itself", async () => {
    // The log still has the entry that names version 3.6.
    const cluster = await ServerCluster.start(scope, { program: "quorate" });
    await putMany(cluster.members[0] as ServerMember, "k/", 300);
    const versionAt = async (member: ServerMember): Promise<string> =>
      await (await fetch(`${member.peerUrl}/version`)).text();
    // As in etcd, a cluster has the version 3.0 for some seconds if a member started after the first election.
    await waitFor("the cluster version 3.6", async () =>
      (await versionAt(cluster.members[0] as ServerMember)).includes('"etcdcluster":"3.6.0"'),
    );
    const tool = { program: "etcdctl-3.6", endpoints: cluster.endpoints };
    expect((await ctl(["downgrade", "enable", "3.5"], tool)).stdout).toBe(
      "Downgrade enable success, cluster version 3.6\n",
    );
    for (const member of cluster.members) {
      await waitFor(`${member.name} to be ready for etcd 3.5`, async () => {
        return (await versionAt(member)).includes('"etcdcluster":"3.5.0","storage":"3.5.0"');
      });
    }
    for (const member of cluster.members) {
      await member.stop();
      member.program = "etcd-3.5";
      member.start();
      await member.ready();
    }
    await waitFor("the downgrade to end", async () => {
      const [member] = cluster.members as [ServerMember];
      return (await (await fetch(`${member.peerUrl}/downgrade/enabled`)).text()) === "false";
    });
    // From now on, etcd 3.5 refuses a log that names version 3.6.
    for (const member of cluster.members) {
      await member.stop();
      member.start();
      await member.ready();
    }
    for (const member of cluster.members) expect((await allKeys(member, "k/")).size).toBe(300);
    expect((await hashes(cluster.members)).distinct).toHaveLength(1);
  });
});
