/** Watches, followers and services of the typed client, against a real member. */
import { decodeWatchRequest, Status } from "@quorate/api";
import { describe, expect, test } from "vitest";
import { z } from "zod";
import { withMember } from "../testing/test-members.ts";
import { collect, hang, listenersOf, lost, refusal, type TestNetwork, track } from "../testing/test-network.ts";
import { CompactedError } from "../watch/watch-stream.ts";
import { json } from "./codecs.ts";
import { InvalidValueError, RestoredError } from "./errors.ts";
import type { Etcd } from "./etcd.ts";
import type { Follower } from "./follow.ts";
import type { Changes } from "./watch.ts";

/** Writes one revision for each word. `a=1,-b` puts `a` and deletes `b`. `compact` compacts all history. */
async function write(etcd: Etcd, history: string) {
  const { op } = etcd.keyspace("");
  let revision = 0;
  for (const word of history.split(" ").filter(Boolean)) {
    const then = word
      .split(",")
      .map((one) => (one.startsWith("-") ? op.delete(one.slice(1)) : op.put(...(one.split("=") as [string, string]))));
    if (word === "compact") await etcd.maintenance.compact(revision);
    else ({ revision } = await etcd.txn({ then }));
  }
}

/** Shows a step in the form of `write`, after its revision. A previous value follows in parentheses. */
function shown({ revision, changes }: Changes<unknown>) {
  const texts = changes.map((one) => {
    const change = one.type === "put" ? `${one.key}=${String(one.value)}` : `-${one.key}`;
    return "previous" in one ? `${change}(${String(one.previous?.value)})` : change;
  });
  return `${revision}:${texts.join()}`;
}

const valuesOf = ({ current }: Follower<unknown>) =>
  Object.fromEntries([...current].map(([key, { value }]) => [key, value]));
const watchRequests = (net: TestNetwork) =>
  net.streams.flatMap(({ requests }) => requests.map((one) => decodeWatchRequest(one)));

describe("watch", () => {
  test(
    "a watch yields each revision of its keys once, as one step",
    withMember(async ({ etcd, net }) => {
      await write(etcd, "k/a=0");
      const keys = etcd.keyspace("k/");
      const loops = [{}, { key: "b" }, { prefix: "b" }, { previous: true }].map((options) =>
        collect(keys.watch(options)),
      );
      await write(etcd, "k/a=1 other=1 k/b=2,k/bb=3,-k/a");
      loops.push(collect(keys.watch({ from: 2 })));
      await net.sleep(200);
      expect(loops.map(({ items }) => items.map(shown).join(" "))).toEqual([
        "3:a=1 5:b=2,bb=3,-a",
        "5:b=2",
        "5:b=2,bb=3",
        "3:a=1(0) 5:b=2,bb=3,-a(1)",
        "2:a=0 3:a=1 5:b=2,bb=3,-a",
      ]);
      expect(net.callsOf("KV/Range")).toEqual([]);
    }),
  );

  test(
    "a change has the fields of its entry, with a lease only if the key has one",
    withMember(async ({ etcd }) => {
      const keys = etcd.keyspace("k/");
      const watch = keys.watch();
      for (const options of [{}, { ttlSeconds: 60 }]) {
        await keys.put("a", "1", options);
        expect((await watch.next()).value.changes).toStrictEqual([{ type: "put", ...(await keys.get("a")) }]);
      }
    }),
  );

  test(
    "a watch throws at an invalid value, or skips it with onInvalid, also with an asynchronous schema",
    withMember(async ({ etcd, net }) => {
      const keys = etcd.keyspace("k/", json(z.number().refine(async (value) => value > 0)));
      const invalid: unknown[] = [];
      const strict = collect(keys.watch());
      const lenient = collect(keys.watch({ previous: true, onInvalid: ({ revision }) => invalid.push(revision) }));
      await write(etcd, "k/a=1 k/a=0 k/a=2,k/b=x");
      await net.sleep(10);
      expect([strict.items.map(shown), lenient.items.map(shown), invalid]).toEqual([
        ["2:a=1"],
        ["2:a=1", "4:a=2"],
        [3, 4],
      ]);
      expect(strict.end.error).toBeInstanceOf(InvalidValueError);
      expect(watchRequests(net).filter(({ cancelRequest }) => cancelRequest)).toHaveLength(1);
    }),
  );

  test(
    "a write waits until an earlier watch has begun, and that wait counts for its timeout",
    withMember(async ({ etcd, net }) => {
      const keys = etcd.keyspace("k/");
      net.onStream = () => (net.nowMs < startMs + 300 ? refusal("noLeader") : undefined);
      const startMs = net.nowMs;
      keys.watch({ from: 1 });
      await keys.put("free", "");
      expect(net.nowMs).toBe(startMs);
      const watch = keys.watch();
      expect(await net.failure(keys.put("late", "", { timeoutMs: 100 }))).toMatchObject({
        error: { status: Status.deadlineExceeded, outcome: "not-applied" },
        afterMs: 100,
      });
      await keys.put("a", "1", { timeoutMs: 2000 });
      const { atMs = 0, timeoutMs = 0 } = net.callsOf("KV/Put").at(-1) ?? {};
      expect(atMs + timeoutMs).toBeCloseTo(startMs + 2100);
      expect(shown((await watch.next()).value)).toBe("3:a=1");
    }),
  );

  test(
    "a watch that no member accepts fails at its timeout, and a running watch has no timeout",
    withMember(async ({ etcd, net }) => {
      const keys = etcd.keyspace("k/");
      net.onStream = () => refusal("noLeader");
      const watch = keys.watch({ timeoutMs: 500 });
      const error = {
        status: Status.deadlineExceeded,
        explanation: expect.stringContaining("watch at http://m1:2379"),
      };
      expect(await net.failure(watch.ready)).toMatchObject({ error, afterMs: 500 });
      await expect(watch.next()).rejects.toMatchObject(error);
      net.onStream = undefined;
      const loop = collect(keys.watch({ timeoutMs: 500 }));
      await net.sleep(1000);
      await write(etcd, "k/a=1");
      await net.sleep(10);
      expect(loop.items.map(shown)).toEqual(["2:a=1"]);
    }),
  );

  test.each(["close", "dispose", "return", "client", "signal"] as const)(
    "%s ends a waiting watch, and releases its stream, timer and listeners",
    withMember(async ({ etcd, net }, how) => {
      const controller = new AbortController();
      const watch = etcd.keyspace("k/").watch({ signal: controller.signal });
      const next = track(watch.next());
      await net.sleep(1000);
      if (how === "return") expect(await watch.return?.()).toEqual({ done: true, value: undefined });
      else if (how === "signal") controller.abort();
      else await (how === "dispose" ? watch[Symbol.asyncDispose]() : (how === "close" ? watch : etcd).close());
      // After an answer, the client no longer looks whether the member is silent.
      if (how !== "client") await etcd.keyspace("k/").count();
      await net.sleep(500);
      expect(next).toMatchObject(how === "signal" ? { error: { name: "AbortError" } } : { value: { done: true } });
      expect([net.openStreams, net.time.timers.size, listenersOf(controller.signal)]).toEqual([[], 0, 0]);
    }),
  );

  test(
    "an aborted watch yields no more of the revisions that it has received together",
    withMember(async ({ etcd }) => {
      await write(etcd, "k/a=1 k/a=2");
      const controller = new AbortController();
      const watch = etcd.keyspace("k/").watch({ from: 2, signal: controller.signal });
      await watch.next();
      controller.abort();
      await expect(watch.next()).rejects.toMatchObject({ name: "AbortError" });
    }),
  );

  test(
    "a watch that is closed while it checks the timeline ends without an error",
    withMember(async ({ etcd, net }) => {
      net.on("KV/Range", hang);
      const watches = [1, 2].map(() => etcd.keyspace("k/").watch({ from: 9 }));
      const nexts = watches.map((watch) => track(watch.next()));
      await net.sleep(10);
      await watches[0]?.close();
      await etcd.close();
      await net.sleep(1);
      expect(nexts).toMatchObject([{ value: { done: true } }, { value: { done: true } }]);
      expect(() => etcd.keyspace("k/").watch()).toThrow("the client is closed");
      expect(() => etcd.keyspace("k/").follow()).toThrow("the client is closed");
    }),
  );

  test(
    "a quiet watch survives a compaction and an outage, because it asks for progress every five seconds",
    withMember(async ({ etcd, net }) => {
      const keys = etcd.keyspace("k/");
      await keys.watch().close();
      const loop = collect(keys.watch());
      const other = keys.watch();
      await write(etcd, "x=1 x=2 x=3 compact");
      await other.close();
      await net.sleep(5100);
      expect(watchRequests(net).filter(({ progressRequest }) => progressRequest)).toHaveLength(1);
      net.stop("m1");
      net.start("m1");
      net.on("KV/Range", refusal("timeout"), 1);
      await write(etcd, "k/a=1");
      await net.sleep(500);
      expect([loop.items.map(shown), loop.end.state]).toEqual([["5:a=1"], "pending"]);
    }),
  );

  test(
    "a watch can start at the next revision, but not after it or before a compaction",
    withMember(async ({ etcd }) => {
      await write(etcd, "k/a=1 k/a=2 compact");
      const keys = etcd.keyspace("k/");
      await keys.watch({ from: 4 }).ready;
      await expect(keys.watch({ from: 2 }).next()).rejects.toBeInstanceOf(CompactedError);
      await expect(keys.watch({ from: 5 }).ready).rejects.toMatchObject({
        name: "RestoredError",
        revision: 3,
        message: expect.stringContaining("at revision 3, and lacks the history up to revision 4"),
      });
    }),
  );

  test(
    "a watch fails if it may not read the keys that it must compare after an outage",
    withMember(async ({ etcd, net }) => {
      const loop = collect(etcd.keyspace("k/").watch());
      await write(etcd, "k/a=1");
      await net.sleep(10);
      net.on("KV/Range", (call) => call.forward(), 1);
      net.on("KV/Range", refusal("permissionDenied"));
      net.stop("m1");
      net.start("m1");
      await net.sleep(200);
      expect([loop.end.error, net.openStreams]).toMatchObject([{ code: "permissionDenied" }, []]);
    }),
  );

  // The watch begins after the first revision of the old timeline.
  test.each([
    ["x=0 k/a=1", "x=0 k/a=1", "continues"],
    ["k/old=1", "k/old=1", "continues"],
    ["x=0 k/c=1 k/b=1,k/a=1", "x=0 k/c=1 k/b=1,k/a=1", "continues"],
    ["k/a=1 -k/a,k/b=1", "k/a=1 -k/a,k/b=1", "continues"],
    ["x=0 k/a=1", "x=0 k/a=2 x=1 compact", "continues"],
    ["x=0 k/a=1", "x=0", "throws"],
    ["x=0 k/a=1", "x=0 k/a=2", "throws"],
    ["x=0 k/a=1", "x=0 k/b=1", "throws"],
    ["x=0 k/a=1", "x=0 k/a=1,k/b=1", "throws"],
    ["x=0 k/a=1,k/b=1", "x=0 k/a=1,k/b=2", "throws"],
    ["x=0 k/a=1", "k/a=1 x=0 x=1", "throws"],
    ["x=0 k/a=1 x=1 progress", "x=0 x=1 k/a=1", "throws"],
    ["k/a=1 -k/a", "k/a=1 x=0", "throws"],
    ["k/a=1 -k/a,k/b=1", "k/a=1 k/b=1", "throws"],
    ["x=0 x=1 progress", "x=0 k/a=1", "throws"],
    ["x=0 k/a=1", "x=0 k/a=1 elsewhere", "throws"],
  ])(
    "after the timeline %j is replaced by %j, a watch %s",
    withMember(async (members, old, restored, verdict) => {
      const { etcd, net } = members;
      const [first = "", ...rest] = old.replace(" progress", "").split(" ");
      await write(etcd, first);
      const watch = etcd.keyspace("k/").watch();
      await write(etcd, rest.join(" "));
      const loop = collect(watch);
      await net.sleep(10);
      if (old.endsWith("progress")) etcd.client.requestProgress();
      await net.sleep(10);
      const options = restored.endsWith("elsewhere") ? { initialClusterToken: "other" } : {};
      await members.restore((other) => write(other, restored.replace("elsewhere", "")), options);
      await net.sleep(500);
      if (verdict === "throws") return expect(loop.end.error).toBeInstanceOf(RestoredError);
      await write(etcd, "k/next=1");
      await net.sleep(200);
      expect([loop.end, loop.items.at(-1)?.changes[0]?.key]).toEqual([{ state: "pending" }, "next"]);
    }),
  );
});

describe("follow", () => {
  test(
    "a follower keeps a map current, and its loops yield all entries and then the differences",
    withMember(async ({ etcd, net }) => {
      await write(etcd, "k/pa=1,k/pb=1,k/other=1");
      const copy = etcd.keyspace("k/").follow({ prefix: "p" });
      const quick = collect(copy);
      const slow = copy[Symbol.asyncIterator]();
      await copy.ready;
      expect([valuesOf(copy), copy.revision]).toEqual([{ pa: "1", pb: "1" }, 2]);
      await slow.next();
      for (const step of ["k/pa=2", "k/pa=3,-k/pb", "k/pc=1", "-k/pc", "k/other=2"]) {
        await net.sleep(10);
        await write(etcd, step);
      }
      expect(quick.items.map(shown)).toEqual(["2:pa=1,pb=1", "3:pa=2(1)", "4:pa=3(2),-pb(1)", "5:pc=1", "6:-pc(1)"]);
      expect(shown((await slow.next()).value ?? expect.unreachable())).toBe("6:pa=3(1),-pb(1)");
      expect([valuesOf(copy), copy.revision, net.streams.length]).toEqual([{ pa: "3" }, 6, 1]);
    }),
  );

  test(
    "a follower reports each invalid value once, and keeps the last valid entry",
    withMember(async ({ etcd, net }) => {
      await write(etcd, "k/a=1,k/b=x,k/c=x");
      const errors: string[] = [];
      const copy = etcd
        .keyspace("k/", json())
        .follow({ onError: (error) => errors.push(`${(error as InvalidValueError).key}`) });
      await net.sleep(10);
      await write(etcd, "k/a=x");
      await net.sleep(10);
      expect([valuesOf(copy), [...copy.invalid.keys()]]).toEqual([{ a: 1 }, ["b", "c", "a"]]);
      net.stop("m1");
      net.start("m1");
      await net.sleep(500);
      expect(net.streams).toHaveLength(2);
      net.onStream = () => refusal("noLeader");
      net.openStreams[0]?.server.fail(lost.status, lost.message);
      await net.sleep(10);
      await write(etcd, "k/b=2 -k/c k/d=x compact");
      net.onStream = undefined;
      await net.sleep(1000);
      expect([valuesOf(copy), [...copy.invalid.keys()], errors]).toEqual([
        { a: 1, b: 2 },
        ["a", "d"],
        ["k/b", "k/c", "k/a", "k/d"],
      ]);
    }),
  );

  test(
    "problems of a follower are warnings of the process without onError, or if it throws",
    withMember(async ({ etcd, net }) => {
      await write(etcd, "k/a=x");
      const keys = etcd.keyspace("k/", json());
      await keys.follow().ready;
      await keys.follow({ onError: () => Promise.reject(7) }).ready;
      await net.sleep(1);
      expect(net.time.warnings.splice(0)).toEqual([expect.any(InvalidValueError), "7"]);
    }),
  );

  test.each([
    ["k/a=1 k/b=1 k/c=1", "k/a=1 k/d=1", "3:-b(1),-c(1),d=1"],
    ["k/a=1 k/b=1", "k/a=1 k/b=2", "3:b=2(1)"],
    ["k/a=1 k/b=1", "x=1 k/b=1", "3:-a(1)"],
    ["x=1 k/a=1,k/b=1", "x=1 k/a=1,k/b=2", "3:b=2(1)"],
    ["x=1", "k/a=1", "2:a=1"],
    ["k/c=1 k/a=1,k/b=1", "k/c=1 k/a=1,k/b=1", undefined],
  ])(
    "after the timeline %j is replaced by %j, a follower yields %s",
    withMember(async (members, old, restored, step) => {
      await write(members.etcd, old);
      const loop = collect(members.etcd.keyspace("k/").follow());
      await members.net.sleep(10);
      await members.restore((other) => write(other, restored));
      await members.net.sleep(1000);
      expect(loop.items.slice(1).map(shown)).toEqual(step === undefined ? [] : [step]);
      const creates = members.net.streams.at(-1)?.requests.filter((one) => decodeWatchRequest(one).createRequest);
      expect([creates?.length, members.net.nowMs - (members.net.streams.at(-1)?.atMs ?? 0) > 500]).toEqual([1, true]);
    }),
  );

  test(
    "a follower notices a restore between its list and the start of its watch",
    withMember(async (members) => {
      const { etcd, net } = members;
      await write(etcd, "k/a=1");
      net.onStream = () => refusal("noLeader");
      const copy = etcd.keyspace("k/").follow();
      await net.sleep(6000);
      await members.restore((other) => write(other, "k/a=2"));
      net.onStream = undefined;
      await net.sleep(1000);
      expect(valuesOf(copy)).toEqual({ a: "2" });
    }),
  );

  test(
    "a follower lists again if a compaction interrupts its first list",
    withMember(async ({ etcd, net }) => {
      await write(etcd, "k/a=1");
      net.on("KV/Range", refusal("compacted"), 1);
      const copy = etcd.keyspace("k/").follow();
      await copy.ready;
      expect(valuesOf(copy)).toEqual({ a: "1" });
    }),
  );

  test(
    "a follower reports a refusal once while it lasts, pauses longer each time, and goes on after it",
    withMember(async ({ etcd, net }) => {
      net.time.random = () => 0;
      const errors: unknown[] = [];
      const copy = etcd.keyspace("k/").follow({ timeoutMs: 10, onError: (error) => errors.push(error) });
      const denied = refusal("permissionDenied");
      for (const value of ["1", "2"]) {
        await net.sleep(10);
        net.on("KV/Range", denied, 6);
        net.on("KV/Range", hang, 1);
        const before = net.callsOf("KV/Range").length;
        const startMs = net.nowMs;
        net.openStreams[0]?.server.fail(denied.status, denied.message);
        await net.sleep(7200);
        const listsMs = net
          .callsOf("KV/Range")
          .slice(before, before + 8)
          .map(({ atMs }) => atMs - startMs);
        expect(listsMs).toEqual([50, 150, 350, 750, 1550, 3150, 5150, 7160]);
        await write(etcd, `k/a=${value}`);
        await net.sleep(10);
        expect([valuesOf(copy), errors.length]).toEqual([{ a: value }, Number(value)]);
      }
    }),
  );

  test(
    "a follower that starts before its cluster reports that once, and then fills",
    withMember(async ({ etcd, net }) => {
      await write(etcd, "k/a=1");
      net.stop("m1");
      const errors: Error[] = [];
      const onError = (error: Error) => errors.push(error);
      const copy = etcd.keyspace("k/").follow({ onError });
      const early = copy.ready;
      await net.sleep(30_000);
      expect([errors.length, copy.isStale]).toEqual([1, true]);
      await expect(early).rejects.toThrow("context deadline exceeded");
      net.start("m1");
      await copy.ready;
      await net.sleep(5000);
      expect([[...copy.current.keys()], copy.isStale]).toEqual([["a"], false]);
    }),
  );

  test(
    "a follower whose first list is refused reports that and ends, and its loop throws the error",
    withMember(async ({ etcd, net }) => {
      net.on("KV/Range", refusal("permissionDenied"), 1);
      const { signal } = new AbortController();
      const errors: Error[] = [];
      const copy = etcd.keyspace("k/").follow({ signal, onError: (error) => errors.push(error) });
      await net.sleep(500);
      expect(errors).toMatchObject([{ code: "permissionDenied" }]);
      await expect(copy.ready).rejects.toMatchObject({ code: "permissionDenied" });
      await expect(copy[Symbol.asyncIterator]().next()).rejects.toMatchObject({ code: "permissionDenied" });
      expect([net.streams, listenersOf(signal)]).toEqual([[], 0]);
    }),
  );

  test.each(["close", "dispose", "client", "signal", "early close"] as const)(
    "%s ends a follower and its loops",
    withMember(async ({ etcd, net }, how) => {
      const controller = new AbortController();
      const copy = etcd.keyspace("k/").follow({ signal: controller.signal });
      const loop = collect(copy);
      if (how !== "early close") await net.sleep(10);
      if (how === "signal") controller.abort();
      else await (how === "dispose" ? copy[Symbol.asyncDispose]() : (how === "client" ? etcd : copy).close());
      await write(net.etcd(), "k/a=1");
      await net.sleep(10);
      expect(loop.end).toMatchObject(how === "signal" ? { error: { name: "AbortError" } } : { state: "resolved" });
      expect(loop.items.map(shown)).toEqual(how === "early close" ? [] : ["1:"]);
      expect([copy.current.size, net.openStreams, listenersOf(controller.signal)]).toEqual([0, [], 0]);
    }),
  );
});

describe("services", () => {
  test(
    "a registration has Go's format, and the list of a service leaves out other values",
    withMember(async ({ etcd }) => {
      const session = await etcd.session();
      expect((await session.register("api", { address: "h:1" })).key).toBe("api/h:1");
      await session.register("api", { id: "two", address: "h:2", metadata: { zone: 1 } });
      await write(etcd, 'api/x=null api/y={} api/z={"Addr":"h:3"} apis/a={"Addr":"h:4"}');
      expect(await etcd.keyspace("").get("api/h:1")).toMatchObject({
        value: '{"Op":0,"Addr":"h:1","Metadata":null}',
        leaseId: session.leaseId,
      });
      expect(await etcd.services.list("api")).toStrictEqual([
        { id: "h:1", address: "h:1" },
        { id: "two", address: "h:2", metadata: { zone: 1 } },
        { id: "z", address: "h:3" },
      ]);
    }),
  );

  test(
    "services.follow yields the sorted instances after each change, and ends its watch with its loop",
    withMember(async ({ etcd, net }) => {
      const session = await etcd.session();
      const instances = etcd.services.follow("api");
      const next = async () => (await instances.next()).value?.map(({ id }) => id);
      expect(await next()).toEqual([]);
      const b = await session.register("api", { address: "b" });
      expect(await next()).toEqual(["b"]);
      for (const address of ["a", "c"]) await session.register("api", { address });
      await net.sleep(200);
      expect(await next()).toEqual(["a", "b", "c"]);
      await b[Symbol.asyncDispose]();
      expect(await next()).toEqual(["a", "c"]);
      await session.close();
      expect(await next()).toEqual([]);
      await instances.return();
      expect(net.openStreams).toEqual([]);
    }),
  );

  test(
    "closing a registration leaves the key of a newer one, also from another session",
    withMember(async ({ etcd }) => {
      const session = await etcd.session();
      const other = await etcd.session();
      const register = (owner = session) => owner.register("api", { address: "a" });
      const registrations = [await register(), await register(), await register(other)];
      const left = async () => (await etcd.services.list("api")).length;
      await registrations[1]?.close();
      expect(await left()).toBe(1);
      const newest = await register();
      await registrations[0]?.close();
      expect(await left()).toBe(1);
      await newest.close();
      expect(await left()).toBe(0);
    }),
  );

  test(
    "a registration and its end are repeated during an outage, and only a refusal fails them",
    withMember(async ({ net }) => {
      const etcd = net.etcd({ timeoutMs: 1000 });
      const session = await etcd.session();
      net.on("KV/Put", lost, 2);
      const [a, b, c] = await Promise.all(["a", "b", "c"].map((address) => session.register("api", { address })));
      const endOutage = net.on("KV/Txn", lost);
      const startMs = net.nowMs;
      await a?.close();
      expect(net.nowMs - startMs).toBeCloseTo(1000);
      endOutage();
      await net.sleep(2000);
      expect(await etcd.services.list("api")).toMatchObject([{ id: "b" }, { id: "c" }]);
      net.on("KV/Txn", refusal("permissionDenied"), 1);
      await expect(b?.close()).rejects.toMatchObject({ code: "permissionDenied" });
      net.on("KV/Put", lost);
      await expect(session.register("api", { address: "d" })).rejects.toMatchObject({
        status: Status.deadlineExceeded,
      });
      await session.close();
      await expect(c?.close()).resolves.toBeUndefined();
    }),
  );
});
