/** Members that meet after restores, forced starts and moves: variants of M26 and M29. The checks I20 and I22 judge them. */
import { backupOf, restoredImage } from "../faults/backups.ts";
import { meetingUs } from "../timelines/reachability.ts";
import { Violation } from "../invariants/violation.ts";
import { peerUrlsOf } from "./expectations.ts";
import { join } from "./join.ts";
import type { Scenario, ScenarioCluster } from "./scenario-cluster.ts";

const meetingMs = meetingUs / 1000 + 500;
const plan = { hasDisasters: true } as const;

async function force(cluster: ScenarioCluster, name: string): Promise<void> {
  cluster.node(name).nextStart = { forceNewCluster: true };
  await cluster.bootAndWait(name);
  await cluster.until(`${name} to lead`, () => cluster.member(name).publisher.isPublished);
}

const claimed: Scenario = {
  id: "M26-claimed",
  title: "a wiped member that has started a cluster of its own stops when its old cluster calls",
  members: 3,
  plan,
  run: async (cluster) => {
    const [, victim] = await cluster.readyForChanges();
    await cluster.mustPut("a", "1");
    cluster.wipe(victim);
    cluster.node(victim).initialCluster = { state: "new", cluster: new Map([[victim, peerUrlsOf(victim)]]) };
    cluster.isolate(victim);
    await cluster.bootAndWait(victim);
    await cluster.wait(meetingMs);
    cluster.heal();
    await cluster.until("it to stop", () => cluster.node(victim).hasConflict);
  },
};

const forgotten: Scenario = {
  id: "M26-forgotten",
  title: "a restored majority goes on, and a forgotten member is fenced and keeps its later write",
  members: 2,
  plan,
  run: async (cluster) => {
    const [leader] = await cluster.readyForChanges();
    for (const name of ["m3", "m4"]) {
      await join(cluster, leader, name);
      await cluster.mustPut(name, "1");
      await cluster.wait(2 * meetingMs);
    }
    const backup = backupOf(cluster.node(leader));
    await cluster.mustPut("later", "1");
    await cluster.converged();
    const members = new Map(cluster.world.nodes.map(({ name, url }) => [name, [url]]));
    const restored = cluster.others("m4").map((name) => cluster.node(name));
    cluster.world.timelines.split("a backup is restored");
    for (const node of restored) node.kill();
    await cluster.wait(meetingMs);
    for (const node of restored) {
      const image = backup && (await restoredImage(cluster.world, node, backup, members));
      if (image === undefined) throw new Violation("script", "the backup is empty");
      node.replaceDisk(image);
      node.initialCluster = { state: "new", cluster: members };
      node.boot();
    }
    await cluster.wait(2 * meetingMs);
    await cluster.mustPut("after", "1");
    cluster.expect(cluster.stored("m4", "later") === "1", "I22", "m4 has lost its write");
  },
};

const forcedTwice: Scenario = {
  id: "M29-forced",
  title: "two members that were forced at the same index each pass their own log to a new member",
  members: 3,
  plan,
  run: async (cluster) => {
    await cluster.readyForChanges();
    // Members are removed in the order of their IDs, so both logs end with the same entry after different ones.
    const [first = "", second = ""] = cluster.others().sort((a, b) => (cluster.id(a) < cluster.id(b) ? -1 : 1));
    for (const name of [first, second]) {
      for (const node of cluster.world.nodes) node.kill();
      await force(cluster, name);
      await cluster.mustPut("forced", name);
      await join(cluster, name, `after-${name}`, true);
      await cluster.converged();
    }
  },
};

const forcedBlank: Scenario = {
  id: "M29-blank",
  title: "a member that was forced before its first leader stops the members with writes only when it has a quorum",
  members: 3,
  plan: { ...plan, bootstrapsWithMajority: true },
  run: async (cluster) => {
    cluster.isolate("m2");
    await cluster.mustPut("old", "1");
    await cluster.until("m1 to have the write", () => cluster.stored("m1", "old") === "1");
    for (const node of cluster.world.nodes) node.kill();
    cluster.heal();
    await force(cluster, "m2");
    await cluster.mustPut("forced", "1");
    await join(cluster, "m2", "m4");
    cluster.kill("m4");
    await cluster.wait(meetingMs);
    await cluster.bootAndWait("m1");
    await cluster.wait(2 * meetingMs);
    cluster.expect(cluster.node("m1").isUp, "I22", "m1 stops for a member without a quorum and a common past");
    await cluster.bootAndWait("m4");
    await cluster.until("m1 to stop", () => !cluster.node("m1").isUp);
  },
};

const olderThanUrl: Scenario = {
  id: "M29-moved",
  title: "a copy that is put back again catches up, but stops if the URL of its member has changed since",
  members: 3,
  plan,
  run: async (cluster) => {
    const [leader, victim] = await cluster.readyForChanges();
    const node = cluster.node(victim);
    const id = cluster.id(victim);
    const image = node.image();
    for (const value of ["1", "2"]) {
      node.rollBack(image, "files");
      await cluster.bootAndWait(victim);
      await cluster.mustPut("a", value);
      await cluster.converged();
    }
    const url = "http://alias:2380";
    cluster.world.network.hosts.set(url, node);
    await cluster.member(leader).changes.update(id, [url]);
    node.rollBack(image, "files");
    node.boot();
    await cluster.until("it to stop", () => node.downReason === "conflict");
    await cluster.member(leader).changes.update(id, [node.url]);
    await cluster.converged();
    await cluster.bootAndWait(victim);
    await cluster.until("it to catch up", () => cluster.stored(victim, "a") === "2");
  },
};

export const timelineScenarios: readonly Scenario[] = [claimed, forgotten, forcedTwice, forcedBlank, olderThanUrl];
