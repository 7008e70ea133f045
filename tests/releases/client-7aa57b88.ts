/** A program for the libraries of release 7aa57b88. Do not adapt it to later releases: it must keep working as it is. */
import assert from "node:assert/strict";
import { Caller, CompactedError, connect, InputError, isOutcomeUnknown, json } from "@quorate/client";
import { decodeStatusResponse, encodeStatusRequest, MaintenanceMethods } from "@quorate/client/protocol";
import { startMember } from "quorate/embed";
import { testCluster } from "quorate/testing";

export async function run(address: string): Promise<void> {
  const etcd = connect({ endpoints: [address], timeoutMs: 20_000 });
  const stock = etcd.keyspace("third/", json<number>());
  const { revision } = await stock.put("a", 1);
  const entry = await stock.get("a");
  assert.ok(entry);
  assert.equal((await stock.replace(entry, 2))?.value, 2);
  assert.equal(await stock.replace(entry, 9), undefined);
  await etcd.atomically(async (t) => t.put(stock, "a", ((await t.get(stock, "a"))?.value ?? 0) + 1));

  const session = await etcd.session({ ttlSeconds: 30 });
  const lock = await session.lock("third-lock");
  assert.equal((await etcd.txn({ if: [lock.held], then: [stock.op.put("b", 4)] })).succeeded, true);
  await session.close();
  assert.equal((await etcd.txn({ if: [lock.held], then: [stock.op.delete("b")] })).succeeded, false);

  const follower = stock.follow();
  await follower.ready;
  assert.deepEqual([follower.current.get("a")?.value, follower.current.get("b")?.value], [3, 4]);
  for await (const { changes } of stock.watch({ from: revision })) {
    assert.deepEqual([changes[0]?.type, changes[0]?.key], ["put", "a"]);
    break;
  }
  assert.equal(await etcd.lead("third-election", async () => "done", { value: "me" }), "done");
  await assert.rejects(stock.deletePrefix(""), InputError);
  await etcd.close();

  const caller = new Caller({ endpoints: [address], timeoutMs: 20_000 });
  const status = await caller.call(MaintenanceMethods.status, encodeStatusRequest({}), "read");
  assert.ok(decodeStatusResponse(status).leader > 0n);
  await caller.close();
}

export async function runTestCluster(): Promise<void> {
  const cluster = await testCluster({ members: 3, seed: { greeting: "hello" } });
  try {
    const keys = cluster.client({ timeoutMs: 20_000 }).keyspace("");
    const { revision } = await keys.put("first", "1");
    await cluster.loseAnswer();
    await assert.rejects(keys.put("second", "2"), isOutcomeUnknown);
    const killed = await cluster.killLeader();
    assert.notEqual((await cluster.leader()).name, killed.name);
    assert.equal((await keys.get("second"))?.value, "2");
    await cluster.compact();
    await assert.rejects(keys.get("first", { revision }), CompactedError);
    await cluster.reset();
    assert.deepEqual([(await keys.get("greeting"))?.value, await keys.get("first")], ["hello", undefined]);
  } finally {
    await cluster.close();
  }
}

export async function runEmbedded(dataDir: string, peerUrl: string): Promise<void> {
  const messages: string[] = [];
  const member = await startMember({
    name: "app-1",
    dataDir,
    cluster: { "app-1": peerUrl },
    zone: "a",
    log: ({ msg }) => messages.push(msg),
  });
  try {
    const etcd = member.client({ timeoutMs: 20_000 });
    await etcd.keyspace("").put("greeting", "hello");
    assert.equal((await etcd.keyspace("").get("greeting"))?.value, "hello");
    const { members } = await etcd.members.status();
    assert.deepEqual(
      members.map(({ name, zone }) => [name, zone]),
      [["app-1", "a"]],
    );
  } finally {
    await member.close();
  }
  assert.deepEqual([await member.stopped, member.error], ["closed", undefined]);
  assert.notDeepEqual(messages, []);
}
