/** Clocks, pauses and stalls: T01 to T05, T07, P06. */
import { encodeLeaseGrantRequest } from "@quorate/api";
import type { LeaseId } from "@quorate/base";
import { RequestKind } from "@quorate/state";
import { expectNoElection } from "./expectations.ts";
import { busyPlan, runClients } from "./load.ts";
import type { Scenario } from "./scenario-cluster.ts";

const wallJumps: Scenario = {
  id: "T01",
  title: "wall clocks that jump by an hour or ten years, at one or all members, cause no election",
  members: 3,
  plan: busyPlan,
  run: (cluster) =>
    expectNoElection(cluster, "T01", async () => {
      for (const ms of [3_600_000, -3_600_000, 315_360_000_000, -315_360_000_000]) {
        cluster.node("m1").time.jump(ms);
        await runClients(cluster, 1);
        for (const node of cluster.world.nodes) node.time.jump(ms);
        await runClients(cluster, 1);
      }
    }),
};

const strobes: Scenario = {
  id: "T02",
  title: "a wall clock that jumps back and forth every 10 ms causes no election",
  members: 3,
  plan: busyPlan,
  run: (cluster) =>
    expectNoElection(cluster, "T02", async () => {
      cluster.clients.start(2);
      for (let i = 0; i < 500; i++) {
        cluster.node("m1").time.jump(i % 2 === 0 ? 5_000 : -5_000);
        await cluster.wait(10);
      }
      cluster.clients.running = false;
    }),
};

const drift: Scenario = {
  id: "T03",
  title: "a clock that runs a tenth too fast or too slow causes no election",
  members: 3,
  plan: busyPlan,
  run: (cluster) =>
    expectNoElection(cluster, "T03", async () => {
      for (const ppm of [-100_000, 100_000]) {
        for (const node of cluster.world.nodes) {
          node.time.setRate(ppm);
          await runClients(cluster, 2);
          node.time.setRate(0);
        }
      }
    }),
};

const pausedLeader: Scenario = {
  id: "T04",
  title: "a leader that was paused for 2 to 100 election timeouts returns no old data",
  members: 3,
  plan: busyPlan,
  run: async (cluster) => {
    await cluster.ready();
    for (const timeouts of [2, 10, 100]) {
      const leader = await cluster.leader();
      await runClients(cluster, 2);
      cluster.pause(leader, timeouts * 1000);
      const wakesUs = cluster.world.scheduler.nowUs + timeouts * 1_000_000;
      if (timeouts > 2) await cluster.anotherLeader(leader, 3_000);
      else await cluster.anotherLeader(leader, 4_000);
      await cluster.mustPut("meanwhile", String(timeouts));
      // The leader handles this read first when it resumes.
      const read = cluster.attempt(cluster.get(leader, "meanwhile"));
      await cluster.wait(Math.max(0, (wakesUs - cluster.world.scheduler.nowUs) / 1000) + timeouts * 100);
      cluster.expect(
        read.state !== "done" || read.value === String(timeouts),
        "G1",
        `it read ${read.value} when it woke`,
      );
      await runClients(cluster, 2);
      await cluster.converged();
      cluster.expect((await cluster.get(leader, "meanwhile")) === String(timeouts), "G1", "an old value was read");
    }
  },
};

const suspended: Scenario = {
  id: "T07",
  title: "a leader on a suspended machine does no harm when it resumes",
  members: 3,
  plan: busyPlan,
  run: async (cluster) => {
    await cluster.ready();
    for (const seconds of [3, 30]) {
      const leader = await cluster.leader();
      cluster.pause(leader, seconds * 1000);
      cluster.node(leader).time.sleep(cluster.world.scheduler.nowUs + seconds * 1_000_000);
      await cluster.wait(3_500);
      await cluster.mustPut("meanwhile", String(seconds));
      await cluster.wait(seconds * 1000);
      await runClients(cluster, 2);
      await cluster.converged();
    }
  },
};

const stalls: Scenario = {
  id: "P06",
  title:
    "a member that stalls for half an election timeout causes no election, and a stall of three causes at most one",
  members: 3,
  plan: { ...busyPlan, timerJitterUs: 0 },
  run: async (cluster) => {
    const [leader] = await cluster.ready();
    const { term } = cluster.member(leader);
    for (const name of cluster.others()) {
      cluster.pause(name, 500);
      await runClients(cluster, 2);
    }
    cluster.expect(cluster.member(leader).term === term, "P06", "half an election timeout cost an election");
    for (const name of cluster.others()) {
      cluster.pause(name, 3_000);
      await cluster.wait(3_500);
      const risen = cluster.world.runningMembers().map((member) => member.term);
      await runClients(cluster, 5);
      // Members do not make up for missed ticks, so at most one election follows.
      const now = cluster.world.runningMembers().map((member) => member.term);
      cluster.expect(Math.max(...now) <= Math.max(...risen) + 1, "P06", "a stall brought a burst of elections");
      await cluster.converged();
    }
  },
};

const allPaused: Scenario = {
  id: "T05",
  title:
    "a cluster whose members were all paused for an hour elects once, serves again within seconds, and has ended no lease",
  members: 3,
  plan: busyPlan,
  run: async (cluster) => {
    const [leader] = await cluster.ready();
    await runClients(cluster, 2);
    const ttl = 60;
    await cluster.propose(leader, RequestKind.leaseGrant, encodeLeaseGrantRequest({ id: 7n as LeaseId, ttl }));
    await cluster.converged();
    const { term } = cluster.member(leader);
    const hourMs = 3_600_000;
    const late = cluster.attempt(cluster.get(leader, "after"));
    for (const name of cluster.others()) cluster.pause(name, hourMs);
    await cluster.wait(hourMs - 1);
    cluster.expect(late.state === "open", "script", "somebody is awake");
    await cluster.wait(1);
    // The limit of G7: three election timeouts and 2 s.
    await cluster.mustPut("after", "1", 5_000);
    const now = await cluster.leader(1_000);
    cluster.expect(
      cluster.member(now).term <= term + 1,
      "T05",
      `the term rose from ${term} to ${cluster.member(now).term}`,
    );
    const leases = cluster.member(now).stateMachine.leases;
    cluster.expect(leases.get(7n as LeaseId)?.ttlSeconds === ttl, "G5", "the lease has ended");
    await runClients(cluster, 2);
    await cluster.converged();
  },
};

export const clockScenarios: readonly Scenario[] = [
  wallJumps,
  strobes,
  drift,
  pausedLeader,
  allPaused,
  suspended,
  stalls,
];
