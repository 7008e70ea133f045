/** The same programs give the same results with Quorate and with each version of etcd. */
import { tracingChannel } from "node:diagnostics_channel";
import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import {
  AbortError,
  bytes,
  CompactedError,
  ConditionError,
  connect,
  type Etcd,
  InputError,
  InvalidValueError,
  json,
  RestoredError,
  SessionLostError,
} from "@quorate/client";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { z } from "zod";
import { addUsers, app, cheapHashes, root } from "../e2e/support/users.ts";
import { ctlOk, ownBinary, pause, runProgram, Scope, ServerCluster, waitFor } from "../support/index.ts";
import { clientOfTest, errorOf, programs, take, valuesOf, whenAborted } from "./support.ts";

const User = z.object({ name: z.string(), seen: z.number().default(0) });

describe.each(programs)("%s", (program) => {
  const scope = new Scope();
  let cluster: ServerCluster;
  let etcd: Etcd;
  const other = (): Etcd => clientOfTest({ endpoints: cluster.endpoints });
  beforeAll(async () => {
    cluster = await ServerCluster.start(scope, {
      program,
      members: 1,
      flags: [cheapHashes, "--heartbeat-interval=20", "--election-timeout=200"],
    });
    etcd = connect({ endpoints: cluster.endpoints });
    scope.defer(() => etcd.close());
  });
  afterAll(() => scope.close());

  test("a keyspace writes, reads and deletes typed values below its prefix", async () => {
    const users = etcd.keyspace("users/", json(User));
    const { revision } = await users.put("ü 1", { name: "first" });
    const entry = {
      key: "ü 1",
      value: { name: "first", seen: 0 },
      modRevision: revision,
      createRevision: revision,
      version: 1,
    };
    expect(await users.get("ü 1")).toStrictEqual(entry);
    expect((await etcd.keyspace("").get("users/ü 1"))?.value).toBe('{"name":"first"}');
    expect([await users.delete("ü 1"), await users.delete("ü 1"), await users.get("ü 1")]).toEqual([
      true,
      false,
      undefined,
    ]);
    expect(await users.get("ü 1", { revision, serializable: true })).toEqual(entry);
    const raw = etcd.keyspace("raw/", bytes());
    await raw.put("", Uint8Array.of(255, 0));
    expect((await raw.get(""))?.value).toEqual(Uint8Array.of(255, 0));
    await expect(etcd.keyspace("raw/").get("")).rejects.toThrow('key "raw/": it is not UTF-8');
  });

  test("a list reads all pages at one revision, while others write", async () => {
    const items = etcd.keyspace("items/", json<number>());
    const names = Array.from({ length: 300 }, (_, at) => String(at).padStart(3, "0"));
    await Promise.all([...names.map((name, at) => items.put(name, at)), etcd.keyspace("items0").put("", "next")]);
    const listing = items.list();
    const seen = [];
    for await (const { key } of listing) {
      if (seen.push(key) === 1) await Promise.all([items.delete("299"), items.put("2985", 0)]);
    }
    expect(seen).toEqual(names);
    expect(await items.keys({ revision: listing.revision, after: "289", pageSize: 3 }).toArray()).toEqual(
      names.slice(290),
    );
    expect(await items.keys({ prefix: "01", after: "0", limit: 4, pageSize: 3 }).toArray()).toEqual(
      names.slice(10, 14),
    );
    expect(await items.keys({ prefix: "01", after: "1" }).toArray()).toEqual([]);
    expect([await items.count(), await items.deletePrefix("1"), await items.deleteAll()]).toEqual([300, 100, 200]);
    expect((await etcd.keyspace("items0").get(""))?.value).toBe("next");
  });

  test("a list whose revision is compacted between two pages throws CompactedError", async () => {
    const items = etcd.keyspace("paged/");
    await Promise.all([items.put("a", ""), items.put("b", "")]);
    const pages = items.list({ pageSize: 1 })[Symbol.asyncIterator]();
    await pages.next();
    await etcd.maintenance.compact((await items.put("c", "")).revision);
    await expect(pages.next()).rejects.toBeInstanceOf(CompactedError);
  });

  test("create, replace and the deletion of an entry fail if another writer was faster", async () => {
    const keys = etcd.keyspace("cas/");
    const session = await etcd.session();
    const first = await keys.create("k", "1", { session });
    expect([first, await keys.create("k", "2")]).toEqual([await keys.get("k"), undefined]);
    if (first === undefined) throw new Error("no entry");
    const second = await keys.replace(first, "2");
    expect(second).toEqual({ ...(await keys.get("k")), value: "2", leaseId: session.leaseId, version: 2 });
    expect([await keys.replace(first, "3"), await keys.delete(first)]).toEqual([undefined, false]);
    expect(await keys.delete(second ?? first)).toBe(true);
    await session.close();
  });

  test("a transaction runs one branch, and gives each operation its result", async () => {
    const stock = etcd.keyspace("stock/", json<number>());
    const names = etcd.keyspace("names/");
    const { revision } = await stock.put("x", 5);
    const txn = {
      if: [
        stock.when("x").modRevision(revision),
        stock.when("x").value(5),
        stock.when("x").version("<", 2),
        names.when("a").missing(),
      ],
      then: [stock.op.put("x", 4), names.op.put("a", "A"), stock.op.get("x"), names.op.delete("b"), names.op.count()],
      else: [names.op.list(), stock.op.deletePrefix("x")],
    };
    const written = { revision: revision + 1 };
    expect(await etcd.txn(txn)).toMatchObject({
      succeeded: true,
      ...written,
      results: [written, written, { value: 4 }, false, 1],
    });
    expect(await etcd.txn(txn)).toMatchObject({ succeeded: false, results: [[{ key: "a", value: "A" }], 1] });
    const mixed = etcd.txn({
      if: [names.when("a").exists()],
      then: [stock.op.put("y", 1), etcd.keyspace("names/", json()).op.get("a")],
    });
    expect(await errorOf(mixed)).toMatchObject({ name: "InvalidValueError", key: "names/a", outcome: "applied" });
  });

  test("atomically keeps a sum constant under contention, and sees its own writes", async () => {
    const accounts = etcd.keyspace("accounts/", json<number>());
    const sums = await Promise.all(
      Array.from({ length: 40 }, () =>
        etcd.atomically(async (t) => {
          const [a, b] = await Promise.all([t.get(accounts, "a"), t.get(accounts, "b")]);
          t.put(accounts, "a", (a?.value ?? 0) - 1);
          t.put(accounts, "b", (b?.value ?? 0) + 1);
          return ((await t.get(accounts, "a"))?.value ?? 0) + (b?.value ?? 0);
        }),
      ),
    );
    expect(new Set(sums)).toEqual(new Set([-1]));
    expect((await accounts.list().toArray()).map(({ value }) => value)).toEqual([-40, 40]);
    await etcd.atomically((t) => t.delete(accounts, "a"), { if: [accounts.when("a").exists()] });
    await expect(
      etcd.atomically((t) => t.delete(accounts, "b"), { if: [accounts.when("a").exists()] }),
    ).rejects.toBeInstanceOf(ConditionError);
    expect(await accounts.keys().toArray()).toEqual(["b"]);
  });

  test("atomically starts again if its revision is compacted, and writes nothing if its work throws", async () => {
    const keys = etcd.keyspace("stm/");
    let attempts = 0;
    const run = etcd.atomically(async (t) => {
      await t.get(keys, "a");
      if (++attempts === 1) await etcd.maintenance.compact((await keys.put("other", "")).revision);
      await t.get(keys, "b");
      t.put(keys, "c", "");
      throw new RangeError("no stock");
    });
    await expect(run).rejects.toThrow("no stock");
    expect([attempts, await keys.get("c")]).toEqual([2, undefined]);
  });

  test("a watch yields one item for each revision, and sees the next write of its client", async () => {
    const fresh = other();
    const keys = fresh.keyspace("watched/");
    const watch = keys.watch({ previous: true });
    const { revision } = await fresh.txn({ then: [keys.op.put("a", "1"), keys.op.put("b", "2")] });
    await keys.delete("a");
    expect(await take(watch, 2)).toMatchObject([
      {
        revision,
        changes: [
          { type: "put", key: "a", value: "1" },
          { type: "put", key: "b", value: "2" },
        ],
      },
      { revision: revision + 1, changes: [{ type: "delete", key: "a", previous: { value: "1" } }] },
    ]);
    expect((await take(keys.watch({ from: revision, key: "a" }), 2)).map(({ changes }) => changes.length)).toEqual([
      1, 1,
    ]);
    const waiting = watch.next();
    await watch.close();
    expect(await waiting).toEqual({ done: true, value: undefined });
  });

  test("a watch throws a typed error for compacted history, for history that does not exist, and for its signal", async () => {
    const keys = etcd.keyspace("gone/");
    const { revision } = await keys.put("a", "");
    await etcd.maintenance.compact((await keys.put("a", "")).revision);
    expect(await errorOf(keys.watch({ from: revision }).next())).toMatchObject({ compactRevision: revision + 1 });
    await expect(keys.watch({ from: revision + 1000 }).next()).rejects.toBeInstanceOf(RestoredError);
    const stop = new AbortController();
    const watch = keys.watch({ signal: stop.signal });
    await watch.ready;
    const waiting = watch.next();
    stop.abort();
    await expect(waiting).rejects.toBeInstanceOf(AbortError);
  });

  test("an invalid value names its key, and ends no follower", async () => {
    const config = etcd.keyspace("config/", json(User));
    const texts = etcd.keyspace("config/");
    await config.put("a", { name: "good" });
    const errors: Error[] = [];
    const follower = config.follow({ onError: (error) => errors.push(error) });
    const updates = follower[Symbol.asyncIterator]();
    expect(await take(updates)).toMatchObject([{ changes: [{ type: "put", key: "a" }] }]);
    const { revision } = await texts.put("a", '{"name":1}');
    await texts.put("b", '\ufeff{"name":"saved on Windows"}\r\n');
    expect(await take(updates)).toMatchObject([{ changes: [{ key: "b" }] }]);
    expect(errors).toMatchObject([
      { key: "config/a", revision, message: expect.stringMatching(/"config\/a": name: /) },
    ]);
    expect([follower.current.get("a")?.value.name, [...follower.invalid.keys()]]).toEqual(["good", ["a"]]);
    await expect(config.list().toArray()).rejects.toBeInstanceOf(InvalidValueError);
    await expect(config.watch({ from: revision }).next()).rejects.toBeInstanceOf(InvalidValueError);
    const onInvalid = (error: Error): void => void errors.push(error);
    expect(await config.list({ onInvalid }).toArray()).toMatchObject([{ key: "b" }]);
    expect(await take(config.watch({ from: revision, onInvalid }))).toMatchObject([{ revision: revision + 1 }]);
    expect(errors).toHaveLength(3);
    await config.delete("a");
    expect(await take(updates)).toMatchObject([
      { changes: [{ type: "delete", key: "a", previous: { value: { name: "good" } } }] },
    ]);
    expect([Object.keys(valuesOf(follower.current)), follower.invalid.size]).toEqual([["b"], 0]);
    await follower.close();
    expect((await updates.next()).done).toBe(true);
  });

  test("keys end with their session or their time, and a closed session cannot write", async () => {
    const presence = etcd.keyspace("presence/");
    const session = await etcd.session({ ttlSeconds: 2 });
    await presence.put("session", "up", { session });
    await presence.put("short", "up", { ttlSeconds: 2 });
    await waitFor("the short key to end", async () => (await presence.get("short")) === undefined);
    expect([await presence.keys().toArray(), session.signal.aborted]).toEqual([["session"], false]);
    await session.close();
    expect(await presence.count()).toBe(0);
    expect(await errorOf(presence.put("late", "", { session }))).toMatchObject({
      name: "SessionLostError",
      outcome: "not-applied",
    });
  });

  test("a lock is fair, excludes the tasks of one session, and fences its earlier holders", async () => {
    const a = await other().session();
    const b = await other().session();
    const c = await other().session();
    const queue = etcd.keyspace("billing/");
    const ledger = etcd.keyspace("ledger/");
    const first = await a.lock("billing");
    expect(first.key).toBe(`billing/${a.leaseId.toString(16)}`);
    expect([await a.tryLock("billing"), await b.tryLock("billing")]).toEqual([undefined, undefined]);
    await expect(b.lock("billing", { timeoutMs: 100 })).rejects.toThrow("context deadline exceeded");
    const order: [string, number][] = [];
    const turns = [];
    for (const [name, session, keys] of [
      ["c", c, 2],
      ["b", b, 3],
      ["a", a, 3],
    ] as const) {
      turns.push(session.lock("billing").then((lock) => (order.push([name, lock.token]), lock.close())));
      await waitFor("the key of the waiter", async () => (await queue.count()) === keys);
    }
    expect([order, (await etcd.txn({ if: [first.held], then: [ledger.op.put("total", "7")] })).succeeded]).toEqual([
      [],
      true,
    ]);
    await first.close();
    await Promise.all(turns);
    expect(order.map(([name]) => name)).toEqual(["c", "b", "a"]);
    expect(order.every(([, token], at) => token > (order[at - 1]?.[1] ?? first.token))).toBe(true);
    const again = await a.tryLock("billing");
    expect([again?.key, first.signal.aborted, (await etcd.txn({ if: [first.held] })).succeeded]).toEqual([
      first.key,
      true,
      false,
    ]);
    await again?.close();
  });

  test("the holder of a lock and its waiters notice at once that their lease was revoked", async () => {
    const session = await other().session({ ttlSeconds: 600 });
    const lock = await session.lock("revoked");
    const waiter = errorOf(session.lock("revoked"));
    await etcd.client.leaseRevoke(session.leaseId);
    expect(await whenAborted(lock.signal)).toBeInstanceOf(SessionLostError);
    expect([await whenAborted(session.signal), await waiter]).toEqual([
      expect.any(SessionLostError),
      expect.any(SessionLostError),
    ]);
  });

  test("a session whose lease was revoked takes no lock", async () => {
    const session = await other().session({ ttlSeconds: 600 });
    await pause(100);
    await etcd.client.leaseRevoke(session.leaseId);
    await expect(session.lock("late")).rejects.toBeInstanceOf(SessionLostError);
  });

  test("lead runs in one process at a time, campaigns again after a loss, and returns the result of its work", async () => {
    const log: string[] = [];
    const stop = new AbortController();
    const leading = other().lead(
      "scheduler",
      async ({ signal, session }) => {
        log.push("a starts");
        if (log.length === 1) await etcd.client.leaseRevoke(session.leaseId);
        await whenAborted(signal);
        await pause(100);
        log.push("a stops");
      },
      { value: "a", signal: stop.signal, onError: (error) => log.push(error.name) },
    );
    await waitFor("the second term", () => log.length === 4);
    const next = other().lead("scheduler", () => log.push("b runs") && "done", { value: "b" });
    expect((await etcd.leader("scheduler"))?.value).toBe("a");
    stop.abort();
    expect([await leading, await next]).toEqual([undefined, "done"]);
    expect(log).toEqual(["a starts", "a stops", "SessionLostError", "a starts", "a stops", "b runs"]);
    await expect(etcd.lead("scheduler", () => Promise.reject(new RangeError("broken")))).rejects.toThrow("broken");
    expect(await etcd.leader("scheduler")).toBeUndefined();
  });

  test("services have Go's format, and end with their session or their registration", async () => {
    const instances = etcd.services.follow("api");
    expect(await take(instances)).toEqual([[]]);
    const old = await other().session();
    const next = await other().session();
    const first = await old.register("api", { address: "10.0.0.7:8080" });
    expect(await take(instances)).toEqual([[{ id: "10.0.0.7:8080", address: "10.0.0.7:8080" }]]);
    expect((await etcd.keyspace("").get("api/10.0.0.7:8080"))?.value).toBe(
      '{"Op":0,"Addr":"10.0.0.7:8080","Metadata":null}',
    );
    const second = await next.register("api", { address: "10.0.0.7:8080", metadata: { zone: "a" } });
    await first.close();
    expect(await etcd.services.list("api")).toMatchObject([{ metadata: { zone: "a" } }]);
    await second.close();
    await old.register("api", { address: "10.0.0.8:8080" });
    await old.close();
    expect(await etcd.services.list("api")).toEqual([]);
    await instances.return();
  });

  test("a saved snapshot is private, has the last write, and leaves no other file", async () => {
    const dir = scope.dir("backup");
    const path = join(dir, "backup.db");
    const { revision } = await etcd.keyspace("").put("saved", "");
    const { bytes: size } = await etcd.maintenance.saveSnapshot(path);
    await expect(etcd.maintenance.saveSnapshot(path, { signal: AbortSignal.abort() })).rejects.toBeInstanceOf(
      AbortError,
    );
    for (const wrong of [dir, join(dir, "missing/backup.db")])
      await expect(etcd.maintenance.saveSnapshot(wrong)).rejects.toBeInstanceOf(InputError);
    expect([readdirSync(dir), statSync(path).size, statSync(path).mode & 0o077]).toEqual([["backup.db"], size, 0]);
    const { stdout } = await runProgram(ownBinary("quorateutl"), ["snapshot", "status", path, "-w", "json"]);
    expect(JSON.parse(stdout).revision).toBe(revision);
  });

  test("a snapshot that arrives faster than it is written is saved each time", async () => {
    const large = etcd.keyspace("large/");
    for (let at = 0; at < 3; at++) await large.put(`${at}`, "x".repeat(700_000));
    const path = join(scope.dir("large"), "backup.db");
    for (let round = 0; round < 5; round++)
      expect((await etcd.maintenance.saveSnapshot(path, { timeoutMs: 10_000 })).bytes).toBeGreaterThan(2e6);
    await large.deleteAll();
  });

  test("closing a registration leaves a newer one of the same address", async () => {
    const session = await other().session();
    const register = (metadata: number) => session.register("twice", { address: "a:1", metadata });
    const first = await register(1);
    const second = await register(2);
    await first.close();
    expect(await etcd.services.list("twice")).toMatchObject([{ metadata: 2 }]);
    await second.close();
    expect(await etcd.services.list("twice")).toEqual([]);
  });

  test("a follower tells apart keys that are not UTF-8", async () => {
    const keys = [Buffer.from("é/a\ufffd"), ...[0xfe, 0xff].map((byte) => Buffer.of(...Buffer.from("é/a"), byte))];
    for (const key of keys) await etcd.client.put({ key, value: Buffer.from("v") });
    const follower = other().keyspace("é/").follow();
    await follower.ready;
    expect([...follower.current.keys()]).toEqual(["a\ufffd", "a\udcfe", "a\udcff"]);
    await etcd.client.deleteRange({ key: keys[1] as Buffer });
    await waitFor("the deletion", () => follower.current.size === 2);
    expect(follower.current.has("a\udcff")).toBe(true);
  });

  test("calls are traced with their method and key", async () => {
    const seen: unknown[] = [];
    const onEnd = (call: unknown): void => void seen.push(call);
    const { asyncEnd } = tracingChannel("quorate:call");
    asyncEnd.subscribe(onEnd);
    await etcd.keyspace("traced/").put("k", "v");
    asyncEnd.unsubscribe(onEnd);
    expect(seen).toMatchObject([{ method: "put", key: "traced/k" }]);
  });

  test("close ends the watches, campaigns and sessions of a client", async () => {
    const client = other();
    const keys = client.keyspace("closed/");
    await keys.put("k", "", { session: await client.session() });
    const watch = keys.watch({ key: "other" });
    const follower = keys.follow();
    const leading = client.lead("closed/e", ({ signal }) => whenAborted(signal));
    await waitFor("the election", () => etcd.leader("closed/e"));
    await Promise.all([watch.ready, follower.ready]);
    await client.close();
    expect([(await watch.next()).done, await leading, await etcd.keyspace("closed/").count()]).toEqual([
      true,
      undefined,
      0,
    ]);
    expect(await errorOf(keys.put("k", ""))).toMatchObject({ message: "the client is closed", outcome: "not-applied" });
  });

  test("members reports the status, and replaces the only member", async () => {
    const own = await ServerCluster.start(scope, { program, members: 1 });
    const client = clientOfTest({ endpoints: own.endpoints });
    expect(await client.members.status()).toMatchObject({ hasQuorum: true, members: [{ name: "m1", role: "voter" }] });
    const next = await own.join("m2");
    const plan = await client.members.plan([{ action: "add", member: "m2", peerUrls: [next.peerUrl] }]);
    expect(plan.after?.voters).toEqual(["m1", "m2"]);
    await client.keyspace("").put("kept", "yes");
    const replaced = client.members.replace("m1", { name: "m2", peerUrls: [next.peerUrl] }, { timeoutMs: 50_000 });
    await waitFor("the learner", async () => (await client.client.memberList(false)).members.length === 2);
    next.start();
    expect((await replaced).state).toBe("succeeded");
    expect(
      await ctlOk(["get", "kept", "--print-value-only"], {
        program: ownBinary("quoratectl"),
        endpoints: [next.clientUrl],
      }),
    ).toBe("yes\n");
    expect((await client.keyspace("").get("kept"))?.value).toBe("yes");
  });

  test("a user works within its rights, and logs in again when its token is gone", async () => {
    await addUsers(etcd.client);
    const client = clientOfTest({ endpoints: cluster.endpoints, user: app });
    const keys = client.keyspace("app/keys/");
    const follower = keys.follow();
    const session = await client.session();
    const lock = await session.lock("app/lock");
    await keys.put("a", "1");
    expect(await errorOf(client.keyspace("").put("b", ""))).toMatchObject({
      code: "permissionDenied",
      outcome: "not-applied",
    });
    await clientOfTest({ endpoints: cluster.endpoints, user: root }).client.auth.userChangePassword(
      app.name,
      app.password,
    );
    await keys.put("a", "2");
    await waitFor("the follower", () => follower.current.get("a")?.value === "2");
    expect([lock.signal.aborted, (await keys.get("a"))?.version]).toEqual([false, 2]);
    await lock.close();
    const wrong = clientOfTest({ endpoints: cluster.endpoints, user: { ...app, password: "wrong" } });
    await expect(wrong.keyspace("app/").follow().ready).rejects.toThrow("authentication failed");
  });
});
