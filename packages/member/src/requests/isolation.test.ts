import { expect, test } from "vitest";
import { MemoryCluster } from "../testing/cluster.ts";
import { startBeforeLag, valueAt } from "../testing/lagging.ts";
import { hasCaughtUp } from "./isolation.ts";

test.each([
  [5, Number.POSITIVE_INFINITY, true],
  [3000, Number.POSITIVE_INFINITY, false],
  [2000, 3000, false],
  [1000, 3000, true],
  [3000, 3000, true],
])("a member whose read takes %d ms, after one of %d ms, has caught up: %s", (readMs, beforeMs, expected) => {
  expect(hasCaughtUp(readMs, beforeMs, 1000)).toBe(expected);
});

test.each(["follower", "leader"])("the reads at a %s that is cut off fail within 2.5 s, each time", async (role) => {
  const cluster = await MemoryCluster.start(3);
  for (let round = 0; round < 2; round++) {
    const member = cluster.up().find(({ isLeader }) => isLeader === (role === "leader"));
    cluster.isolate(cluster.nameOf(member));
    const reads = Promise.allSettled([member.whenLinearizable(), member.leases.timeToLive(1n, false)]);
    expect((await cluster.settle(reads, 2500)).map(({ reason }) => reason.code)).toEqual(["noLeader", "noLeader"]);
    expect(member.isolation.state).toBe("leaderless");
    cluster.heal();
    await cluster.clock.until(() => member.isolation.state === "connected");
  }
});

test.each([1, 2, 3, 4, 5])("an ordinary election isolates no member, and fails no read (seed %i)", async (seed) => {
  const cluster = await MemoryCluster.start(3, { seed });
  cluster.kill(cluster.nameOf(cluster.leader()));
  await cluster.settle(Promise.all(cluster.up().map((member) => member.whenLinearizable())));
  expect(cluster.up().map(({ isolation }) => isolation.count)).toEqual([0, 0]);
});

test("a member is isolated until it has caught up after a cut, but not if it only lags", async () => {
  const { cluster, missRows } = await startBeforeLag({ overrides: { snapshotCount: 10_000 } });
  const member = cluster.node("m3").running;
  member.holdEntries(true);
  await missRows();
  await cluster.clock.advance(10_000);
  expect(member.isolation.state).toBe("connected");
  cluster.isolate("m3");
  await cluster.clock.advance(3000);
  cluster.heal();
  await cluster.clock.advance(20_000);
  expect(member.isolation.state).toBe("catching-up");
  member.holdEntries(false);
  await cluster.clock.advance(500);
  expect([member.isolation.state, valueAt(member, "k59")]).toEqual(["connected", "v"]);
});
