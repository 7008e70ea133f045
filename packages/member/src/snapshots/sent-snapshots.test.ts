import { toMemberId } from "@quorate/base";
import { MessageType, newMessage } from "@quorate/raft";
import { expect, test } from "vitest";
import { SentSnapshots } from "./sent-snapshots.ts";
import { MemoryCluster } from "../testing/cluster.ts";
import { lagging, valueAt } from "../testing/lagging.ts";

const a = toMemberId(1n);
const b = toMemberId(2n);

test("the log is compacted while a follower fails to receive each snapshot, and the follower can still catch up", async () => {
  const { cluster, leader } = await lagging();
  const m3 = cluster.node("m3").running;
  const receive = m3.receiveDatabase.bind(m3);
  let attempts = 0;
  m3.receiveDatabase = (index) => {
    attempts += 1;
    const fail = (): Promise<never> =>
      new Promise((_resolve, reject) => cluster.clock.startTimer(1000, () => reject(new Error("no space"))));
    return { ...receive(index), write: () => Promise.resolve(), commit: fail };
  };
  cluster.heal();
  for (let attempt = 1; attempt <= 4; attempt++) {
    await cluster.clock.until(() => attempts === attempt);
    const before = leader.applied;
    for (let i = 0; i < 50; i++) await cluster.settle(cluster.put(leader, `${i}`, `${attempt}`));
    expect(attempts).toBe(attempt);
    // The entries after the snapshot that is being sent stay. Earlier ones do not.
    expect(leader.raftStatus().firstIndex).toBeGreaterThan(before - 50);
    expect(leader.raftStatus().firstIndex).toBeLessThanOrEqual(before + 1);
  }
  m3.receiveDatabase = receive;
  await cluster.clock.until(() => valueAt(m3, "49") === "4");
});

test("entries are kept for the receiver of a snapshot until 30 seconds after it was sent", () => {
  const sent = new SentSnapshots();
  expect(sent.lowestIndex(0)).toBe(Number.POSITIVE_INFINITY);
  sent.begin(a, 10);
  sent.begin(b, 20);
  expect([sent.sending, sent.lowestIndex(1e9)]).toEqual([2, 10]);
  sent.end(a, true, 1000);
  expect([sent.sending, sent.lowestIndex(30_999), sent.lowestIndex(31_000)]).toEqual([1, 10, 20]);
  sent.end(b, false, 31_000);
  expect([sent.sending, sent.lowestIndex(31_000)]).toEqual([0, Number.POSITIVE_INFINITY]);
  sent.end(b, true, 31_000);
  expect(sent.lowestIndex(31_000)).toBe(Number.POSITIVE_INFINITY);
});

test("entries after a sent snapshot are not kept if its receiver already gets the next one", () => {
  const sent = new SentSnapshots();
  sent.begin(a, 10);
  sent.end(a, true, 0);
  sent.begin(b, 15);
  sent.begin(a, 20);
  expect(sent.lowestIndex(0)).toBe(15);
});

test("a follower that refuses each snapshot at once does not keep the leader from applying entries", async () => {
  const { cluster, leader } = await lagging();
  const m3 = cluster.node("m3").running;
  let attempts = 0;
  m3.receiveDatabase = () => {
    attempts += 1;
    throw new Error("no space");
  };
  cluster.heal();
  for (let i = 0; i < 500; i++) {
    leader.step(newMessage(MessageType.heartbeatResp, leader.id, m3.id, leader.term));
    await cluster.clock.advance(10);
  }
  expect(attempts).toBeGreaterThan(2);
  expect(attempts).toBeLessThan(8);
});

test("a receiver keeps the entries that it lacks as long as it catches up, but not when it stands still", () => {
  const sent = new SentSnapshots();
  const to = a;
  sent.begin(to, 100);
  sent.end(to, true, 0);
  const keptAt = (seconds: number, match: number) => {
    sent.onProgress(to, match, true, seconds * 1000);
    return sent.lowestIndex(seconds * 1000);
  };
  expect([keptAt(20, 200), keptAt(45, 300), keptAt(70, 300), keptAt(80, 300)]).toEqual([200, 300, 300, Infinity]);
});

test("large entries leave the memory before the next snapshot, but a leader keeps those that a follower lacks", async () => {
  const cluster = await MemoryCluster.start(3, { overrides: { snapshotCatchUpEntries: 10 } });
  const leader = cluster.leader() ?? expect.unreachable();
  const [near, away] = cluster.up().filter((member) => member !== leader);
  cluster.isolate(away.options.name);
  await cluster.settle(Promise.all(Array.from({ length: 300 }, () => cluster.put(leader, "k", "v".repeat(60_000)))));
  await cluster.clock.advance(300);
  const isTrimmed = () => [leader, near].map((member) => member.raftStatus().firstIndex > 250);
  expect(isTrimmed()).toEqual([false, true]);
  cluster.heal();
  await cluster.clock.until(() => away.applied === leader.applied);
  await cluster.settle(cluster.put(leader, "k", "last"));
  expect(isTrimmed()).toEqual([true, true]);
  cluster.kill(near.options.name);
  const restarted = await cluster.boot(near.options.name);
  await cluster.clock.until(() => restarted.publisher.isPublished);
  expect(restarted.stateMachine.store.revision).toBe(302);
});
