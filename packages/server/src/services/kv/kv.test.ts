import {
  AlarmAction,
  AlarmType,
  decodeAlarmResponse,
  decodePutResponse,
  decodeRangeResponse,
  decodeTxnResponse,
  encodeAlarmRequest,
  encodeCompactionRequest,
  encodeDeleteRangeRequest,
  encodeLeaseGrantRequest,
  encodeLeaseRevokeRequest,
  encodePutRequest,
  encodeRangeRequest,
  encodeTxnRequest,
  KvError,
  KVMethods,
  LeaseMethods,
  MaintenanceMethods,
  newPutRequest,
  newRangeRequest,
  newRequestOp,
  newTxnRequest,
} from "@quorate/api";
import { utf8Encode } from "@quorate/base";
import { expect, test, vi } from "vitest";
import { ServedMember, type TestCall } from "../../testing/served-member.ts";

const put = (key: string, bytes: number): Uint8Array =>
  encodePutRequest({ key: utf8Encode(key), value: new Uint8Array(bytes) });

test("a member that is still full raises the NOSPACE alarm again after each disarm", async () => {
  const served = await ServedMember.start([`--quota-backend-bytes=${1024 * 1024}`]);
  const alarm = async (action: number): Promise<readonly number[]> => {
    const request = encodeAlarmRequest({ action, memberId: served.member.id, alarm: AlarmType.NOSPACE });
    const { alarms } = decodeAlarmResponse(await served.call(MaintenanceMethods.alarm, request));
    return alarms.map(({ alarm: type }) => type);
  };
  for (let round = 0; round < 3; round++) {
    await expect(served.call(KVMethods.put, put("large", 1024 * 1024))).rejects.toThrow("database space exceeded");
    await served.clock.advance(100);
    expect(await alarm(AlarmAction.GET)).toEqual([AlarmType.NOSPACE]);
    await expect(served.call(KVMethods.put, put("small", 1))).rejects.toThrow("database space exceeded");
    await alarm(AlarmAction.DEACTIVATE);
    expect(await alarm(AlarmAction.GET)).toEqual([]);
    await served.call(KVMethods.put, put("small", 1));
  }
});

test("a full member raises the NOSPACE alarm at the next write if the first attempt failed", async () => {
  const served = await ServedMember.start([`--quota-backend-bytes=${1024 * 1024}`]);
  const { member } = served;
  const write = (): Promise<Uint8Array> => served.call(KVMethods.put, put("large", 1024 * 1024));
  vi.spyOn(member, "propose").mockImplementationOnce((_kind, _body, waiter) => waiter.fail(new KvError("noLeader")));
  await expect(write()).rejects.toThrow("database space exceeded");
  await served.clock.advance(100);
  expect(member.stateMachine.alarms.noSpace).toBe(false);
  await expect(write()).rejects.toThrow("database space exceeded");
  await served.clock.advance(100);
  expect(member.stateMachine.alarms.noSpace).toBe(true);
});

test("a member without space refuses a put with an empty key because of the space", async () => {
  const served = await ServedMember.start([`--quota-backend-bytes=${1024 * 1024}`]);
  await expect(served.call(KVMethods.put, put("large", 1024 * 1024))).rejects.toThrow("database space exceeded");
  await served.clock.advance(100);
  expect(served.member.stateMachine.alarms.noSpace).toBe(true);
  await expect(served.call(KVMethods.put, put("", 1024 * 1024))).rejects.toThrow("database space exceeded");
});

test("a write is refused while the index has little room for keys, because a full one would end all members", async () => {
  const served = await ServedMember.start();
  await served.call(KVMethods.put, put("a", 1));
  const full = vi.spyOn(served.member.stateMachine.store.index.arena, "isNearlyFull", "get").mockReturnValue(true);
  await expect(served.call(KVMethods.put, put("b", 1))).rejects.toThrow("database space exceeded");
  await served.call(KVMethods.deleteRange, encodeDeleteRangeRequest({ key: utf8Encode("a") }));
  full.mockRestore();
  await served.call(KVMethods.put, put("b", 1));
});

test("while a long change is applied, the keys of a range are counted in steps", async () => {
  const served = await ServedMember.start();
  await served.call(KVMethods.put, put("k", 1));
  const { store } = served.member.stateMachine;
  const inSteps = vi.spyOn(store, "rangeCursor");
  const count = encodeRangeRequest({ key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0), countOnly: true });
  await served.call(KVMethods.range, count);
  expect(inSteps).not.toHaveBeenCalled();
  const change = store.begin();
  change.deleteRange(utf8Encode("k"), new Uint8Array(0));
  expect(decodeRangeResponse(await served.call(KVMethods.range, count)).count).toBe(1);
  expect(inSteps).toHaveBeenCalled();
  change.end();
});

test("a large range whose client gave up does not delay a compaction", async () => {
  const served = await ServedMember.start();
  for (let i = 0; i < 1100; i++) served.begin(KVMethods.put, put(`key${i}`, 1));
  await served.call(KVMethods.put, put("last", 1));
  // Simulates a client that does not read, so that its large response waits for memory after its second slice.
  const peer = { address: "10.0.0.1" };
  served.answers.onUnread(2 ** 30, peer);
  vi.spyOn(served.answers, "grow").mockReturnValueOnce(true);
  const { revision } = served.member.stateMachine.store;
  const all = encodeRangeRequest({ key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0), revision: revision - 1 });
  const range = served.begin(KVMethods.range, all, undefined, peer);
  await served.clock.until(() => served.member.stateMachine.store.openReads > 0);
  range.cancel();
  await served.call(KVMethods.compact, encodeCompactionRequest({ revision, physical: true }));
});

const rangeOp = {
  ...newRequestOp(),
  requestRange: { ...newRangeRequest(), key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) },
};

/** Writes pairs of 10 kB, so that reading all of them takes several parts. */
async function startWithPairs(count: number): Promise<ServedMember> {
  const served = await ServedMember.start();
  for (let i = 0; i < count; i++) await served.call(KVMethods.put, put(`key${i}`, 10_000));
  return served;
}

/** Starts a large read-only transaction, and calls `action` after its first part. */
function readLargely(served: ServedMember, action: () => void): TestCall {
  const { clock } = served;
  const nowMs = clock.nowMs.bind(clock);
  let readings = 0;
  // Each reading of the clock takes a millisecond, so that turns reach their time limit.
  clock.nowMs = () => nowMs() + readings++;
  const nextTurn = clock.nextTurn.bind(clock);
  let isDone = false;
  clock.nextTurn = (run) =>
    nextTurn(() => {
      run();
      if (isDone || served.member.stateMachine.store.openReads === 0) return;
      isDone = true;
      action();
    });
  return served.begin(KVMethods.txn, encodeTxnRequest({ success: Array.from({ length: 30 }, () => rangeOp) }));
}

test("a large read-only transaction reads one revision, although others write between its parts", async () => {
  const served = await startWithPairs(200);
  const { store } = served.member.stateMachine;
  const { revision } = store;
  let later: TestCall | undefined;
  const txn = readLargely(served, () => (later = served.begin(KVMethods.put, put("later", 1))));
  const { responses, header } = decodeTxnResponse(await served.answerTo(txn));
  expect(later).toBeDefined();
  expect([header?.revision, store.revision]).toEqual([revision, revision + 1]);
  expect(responses.map(({ responseRange }) => responseRange?.kvs.length)).toEqual(Array(30).fill(200));
  expect(store.openReads).toBe(0);
});

test("a large read-only transaction whose client gave up releases its revision", async () => {
  const served = await startWithPairs(200);
  const txn: TestCall = readLargely(served, () => txn.cancel());
  await served.clock.advance(1000);
  expect(txn.answer).toBeInstanceOf(Error);
  expect(served.member.stateMachine.store.openReads).toBe(0);
});

test("a transaction with very many nested operations is refused, although each level is within the limit", async () => {
  const served = await ServedMember.start();
  const success = Array.from({ length: 42 }, () => ({
    ...newRequestOp(),
    requestTxn: {
      ...newTxnRequest(),
      success: Array.from({ length: 42 }, () => ({
        ...newRequestOp(),
        requestTxn: { ...newTxnRequest(), success: Array.from({ length: 42 }, () => rangeOp) },
      })),
    },
  }));
  await expect(served.call(KVMethods.txn, encodeTxnRequest({ success }))).rejects.toThrow("too many operations");
});

test("a transaction with thousands of operations is decoded in later turns than it arrived", async () => {
  const served = await ServedMember.start();
  const withoutKey = { ...newRequestOp(), requestPut: newPutRequest() };
  const txn = (ops: number): Uint8Array => {
    const success = Array.from({ length: ops / 60 }, () => ({
      ...newRequestOp(),
      requestTxn: { ...newTxnRequest(), success: Array.from({ length: 60 }, () => withoutKey) },
    }));
    return encodeTxnRequest({ success });
  };
  expect(served.begin(KVMethods.txn, txn(900)).answer).toEqual(new Error("etcdserver: key is not provided"));
  const large = served.begin(KVMethods.txn, txn(3600));
  expect(large.answer).toBeUndefined();
  await expect(served.answerTo(large)).rejects.toThrow("key is not provided");
});

test("a transaction whose response is too large is refused with an explanation, after its writes were applied", async () => {
  const served = await ServedMember.start(["--memory-limit=192MiB"]);
  for (let i = 0; i < 10; i++) await served.call(KVMethods.put, put(`key${i}`, 1_000_000));
  const writeOp = { ...newRequestOp(), requestPut: { ...newPutRequest(), key: utf8Encode("written") } };
  const ranges = Array.from({ length: 7 }, () => rangeOp);
  const call = served.begin(KVMethods.txn, encodeTxnRequest({ success: [writeOp, ...ranges] }));
  await expect(served.answerTo(call)).rejects.toThrow("grpc: trying to send message larger than max");
  expect(Buffer.from(call.details ?? []).toString()).toContain(
    "If the request also has writes, they were applied. Use smaller ranges or a limit.",
  );
  expect(served.member.stateMachine.store.state(utf8Encode("written"))).toBeDefined();
});

test.each([
  ["a transaction", KVMethods.txn, encodeTxnRequest({ success: [rangeOp] })],
  ["a deletion", KVMethods.deleteRange, encodeDeleteRangeRequest({ ...rangeOp.requestRange, prevKv: true })],
])("the large response of %s counts in the member's memory budget until it is encoded", async (_, path, request) => {
  const served = await ServedMember.start();
  await served.call(KVMethods.put, put("key", 300_000));
  const add = vi.spyOn(served.member.txnResponses, "add");
  await served.call(path, request);
  expect(Math.max(...add.mock.calls.flat())).toBeCloseTo(300_000, -3);
  expect(served.member.memoryUsed().txnResponses).toBe(0);
});

test("another client's put and a revocation overtake a flood of puts, and a cancelled put of the flood is not proposed", async () => {
  const served = await ServedMember.start();
  const peer = { address: "10.0.0.1" };
  await served.call(LeaseMethods.leaseGrant, encodeLeaseGrantRequest({ id: 7n, ttl: 60 }));
  const flood = Array.from({ length: 600 }, () => served.begin(KVMethods.put, put("flood", 4000), undefined, peer));
  Object.assign(flood[500].serverCall, { cancelled: true });
  const revocation = served.begin(LeaseMethods.leaseRevoke, encodeLeaseRevokeRequest({ id: 7n }), undefined, peer);
  const quiet = served.begin(KVMethods.put, put("quiet", 1));
  const revisionOf = async (call: TestCall) => decodePutResponse(await served.answerTo(call)).header?.revision;
  expect(await revisionOf(revocation)).toBeLessThan(200);
  expect(await revisionOf(quiet)).toBeLessThan(200);
  expect(await revisionOf(flood[599])).toBe(601);
});

test("a burst of large puts from many connections succeeds, although it exceeds the memory for proposals", async () => {
  const served = await ServedMember.start(["--memory-limit=192MiB"]);
  const calls = Array.from({ length: 80 }, () => served.begin(KVMethods.put, put("k", 100_000)));
  for (const call of calls) await served.answerTo(call);
  expect(served.member.stateMachine.store.revision).toBe(81);
});

test("a revocation passes while the memory for proposals is full", async () => {
  const served = await ServedMember.start(["--memory-limit=192MiB"]);
  await served.call(LeaseMethods.leaseGrant, encodeLeaseGrantRequest({ id: 7n, ttl: 60 }));
  // Larger writes would wait in the fair queue.
  for (const bytes of [30_000, 10_000, 100, 0])
    while (served.begin(KVMethods.put, put("k", bytes)).answer === undefined);
  const [first, second] = [0, 1].map(() =>
    served.begin(LeaseMethods.leaseRevoke, encodeLeaseRevokeRequest({ id: 7n })),
  );
  await served.answerTo(first);
  await expect(served.answerTo(second)).rejects.toThrow("lease not found");
});

test.each([
  ["a get", KVMethods.range, encodeRangeRequest({ key: utf8Encode("key") })],
  ["a short list", KVMethods.range, encodeRangeRequest(rangeOp.requestRange)],
  ["a read-only transaction", KVMethods.txn, encodeTxnRequest({ success: [rangeOp] })],
])("%s waits while there is no memory for its response, and frees it at its end", async (_, path, request) => {
  const served = await ServedMember.start();
  const { answers } = served;
  const peer = { address: "10.0.0.1" };
  await served.call(KVMethods.put, put("key", 100_000));
  answers.onUnread(2 ** 30, peer);
  answers.addUnreserved({}, 2 ** 30);
  const [cancelled, call] = [0, 1].map(() => served.begin(path, request, undefined, peer));
  const respond = vi.spyOn(call.serverCall, "respond");
  await served.clock.advance(100);
  expect([call.answer, answers.shares.bytes - answers.unreadBytes]).toEqual([undefined, 0]);
  cancelled.cancel();
  answers.onUnread(-(2 ** 30), peer);
  expect((await served.answerTo(call)).length).toBeGreaterThan(100_000);
  expect([respond.mock.calls[0][1], answers.shares.bytes - answers.unreadBytes]).toEqual([true, 0]);
});

const putOp = { ...newRequestOp(), requestPut: { ...newPutRequest(), key: utf8Encode("written") } };
const getOp = { ...newRequestOp(), requestRange: { ...newRangeRequest(), key: utf8Encode("key0") } };

test.each([
  ["a transaction with a list", KVMethods.txn, encodeTxnRequest({ success: [putOp, rangeOp] })],
  ["a transaction with many gets", KVMethods.txn, encodeTxnRequest({ success: [putOp, ...Array(20).fill(getOp)] })],
  ["a deletion", KVMethods.deleteRange, encodeDeleteRangeRequest({ ...rangeOp.requestRange, prevKv: true })],
])("%s is not proposed while there is no memory for its large response", async (_, path, request) => {
  const served = await startWithPairs(20);
  const { answers, member } = served;
  const peer = { address: "10.0.0.1" };
  answers.onUnread(2 ** 30, peer);
  const [cancelled, call] = [0, 1].map(() => served.begin(path, request, undefined, peer));
  await served.clock.advance(100);
  expect(member.stateMachine.store.revision).toBe(21);
  cancelled.cancel();
  answers.onUnread(-(2 ** 30), peer);
  expect((await served.answerTo(call)).length).toBeGreaterThan(200_000);
  expect([member.stateMachine.store.revision, answers.shares.bytes]).toEqual([22, 0]);
});

test.each([
  ["a get", getOp],
  ["a short list", { ...rangeOp, requestRange: { ...rangeOp.requestRange, limit: 5 } }],
  ["a list of keys", { ...rangeOp, requestRange: { ...rangeOp.requestRange, keysOnly: true } }],
  ["a count", { ...rangeOp, requestRange: { ...rangeOp.requestRange, countOnly: true } }],
])("a transaction that writes and returns %s does not wait for memory", async (_, op) => {
  const served = await startWithPairs(20);
  const peer = { address: "10.0.0.1" };
  served.answers.onUnread(2 ** 30, peer);
  await served.answerTo(served.begin(KVMethods.txn, encodeTxnRequest({ success: [putOp, op] }), undefined, peer));
  expect(served.member.stateMachine.store.revision).toBe(22);
});
