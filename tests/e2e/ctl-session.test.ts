/** Tests sessions, locks and elections of the client library with real clusters. */
import { Client, Election, findLeader, grpcConnect, Mutex, observeLeaders, Session } from "@quorate/client";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { pause, Scope, ServerCluster, serverCommand, waitFor } from "../support/index.ts";

const scope = new Scope();
afterAll(() => scope.close());

const programs = ["quorate", "etcd-3.6"].filter((name) => serverCommand(name) !== undefined);

describe.each(programs)("sessions on %s", (program) => {
  let cluster: ServerCluster;
  let client: Client;

  const open = async (ttlSeconds = 10): Promise<Session> => {
    const session = await Session.open(client, { ttlSeconds });
    scope.defer(() => session.close());
    return session;
  };
  /** Returns the number of clients in the queue for a name. */
  const queueLength = async (name: string): Promise<number> =>
    (await client.range({ key: Buffer.from(`${name}/`), rangeEnd: Buffer.from(`${name}0`) })).count;

  beforeAll(async () => {
    cluster = await ServerCluster.start(scope, { program, members: 3 });
    client = new Client({ endpoints: cluster.endpoints, connect: grpcConnect, timeoutMs: 10_000 });
    scope.defer(() => client.close());
  });

  test("sessions get a lock in the order of their requests", async () => {
    const sessions = await Promise.all([open(), open(), open()]);
    const mutexes = sessions.map((session) => new Mutex(session, "order"));
    const order: number[] = [];
    const work = mutexes.map(async (mutex, i) => {
      await waitFor("its turn to queue", async () => (await queueLength("order")) === i, { intervalMs: 5 });
      await mutex.lock();
      order.push(i);
      await waitFor("all clients in the queue", async () => (await queueLength("order")) === 3 - i, { intervalMs: 5 });
      const { succeeded } = await client.txn({ compare: [mutex.isHeld()] });
      expect(succeeded).toBe(true);
      await mutex.unlock();
      await mutex.unlock();
      expect((await client.txn({ compare: [mutex.isHeld()] })).succeeded).toBe(false);
    });
    await Promise.all(work);
    expect(order).toEqual([0, 1, 2]);
  });

  test("a session cannot hold the same lock twice", async () => {
    const session = await open();
    const mutex = new Mutex(session, "twice");
    await mutex.lock();
    await expect(mutex.lock()).rejects.toThrow("is already held or waited for in this session");
    await expect(new Mutex(session, "twice").tryLock()).rejects.toThrow("open a session for each holder");
    await mutex.unlock();
    expect(await new Mutex(session, "twice").tryLock()).toBe(true);
  });

  test("a client that gives up waiting, or only calls tryLock, leaves the queue and can return", async () => {
    const holder = new Mutex(await open(), "patience");
    await holder.lock();
    const other = new Mutex(await open(), "patience");
    expect(await other.tryLock()).toBe(false);
    await expect(other.lock({ signal: AbortSignal.timeout(200) })).rejects.toMatchObject({ name: "AbortError" });
    expect(await queueLength("patience")).toBe(1);
    const locked = other.lock();
    await holder.unlock();
    await locked;
  });

  test("if the lease of a session is revoked, its signal fires and its waiting lock calls fail", async () => {
    const holder = new Mutex(await open(), "revoked");
    await holder.lock();
    const session = await open(2);
    const waiting = new Mutex(session, "revoked").lock();
    // It may fail before the revocation is answered, which must not count as an unhandled rejection.
    waiting.catch(() => undefined);
    await waitFor("two clients in the queue", async () => (await queueLength("revoked")) === 2);
    await client.leaseRevoke(session.leaseId);
    await expect(waiting).rejects.toMatchObject({ name: "SessionLostError" });
    expect(session.signal.aborted).toBe(true);
    expect(await queueLength("revoked")).toBe(1);
    await session.close();
  });

  test("a closed session releases its locks and cannot get new ones", async () => {
    const session = await open();
    await new Mutex(session, "closed").lock();
    await session.close();
    await session.close();
    expect(await queueLength("closed")).toBe(0);
    await expect(new Mutex(session, "closed").lock()).rejects.toThrow("the session was closed");
    expect(await queueLength("closed")).toBe(0);
  });

  test("observers of an election get each leader and its values", async () => {
    const seen: string[] = [];
    const stop = new AbortController();
    const observing = (async () => {
      for await (const { kv } of observeLeaders(client, "chair", { signal: stop.signal })) {
        seen.push(Buffer.from(kv.value).toString());
      }
    })().catch((error: unknown) => error);
    expect(await findLeader(client, "chair")).toBeUndefined();
    const first = new Election(await open(), "chair");
    await first.campaign("a");
    await waitFor("the first leader", () => seen.length === 1);
    await first.proclaim("b");
    await waitFor("its new value", () => seen.length === 2);
    const second = new Election(await open(), "chair");
    const elected = second.campaign("c");
    await waitFor("two clients in the queue", async () => (await queueLength("chair")) === 2);
    await first.resign();
    await elected;
    await expect(first.proclaim("late")).rejects.toThrow("election: not leader");
    await waitFor("the next leader", () => seen.length === 3);
    expect((await findLeader(client, "chair"))?.kv.value).toEqual(Buffer.from("c"));
    stop.abort();
    expect(await observing).toMatchObject({ name: "AbortError" });
    expect(seen).toEqual(["a", "b", "c"]);
  });

  test("a lock survives a crash of the cluster's leader, and waiting clients get it after its release", async () => {
    const session = await open(5);
    const holder = new Mutex(session, "survivor");
    await holder.lock();
    const waiting = new Mutex(await open(5), "survivor").lock();
    await waitFor("two clients in the queue", async () => (await queueLength("survivor")) === 2);
    const leader = await cluster.leader();
    await leader.kill();
    await pause(7000);
    expect(session.signal.aborted).toBe(false);
    expect((await client.txn({ compare: [holder.isHeld()] })).succeeded).toBe(true);
    await holder.unlock();
    await waiting;
    leader.start();
    await leader.ready();
    expect(await queueLength("survivor")).toBe(1);
  });
});
