/** A program for the libraries of release 52c47564. Do not adapt it to later releases: it must keep working as it is. */
import assert from "node:assert/strict";
import { connect, LockBusyError } from "@quorate/client";
import { init, startMember } from "quorate/embed";

export async function run(address: string): Promise<void> {
  const etcd = connect({ endpoints: [address], timeoutMs: 20_000 });
  const rival = connect({ endpoints: [address], timeoutMs: 20_000 });
  const keys = etcd.keyspace("fourth/");
  const session = await rival.session({ ttlSeconds: 30 });

  const ended = await etcd.withLock(
    "fourth-lock",
    async (term) => {
      assert.equal((await etcd.txn({ if: [term.held], then: [keys.op.put("a", "1")] })).succeeded, true);
      const { holders } = await rival.lockStatus("fourth-lock");
      assert.deepEqual(
        holders.map(({ label, mode, token }) => [label, mode, token]),
        [["job", "write", term.token]],
      );
      await assert.rejects(session.lock("fourth-lock", { timeoutMs: 2000 }), LockBusyError);
      return term;
    },
    { label: "job", ttlSeconds: 30 },
  );
  assert.equal((await etcd.txn({ if: [ended.held], then: [keys.op.delete("a")] })).succeeded, false);

  await session.lock("fourth-readers", { mode: "read" });
  assert.equal(await etcd.withLock("fourth-readers", () => "shared", { mode: "read" }), "shared");
  await session.lock("fourth-pool", { permits: 2 });
  assert.equal(await etcd.withLock("fourth-pool", () => "second", { permits: 2 }), "second");

  const registration = await etcd.services.register("fourth-service", { address: "web:80" }, { ttlSeconds: 30 });
  assert.deepEqual(
    (await rival.services.list("fourth-service")).map((instance) => instance.address),
    ["web:80"],
  );
  await registration.close();
  assert.deepEqual(await rival.services.list("fourth-service"), []);

  assert.equal(etcd.connection.state, "connected");
  await Promise.all([etcd.close(), rival.close()]);
  assert.equal(etcd.connection.state, "closed");
}

export async function runBootstrap(dataDir: string, peer: string): Promise<void> {
  const access = { peers: [peer], insecure: true };
  const member = await startMember({ name: "app-1", dataDir, ...access, log: () => undefined });
  try {
    const first = await init({ ...access, timeoutMs: 20_000 });
    const keys = member.client({ timeoutMs: 20_000 }).keyspace("");
    await keys.put("greeting", "hello");
    const second = await init({ ...access, timeoutMs: 20_000 });
    assert.deepEqual([first.isNew, second.isNew, second.clusterId], [true, false, first.clusterId]);
    assert.equal((await keys.get("greeting"))?.value, "hello");
  } finally {
    await member.close();
  }
}
