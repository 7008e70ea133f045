/** A member joins over a link with a limited rate, while a client writes: M46, M47, M48. */
import { largestLimits, type MemberId } from "@quorate/base";
import { bootstrapRow } from "@quorate/datadir";
import { MessageType } from "@quorate/raft";
import type { CheckId } from "../invariants/violation.ts";
import type { Scenario, ScenarioCluster } from "./scenario-cluster.ts";

const value = "v".repeat(10_000);
/** The client writes at less than half of the link's rate. */
const pace = { linkBytesPerMs: 100, writeEveryMs: 250 } as const;

async function fill(cluster: ScenarioCluster, puts: number): Promise<void> {
  for (let i = 0; i < puts; i++) {
    await cluster.mustPut(`k${i % 10}`, value);
    await cluster.wait(50);
  }
}

async function promoteRepeatedly(cluster: ScenarioCluster, id: MemberId): Promise<void> {
  while (cluster.member("m1").stateMachine.membership.get(id)?.isLearner === true) {
    await cluster
      .member("m1")
      .changes.promote(id)
      .catch(() => cluster.wait(100));
  }
}

/** Grows the cluster from one member to two, as kubeadm does. No put may fail or wait for long. */
async function growWhileWriting(cluster: ScenarioCluster, check: CheckId, snapshotsExpected: number): Promise<void> {
  const leader = cluster.member("m1");
  const { scheduler } = cluster.world;
  let snapshots = 0;
  cluster.output.onSend.push((_, { type }) => {
    if (type === MessageType.snap) snapshots += 1;
  });
  const node = cluster.machine("m2");
  cluster.link("m1", "m2").bytesPerMs = pace.linkBytesPerMs;
  const { id } = await leader.changes.add([node.url], true);
  node.initialCluster = { state: "existing", cluster: cluster.world.clusterAsSeenBy(leader) };
  node.boot();
  cluster.attempt(promoteRepeatedly(cluster, id));
  for (let puts = 0; node.member?.publisher.isPublished !== true || node.member.isLearner; puts++) {
    cluster.expect(puts < 500, check, `m2 has no vote after ${snapshots} snapshots`);
    cluster.expect(!leader.stateMachine.overQuota(value.length), check, "the quota refuses a put");
    const startedUs = scheduler.nowUs;
    const outcome = await cluster.put("m1", `k${puts % 10}`, value).catch(() => undefined);
    cluster.expect(outcome?.kind === "put" && scheduler.nowUs - startedUs < 2_000_000, check, "writes have stopped");
    await cluster.wait(pace.writeEveryMs);
  }
  cluster.expect(snapshots === snapshotsExpected, check, `m2 got ${snapshots} snapshots`);
  await cluster.converged();
}

const fullQuota: Scenario = {
  id: "M46",
  title: "a slow snapshot costs no write although history fills the quota",
  members: 1,
  plan: { snapshotCount: 20, catchUpEntries: 5 },
  options: { overrides: { quotaBytes: 2 * 1024 * 1024, bootstrapRows: [bootstrapRow] } },
  run: async (cluster) => {
    await cluster.ready();
    await fill(cluster, 120);
    await growWhileWriting(cluster, "M46", 1);
  },
};

const smallMemory: Scenario = {
  id: "M47",
  title: "a learner needs one snapshot although the writes meanwhile exceed the memory of the log",
  members: 1,
  plan: { walSegmentBytes: 100_000 },
  options: { overrides: { walFilesMax: 1, memory: { ...largestLimits, log: 200_000 } } },
  run: async (cluster) => {
    await cluster.ready();
    await fill(cluster, 250);
    await growWhileWriting(cluster, "M47", 1);
  },
};

const earlyPromotion: Scenario = {
  id: "M48",
  title: "a promotion stops no write although the last tenth of the log needs many seconds",
  members: 1,
  run: async (cluster) => {
    await cluster.ready();
    for (let i = 0; i < 600; i++) await cluster.mustPut("small", `${i}`);
    for (let i = 0; i < 12; i++) await cluster.mustPut("large", value.repeat(10));
    await growWhileWriting(cluster, "M48", 0);
  },
};

export const slowJoinScenarios: readonly Scenario[] = [fullQuota, smallMemory, earlyPromotion];
