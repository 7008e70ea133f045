/** A client meets a restored backup, or another cluster. */
import { rmSync } from "node:fs";
import { join } from "node:path";
import { CompactedError, RestoredError, SessionLostError } from "@quorate/client";
import { describe, expect, test } from "vitest";
import { ownBinary, runProgram, ServerCluster, serverCommand, type ServerMember, waitFor } from "../support/index.ts";
import { clientOfTest, clusterOfTest, errorOf, scopeOfTest, take, valuesOf, whenAborted } from "./support.ts";

const flags = ["--heartbeat-interval=20", "--election-timeout=200"];

async function restore(member: ServerMember, backup: string, token: string, ...more: string[]): Promise<void> {
  await member.kill();
  rmSync(member.dataDir, { recursive: true });
  const own = member.flags.filter((flag) =>
    /^--(name|data-dir|initial-cluster|initial-advertise-peer-urls)=/.test(flag),
  );
  const { code, stderr } = await runProgram(ownBinary("quorateutl"), [
    "snapshot",
    "restore",
    backup,
    ...own,
    `--initial-cluster-token=${token}`,
    ...more,
  ]);
  expect(code, stderr).toBe(0);
}

describe.each(["quorate", "etcd-3.6"].filter((program) => serverCommand(program) !== undefined))("%s", (program) => {
  test.each([
    ["with the same token", "quorate-test", 0, ["--bump-revision=0"], RestoredError],
    ["with a new token", "new", 0, [], RestoredError],
    ["that has passed the old revision again", "quorate-test", 20, ["--bump-revision=0"], RestoredError],
    ["that raises the revision", "quorate-test", 0, [], CompactedError],
  ])("after the restore of a backup %s, a watch throws, and a follower lists again", async (...row) => {
    const [, token, writes, more, thrown] = row;
    const scope = scopeOfTest();
    const cluster = await ServerCluster.start(scope, { program, members: 1, flags });
    const [member] = cluster.members as [ServerMember];
    const etcd = clientOfTest({ endpoints: cluster.endpoints });
    const keys = etcd.keyspace("k/");
    for (let version = 0; version < 10; version++) await keys.put("a", "old");
    const backup = join(scope.dir(), "backup.db");
    await etcd.maintenance.saveSnapshot(backup);
    const watch = keys.watch();
    const follower = keys.follow();
    const session = await etcd.session({ ttlSeconds: 4 });
    await keys.put("a", "new");
    await keys.put("b", "new");
    await take(watch, 2);
    await waitFor("the follower", () => follower.current.has("b"));
    await restore(member, backup, token, ...more);
    if (writes > 0) {
      const usual = member.flags;
      const hidden = (await cluster.join()).clientUrl;
      member.flags = [...usual, `--listen-client-urls=${hidden}`];
      member.start();
      const others = clientOfTest({ endpoints: hidden, followMembers: false, timeoutMs: 20_000 }).keyspace("other/");
      for (let at = 0; at < writes; at++) await others.put("x", "");
      await member.kill();
      member.flags = usual;
    }
    member.start();
    expect(await errorOf(watch.next())).toBeInstanceOf(thrown);
    await waitFor("the follower", () => !follower.current.has("b"));
    await keys.put("c", "later");
    await waitFor("the follower", () => follower.current.has("c"));
    expect(valuesOf(follower.current)).toEqual({ a: "old", c: "later" });
    expect(await whenAborted(session.signal)).toBeInstanceOf(SessionLostError);
  });

  test("after the restore of a backup without a lock, its holder and its waiter learn of the loss", async () => {
    const scope = scopeOfTest();
    const cluster = await ServerCluster.start(scope, { program, members: 1, flags });
    const [member] = cluster.members as [ServerMember];
    const etcd = clientOfTest({ endpoints: cluster.endpoints });
    const holder = await etcd.session({ ttlSeconds: 600 });
    const waiter = await etcd.session({ ttlSeconds: 600 });
    const backup = join(scope.dir(), "backup.db");
    await etcd.maintenance.saveSnapshot(backup);
    const lock = await holder.lock("l");
    const waiting = errorOf(waiter.lock("l"));
    const metrics = async (): Promise<string> => await (await fetch(`${member.clientUrl}/metrics`)).text();
    await waitFor("the watches", async () => (await metrics()).includes("etcd_debugging_mvcc_watcher_total 2\n"));
    await restore(member, backup, "quorate-test");
    member.start();
    expect(await whenAborted(lock.signal)).toBeInstanceOf(SessionLostError);
    expect(await waiting).toBeInstanceOf(SessionLostError);
    expect(await holder.tryLock("l")).toBeUndefined();
    await lock.close();
    expect(await waiter.tryLock("l")).toBeDefined();
    await waiter.close();
  });

  test("after a restore that raises the revision, a lock that the backup has is free, and its next token is higher", async () => {
    const scope = scopeOfTest();
    const cluster = await ServerCluster.start(scope, { program, members: 1, flags });
    const [member] = cluster.members as [ServerMember];
    const etcd = clientOfTest({ endpoints: cluster.endpoints });
    const lock = await (await etcd.session({ ttlSeconds: 600 })).lock("l");
    const backup = join(scope.dir(), "backup.db");
    await etcd.maintenance.saveSnapshot(backup);
    await lock.close();
    const nextToken = () => etcd.withLock("l", ({ token }) => token, { timeoutMs: 25_000, onError: () => undefined });
    const before = await nextToken();
    await restore(member, backup, "new", "--bump-revision=1000", "--mark-compacted");
    member.start();
    expect(await nextToken()).toBeGreaterThan(before);
    expect([(await etcd.txn({ if: [lock.held] })).succeeded, etcd.sessions.length]).toEqual([false, 1]);
  });

  test("a cluster that takes over the address and the name of one member is never used", async () => {
    const scope = scopeOfTest();
    const cluster = await ServerCluster.start(scope, { program });
    const [first] = cluster.members as [ServerMember];
    const etcd = clientOfTest({ endpoints: first.clientUrl });
    const keys = etcd.keyspace("");
    await keys.put("a", "own");
    await waitFor("the client to know all members", async () => (await etcd.client.findMembers()).length === 3);
    await first.kill();
    const foreign = await ServerCluster.create(scope, {
      program,
      members: 1,
      token: "foreign",
      flags: [...flags, `--listen-client-urls=${first.clientUrl}`],
    });
    foreign.startAll();
    const there = clientOfTest({ endpoints: first.clientUrl, followMembers: false, timeoutMs: 20_000 }).keyspace("");
    await there.put("a", "foreign");
    expect((await keys.get("a"))?.value).toBe("own");
    const watch = keys.watch();
    await watch.ready;
    await Promise.all(cluster.running().map((member) => member.kill()));
    await expect(keys.get("a", { timeoutMs: 3000 })).rejects.toThrow();
    await expect(watch.next()).rejects.toThrow("belongs to cluster");
  });
});

test("an endpoint of another cluster is never used, wherever it stands in the list", async () => {
  const [own, foreign] = await Promise.all([
    clusterOfTest({ members: 3, seed: { a: "own" } }),
    clusterOfTest({ seed: { a: "foreign" } }),
  ]);
  const lists = [
    [...foreign.endpoints, ...own.endpoints],
    [...own.endpoints.slice(0, 1), ...foreign.endpoints],
  ];
  const clients = lists.map((endpoints) => clientOfTest({ endpoints }));
  for (const etcd of clients) expect((await etcd.keyspace("").get("a"))?.value).toBe("own");
  expect((await clients[0]?.members.status())?.members).toHaveLength(3);
  for (const member of own.members) await member.kill();
  for (const etcd of clients)
    expect(await errorOf(etcd.keyspace("").put("a", "stray", { timeoutMs: 500 }))).toMatchObject({
      outcome: "not-applied",
    });
  expect((await foreign.client().keyspace("").get("a"))?.value).toBe("foreign");
  const pinned = foreign.client({ clusterId: "abc", timeoutMs: 300 }).keyspace("").get("a");
  expect(await errorOf(pinned)).toMatchObject({
    explanation: expect.stringMatching(/belongs to cluster \w+, but this client to abc/),
  });
});
