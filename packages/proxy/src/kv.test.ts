import {
  decodeDeleteRangeResponse,
  decodePutResponse,
  decodeRangeResponse,
  decodeTxnRequest,
  decodeTxnResponse,
  encodeCompactionRequest,
  encodeDeleteRangeRequest,
  encodeKeyValue,
  encodePutRequest,
  encodeRangeRequest,
  encodeRangeResponse,
  encodeTxnRequest,
  encodeTxnResponse,
  KVMethods,
  newCompare,
  newDeleteRangeRequest,
  newPutRequest,
  newRangeRequest,
  newRequestOp,
  newTxnRequest,
  Status,
} from "@quorate/api";
import { emptyBytes, MemoryPool, utf8Decode, utf8Encode as bytes } from "@quorate/base";
import { VirtualClock } from "@quorate/base/testing";
import type { FakeCall } from "@quorate/client/testing";
import { type GrpcResponseLimiter, type GrpcServer, Metadata, type ServerCall } from "@quorate/grpc";
import { describe, expect, test } from "vitest";
import { proxyRoutes } from "./context.ts";
import { respond } from "./forward.ts";
import { revisionOf } from "./kv-messages.ts";
import { KvProxy } from "./kv.ts";
import type { Leasing } from "./leasing/leasing.ts";
import { contextFor } from "./testing/context.ts";
import { headerAt, keyOfPair, pairOf, ProxyWorld, type ProxyWorldOptions } from "./testing/world.ts";

test.each([false, true])(
  "a member stops to read a range when the client of the proxy gives up (ordered serializable reads: %s)",
  async (serializable) => {
    let isCancelled = false;
    const unary = ({ onCancel }: FakeCall): undefined => {
      onCancel(() => {
        isCancelled = true;
      });
    };
    const range = { key: Buffer.from("a"), rangeEnd: Buffer.from("b"), serializable };
    let cancel = (): void => undefined;
    const call = {
      path: KVMethods.range,
      message: encodeRangeRequest(range),
      metadata: new Metadata(),
      onCancel: (listener: () => void) => {
        cancel = listener;
      },
      fail: () => undefined,
    };
    const server = {
      stream: () => undefined,
      unary: (path: string, handle: (call: ServerCall) => void) => {
        if (path === call.path) handle(call as unknown as ServerCall);
      },
    };
    const options = { ordersSerializable: serializable, leasing: undefined };
    new KvProxy(contextFor({ unary }), options).register(proxyRoutes(server as unknown as GrpcServer, contextFor({})));
    await new Promise((resolve) => setImmediate(resolve));
    cancel();
    expect(isCancelled).toBe(true);
  },
);

/** Returns the handler of a proxy for transactions, and the transactions that its member gets. */
function txnProxy(namespace: string, leasing?: Leasing) {
  const received: Uint8Array[] = [];
  const unary = ({ message }: FakeCall): undefined => {
    received.push(message);
  };
  let handle: (call: ServerCall) => void = () => undefined;
  const server = {
    stream: () => undefined,
    unary: (path: string, handler: typeof handle) => {
      if (path === KVMethods.txn) handle = handler;
    },
  };
  const clock = new VirtualClock();
  const context = contextFor({ unary }, { namespace, clock });
  new KvProxy(context, { ordersSerializable: false, leasing }).register(
    proxyRoutes(server as unknown as GrpcServer, contextFor({})),
  );
  const failures: string[] = [];
  const send = async (message: Uint8Array): Promise<void> => {
    const fail = (_code: number, text: string): void => void failures.push(text);
    handle({
      path: KVMethods.txn,
      peer: { address: "" },
      message,
      metadata: new Metadata(),
      onCancel: () => undefined,
      fail,
    } as unknown as ServerCall);
    await clock.advance(100);
  };
  return { received, failures, send };
}

const puts = (count: number): Uint8Array => {
  const requestPut = { ...newPutRequest(), key: Buffer.from("key") };
  return encodeTxnRequest({ success: Array.from({ length: count }, () => ({ ...newRequestOp(), requestPut })) });
};

test("a proxy forwards a large transaction without decoding it, because it can have very many operations", async () => {
  const { received, send } = txnProxy("");
  // Only the member finds out that these bytes are no transaction.
  await send(new Uint8Array(100_000).fill(255));
  expect(received.map(({ length }) => length)).toEqual([100_000]);
});

test("a proxy with a namespace changes the keys of a large transaction, and refuses a malformed one", async () => {
  const { received, failures, send } = txnProxy("app/");
  await send(puts(10_000));
  const keys = decodeTxnRequest(received[0] as Uint8Array).success.map(({ requestPut }) => requestPut?.key);
  expect([keys.length, new Set(keys.map((key = emptyBytes) => utf8Decode(key)))]).toEqual([
    10_000,
    new Set(["app/key"]),
  ]);
  await send(puts(10_000).subarray(0, -1));
  expect([received.length, failures]).toEqual([1, [expect.stringContaining("truncated")]]);
});

test("a proxy with leasing refuses a transaction with more than 2,000 operations", async () => {
  const written: number[] = [];
  const write = (_txn: unknown, writes: readonly unknown[]): Promise<never> => {
    written.push(writes.length);
    return Promise.reject(new Error("not sent"));
  };
  const { failures, send } = txnProxy("", { write } as unknown as Leasing);
  await send(puts(2000));
  await send(puts(2001));
  expect([written, failures]).toEqual([[2000], ["not sent", "etcdserver: too many operations in txn request"]]);
});

test("a long response counts as unread while a proxy with a namespace converts it", async () => {
  const pair = encodeKeyValue({ key: Buffer.from("app/key") });
  const kvs = Array.from({ length: 10_000 }, () => pair);
  const response = encodeRangeResponse({ kvs, count: kvs.length });
  const context = contextFor({ unary: () => undefined }, { namespace: "app/" });
  const memory = context.answers() as GrpcResponseLimiter;
  const counted: number[] = [];
  const convert = async (answer: Uint8Array): Promise<Uint8Array[]> => {
    await Promise.resolve();
    counted.push(memory.shares.bytes);
    return [answer];
  };
  const answered = new Promise<unknown>((resolve) => {
    respond(context, { respond: resolve } as unknown as ServerCall, response, convert);
  });
  expect(await answered).toEqual([response]);
  expect([counted, memory.shares.bytes]).toEqual([[response.length], 0]);
});

function kvWorld(options: ProxyWorldOptions = {}, ordersSerializable = false) {
  const world = new ProxyWorld(options);
  new KvProxy(world.context, { ordersSerializable, leasing: undefined }).register(world.routes);
  const read = (key: string, more = {}, metadata = {}) =>
    world.call(KVMethods.range, encodeRangeRequest({ key: bytes(key), serializable: true, ...more }), { metadata });
  /** Reads a key. Tells whether the proxy has answered without a member. Afterwards, the key is cached. */
  const isCached = async (key: string, more = {}, metadata = {}): Promise<boolean> => {
    if ((await read(key, more, metadata)).answers.length > 0) return true;
    await world.answer({ header: headerAt(5) });
    return false;
  };
  return { world, members: world.members, read, isCached };
}

const op = (one: object) => ({ ...newRequestOp(), ...one });
const putOp = (key: string, valueBytes = 0) =>
  op({ requestPut: { ...newPutRequest(), key: bytes(key), value: new Uint8Array(valueBytes) } });
const deleteOp = (key: string, end = "") =>
  op({ requestDeleteRange: { ...newDeleteRangeRequest(), key: bytes(key), rangeEnd: bytes(end) } });
const rangeOp = (key: string, end = "") =>
  op({ requestRange: { ...newRangeRequest(), key: bytes(key), rangeEnd: bytes(end) } });
const nested = (...success: ReturnType<typeof op>[]) => op({ requestTxn: { ...newTxnRequest(), success } });

describe.each(["", "app/"])("with the namespace %j", (namespace) => {
  test.each([1, 1000])(
    "a proxy answers a serializable read of %i keys with the answer to an earlier read",
    async (count) => {
      const { world, members, read } = kvWorld({ namespace });
      const keys = Array.from({ length: count }, (_, i) => `k${i}`);
      const first = await read("k", { rangeEnd: bytes("l"), serializable: false });
      expect(members.last).toMatchObject({
        isRead: true,
        request: { key: `${namespace}k`, rangeEnd: `${namespace}l` },
      });
      await world.answer({ kvs: keys.map((key) => pairOf(namespace + key)) });
      const second = await read("k", { rangeEnd: bytes("l") });
      for (const { answers } of [first, second]) {
        expect(answers.map((answer) => decodeRangeResponse(answer).kvs.map(keyOfPair))).toEqual([keys]);
      }
      expect(members.calls).toHaveLength(1);
      expect((await read("k", { rangeEnd: bytes("l"), serializable: false })).answers).toEqual([]);
      expect(members.calls).toHaveLength(2);
    },
  );

  test.each([
    ["a put", KVMethods.put, encodePutRequest({ key: bytes("b") })],
    ["a deletion", KVMethods.deleteRange, encodeDeleteRangeRequest({ key: bytes("a"), rangeEnd: bytes("c") })],
    ["a transaction with a put", KVMethods.txn, encodeTxnRequest({ success: [putOp("b"), rangeOp("c")] })],
    ["a transaction that deletes if it fails", KVMethods.txn, encodeTxnRequest({ failure: [deleteOp("b")] })],
    ["a nested transaction", KVMethods.txn, encodeTxnRequest({ success: [nested(putOp("b"))] })],
  ])(
    "%s removes the cached answers for its keys when it starts, and when it ends or fails",
    async (_, path, request) => {
      for (const fails of [false, true]) {
        const { world, members, isCached } = kvWorld({ namespace });
        for (const key of ["b", "c"]) await isCached(key);
        const call = await world.call(path, request);
        const write = members.last;
        expect([write.path, write.isRead, members.calls.length]).toEqual([path, false, 3]);
        expect([await isCached("b"), await isCached("b")]).toEqual([false, true]);
        if (fails) write.fail(Status.unavailable, "etcdserver: request timed out");
        else write.answer({});
        await world.clock.settle();
        expect([call.answers.length, call.failure?.status]).toEqual(fails ? [0, Status.unavailable] : [1, undefined]);
        expect([await isCached("b"), await isCached("c")]).toEqual([false, true]);
      }
    },
  );

  test.each([
    [16_384, true],
    [16_385, false],
  ])("after a transaction of %i bytes, a proxy keeps the answers for other keys: %s", async (size, isKept) => {
    const { world, members, isCached } = kvWorld({ namespace });
    await isCached("other");
    const withValue = (valueBytes: number) => encodeTxnRequest({ success: [putOp("k", valueBytes)] });
    const call = await world.call(KVMethods.txn, withValue(16_000 + size - withValue(16_000).length));
    expect(members.last.request).toMatchObject({ success: [{ requestPut: { key: `${namespace}k` } }] });
    await world.answer({ responses: [{ responsePut: { prevKv: pairOf(`${namespace}k`) } }] });
    expect(keyOfPair(decodeTxnResponse(call.answer).responses[0]?.responsePut?.prevKv)).toBe("k");
    expect([members.calls.length, await isCached("other")]).toEqual([2, isKept]);
  });

  test("the previous pairs of puts and deletions have the keys that the client has used", async () => {
    const { world, members } = kvWorld({ namespace });
    for (const prevKv of [pairOf(`${namespace}k`), undefined]) {
      const put = await world.call(KVMethods.put, encodePutRequest({ key: bytes("k"), value: bytes("v") }));
      expect(members.last.request).toMatchObject({ key: `${namespace}k`, value: "v" });
      await world.answer({ header: headerAt(3), prevKv });
      const response = decodePutResponse(put.answer);
      expect([response.header?.revision, keyOfPair(response.prevKv)]).toEqual([3, prevKv && "k"]);
    }
    const all = encodeDeleteRangeRequest({ key: bytes("k"), rangeEnd: bytes("\0") });
    const deletion = await world.call(KVMethods.deleteRange, all);
    expect(members.last.request).toMatchObject({ key: `${namespace}k`, rangeEnd: namespace === "" ? "\0" : "app0" });
    await world.answer({ deleted: 1, prevKvs: [pairOf(`${namespace}k`)] });
    const { deleted, prevKvs } = decodeDeleteRangeResponse(deletion.answer);
    expect([deleted, prevKvs.map(keyOfPair)]).toEqual([1, ["k"]]);
  });

  test("all keys of a transaction are in the namespace at the member, and not in its response", async () => {
    const { world, members } = kvWorld({ namespace });
    const compare = [{ ...newCompare(), key: bytes("c") }];
    const success = [rangeOp("a", "b"), nested(putOp("p")), op({})];
    const call = await world.call(KVMethods.txn, encodeTxnRequest({ compare, success, failure: [deleteOp("d")] }));
    expect(members.last.request).toMatchObject({
      compare: [{ key: `${namespace}c`, rangeEnd: "" }],
      success: [
        { requestRange: { key: `${namespace}a`, rangeEnd: `${namespace}b` } },
        { requestTxn: { success: [{ requestPut: { key: `${namespace}p` } }] } },
        newRequestOp(),
      ],
      failure: [{ requestDeleteRange: { key: `${namespace}d`, rangeEnd: "" } }],
    });
    const answerWith = (prefix: string) => ({
      succeeded: true,
      responses: [
        { responseRange: { count: 1, kvs: [pairOf(`${prefix}a`, "value")] } },
        { responseTxn: { responses: [{ responsePut: { header: headerAt(2), prevKv: pairOf(`${prefix}p`) } }] } },
        { responseDeleteRange: { deleted: 1, prevKvs: [pairOf(`${prefix}d`)] } },
        { responsePut: { header: headerAt(2) } },
      ],
    });
    await world.answer(answerWith(namespace));
    expect(decodeTxnResponse(call.answer)).toMatchObject(decodeTxnResponse(encodeTxnResponse(answerWith(""))));
  });

  test("a proxy that orders serializable reads asks for the newest revision if a member is behind", async () => {
    const { world, members, read, isCached } = kvWorld({ namespace }, true);
    await isCached("old");
    expect([await isCached("same"), await isCached("old"), members.calls.length]).toEqual([false, true, 2]);
    await read("new", { serializable: false });
    await world.answer({ header: headerAt(7) });
    // A late answer to a linearizable read does not lower the revision.
    await read("late", { serializable: false });
    await world.answer({ header: headerAt(6) });
    expect(members.calls).toHaveLength(4);

    const call = await read("old", {}, { token: "t" });
    await world.answer({ header: headerAt(6) });
    const asked = members.calls.slice(4);
    expect(asked).toMatchObject(
      [true, false].map((serializable) => ({
        isRead: true,
        metadata: [["token", "t"]],
        request: { key: `${namespace}old`, serializable },
      })),
    );
    await world.answer({ header: headerAt(7), kvs: [pairOf(`${namespace}old`)] });
    expect(decodeRangeResponse(call.answer).kvs.map(keyOfPair)).toEqual(["old"]);

    const outdated = await read("old");
    await world.fail(Status.permissionDenied, "etcdserver: permission denied");
    expect([outdated.answers, outdated.failure?.status]).toEqual([[], Status.permissionDenied]);
  });
});

test("without ordering, a proxy passes on a serializable answer that is older than an earlier one", async () => {
  const { world, members, read, isCached } = kvWorld();
  await isCached("a");
  const call = await read("b");
  await world.answer({ header: headerAt(2) });
  expect([revisionOf(call.answer), members.calls.length]).toEqual([2, 2]);
});

test("users of a proxy share no cached answers, whichever header has their token", async () => {
  const { isCached } = kvWorld();
  const users = [{}, { token: "a" }, { token: "b" }, { authorization: "c" }, { authorization: "d" }];
  for (const expected of [false, true]) for (const user of users) expect(await isCached("k", {}, user)).toBe(expected);
});

test("a proxy does not cache an answer if a write began after its request, unless the transaction only reads", async () => {
  for (const [success, expected] of [
    [[putOp("k")], false],
    [[rangeOp("k")], true],
  ] as const) {
    const { world, members, read, isCached } = kvWorld();
    await read("k");
    await world.call(KVMethods.txn, encodeTxnRequest({ success: [...success] }));
    members.calls[0]?.answer({});
    await world.clock.settle();
    expect(await isCached("k")).toBe(expected);
  }
});

test("the cache of a proxy has the size of its memory budget, and its answers age with the proxy's clock", async () => {
  const small = kvWorld({ memory: { rangeCache: 64 } });
  expect([await small.isCached("k"), await small.isCached("k")]).toEqual([false, false]);
  const { world, isCached } = kvWorld();
  await isCached("k");
  await world.clock.advance(10_001);
  expect(await isCached("k")).toBe(false);
});

test("the cache of a proxy gives way to a crowd of connections", async () => {
  const pool = new MemoryPool(2 ** 30);
  const { isCached } = kvWorld({ memory: { rangeCache: 64 * 8 }, pool });
  expect([await isCached("a"), await isCached("a")]).toEqual([false, true]);
  pool.connections.add(2 ** 31);
  expect([await isCached("b"), await isCached("b")]).toEqual([false, false]);
});

test.each([true, false])(
  "after a compaction with physical = %s, old cached answers are gone or stay",
  async (physical) => {
    const { world, members, isCached } = kvWorld();
    await isCached("k", { revision: 2 });
    const call = await world.call(KVMethods.compact, encodeCompactionRequest({ revision: 4, physical }));
    expect(members.last).toMatchObject({ isRead: false, request: { revision: 4, physical } });
    await world.answer({ header: headerAt(9) });
    expect([revisionOf(call.answer), await isCached("k", { revision: 2 })]).toEqual([9, !physical]);
  },
);

test.each([
  ["one key", {}],
  ["a count", { rangeEnd: bytes("z"), countOnly: true }],
])("a proxy does not cancel the cheap read of %s at the member", async (_, more) => {
  const { members, read } = kvWorld();
  (await read("k", more)).cancel();
  expect(members.last.isCancelled).toBe(false);
});

test("a proxy does not send a large transaction whose client gave up during the conversion", async () => {
  const { world, members } = kvWorld({ namespace: "app/" });
  const call = world.begin(KVMethods.txn, puts(3000));
  call.cancel();
  await world.clock.settle();
  expect([members.calls, call.failure?.status]).toEqual([[], Status.canceled]);
});

test("a proxy refuses an empty key only with a namespace, where the member would take it for the prefix", async () => {
  const plain = kvWorld();
  const prefixed = kvWorld({ namespace: "app/" });
  expect((await plain.read("")).failure).toBeUndefined();
  expect((await prefixed.read("")).failure?.message).toBe("etcdserver: key is not provided");
  expect([plain.members.calls.length, prefixed.members.calls.length]).toEqual([1, 0]);
});

test("a proxy without a namespace passes on fields that it does not know, in both directions", async () => {
  const { world, members } = kvWorld();
  const withUnknown = (message: Uint8Array): Buffer => Buffer.from([...message, 0xf8, 0x01, 0x01]);
  for (const path of [KVMethods.range, KVMethods.put, KVMethods.deleteRange, KVMethods.txn]) {
    const request = withUnknown(path === KVMethods.txn ? emptyBytes : encodeRangeRequest({ key: bytes("k") }));
    const call = await world.call(path, request);
    await world.answer(withUnknown(emptyBytes));
    expect([members.last.message, call.answer]).toEqual([request, withUnknown(emptyBytes)]);
  }
});

test("a proxy refuses RangeStream as unimplemented", () => {
  const { failure } = kvWorld().world.open(KVMethods.rangeStream);
  expect(failure).toMatchObject({ status: Status.unimplemented, message: expect.stringContaining("RangeStream") });
});

test("the revision of an answer is found after other fields, and is 0 without a header", () => {
  const rest = encodeRangeResponse({ count: 3 });
  const header = encodeRangeResponse({ header: headerAt(8) });
  expect([revisionOf(Buffer.concat([rest, header])), revisionOf(rest), revisionOf(emptyBytes)]).toEqual([8, 0, 0]);
});
