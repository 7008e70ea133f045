/** What a program sees when members, networks and its own thread fail. */
import { AbortError, CompactedError, isOutcomeUnknown, SessionLostError } from "@quorate/client";
import { expect, onTestFinished, test, vi } from "vitest";
import { freePort, pause, scaled, waitFor } from "../support/index.ts";
import { block, clientOfTest, clusterOfTest, errorOf, take, valuesOf, whenAborted } from "./support.ts";

test("reads, watches, sessions and locks notice nothing of a rolling restart", async () => {
  const cluster = await clusterOfTest({ members: 3, auth: true, tls: true });
  const etcd = cluster.client();
  const keys = etcd.keyspace("k/");
  const watch = keys.watch();
  const session = await etcd.session({ ttlSeconds: 30 });
  const lock = await session.lock("l");
  for (const [at, member] of [...cluster.members, ...cluster.members].entries()) {
    await Promise.all([member.kill(), ...Array.from({ length: 20 }, () => keys.get("a"))]);
    await keys.put("a", String(at));
    await member.restart();
  }
  expect((await take(watch, 6)).flatMap(({ changes }) => changes)).toMatchObject(
    [0, 1, 2, 3, 4, 5].map((at) => ({ value: String(at) })),
  );
  // The lease can outlast the restarts, so only a rising TTL shows that the session still renews it.
  let lastTtl = Number.POSITIVE_INFINITY;
  const hasRisen = async (): Promise<boolean> => {
    const before = lastTtl;
    lastTtl = (await etcd.client.leaseTimeToLive(session.leaseId)).ttl;
    return lastTtl > before;
  };
  await waitFor("a renewal", hasRisen, { timeoutMs: 40_000, intervalMs: 200 });
  expect([lock.signal.aborted, (await etcd.txn({ if: [lock.held] })).succeeded]).toEqual([false, true]);
});

test.each(["pause", "partition"] as const)("reads and sessions move on when their member meets a %s", async (fault) => {
  const cluster = await clusterOfTest({ members: 3, seed: { a: "1" } });
  const leader = await cluster.leader();
  const etcd = cluster.client({ endpoints: [leader.endpoint, ...cluster.endpoints] });
  const session = await etcd.session({ ttlSeconds: 8 });
  const keys = etcd.keyspace("");
  const watch = keys.watch({ key: "b" });
  await watch.ready;
  let isDone = false;
  const failing = (fault === "pause" ? leader.pause() : cluster.partition(leader)).then(() => (isDone = true));
  while (!isDone) expect((await keys.get("a"))?.value).toBe("1");
  await failing;
  await keys.get("a");
  await keys.put("b", "2");
  expect(await take(watch)).toMatchObject([{ changes: [{ value: "2" }] }]);
  await pause(8000);
  expect(session.signal.aborted).toBe(false);
});

test("the error of a client that lacks the CA of its cluster names the certificate", async () => {
  const { endpoints } = await clusterOfTest({ tls: true });
  await expect(clientOfTest({ endpoints, timeoutMs: 1500 }).keyspace("").get("a")).rejects.toThrow(/certificate/);
});

test("a session opens although its member hangs", async () => {
  const cluster = await clusterOfTest({ members: 3 });
  const etcd = cluster.client();
  await etcd.members.status();
  await etcd.keyspace("").get("a");
  await cluster.members[0]?.pause();
  await (await etcd.session()).check();
});

test("a slow loop gets each revision once, without a read of its keyspace for each pause", async () => {
  const cluster = await clusterOfTest();
  const etcd = cluster.client();
  const keys = etcd.keyspace("");
  const watch = keys.watch();
  for (let at = 0; at < 100; at++) await keys.put("a", "v".repeat(100_000));
  const range = vi.spyOn(etcd.client, "range");
  expect((await take(watch, 100)).map(({ revision }) => revision)).toEqual(
    Array.from({ length: 100 }, (_, at) => at + 2),
  );
  expect(range).not.toHaveBeenCalled();
});

test("a write whose response is lost has an unknown outcome, and is not repeated", async () => {
  const cluster = await clusterOfTest();
  const etcd = cluster.client();
  const keys = etcd.keyspace("");
  const writes = [
    () => keys.put("a", ""),
    () => etcd.atomically(async (t) => t.put(keys, "a", `${(await t.get(keys, "a"))?.value}+`)),
  ];
  for (const [at, write] of writes.entries()) {
    await cluster.loseAnswer();
    const error = await errorOf(write());
    expect([error, isOutcomeUnknown(error), (await keys.get("a"))?.version]).toMatchObject([
      { outcome: "unknown" },
      true,
      at + 1,
    ]);
  }
});

test("a write that no member has received is not applied, and one that is aborted on its way is unknown", async () => {
  const nowhere = clientOfTest({ endpoints: `127.0.0.1:${await freePort()}`, timeoutMs: 300 });
  const refused = await errorOf(nowhere.keyspace("").put("a", ""));
  expect(refused).toMatchObject({
    name: "ClientError",
    outcome: "not-applied",
    explanation: expect.stringContaining("ECONNREFUSED"),
  });
  expect(isOutcomeUnknown(refused)).toBe(false);
  await expect(nowhere.keyspace("").watch().next()).rejects.toThrow("context deadline exceeded");
  await expect(nowhere.keyspace("").follow().ready).rejects.toThrow("context deadline exceeded");
  await expect(nowhere.session()).rejects.toThrow("context deadline exceeded");
  const cluster = await clusterOfTest();
  const keys = cluster.client().keyspace("");
  expect(await errorOf(keys.put("a", "", { signal: AbortSignal.abort() }))).toMatchObject({ outcome: "not-applied" });
  await keys.get("a");
  await cluster.members[0]?.pause();
  expect(await errorOf(keys.put("a", "", { signal: AbortSignal.timeout(100) }))).toMatchObject({
    name: "AbortError",
    outcome: "unknown",
  });
});

test("without a quorum, calls end at their deadline, and the session is lost before the next holder gets its lock", async () => {
  const cluster = await clusterOfTest({ members: 3 });
  const leader = await cluster.leader();
  const member = cluster.members.find((one) => one !== leader) ?? leader;
  const etcd = member.client();
  const session = await etcd.session({ ttlSeconds: 2 });
  const lock = await session.lock("l");
  const next = (await leader.client().session()).lock("l").then((held) => [held.token > lock.token, wasLost]);
  let wasLost = false;
  lock.signal.addEventListener("abort", () => (wasLost = true));
  await cluster.partition(member);
  // If the deadline interrupts an attempt, the outcome is rightly unknown.
  const error = await waitFor("a deadline between two attempts", async () => {
    const startedMs = performance.now();
    const thrown = await errorOf(etcd.keyspace("").put("a", "", { timeoutMs: 600 }));
    return !isOutcomeUnknown(thrown) && { thrown, afterMs: performance.now() - startedMs };
  });
  expect(error.thrown).toMatchObject({ outcome: "not-applied", code: "noLeader" });
  expect(error.afterMs).toBeGreaterThan(500);
  expect(await next).toEqual([true, true]);
  expect(session.signal.reason).toBeInstanceOf(SessionLostError);
  await cluster.heal();
  expect((await etcd.txn({ if: [lock.held] })).succeeded).toBe(false);
});

test("a program that was blocked for longer than its lease knows so before its next turn", async () => {
  const cluster = await clusterOfTest();
  const lock = await (await cluster.client().session({ ttlSeconds: 1 })).lock("l");
  block(950);
  expect(lock.signal.reason).toBeInstanceOf(SessionLostError);
});

test("a lock is taken and released although responses are lost, and leaves no key behind", async () => {
  const cluster = await clusterOfTest();
  const etcd = cluster.client();
  const session = await etcd.session();
  for (let round = 0; round < 2; round++) {
    await cluster.loseAnswer();
    const lock = await session.lock("l");
    await cluster.loseAnswer();
    await lock.close();
    expect(await etcd.keyspace("l/").count()).toBe(0);
  }
  // The first request arrives late.
  await etcd.keyspace("l/").put(session.leaseId.toString(16), "", { session });
  await (await cluster.client().session()).lock("l", { timeoutMs: 10_000 });
});

test("a lock that is released or abandoned during an outage is free after it", async () => {
  const cluster = await clusterOfTest();
  const etcd = cluster.client({ timeoutMs: 300 });
  // The short timeout is only for the calls during the outage.
  const options = { ttlSeconds: 60, timeoutMs: 30_000 };
  const holder = await etcd.session(options);
  const waiter = await etcd.session(options);
  const lock = await holder.lock("l", { timeoutMs: 30_000 });
  const stop = new AbortController();
  const waiting = errorOf(waiter.lock("l", { signal: stop.signal }));
  await waitFor("the waiter", async () => (await etcd.keyspace("l/").count()) === 2);
  await cluster.members[0]?.kill();
  stop.abort();
  await lock.close();
  expect(await waiting).toBeInstanceOf(AbortError);
  await cluster.members[0]?.restart();
  await waitFor("both keys to go", async () => (await etcd.keyspace("l/").count()) === 0);
  expect(await holder.tryLock("l", { timeoutMs: 30_000 })).toBeDefined();
});

test("after a compaction during an outage, a watch throws, and a follower reports the difference", async () => {
  const cluster = await clusterOfTest({ members: 3, seed: { same: "1", changed: "1", deleted: "1" } });
  const [near, far] = cluster.members as [(typeof cluster.members)[0], (typeof cluster.members)[0]];
  const keys = near.client().keyspace("");
  const watch = keys.watch();
  const follower = keys.follow();
  const updates = follower[Symbol.asyncIterator]();
  await Promise.all([watch.ready, updates.next()]);
  await cluster.partition(near);
  await near.kill();
  const others = far.client().keyspace("");
  await others.delete("deleted");
  await others.put("changed", "2");
  await others.put("new", "1");
  await cluster.compact();
  // The member must apply the compaction before its client returns.
  const restarted = cluster.heal().then(() => near.restart());
  await restarted;
  expect(await errorOf(take(watch, 4))).toBeInstanceOf(CompactedError);
  await waitFor("the follower", () => follower.current.has("new"));
  expect((await take(updates))[0]?.changes.map(({ type, key }) => `${type} ${key}`)).toEqual([
    "delete deleted",
    "put changed",
    "put new",
  ]);
  expect(valuesOf(follower.current)).toEqual({ same: "1", changed: "2", new: "1" });
});

test("a quiet watch survives a restart after a compaction", async () => {
  const cluster = await clusterOfTest();
  const keys = cluster.client().keyspace("");
  const watch = keys.watch({ key: "quiet" });
  for (const value of "abc") await keys.put("busy", value);
  await pause(5500);
  await cluster.compact();
  await cluster.members[0]?.restart();
  await keys.put("quiet", "now");
  expect(await take(watch)).toMatchObject([{ changes: [{ value: "now" }] }]);
});

test("a follower reports a lost permission once, and is current again when it returns", async () => {
  const cluster = await clusterOfTest({ auth: true });
  const admin = cluster.client();
  const { auth } = admin.client;
  const range = { key: Buffer.from("a"), rangeEnd: Buffer.from("b") };
  await Promise.all([auth.userAdd("app", "app"), auth.roleAdd("app")]);
  await Promise.all([auth.roleGrantPermission("app", range), auth.userGrantRole("app", "app")]);
  const errors: Error[] = [];
  const follower = cluster
    .client({ user: { name: "app", password: "app" } })
    .keyspace("a")
    .follow({ onError: (error) => errors.push(error) });
  await follower.ready;
  await auth.roleRevokePermission("app", range);
  await cluster.members[0]?.restart();
  await waitFor("the refusal", () => errors.length > 0);
  await admin.keyspace("a").put("1", "new");
  await pause(500);
  await auth.roleGrantPermission("app", range);
  await waitFor("the follower", () => follower.current.has("1"));
  expect(errors).toMatchObject([{ code: "permissionDenied" }]);
});

test("lead never runs its work twice at once, even if the work is slow to stop", async () => {
  const cluster = await clusterOfTest();
  const etcd = cluster.client();
  let running = 0;
  let most = 0;
  let terms = 0;
  const work = async ({ signal, session }: Parameters<Parameters<typeof etcd.lead>[1]>[0]): Promise<void> => {
    most = Math.max(most, ++running);
    if (++terms <= 3) {
      await cluster.expire(session);
      await whenAborted(signal);
      await pause(200);
    }
    running -= 1;
  };
  await Promise.all([1, 2].map(() => etcd.lead("job", work, { onError: () => undefined })));
  expect([most, terms]).toEqual([1, 5]);
});

test("a call with a user ends at its own deadline while the login hangs, and close does not wait for a paused member", async () => {
  const cluster = await clusterOfTest({ auth: true });
  // If the call waited for its client's timeout, or the close for the lease, the test would not end.
  const etcd = cluster.client({ timeoutMs: 3_600_000 });
  const used = cluster.client();
  await used.session({ ttlSeconds: 3600 });
  await cluster.members[0]?.pause();
  await expect(etcd.keyspace("").get("a", { timeoutMs: 200 })).rejects.toThrow("context deadline exceeded");
  await Promise.all([etcd.close(), used.close()]);
});

test("after a lost response, tryLock still takes a free lock each time", async () => {
  const cluster = await clusterOfTest();
  const session = await cluster.client().session();
  await cluster.loseAnswer();
  for (let round = 0; round < scaled(20, 100); round++) {
    const lock = await session.tryLock("l");
    expect(lock, `round ${round}`).toBeDefined();
    await lock?.close();
  }
});

test("timeouts of calls with several steps name a missing quorum, but only while it is missing", async () => {
  const cluster = await clusterOfTest({ members: 3 });
  const own = await cluster.leader();
  const others = cluster.members.filter((member) => member !== own);
  const etcd = own.client();
  const session = await etcd.session({ ttlSeconds: 600 });
  const limits = { timeoutMs: 1500 };
  for (const member of others) await member.kill();
  await expect(etcd.keyspace("").get("a", limits)).rejects.toMatchObject({ reason: "NO_QUORUM" });
  const calls = [
    session.tryLock("l", limits),
    session.register("api", { address: "a:1" }, limits),
    etcd.atomically((t) => t.get(etcd.keyspace(""), "a"), limits),
  ];
  for (const error of await Promise.all(calls.map(errorOf)))
    expect(error).toMatchObject({ reason: "NO_QUORUM", explanation: expect.stringContaining("m2") });
  await others[0]?.restart();
  await (await etcd.session()).lock("held");
  expect(await errorOf(session.lock("held", { timeoutMs: 200 }))).toMatchObject({ status: 4, reason: undefined });
});

test("an error handler that rejects causes a warning", async () => {
  const cluster = await clusterOfTest({ seed: { a: Uint8Array.of(0xff) } });
  const warn = vi.spyOn(process, "emitWarning").mockImplementation(() => undefined);
  onTestFinished(() => warn.mockRestore());
  const thrown = new Error("in the handler");
  await cluster
    .client()
    .keyspace("")
    .follow({ onError: () => Promise.reject(thrown) }).ready;
  await vi.waitFor(() => expect(warn).toHaveBeenCalledWith(thrown), 20_000);
});

test("a transaction without operations does not compare the old state of a member that is cut off", async () => {
  const cluster = await clusterOfTest({ members: 3, seed: { a: "old" } });
  const leader = await cluster.leader();
  const etcd = (cluster.members.find((one) => one !== leader) ?? leader).client();
  const check = () => etcd.txn({ if: [etcd.keyspace("").when("a").value("old")] });
  expect(await check()).toMatchObject({ succeeded: true, results: [] });
  const cutting = cluster.partition(cluster.members.find((one) => one !== leader) ?? leader);
  await pause(50);
  await leader.client().keyspace("").put("a", "new");
  const checked = check();
  await cutting;
  await cluster.heal();
  expect(await checked).toMatchObject({ succeeded: false, results: [] });
});

test("a follower is right if its cluster starts empty before the watch has begun", async () => {
  const cluster = await clusterOfTest();
  const keys = cluster.client().keyspace("");
  await keys.put("old", "");
  // The watch begins when the first values are decoded.
  let goOn = (): void => undefined;
  const wiped = new Promise<void>((resolve) => (goOn = resolve));
  const decode = vi.fn(() => wiped);
  const follower = cluster
    .client()
    .keyspace("", { encode: () => new Uint8Array(), decode })
    .follow();
  await waitFor("the first list", () => decode.mock.calls.length > 0);
  await cluster.members[0]?.wipe();
  await keys.get("a");
  for (const key of ["a", "b"]) await keys.put(key, "");
  goOn();
  await waitFor("the new keys", () => [...follower.current.keys()].sort().join() === "a,b");
});
