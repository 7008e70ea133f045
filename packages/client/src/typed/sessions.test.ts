/** Sessions and locks at both levels of the client, against a real member. */
import { encodeLeaseKeepAliveResponse, Status } from "@quorate/api";
import { describe, expect, test } from "vitest";
import { Mutex } from "../concurrency/mutex.ts";
import { Session, SessionLostError } from "../concurrency/session.ts";
import { delay, holds, keysOf, leasesOf, untilAborted } from "../testing/lock-steps.ts";
import { withMember } from "../testing/test-members.ts";
import { answer, hang, listenersOf, lost, refusal, type TestNetwork, track } from "../testing/test-network.ts";
import type { Term } from "./term.ts";

const noQuorum = { ...refusal("noLeader"), reason: "NO_QUORUM", explanation: "Start m2." } as const;

/** Moves the clock as a blocked program sees it: no timer fires. */
function block(net: TestNetwork, ms: number) {
  const { clock } = net.time;
  const nowMs = clock.nowMs() + ms;
  clock.nowMs = () => nowMs;
  return () => Reflect.deleteProperty(clock, "nowMs");
}

describe("sessions", () => {
  test(
    "a session keeps its keys beyond its time to live, and close deletes them",
    withMember(async ({ etcd, net }) => {
      const session = await etcd.session({ ttlSeconds: 2 });
      const other = await etcd.session();
      await etcd.keyspace("").put("a", "", { session });
      await net.sleep(3000);
      await session.check();
      expect([await keysOf(etcd), session.signal.aborted, etcd.sessions]).toEqual([["a"], false, [session, other]]);
      expect((await etcd.client.leaseTimeToLive(other.leaseId)).grantedTtl).toBe(15);
      await Promise.all([session[Symbol.asyncDispose](), session.close()]);
      expect([await keysOf(etcd), session.signal.reason.name, etcd.sessions.length]).toEqual([[], "AbortError", 1]);
      expect(net.callsOf("Lease/LeaseRevoke")).toHaveLength(1);
      await expect(session.check()).rejects.toThrow("the session was closed");
      await etcd[Symbol.asyncDispose]();
      expect([await leasesOf(net.etcd()), etcd.client.isClosed]).toEqual([[], true]);
    }),
  );

  test(
    "a client stays open until a session that is closing has revoked its lease",
    withMember(async ({ etcd, net }) => {
      const session = await etcd.session();
      net.on("Lease/LeaseRevoke", refusal("noLeader"), 2);
      await Promise.all([session.close(), etcd.close()]);
      expect(await leasesOf(net.etcd())).toEqual([]);
    }),
  );

  test(
    "a session without renewals is lost a tenth before its lease can end, and names the missing members",
    withMember(async ({ etcd, net }) => {
      const startMs = net.nowMs;
      const session = await etcd.session({ ttlSeconds: 3 });
      await net.sleep(1500);
      net.on("Lease/LeaseKeepAlive", noQuorum, 1);
      net.on("Lease/LeaseKeepAlive", refusal("noLeader"));
      await untilAborted(session.signal);
      expect(net.nowMs - startMs).toBe(1000 + 2700);
      expect(session.signal.reason).toBeInstanceOf(SessionLostError);
      expect(session.signal.reason.message).toMatch(
        new RegExp(`lease ${session.leaseId.toString(16)} .* session. Start m2.$`),
      );
      expect([etcd.sessions, await leasesOf(etcd)]).toEqual([[], [session.leaseId]]);
      const renewals = net.callsOf("Lease/LeaseKeepAlive").length;
      await net.sleep(200);
      await session.close();
      expect([await leasesOf(etcd), net.callsOf("Lease/LeaseKeepAlive").length]).toEqual([[], renewals]);
    }),
  );

  test(
    "a session that has never been renewed is lost by the time of its grant, with the last error",
    withMember(async ({ etcd, net }) => {
      net.on("Lease/LeaseKeepAlive", refusal("noLeader"));
      const startMs = net.nowMs;
      const { signal } = await etcd.session({ ttlSeconds: 2 });
      await untilAborted(signal);
      expect([net.nowMs - startMs, signal.reason.cause.code]).toEqual([1800, "noLeader"]);
    }),
  );

  test(
    "the loss of a session names a refusal, but not an outage that is over",
    withMember(async ({ etcd, net }) => {
      for (const [last, cause] of [
        [answer(encodeLeaseKeepAliveResponse({ ttl: 0 })), undefined],
        [refusal("permissionDenied"), "permissionDenied"],
      ] as const) {
        net.on("Lease/LeaseKeepAlive", noQuorum, 1);
        const { signal } = await etcd.session({ ttlSeconds: 2 });
        await net.sleep(200);
        net.on("Lease/LeaseKeepAlive", last, 1);
        await untilAborted(signal);
        expect([signal.reason.cause?.code, signal.reason.message]).toEqual([
          cause,
          expect.stringMatching(/new session$/),
        ]);
      }
    }),
  );

  test(
    "a blocked program sees the loss of its lock and its term before any timer fires",
    withMember(async ({ etcd, net }) => {
      const lock = await (await etcd.session({ ttlSeconds: 10 })).lock("l");
      const stop = new AbortController();
      const seen: boolean[][] = [];
      const work = (term: Term) => {
        for (const ms of [8999, 9000]) {
          const unblock = block(net, ms);
          seen.push([lock.signal.aborted, term.signal.aborted]);
          unblock();
        }
        stop.abort();
      };
      await etcd.lead("e", work, { ttlSeconds: 10, signal: stop.signal });
      expect(seen).toEqual([
        [false, false],
        [true, true],
      ]);
    }),
  );

  test(
    "check loses a session whose lease was revoked, but not one whose member fails",
    withMember(async ({ etcd, net }) => {
      const session = await etcd.session();
      await net.sleep(10);
      const end = net.on("Lease/LeaseKeepAlive", refusal("noLeader"));
      expect(await net.failure(session.check({ timeoutMs: 200 }))).toMatchObject({
        error: { code: "noLeader" },
        afterMs: 200,
      });
      expect(session.signal.aborted).toBe(false);
      end();
      await etcd.client.leaseRevoke(session.leaseId);
      await expect(session.check()).rejects.toBeInstanceOf(SessionLostError);
      expect(session.signal.aborted).toBe(true);
    }),
  );

  test(
    "a failed grant is repeated until the timeout, and a hanging one gets half of it",
    withMember(async ({ etcd, net }) => {
      net.time.random = () => 0;
      net.on("Lease/LeaseGrant", hang, 1);
      const startMs = net.nowMs;
      await etcd.session({ timeoutMs: 1000 });
      const grants = net.callsOf("Lease/LeaseGrant").map(({ atMs, timeoutMs }) => [atMs - startMs, timeoutMs]);
      expect(grants).toEqual([
        [0, 500],
        [600, 400],
      ]);
      net.on("Lease/LeaseGrant", refusal("permissionDenied"), 1);
      expect(await net.failure(etcd.session())).toMatchObject({ error: { code: "permissionDenied" }, afterMs: 0 });
      net.on("Lease/LeaseGrant", lost);
      expect(await net.failure(etcd.session({ timeoutMs: 300 }))).toMatchObject({
        error: { message: lost.message },
        afterMs: 200,
      });
      await expect(etcd.session({ signal: AbortSignal.abort() })).rejects.toMatchObject({ name: "AbortError" });
    }),
  );

  test(
    "closing a session without a quorum gives up after two seconds",
    withMember(async ({ etcd, net }) => {
      const session = await etcd.session();
      net.on("Lease/LeaseRevoke", hang);
      const startMs = net.nowMs;
      await session.close();
      expect(net.nowMs - startMs).toBe(2000);
    }),
  );

  test(
    "a Session has a lease of 60 s or continues one, and is alive from its first renewal to its end",
    withMember(async ({ etcd: { client }, net }) => {
      const first = await Session.open(client);
      expect(first.isAlive).toBe(false);
      const second = await Session.open(client, { leaseId: first.leaseId });
      await net.sleep(10);
      expect([first.isAlive, second.isAlive, net.callsOf("Lease/LeaseKeepAlive").length]).toEqual([true, true, 2]);
      second.lose();
      await second.close();
      expect([second.isAlive, (await client.leaseTimeToLive(first.leaseId)).grantedTtl]).toEqual([false, 60]);
      await first.close();
      expect([first.isAlive, (await client.leaseTimeToLive(first.leaseId)).ttl]).toEqual([false, -1]);
    }),
  );

  test.each([
    [1000, 0],
    [1001, 1],
  ])(
    "a Session of 2 s whose grant takes %i ms has %i renewals before its own",
    withMember(async ({ etcd, net }, ms, renewals) => {
      net.on("Lease/LeaseGrant", (call) => net.sleep(ms).then(call.forward));
      const session = await Session.open(etcd.client, { ttlSeconds: 2 });
      await net.sleep(10);
      expect(net.callsOf("Lease/LeaseKeepAlive")).toHaveLength(renewals + 1);
      await session.close();
    }),
  );
});

describe("locks", () => {
  test(
    "sessions get a lock one at a time, in the order of their requests, with growing tokens",
    withMember(async ({ etcd, net }) => {
      const sessions = [await etcd.session(), await etcd.session(), await etcd.session()];
      const requests = [];
      for (const session of sessions) {
        requests.push(track(session.lock("l")));
        await net.sleep(10);
      }
      await net.sleep(5500);
      for (const [at, { value: lock = expect.unreachable() }] of requests.entries()) {
        expect(requests.filter(({ state }) => state === "pending")).toHaveLength(2 - at);
        expect([lock.key, lock.token]).toEqual([`l/${sessions[at]?.leaseId.toString(16)}`, at + 2]);
        expect([await holds(etcd, lock.held), lock.signal.aborted]).toEqual([true, false]);
        await lock[Symbol.asyncDispose]();
        await net.sleep(10);
        expect([await holds(etcd, lock.held), lock.signal.reason.name]).toEqual([false, "AbortError"]);
      }
      expect([await keysOf(etcd), net.openStreams]).toEqual([[], []]);
    }),
  );

  test(
    "tasks of one session exclude each other in order, and a task that gives up leaves the queue",
    withMember(async ({ etcd, net }) => {
      const session = await etcd.session();
      const listeners = listenersOf(session.signal);
      const first = await session.lock("l");
      const [impatient, second, third] = [100, undefined, undefined].map((timeoutMs) =>
        track(session.lock("l", { timeoutMs })),
      );
      expect(await session.tryLock("l")).toBeUndefined();
      await (await session.lock("other")).close();
      await net.sleep(200);
      await first.close();
      await net.sleep(10);
      await first.close();
      await net.sleep(10);
      expect([impatient, second, third]).toMatchObject([
        { error: { status: Status.deadlineExceeded } },
        { state: "resolved" },
        { state: "pending" },
      ]);
      expect([await holds(etcd, first.held), await keysOf(etcd)]).toEqual([false, [first.key]]);
      await second?.value?.close();
      await net.sleep(10);
      await third?.value?.close();
      await ((await session.tryLock("l")) ?? expect.unreachable()).close();
      expect(listenersOf(session.signal)).toBe(listeners);
    }),
  );

  test(
    "a request that does not get a lock leaves no key, and the session can ask again",
    withMember(async ({ etcd, net }) => {
      const lock = await (await etcd.session()).lock("l");
      const session = await etcd.session();
      const controller = new AbortController();
      setTimeout(() => controller.abort(), 200);
      await expect(session.lock("l", { signal: controller.signal })).rejects.toMatchObject({ name: "AbortError" });
      expect(await keysOf(etcd)).toEqual([lock.key]);
      expect(await session.tryLock("l")).toBeUndefined();
      expect(await keysOf(etcd)).toEqual([lock.key]);
      await lock.close();
      expect(await session.tryLock("l")).toBeDefined();
      for (const method of ["KV/Txn", "KV/Range"]) net.on(method, hang);
      // The deadline, and the time for deleting the key.
      expect(await net.failure(session.tryLock("m"))).toMatchObject({
        error: { status: Status.deadlineExceeded },
        afterMs: 5300,
      });
    }),
  );

  test(
    "a lock is lost at once when its key is deleted, and its session when its lease is revoked",
    withMember(async ({ etcd, net }) => {
      const session = await etcd.session();
      const deleted = await session.lock("a");
      const replaced = await session.lock("b");
      const kept = await session.lock("c");
      const keys = etcd.keyspace("");
      await keys.delete(replaced.key);
      await keys.put(replaced.key, "");
      await net.sleep(49);
      expect(net.streams).toEqual([]);
      await net.sleep(50);
      await keys.delete(deleted.key);
      await keys.put(kept.key, "changed", { session });
      await net.sleep(10);
      expect([deleted, replaced, kept, session].map(({ signal }) => signal.reason?.name)).toEqual([
        "SessionLostError",
        "SessionLostError",
        undefined,
        undefined,
      ]);
      await replaced.close();
      expect(await keysOf(etcd)).toEqual([replaced.key, kept.key]);
      await etcd.client.leaseRevoke(session.leaseId);
      await net.sleep(10);
      expect([kept.signal.reason, session.signal.reason]).toEqual([
        expect.any(SessionLostError),
        expect.any(SessionLostError),
      ]);
      await kept.close();
    }),
  );

  test(
    "a lock is lost when a backup without its key is restored",
    withMember(async (members) => {
      const lock = await (await members.etcd.session({ ttlSeconds: 60 })).lock("l");
      await members.net.sleep(100);
      await members.restore((other) => other.keyspace("").put("x", ""));
      await members.net.sleep(700);
      expect(lock.signal.reason).toBeInstanceOf(SessionLostError);
    }),
  );

  test(
    "a request for a lock throws SessionLostError if the lease has ended, or ends meanwhile",
    withMember(async ({ etcd, net }) => {
      await (await etcd.session()).lock("l");
      const waiting = await etcd.session({ ttlSeconds: 2 });
      const revoked = await etcd.session();
      const requests = [track(waiting.lock("l")), track(waiting.lock("l"))];
      await net.sleep(10);
      for (const { leaseId } of [waiting, revoked]) await etcd.client.leaseRevoke(leaseId);
      await expect(revoked.lock("free")).rejects.toBeInstanceOf(SessionLostError);
      await expect(revoked.tryLock("free")).rejects.toBeInstanceOf(SessionLostError);
      await net.sleep(1000);
      expect(requests.map(({ error }) => error)).toEqual([waiting.signal.reason, waiting.signal.reason]);
    }),
  );

  test(
    "a lock is taken and released although responses are lost, and a refusal fails its release",
    withMember(async ({ net }) => {
      const etcd = net.etcd({ timeoutMs: 1000 });
      const session = await etcd.session();
      net.loseAnswer("KV/Txn");
      const lock = await session.lock("l");
      await net.sleep(500);
      expect(await holds(etcd, lock.held)).toBe(true);
      const endOutage = net.on("KV/Txn", lost);
      const startMs = net.nowMs;
      await lock.close();
      expect([Math.round(net.nowMs - startMs), await keysOf(etcd)]).toEqual([1000, [lock.key]]);
      endOutage();
      await net.sleep(2000);
      expect(await keysOf(etcd)).toEqual([]);
      const other = await session.lock("m");
      net.on("KV/Txn", refusal("permissionDenied"), 1);
      await expect(other.close()).rejects.toMatchObject({ code: "permissionDenied" });
    }),
  );

  test(
    "a key that a delayed request creates after its lock was released is deleted, each time",
    withMember(async ({ etcd, net }) => {
      const session = await etcd.session();
      const arrivals = [];
      for (let round = 0; round < 2; round++) {
        arrivals.push(delay(net));
        await (await session.lock("l")).close();
      }
      for (const arrive of arrivals) {
        await net.sleep(200);
        expect(await arrive()).toMatchObject({ ok: true });
        await net.sleep(200);
        expect(await keysOf(etcd)).toEqual([]);
      }
      const calls = net.calls.length;
      await net.sleep(1000);
      expect(net.calls).toHaveLength(calls);
    }),
  );

  test(
    "a delayed release does not delete the key of the next holder in the same session",
    withMember(async ({ etcd, net }) => {
      const session = await etcd.session();
      const first = await session.lock("l");
      const arrive = delay(net);
      await first.close();
      const second = await session.lock("l");
      await arrive();
      expect([await holds(etcd, second.held), net.streams]).toEqual([true, []]);
    }),
  );

  test(
    "a Mutex excludes other sessions, refuses a second holder in its own, and can be used again",
    withMember(async ({ etcd, net }) => {
      const { client } = etcd;
      const one = await Session.open(client);
      const two = await Session.open(client);
      const mine = new Mutex(one, "l");
      const other = new Mutex(two, "l");
      const isHeld = async (mutex: Mutex) => (await client.txn({ compare: [mutex.isHeld()] })).succeeded;
      expect([await isHeld(mine), (await mine.lock())?.revision, await isHeld(mine)]).toEqual([false, 2, true]);
      const twin = new Mutex(one, "l");
      await expect(twin.lock()).rejects.toThrow("already held or waited for");
      await twin.unlock();
      expect([await other.tryLock(), await isHeld(other), await keysOf(etcd)]).toEqual([false, false, [mine.key]]);
      const { signal } = new AbortController();
      const waiting = track(other.lock({ signal }));
      await net.sleep(200);
      expect([waiting.state, net.callsOf("KV/Range").length]).toEqual(["pending", 2]);
      await mine.unlock();
      await net.sleep(10);
      expect([waiting.value?.revision, listenersOf(signal)]).toEqual([6, 0]);
      await other.unlock();
      expect(await twin.tryLock()).toBe(true);
      one.lose();
      await twin.unlock();
      expect(await keysOf(etcd)).toEqual([twin.key]);
      await expect(mine.lock()).rejects.toBe(one.signal.reason);
    }),
  );

  test(
    "a waiting Mutex fails if its key is deleted or its session is lost, and survives a compaction",
    withMember(async ({ etcd, net }) => {
      const open = async () => {
        const session = await Session.open(etcd.client);
        const mutex = new Mutex(session, "l");
        const locked = track(mutex.lock());
        await net.sleep(10);
        return { session, mutex, locked };
      };
      net.onStream = () => refusal("noLeader");
      const holder = await open();
      const deleted = await open();
      const patient = await open();
      const expired = await open();
      await etcd.keyspace("").delete(deleted.mutex.key);
      await holder.mutex.unlock();
      await etcd.maintenance.compact((await etcd.keyspace("").put("x", "")).revision);
      expired.session.lose();
      net.onStream = undefined;
      await net.sleep(1000);
      expect(deleted.locked.error).toMatchObject({
        name: "SessionLostError",
        message: expect.stringContaining("was deleted"),
      });
      expect([patient.locked.state, expired.locked.error]).toEqual(["resolved", expired.session.signal.reason]);
    }),
  );

  test(
    "a Mutex that may not watch the holder's key fails, and leaves the queue",
    withMember(async ({ etcd, net }) => {
      const holder = await (await etcd.session()).lock("l");
      net.onStream = () => refusal("permissionDenied");
      await expect(new Mutex(await Session.open(etcd.client), "l").lock()).rejects.toMatchObject({
        code: "permissionDenied",
      });
      expect(await keysOf(etcd)).toEqual([holder.key]);
    }),
  );

  test(
    "a Mutex that could not delete its key after a failure can lock again, or delete it later",
    withMember(async ({ etcd, net }) => {
      const mutex = new Mutex(await Session.open(etcd.client), "l");
      for (const locksAgain of [true, false]) {
        net.loseAnswer("KV/Txn");
        net.on("KV/Txn", lost, 1);
        await expect(mutex.lock()).rejects.toMatchObject({ message: lost.message });
        expect(await keysOf(etcd)).toEqual([mutex.key]);
        if (locksAgain) expect(await mutex.tryLock()).toBe(true);
        await mutex.unlock();
        expect(await keysOf(etcd)).toEqual([]);
      }
    }),
  );
});
