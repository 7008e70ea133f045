import { anonymous } from "@quorate/state";
import { KvError } from "@quorate/api";
import { type MemberId, newScheduler } from "@quorate/base";
import { VirtualClock } from "@quorate/base/testing";
import { expect, test } from "vitest";
import { RequestIds } from "@quorate/datadir";
import type { Member } from "../member.ts";
import { MemoryCluster } from "../testing/cluster.ts";
import { type Waiter, PendingProposals } from "./pending-proposals.ts";

test("a proposal counts towards the byte limit until its outcome, and each waiter receives exactly one outcome", async () => {
  const clock = new VirtualClock();
  const ids = new RequestIds(7n as MemberId, 0);
  const proposals = new PendingProposals<string>(newScheduler(clock), ids, 1000);
  const outcomes: string[] = [];
  const waiter = (name: string): Waiter<string> => ({
    settle: () => outcomes.push(`${name} settled`),
    fail: () => outcomes.push(`${name} failed`),
  });
  const data = new Uint8Array(10);
  for (const [serial, name] of ["taken", "lost", "late"].entries()) proposals.queue(serial, data, waiter(name));
  expect(proposals.bytes).toBe(30);
  proposals.markProposed(1, 3);
  expect(proposals.bytes).toBe(30);
  proposals.take(ids.origin, 0)?.settle("");
  expect(proposals.take(ids.origin, 0)).toBeUndefined();
  expect(proposals.bytes).toBe(20);
  proposals.repeatBefore(2);
  expect(proposals.bytes).toBe(0);
  proposals.queue(3, data, waiter("refused"));
  proposals.failQueued(new KvError("timeout"));
  proposals.queue(4, data, waiter("expired"));
  await clock.advance(1000);
  proposals.expire(() => new KvError("timeout"));
  proposals.queue(5, data, waiter("stopped"));
  proposals.failAll(new KvError("stopped"));
  expect(proposals.bytes).toBe(0);
  expect(outcomes).toEqual([
    "taken settled",
    "lost failed",
    "late failed",
    "refused failed",
    "expired failed",
    "stopped failed",
  ]);
});

test("the largest part of hundreds of megabytes that wait for a leader is proposed in later turns", () => {
  const proposals = new PendingProposals<string>(
    newScheduler(new VirtualClock()),
    new RequestIds(7n as MemberId, 0),
    1000,
  );
  const waiter = { settle: () => undefined, fail: () => undefined };
  for (const [serial, bytes] of [900, 50, 50, 1, 5000, 10, 1, 1, 1, 1].entries()) {
    proposals.queue(serial, new Uint8Array(bytes), waiter);
  }
  const parts: number[][] = [];
  while (proposals.queuedCount > 0) {
    const some = proposals.queuedData({ bytes: 1000, count: 4 });
    parts.push(some.map(({ length }) => length));
    proposals.markProposed(1, some.length);
  }
  expect(parts).toEqual([[900, 50, 50], [1], [5000], [10, 1, 1, 1], [1]]);
  expect(proposals.waitingCount).toBe(10);
});

test("thousands of proposals that were lost with a leader fail over several turns, and free their bytes at once", () => {
  const clock = new VirtualClock();
  const proposals = new PendingProposals<string>(newScheduler(clock), new RequestIds(7n as MemberId, 0), 1000);
  const failed: number[] = [];
  for (let serial = 0; serial < 100; serial++) {
    const fail = (): void => {
      failed.push(serial);
      clock.spend(1);
    };
    proposals.queue(serial, new Uint8Array(10), { settle: () => undefined, fail });
    if (serial === 49) proposals.markProposed(1, 50);
  }
  proposals.repeatBefore(2);
  proposals.failQueued(new KvError("raftProposalDropped"));
  expect(failed.length).toBeLessThan(20);
  expect(proposals.bytes).toBe(0);
  clock.runTurns();
  expect(failed.sort((a, b) => a - b)).toEqual(Array.from({ length: 100 }, (_, i) => i));
});

test("proposals that wait for a leader are refused above a limit in bytes", async () => {
  const cluster = await MemoryCluster.start(3, { overrides: { requestBytesMax: 200 * 1024 * 1024 } });
  const leader = cluster.leader();
  const follower = cluster.up().find((member) => member !== leader);
  for (const member of cluster.up()) if (member !== follower) cluster.kill(cluster.nameOf(member));
  await cluster.clock.advance(3000);
  const codes: string[] = [];
  for (let i = 0; i < 3; i++) {
    follower?.propose(
      4,
      new Uint8Array(100 * 1024 * 1024),
      {
        settle: () => codes.push("accepted"),
        fail: (error) => codes.push(error instanceof KvError ? error.code : String(error)),
      },
      anonymous,
    );
  }
  expect(codes).toEqual(["tooManyRequests"]);
  expect(follower?.counters().proposalsPending).toBe(2);
  await cluster.clock.advance(8000);
  expect(codes).toEqual(["tooManyRequests", "contextDeadlineExceeded", "contextDeadlineExceeded"]);
  expect(follower?.counters().proposalsPending).toBe(0);
});

test("a request of more than 10 MiB is applied by all members if --max-request-bytes permits it", async () => {
  const cluster = await MemoryCluster.start(3, { overrides: { requestBytesMax: 20 * 1024 * 1024 } });
  const leader = cluster.leader() as Member;
  await cluster.settle(cluster.put(leader, "large", "x".repeat(12 * 1024 * 1024)));
  await cluster.clock.until(() => cluster.up().every((member) => member.applied === leader.applied));
  expect(cluster.up().length).toBe(3);
  expect(new Set(await cluster.hashes()).size).toBe(1);
});

test("the observer gets the latency of applied and of failed proposals, with the time before their proposal", () => {
  const clock = new VirtualClock();
  const ids = new RequestIds(7n as MemberId, 0);
  const ended: unknown[] = [];
  const observer = { onProposalEnded: (...facts: unknown[]) => void ended.push(facts) };
  const proposals = new PendingProposals<string>(newScheduler(clock), ids, 1000, observer);
  const waiter = { settle: () => undefined, fail: () => undefined };
  proposals.queue(1, new Uint8Array(1), { ...waiter, startedMs: clock.nowMs() - 5 }, 0, 4);
  proposals.queue(2, new Uint8Array(1), waiter, 0, 6);
  proposals.queue(3, new Uint8Array(1), waiter);
  proposals.markProposed(1, 3);
  clock.advanceSync(20);
  proposals.take(ids.origin, 1);
  proposals.failAll(new KvError("stopped"));
  expect(ended).toEqual([
    [4, true, 25],
    [6, false, 20],
  ]);
});

/** Returns proposals with a time limit of 1 s. Raft has accepted one of them in term 1. */
function withProposal(caller, onlyTerm = 0) {
  const clock = new VirtualClock();
  const ids = new RequestIds(7n as MemberId, 0);
  const proposals = new PendingProposals<string>(newScheduler(clock), ids, 1000);
  const errors = [];
  const waiter = { caller, fail: ({ code }) => errors.push(code) };
  proposals.queue(1, new Uint8Array(1), waiter, onlyTerm);
  proposals.markProposed(1, 1);
  return { clock, proposals, waiter, errors };
}

test.each([
  ["a waiting caller", 1, [], { caller: { deadlineMs: 501 } }],
  ["no later term", 0, [], { caller: {}, term: 1 }],
  ["a cancelled call", 0, ["contextDeadlineExceeded"], { caller: { cancelled: true } }],
  ["a passed deadline", 0, ["contextDeadlineExceeded"], { caller: { deadlineMs: 500 } }],
  ["a passed time limit", 0, ["contextDeadlineExceeded"], { caller: {}, ms: 1000 }],
  ["no caller", 0, ["timeoutDueToLeaderFail"], {}],
  ["onlyTerm", 0, ["timeoutDueToLeaderFail"], { caller: {}, onlyTerm: 1 }],
])(
  "rule 16: a missing proposal with %s is queued %i times",
  (_, queued, expected, { caller, onlyTerm, term = 2, ms = 500 }) => {
    const { clock, proposals, errors } = withProposal(caller, onlyTerm);
    clock.advanceSync(ms);
    proposals.repeatBefore(term);
    proposals.failAbandoned();
    expect([proposals.queuedCount, errors]).toEqual([queued, expected]);
    proposals.verify();
  },
);

test("a repeated proposal keeps its first time limit", () => {
  const { clock, proposals, errors } = withProposal({});
  clock.advanceSync(900);
  proposals.repeatBefore(2);
  proposals.markProposed(2, 1);
  clock.advanceSync(100);
  proposals.expire(() => new KvError("timeout"));
  expect(errors).toEqual(["timeout"]);
});

test("a snapshot leaves the outcome of a newer proposal unknown, also if an older one was repeated after it", () => {
  const { proposals, waiter, errors } = withProposal({});
  proposals.queue(2, new Uint8Array(1), waiter);
  proposals.markProposed(2, 1);
  proposals.repeatBefore(2);
  proposals.markProposed(2, 1);
  proposals.failUpTo(proposals.lastProposed, () => new KvError("timeout"));
  proposals.repeatBefore(3);
  expect([proposals.queuedCount, errors]).toEqual([0, ["timeout", "timeout"]]);
});
