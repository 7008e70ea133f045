import { toLeaseId } from "@quorate/base";
import { expect, test, vi } from "vitest";
import { MemoryCluster, Node } from "../testing/cluster.ts";
import { edit } from "../testing/scripted-leader.ts";

const lease = toLeaseId(7n);
const never = () => new Promise(() => {});

/** Three voters, a learner and a lease. */
async function start() {
  const cluster = await MemoryCluster.start(3);
  const leader = cluster.leader();
  const followers = cluster.up().filter((member) => member !== leader);
  cluster.nodes.set("m4", new Node("m4"));
  await cluster.clock.advance(6000);
  await cluster.settle(leader.changes.add(["http://m4:2380"], true));
  const learner = await cluster.boot("m4", "existing");
  await cluster.clock.advance(6000);
  for (const { stateMachine } of cluster.up()) stateMachine.leases.grant(lease, 5);
  /** Cuts the power of the leader, and returns the outcomes that have arrived shortly after the election. */
  const outcomesOf = async (calls) => {
    const outcomes = [];
    const note = (outcome) => outcomes.push(outcome);
    for (const call of calls) call.then(note, note);
    await cluster.clock.advance(50);
    expect(outcomes).toEqual([]);
    cluster.kill(cluster.nameOf(leader));
    await cluster.clock.until(() => cluster.leader() !== undefined);
    await cluster.clock.advance(300);
    return outcomes;
  };
  return { leader, followers, learner, outcomesOf };
}

test.each([
  ["a renewal", ({ leases }) => leases.keepAlive(lease), 5],
  ["a batch of renewals", ({ leases }) => Promise.all([leases.keepAlive(lease), leases.keepAlive(lease)]), [5, 5]],
  ["a request for a TTL", ({ leases }) => leases.timeToLive(lease, false), { grantedTtlSeconds: 5 }],
  ["a request for a plan", ({ operations }) => operations.plan([edit("remove", "m4")]), { edits: [{ member: "m4" }] }],
])("the next leader answers %s that waits for a silent one", async (_, call, expected) => {
  const { leader, followers, outcomesOf } = await start();
  vi.spyOn(leader.leases, "answer").mockImplementation(never);
  vi.spyOn(leader.operations, "answer").mockImplementation(never);
  expect(await outcomesOf(followers.map(call))).toMatchObject([expected, expected]);
});

test.each(["before", "after"])("a promotion succeeds if the leader falls silent %s it", async (when) => {
  const { leader, followers, learner, outcomesOf } = await start();
  const promote = leader.changes.promoteAsLeader.bind(leader.changes);
  vi.spyOn(leader.changes, "promoteAsLeader").mockImplementation(
    when === "before" ? never : (id) => promote(id).then(never),
  );
  expect(await outcomesOf([followers[0].changes.promote(learner.id)])).toEqual([undefined]);
  expect(learner.isLearner).toBe(false);
});
