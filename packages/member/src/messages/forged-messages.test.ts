import { encodePutRequest, membershippb, newPutRequest } from "@quorate/api";
import type { BatchTx, Bucket } from "@quorate/backend";
import { largestLimits, type MemberId, utf8Encode } from "@quorate/base";
import { WatchedDisk } from "@quorate/base/testing";
import { revisionKey } from "@quorate/mvcc";
import {
  type Entry,
  EntryType,
  encodeConfChange,
  encodeConfChangeV2,
  type Message,
  MessageType,
  newEntry,
  newMessage,
  type Snapshot,
} from "@quorate/raft";
import { encodeRaftRequest, encodeV2Store, RequestKind, toRaftChange } from "@quorate/state";
import { expect, test, vi } from "vitest";
import type { Member } from "../member.ts";
import { Node, MemoryCluster } from "../testing/cluster.ts";
import { changedDatabase, databaseOf } from "../testing/databases.ts";
import { isSwap } from "../testing/lagging.ts";

const attacker = 0x99n as MemberId;
const noData = new Uint8Array(0);
const by = { origin: 1, serial: 5, username: "", authRevision: 0 };

const proposal = (to: Member, entry: Entry): Message => ({
  ...newMessage(MessageType.prop, to.id, attacker, 0),
  entries: [entry],
});
const request = (kind: number, body: string): Entry =>
  newEntry(EntryType.normal, 0, 0, encodeRaftRequest(kind, utf8Encode(body), by));
const addition = (context: string): Entry => {
  const change = { id: 5n, type: 0, nodeId: attacker, context: utf8Encode(context) } as const;
  return newEntry(EntryType.confChange, 0, 0, encodeConfChange(change));
};

/** Cuts the power of the only member, and checks that it still works after a restart. */
async function expectRestart(cluster: MemoryCluster): Promise<void> {
  await cluster.clock.advance(500);
  expect(cluster.node("m1").stopped).toBeUndefined();
  cluster.kill("m1");
  const member = await cluster.boot("m1");
  await cluster.clock.until(() => member.isLeader);
  await cluster.settle(cluster.put(member, "k", "v"));
}

/** Entries that would end members if they were committed. */
const unappliable: Readonly<Record<string, Entry>> = {
  "random bytes": newEntry(EntryType.normal, 0, 0, Uint8Array.of(255, 255)),
  "a header without a request": newEntry(EntryType.normal, 0, 0, request(RequestKind.put, "").data.subarray(2)),
  "a truncated put": request(RequestKind.put, "\n\u0005a"),
  "a truncated transaction": request(RequestKind.txn, "\u0012\u0005a"),
  "a transaction with a million operations": request(RequestKind.txn, "\u0012\0".repeat(1_000_000)),
  "an unknown request": request(999, ""),
  "a truncated permission": request(RequestKind.authRoleGrantPermission, "\u0012\u0002\u0012\u0005"),
  "a future cluster version": request(RequestKind.clusterVersionSet, "\n\u000699.0.0"),
  "a downgrade to a future version": request(RequestKind.downgradeInfoSet, "\b\u0001\u0012\u000699.0.0"),
  "a downgrade to etcd 3.4": request(RequestKind.downgradeInfoSet, "\b\u0001\u0012\u00053.4.0"),
  "a cluster version before 3.0": request(RequestKind.clusterVersionSet, "\n\u00052.0.0"),
  "a million checkpoints of leases": request(RequestKind.leaseCheckpoint, "\n\0".repeat(1_000_000)),
  "20,000 checkpoints of leases": request(RequestKind.leaseCheckpoint, "\n\0".repeat(20_000)),
  "a malformed cluster version": request(RequestKind.clusterVersionSet, "\n\u0003abc"),
  "no attributes": request(RequestKind.clusterMemberAttrSet, "\b\u0001"),
  "attributes in invalid JSON": newEntry(
    EntryType.normal,
    0,
    0,
    utf8Encode('\b\u0001\u0012\u0003PUT\u001a\u0019/0/members/ab/attributes \u0000"\u0001{'),
  ),
  "a malformed request of the v2 store": newEntry(
    EntryType.normal,
    0,
    0,
    utf8Encode("\b\u0001\u0012\u0003PUT\u001a\u0004/1/x*\u0001A"),
  ),
  "a member in invalid JSON": addition("{"),
  "a member without data": addition(""),
  "no member": addition("null"),
  "a member with another ID": addition('{"id":154,"peerURLs":["http://m9:2380"]}'),
  "a member without URLs": addition('{"id":153,"peerURLs":[]}'),
  "a member with an invalid URL": addition('{"id":153,"peerURLs":["m9"]}'),
  "a member with a URL that etcd cannot parse": addition('{"id":153,"peerURLs":["http://m9:x"]}'),
  "a member whose URL is very long in JSON": addition(`{"id":153,"peerURLs":["http://${"<".repeat(10_000)}:1"]}`),
  "a member whose name is very long in JSON": addition(
    `{"id":153,"peerURLs":["http://m9:1"],"name":"${"<".repeat(10_000)}"}`,
  ),
  "attributes that are very long in JSON": newEntry(
    EntryType.normal,
    0,
    0,
    encodeRaftRequest(
      RequestKind.clusterMemberAttrSet,
      membershippb.encodeClusterMemberAttrSetRequest({
        memberId: attacker,
        memberAttributes: { name: "<".repeat(10_000), clientUrls: [] },
      }),
      by,
    ),
  ),
  "a member with very many URLs": addition(`{"id":153,"peerURLs":[${'"http://m9:2380",'.repeat(5000)}"http://m9:1"]}`),
  "a member with 500 URLs": addition(
    `{"id":153,"peerURLs":[${Array.from({ length: 500 }, (_, i) => `"http://m9:${i}"`).join(",")}]}`,
  ),
  "a v2 request with very many fields": newEntry(
    EntryType.normal,
    0,
    0,
    utf8Encode(`\b\u0001\u0012\u0003PUT\u001a\u0004/1/x${"(\0".repeat(1000)}`),
  ),
  "a joint change of members": newEntry(EntryType.confChangeV2, 0, 0, new Uint8Array(0)),
  "a put of 11 MiB": request(RequestKind.put, `\n\u0001a\u0012\x80\x80\xc0\u0005${"a".repeat(11 * 1024 * 1024)}`),
};

test("a forged proposal that no member could apply does not get into the log", async () => {
  const cluster = await MemoryCluster.start(1);
  const member = cluster.node("m1").running;
  const before = member.committed;
  // Leaders append entries without data, but nobody proposes them.
  const all = { ...unappliable, "no data": newEntry(EntryType.normal, 0, 0, noData) };
  for (const [what, entry] of Object.entries(all)) {
    expect(member.step(proposal(member, entry), "posted"), what).toEqual(expect.any(String));
  }
  await cluster.clock.advance(500);
  expect(member.committed).toBe(before);
  await expectRestart(cluster);
});

test("posted alarms cannot fill the memory, but alarms can still be deactivated", async () => {
  const cluster = await MemoryCluster.start(1);
  const member = cluster.node("m1").running;
  const alarm = (action: string, id: number): Entry =>
    request(
      RequestKind.alarm,
      `\b${action}\u0010${String.fromCharCode(1 + (id % 100))}\u0018${String.fromCharCode(3 + Math.floor(id / 100))}`,
    );
  let accepted = 0;
  for (let id = 0; id < 2300; id++) {
    if (member.step(proposal(member, alarm("\u0001", id)), "posted") === undefined) accepted += 1;
    if (id % 100 === 0) await cluster.clock.advance(10);
  }
  expect(accepted).toBeGreaterThan(1900);
  expect(accepted).toBeLessThan(2150);
  expect(member.step(proposal(member, alarm("\u0002", 0)), "posted")).toBeUndefined();
});

/** An append of a new leader with one committed entry. */
function append(to: Member, { type, data }: Entry): Message {
  const { term, committed: index } = to;
  const entries = [newEntry(type, term + 1, index + 1, data)];
  return {
    ...newMessage(MessageType.app, to.id, attacker, term + 1),
    index,
    logTerm: term,
    commit: index + 1,
    entries,
  };
}

test("a posted append with an entry that no member could apply does not get into the log", async () => {
  const cluster = await MemoryCluster.start(1);
  const member = cluster.node("m1").running;
  const before = member.term;
  for (const [what, entry] of Object.entries(unappliable)) {
    expect(member.step(append(member, entry), "posted"), what).toEqual(expect.any(String));
  }
  expect(member.term).toBe(before);
  await expectRestart(cluster);
});

test("a posted joint entry must be well-formed, and its run ID counts only with a handshake", async () => {
  const cluster = await MemoryCluster.start(1);
  const member = cluster.node("m1").running;
  const before = member.term;
  const post = (data) => member.step(append(member, newEntry(EntryType.confChangeV2, 0, 0, data)), "posted", "99.1");
  const learner = { id: attacker, name: "", peerUrls: ["no URL"], clientUrls: [], isLearner: true };
  expect(post(Uint8Array.of(255))).toMatch(/cannot be decoded/);
  expect(post(new Uint8Array(100_000))).toMatch(/too large/);
  expect(post(Uint8Array.of(8, 1))).toMatch(/unknown form/);
  expect(post(encodeConfChangeV2(toRaftChange({ kind: "learner", member: learner })))).toMatch(/no valid peer URLs/);
  expect(post(noData)).toBeUndefined();
  await cluster.clock.advance(5000);
  expect(member.term).toBe(before);
  await expectRestart(cluster);
});

test("posted appends that are never committed cannot fill the memory, and the leader's appends are accepted", async () => {
  const cluster = await MemoryCluster.start(3, { overrides: { memory: { ...largestLimits, log: 100_000 } } });
  const member = cluster.up().find(({ isLeader }) => !isLeader) as Member;
  const { committed, term } = member;
  const body = encodePutRequest({ ...newPutRequest(), key: utf8Encode("a"), value: new Uint8Array(10_000) });
  const put = newEntry(EntryType.normal, 0, 0, encodeRaftRequest(RequestKind.put, body, by));
  let accepted = 0;
  for (let i = 1; i <= 100; i++) {
    const message = append(member, put);
    const entries = [newEntry(EntryType.normal, term + 1, committed + i, put.data)];
    const logTerm = i === 1 ? term : term + 1;
    const fault = member.step({ ...message, index: committed + i - 1, logTerm, entries, commit: 0 }, "posted");
    if (fault === undefined) accepted += 1;
  }
  expect(accepted).toBeGreaterThan(10);
  expect(accepted).toBeLessThan(25);
  // Another member must win the election.
  vi.spyOn(member.identity, "allowsVote").mockReturnValue(false);
  await cluster.clock.until(() => cluster.leader()?.term === member.term && cluster.leader() !== member);
  await cluster.settle(cluster.put(cluster.leader() as Member, "k", "v"));
  await cluster.clock.until(() => cluster.up().every(({ applied }) => applied === cluster.leader()?.applied));
});

test("a forged change of members that is impossible has no effect when it is applied", async () => {
  for (const impossible of ["removal", "joint"] as const) {
    const cluster = await MemoryCluster.start(1);
    const member = cluster.node("m1").running;
    const removal = encodeConfChange({ id: 5n, type: 1, nodeId: member.id, context: noData });
    const { confChange, confChangeV2 } = EntryType;
    const entry = impossible === "removal" ? newEntry(confChange, 0, 0, removal) : newEntry(confChangeV2, 0, 0, noData);
    expect(member.step(append(member, entry), "streamed")).toBeUndefined();
    await cluster.clock.advance(100);
    expect(member.applied).toBe(member.committed);
    await expectRestart(cluster);
  }
});

test("a downgrade to a higher version does not change the cluster version, because no member could start again", async () => {
  const cluster = await MemoryCluster.start(1);
  const member = cluster.node("m1").running;
  const downgrade = request(RequestKind.downgradeInfoSet, "\b\u0001\u0012\u00053.9.0");
  expect(member.step(append(member, downgrade), "streamed")).toBeUndefined();
  await cluster.clock.until(() => member.isLeader && member.stateMachine.downgrade.isEnabled);
  await cluster.clock.advance(10_000);
  expect(member.stateMachine.membership.clusterVersion).toBe("3.6.0");
  await expectRestart(cluster);
});

test("a forwarded proposal of any kind is either refused or applied, and never stops a member", async () => {
  const cluster = await MemoryCluster.start(1);
  const member = cluster.node("m1").running;
  const put = encodePutRequest({ ...newPutRequest(), key: utf8Encode("a"), value: utf8Encode("1") });
  const entry = newEntry(EntryType.normal, 0, 0, encodeRaftRequest(RequestKind.put, put, by));
  expect(member.step(proposal(member, entry))).toBeUndefined();
  for (const kind of Object.values(RequestKind)) member.step(proposal(member, request(kind, "")));
  for (let kind = 0; kind < 1400; kind += 7) member.step(proposal(member, request(kind, "\b\u0001")));
  await expectRestart(cluster);
  expect(cluster.node("m1").running.stateMachine.store.revision).toBeGreaterThan(2);
});

test("a message with a large context is refused, because its receiver would store it and send it back", async () => {
  const cluster = await MemoryCluster.start(1);
  const member = cluster.node("m1").running;
  const context = new Uint8Array(10_000);
  const heartbeat = { ...newMessage(MessageType.heartbeat, member.id, attacker, member.term + 1), context };
  const read = newMessage(MessageType.readIndex, member.id, attacker, 0);
  for (const message of [heartbeat, { ...read, entries: [newEntry(EntryType.normal, 0, 0, context)] }]) {
    expect(member.step(message, "posted")).toBe("the context is too large");
  }
});

test("a snapshot message without its database does not change a member", async () => {
  const cluster = await MemoryCluster.start(1);
  const member = cluster.node("m1").running;
  const { term } = member;
  const confState = { voters: [member.id], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };
  const snapshot = { data: new Uint8Array(0), metadata: { confState, index: 1000, term } };
  const message = newMessage(MessageType.snap, member.id, attacker, term + 1);
  expect(member.step({ ...message, snapshot })).toBe("the database of the snapshot has not arrived");
  expect(member.step(message)).toBe("the message has no snapshot");
  expect(member.term).toBe(term);
  await expectRestart(cluster);
});

async function receive(member: Member, bytes: Uint8Array, index: number): Promise<void> {
  const sink = member.receiveDatabase(index);
  await sink.write(bytes);
  await sink.commit();
}

/** A snapshot with the configuration `voters`. */
function snapshotFor(to: Member, index: number, voters: readonly MemberId[]): Message {
  const confState = { voters, learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };
  const snapshot = { data: noData, metadata: { confState, index, term: to.term } };
  return { ...newMessage(MessageType.snap, to.id, attacker, to.term + 1), snapshot };
}

test("the database of a snapshot that is refused or ignored is removed", async () => {
  const cluster = await MemoryCluster.start(1);
  const member = cluster.node("m1").running;
  const whole = await databaseOf(cluster);
  const many = Array.from({ length: 1001 }, (_, i) => BigInt(i + 1) as MemberId);
  const messages = [
    snapshotFor(member, 1000, [attacker]),
    snapshotFor(member, 1001, many),
    snapshotFor(member, Number.MAX_SAFE_INTEGER, [member.id]),
  ];
  for (const message of messages) {
    await cluster.settle(receive(member, whole, message.snapshot?.metadata.index ?? 0));
    member.step(message, "posted");
    await cluster.clock.advance(10);
    expect(cluster.node("m1").disk.list("/data/member/snap")).toEqual(["db"]);
  }
  await expectRestart(cluster);
});

test("the database of a snapshot that is ignored during the installation of another one is removed afterwards", async () => {
  const cluster = new MemoryCluster();
  const watched = new WatchedDisk(cluster.clock);
  cluster.nodes.set("m1", new Node("m1", watched));
  const member = await cluster.boot("m1");
  await cluster.clock.until(() => member.isLeader && member.publisher.isPublished);
  const whole = await databaseOf(cluster);
  await cluster.settle(receive(member, whole, 1000));
  await cluster.settle(receive(member, whole, 2000));
  watched.onStep = (step) => {
    if (!isSwap(step)) return;
    watched.onStep = () => undefined;
    member.step(snapshotFor(member, 2000, [attacker]), "posted");
  };
  expect(member.step(snapshotFor(member, 1000, [member.id]), "posted")).toBeUndefined();
  await cluster.clock.until(() => member.applied === 1000);
  await cluster.clock.advance(100);
  const databases = cluster
    .node("m1")
    .disk.list("/data/member/snap")
    .filter((name) => name.endsWith("db"));
  expect(databases).toEqual(["db"]);
  await expectRestart(cluster);
});

test("a member starts after a power cut if the database of its last snapshot had a lower index", async () => {
  const cluster = await MemoryCluster.start(1);
  const member = cluster.node("m1").running;
  await cluster.settle(receive(member, await databaseOf(cluster), 1000));
  expect(member.step(snapshotFor(member, 1000, [member.id]), "posted")).toBeUndefined();
  await cluster.clock.until(() => member.applied === 1000);
  await expectRestart(cluster);
});

test("a snapshot with an older database than that of the member is refused, because clients would see old data", async () => {
  const cluster = await MemoryCluster.start(1);
  const member = cluster.node("m1").running;
  const whole = await databaseOf(cluster);
  const step = async (): Promise<string | undefined> => {
    await cluster.settle(receive(member, whole, 1000));
    return member.step(snapshotFor(member, 1000, [member.id]), "posted");
  };
  await cluster.settle(cluster.put(member, "a", "1"));
  expect(await step()).toBe("the database of the snapshot is older than that of this member");
  expect(cluster.node("m1").disk.list("/data/member/snap")).toEqual(["db"]);
  await expectRestart(cluster);
});

test("a received file that is not the complete database of its snapshot is refused", async () => {
  const cluster = await MemoryCluster.start(1);
  const member = cluster.node("m1").running;
  await cluster.settle(cluster.put(member, "a", "x".repeat(20_000)));
  const whole = await databaseOf(cluster);
  const files = {
    "no database": new Uint8Array(0),
    "random bytes": new Uint8Array(100_000).fill(7),
    "a truncated database": whole.subarray(0, whole.length - 4096),
  };
  for (const [what, bytes] of Object.entries(files)) {
    await expect(cluster.settle(receive(member, bytes, 1000)), what).rejects.toThrow("/data/member/snap/tmp-");
    expect(member.storage.receivedRevision(1000), what).toBeUndefined();
  }
  await expect(cluster.settle(receive(member, whole, 1))).rejects.toThrow("contains entries up to");
  await cluster.settle(receive(member, whole, 1000));
  expect(member.storage.receivedRevision(1000)).toBe(member.stateMachine.store.revision);
  expect(cluster.node("m1").disk.list("/data/member/snap")).toEqual(["00000000000003e8.snap.db", "db"]);
});

test("a member starts again after a forged append whose entry has a term that is too low", async () => {
  const put = encodePutRequest({ ...newPutRequest(), key: utf8Encode("a"), value: utf8Encode("1") });
  const data = encodeRaftRequest(RequestKind.put, put, by);
  for (const term of [0, 1]) {
    const cluster = await MemoryCluster.start(1);
    const member = cluster.node("m1").running;
    const before = member.committed;
    expect(member.term).toBeGreaterThan(1);
    const message = append(member, newEntry(EntryType.normal, 0, 0, data));
    member.step({ ...message, entries: [newEntry(EntryType.normal, term, before + 1, data)] }, "posted");
    expect(member.committed).toBe(before);
    await expectRestart(cluster);
  }
});

test("a member starts again after a forged snapshot with a lower term than its own one", async () => {
  const cluster = await MemoryCluster.start(1, { overrides: { snapshotCount: 5 } });
  const member = cluster.node("m1").running;
  for (let i = 0; i < 12; i++) await cluster.settle(cluster.put(member, "a", "x"));
  await cluster.clock.advance(1000);
  await cluster.settle(receive(member, await databaseOf(cluster), 1000));
  const message = snapshotFor(member, 1000, [member.id]);
  const { confState } = (message.snapshot as Snapshot).metadata;
  member.step({ ...message, snapshot: { data: noData, metadata: { confState, index: 1000, term: 1 } } }, "posted");
  await expectRestart(cluster);
});

/** Databases that would end a member when it opens them, or at its next start, or at a later change. */
const unusable: Readonly<Record<string, (batch: BatchTx) => void>> = {
  "a row with a malformed key": (batch) => batch.put(utf8Encode("key"), new Uint8Array(17).fill(1), noData),
  "a malformed key before all others": (batch) =>
    batch.put(utf8Encode("key"), new Uint8Array(17), Uint8Array.of(10, 1, 97)),
  "a malformed row": (batch) => batch.put(utf8Encode("key"), revisionKey(9, 0, false), Uint8Array.of(255)),
  "the highest revision": (batch) => {
    batch.put(utf8Encode("key"), revisionKey(Number.MAX_SAFE_INTEGER, 0, false), Uint8Array.of(10, 1, 97));
  },
  "a malformed compaction": (batch) => batch.put(utf8Encode("meta"), utf8Encode("finishedCompactRev"), noData),
  "a bucket in another one": (batch) => {
    batch.createBucket(revisionKey(9, 0, false), batch.bucket(utf8Encode("key")) as Bucket);
  },
  "a malformed lease": (batch) => batch.put(utf8Encode("lease"), new Uint8Array(8), Uint8Array.of(255)),
  "a malformed member": (batch) => batch.put(utf8Encode("members"), utf8Encode("1"), utf8Encode("{")),
  "very many members": (batch) => {
    for (let i = 1; i < 1001; i++) batch.put(utf8Encode("members"), utf8Encode(`${i}`), utf8Encode(`{"id":${i}}`));
  },
  "a future cluster version": (batch) => {
    batch.put(utf8Encode("cluster"), utf8Encode("clusterVersion"), utf8Encode("99.0.0"));
  },
};

test("a received database that this member could not use is refused before Raft gets its snapshot", async () => {
  const cluster = await MemoryCluster.start(1);
  const member = cluster.node("m1").running;
  const whole = await databaseOf(cluster);
  for (const [what, change] of Object.entries(unusable)) {
    const received = receive(member, await changedDatabase(cluster, whole, change), 1000);
    await expect(cluster.settle(received), what).rejects.toThrow();
    expect(member.storage.receivedRevision(1000), what).toBeUndefined();
  }
  await cluster.settle(receive(member, await changedDatabase(cluster, whole, () => undefined), 1000));
  const message = snapshotFor(member, 1000, [member.id]);
  const { metadata } = message.snapshot as Snapshot;
  const future = { list: () => member.stateMachine.membership.list(), removed: () => [], clusterVersion: "99.0.0" };
  const refusal = member.step({ ...message, snapshot: { metadata, data: encodeV2Store(future) } }, "posted");
  expect(refusal).toBe("this version does not support cluster version 99.0.0");
  await expectRestart(cluster);
});
