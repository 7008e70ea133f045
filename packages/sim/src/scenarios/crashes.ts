/** Crashes of processes: P02, P03, P09. */
import { RandomStream } from "../time/random-stream.ts";
import { busyPlan } from "./load.ts";
import type { Scenario, ScenarioCluster } from "./scenario-cluster.ts";

const killLoop: Scenario = {
  id: "P02",
  title: "a cluster writes in 95 of 100 seconds while a random member is killed every half to five seconds",
  members: 3,
  plan: { ...busyPlan, restartUs: 100_000 },
  run: async (cluster) => {
    await cluster.ready();
    cluster.world.supervised = true;
    const random = new RandomStream(cluster.world.plan.seed, "kills");
    let good = 0;
    const seconds = 240;
    let untilUs = 0;
    for (let second = 0; second < seconds; second++) {
      if (cluster.world.scheduler.nowUs >= untilUs) {
        cluster.kill(random.pick(cluster.others()));
        untilUs = cluster.world.scheduler.nowUs + 500_000 + random.below(4_500_000);
      }
      let written = false;
      for (let i = 0; i < 10; i++) {
        const name = cluster.leaderNow();
        if (name !== undefined) {
          cluster.put(name, "load", `load ${second} ${i}`).then(
            ({ kind }) => {
              if (kind === "put") written = true;
            },
            () => undefined,
          );
        }
        await cluster.wait(100);
      }
      if (written) good += 1;
    }
    cluster.facts.set("good", good);
    await cluster.until("all to run", () => cluster.world.nodes.every(({ isUp }) => isUp));
    await cluster.mustPut("after", "1");
    await cluster.converged();
    cluster.expect(good >= seconds * 0.95, "P02", `only ${good} of ${seconds} seconds saw a write`);
  },
};

const killAll: Scenario = {
  id: "P03",
  title: "a cluster keeps all acknowledged writes when all members are repeatedly killed or lose power at once",
  members: 3,
  plan: busyPlan,
  run: async (cluster) => {
    await cluster.ready();
    const random = new RandomStream(cluster.world.plan.seed, "kills");
    for (let round = 0; round < 20; round++) {
      await cluster.mustPut(`r${round}`, String(round));
      for (const name of cluster.others()) {
        if (random.chance(500)) cluster.kill(name);
        else cluster.power(name, random.pick(["oldest", "newest", "sectors", "mixed"] as const));
      }
      for (const name of cluster.others()) await cluster.bootAndWait(name);
      const leader = await cluster.leader();
      for (let i = 0; i <= round; i++) {
        cluster.expect(
          (await cluster.get(leader, `r${i}`)) === String(i),
          "G2",
          `the acknowledged write of r${i} is lost`,
        );
      }
    }
  },
};

/** Ways to throw an unexpected exception inside a member. */
const plantedErrors: readonly ((cluster: ScenarioCluster, victim: string, steps: number) => Promise<void>)[] = [
  async (cluster, victim, steps) => {
    const { disk } = cluster.node(victim);
    disk.faults.stepsLeft = steps;
    disk.onStep = throwPlanted;
  },
  async (cluster, victim, steps) => {
    cluster.node(victim).crashAtSend = { type: undefined, isSent: false, left: steps, crash: throwPlanted };
  },
  async (cluster, victim, steps) => {
    // A snapshot would replace the state machine.
    const { commit } = cluster.member(await cluster.leader()).raftStatus();
    await cluster.until(`${victim} to catch up`, () => cluster.member(victim).applied >= commit);
    const { stateMachine } = cluster.member(victim);
    const apply = stateMachine.begin.bind(stateMachine);
    let left = steps;
    stateMachine.begin = (...entry) => {
      left -= 1;
      return left === 0 ? throwPlanted() : apply(...entry);
    };
  },
];

function throwPlanted(): never {
  throw new TypeError("planted");
}

const exceptions: Scenario = {
  id: "P09",
  title: "an unexpected exception anywhere in a member stops it at once, and no acknowledged write is lost",
  members: 3,
  // The scenario breaks members on purpose.
  plan: { ...busyPlan, walSegmentBytes: 4096, snapshotCount: 20 },
  options: { tolerate: ["G8"] },
  run: async (cluster) => {
    await cluster.ready();
    cluster.clients.start(3);
    for (let steps = 1; steps <= 12; steps++) {
      for (const plantError of plantedErrors) {
        const victim = cluster.others()[steps % 3] as string;
        const node = cluster.node(victim);
        const { boots } = node;
        await plantError(cluster, victim, steps);
        await cluster.until(`${victim} to end`, () => node.downReason === "failed");
        const end = cluster.world.tolerated.at(-1)?.message ?? "";
        cluster.expect(end.includes("planted") && end.includes("at "), "P09", `it ended without a stack: ${end}`);
        cluster.expect(node.boots === boots, "P09", "it went on");
        await cluster.bootAndWait(victim);
        await cluster.mustPut("alive", String(steps), 8_000);
      }
    }
    cluster.clients.running = false;
    await cluster.wait(10_000);
    await cluster.converged();
  },
};

export const crashScenarios: readonly Scenario[] = [killLoop, killAll, exceptions];
