import {
  decodeDeleteRangeResponse,
  decodeKeyValue,
  decodePutResponse,
  decodeRangeResponse,
  decodeTxnResponse,
  encodeDeleteRangeRequest,
  encodeLeaseGrantRequest,
  encodePutRequest,
  encodeRangeRequest,
  encodeTxnRequest,
  KVMethods,
  LeaseMethods,
  newDeleteRangeRequest,
  newPutRequest,
  newRangeRequest,
  newRequestOp,
  newTxnRequest,
  Status,
} from "@quorate/api";
import { toLeaseId, utf8Decode, utf8Encode as bytes } from "@quorate/base";
import { ServedMember } from "@quorate/server/testing";
import { expect, test } from "vitest";
import { KvProxy } from "../kv.ts";
import { contextFor } from "../testing/context.ts";
import { type ProxiedCall, keyOfPair, type MemberCall, ProxyWorld, type ProxyWorldOptions } from "../testing/world.ts";
import { Leasing } from "./leasing.ts";

test("a proxy with leasing refuses a transaction that deletes very many ranges, and does not send it", async () => {
  const leasing = new Leasing(contextFor({}), "leasing/");
  const range = { key: Buffer.from("a"), rangeEnd: Buffer.from("b") };
  const send = (): Promise<never> => Promise.reject(new Error("the transaction was sent"));
  const write = (count: number): Promise<unknown> =>
    leasing.write(
      newTxnRequest(),
      Array.from({ length: count }, () => range),
      send,
    );
  await expect(write(100)).rejects.toThrow("the transaction was sent");
  await expect(write(101)).rejects.toThrow("too many operations");
});

/** A proxy with the leasing prefix `L/` and the namespace `app/`, in front of a real member. */
class LeasingProxy extends ProxyWorld {
  readonly leasing = new Leasing(this.context, "L/");
  readonly served: ServedMember;
  /** Renewals tell that the lease has ended. */
  isLeaseLost = false;
  /** While this is set, the answers to transactions wait here. */
  late: (() => void)[] | undefined;
  /** While this is set, the events of watches wait here. */
  lateEvents: (() => void)[] | undefined;

  constructor(served: ServedMember, options: ProxyWorldOptions = {}) {
    super({ namespace: "app/", clock: served.clock, ...options });
    this.served = served;
    const { handlers } = this.members;
    for (const path of [KVMethods.range, KVMethods.txn, LeaseMethods.leaseRevoke])
      handlers[path] = (call) => this.pass(call);
    // The test decides when a lease ends.
    handlers[LeaseMethods.leaseGrant] = (call) => {
      const id = served.member.newLeaseId();
      served.begin(call.path, encodeLeaseGrantRequest({ id, ttl: 1000 }));
      call.answer({ id, ttl: 5 });
    };
    handlers[LeaseMethods.leaseKeepAlive] = (call) => call.answer({ ttl: this.isLeaseLost ? 0 : 5 });
    this.members.onStream = ({ raw }) => {
      const stream = served.stream(raw.path);
      stream.answers.push = (message) => {
        if (this.lateEvents === undefined) raw.write(message);
        else this.lateEvents.push(() => raw.write(message));
        return 0;
      };
      raw.onMessage((message) => stream.send(message));
      raw.onCancel(() => stream.cancel());
    };
    new KvProxy(this.context, { ordersSerializable: false, leasing: this.leasing }).register(this.routes);
  }

  pass(call: MemberCall): void {
    const passed = this.served.begin(call.path, call.message);
    const late = call.path === KVMethods.txn ? this.late : undefined;
    const finish = (answer: Uint8Array | Error): void => {
      const give = (): void =>
        answer instanceof Error ? call.fail(Status.unknown, answer.message) : call.answer(answer);
      if (late === undefined) give();
      else late.push(give);
    };
    if (passed.answer !== undefined) finish(passed.answer);
    else Object.defineProperty(passed, "answer", { get: () => undefined, set: finish });
  }

  async start(): Promise<this> {
    this.leasing.start();
    await this.clock.advance(10);
    return this;
  }

  /** Holds back the answers to transactions that `act` causes. Returns a function that delivers them. */
  async withLateAnswers<T>(act: () => T): Promise<[T, () => Promise<void>]> {
    const late: (() => void)[] = [];
    this.late = late;
    const result = act();
    await this.clock.advance(10);
    this.late = undefined;
    return [result, async () => (late.forEach((give) => give()), await this.clock.advance(10))];
  }

  async finish(call: ProxiedCall): Promise<Uint8Array> {
    await this.clock.until(() => call.answers.length > 0 || call.failure !== undefined, 100);
    await this.clock.advance(10);
    return call.answer;
  }

  beginRead(key: string, more = {}, metadata = {}): ProxiedCall {
    return this.begin(KVMethods.range, encodeRangeRequest({ key: bytes(key), ...more }), { metadata });
  }

  /** Returns the value, and where it came from. */
  async read(key: string, more = {}, metadata = {}): Promise<string> {
    const call = this.beginRead(key, more, metadata);
    const source = call.answers.length > 0 ? "memory" : "cluster";
    return `${valueIn(await this.finish(call))} from ${source}`;
  }

  beginPut(key: string, value: string, more = {}): ProxiedCall {
    return this.begin(KVMethods.put, encodePutRequest({ key: bytes(key), value: bytes(value), ...more }));
  }

  delete(key: string, end = ""): Promise<Uint8Array> {
    return this.finish(
      this.begin(KVMethods.deleteRange, encodeDeleteRangeRequest({ key: bytes(key), rangeEnd: bytes(end) })),
    );
  }

  /** The leasing keys in the cluster, with their values. */
  get leased(): string[] {
    const range = this.served.member.stateMachine.store.range({ key: bytes("app/L/"), rangeEnd: bytes("app/L0") });
    const pairs = (range.kind === "ok" ? range.rows : []).map((row) => decodeKeyValue(row));
    return pairs.map(({ key, value }) => `${utf8Decode(key).slice("app/L/".length)} ${utf8Decode(value)}`.trim());
  }

  /** Writes at the member, without the protocol. */
  async putDirectly(key: string, value: string, lease = 0n): Promise<void> {
    await this.served.call(
      KVMethods.put,
      encodePutRequest({ key: bytes(`app/${key}`), value: bytes(value), lease: lease as never }),
    );
  }

  get txnCount(): number {
    return this.members.callsOf(KVMethods.txn).length;
  }
}

function valueIn(answer: Uint8Array): string {
  const [pair] = decodeRangeResponse(answer).kvs;
  return pair === undefined ? "nothing" : utf8Decode(decodeKeyValue(pair).value);
}

const foreignLease = toLeaseId(7n);

/** Starts a proxy in front of a cluster in which `a`, `b` and `c` have the value 1. */
async function start(options?: ProxyWorldOptions): Promise<LeasingProxy> {
  const served = await ServedMember.start();
  await served.call(LeaseMethods.leaseGrant, encodeLeaseGrantRequest({ id: foreignLease, ttl: 1000 }));
  const proxy = new LeasingProxy(served, options);
  for (const key of "abc") await proxy.putDirectly(key, "1");
  return proxy.start();
}

test("a proxy with leasing answers the second read of a key from memory, in each form, and only to the same user", async () => {
  const proxy = await start();
  expect([await proxy.read("a"), await proxy.read("a"), proxy.leased]).toEqual([
    "1 from cluster",
    "1 from memory",
    ["a"],
  ]);
  expect(proxy.members.calls[0]?.request).toMatchObject({ ttl: 5 });
  const forms = [{}, { keysOnly: true }, { countOnly: true }].map((more) => {
    const { answer } = proxy.beginRead("a", more);
    const { header, kvs, count, more: hasMore } = decodeRangeResponse(answer);
    return [header?.revision, kvs.map(keyOfPair), valueIn(answer), count, hasMore];
  });
  expect(forms).toEqual([
    [5, ["a"], "1", 1, false],
    [5, ["a"], "", 1, false],
    [5, [], "nothing", 1, false],
  ]);
  expect(await proxy.read("a", {}, { token: "other" })).toBe("1 from cluster");
});

test("a proxy with leasing gives a value that one user has written to no other user from memory", async () => {
  const proxy = await start();
  const ann = { token: "ann" };
  const putAs = (metadata: object, value: string) =>
    proxy.finish(proxy.begin(KVMethods.put, encodePutRequest({ key: bytes("a"), value: bytes(value) }), { metadata }));
  await proxy.read("a", {}, ann);
  await putAs(ann, "own");
  expect(await proxy.read("a", {}, ann)).toBe("own from memory");
  await putAs({ token: "root" }, "secret");
  expect(await proxy.read("a", {}, ann)).toBe("secret from cluster");
});

test("a proxy with leasing forwards reads that the pair of a key cannot answer, and takes no key for them", async () => {
  const proxy = await start();
  await proxy.read("a");
  const names = [
    "revision",
    "sortOrder",
    "sortTarget",
    "minModRevision",
    "maxModRevision",
    "minCreateRevision",
    "maxCreateRevision",
  ];
  for (const more of [{ rangeEnd: bytes("z") }, ...names.map((name) => ({ [name]: 2 }))]) {
    for (const key of "ab") expect(await proxy.read(key, more)).toMatch(/from cluster$/);
  }
  await proxy.read("b", { serializable: true });
  await proxy.read("L/a");
  await expect(proxy.read("")).rejects.toThrow("key is not provided");
  expect([proxy.leased, proxy.txnCount]).toEqual([["a"], 1]);
});

test("a proxy with leasing takes no missing key, no key with a lease and none above 4,096 bytes, but later tries again", async () => {
  const proxy = await start();
  const fits = "k".repeat(4096);
  const long = "k".repeat(4097);
  await proxy.putDirectly("leased", "2", foreignLease);
  for (const key of [fits, long]) await proxy.putDirectly(key, "3");
  const { count, more } = decodeRangeResponse(await proxy.finish(proxy.beginRead("missing")));
  expect([count, more, await proxy.read("leased")]).toEqual([0, false, "2 from cluster"]);
  for (const key of [fits, long]) await proxy.read(key);
  expect(proxy.leased).toEqual([fits]);
  await proxy.putDirectly("missing", "4");
  await proxy.clock.advance(2000);
  expect([await proxy.read("missing"), await proxy.read("missing")]).toEqual(["4 from cluster", "4 from memory"]);
});

test("a proxy keeps a key that its own client writes, and answers from memory only after the write has ended", async () => {
  const proxy = await start();
  for (const key of "ab") await proxy.read(key);
  const [put, deliver] = await proxy.withLateAnswers(() => proxy.beginPut("a", "2", { prevKv: true }));
  expect([await proxy.read("a"), await proxy.read("b")]).toEqual(["2 from cluster", "1 from memory"]);
  await deliver();
  const { header, prevKv } = decodePutResponse(put.answer);
  expect([
    header?.revision,
    keyOfPair(prevKv),
    proxy.txnCount,
    proxy.members.callsOf(KVMethods.txn)[2]?.isRead,
  ]).toEqual([7, "a", 3, false]);
  expect(decodeRangeResponse(proxy.beginRead("a").answer).header?.revision).toBe(7);
  const success = ["b", "a"].map((key) => ({
    ...newRequestOp(),
    requestPut: { ...newPutRequest(), key: bytes(key), value: bytes(`${key}3`) },
  }));
  const response = decodeTxnResponse(await proxy.finish(proxy.begin(KVMethods.txn, encodeTxnRequest({ success }))));
  expect([response.succeeded, response.responses.length, response.header?.revision]).toEqual([true, 2, 8]);
  expect([await proxy.read("a"), await proxy.read("b"), proxy.leased]).toEqual([
    "a3 from memory",
    "b3 from memory",
    ["a", "b"],
  ]);
});

test("a proxy with leasing forwards a transaction without writes as it is", async () => {
  const proxy = await start();
  const success = [{ ...newRequestOp(), requestRange: { ...newRangeRequest(), key: bytes("a") } }];
  await proxy.finish(proxy.begin(KVMethods.txn, encodeTxnRequest({ success })));
  expect(proxy.members.last.request).toMatchObject({ success: [{ requestRange: { key: "app/a" } }] });
});

test.each([
  ["deletes it", (proxy: LeasingProxy) => proxy.delete("a"), "nothing", ["b", "c"]],
  ["deletes a range", (proxy: LeasingProxy) => proxy.delete("a", "c"), "nothing", ["c"]],
  ["deletes all further keys", (proxy: LeasingProxy) => proxy.delete("a", "\0"), "nothing", []],
  ["deletes the leasing keys too", (proxy: LeasingProxy) => proxy.delete("\0", "\0"), "nothing", []],
  [
    "gives it a lease",
    (proxy: LeasingProxy) => proxy.finish(proxy.beginPut("a", "2", { lease: foreignLease })),
    "2",
    ["b", "c"],
  ],
])("a proxy gives up a key at once when its client %s", async (_, write, value, leased) => {
  const proxy = await start();
  for (const key of "abc") await proxy.read(key);
  proxy.lateEvents = [];
  await write(proxy);
  expect([await proxy.read("a"), proxy.leased]).toEqual([`${value} from cluster`, leased]);
  expect(await proxy.read("c")).toBe(leased.length > 0 ? "1 from memory" : "nothing from cluster");
});

test.each([
  ["a put", (proxy: LeasingProxy) => proxy.finish(proxy.beginPut("a", "2")), "2", ["b"]],
  ["the deletion of a range", (proxy: LeasingProxy) => proxy.delete("a", "c"), "nothing", []],
  ["the deletion of the leasing keys", (proxy: LeasingProxy) => proxy.delete("L/", "L0"), "1", []],
  ["a put of one leasing key", (proxy: LeasingProxy) => proxy.finish(proxy.beginPut("L/x", "")), "1", ["x"]],
])(
  "%s through another proxy makes the owner forget the key first, and waits no longer than that",
  async (_, write, value, leased) => {
    const owner = await start();
    const writer = await new LeasingProxy(owner.served).start();
    for (const key of "ab") await owner.read(key);
    expect([await writer.read("a"), owner.leased]).toEqual(["1 from cluster", ["a", "b"]]);
    await write(writer);
    expect([await owner.read("a"), owner.leased]).toEqual([`${value} from cluster`, leased]);
    // The read, the refused write, the request to the owner, and the write.
    expect(writer.txnCount).toBe(4);
  },
);

test("a writer asks a silent owner once, looks again every 200 ms, and stops when its client gives up", async () => {
  const proxy = await start();
  await proxy.putDirectly("L/a", "", foreignLease);
  const put = proxy.beginPut("a", "2");
  await proxy.clock.advance(150);
  expect([proxy.leased, proxy.txnCount]).toEqual([["a REVOKE"], 2]);
  expect(proxy.served.member.stateMachine.leases.leaseOfKey(bytes("app/L/a"))).toBe(foreignLease);
  await proxy.clock.advance(350);
  expect([put.answers, proxy.leased, proxy.txnCount]).toEqual([[], ["a REVOKE"], 4]);
  put.cancel();
  await proxy.clock.advance(400);
  expect([put.failure?.status, proxy.txnCount]).toEqual([Status.canceled, 4]);
});

test("a writer deletes leasing keys without a lease, 50 in a transaction, because they have no owner", async () => {
  const proxy = await start();
  for (let i = 0; i < 100; i++)
    proxy.served.begin(KVMethods.put, encodePutRequest({ key: bytes(`app/L/a${i}`), value: bytes("REVOKE") }));
  await proxy.clock.advance(10);
  expect(decodeDeleteRangeResponse(await proxy.delete("a", "c"))).toMatchObject({
    deleted: 2,
    header: { revision: 107 },
  });
  const sizes = proxy.members.callsOf(KVMethods.txn).map(({ request }) => (request as { success: [] }).success.length);
  expect([proxy.leased, sizes]).toEqual([[], [2, 50, 50, 2]]);
});

test("a write through a proxy with leasing removes the answers for serializable reads, at its start and at its end", async () => {
  const proxy = await start();
  const read = (): Promise<string> => proxy.read("a", { serializable: true });
  await read();
  const [, deliver] = await proxy.withLateAnswers(() => proxy.beginPut("a", "2"));
  expect([await read(), await read()]).toEqual(["2 from cluster", "2 from memory"]);
  await deliver();
  expect(await read()).toBe("2 from cluster");
});

test("a proxy gives up a key whose write has an unknown outcome, and passes on the error", async () => {
  const proxy = await start();
  await proxy.read("a");
  proxy.lateEvents = [];
  const [put] = await proxy.withLateAnswers(() => proxy.beginPut("a", "2"));
  await proxy.fail(Status.unavailable, "etcdserver: request timed out");
  expect([put.failure?.message, await proxy.read("a"), proxy.leased]).toEqual([
    "etcdserver: request timed out",
    "2 from cluster",
    [],
  ]);
});

test("a proxy forwards a read whose transaction has lost its answer, and later deletes the leasing key that it left", async () => {
  const proxy = await start();
  const [read] = await proxy.withLateAnswers(() => proxy.beginRead("a"));
  await proxy.fail(Status.unavailable, "etcdserver: request timed out");
  expect([valueIn(await proxy.finish(read)), proxy.leased]).toEqual(["1", ["a"]]);
  await proxy.clock.advance(2000);
  expect([await proxy.read("a"), proxy.leased]).toEqual(["1 from cluster", []]);
});

test("a proxy does not keep a pair that its client has overwritten while the pair was on its way", async () => {
  const proxy = await start();
  await proxy.read("b");
  const [read, deliver] = await proxy.withLateAnswers(() => proxy.beginRead("a"));
  await proxy.finish(proxy.beginPut("a", "2"));
  await deliver();
  expect([valueIn(read.answer), await proxy.read("a"), proxy.leased]).toEqual(["1", "2 from cluster", ["b"]]);
  // The late answer has not lowered the revision of answers from memory.
  expect(decodeRangeResponse(proxy.beginRead("b").answer).header?.revision).toBe(7);
});

test("a proxy forgets a key whose leasing key is deleted, but not for a deletion before it took the key", async () => {
  const proxy = await start();
  const remove = (key: string) =>
    proxy.served.call(KVMethods.deleteRange, encodeDeleteRangeRequest({ key: bytes(`app/L/${key}`) }));
  await proxy.read("c");
  const late: (() => void)[] = (proxy.lateEvents = []);
  for (const key of "ab") await proxy.putDirectly(`L/${key}`, "", foreignLease);
  for (const key of "abc") await remove(key);
  await proxy.read("a");
  const [, deliver] = await proxy.withLateAnswers(() => proxy.beginRead("b"));
  for (const give of late) give();
  await proxy.clock.settle();
  await deliver();
  expect([await proxy.read("a"), await proxy.read("b"), await proxy.read("c")]).toEqual([
    "1 from memory",
    "1 from memory",
    "1 from cluster",
  ]);
});

test("an owner forgets a key as soon as it is asked for it, and its release spares a leasing key that is newer", async () => {
  const proxy = await start();
  await proxy.read("a");
  const releases: MemberCall[] = [];
  proxy.members.handlers[KVMethods.txn] = (call) => releases.push(call);
  await proxy.served.call(
    KVMethods.put,
    encodePutRequest({ key: bytes("app/L/a"), value: bytes("REVOKE"), ignoreLease: true }),
  );
  expect([await proxy.read("a"), releases.length]).toEqual(["1 from cluster", 1]);
  await proxy.served.call(KVMethods.deleteRange, encodeDeleteRangeRequest({ key: bytes("app/L/a") }));
  await proxy.putDirectly("L/a", "newer", foreignLease);
  proxy.pass(releases[0] as MemberCall);
  await proxy.clock.advance(10);
  expect(proxy.leased).toEqual(["a newer"]);
});

test("a proxy evicts its oldest keys when their memory budget is full, after a read and after a write, 50 in a transaction", async () => {
  const proxy = await start({ memory: { leasedKeys: 3200 } });
  const keys = Array.from({ length: 60 }, (_, i) => `k${i + 10}`);
  for (const key of keys) proxy.served.begin(KVMethods.put, encodePutRequest({ key: bytes(`app/${key}`) }));
  await proxy.putDirectly("large", "v".repeat(2970));
  for (const key of keys) proxy.beginRead(key);
  await proxy.clock.advance(10);
  expect(proxy.leased).toEqual(keys);
  await proxy.read("large");
  const sizes = proxy.members
    .callsOf(KVMethods.txn)
    .slice(61)
    .map(({ request }) => (request as { success: [] }).success.length);
  expect([proxy.leased, sizes]).toEqual([["large"], [50, 10]]);
  await proxy.finish(proxy.beginPut("large", "v".repeat(3100)));
  expect(proxy.leased).toEqual([]);
});

test("a proxy that loses its lease forgets all keys, revokes the lease, warns, and starts again with a new one", async () => {
  const proxy = await start();
  for (const value of ["1", "2"]) {
    expect([await proxy.read("a"), await proxy.read("a")]).toEqual([`${value} from cluster`, `${value} from memory`]);
    proxy.isLeaseLost = true;
    await proxy.clock.runUntil(() => proxy.logged.length > 0, "the proxy warns");
    proxy.isLeaseLost = false;
    expect(proxy.logged.splice(0)).toMatchObject([
      { level: "warn", message: expect.stringContaining("no lease"), error: expect.any(String) },
    ]);
    expect([await proxy.read("b"), proxy.leased]).toEqual(["1 from cluster", []]);
    await proxy.putDirectly("a", "2");
    await proxy.clock.advance(1100);
  }
});

test("a proxy that closes after it has lost its lease takes no new one", async () => {
  const proxy = await start();
  proxy.isLeaseLost = true;
  await proxy.clock.runUntil(() => proxy.logged.length > 0, "the proxy warns");
  await proxy.leasing.close();
  await proxy.clock.advance(3000);
  expect(proxy.members.callsOf(LeaseMethods.leaseGrant)).toHaveLength(1);
});

test("a proxy answers nothing from memory once its lease may have ended, even before a renewal has failed", async () => {
  const proxy = await start();
  await proxy.read("a");
  proxy.members.handlers[LeaseMethods.leaseKeepAlive] = () => undefined;
  await proxy.clock.advance(5000);
  expect([await proxy.read("a"), await proxy.read("b"), proxy.leased]).toEqual([
    "1 from cluster",
    "1 from cluster",
    ["a"],
  ]);
});

test("a proxy whose watch of the leasing keys fails stops renewing that lease", async () => {
  const proxy = await start();
  await proxy.read("a");
  proxy.members.streams[0]?.raw.fail(Status.permissionDenied, "etcdserver: permission denied");
  proxy.members.handlers[LeaseMethods.leaseGrant] = () => undefined;
  await proxy.clock.advance(2000);
  expect([proxy.leased, proxy.members.callsOf(LeaseMethods.leaseKeepAlive).length]).toEqual([[], 1]);
});

test("a proxy that closes gives up all keys, without a warning and without a new lease", async () => {
  const proxy = await start();
  await proxy.read("a");
  await proxy.clock.finish(proxy.leasing.close());
  await proxy.clock.advance(1100);
  expect([await proxy.read("a"), proxy.leased, proxy.logged]).toEqual(["1 from cluster", [], []]);
  expect(proxy.members.callsOf(LeaseMethods.leaseGrant)).toHaveLength(1);
});

test("a proxy watches the leasing keys from the revision after its first read", async () => {
  const proxy = new LeasingProxy((await start()).served);
  proxy.members.onStream = () => undefined;
  await proxy.start();
  expect(proxy.members.callsOf(KVMethods.range)).toMatchObject([{ request: { key: "app/L/", countOnly: true } }]);
  expect(proxy.members.streams[0]?.requests).toMatchObject([
    { createRequest: { key: "app/L/", rangeEnd: "app/L0", startRevision: 5 } },
  ]);
});

test("a proxy gives up the keys of a range that a transaction may delete, because their leasing keys go in any case", async () => {
  const proxy = await start();
  await proxy.read("a");
  proxy.lateEvents = [];
  const requestDeleteRange = { ...newDeleteRangeRequest(), key: bytes("a"), rangeEnd: bytes("c") };
  await proxy.finish(
    proxy.begin(KVMethods.txn, encodeTxnRequest({ failure: [{ ...newRequestOp(), requestDeleteRange }] })),
  );
  expect([await proxy.read("a"), proxy.leased]).toEqual(["1 from cluster", []]);
});
