import { KvError } from "@quorate/api";
import { hexId, noMember } from "@quorate/base";
import { ConfChangeType, encodeConfChange, EntryType, MessageType, newEntry, newMessage } from "@quorate/raft";
import { changeContext, memberKey, profileKind } from "@quorate/state";
import { expect, test } from "vitest";
import type { Member } from "../../member.ts";
import { Node, MemoryCluster } from "../../testing/cluster.ts";
import { startBeforeLag } from "../../testing/lagging.ts";

async function codeOf(cluster: MemoryCluster, promise: Promise<unknown>): Promise<string> {
  try {
    await cluster.settle(promise);
    return "accepted";
  } catch (error) {
    return error instanceof KvError ? error.code : String(error);
  }
}

test("of two simultaneous removals that would leave no member, the second is refused", async () => {
  const cluster = await MemoryCluster.start(2);
  await cluster.clock.advance(6000);
  const leader = cluster.leader() as Member;
  const other = cluster.up().find((member) => member !== leader) as Member;
  const first = codeOf(cluster, leader.changes.remove(other.id));
  const second = codeOf(cluster, leader.changes.remove(leader.id));
  expect(await first).toBe("accepted");
  expect(await second).toBe("notEnoughStarted");
  await cluster.settle(cluster.put(leader, "a", "1"));
});

test("of two removals through different members that would leave no member, only one takes effect", async () => {
  const cluster = await MemoryCluster.start(2);
  await cluster.clock.advance(6000);
  const leader = cluster.leader() as Member;
  const other = cluster.up().find((member) => member !== leader) as Member;
  const results = [codeOf(cluster, leader.changes.remove(other.id)), codeOf(cluster, other.changes.remove(leader.id))];
  await Promise.all(results);
  await cluster.clock.advance(10_000);
  const left = cluster.up();
  expect(left).toHaveLength(1);
  await cluster.settle(cluster.put(left[0] as Member, "a", "1"));
});

test.each([
  ["immediate", ["notEnoughStarted", "timeout"]],
  ["learner-first", ["accepted"]],
] as const)(
  "two additions through different members do not take away the quorum (%s)",
  async (memberAddPolicy, outcomes) => {
    for (let delay = 0; delay < 5; delay++) {
      const cluster = await MemoryCluster.start(2, { overrides: { memberAddPolicy } });
      await cluster.clock.advance(6000);
      const leader = cluster.leader() as Member;
      const other = cluster.up().find((member) => member !== leader) as Member;
      const first = codeOf(cluster, leader.changes.add(["http://m3:2380"], false));
      // The other member learns about the first addition after some milliseconds.
      await cluster.clock.advance(delay);
      const second = codeOf(cluster, other.changes.add(["http://m4:2380"], false));
      expect(await first).toBe("accepted");
      expect(outcomes).toContain(await second);
      await cluster.settle(cluster.put(leader, "a", "1"));
    }
  },
);

test("two removals through different members do not take away the quorum", async () => {
  for (let delay = 0; delay < 5; delay++) {
    const cluster = await MemoryCluster.start(4);
    await cluster.clock.advance(6000);
    const leader = cluster.leader() as Member;
    const [a, b, c] = cluster.up().filter((member) => member !== leader) as [Member, Member, Member];
    cluster.kill(cluster.nameOf(c));
    const first = codeOf(cluster, leader.changes.remove(a.id));
    await cluster.clock.advance(delay);
    const second = codeOf(cluster, b.changes.remove(b.id));
    expect(await first).toBe("accepted");
    expect(["unhealthy", "timeout"]).toContain(await second);
    await cluster.settle(cluster.put(leader, "a", "1"));
  }
});

test("a proposal that is repeated after a newer change of the same URLs has no effect", async () => {
  const cluster = await MemoryCluster.start(3);
  const leader = cluster.leader() as Member;
  const other = cluster.up().find((member) => member !== leader) as Member;
  const record = { id: other.id, peerUrls: ["http://old:1"], isLearner: false, name: "", clientUrls: [] };
  const change = { id: 7n, type: ConfChangeType.updateNode, nodeId: other.id, context: changeContext(record) };
  const entry = newEntry(EntryType.confChange, 0, 0, encodeConfChange(change));
  const proposal = { ...newMessage(MessageType.prop, leader.id, other.id, 0), entries: [entry] };
  leader.step(proposal);
  await cluster.clock.until(() => leader.stateMachine.membership.get(other.id)?.peerUrls[0] === "http://old:1");
  await cluster.settle(leader.changes.update(other.id, ["http://new:1"]));
  leader.step(proposal);
  await cluster.clock.advance(1000);
  expect(leader.stateMachine.membership.get(other.id)?.peerUrls).toEqual(["http://new:1"]);
});

test("a change that only the leader refuses ends at once with the leader's explanation, also the second time", async () => {
  const cluster = await MemoryCluster.start(3);
  await cluster.clock.advance(6000);
  const leader = cluster.leader() as Member;
  const [asked, hidden] = cluster.up().filter((member) => member !== leader) as [Member, Member];
  cluster.cut(cluster.nameOf(leader), cluster.nameOf(hidden));
  for (let round = 0; round < 2; round++) {
    await expect(cluster.settle(asked.changes.add(["http://m4:2380"], false), 300)).rejects.toMatchObject({
      code: "unhealthy",
      explanation: expect.stringMatching(/^The leader refused this change.*member remove/),
      details: { missing: hexId(hidden.id) },
    });
  }
  cluster.heal();
  expect(await codeOf(cluster, asked.changes.add(["http://m4:2380"], false))).toBe("accepted");
});

test("a change that the leader refuses without a report ends with a reason, and does not delay the next one for ever", async () => {
  const cluster = await MemoryCluster.start(3);
  await cluster.clock.advance(6000);
  const leader = cluster.leader() as Member;
  const [asked, stopped] = cluster.up().filter((member) => member !== leader) as [Member, Member];
  cluster.kill(cluster.nameOf(stopped));
  Object.assign(asked.options, { strictReconfigCheck: false });
  // Like a leader of etcd, this one sends no report.
  leader.stateMachine.extension.put(memberKey(profileKind, asked.id), "", Number.MAX_SAFE_INTEGER);
  const refused = codeOf(cluster, asked.changes.add(["http://m4:2380"], false));
  const next = codeOf(cluster, asked.changes.update(asked.id, ["http://new:1"]));
  expect(await refused).toBe("timeout");
  expect(await next).toBe("accepted");
  expect(leader.stateMachine.membership.list()).toHaveLength(3);
});

test("the last voter cannot be removed, even without strict checks", async () => {
  const cluster = await MemoryCluster.start(1, { overrides: { strictReconfigCheck: false } });
  const leader = cluster.leader() as Member;
  await cluster.settle(leader.changes.add(["http://learner:1"], true));
  expect(await codeOf(cluster, leader.changes.remove(leader.id))).toBe("notEnoughStarted");
  await cluster.settle(cluster.put(leader, "a", "1"));
});

test("clients that change members all the time cause only some log lines", async () => {
  const lines: string[] = [];
  const logger = { log: (_level: string, message: string) => void lines.push(message) };
  const cluster = await MemoryCluster.start(1, { logger, overrides: { strictReconfigCheck: false } });
  const leader = cluster.leader() as Member;
  for (let i = 0; i < 1200; i++) await cluster.settle(leader.changes.update(leader.id, [`http://member:${i + 1}`]));
  const logged = lines.filter((line) => line === "updated member").length;
  expect(logged).toBeGreaterThan(900);
  expect(logged).toBeLessThan(1150);
});

test("a member refuses the 65th waiting change of members", async () => {
  const cluster = await MemoryCluster.start(3, { overrides: { strictReconfigCheck: false } });
  const leader = cluster.leader() as Member;
  for (const member of cluster.up()) if (member !== leader) cluster.kill(cluster.nameOf(member));
  const waiting = Array.from({ length: 64 }, (_, i) =>
    codeOf(cluster, leader.changes.update(leader.id, [`http://m:${i + 1}`])),
  );
  expect(await codeOf(cluster, leader.changes.update(leader.id, ["http://more:1"]))).toBe("tooManyRequests");
  await cluster.settle(leader.stop());
  expect(new Set(await Promise.all(waiting))).toEqual(new Set(["stopped"]));
});

test("a member refuses the 65th promotion that waits for a leader", async () => {
  const cluster = await MemoryCluster.start(3);
  const follower = cluster.up().find((member) => !member.isLeader) as Member;
  for (const member of cluster.up()) if (member !== follower) cluster.kill(cluster.nameOf(member));
  await cluster.clock.advance(3000);
  const waiting = Array.from({ length: 64 }, () => codeOf(cluster, follower.changes.promote(follower.id)));
  expect(await codeOf(cluster, follower.changes.promote(follower.id))).toBe("tooManyRequests");
  expect(new Set(await Promise.all(waiting))).toEqual(new Set(["noLeader"]));
});

test("a leader with a slow disk finds a learner that was just added at another member", async () => {
  const { cluster, leader, watched } = await startBeforeLag();
  const slow = cluster.node("m3").running;
  await cluster.settle(leader.leadership.transferTo(slow.id));
  await cluster.clock.advance(6000);
  watched.syncMs = 50;
  const { id } = await cluster.settle(leader.changes.add(["http://learner:1"], true));
  expect(slow.stateMachine.membership.get(id)).toBeUndefined();
  expect(await codeOf(cluster, slow.changes.promoteAsLeader(id))).toBe("learnerNotReady");
});

test("a member can be added, removed and added again within one second", async () => {
  const cluster = await MemoryCluster.start(1);
  const leader = cluster.leader() as Member;
  const ids = new Set<bigint>();
  for (let i = 0; i < 3; i++) {
    const { id } = await cluster.settle(leader.changes.add(["http://learner:1"], true));
    await cluster.settle(leader.changes.remove(id));
    ids.add(id);
  }
  expect(ids.size).toBe(3);
});

test("a learner that is not running is not promoted, because the cluster could lose its quorum for good", async () => {
  const cluster = await MemoryCluster.start(1);
  const leader = cluster.leader() as Member;
  cluster.nodes.set("m2", new Node("m2"));
  const { id } = await cluster.settle(leader.changes.add(["http://m2:2380"], true));
  const learner = await cluster.boot("m2", "existing");
  await cluster.clock.until(() => learner.applied === leader.applied && learner.publisher.isPublished);
  cluster.kill("m2");
  expect(await codeOf(cluster, leader.changes.promote(id))).toBe("learnerNotReady");
  await cluster.settle(cluster.put(leader, "a", "1"));
  const restarted = await cluster.boot("m2", "existing");
  await cluster.clock.until(() => restarted.publisher.isPublished);
  expect(await codeOf(cluster, leader.changes.promote(id))).toBe("accepted");
});

test("a change of members whose caller has already cancelled is not proposed", async () => {
  const cluster = await MemoryCluster.start(1);
  const leader = cluster.leader() as Member;
  const cancelled = { signal: AbortSignal.abort() };
  expect(await codeOf(cluster, leader.changes.add(["http://learner:1"], true, cancelled))).toContain("AbortError");
  await cluster.clock.advance(5000);
  expect(leader.stateMachine.membership.list()).toHaveLength(1);
});

test("a change of members that could never get into the log is refused at once, and does not delay others", async () => {
  for (const atLeader of [true, false]) {
    const cluster = await MemoryCluster.start(3);
    await cluster.clock.advance(6000);
    const member = cluster.up().find(({ isLeader }) => isLeader === atLeader) as Member;
    const longUrl = `http://${"a".repeat(70_000)}:1`;
    expect(await codeOf(cluster, member.changes.add([longUrl], true))).toBe("memberBadUrls");
    expect(await codeOf(cluster, member.changes.update(member.id, [longUrl]))).toBe("memberBadUrls");
    expect(await codeOf(cluster, member.changes.update(noMember, ["http://m:1"]))).toBe("memberNotFound");
    expect(await codeOf(cluster, member.changes.add(["http://learner:1"], true))).toBe("accepted");
  }
});

test("the error for an invalid URL is short, even if the URL is not", async () => {
  const cluster = await MemoryCluster.start(1);
  const adding = (cluster.leader() as Member).changes.add(["x".repeat(100_000)], true);
  const error = await adding.catch((thrown: unknown) => thrown);
  expect((error as KvError).explanation?.length).toBeLessThan(400);
});
