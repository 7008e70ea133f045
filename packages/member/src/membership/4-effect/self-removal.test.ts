import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { Leadership } from "../../elections/leadership.ts";
import type { Member } from "../../member.ts";
import { MemoryCluster } from "../../testing/cluster.ts";

// A leader commits its own removal only if nobody takes over.
beforeEach(() => {
  vi.spyOn(Leadership.prototype, "beginTransfer").mockReturnValue(undefined);
  vi.spyOn(Leadership.prototype, "transferFrom").mockResolvedValue();
});
afterEach(() => void vi.restoreAllMocks());

interface TwoMembers {
  readonly cluster: MemoryCluster;
  readonly leader: Member;
  readonly leaderName: string;
  readonly other: Member;
  readonly otherName: string;
}

/** Starts two members, and waits until each counts the other as healthy. */
async function startTwo(): Promise<TwoMembers> {
  const cluster = await MemoryCluster.start(2);
  await cluster.clock.advance(5000);
  const leader = cluster.leader() as Member;
  const other = cluster.up().find((member) => member !== leader) as Member;
  return { cluster, leader, leaderName: cluster.nameOf(leader), other, otherName: cluster.nameOf(other) };
}

/**
 * Lets the leader commit its own removal, and disconnects it before the other member learns that.
 *
 * @param more the leader also has a later entry that the other member does not have.
 */
async function startWithUnnoticedRemoval(more = false): Promise<TwoMembers> {
  const found = await startTwo();
  const { cluster, leader, other, leaderName } = found;
  const before = leader.committed;
  leader.changes.remove(leader.id).catch(() => undefined);
  // Messages arrive after one millisecond.
  if (more) {
    await cluster.clock.advance(1);
    cluster.cut(leaderName, cluster.nameOf(other));
    cluster.put(leader, "alone", "1").catch(() => undefined);
  }
  for (let ms = 0; ms < 1000 && leader.committed === before; ms++) await cluster.clock.advance(1);
  cluster.isolate(leaderName);
  await cluster.clock.advance(100);
  expect(leader.stateMachine.membership.isRemoved(leader.id)).toBe(true);
  expect(other.committed).toBe(before);
  return found;
}

/** Checks that the remaining member becomes leader and accepts writes. */
async function expectAlone({ cluster, leader, otherName }: TwoMembers): Promise<void> {
  const member = (): Member | undefined => cluster.node(otherName).member;
  await cluster.clock.until(() => member()?.isLeader === true && member()?.raftStatus().config.voters.length === 1);
  expect(member()?.stateMachine.membership.isRemoved(leader.id)).toBe(true);
  await cluster.settle(cluster.put(member() as Member, "after", "1"));
}

describe("removal of the leader of two members", () => {
  test("a leader that is removed from two members stops within 2 s after the other member applied the removal", async () => {
    const { cluster, leader, leaderName } = await startTwo();
    await cluster.settle(leader.changes.remove(leader.id));
    await cluster.clock.advance(900);
    expect(cluster.node(leaderName).stopped).toBeUndefined();
    await cluster.clock.advance(1100);
    expect(cluster.node(leaderName).stopped).toEqual({ kind: "removed", known: true });
  });

  test("a removed leader serves no clients, but continues until the other member knows about the removal", async () => {
    const found = await startWithUnnoticedRemoval();
    const { cluster, leader, leaderName } = found;
    let retired = false;
    cluster.node(cluster.nameOf(leader)).listener.onRetired = () => {
      retired = true;
    };
    await cluster.clock.advance(20_000);
    expect(cluster.node(leaderName).stopped).toBeUndefined();
    expect(retired).toBe(true);
    await expect(cluster.settle(cluster.put(leader, "no", "1"))).rejects.toMatchObject({ code: "stopped" });
    cluster.heal();
    await expectAlone(found);
    await cluster.clock.advance(1000);
    expect(cluster.node(leaderName).stopped).toEqual({ kind: "removed", known: true });
  });

  test("a removed leader that is restarted after a crash tells the other member about the removal", async () => {
    const found = await startWithUnnoticedRemoval();
    const { cluster, leaderName } = found;
    cluster.kill(leaderName);
    await cluster.clock.advance(5000);
    cluster.heal();
    await cluster.boot(leaderName);
    await expectAlone(found);
    await cluster.clock.until(() => cluster.node(leaderName).stopped !== undefined);
    expect(cluster.node(leaderName).stopped).toEqual({ kind: "removed", known: true });
  });

  test("a removed leader tells the other member the commit index, even if its log is too new to vote for that member", async () => {
    const found = await startWithUnnoticedRemoval(true);
    const { cluster, leader, leaderName, other } = found;
    expect(leader.raftStatus().lastIndex).toBeGreaterThan(leader.committed);
    expect(other.raftStatus().lastIndex).toBe(leader.committed);
    cluster.kill(leaderName, () => true);
    cluster.heal();
    await cluster.boot(leaderName);
    await expectAlone(found);
  });

  test("a removed leader stops after 60 s without an answer, and reports that the others may not know", async () => {
    const { cluster, leader, leaderName, otherName } = await startWithUnnoticedRemoval();
    cluster.kill(otherName);
    await cluster.clock.advance(59_000);
    expect(cluster.node(leaderName).stopped).toBeUndefined();
    await cluster.clock.advance(2000);
    expect(cluster.node(leaderName).stopped).toEqual({ kind: "removed", known: false });
    await cluster.settle(leader.stop());
    const again = await cluster.boot(leaderName);
    await expect(cluster.settle(cluster.put(again, "no", "1"))).rejects.toMatchObject({ code: "stopped" });
    await cluster.clock.advance(6000);
    expect(cluster.node(leaderName).stopped).toEqual({ kind: "removed", known: false });
  });
});

test("a member that has applied a removal still knows it after a power cut", async () => {
  const found = await startTwo();
  const { cluster, leader, leaderName, other, otherName } = found;
  leader.changes.remove(leader.id).catch(() => undefined);
  await cluster.clock.until(() => other.stateMachine.membership.isRemoved(leader.id));
  cluster.kill(otherName);
  cluster.kill(leaderName);
  await cluster.boot(otherName);
  await expectAlone(found);
});

test("a member ignores a report of its removal that another voter contradicts", async () => {
  const { cluster, leader, leaderName, other, otherName } = await startTwo();
  let retired = false;
  cluster.node(cluster.nameOf(other)).listener.onRetired = () => {
    retired = true;
  };
  // A learner also sends such reports if it is the only member that knows about the removal.
  for (let i = 0; i < 70; i++) {
    other.reportRemoved();
    await cluster.clock.advance(1000);
  }
  expect(retired).toBe(false);
  await cluster.settle(cluster.put(other, "with-its-vote", "1"));
  await cluster.settle(leader.changes.remove(other.id));
  await cluster.clock.advance(2000);
  expect(cluster.node(otherName).stopped).toEqual({ kind: "removed", known: true });
  await cluster.settle(cluster.put(cluster.node(leaderName).running, "without", "1"));
});

test("a member ignores a voter that alone claims its removal, because clients can add voters", async () => {
  const cluster = await MemoryCluster.start(3);
  await cluster.clock.advance(5000);
  const [member, liar] = cluster.up() as [Member, Member];
  const { membership } = liar.stateMachine;
  const others = membership.list().filter(({ id }) => id !== member.id);
  vi.spyOn(membership, "list").mockReturnValue(others);
  member.reportRemoved();
  await cluster.clock.advance(2000);
  await cluster.settle(cluster.put(member, "still-a-member", "1"));
});

test("a removed member that was not running stops after another voter has confirmed its removal", async () => {
  const cluster = await MemoryCluster.start(3);
  await cluster.clock.advance(5000);
  const leader = cluster.leader() as Member;
  const gone = cluster.up().find((member) => member !== leader) as Member;
  const name = cluster.nameOf(gone);
  cluster.isolate(name);
  await cluster.settle(leader.changes.remove(gone.id));
  gone.reportRemoved();
  await cluster.clock.advance(3000);
  expect(cluster.node(name).stopped).toBeUndefined();
  cluster.heal();
  gone.reportRemoved();
  await cluster.clock.advance(2000);
  expect(cluster.node(name).stopped).toEqual({ kind: "removed", known: true });
});
