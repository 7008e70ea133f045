/** Writes and reads that are on their way while the leader changes: L01 to L05. */
import { expectServed } from "./load.ts";
import type { Scenario, ScenarioCluster } from "./scenario-cluster.ts";

const lostLeader = (
  variant: string,
  how: string,
  fault: (cluster: ScenarioCluster, leader: string) => void,
): Scenario => ({
  id: `L01${variant}`,
  title: `no call at a follower fails when the leader is ${how}`,
  members: 3,
  run: async (cluster) => {
    const [leader, ...followers] = await cluster.ready();
    const disturb = async (): Promise<void> => {
      await cluster.wait(201);
      fault(cluster, leader);
      await cluster.anotherLeader(leader);
      cluster.heal();
    };
    await Promise.all([expectServed(cluster, "L01", followers, 4000), disturb()]);
    await cluster.converged();
  },
});

const delayedProposal = (variant: string, isElectedAgain: boolean): Scenario => ({
  id: `L02${variant}`,
  title: `a proposal that reaches its leader late overwrites nothing, when that member ${isElectedAgain ? "leads again" : "follows"}`,
  members: 3,
  run: async (cluster) => {
    const [leader, writer, transferee] = await cluster.ready();
    cluster.link(writer, leader).delayUs = 3_000_000;
    const old = cluster.put(writer, "k", "old");
    await cluster.wait(10);
    cluster.heal();
    await cluster.member(leader).leadership.transferTo(cluster.id(transferee));
    await old;
    if (isElectedAgain) await cluster.member(transferee).leadership.transferTo(cluster.id(leader));
    await cluster.put(writer, "k", "new");
    await cluster.wait(3500);
    cluster.expect((await cluster.get(writer, "k")) === "new", "L02", "the old write has returned");
  },
});

const failedTransfer: Scenario = {
  id: "L03",
  title: "no call fails during a leadership transfer whose transferee is cut off",
  members: 3,
  run: async (cluster) => {
    const [leader, writer, transferee] = await cluster.ready();
    cluster.isolate(transferee);
    const moving = cluster.attempt(cluster.member(leader).leadership.transferTo(cluster.id(transferee)));
    await expectServed(cluster, "L03", [leader, writer], 2000);
    cluster.expect(moving.state === "open", "script", "the leadership transfer has ended");
  },
};

const writeInSnapshot: Scenario = {
  id: "L04",
  title: "a member does not repeat a write that it has received in a snapshot",
  members: 3,
  plan: { snapshotCount: 5, catchUpEntries: 1 },
  run: async (cluster) => {
    const [leader, writer, transferee] = await cluster.ready();
    cluster.cut(leader, writer);
    const write = cluster.attempt(cluster.put(writer, "k", "old"));
    await cluster.until("the commit", () => cluster.stored(leader, "k") === "old");
    await Promise.all(Array.from({ length: 40 }, (_, i) => cluster.put(leader, "k", `new ${i}`)));
    await cluster.wait(1000);
    cluster.heal();
    await cluster.converged();
    cluster.expect(cluster.output.countLogged(writer, "applied snapshot") > 0, "script", "it needed no snapshot");
    await cluster.member(leader).leadership.transferTo(cluster.id(transferee));
    await cluster.wait(500);
    cluster.expect(write.state === "failed", "L04", `the write is ${write.state}`);
    cluster.expect((await cluster.get(writer, "k")) === "new 39", "L04", "the old write has returned");
  },
};

const cancelledWrite: Scenario = {
  id: "L05",
  title: "a member does not repeat a lost write whose client has given up",
  members: 3,
  run: async (cluster) => {
    const [leader, writer] = await cluster.ready();
    cluster.isolate(leader);
    cluster.attempt(cluster.put(writer, "cancelled", "1", 300_000));
    await cluster.put(writer, "awaited", "2");
    cluster.expect((await cluster.get(writer, "cancelled")) === undefined, "L05", "the write was applied");
  },
};

export const leaderChangeScenarios: readonly Scenario[] = [
  lostLeader("", "killed", (cluster, leader) => cluster.kill(leader)),
  lostLeader("b", "paused", (cluster, leader) => cluster.pause(leader, 2500)),
  lostLeader("c", "cut off", (cluster, leader) => cluster.isolate(leader)),
  delayedProposal("", false),
  delayedProposal("b", true),
  failedTransfer,
  writeInSnapshot,
  cancelledWrite,
];
