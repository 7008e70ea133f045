import { hexId, type LogFields } from "@quorate/base";
import { RawNode } from "@quorate/raft";
import { expect, test, vi } from "vitest";
import type { Member } from "../../member.ts";
import type { MemberOptions } from "../../options.ts";
import { MemoryCluster } from "../../testing/cluster.ts";
import { keepsQuorum } from "./updates.ts";

async function start(count: number) {
  const lines: (LogFields & { level: string; message: string })[] = [];
  const logger = {
    log: (level: string, message: string, fields = {}) => void lines.push({ level, message, ...fields }),
  };
  const overrides: Partial<MemberOptions> = {};
  const cluster = await MemoryCluster.start(count, { logger, overrides });
  await cluster.clock.advance(6000);
  const leader = cluster.leader() as Member;
  const [a, b] = cluster.up().filter((member) => member !== leader) as [Member, Member];
  const aboutFlags = () => lines.filter((line) => "flags" in line).map(({ level, message }) => `${level}: ${message}`);
  return { cluster, leader, a, b, overrides, aboutFlags };
}

const urlsAt = (member: Member): string[] => member.stateMachine.membership.list().flatMap(({ peerUrls }) => peerUrls);

test("a stopped member can be updated before it moves, but no other member while it is away", async () => {
  const { cluster, leader, a, b } = await start(3);
  cluster.kill(cluster.nameOf(a));
  await cluster.settle(b.changes.update(a.id, ["http://new:1"]));
  await expect(cluster.settle(b.changes.update(leader.id, ["http://new:2"]))).rejects.toMatchObject({
    code: "unhealthy",
    reason: "UPDATE_TAKES_QUORUM",
    details: { needed: "2", available: "1", missing: `${hexId(leader.id)},${hexId(a.id)}` },
  });
});

test("of two simultaneous updates to wrong URLs through any members, only one takes effect", async () => {
  for (let delay = 0; delay < 6; delay += 2) {
    for (const receivers of ["leader leader", "leader a", "a leader", "a a", "a b"]) {
      const { cluster, ...members } = await start(3);
      const [one, two] = receivers.split(" ").map((name) => members[name as "a"]) as [Member, Member];
      const first = Promise.allSettled([one.changes.update(members.a.id, ["http://wrong:1"])]);
      await cluster.clock.advance(delay);
      const second = Promise.allSettled([two.changes.update(members.b.id, ["http://wrong:2"])]);
      const results = (await cluster.settle(Promise.all([first, second]))).flat();
      expect(results.filter(({ status }) => status === "rejected")).toMatchObject([
        { reason: { reason: "UPDATE_TAKES_QUORUM" } },
      ]);
      await cluster.clock.advance(3000);
      expect(urlsAt(members.leader).filter((url) => url.includes("wrong"))).toHaveLength(1);
    }
  }
});

test("URLs that etcd has accepted can be repaired one by one, although no quorum answers at them", async () => {
  const { cluster, leader } = await start(3);
  const before = urlsAt(leader);
  for (const { id } of cluster.up()) await cluster.settle(leader.changes.recordUrls(id, [`http://wrong-${id}:1`]));
  for (const { id, options } of cluster.up())
    await cluster.settle(leader.changes.update(id, options.advertisePeerUrls));
  expect(urlsAt(leader)).toEqual(before);
});

test("a change that Raft finds impossible is explained, changes nothing, and can be tried again", async () => {
  const { cluster, leader, a } = await start(3);
  const before = urlsAt(leader);
  const propose = vi.spyOn(RawNode.prototype, "proposeConfChange");
  propose.mockReturnValueOnce({ kind: "accepted", replaced: "impossible" } as never);
  await expect(cluster.settle(leader.changes.remove(a.id))).rejects.toMatchObject({
    reason: "CHANGE_IMPOSSIBLE",
    explanation: expect.stringContaining("member list"),
    details: { member: hexId(a.id) },
  });
  propose.mockRestore();
  expect(urlsAt(leader)).toEqual(before);
  await cluster.settle(leader.changes.remove(a.id));
  expect(urlsAt(leader)).toHaveLength(2);
});

test.each([
  [0, 0, true],
  [1, 0, false],
  [2, 0, true],
  [2, 1, false],
  [4, 1, true],
  [4, 2, false],
])(
  "with %i other voters, of which %i are silent, a voter may get a URL without an answer: %s",
  (otherVoters, silent, may) => {
    expect(keepsQuorum({ otherVoters, silent })).toBe(may);
  },
);

test("the only member can get a URL at which nothing listens, and can undo that after a restart", async () => {
  const { cluster, leader } = await start(1);
  await cluster.settle(leader.changes.update(leader.id, ["http://nowhere:1"]));
  cluster.kill("m1");
  const again = await cluster.boot("m1");
  await cluster.settle(again.whenReady());
  expect(urlsAt(again)).toEqual(["http://nowhere:1"]);
  await cluster.settle(again.changes.update(again.id, ["http://m1:2380"]));
  expect(urlsAt(again)).toEqual(["http://m1:2380"]);
});

test("the URLs of a pending voter and of the only voter next to it can be changed", async () => {
  const { cluster, leader } = await start(1);
  const { id } = await cluster.settle(leader.changes.add(["http://typo:1"], false));
  await cluster.settle(leader.changes.update(id, ["http://m2:2380"]));
  await cluster.settle(leader.changes.update(leader.id, ["http://new:1"]));
  expect(urlsAt(leader).sort()).toEqual(["http://m2:2380", "http://new:1"]);
});

test("an ordinary restart, and one after a removal, give no warning about the flags", async () => {
  const { cluster, leader, a, b, aboutFlags } = await start(3);
  expect(aboutFlags()).toEqual([]);
  await cluster.settle(leader.changes.remove(b.id));
  cluster.kill(cluster.nameOf(a));
  await cluster.settle((await cluster.boot(cluster.nameOf(a))).whenReady());
  await cluster.clock.advance(70_000);
  expect(aboutFlags()).toEqual(["info: --initial-cluster names removed members"]);
});

test("a member that was updated while it was down gives no warning about its new URL", async () => {
  const { cluster, leader, a, aboutFlags } = await start(3);
  const name = cluster.nameOf(a);
  cluster.kill(name);
  await cluster.settle(leader.changes.update(a.id, ["http://new:1"]));
  Object.assign(cluster.node(name), { url: "http://new:1" });
  await cluster.settle((await cluster.boot(name)).whenReady());
  await cluster.clock.advance(5000);
  expect(aboutFlags()).toEqual([]);
});

test("a member with --addresses-changed and an outdated list records nothing, and warns about its own new URL", async () => {
  const { cluster, leader, a, overrides, aboutFlags } = await start(3);
  const before = urlsAt(leader);
  const name = cluster.nameOf(a);
  cluster.kill(name);
  Object.assign(overrides, { addressesChanged: true, advertisePeerUrls: ["http://new:1"] });
  await cluster.settle((await cluster.boot(name)).whenReady());
  await cluster.clock.advance(5000);
  expect(urlsAt(leader)).toEqual(before);
  expect(aboutFlags()).toEqual(["warn: the stored peer URLs of this member differ from its flags"]);
});

test("two members that swap their addresses record both, even if one of them starts much later", async () => {
  const { cluster, overrides } = await start(3);
  const m1 = cluster.node("m1");
  const m2 = cluster.node("m2");
  const ids = [m1.running.id, m2.running.id];
  const swapped = [m2.url, m1.url];
  for (const name of cluster.nodes.keys()) cluster.kill(name);
  for (const [i, node] of [m1, m2].entries()) Object.assign(node, { url: swapped[i] });
  Object.assign(overrides, { addressesChanged: true });
  const first = await cluster.boot("m1");
  const third = await cluster.boot("m3");
  const listed = (): unknown[] => ids.map((id) => third.stateMachine.membership.get(id)?.peerUrls.join());
  await cluster.settle(first.whenReady());
  await cluster.clock.advance(10_000);
  expect(listed()).toEqual(["http://m2:02380", "http://m2:2380"]);
  await cluster.boot("m2");
  await cluster.clock.until(() => listed().join() === swapped.join());
  const { committed } = third;
  await cluster.clock.advance(10_000);
  expect(listed()).toEqual(swapped);
  expect(third.committed - committed).toBeLessThan(4);
});

test.each([
  [undefined, 3],
  [5000, 3],
  [2000, 1.2],
  [100, 1],
  [60_000, 15],
])(
  "with an election timeout of 5 s and a deadline of %s ms, an update waits %d s for silent URLs",
  async (ms, seconds) => {
    const cluster = await MemoryCluster.start(3, { overrides: { electionMs: 5000, heartbeatMs: 250 } });
    const leader = cluster.leader();
    cluster.connectMs = 600_000;
    const update = leader.changes.update(leader.id, ["http://off:1"], { deadlineMs: ms && cluster.clock.nowMs() + ms });
    await expect(cluster.settle(update, seconds * 1000 + 100)).rejects.toMatchObject({
      reason: "UPDATE_TAKES_QUORUM",
      explanation: expect.stringContaining(`did not answer within ${seconds} s`),
    });
  },
);
