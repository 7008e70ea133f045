/** Leadership transfers with slow disks: L06 to L08. */
import { expectServed } from "./load.ts";
import type { Scenario } from "./scenario-cluster.ts";

/** @param followerMs the fsync of one follower. Without it, that follower is down. */
const neededDisk = (variant: string, leaderMs: number, followerMs?: number): Scenario => ({
  id: `L06${variant}`,
  title: `a leader whose fsync takes ${leaderMs} ms stays, if one of two followers ${followerMs === undefined ? "is down" : `needs ${followerMs} ms`}`,
  members: 3,
  run: async (cluster) => {
    const [leader, fast, other] = await cluster.ready();
    const { term } = cluster.member(leader);
    cluster.node(leader).disk.faults.slowUs = leaderMs * 1000;
    if (followerMs === undefined) cluster.kill(other);
    else cluster.node(other).disk.faults.slowUs = followerMs * 1000;
    for (let i = 0; i < 4; i++) await cluster.put(leader, "single", String(i));
    await expectServed(cluster, "L06", [leader, fast], 8000);
    cluster.expect(cluster.member(fast).term === term, "L06", "there was an election");
  },
});

const stoppingLeader: Scenario = {
  id: "L07",
  title: "a stopping leader of an idle cluster transfers the leadership to the follower whose disk is fast",
  members: 3,
  run: async (cluster) => {
    for (const slowAt of [0, 1]) {
      const [leader, ...followers] = await cluster.ready();
      await cluster.converged();
      const [slow, fast] = [followers[slowAt], followers[1 - slowAt]] as [string, string];
      cluster.node(slow).disk.faults.slowUs = 2_200_000;
      await cluster.member(leader).transferVoteAndLeadership();
      cluster.expect(cluster.leaderNow() === fast, "L07", `${cluster.leaderNow()} leads`);
      cluster.node(slow).disk.faults.slowUs = 0;
      await cluster.wait(5000);
    }
  },
};

const unappliedChange: Scenario = {
  id: "L08",
  title: "a leadership transfer to a voter that has not applied a membership change yet takes no election timeout",
  members: 3,
  run: async (cluster) => {
    const [leader, transferee] = await cluster.readyForChanges();
    cluster.member(transferee).holdEntries(true);
    await cluster.member(leader).changes.add(["http://new:2380"], true);
    cluster.attempt(cluster.member(leader).leadership.transferTo(cluster.id(transferee)));
    await cluster.wait(150);
    cluster.expect(cluster.leaderNow() === leader, "script", "the transferee has campaigned");
    cluster.member(transferee).holdEntries(false);
    await cluster.anotherLeader(leader, 500);
  },
};

export const leadershipTransferScenarios: readonly Scenario[] = [
  neededDisk("", 2200),
  neededDisk("b", 1500, 1500),
  neededDisk("c", 2200, 1200),
  stoppingLeader,
  unappliedChange,
];
