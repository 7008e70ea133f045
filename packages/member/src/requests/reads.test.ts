import { KvError } from "@quorate/api";
import { type MemberId, newScheduler } from "@quorate/base";
import { VirtualClock } from "@quorate/base/testing";
import { expect, test } from "vitest";
import type { RequestIds } from "@quorate/datadir";
import { MemoryCluster } from "../testing/cluster.ts";
import { LinearizableReads, type ReadWaiter } from "./reads.ts";

const leader = 1n as MemberId;

/** Returns reads that take 1 ms each to answer. The test runs the turns of the clock. */
function slowReads() {
  const clock = new VirtualClock();
  let serial = 0;
  const ids = {
    origin: 7,
    nextSerial: () => (serial += 1),
    whole: (one: number) => (7n << 48n) | BigInt(one),
  } as unknown as RequestIds;
  const reads = new LinearizableReads(newScheduler(clock), ids, 1_000);
  const answered: number[] = [];
  const failed: number[] = [];
  const add = (count: number, from = 0): void => {
    for (let i = from; i < from + count; i++) {
      const waiter: ReadWaiter = {
        ready: () => {
          answered.push(i);
          clock.spend(1);
        },
        fail: () => {
          failed.push(i);
          clock.spend(1);
        },
      };
      reads.add(waiter);
    }
  };
  const confirm = (applied = 5): void => {
    let context: Uint8Array = new Uint8Array(0);
    reads.ask(leader, 1, (passed) => {
      context = passed;
    });
    reads.onConfirmed([{ index: 5, context }], applied);
  };
  return { reads, clock, answered, failed, add, confirm };
}

test("a waiter learns that the leader is confirmed before the read index is applied", () => {
  const { reads, confirm } = slowReads();
  const events: string[] = [];
  const note = (event: string) => (): void => void events.push(event);
  reads.add({ confirmed: note("confirmed"), fail: note("failed") });
  reads.add({ ready: note("ready"), fail: note("failed") });
  confirm(4);
  expect(events).toEqual(["confirmed"]);
  reads.onApplied(5);
  expect(events).toEqual(["confirmed", "ready"]);
});

test("many reads with the same read index are answered in order over several turns", () => {
  const { clock, answered, add, confirm } = slowReads();
  add(100);
  confirm();
  expect(answered.length).toBeLessThan(40);
  let count = 1;
  for (; clock.waitingTurns > 0; count++) clock.runTurn();
  expect(count).toBeGreaterThan(3);
  expect(answered).toEqual(Array.from({ length: 100 }, (_, i) => i));
});

test("reads that are confirmed later are answered after those that are still waiting", () => {
  const { clock, answered, add, confirm } = slowReads();
  add(40);
  confirm();
  add(10, 40);
  confirm();
  expect(answered.length).toBeLessThan(40);
  clock.runTurns();
  expect(answered).toEqual(Array.from({ length: 50 }, (_, i) => i));
});

test("reads that wait for a later turn fail when the member stops", () => {
  const { reads, clock, answered, failed, add, confirm } = slowReads();
  add(60);
  confirm();
  const before = answered.length;
  reads.failAll(new KvError("stopped"));
  expect(failed.length).toBe(60 - before);
  clock.runTurns();
  expect(answered.length).toBe(before);
});

test("thousands of reads that wait for a lost leader fail over several turns", () => {
  const { reads, clock, failed, add } = slowReads();
  add(50);
  reads.ask(leader, 1, () => undefined);
  add(50, 50);
  reads.onLeadChanged(2n as MemberId);
  expect(failed).toEqual([]);
  clock.spend(2_000);
  reads.expire();
  expect(failed.length).toBeLessThan(20);
  clock.runTurns();
  expect(failed.sort((a, b) => a - b)).toEqual(Array.from({ length: 100 }, (_, i) => i));
});

test("a read index counts as failed after a change of the leader, and as slow after a late answer or a timeout", () => {
  const { reads, clock, add, confirm } = slowReads();
  add(1);
  reads.ask(leader, 1, () => undefined);
  reads.onLeadChanged(2n as MemberId);
  expect([reads.failed, reads.slow]).toEqual([1, 0]);
  add(1);
  reads.ask(leader, 1, () => undefined);
  reads.onConfirmed([{ index: 5, context: new Uint8Array(8) }], 5);
  expect([reads.failed, reads.slow]).toEqual([1, 1]);
  clock.spend(2_000);
  reads.expire();
  expect([reads.failed, reads.slow]).toEqual([1, 2]);
  add(1);
  confirm();
  clock.runTurns();
  expect([reads.failed, reads.slow]).toEqual([1, 2]);
});

test("thousands of reads that continue after a promise do so in several turns", () => {
  for (const isRefused of [false, true]) {
    const { reads, clock, confirm } = slowReads();
    let done = 0;
    const end = (): void => {
      done += 1;
    };
    for (let i = 0; i < 5000; i++) reads.add({ ready: end, fail: end });
    if (isRefused) {
      clock.spend(2000);
      reads.expire();
    } else confirm();
    expect(done).toBeLessThanOrEqual(1024);
    clock.runTurns();
    expect(done).toBe(5000);
  }
});

test.each([
  [[1, 1, 1], 1],
  [[0, 0, 0], 1],
  [[1, 0, 0], 1],
  [[0, 2, 2], 2],
  [[1, 0, 2, 2], 2],
  [[1, 2, 3], 3],
])("while the leader is connected since %j in successive turns, a read makes %i requests", (turns, expected) => {
  const { reads, add } = slowReads();
  add(1);
  let requests = 0;
  for (const connectedMs of turns) reads.ask(leader, connectedMs, () => (requests += 1));
  expect(requests).toBe(expected);
});

test("a follower repeats a lost read within a heartbeat after its leader has reconnected", async () => {
  const cluster = await MemoryCluster.start(3);
  const member = cluster.up().find(({ isLeader }) => !isLeader);
  cluster.isolate(cluster.nameOf(member));
  let isAnswered = false;
  const read = member.whenLinearizable().then(() => (isAnswered = true));
  await cluster.clock.advance(50);
  expect(isAnswered).toBe(false);
  cluster.heal();
  await cluster.clock.advance(member.options.heartbeatMs + 10);
  expect(isAnswered).toBe(true);
  await read;
});
