import { describe, expect, test, vi } from "vitest";
import { entryAfter, machineWith, networkOf, urlOf, voter } from "../testing/facts.ts";
import { EventScheduler } from "../time/scheduler.ts";
import { Origin } from "../timelines/timeline-tree.ts";
import { MaintenanceOperator } from "./maintenance.ts";
import { Operators } from "./operators.ts";
import { RecoveryOperator } from "./recovery.ts";

const cluster = new Map([1n, 2n].map((id) => [`m${id}`, [urlOf(id)]]));

/** m1 leads, and m2 does not follow it. */
function setUp(ofLeader = {}, ofOther = {}) {
  const last = entryAfter(new Origin("flags").root, 5);
  const listed = [voter(1n), voter(2n)];
  const removed = [];
  const nodes = [machineWith(1n, last, { listed, removed, ...ofLeader }), machineWith(2n, last, ofOther)];
  for (const node of nodes) {
    Object.assign(node, { isAlive: true, startError: "", nextStart: {}, overrides: {}, initialCluster: { cluster } });
    Object.assign(node, { disk: { syncsResumeUs: 0 }, kill: vi.fn(), wipe: vi.fn() });
  }
  const leader = Object.assign(nodes[0].member, {
    isLeader: true,
    lead: 1n,
    linearizable: ({ ready }) => ready(),
    publisher: { isPublished: true },
    identity: { peer: () => ({ hasConflict: false }) },
    operations: { stored: [] },
    changes: { remove: vi.fn(async () => undefined) },
  });
  const scheduler = new EventScheduler();
  const world = {
    nodes,
    scheduler,
    plan: { seed: 1, restartUs: 0, operatorGapUs: 100_000, operators: [], maintenance: [] },
    network: networkOf(nodes),
    hasOneLog: true,
    guard: (action) => action(),
    note: vi.fn(),
    fail: vi.fn(),
    clusterAsSeenBy: () => cluster,
    runningMembers: () => [leader],
  };
  const operators = new Operators(world);
  const onDone = vi.fn();
  const runUntil = async (seconds) => {
    while (scheduler.nowUs < seconds * 1_000_000 && scheduler.step()) await Promise.resolve();
  };
  const recovery = new RecoveryOperator(world, operators, onDone);
  return { world, leader, other: nodes[1], listed, removed, operators, recovery, onDone, runUntil };
}

test("an operator removes a lost member of which the running ones have not heard yet", async () => {
  const { leader, operators, runUntil } = setUp();
  operators.replace({ name: "m9" }, 9n);
  operators.start();
  await runUntil(1);
  expect(leader.changes.remove).toHaveBeenCalledWith(9n);
});

test.each([true, false])("different hashes count only for a revision with keys (keys: %s)", async (hasKeys) => {
  const { world, leader, runUntil } = setUp();
  let hash = 0;
  leader.storage.hashKv = async () => ({ hash: hash++, compactRevision: 0, hasNoKeys: !hasKeys });
  world.plan.maintenance = ["hash"];
  new MaintenanceOperator(world).start();
  await runUntil(2);
  expect(world.fail.mock.calls.length > 0).toBe(hasKeys);
});

describe("after a disaster, the operator", () => {
  test.each([
    { does: "waits for a member that only lags", met: [], hasConflict: false, wipes: 0 },
    { does: "replaces a member that knows another disk of the leader", met: [["m1", 1]], hasConflict: false, wipes: 1 },
    { does: "replaces a member that a leader with a new disk has fenced", met: [], hasConflict: true, wipes: 1 },
  ])("$does", async ({ met, hasConflict, wipes }) => {
    const { leader, other, recovery, runUntil } = setUp({ isLater: true }, { met: new Map(met) });
    leader.identity.peer = () => ({ hasConflict });
    recovery.start();
    await runUntil(7);
    expect(other.wipe).toHaveBeenCalledTimes(wipes);
  });

  async function whileRejoining() {
    const all = setUp({}, { owner: undefined });
    all.recovery.start();
    await all.runUntil(7);
    expect(all.other.overrides).toEqual({ rejoin: true });
    return all;
  }

  test.each([
    ["names no running member", "http://typo", ""],
    ["is outdated", urlOf(1n), "error validating peerURLs"],
  ])("corrects an --initial-cluster that %s", async (_how, url, startError) => {
    const { other, runUntil } = await whileRejoining();
    Object.assign(other, { startError, initialCluster: { cluster: new Map([["m1", [url]]]) } });
    await runUntil(8);
    expect(other.initialCluster).toEqual({ state: "existing", cluster });
  });

  test("does not wait for a learner that a failed operation has removed", async () => {
    const { leader, listed, removed, onDone, runUntil } = await whileRejoining();
    removed.push(listed.pop().id);
    await runUntil(8);
    expect(onDone).not.toHaveBeenCalled();
    leader.operations.stored.push({ state: "failed", plan: { edits: [{ action: "add-learner", id: 2n }] } });
    await runUntil(9);
    expect(onDone).toHaveBeenCalled();
  });

  test.each([
    ["the same voters", [1n, 2n], false],
    ["a demotion", [1n], true],
    ["a promotion", [1n, 2n, 3n], true],
  ])("lets answers reach a wrong URL only if the voters have changed: %s", async (_what, voters, isReached) => {
    const { world, leader, operators, recovery, runUntil } = setUp();
    operators.mistypedUrls.onUpdate(urlOf(1n), leader);
    leader.isLeader = false;
    leader.stateMachine.membership.confState = () => ({ voters });
    recovery.start();
    await runUntil(1);
    expect(world.network.reachesCallers).toBe(isReached);
  });
});
