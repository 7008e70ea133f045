import {
  decodeCampaignResponse,
  decodeKeyValue,
  decodeLeaderResponse,
  decodeLockResponse,
  decodeProclaimResponse,
  decodeResignResponse,
  decodeUnlockResponse,
  ElectionMethods,
  encodeCampaignRequest,
  encodeDeleteRangeRequest,
  encodeLeaderRequest,
  encodeLeaseGrantRequest,
  encodeLockRequest,
  encodeProclaimRequest,
  encodePutRequest,
  encodeResignRequest,
  encodeUnlockRequest,
  KvError,
  type KvErrorCode,
  KVMethods,
  LeaseMethods,
  LockMethods,
} from "@quorate/api";
import { silentLogger, toLeaseId, utf8Decode, utf8Encode } from "@quorate/base";
import { LockQueue } from "@quorate/locks";
import { expect, onTestFinished, test, vi } from "vitest";
import { Users } from "../../auth/users.ts";
import { ServedMember, TestCall } from "../../testing/served-member.ts";
import { failContest } from "./lock-errors.ts";

test.each<[KvErrorCode, number]>([
  ["leaseNotFound", 2],
  ["timeout", 2],
  ["contextDeadlineExceeded", 4],
  ["contextCanceled", 1],
  ["stopped", 14],
])("a lock call that fails with %s has the gRPC code %i, as with etcd, also in its details", async (code, wanted) => {
  const codes: (number | undefined)[] = [];
  const { serverCall } = new TestCall(LockMethods.lock, new Uint8Array());
  // The second byte of a google.rpc.Status is its code. gRPC for Go reports another one as an internal error.
  serverCall.fail = (status, _text, details) => void codes.push(status, details?.statusDetails?.[1]);
  const served = await ServedMember.start();
  expect(() => failContest(served, serverCall, new KvError(code))).toThrow(KvError);
  expect(codes).toEqual([wanted, wanted]);
});

test("a lock with a name of megabytes is refused, because each waiting client would need copies of it", async () => {
  const served = await ServedMember.start();
  const lock = (bytes: number): Promise<Uint8Array> =>
    served.call(LockMethods.lock, encodeLockRequest({ name: new Uint8Array(bytes) }));
  await lock(16_384);
  await expect(lock(16_385)).rejects.toThrow("request is too large");
});

test("expected errors of locks and elections are not logged, because clients can cause any number of them", async () => {
  const served = await ServedMember.start();
  const log = vi.spyOn(silentLogger, "log");
  const name = utf8Encode("name");
  await expect(served.call(ElectionMethods.leader, encodeLeaderRequest({ name }))).rejects.toThrow(
    "election: no leader",
  );
  await expect(served.call(ElectionMethods.resign, encodeResignRequest({}))).rejects.toThrow("must be provided");
  const lock = encodeLockRequest({ name, lease: toLeaseId(7n) });
  await expect(served.call(LockMethods.lock, lock)).rejects.toThrow("requested lease not found");
  expect(log.mock.calls.filter(([level]) => level === "error")).toEqual([]);
  log.mockRestore();
});

const queue = utf8Encode("q");
const ownKey = utf8Encode("q/1");

/** Starts a member with the leases 1 and 2. */
async function withLeases() {
  const served = await ServedMember.start();
  for (const id of [1n, 2n])
    await served.call(LeaseMethods.leaseGrant, encodeLeaseGrantRequest({ id: toLeaseId(id), ttl: 60 }));
  const campaign = (lease: bigint, value: string): TestCall =>
    served.begin(
      ElectionMethods.campaign,
      encodeCampaignRequest({ name: queue, lease: toLeaseId(lease), value: utf8Encode(value) }),
    );
  const leader = async () => {
    const { header, kv = new Uint8Array(0) } = decodeLeaderResponse(
      await served.call(ElectionMethods.leader, encodeLeaderRequest({ name: queue })),
    );
    const pair = decodeKeyValue(kv);
    return { ...pair, key: utf8Decode(pair.key), value: utf8Decode(pair.value), at: header?.revision };
  };
  const put = (key: string, value = "") =>
    served.call(KVMethods.put, encodePutRequest({ key: utf8Encode(key), value: utf8Encode(value) }));
  const observe = async () => {
    const stream = served.stream(ElectionMethods.observe);
    stream.send(encodeLeaderRequest({ name: queue }));
    stream.halfClose();
    await served.clock.advance(10);
    const seen = async (): Promise<string[]> => {
      await served.clock.advance(10);
      return stream.answers
        .splice(0)
        .map(decodeLeaderResponse)
        .map(({ header, kv }) => `${kv && utf8Decode(decodeKeyValue(kv).value)}@${header?.revision}`);
    };
    return { stream, seen };
  };
  return { served, campaign, leader, put, observe };
}

test("the header of a lock has the revision at which it was won, and that of unlock the one of the deletion", async () => {
  const { served } = await withLeases();
  const lock = (lease: bigint) =>
    served.begin(LockMethods.lock, encodeLockRequest({ name: queue, lease: toLeaseId(lease) }));
  const first = decodeLockResponse(await served.answerTo(lock(1n)));
  const second = lock(2n);
  await served.clock.advance(10);
  const unlocked = decodeUnlockResponse(await served.call(LockMethods.unlock, encodeUnlockRequest({ key: first.key })));
  expect(
    [first, unlocked, decodeLockResponse(await served.answerTo(second))].map(({ header }) => header?.revision),
  ).toEqual([2, 4, 4]);
});

test.each([
  ["Lock", LockMethods.lock, encodeLockRequest({ name: queue })],
  ["Campaign", ElectionMethods.campaign, encodeCampaignRequest({ name: queue, value: new Uint8Array(1000) })],
])("%s keeps only a copy of the name while it waits", async (_, path, message) => {
  const served = await ServedMember.start();
  const whenFirst = vi.spyOn(LockQueue.prototype, "whenFirst");
  const call = served.begin(path, message);
  const forget = vi.spyOn(call.serverCall, "forgetMessage");
  await served.answerTo(call);
  expect([forget.mock.calls, whenFirst.mock.calls[0]?.[0].buffer.byteLength]).toEqual([[[1]], 1]);
  whenFirst.mockRestore();
});

test("a leader that campaigns again keeps its queue position, and its key is written only if the value has changed", async () => {
  const { served, campaign, leader } = await withLeases();
  const states = [];
  for (const value of ["a", "a", "b"]) {
    const response = decodeCampaignResponse(await served.answerTo(campaign(1n, value)));
    expect(response).toMatchObject({
      header: { revision: 2 },
      leader: { name: queue, key: ownKey, rev: 2, lease: 1n },
    });
    states.push(await leader());
  }
  const first = { key: "q/1", value: "a", lease: 1n, createRevision: 2, modRevision: 2, version: 1, at: 2 };
  expect(states).toEqual([first, first, { ...first, value: "b", modRevision: 3, version: 2, at: 3 }]);
});

test("a campaign does not write its value into a key that was deleted after the campaign had found it", async () => {
  const { served, campaign } = await withLeases();
  await served.answerTo(campaign(1n, "a"));
  campaign(1n, "b");
  await served.call(KVMethods.deleteRange, encodeDeleteRangeRequest({ key: ownKey }));
  await served.clock.advance(10);
  expect(served.member.stateMachine.store.state(ownKey)).toBeUndefined();
});

test("proclaim and resign act only on the key with the leader's revision, and proclaim sets the lease that it names", async () => {
  const { served, campaign, leader } = await withLeases();
  await served.answerTo(campaign(1n, "a"));
  const keyAt = (rev: number) => ({ name: queue, key: ownKey, rev, lease: toLeaseId(2n) });
  const proclaim = (rev: number) =>
    served.call(ElectionMethods.proclaim, encodeProclaimRequest({ leader: keyAt(rev), value: utf8Encode("b") }));
  const resign = async (rev: number) =>
    decodeResignResponse(await served.call(ElectionMethods.resign, encodeResignRequest({ leader: keyAt(rev) }))).header
      ?.revision;
  await expect(proclaim(1)).rejects.toThrow("election: not leader");
  expect([await resign(1), await leader()]).toMatchObject([2, { value: "a", lease: 1n }]);
  expect([decodeProclaimResponse(await proclaim(2)).header?.revision, await leader()]).toMatchObject([
    3,
    { value: "b", lease: 2n },
  ]);
  expect(await resign(2)).toBe(4);
  await expect(leader()).rejects.toThrow("election: no leader");
});

test("an observer gets each value once, waits through times without a leader, and is sent nothing while it does not read", async () => {
  const { served, put, observe } = await withLeases();
  await put("q/1", "a");
  const { stream, seen } = await observe();
  await served.call(KVMethods.deleteRange, encodeDeleteRangeRequest({ key: ownKey }));
  expect(await seen()).toEqual(["a@2"]);
  await put("q0", "other");
  stream.reads = false;
  for (const value of "bcd") await put("q/2", value);
  expect(await seen()).toEqual(["b@5"]);
  stream.drain();
  expect(await seen()).toEqual(["c@7", "d@7"]);
});

test.each([
  ["waits for a leader", [], []],
  ["follows a leader", ["a"], ["a@2", "a@2"]],
])("an observer that %s reads the keys again if its events are compacted", async (_, values, expected) => {
  const { served, put, observe } = await withLeases();
  for (const value of values) await put("q/1", value);
  const watch = vi.spyOn(LockQueue.prototype, "watch");
  const { seen } = await observe();
  watch.mock.results[0]?.value.compacted();
  expect([await seen(), watch.mock.calls.length, served.member.watches.channelCount]).toEqual([expected, 2, 1]);
  watch.mockRestore();
  await put("q/1", "b");
  expect(await seen()).toEqual([`b@${values.length + 2}`]);
});

/** Lets all calls come from the user `alice`, with authentication on. */
function asAlice(served: ServedMember) {
  const { auth } = served.member.stateMachine;
  const alice = { username: "alice", authRevision: 1 };
  vi.spyOn(auth, "isEnabled", "get").mockReturnValue(true);
  const identify = vi.spyOn(Users.prototype, "identify").mockReturnValue(alice);
  onTestFinished(() => identify.mockRestore());
  return { alice, checkUser: vi.spyOn(auth, "checkUser"), checkKeys: vi.spyOn(auth, "checkKeys") };
}

test("with authentication, a lock call needs a user, and its requests are made as this user", async () => {
  const { served } = await withLeases();
  const { alice, checkUser } = asAlice(served);
  const propose = vi.spyOn(served.member, "whenProposed").mockRejectedValue(new KvError("timeout"));
  const unlock = () => served.call(LockMethods.unlock, encodeUnlockRequest({ key: ownKey }));
  checkUser.mockReturnValue("userEmpty");
  await expect(unlock()).rejects.toThrow("user name is empty");
  checkUser.mockReturnValue(undefined);
  await expect(unlock()).rejects.toThrow("request timed out");
  expect(propose.mock.calls.map(([, , who]) => who)).toEqual([
    {
      ...alice,
      caller: expect.objectContaining({ path: LockMethods.unlock }),
      author: expect.objectContaining({ user: "alice", address: "127.0.0.1" }),
    },
  ]);
});

test("the leader of an election is told only to a user who may read all its keys, and refusals have etcd's code", async () => {
  const { served, put, leader, observe } = await withLeases();
  await put("q/1", "secret");
  const { alice, checkUser, checkKeys } = asAlice(served);
  checkUser.mockReturnValue(undefined);
  checkKeys.mockReturnValue("permissionDenied");
  const refuse = vi.spyOn(served.refusals, "refuse");
  await expect(leader()).rejects.toThrow("permission denied");
  const { stream, seen } = await observe();
  expect([await seen(), stream.failure]).toEqual([[], "etcdserver: permission denied"]);
  expect(checkKeys).toHaveBeenLastCalledWith(alice, "read", utf8Encode("q/"), utf8Encode("q0"));
  expect(refuse.mock.calls.find(([call]) => call.path === ElectionMethods.observe)?.[2]).toBe(2);
});
