import {
  decodeLeaseGrantRequest,
  decodeLeaseGrantResponse,
  decodeLeaseKeepAliveResponse,
  decodeLeaseLeasesResponse,
  decodeLeaseTimeToLiveResponse,
  encodeLeaseGrantRequest,
  encodeLeaseKeepAliveRequest,
  encodeLeaseRevokeRequest,
  encodeLeaseTimeToLiveRequest,
  encodePutRequest,
  KVMethods,
  LeaseMethods,
} from "@quorate/api";
import { type LeaseId, toLeaseId, utf8Decode, utf8Encode } from "@quorate/base";
import { expect, test, vi } from "vitest";
import { ServedMember } from "../testing/served-member.ts";

async function grant(served: ServedMember, ttl: number, id = 0n): Promise<{ id: LeaseId; ttl: number }> {
  const request = encodeLeaseGrantRequest({ id: toLeaseId(id), ttl });
  return decodeLeaseGrantResponse(await served.call(LeaseMethods.leaseGrant, request));
}

test("a lease without an id gets a positive id, and a short TTL is raised to the minimum", async () => {
  const served = await ServedMember.start();
  const { id, ttl } = await grant(served, -5);
  expect(id).toBeGreaterThan(0n);
  expect(ttl).toBe(2);
});

test("refused lease requests have the same texts as in etcd", async () => {
  const served = await ServedMember.start();
  await grant(served, 10, -7n);
  await expect(grant(served, 10, -7n)).rejects.toThrow("etcdserver: lease already exists");
  await expect(grant(served, 9_000_000_001)).rejects.toThrow("etcdserver: too large lease TTL");
  const unknown = encodeLeaseRevokeRequest({ id: toLeaseId(1n) });
  await expect(served.call(LeaseMethods.leaseRevoke, unknown)).rejects.toThrow("requested lease not found");
});

test("at its limit of leases, a member refuses grants without an alarm, until a lease is revoked", async () => {
  const served = await ServedMember.start();
  Object.assign(served.member.options, { leasesMax: 1 });
  const { id } = await grant(served, 10);
  await expect(grant(served, 10)).rejects.toThrow("database space exceeded");
  await served.call(LeaseMethods.leaseRevoke, encodeLeaseRevokeRequest({ id }));
  await grant(served, 10);
  expect(served.member.stateMachine.alarms.size).toBe(0);
});

test("a keep-alive stream answers in order, accepts unknown leases, and ends after the client's last request", async () => {
  const served = await ServedMember.start();
  const { id } = await grant(served, 10);
  const stream = served.stream(LeaseMethods.leaseKeepAlive);
  for (const lease of [id, toLeaseId(1n), id]) stream.send(encodeLeaseKeepAliveRequest({ id: lease }));
  await served.clock.until(() => stream.answers.length === 3);
  expect(stream.answers.map(decodeLeaseKeepAliveResponse).map((answer) => [answer.id, answer.ttl])).toEqual([
    [id, 10],
    [1n, 0],
    [id, 10],
  ]);
  expect(stream.isEnded).toBe(false);
  stream.halfClose();
  expect(stream.isEnded).toBe(true);
});

test("time-to-live returns the remaining time and the keys of a lease, and -1 for an unknown lease", async () => {
  const served = await ServedMember.start();
  const { id } = await grant(served, 60);
  const key = utf8Encode("k");
  await served.call(KVMethods.put, encodePutRequest({ key, lease: id }));
  const ask = async (lease: LeaseId): Promise<unknown> => {
    const request = encodeLeaseTimeToLiveRequest({ id: lease, keys: true });
    const answer = decodeLeaseTimeToLiveResponse(await served.call(LeaseMethods.leaseTimeToLive, request));
    return [answer.ttl, answer.grantedTtl, answer.keys.length];
  };
  await served.clock.advance(1500);
  expect(await ask(id)).toEqual([58, 60, 1]);
  expect(await ask(toLeaseId(5n))).toEqual([-1, 0, 0]);
});

test("the list of leases is sorted by expiry", async () => {
  const served = await ServedMember.start();
  for (const [id, ttl] of [
    [1n, 30],
    [2n, 10],
    [3n, 20],
  ] as const) {
    await grant(served, ttl, id);
  }
  const { leases } = decodeLeaseLeasesResponse(await served.call(LeaseMethods.leaseLeases, new Uint8Array(0)));
  expect(leases.map(({ id }) => id)).toEqual([2n, 3n, 1n]);
});

test("the keys of a large lease and the list of many leases are encoded in several turns", async () => {
  const served = await ServedMember.start();
  const { clock } = served;
  const { id } = await grant(served, 600);
  const count = 3000;
  for (let i = 0; i < count; i++) {
    served.begin(KVMethods.put, encodePutRequest({ key: utf8Encode(String(i)), lease: id }));
    served.begin(LeaseMethods.leaseGrant, encodeLeaseGrantRequest({ id: toLeaseId(BigInt(i + 1)), ttl: 600 }));
  }
  await clock.until(() => served.member.stateMachine.leases.size === count + 1);
  // Each reading of the clock takes three milliseconds, so that turns reach their time limit.
  const nowMs = clock.nowMs.bind(clock);
  let readings = 0;
  clock.nowMs = () => nowMs() + 3 * readings++;
  const answerLater = async (path: string, request: Uint8Array): Promise<Uint8Array> => {
    const call = served.begin(path, request);
    for (let i = 0; i < 200; i++) await Promise.resolve();
    expect(call.answer === undefined).toBe(true);
    return served.answerTo(call);
  };
  const keys = await answerLater(LeaseMethods.leaseTimeToLive, encodeLeaseTimeToLiveRequest({ id, keys: true }));
  expect(new Set(decodeLeaseTimeToLiveResponse(keys).keys.map(utf8Decode)).size).toBe(count);
  const leases = await answerLater(LeaseMethods.leaseLeases, new Uint8Array(0));
  expect(new Set(decodeLeaseLeasesResponse(leases).leases.map((lease) => lease.id)).size).toBe(count + 1);
});

test("thousands of requests for lists of leases or keys share a few lists, even if their clients cancel them", async () => {
  const served = await ServedMember.start();
  const { id } = await grant(served, 600);
  await served.call(KVMethods.put, encodePutRequest({ key: utf8Encode("k"), lease: id }));
  const { lessor, stateMachine } = served.member;
  const lists = [vi.spyOn(lessor, "list"), vi.spyOn(stateMachine.leases, "slotsOf")];
  const requests = [
    [LeaseMethods.leaseLeases, new Uint8Array(0)],
    [LeaseMethods.leaseTimeToLive, encodeLeaseTimeToLiveRequest({ id, keys: true })],
  ] as const;
  for (const [path, message] of requests) {
    for (let i = 0; i < 2000; i++) served.begin(path, message).cancel();
  }
  const [leases, keys] = await Promise.all(requests.map(([path, message]) => served.call(path, message)));
  expect(decodeLeaseLeasesResponse(leases as Uint8Array).leases).toEqual([{ id }]);
  expect(decodeLeaseTimeToLiveResponse(keys as Uint8Array).keys.map(utf8Decode)).toEqual(["k"]);
  for (const list of lists) expect(list.mock.calls.length).toBeLessThanOrEqual(2);
});

test("thousands of renewals that arrive together begin in several turns", async () => {
  const served = await ServedMember.start();
  const { id } = await grant(served, 600);
  const renewals = vi.spyOn(served.member.leases, "keepAlive");
  const streams = Array.from({ length: 1000 }, () => served.stream(LeaseMethods.leaseKeepAlive));
  for (const stream of streams) stream.send(encodeLeaseKeepAliveRequest({ id }));
  for (let i = 0; i < 100; i++) await Promise.resolve();
  expect(renewals.mock.calls.length).toBeLessThanOrEqual(128);
  await served.clock.until(() => streams.every(({ answers }) => answers.length === 1));
});

test("a short TTL reaches the log as the minimum, because a leader of etcd may have a lower one", async () => {
  const served = await ServedMember.start(["--election-timeout=5000"]);
  const propose = vi.spyOn(served.member, "propose");
  expect((await grant(served, 1)).ttl).toBe(8);
  expect(propose.mock.calls.map(([, body]) => decodeLeaseGrantRequest(body).ttl)).toEqual([8]);
});
