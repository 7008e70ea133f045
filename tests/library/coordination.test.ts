/** Locks, registrations, the state of the connection and the quota, for a user of Quorate and of each version of etcd. */
import { Caller, connect, type Etcd, type LockOptions } from "@quorate/client";
import { decodeLockResponse, encodeLockRequest, LockMethods } from "@quorate/api";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { addUsers, app, cheapHashes, clientAs, root } from "../e2e/support/users.ts";
import { Scope, ServerCluster, type ServerMember, waitFor } from "../support/index.ts";
import { clientOfTest, errorOf, programs } from "./support.ts";

describe.each(programs)("%s", (program) => {
  const scope = new Scope();
  let member: ServerMember;
  let etcd: Etcd;
  beforeAll(async () => {
    const flags = [cheapHashes, "--heartbeat-interval=20", "--election-timeout=200", "--quota-backend-bytes=2000000"];
    [member] = (await ServerCluster.start(scope, { program, members: 1, flags })).members as [ServerMember];
    await addUsers(clientAs(scope, [member.clientUrl]));
    etcd = connect({ endpoints: member.clientUrl, user: app, timeoutMs: 15_000 });
    scope.defer(() => etcd.close());
  });
  afterAll(() => scope.close());

  const untilWaiting = (name: string) =>
    waitFor("a waiter", async () => (await etcd.lockStatus(name)).waiters.length === 1);

  test.each<LockOptions>([{ mode: "read" }, { permits: 2 }])(
    "locks with %j share their name, and exclude clients of the Lock service",
    async (options) => {
      const session = await etcd.session();
      const foreign = await etcd.session();
      const locks = [
        await session.lock("app/l", options),
        await session.lock("app/l", { ...options, label: "second" }),
      ];
      expect(await session.tryLock("app/l")).toBeUndefined();
      const caller = new Caller({ endpoints: [member.clientUrl], user: app, timeoutMs: 15_000 });
      onTestFinished(() => caller.close());
      const request = encodeLockRequest({ name: Buffer.from("app/l"), lease: foreign.leaseId });
      const locked = caller.call(LockMethods.lock, request, "write").then(decodeLockResponse);
      await waitFor(
        "the service",
        async () => (await etcd.lockStatus("app/l")).waiters[0]?.leaseId === foreign.leaseId,
      );
      expect((await etcd.lockStatus("app/l")).holders).toMatchObject([options, { label: "second" }]);
      const isAfter = locked.then(() => locks.every(({ signal }) => signal.aborted));
      for (const lock of locks) await lock.close();
      expect([await isAfter, await session.tryLock("app/l", options)]).toEqual([true, undefined]);
      const next = etcd.withLock("app/l", ({ held }) => etcd.txn({ if: [held] }), options);
      await untilWaiting("app/l");
      await foreign.close();
      expect((await next).succeeded).toBe(true);
    },
  );

  test("contended permits need no login, and a watch needs one after its token has ended", async () => {
    const logins = async (): Promise<number> => {
      const metrics = await (await fetch(`${member.clientUrl}/metrics`)).text();
      return Number(/grpc_server_started_total\{grpc_method="Authenticate".* (\d+)/.exec(metrics)?.[1]);
    };
    const session = await etcd.session();
    await clientAs(scope, [member.clientUrl], root).auth.userChangePassword(app.name, app.password);
    const before = await logins();
    const watch = etcd.keyspace("app/").watch();
    await watch.ready;
    await watch.close();
    const take = () => session.lock("app/p", { permits: 2 });
    const locks = [await take(), await take()];
    for (let round = 0; round < 5; round++) {
      const next = take();
      await untilWaiting("app/p");
      await locks.splice(round % 2, 1)[0]?.close();
      locks.push(await next);
    }
    await session.close();
    expect((await logins()) - before).toBe(1);
  });

  test("atomically keeps a lease that also has keys which its user may not write", async () => {
    const admin = clientOfTest({ endpoints: member.clientUrl, user: root });
    const session = await admin.session();
    for (const key of ["app/leased", "private"]) await admin.keyspace("").put(key, "a", { session });
    const keys = etcd.keyspace("app/");
    await etcd.atomically(async (t) => t.put(keys, "leased", `${(await t.get(keys, "leased"))?.value}b`));
    expect(await keys.get("leased")).toMatchObject({ value: "ab", leaseId: session.leaseId });
  });

  test("a registration returns after its lease was revoked, and blocks no election in silence", async () => {
    const registration = await etcd.services.register("app/api", { address: "a:1" }, { onError: () => undefined });
    const leaseOf = async () => (await etcd.keyspace("").get(registration.key))?.leaseId;
    await etcd.client.leaseRevoke((await leaseOf()) ?? expect.unreachable());
    await waitFor("the new lease", leaseOf);
    expect(await errorOf(etcd.lead("app/api", () => 1))).toMatchObject({ key: "app/api/a:1" });
    await registration.close();
    expect(await leaseOf()).toBeUndefined();
  });

  test("a restart shows in the state and in a follower, and a session then deletes the key of its released lock", async () => {
    const keys = etcd.keyspace("app/");
    const session = await etcd.session({ ttlSeconds: 600 });
    await (await session.lock("app/stray")).close();
    const stray = `stray/${session.leaseId.toString(16)}`;
    await keys.put(stray, "", { session });
    const copy = keys.follow();
    await copy.ready;
    expect([etcd.connection.state, copy.isStale, copy.current.has(stray)]).toEqual(["connected", false, true]);
    await member.kill();
    await waitFor("the outage", () => etcd.connection.state !== "connected" && copy.isStale);
    member.start();
    await waitFor(
      "the return",
      () => etcd.connection.state === "connected" && !copy.isStale && !copy.current.has(stray),
    );
    await copy.close();
    const idle = clientOfTest({ endpoints: member.clientUrl, user: app });
    await waitFor("the probe of an idle client", () => idle.connection.state === "connected");
  });

  test("the writes that reach the quota have an unknown outcome, because some of them are stored", async () => {
    const keys = etcd.keyspace("app/full/");
    const write = async (_: unknown, writer: number): Promise<never> => {
      for (let at = 0; ; at++) await keys.put(`${writer}-${at}`, "x".repeat(20_000));
    };
    for (const error of await Promise.all(Array.from({ length: 16 }, write).map(errorOf)))
      expect(error).toMatchObject({ code: "noSpace", outcome: "unknown" });
  });
});
