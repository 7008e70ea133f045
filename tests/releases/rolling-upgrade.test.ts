/** Follows docs/upgrade.md with the previous release, and with etcd, which lacks zones and identities. */
import { afterAll, expect, test } from "vitest";
import { clientAs } from "../e2e/support/users.ts";
import { Writers } from "../e2e/support/writers.ts";
import { assignZones, expectAgreement, quickElections, swapProgram } from "../interop/etcd/mixed-states.ts";
import { allKeys, haveCtl, putMany, shortLog, transferLeadership } from "../interop/etcd/support.ts";
import {
  realBinary,
  scaled,
  Scope,
  ServerCluster,
  type ServerMember,
  type ServerProgram,
  waitFor,
  writeUntilCompacted,
} from "../support/index.ts";
import { buildRelease, hasRelease, previousRelease } from "./program.ts";

const scope = new Scope();
afterAll(() => scope.close());

/** Replaces the program of each member under writes, and checks the cluster after each one. */
async function roll(
  cluster: ServerCluster,
  order: readonly ServerMember[],
  program: ServerProgram,
  end: "stop" | "kill",
  allKnowZones = false,
): Promise<void> {
  for (const member of order) {
    const prefix = `load/${String(performance.now())}/`;
    const writers = new Writers(cluster.endpoints, prefix, 3, scaled(25, 5));
    try {
      await waitFor("writes before the restart", () => writers.count > 10);
      await swapProgram(member, program, end);
      const count = writers.count;
      await waitFor("writes after the restart", () => writers.count > count + 20);
    } finally {
      await writers.stop();
    }
    await expectAgreement(cluster, allKnowZones);
    for (const asked of cluster.members) expect(writers.missingFrom(await allKeys(asked, prefix))).toEqual([]);
  }
}

test.skipIf(!haveCtl || !hasRelease(previousRelease))(
  "a rolling upgrade from the previous release and the way back keep writes, zones and the operations of both releases",
  async () => {
    const old = await buildRelease(scope, previousRelease);
    const cluster = await ServerCluster.create(scope, { program: old, flags: quickElections });
    const [m1, m2, m3] = cluster.members as [ServerMember, ServerMember, ServerMember];
    assignZones(cluster, "zone");
    for (const member of cluster.members) member.start();
    for (const member of cluster.members) await member.ready();
    const change = async (leader: ServerMember, action: "demote" | "promote"): Promise<void> => {
      await transferLeadership(cluster, leader);
      const request = { id: action, edits: [{ action, member: m2.name }], allowLowerTolerance: true };
      for await (const { state } of clientAs(scope, [leader.clientUrl]).membership.change(request)) {
        expect(["running", "succeeded"]).toContain(state);
      }
    };

    await roll(cluster, [m1], "quorate", "stop", true);
    // Each release leads one operation, and the other one applies its entries.
    await change(m3, "demote");
    await change(m1, "promote");
    await roll(cluster, [m2, m3], "quorate", "kill", true);
    await roll(cluster, [m1], old, "stop", true);

    const [first, ...others] = await Promise.all(
      cluster.members.map(({ clientUrl }) => clientAs(scope, [clientUrl]).membership.history()),
    );
    expect(first?.map(({ id, state }) => `${id} ${state}`).sort()).toEqual(["demote succeeded", "promote succeeded"]);
    expect(others).toEqual([first, first]);
    await roll(cluster, [m2, m3], old, "stop", true);
  },
  180_000,
);

test.skipIf(!haveCtl || realBinary("etcd-3.6") === undefined)(
  "members that have run as etcd in between lose no write, and their stale buckets fence no member",
  async () => {
    const old = "etcd-3.6";
    const cluster = await ServerCluster.start(scope, {
      program: old,
      // etcd 3.6 logs the compaction of its log only at this level.
      flags: [...quickElections, ...shortLog(old), "--log-level=debug"],
    });
    const [m1, m2, m3] = cluster.members as [ServerMember, ServerMember, ServerMember];
    await transferLeadership(cluster, m3);
    assignZones(cluster, "first");
    await roll(cluster, [m1, m2, m3], "quorate", "stop");
    await roll(cluster, [m3, m1, m2], old, "stop");

    // Each directory now has a stale bucket with the first zones, and the old leader sends its own in a snapshot.
    assignZones(cluster, "second");
    await roll(cluster, [m1], "quorate", "kill");
    // After it has sent a snapshot, a leader keeps its log for a while, or until a restart.
    await swapProgram(m3, old, "stop");
    await transferLeadership(cluster, m3);
    await m2.kill();
    await writeUntilCompacted([m3], () => putMany(m3, "without-m2/", 300));
    m2.program = "quorate";
    m2.start();
    await m2.process.waitForOutput(/applied snapshot/);
    await m2.ready();
    await expectAgreement(cluster);
    await roll(cluster, [m3], "quorate", "kill");
  },
  180_000,
);
