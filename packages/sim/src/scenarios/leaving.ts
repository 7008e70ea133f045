/** Removed members and leader transfers: M10 to M13, M15. */
import { type MemberId, noMember } from "@quorate/base";
import type { CheckId } from "../invariants/violation.ts";
import type { Attempt } from "./attempt.ts";
import { expectSameMembers } from "./expectations.ts";
import { busyPlan, runClients } from "./load.ts";
import type { Scenario, ScenarioCluster } from "./scenario-cluster.ts";

const removeLeader: Scenario = {
  id: "M10",
  title: "a removed leader is replaced within three seconds and stops, and no write is lost",
  members: 3,
  plan: busyPlan,
  run: async (cluster) => {
    const [leader] = await cluster.readyForChanges();
    await cluster.mustPut("a", "1");
    await runClients(cluster, 1);
    cluster.clients.running = true;
    await cluster.member(leader).changes.remove(cluster.id(leader));
    const node = cluster.node(leader);
    await cluster.anotherLeader(leader, 3_000);
    await cluster.until("the removed leader to stop", () => node.downReason === "removed", 2_000);
    await cluster.mustPut("b", "2");
    cluster.clients.running = false;
    cluster.expect(
      (await cluster.get(await cluster.leader(), "a")) === "1",
      "G2",
      "the acknowledged write of a is lost",
    );
    await cluster.wait(10_000);
  },
};

interface Transfer {
  readonly moving: Attempt<void>;
  /** A put that the leader received during the transfer. */
  readonly put: Attempt<unknown>;
}

/** Starts a leader transfer and then a put. */
function putWhileTransferring(
  cluster: ScenarioCluster,
  leader: string,
  target: MemberId,
  signal: AbortSignal,
): Transfer {
  const member = cluster.member(leader);
  const moving = cluster.attempt(member.leadership.transferTo(target, signal));
  cluster.expect(member.raftStatus().leadTransferee === target, "script", "no transfer is under way");
  return { moving, put: cluster.attempt(cluster.put(leader, "meanwhile", "1")) };
}

/**
 * Checks that a failed transfer ends in time, that the leader appended nothing before, and that it then accepts the put
 * that waited.
 */
async function stillLeads(
  cluster: ScenarioCluster,
  leader: string,
  term: number,
  id: CheckId,
  { put, sinceUs }: { readonly put: Attempt<unknown>; readonly sinceUs: number },
): Promise<void> {
  const { scheduler, plan } = cluster.world;
  const { lastIndex } = cluster.member(leader).raftStatus();
  await cluster.until("the transfer to be given up", () => {
    const status = cluster.member(leader).raftStatus();
    if (status.leadTransferee === noMember) return true;
    cluster.expect(status.lastIndex === lastIndex, id, "a leader that transfers the leadership appended a proposal");
    return false;
  });
  await cluster.until("the put that waited", () => put.state !== "open", 500);
  const tookMs = (scheduler.nowUs - sinceUs) / 1000;
  cluster.expect(put.state === "done", id, "a put that waited for the end of the transfer failed");
  // An election timeout, the tick that notices its end, and the put itself.
  cluster.expect(tookMs <= plan.electionMs + 2 * plan.heartbeatMs, id, `proposals resumed after ${tookMs} ms`);
  cluster.expect(cluster.leaderNow() === leader && cluster.member(leader).term === term, id, "there was an election");
}

const removeTransferee: Scenario = {
  id: "M11",
  title: "a leader ends a transfer at once when its target is removed, and accepts proposals again",
  members: 3,
  run: async (cluster) => {
    const [leader, target, other] = await cluster.readyForChanges();
    const { term } = cluster.member(leader);
    const id = cluster.id(target);
    const caller = new AbortController();
    // The leader proposes the removal before the transfer starts, and commits it during the transfer.
    cluster.link(other, leader).delayUs = 100_000;
    cluster.cut(leader, target);
    const removal = cluster.attempt(cluster.member(leader).changes.remove(id));
    await cluster.until(
      "the removal to be proposed",
      () => cluster.node(leader).log.changesAbove(cluster.member(leader).applied) === 1,
    );
    const { moving, put } = putWhileTransferring(cluster, leader, id, caller.signal);
    await cluster.until("the removal", () => removal.state === "done", 1_000);
    const { leadTransferee } = cluster.member(leader).raftStatus();
    cluster.expect(leadTransferee === noMember, "M11", "the transfer to the removed member goes on");
    cluster.repair(other, leader);
    await stillLeads(cluster, leader, term, "M11", { put, sinceUs: removal.endUs });
    caller.abort();
    await cluster.until("the caller to be told", () => moving.state === "failed", 100);
  },
};

const crashedTransferee: Scenario = {
  id: "M12",
  title: "a leader gives up a transfer to a crashed member after an election timeout, and proposals wait until then",
  members: 3,
  run: async (cluster) => {
    const [leader, target] = await cluster.ready();
    const { term } = cluster.member(leader);
    const caller = new AbortController();
    const id = cluster.id(target);
    const sinceUs = cluster.world.scheduler.nowUs;
    cluster.kill(target);
    const { moving, put } = putWhileTransferring(cluster, leader, id, caller.signal);
    await stillLeads(cluster, leader, term, "M12", { put, sinceUs });
    caller.abort();
    await cluster.until("the caller to be told", () => moving.state === "failed", 100);
    await cluster.bootAndWait(target);
    await cluster.converged();
  },
};

const removedBehindCut: Scenario = {
  id: "M13",
  title:
    "a member that was removed during a partition never disturbs the cluster, and stops when it learns of its removal",
  members: 3,
  run: async (cluster) => {
    const [leader, gone] = await cluster.readyForChanges();
    const id = cluster.id(gone);
    cluster.isolate(gone);
    await cluster.wait(10_000);
    await cluster.member(leader).changes.remove(id);
    await cluster.mustPut("a", "1");
    const { term } = cluster.member(leader);
    await cluster.wait(20_000);
    cluster.heal();
    await cluster.until("the removed member to stop", () => cluster.node(gone).downReason === "removed");
    cluster.expect(cluster.leaderNow() === leader, "M13", "the leader has changed");
    cluster.expect(cluster.member(leader).term === term, "M13", "the term has risen");
  },
};

const removedUnknowing: Scenario = {
  id: "M15",
  title: "a removed member wins no election when it restarts in a minority that does not know of its removal",
  members: 5,
  run: async (cluster) => {
    const [leader, gone, ignorant] = await cluster.readyForChanges();
    const id = cluster.id(gone);
    cluster.kill(gone);
    cluster.split([gone, ignorant], cluster.others(gone, ignorant));
    await cluster.wait(6_000);
    await cluster.member(leader).changes.remove(id);
    await cluster.mustPut("a", "1");
    await cluster.bootAndWait(gone);
    await cluster.wait(10_000);
    cluster.expect(cluster.leaderNow() === leader, "M15", "another leads");
    cluster.heal();
    await cluster.until("the removed member to stop", () => cluster.node(gone).downReason === "removed");
    await expectSameMembers(cluster);
  },
};

export const leavingScenarios: readonly Scenario[] = [
  removeLeader,
  removeTransferee,
  crashedTransferee,
  removedBehindCut,
  removedUnknowing,
];
