import { emptyBytes, utf8Decode } from "@quorate/base";
import { describe, expect, test } from "vitest";
import { EntryType, type Message, messageEntriesMax, MessageType, newEntry, newMessage } from "./index.ts";
import { Cluster } from "./testing/cluster.ts";
import { bootstrapDisk, confOf, member } from "./testing/node.ts";

/** Returns three members. Member 1 is leader in term 2. All entries are applied, and no message is being delivered. */
function clusterWithLeader(options = {}): Cluster {
  const cluster = new Cluster([1, 2, 3], options);
  cluster.elect(1);
  cluster.forget();
  return cluster;
}

const targets = (messages: readonly Message[]): number[] => messages.map(({ to }) => Number(to));

describe("log replication (§3.5)", () => {
  test("a batch of proposals is sent in one append to each follower, and all members apply it in order", () => {
    const cluster = clusterWithLeader();
    cluster.propose(1, "a", "b", "c");
    cluster.node(1).drain();
    const appends = cluster.sentOf(MessageType.app);
    expect(targets(appends)).toEqual([2, 3]);
    expect(appends[0]?.entries.map(({ data }) => utf8Decode(data))).toEqual(["a", "b", "c"]);
    // Both messages share the entries, so that they are encoded only once.
    expect(appends[0]?.entries).toBe(appends[1]?.entries);
    cluster.settle();
    for (const applied of cluster.applied.values()) expect(applied).toEqual(["a", "b", "c"]);
  });

  test("a leader sends appends before its own entries are durable, and followers acknowledge only durable entries", () => {
    const cluster = clusterWithLeader();
    cluster.propose(1, "a");
    cluster.node(1).drain();
    expect(cluster.node(1).appends).toHaveLength(1);
    expect(cluster.sentOf(MessageType.app)).toHaveLength(2);
    cluster.deliverOne();
    expect(cluster.sentOf(MessageType.appResp)).toEqual([]);
    cluster.node(2).finishAppend();
    expect(cluster.sentOf(MessageType.appResp)).toHaveLength(1);
  });

  test("an entry is committed when it is durable on a majority, even if it is not durable on the leader (§10.2.1)", () => {
    const cluster = clusterWithLeader();
    const { raw } = cluster.node(1);
    const before = raw.commit;
    cluster.propose(1, "a");
    cluster.node(1).drain();
    for (const id of [2, 3]) {
      while (cluster.network[0]?.to === member(id)) cluster.deliverOne();
      cluster.node(id).finishAppend();
    }
    while (cluster.deliverOne()) continue;
    expect(raw.commit).toBe(before + 1);
    // The leader applies the entry only after it is durable there too.
    expect(cluster.node(1).applies).toEqual([]);
    cluster.settle();
    expect(cluster.applied.get(member(1))).toEqual(["a"]);
  });

  test("without a majority, no entry is committed", () => {
    const cluster = clusterWithLeader();
    const before = cluster.node(1).raw.commit;
    cluster.partition([1], [2, 3]);
    cluster.propose(1, "a");
    cluster.settle();
    expect(cluster.node(1).raw.commit).toBe(before);
  });

  test("entries of earlier terms are committed together with an entry of the leader's own term (§3.6.2)", () => {
    const cluster = new Cluster([1, 2, 3]);
    cluster.elect(1);
    cluster.partition([1], [2, 3]);
    cluster.propose(1, "lost");
    cluster.settle();
    const kept = cluster.node(1).raw.lastIndex;
    cluster.heal();
    cluster.tick(3);
    expect(cluster.node(2).raw.commit).toBeGreaterThanOrEqual(kept);
    expect(cluster.applied.get(member(3))).toEqual(["lost"]);
  });

  test("a follower with many conflicting entries is repaired after few refused appends", () => {
    const cluster = clusterWithLeader();
    cluster.partition([1], [2, 3]);
    for (let i = 0; i < 40; i++) cluster.propose(1, `lost ${i}`);
    cluster.settle();
    cluster.partition([2, 3]);
    cluster.tick(40, [2, 3]);
    const [leader] = cluster.leaders().filter((id) => id !== 1);
    for (let i = 0; i < 40; i++) cluster.propose(leader as number, `kept ${i}`);
    cluster.settle();
    cluster.heal();
    cluster.forget();
    cluster.tick(3);
    expect(cluster.applied.get(member(1))).toEqual(cluster.applied.get(member(leader as number)));
    expect(cluster.sentOf(MessageType.appResp).filter(({ reject }) => reject).length).toBeLessThanOrEqual(2);
  });

  test("appends respect the size limit and the limit of inflight messages", () => {
    const cluster = clusterWithLeader({ sizePerMessageMax: 100, inflightMessagesMax: 2 });
    cluster.propose(1, ..."abcdefgh".split("").map((letter) => letter.repeat(60)));
    cluster.node(1).drain();
    const toTwo = cluster.sentOf(MessageType.app).filter(({ to }) => to === member(2));
    expect(toTwo.map(({ entries }) => entries.length)).toEqual([1, 1]);
    cluster.settle();
    expect(cluster.applied.get(member(2))).toHaveLength(8);
    const sizes = cluster.sentOf(MessageType.app).map(({ entries }) => entries.length);
    expect(Math.max(...sizes)).toBe(1);
  });

  test("lost appends are repeated after a heartbeat", () => {
    const cluster = clusterWithLeader({ inflightMessagesMax: 2 });
    cluster.passes = ({ to, type }) => !(to === member(3) && type === MessageType.app);
    for (let i = 0; i < 5; i++) {
      cluster.propose(1, `${i}`);
      cluster.settle();
    }
    expect(cluster.applied.get(member(3))).toEqual([]);
    cluster.heal();
    cluster.tick(2);
    expect(cluster.applied.get(member(3))).toEqual(["0", "1", "2", "3", "4"]);
  });

  test("an old append is answered with the commit index", () => {
    const cluster = clusterWithLeader();
    cluster.propose(1, "a");
    cluster.settle();
    cluster.forget();
    const old = newMessage(MessageType.app, member(2), member(1), 2);
    old.index = 1;
    old.logTerm = 1;
    cluster.node(2).raw.step(old);
    cluster.node(2).work();
    expect(cluster.sentOf(MessageType.appResp)).toMatchObject([{ index: 3, reject: false }]);
  });

  test("an append with a gap is ignored", () => {
    const cluster = clusterWithLeader();
    cluster.propose(1, "a");
    cluster.node(1).drain();
    const [append] = cluster.sentOf(MessageType.app);
    const { raw } = cluster.node(2);
    const last = raw.lastIndex;
    raw.step({ ...(append as Message), index: last - 1, logTerm: 1 });
    expect(raw.lastIndex).toBe(last);
  });
});

describe("durability across terms", () => {
  test("a durable batch of an old term does not confirm entries, even if the log has the same entry again", () => {
    const cluster = new Cluster([1, 2, 3]);
    const node = cluster.node(2);
    const append = (from: number, term: number, terms: readonly number[], commit: number): void => {
      const message = newMessage(MessageType.app, member(2), member(from), term);
      message.index = 1;
      message.logTerm = 1;
      message.entries = terms.map((at, i) => newEntry(EntryType.normal, at, 2 + i, emptyBytes));
      message.commit = commit;
      node.raw.step(message);
      node.drain();
    };
    append(1, 2, [2], 1);
    append(3, 3, [3], 1);
    append(1, 4, [2, 4], 3);
    // The first batch is on disk. The second one will overwrite it before the third one writes it again.
    node.finishAppend();
    expect(node.applies).toEqual([]);
    node.finishAppend();
    expect(node.applies).toEqual([]);
    node.work();
    expect(node.raw.applied).toBe(3);
  });
});

describe("proposals", () => {
  test("a follower forwards proposals in one message with term 0", () => {
    const cluster = clusterWithLeader();
    expect(cluster.propose(2, "a", "b")).toMatchObject({ kind: "accepted", forwarded: true });
    cluster.node(2).drain();
    expect(cluster.sentOf(MessageType.prop)).toMatchObject([{ to: member(1), from: member(2), term: 2 }]);
    cluster.settle();
    expect(cluster.applied.get(member(3))).toEqual(["a", "b"]);
  });

  test("a follower forwards more proposals than a message can have in several messages", () => {
    const cluster = clusterWithLeader();
    const many = Array.from({ length: messageEntriesMax + 1 }, () => new Uint8Array(1));
    expect(cluster.node(2).raw.propose(many)).toMatchObject({ kind: "accepted", forwarded: true });
    cluster.node(2).drain();
    expect(cluster.sentOf(MessageType.prop).map(({ entries }) => entries.length)).toEqual([messageEntriesMax, 1]);
  });

  test("proposals are dropped without a leader", () => {
    const withoutLeader = new Cluster([1, 2, 3]);
    expect(withoutLeader.propose(1, "a")).toEqual({ kind: "dropped", reason: "noLeader" });
  });

  test("proposals are dropped if too much data is uncommitted, but one of any size is accepted if there is none", () => {
    const cluster = clusterWithLeader({ uncommittedBytesMax: 100 });
    cluster.partition();
    expect(cluster.propose(1, "x".repeat(500))).toMatchObject({ kind: "accepted" });
    expect(cluster.propose(1, "y")).toEqual({ kind: "dropped", reason: "tooManyUncommittedBytes" });
    expect(cluster.propose(1, "")).toMatchObject({ kind: "accepted" });
    cluster.heal();
    cluster.tick(3);
    expect(cluster.propose(1, "y")).toMatchObject({ kind: "accepted" });
  });
});

describe("snapshots (§5)", () => {
  test("a follower that needs compacted entries receives a snapshot, and then entries", () => {
    const cluster = clusterWithLeader();
    cluster.partition([1, 2]);
    for (let i = 0; i < 5; i++) cluster.propose(1, `${i}`);
    cluster.settle();
    cluster.node(1).compact();
    cluster.heal();
    cluster.tick(2);
    expect(cluster.sentOf(MessageType.snap)).toHaveLength(1);
    expect(cluster.node(1).raw.status().progress[2]?.state).toBe("replicate");
    cluster.propose(1, "after");
    cluster.settle();
    expect(cluster.applied.get(member(3))).toEqual(["after"]);
    expect(cluster.node(3).raw.applied).toBe(cluster.node(1).raw.applied);
  });

  test("after a failed snapshot, the leader sends another one when the next heartbeat is answered", () => {
    const cluster = clusterWithLeader();
    cluster.partition([1, 2]);
    cluster.propose(1, "a");
    cluster.settle();
    cluster.node(1).compact();
    cluster.passes = ({ type }) => type !== MessageType.snap;
    cluster.tick(2);
    expect(cluster.sentOf(MessageType.snap)).toHaveLength(1);
    cluster.tick(3);
    expect(cluster.sentOf(MessageType.snap)).toHaveLength(1);
    cluster.node(1).raw.reportSnapshot(member(3), false);
    cluster.heal();
    cluster.tick(2);
    expect(cluster.sentOf(MessageType.snap)).toHaveLength(2);
    expect(cluster.node(3).raw.applied).toBe(cluster.node(1).raw.applied);
  });

  test("a member that does not answer receives no snapshot", () => {
    const cluster = clusterWithLeader({ checkQuorum: true });
    cluster.partition([1, 2]);
    cluster.propose(1, "a");
    cluster.tick(25);
    cluster.node(1).compact();
    cluster.forget();
    cluster.tick(5);
    expect(cluster.sentOf(MessageType.snap)).toEqual([]);
  });

  test("a snapshot is ignored if it is old or does not contain the receiver", () => {
    const cluster = clusterWithLeader();
    const { raw } = cluster.node(2);
    const offer = (confState = confOf([1, 2, 3]), index = 50): void => {
      const message = newMessage(MessageType.snap, member(2), member(1), 2);
      message.snapshot = { data: emptyBytes, metadata: { confState, index, term: 2 } };
      raw.step(message);
    };
    offer(confOf([1, 3]));
    offer(confOf([1, 2, 3]), raw.commit);
    expect(raw.status()).toMatchObject({ lastIndex: 2, config: confOf([1, 2, 3]) });
    offer(confOf([1, 3], [2]));
    expect(raw.status()).toMatchObject({ lastIndex: 50, commit: 50, config: confOf([1, 3], [2]) });
  });

  test("if two snapshots arrive shortly after each other, the later one is installed", () => {
    const cluster = new Cluster([1, 2, 3]);
    const node = cluster.node(2);
    for (const index of [50, 60]) {
      const message = newMessage(MessageType.snap, member(2), member(1), 2);
      message.snapshot = { data: emptyBytes, metadata: { confState: confOf([1, 2, 3]), index, term: 2 } };
      node.raw.step(message);
      node.drain();
    }
    node.work();
    expect(node.raw.status()).toMatchObject({ applied: 60, commit: 60, lastIndex: 60 });
  });

  test("a member does not start an election while a snapshot is being installed", () => {
    const cluster = new Cluster([1, 2, 3]);
    const node = cluster.node(2);
    const message = newMessage(MessageType.snap, member(2), member(1), 2);
    message.snapshot = { data: emptyBytes, metadata: { confState: confOf([1, 2, 3]), index: 50, term: 2 } };
    node.raw.step(message);
    node.raw.campaign();
    expect(node.raw.role).toBe("follower");
    node.work();
    node.raw.campaign();
    expect(node.raw.role).toBe("preCandidate");
  });
});

describe("a follower that lost its log", () => {
  test("a follower that lost its log reports its last index, and receives the entries again", () => {
    const cluster = clusterWithLeader();
    cluster.propose(1, "a", "b");
    cluster.settle();
    const node = cluster.node(3);
    node.disk.entries = [];
    node.disk.hardState = { ...node.disk.hardState, commit: 1 };
    node.restart();
    cluster.forget();
    cluster.tick(1);
    expect(cluster.sentOf(MessageType.appResp).find(({ from }) => from === member(3))).toMatchObject({
      reject: true,
      rejectHint: 1,
      commit: 4,
    });
    cluster.tick(3);
    expect(node.raw.status()).toMatchObject({ commit: 4, applied: 4 });
    const progress = cluster.node(1).raw.status().progress[2];
    expect(progress).toMatchObject({ match: 4, state: "replicate", regressions: 1 });
  });

  test("a follower that lost an uncommitted entry after acknowledging it causes only few probes", () => {
    const cluster = clusterWithLeader();
    const leader = cluster.node(1);
    cluster.propose(1, "a");
    leader.drain();
    while (cluster.deliverOne()) cluster.node(3).work();
    const { commit, lastIndex } = leader.raw.status();
    // The entry is not durable on the leader, and the other member does not have it.
    expect(commit).toBeLessThan(lastIndex);
    const node = cluster.node(3);
    node.disk.entries.pop();
    node.restart();
    leader.raw.reportUnreachable(member(3));
    expect(leader.raw.status().progress[2]).toMatchObject({ match: lastIndex, state: "probe" });
    cluster.forget();
    leader.raw.tick();
    for (let i = 0; i < 20; i++) {
      leader.drain();
      while (cluster.network.length > 0 && cluster.sent.length < 50) {
        cluster.deliverOne();
        node.work();
      }
    }
    const probes = cluster.sentOf(MessageType.app).filter(({ to }) => to === member(3));
    expect(probes.length).toBeLessThan(3);
    cluster.settle();
    cluster.tick(2);
    expect(node.raw.status()).toMatchObject({ commit: lastIndex, applied: lastIndex });
    expect(leader.raw.status().progress[2]).toMatchObject({ match: lastIndex, state: "replicate", regressions: 1 });
  });

  test("a follower that lost its log receives a snapshot if the entries are compacted", () => {
    const cluster = clusterWithLeader();
    cluster.propose(1, "a", "b");
    cluster.settle();
    cluster.node(1).compact();
    const node = cluster.node(3);
    Object.assign(node.disk, bootstrapDisk(confOf([1, 2, 3])), { hardState: { term: 2, vote: member(1), commit: 1 } });
    node.restart();
    cluster.tick(3);
    expect(node.raw.status()).toMatchObject({ commit: 4, applied: 4 });
  });

  test("a follower that lost its log does not confirm the heartbeat, so that it confirms no read", () => {
    const { raw } = new Cluster([1, 2, 3]).node(2);
    const heartbeat = newMessage(MessageType.heartbeat, member(2), member(1), 2);
    heartbeat.commit = 1_000_000;
    raw.step(heartbeat);
    expect(raw.ready().messages).toEqual([]);
    expect(raw.commit).toBe(1);
  });

  test("an acknowledgement beyond the end of the leader's log is ignored", () => {
    const cluster = clusterWithLeader();
    const forged = newMessage(MessageType.appResp, member(1), member(2), 2);
    forged.index = Number.MAX_SAFE_INTEGER;
    cluster.node(1).raw.step(forged);
    cluster.propose(1, "a");
    cluster.settle();
    expect(cluster.applied.get(member(2))).toEqual(["a"]);
  });
});

test("a proposal in the receiver's own name is appended by a leader, and dropped by a follower", () => {
  const cluster = clusterWithLeader();
  for (const id of [1, 2]) {
    const entries = [newEntry(EntryType.normal, 0, 0, Uint8Array.of(48 + id))];
    cluster.node(id).raw.step({ ...newMessage(MessageType.prop, member(id), member(id), 0), entries });
  }
  cluster.settle();
  expect(cluster.applied.get(member(3))).toEqual(["1"]);
});

test("rule 13: a late acknowledgement does not replace a newer one", () => {
  const cluster = clusterWithLeader();
  cluster.propose(1, "a", "b");
  cluster.settle();
  const { raw } = cluster.node(1);
  raw.step({ ...newMessage(MessageType.appResp, member(1), member(2), 2), index: 2 });
  expect(raw.status().progress[1]).toMatchObject({ match: 4, next: 5 });
});

test("after a late report of an unreachable member, the next entry does not wait for a heartbeat", () => {
  const cluster = clusterWithLeader();
  cluster.node(1).raw.reportUnreachable(member(3));
  cluster.settle();
  cluster.propose(1, "a");
  cluster.settle();
  expect(cluster.applied.get(member(3))).toEqual(["a"]);
});
