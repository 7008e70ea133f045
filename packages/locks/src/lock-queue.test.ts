import {
  decodeCampaignResponse,
  decodeLeaderResponse,
  decodeLeaseTimeToLiveResponse,
  decodeLockResponse,
  ElectionMethods,
  encodeCampaignRequest,
  encodeDeleteRangeRequest,
  encodeLeaderRequest,
  encodeLeaseGrantRequest,
  encodeLeaseRevokeRequest,
  encodeLeaseTimeToLiveRequest,
  encodeLockRequest,
  encodeProclaimRequest,
  encodePutRequest,
  encodeResignRequest,
  encodeUnlockRequest,
  KVMethods,
  type LeaderKey,
  LeaseMethods,
  LockMethods,
  newDeleteRangeRequest,
} from "@quorate/api";
import { emptyBytes, type LeaseId, toLeaseId, utf8Decode, utf8Encode } from "@quorate/base";
import { anonymous } from "@quorate/state";
import { decodeKeyValue, valueOf } from "@quorate/mvcc";
import { ServedMember, type TestCall } from "@quorate/server/testing";
import { getEventListeners } from "node:events";
import { describe, expect, test, vi } from "vitest";
import { LockQueue, op, putKeyOp } from "./lock-queue.ts";

const name = utf8Encode("name");

/** Starts a member with the leases 1 to 3. */
async function start(): Promise<ServedMember> {
  const served = await ServedMember.start();
  for (const id of [1n, 2n, 3n]) {
    await served.call(LeaseMethods.leaseGrant, encodeLeaseGrantRequest({ id: toLeaseId(id), ttl: 60 }));
  }
  return served;
}

const revoke = (served: ServedMember, lease: bigint): Promise<Uint8Array> =>
  served.call(LeaseMethods.leaseRevoke, encodeLeaseRevokeRequest({ id: toLeaseId(lease) }));

describe("a lock", () => {
  const lock = (served: ServedMember, lease: bigint): TestCall =>
    served.begin(LockMethods.lock, encodeLockRequest({ name, lease: toLeaseId(lease) }));
  const keyOf = (answer: Uint8Array): string => utf8Decode(decodeLockResponse(answer).key);

  test("clients get a lock in the order of their requests", async () => {
    const served = await start();
    const first = await served.answerTo(lock(served, 1n));
    expect(keyOf(first)).toBe("name/1");
    expect(keyOf(await served.answerTo(lock(served, 1n)))).toBe("name/1");
    const second = lock(served, 2n);
    await served.clock.advance(100);
    const third = lock(served, 3n);
    await served.clock.advance(100);
    await served.call(LockMethods.unlock, encodeUnlockRequest({ key: utf8Encode("name/1") }));
    expect(keyOf(await served.answerTo(second))).toBe("name/2");
    expect(third.answer).toBeUndefined();
    await revoke(served, 2n);
    expect(keyOf(await served.answerTo(third))).toBe("name/3");
  });

  test("the key of a lock with a negative lease has a minus sign, as in etcd's clients", async () => {
    const served = await start();
    await served.call(LeaseMethods.leaseGrant, encodeLeaseGrantRequest({ id: toLeaseId(-255n), ttl: 60 }));
    expect(keyOf(await served.answerTo(lock(served, -255n)))).toBe("name/-ff");
  });

  test("a waiting lock call fails as soon as its lease has ended", async () => {
    const served = await start();
    await served.answerTo(lock(served, 1n));
    const second = lock(served, 2n);
    await served.clock.advance(100);
    await revoke(served, 2n);
    await expect(served.answerTo(second)).rejects.toThrow("mutex: session is expired");
  });

  test("a lock call that a client gives up leaves no key", async () => {
    const served = await start();
    await served.answerTo(lock(served, 1n));
    const second = lock(served, 2n);
    await served.clock.advance(100);
    second.cancel();
    await served.clock.advance(100);
    expect(served.member.stateMachine.store.state(utf8Encode("name/2"))).toBeUndefined();
    expect(served.member.watches.channelCount).toBe(0);
  });

  test("a lock is free again if a client without a lease gives up while its key is written", async () => {
    const served = await start();
    const call = lock(served, 0n);
    served.member.listen({ onRequest: (_request, _outcome, _author, revision) => revision > 0 && call.cancel() });
    await served.clock.advance(200);
    expect(keyOf(await served.answerTo(lock(served, 1n)))).toBe("name/1");
    expect(served.member.stateMachine.leases.size).toBe(4);
  });

  test("a client keeps a lock that its second call won when its first call is given up late", async () => {
    const served = await start();
    await served.answerTo(lock(served, 1n));
    const abandoned = lock(served, 2n);
    const second = lock(served, 2n);
    await served.clock.advance(100);
    // The lock is free, but the first call ends before it knows that.
    const unlocked = served.begin(LockMethods.unlock, encodeUnlockRequest({ key: utf8Encode("name/1") }));
    abandoned.cancel();
    await served.answerTo(unlocked);
    expect(keyOf(await served.answerTo(second))).toBe("name/2");
    await served.clock.advance(200);
    expect(served.member.stateMachine.store.state(utf8Encode("name/2"))).toBeDefined();
  });

  test("a waiting lock call deletes its key when its member stops, because no client would release the lock", async () => {
    const served = await start();
    await served.answerTo(lock(served, 1n));
    const second = lock(served, 2n);
    await served.clock.advance(100);
    served.streams.close();
    await expect(served.answerTo(second)).rejects.toThrow("etcdserver: server stopped");
    expect(served.member.stateMachine.store.state(utf8Encode("name/2"))).toBeUndefined();
    expect(served.member.stateMachine.store.state(utf8Encode("name/1"))).toBeDefined();
  });

  test("lock needs an existing lease, and unlock needs a key", async () => {
    const served = await start();
    await expect(served.answerTo(lock(served, 9n))).rejects.toThrow("etcdserver: requested lease not found");
    const noKey = served.call(LockMethods.unlock, encodeUnlockRequest({}));
    await expect(noKey).rejects.toThrow("etcdserver: key is not provided");
  });
});

describe("an election", () => {
  const campaign = (served: ServedMember, lease: bigint, value: string): TestCall => {
    const request = { name, lease: toLeaseId(lease), value: utf8Encode(value) };
    return served.begin(ElectionMethods.campaign, encodeCampaignRequest(request));
  };
  const leaderIn = (answer: Uint8Array): LeaderKey => decodeCampaignResponse(answer).leader as LeaderKey;
  const valueIn = (answer: Uint8Array): string =>
    utf8Decode(valueOf(decodeLeaderResponse(answer).kv ?? new Uint8Array(0)));

  test("observers of an election get each leader and each value that it proclaims", async () => {
    const served = await start();
    const observer = served.stream(ElectionMethods.observe);
    observer.send(encodeLeaderRequest({ name }));
    observer.halfClose();
    const leader = leaderIn(await served.answerTo(campaign(served, 1n, "a")));
    await served.clock.advance(50);
    const second = campaign(served, 2n, "c");
    await served.call(ElectionMethods.proclaim, encodeProclaimRequest({ leader, value: utf8Encode("b") }));
    await served.clock.advance(50);
    await served.call(ElectionMethods.resign, encodeResignRequest({ leader }));
    await served.answerTo(second);
    await served.clock.until(() => observer.answers.length === 3);
    expect(observer.answers.map(valueIn)).toEqual(["a", "b", "c"]);
    expect(valueIn(await served.call(ElectionMethods.leader, encodeLeaderRequest({ name })))).toBe("c");
    await expect(served.call(ElectionMethods.proclaim, encodeProclaimRequest({ leader, value: name }))).rejects.toThrow(
      "election: not leader",
    );
    observer.cancel();
    await served.clock.advance(50);
    expect(served.member.watches.channelCount).toBe(0);
  });

  test("a leader that campaigns again after a proclaim stays the leader, with its first revision", async () => {
    const served = await start();
    const leader = leaderIn(await served.answerTo(campaign(served, 1n, "a")));
    await served.call(ElectionMethods.proclaim, encodeProclaimRequest({ leader, value: utf8Encode("b") }));
    expect(leaderIn(await served.answerTo(campaign(served, 1n, "c")))).toEqual(leader);
    expect(valueIn(await served.call(ElectionMethods.leader, encodeLeaderRequest({ name })))).toBe("c");
  });

  test("observers get the first value of a new leader even if its second value follows at once", async () => {
    const served = await start();
    const observer = served.stream(ElectionMethods.observe);
    observer.send(encodeLeaderRequest({ name }));
    observer.halfClose();
    await served.clock.advance(50);
    const key = utf8Encode("name/1");
    const puts = ["a", "b", "c"].map((value) =>
      served.begin(KVMethods.put, encodePutRequest({ key, value: utf8Encode(value) })),
    );
    for (const put of puts) await served.answerTo(put);
    await served.clock.until(() => observer.answers.length === 3);
    expect(observer.answers.map(valueIn)).toEqual(["a", "b", "c"]);
    expect(decodeLeaderResponse(observer.answers[0] as Uint8Array).header?.revision).toBe(2);
  });

  test.each([
    ["no request", 0, "cardinality violation: received no request message from non-client-streaming RPC"],
    ["two requests", 2, "cardinality violation: received multiple request messages for non-client-streaming RPC"],
  ])("observe fails if the client sends %s", async (_, count, text) => {
    const served = await start();
    const observer = served.stream(ElectionMethods.observe);
    for (let i = 0; i < count; i++) observer.send(encodeLeaderRequest({ name }));
    observer.halfClose();
    expect(observer.failure).toBe(text);
    await served.clock.advance(50);
    expect(served.member.watches.channelCount).toBe(0);
  });

  test("a candidate whose lease has ended does not win an election", async () => {
    const served = await start();
    await served.answerTo(campaign(served, 1n, "a"));
    const second = campaign(served, 2n, "b");
    await served.clock.advance(100);
    await revoke(served, 2n);
    await expect(served.answerTo(second)).rejects.toThrow("election: session is expired");
  });

  test("a leader that proclaims without a lease keeps its lease", async () => {
    const served = await start();
    const leader = leaderIn(await served.answerTo(campaign(served, 1n, "a")));
    const anonymous = { ...leader, lease: 0n as LeaseId };
    await served.call(ElectionMethods.proclaim, encodeProclaimRequest({ leader: anonymous, value: name }));
    expect(served.member.stateMachine.leases.leaseOfKey(leader.key)).toBe(1n);
  });

  test("a refused election request names the missing field", async () => {
    const served = await start();
    const { proclaim, resign, leader } = ElectionMethods;
    const text = '"leader" field must be provided';
    await expect(served.call(proclaim, encodeProclaimRequest({}))).rejects.toThrow(text);
    await expect(served.call(resign, encodeResignRequest({}))).rejects.toThrow(text);
    await expect(served.call(leader, encodeLeaderRequest({ name }))).rejects.toThrow("election: no leader");
  });
});

test("clients that wait for the same lock share the passes over its queue", async () => {
  const served = await ServedMember.start();
  const { store } = served.member.stateMachine;
  const passes = [vi.spyOn(store, "stateWalk"), vi.spyOn(store, "rangeCursor")];
  const request = encodeLockRequest({ name });
  const calls = Array.from({ length: 300 }, () => served.begin(LockMethods.lock, request));
  await served.clock.advance(1000);
  const holders = (): TestCall[] => calls.filter(({ answer }) => answer instanceof Uint8Array);
  expect(holders()).toHaveLength(1);
  const count = (): number => passes.reduce((sum, { mock }) => sum + mock.calls.length, 0);
  // One count for each client, and a few passes.
  expect(count()).toBeLessThan(350);
  // All others give up at once, except the last one.
  for (const call of calls.slice(0, -1)) if (call.answer === undefined) call.cancel();
  await served.clock.advance(1000);
  const [holder] = holders();
  const { key } = decodeLockResponse(holder?.answer as Uint8Array);
  await served.call(LockMethods.unlock, encodeUnlockRequest({ key }));
  await served.clock.advance(1000);
  expect(holders()).toHaveLength(2);
  expect(served.member.watches.channelCount).toBe(0);
  expect(count()).toBeLessThan(400);
});

test("clients that observe an election share the reading of its candidates", async () => {
  const served = await start();
  const observers = Array.from({ length: 300 }, () => served.stream(ElectionMethods.observe));
  const put = (candidate: number): Promise<Uint8Array> =>
    served.call(KVMethods.put, encodePutRequest({ key: utf8Encode(`name/${candidate}`) }));
  await put(1);
  await put(2);
  const readings = vi.spyOn(served.member.stateMachine.store, "rangeCursor");
  for (const observer of observers) {
    observer.send(encodeLeaderRequest({ name }));
    observer.halfClose();
  }
  await served.clock.until(() => observers.every(({ answers }) => answers.length === 1));
  await served.call(KVMethods.deleteRange, encodeDeleteRangeRequest({ key: utf8Encode("name/1") }));
  await served.clock.until(() => observers.every(({ answers }) => answers.length === 2));
  expect(readings.mock.calls.length).toBeLessThan(10);
});

test("a client that reads an election slowly leaves no abort listeners behind", async () => {
  const served = await start();
  const observer = served.stream(ElectionMethods.observe);
  const added = vi.spyOn(EventTarget.prototype, "addEventListener");
  const removed = vi.spyOn(EventTarget.prototype, "removeEventListener");
  observer.send(encodeLeaderRequest({ name }));
  observer.halfClose();
  for (let i = 1; i <= 20; i++) {
    observer.reads = false;
    await served.call(KVMethods.put, encodePutRequest({ key: utf8Encode("name/1") }));
    await served.clock.until(() => observer.answers.length === i);
    observer.drain();
  }
  expect(added.mock.calls.length - removed.mock.calls.length).toBeLessThan(3);
  vi.restoreAllMocks();
});

test("reading the queue takes several turns if very many clients wait in it", async () => {
  const served = await ServedMember.start();
  const { clock } = served;
  const count = 3000;
  for (let i = 0; i < count; i++) {
    served.begin(KVMethods.put, encodePutRequest({ key: utf8Encode(`name/${i}`) }));
  }
  await clock.until(() => served.member.stateMachine.store.revision === count + 1);
  // Each reading of the clock takes three milliseconds, so that turns reach their time limit.
  const nowMs = clock.nowMs.bind(clock);
  let readings = 0;
  clock.nowMs = () => nowMs() + 3 * readings++;
  let unfinishedTurns = 0;
  const nextTurn = clock.nextTurn.bind(clock);
  clock.nextTurn = (run) =>
    nextTurn(() => {
      if (served.member.stateMachine.store.openReads > 0) unfinishedTurns += 1;
      run();
    });
  const request = encodeLeaderRequest({ name });
  const { kv } = decodeLeaderResponse(await served.call(ElectionMethods.leader, request));
  expect(utf8Decode(decodeKeyValue(kv ?? new Uint8Array(0)).key)).toBe("name/0");
  expect(unfinishedTurns).toBeGreaterThan(1);
});

/** A queue whose host notes its checks and its listeners for the end of the server. */
async function openLockQueue() {
  const served = await start();
  const quota = { check: vi.fn(), checkLease: vi.fn() };
  const listeners = new Set<() => void>();
  const onClose = (listener: () => void) => (listeners.add(listener), () => void listeners.delete(listener));
  const lockQueue = new LockQueue(served.member, { quota, streams: { onClose } });
  const enter = (lease: bigint, value = "") =>
    served.clock.finish(lockQueue.enter(anonymous, name, toLeaseId(lease), utf8Encode(value)));
  const exists = (key: Uint8Array): boolean => served.member.stateMachine.store.state(key) !== undefined;
  return { served, lockQueue, quota, listeners, enter, exists };
}

test("a client that enters a queue again finds its key with the first revision and value", async () => {
  const { enter } = await openLockQueue();
  const first = { key: utf8Encode("name/1"), lease: 1n, isAnonymous: false, revision: 2 };
  expect(await enter(1n, "a")).toEqual({ ...first, enteredAt: 2, value: undefined, isAlone: true });
  expect(await enter(1n, "b")).toEqual({ ...first, enteredAt: 2, value: utf8Encode("a"), isAlone: true });
  expect(await enter(2n)).toMatchObject({ revision: 3, enteredAt: 3, isAlone: false });
  expect(await enter(1n, "b")).toEqual({ ...first, enteredAt: 3, value: utf8Encode("a"), isAlone: false });
});

test("a client without a lease gets one of 60 seconds, if the member has room for a lease and for the key", async () => {
  const { served, quota, enter, exists } = await openLockQueue();
  for (const check of [quota.checkLease, quota.check]) {
    check.mockImplementationOnce(() => {
      throw new Error("no room");
    });
    await expect(enter(0n)).rejects.toThrow("no room");
  }
  const { key, lease, isAnonymous } = await enter(0n);
  const left = await served.call(LeaseMethods.leaseTimeToLive, encodeLeaseTimeToLiveRequest({ id: lease }));
  expect([isAnonymous, exists(key), decodeLeaseTimeToLiveResponse(left).grantedTtl]).toEqual([true, true, 60]);
});

test("a transaction of a queue needs no room in the database to delete, and is checked like that of a client", async () => {
  const { served, lockQueue, quota } = await openLockQueue();
  const run = (...success: ReturnType<typeof op>[]) =>
    served.clock.finish(lockQueue.txn(anonymous, { compare: [], success, failure: [] }));
  await run(op({ requestDeleteRange: { ...newDeleteRangeRequest(), key: name } }));
  expect(quota.check).not.toHaveBeenCalled();
  await expect(run(putKeyOp(emptyBytes, name, toLeaseId(1n)))).rejects.toThrow("key is not provided");
});

test.each([
  ["with a lease", 1n, false, true],
  ["without a lease", 0n, false, false],
  ["with a lease", 1n, true, false],
  ["without a lease", 0n, true, false],
])(
  "a client %s (%s) that gave up before it waits, behind another: %s, keeps its key: %s",
  async (_, lease, isSecond, keeps) => {
    const { served, lockQueue, listeners, enter, exists } = await openLockQueue();
    if (isSecond) await enter(2n);
    const entry = await enter(lease);
    const outcome = await served.clock
      .finish(lockQueue.whenFirst(name, entry, AbortSignal.abort()))
      .catch((error: unknown) => (error as Error).name);
    expect([outcome, exists(entry.key), listeners.size]).toEqual([keeps ? 2 : "AbortError", keeps, 0]);
  },
);

test("a waiting client wakes only for the deletion of the key before its own, and leaves no listener behind", async () => {
  const { served, lockQueue, listeners, enter } = await openLockQueue();
  const first = await enter(1n);
  const second = await enter(2n);
  const { signal } = new AbortController();
  const won = lockQueue.whenFirst(name, second, signal);
  await served.clock.advance(10);
  const readings = vi.spyOn(served.member.stateMachine.store, "stateWalk");
  await served.call(KVMethods.put, encodePutRequest({ key: first.key }));
  await served.clock.advance(10);
  expect([readings.mock.calls.length, listeners.size]).toEqual([0, 1]);
  await served.call(KVMethods.deleteRange, encodeDeleteRangeRequest({ key: first.key }));
  expect([await served.clock.finish(won), listeners.size, getEventListeners(signal, "abort")]).toEqual([5, 0, []]);
});

test("a client does not read the queue again for the deletion that its last reading has seen", async () => {
  const { served, lockQueue, enter } = await openLockQueue();
  await enter(1n);
  const second = await enter(2n);
  const watch = vi.spyOn(lockQueue, "watch");
  const won = lockQueue.whenFirst(name, second, new AbortController().signal);
  await served.clock.advance(10);
  await revoke(served, 2n);
  expect(await served.clock.finish(won)).toBeUndefined();
  expect(watch.mock.calls.map(([specs]) => specs.map(({ startRevision }) => startRevision))).toEqual([[4, 4]]);
});

test.each([
  ["another older key remains", 3n, [1n, 2n], false],
  ["its key has become the oldest", 3n, [2n], true],
  ["it has no lease of its own", 0n, [2n], false],
])(
  "if the key before a leaving client is deleted at the same time, and %s, its key stays or goes",
  async (_, lease, before, stays) => {
    const { served, lockQueue, enter, exists } = await openLockQueue();
    for (const older of before) await enter(older);
    const entry = await enter(lease);
    const txn = lockQueue.txn.bind(lockQueue);
    vi.spyOn(lockQueue, "txn").mockImplementationOnce((who, request) => {
      served.begin(KVMethods.deleteRange, encodeDeleteRangeRequest({ key: utf8Encode("name/2") }));
      return txn(who, request);
    });
    await expect(served.clock.finish(lockQueue.whenFirst(name, entry, AbortSignal.abort()))).rejects.toThrow("gave up");
    expect(exists(entry.key)).toBe(stays);
  },
);

test("a client that gives up gets its answer even if its key cannot be deleted", async () => {
  const { served, lockQueue, enter } = await openLockQueue();
  await enter(1n);
  const entry = await enter(2n);
  vi.spyOn(lockQueue, "txn").mockRejectedValue(new Error("no leader"));
  await expect(served.clock.finish(lockQueue.whenFirst(name, entry, AbortSignal.abort()))).rejects.toThrow("gave up");
});

test("the oldest key of a name is found by its create revision, among the keys of this name only", async () => {
  const { served, lockQueue } = await openLockQueue();
  const oldest = () => served.clock.finish(lockQueue.oldest(name));
  for (const key of ["name", "name0", "name1/a"])
    await served.call(KVMethods.put, encodePutRequest({ key: utf8Encode(key) }));
  expect(await oldest()).toEqual({ row: undefined, revision: 4 });
  for (const key of ["name/b", "name/a", "name/c", "name/b"])
    await served.call(KVMethods.put, encodePutRequest({ key: utf8Encode(key) }));
  expect(await oldest()).toMatchObject({ row: { key: utf8Encode("name/b") }, revision: 8 });
  vi.spyOn(served.member.stateMachine.store, "refusal").mockReturnValueOnce({ kind: "compacted" } as never);
  await expect(oldest()).rejects.toThrow("required revision has been compacted");
});
