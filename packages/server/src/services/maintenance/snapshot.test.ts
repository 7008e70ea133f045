import { decodeSnapshotResponse, encodePutRequest, KVMethods, MaintenanceMethods } from "@quorate/api";
import { concatBytes, silentLogger, textOfBytes, utf8Encode } from "@quorate/base";
import { Metadata } from "@quorate/grpc";
import { MemoryCluster } from "@quorate/member/testing";
import { expect, test, vi } from "vitest";
import { ServedMember, type TestStream } from "../../testing/served-member.ts";

/** Starts a member with a database of 3 MB. */
async function start(): Promise<ServedMember> {
  const served = await ServedMember.start();
  for (let i = 0; i < 3; i++) {
    await served.call(KVMethods.put, encodePutRequest({ key: utf8Encode(`k${i}`), value: new Uint8Array(1_000_000) }));
  }
  return served;
}

function request(served: ServedMember, reads: boolean): TestStream {
  const stream = served.stream(MaintenanceMethods.snapshot);
  stream.reads = reads;
  stream.send(new Uint8Array(0));
  stream.halfClose();
  return stream;
}

test("a client that reads its snapshot gets all of it", async () => {
  const served = await start();
  const stream = request(served, true);
  await served.clock.until(() => stream.isEnded);
  const blobs = stream.answers.map((answer) => decodeSnapshotResponse(answer).blob);
  expect(concatBytes(blobs).length).toBeGreaterThan(3_000_000);
});

test("a snapshot ends if its client reads less than 5 MiB in 150 s, because the database grows meanwhile", async () => {
  const served = await start();
  const { backend } = served.member.storage;
  const fast = request(served, false);
  const slow = request(served, false);
  await served.clock.advance(1000);
  expect(backend.openReads()).toBe(2);
  for (let i = 0; i < 200; i++) fast.drain();
  await served.clock.advance(150_000);
  expect(slow.failure).toBe("etcdserver: request timed out");
  expect(fast.failure).toBeUndefined();
  expect(backend.openReads()).toBe(fast.isEnded ? 0 : 1);
});

test("clients that begin thousands of snapshots and cancel them cause only some log lines", async () => {
  const served = await ServedMember.start();
  const log = vi.spyOn(silentLogger, "log");
  for (let i = 0; i < 1200; i++) {
    const stream = request(served, false);
    await served.clock.settle();
    stream.cancel();
  }
  const lines = log.mock.calls.length;
  log.mockRestore();
  expect(lines).toBeGreaterThan(900);
  expect(lines).toBeLessThan(1100);
});

test("clients can read 64 snapshots at a time, and further ones are refused until one ends", async () => {
  const served = await start();
  const streams = Array.from({ length: 64 }, () => request(served, false));
  await served.clock.advance(100);
  const refused = request(served, false);
  await served.clock.advance(100);
  expect(refused.failure).toBe("etcdserver: too many requests");
  streams[0]?.cancel();
  const next = request(served, true);
  await served.clock.until(() => next.isEnded);
  expect(next.failure).toBeUndefined();
});

/** Requests snapshots with and without `hasleader` at a follower that has just missed a write. */
async function askLaggingFollower() {
  const cluster = await MemoryCluster.start(3);
  const follower = cluster.up().find(({ isLeader }) => !isLeader);
  const served = ServedMember.around(follower, cluster.clock);
  cluster.isolate(cluster.nameOf(follower));
  await cluster.settle(cluster.put(cluster.leader(), "missed", "v"));
  const streams = [new Metadata().add("hasleader", "true"), new Metadata()].map((metadata) =>
    served.stream(MaintenanceMethods.snapshot, metadata),
  );
  for (const stream of streams) {
    stream.send(new Uint8Array(0));
    stream.halfClose();
  }
  const outcomes = async () => {
    await cluster.clock.until(() => streams.every(({ isEnded, failure }) => isEnded || failure !== undefined));
    return streams.map(({ failure, answers }) => failure ?? textOfBytes(concatBytes(answers)).includes("missed"));
  };
  return { cluster, outcomes };
}

test("a partitioned member sends a snapshot only to a client that requires no leader", async () => {
  const { outcomes } = await askLaggingFollower();
  expect(await outcomes()).toEqual(["etcdserver: no leader", false]);
});

test("a follower that lags catches up before it sends a snapshot", async () => {
  const { cluster, outcomes } = await askLaggingFollower();
  await cluster.clock.advance(200);
  cluster.heal();
  expect(await outcomes()).toEqual([true, true]);
});
