/** Locks and registrations meet requests that arrive late, refusals, and restored backups. */
import { decodeWatchRequest } from "@quorate/api";
import { describe, expect, test } from "vitest";
import { Mutex } from "../concurrency/mutex.ts";
import { Session } from "../concurrency/session.ts";
import { delay, holds, keysOf, leasesOf } from "../testing/lock-steps.ts";
import { withMember, withMembers } from "../testing/test-members.ts";
import { collect, lost, refusal, track } from "../testing/test-network.ts";

describe("locks", () => {
  test(
    "the requests that a frozen member delivers late do not delete the key of a later holder",
    withMembers(3, async ({ net, cluster }) => {
      const leader = cluster.nameOf(cluster.leader() ?? expect.unreachable());
      const frozen = leader === "m1" ? "m2" : "m1";
      const etcd = net.etcd({ endpoints: [frozen, leader] });
      const other = net.etcd({ endpoints: [leader] });
      const session = await etcd.session({ ttlSeconds: 60 });
      await net.sleep(10);
      net.freeze(frozen);
      await net.failure(session.lock("l", { timeoutMs: 300 }));
      const lock = await session.lock("l");
      const next = track((await other.session()).lock("l"));
      net.start(frozen);
      await net.sleep(500);
      expect([await holds(other, lock.held), next.state]).toEqual([true, "pending"]);
    }),
  );

  test(
    "a Mutex does not take over a key whose deletion is still on its way",
    withMember(async ({ etcd: { client }, net }) => {
      const session = await Session.open(client);
      const mutex = new Mutex(session, "l");
      const twin = new Mutex(session, "l");
      for (const next of [mutex, twin]) {
        net.loseAnswer("KV/Txn");
        const arrive = delay(net);
        await net.failure(mutex.lock());
        await next.lock();
        expect(await arrive()).toMatchObject({ ok: true });
        if (next === twin) await mutex.unlock();
        expect((await client.txn({ compare: [next.isHeld()] })).succeeded).toBe(true);
        await next.unlock();
      }
    }),
  );

  test(
    "a waiter whose key was deleted, and created again by a late request, does not enter",
    withMember(async ({ etcd, net }) => {
      const first = await (await etcd.session()).lock("l");
      const mutex = new Mutex(await Session.open(etcd.client), "l");
      const arrive = delay(net);
      await net.failure(mutex.lock());
      const waiting = track(mutex.lock());
      await net.sleep(10);
      const next = track((await etcd.session()).lock("l"));
      await net.sleep(10);
      await etcd.keyspace("").delete(mutex.key);
      await arrive();
      await first.close();
      await net.sleep(10);
      expect([waiting, next]).toMatchObject([{ error: { name: "SessionLostError" } }, { state: "resolved" }]);
    }),
  );

  test(
    "a session can ask for a lock again after a refusal, and deletes the key that a refusal has left",
    withMember(async ({ etcd, net }) => {
      const session = await etcd.session();
      let allow = net.on("KV/Txn", refusal("permissionDenied"));
      for (const _ of [1, 2]) await expect(session.lock("l")).rejects.toMatchObject({ code: "permissionDenied" });
      allow();
      const lock = await session.lock("l");
      allow = net.on("KV/Txn", refusal("permissionDenied"));
      await net.failure(lock.close());
      await net.sleep(500);
      allow();
      await net.sleep(2000);
      expect(await keysOf(etcd)).toEqual([]);
      expect((await session.lock("l")).token).toBeGreaterThan(lock.token);
    }),
  );

  test(
    "a holder reports once that it may not watch its key, and notices its loss when it may again",
    withMember(async ({ etcd, net }) => {
      net.onStream = () => refusal("permissionDenied");
      const lock = await (await etcd.session()).lock("l");
      await net.sleep(500);
      net.onStream = undefined;
      await etcd.keyspace("").delete(lock.key);
      await net.sleep(1000);
      expect([net.time.warnings.splice(0), lock.signal.aborted]).toMatchObject([[{ code: "permissionDenied" }], true]);
    }),
  );

  test(
    "a lock that is aborted while its request is under way leaves no key and no watch",
    withMember(async ({ etcd, net }) => {
      const session = await etcd.session();
      net.on("KV/Txn", (call) => net.sleep(20).then(call.forward));
      await net.failure(session.lock("l", { timeoutMs: 10 }));
      await net.sleep(100);
      expect([await keysOf(etcd), net.streams.length]).toEqual([[], 0]);
    }),
  );

  test(
    "a session watches at most 16 doubtful keys, for 30 s, and still deletes those that arrive later",
    withMember(async ({ etcd, net }) => {
      const session = await etcd.session({ ttlSeconds: 600 });
      const arrivals = [];
      for (let at = 0; at < 20; at++) {
        arrivals.push(delay(net));
        await (await session.lock(`l${at}`, at % 2 === 0 ? {} : { mode: "read" })).close();
      }
      const [{ requests } = expect.unreachable()] = net.openStreams;
      const open = requests.map((bytes) => (decodeWatchRequest(bytes).cancelRequest ? -1 : 1));
      expect(open.reduce((sum, one) => sum + one, 0)).toBe(16);
      await net.sleep(31_000);
      expect(net.openStreams).toEqual([]);
      for (const arrive of arrivals) await arrive();
      const similar = `presence/${session.leaseId.toString(16)}`;
      await etcd.keyspace("").put(similar, "", { session });
      expect(await keysOf(etcd)).toHaveLength(21);
      await net.sleep(30_000);
      expect(await keysOf(etcd)).toEqual([similar]);
    }),
  );

  test(
    "a released lock that a backup brings back is deleted, also while its session waits for it again",
    withMember(async (members) => {
      const { etcd, net } = members;
      const session = await etcd.session({ ttlSeconds: 600 });
      const other = await etcd.session({ ttlSeconds: 600 });
      const kept = await session.lock("kept");
      const free = await session.lock("a");
      const contended = await session.lock("b");
      const next = track(other.lock("b"));
      await net.sleep(10);
      const restore = members.backUp();
      await Promise.all([free.close(), contended.close()]);
      const again = track(session.lock("b"));
      await net.sleep(100);
      await restore();
      await net.sleep(2500);
      expect([await keysOf(etcd), kept.signal.aborted]).toEqual([[next.value?.key, kept.key], false]);
      await next.value?.close();
      await net.sleep(500);
      expect(again.error).toMatchObject({ name: "SessionLostError" });
    }),
  );

  test(
    "a lock does not get the token of a released key that a backup has brought back",
    withMember(async (members) => {
      const session = await members.etcd.session();
      const old = await session.lock("l");
      const restore = members.backUp();
      await old.close();
      members.net.on("Lease/LeaseTimeToLive", lost);
      await restore();
      expect((await session.lock("l")).token).toBeGreaterThan(old.token);
    }),
  );
});

describe("registrations", () => {
  test(
    "a registration does not overwrite a newer one whose event arrives before its response",
    withMember(async ({ etcd, net }) => {
      const session = await etcd.session();
      await session.register("api", { address: "a", metadata: "old" });
      net.on("KV/Put", async (call) => (await Promise.all([call.forward(), net.sleep(100)]))[0], 1);
      await session.register("api", { address: "a", metadata: "new" });
      await net.sleep(100);
      expect(await etcd.keyspace("").get("api/a")).toMatchObject({ version: 2 });
    }),
  );

  test(
    "late requests neither change nor delete a newer registration, nor bring back a closed one",
    withMember(async ({ etcd, net }) => {
      const session = await etcd.session();
      const put = delay(net, "KV/Put");
      const putAgain = delay(net, "KV/Put");
      const remove = delay(net);
      await (await session.register("api", { address: "a", metadata: "old" })).close();
      const newer = await session.register("api", { address: "a", metadata: "new" });
      for (const arrive of [remove, put]) {
        expect(await arrive()).toMatchObject({ ok: true });
        await net.sleep(10);
        expect(await etcd.services.list("api")).toMatchObject([{ metadata: "new" }]);
      }
      await newer.close();
      await putAgain();
      await net.sleep(10);
      expect(await keysOf(etcd)).toEqual([]);
    }),
  );

  test(
    "after the restore of a backup, a session has the registrations that it had before the restore",
    withMember(async (members) => {
      const { etcd, net } = members;
      const session = await etcd.session();
      const closed = await session.register("api", { address: "closed" });
      const restore = members.backUp();
      await closed.close();
      await session.register("api", { address: "new" });
      await etcd.keyspace("").delete((await session.register("api", { address: "deleted" })).key);
      await net.sleep(200);
      await restore();
      await net.sleep(2500);
      expect(await keysOf(etcd)).toEqual(["api/new"]);
    }),
  );

  test(
    "services.register returns after each loss of its lease or key, reports why, and ends with close",
    withMember(async ({ etcd, net }) => {
      const errors: string[] = [];
      const registration = await etcd.services.register(
        "api",
        { address: "a" },
        { onError: ({ name }) => errors.push(name) },
      );
      const loop = collect(etcd.services.follow("api"));
      const revoke = async () => await etcd.client.leaseRevoke((await leasesOf(etcd))[0] ?? expect.unreachable());
      await net.sleep(10);
      for (const fault of [revoke, revoke, () => etcd.keyspace("").delete(registration.key)]) {
        net.on("Lease/LeaseGrant", refusal("noSpace"), 3);
        await fault();
        await net.sleep(1000);
      }
      await registration.close();
      await net.sleep(1000);
      expect(loop.items.map(({ length }) => length)).toEqual([1, 0, 1, 0, 1, 0, 1, 0]);
      expect([errors, await leasesOf(etcd)]).toEqual([
        ["SessionLostError", "KvError", "SessionLostError", "KvError"],
        [],
      ]);
    }),
  );

  test(
    "services.register throws if its first registration fails, leaves nothing, and ends with its client",
    withMember(async ({ etcd, net }) => {
      net.on("KV/Put", refusal("permissionDenied"), 1);
      await expect(etcd.services.register("api", { address: "a" })).rejects.toMatchObject({ code: "permissionDenied" });
      net.stop("m1");
      await expect(etcd.services.register("api", { address: "a" }, { timeoutMs: 100 })).rejects.toThrow("deadline");
      net.start("m1");
      await etcd.services.register("api", { address: "b" });
      await net.sleep(1000);
      expect(await keysOf(etcd)).toEqual(["api/b"]);
      await etcd.close();
      expect(await leasesOf(net.etcd())).toEqual([]);
    }),
  );
});
