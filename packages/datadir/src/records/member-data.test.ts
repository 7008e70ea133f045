import type { MemberId } from "@quorate/base";
import { ConfChangeType, encodeConfChange, EntryType, MessageType, newEntry, newMessage } from "@quorate/raft";
import { changeContext } from "@quorate/state";
import { expect, test } from "vitest";
import { MemoryCluster, startBeforeLag, valueAt } from "@quorate/member/testing";
import { checkedPeerUrls } from "./member-data.ts";

test("peer URLs consist of a scheme, a host and a port only", () => {
  expect(checkedPeerUrls(["http://b:2", "http://a:1"])).toEqual(["http://a:1", "http://b:2"]);
  expect(checkedPeerUrls(["https://[::1]:2380"])).toEqual(["https://[::1]:2380"]);
  expect(checkedPeerUrls(["unix://m1"])).toEqual(["unix://m1"]);
  expect(checkedPeerUrls([" http://b:2", "http://a:1\t"])).toEqual(["http://a:1", "http://b:2"]);
  for (const bad of [
    "",
    "a:1",
    "http://a",
    "http://a:1/",
    "http://a:1/x",
    "ftp://a:1",
    "http://a:99999",
    "http://:1",
  ]) {
    expect(checkedPeerUrls([bad]), bad).toBeUndefined();
  }
  expect(checkedPeerUrls([])).toBeUndefined();
});

test("peer URLs that Go cannot parse are refused, because they would end each etcd member", () => {
  const hosts = ["a|b", "a\\b", "a{b", "a\u007f", "a%zz", "a%41", "[1.2]", "[1.2.3.4]", "[:::]", "[::1%0]"];
  const sockets = ["a:b", "a|b", "/a%", "/a\0", "a@b|@c", "a?b"];
  for (const url of [...hosts.map((host) => `http://${host}:1`), ...sockets.map((path) => `unix://${path}`)]) {
    expect(checkedPeerUrls([url]), url).toBeUndefined();
  }
  const valid = ["http://a_b.c-d:1", "http://bücher:1", "unix://a:2100101234", "unix:///run/a|b%20", "unixs://@a"];
  for (const url of valid) expect(checkedPeerUrls([url])).toEqual([url]);
});

test("a cluster of version 3.4 accepts unix sockets only with a port, as etcd 3.4 does", async () => {
  const cluster = await MemoryCluster.start(1, { overrides: { serverVersion: "3.4.0" } });
  const { changes, stateMachine } = cluster.node("m1").running;
  await cluster.clock.until(() => stateMachine.membership.clusterVersion === "3.4.0");
  for (const url of ["unix://m2", "unix://m2:1/path"]) {
    await expect(cluster.settle(changes.add([url], true)), url).rejects.toThrow("given member URLs are invalid");
  }
  await cluster.settle(changes.add(["unixs://m2:1"], true));
});

/** JSON needs two bytes for a quotation mark, and the v2 store of a snapshot needs four. */
const quotedUrl = (count: number): string => `http://${'"'.repeat(count)}:1`;

test("after a client has added a member with the longest permitted URL, snapshots still reach other members", async () => {
  const { cluster, leader, missRows } = await startBeforeLag();
  await cluster.clock.advance(6000);
  const refusals: string[] = [];
  for (const count of [32_690, 16_000, 8000]) {
    const added = cluster.settle(leader.changes.add([quotedUrl(count)], true));
    await added.catch((error: unknown) => refusals.push(String(error)));
  }
  cluster.isolate("m3");
  await missRows();
  await cluster.settle(cluster.put(leader, "last", "1"));
  cluster.heal();
  await cluster.clock.until(() => valueAt(cluster.node("m3").running, "last") === "1");
  expect(refusals).toEqual(Array.from({ length: 2 }, () => expect.stringContaining("given member URLs are invalid")));
});

test("a member starts from its own snapshot with a very large member that a leader of etcd has added", async () => {
  const cluster = await MemoryCluster.start(1, { overrides: { snapshotCount: 2, serverVersion: "3.5.0" } });
  const member = cluster.node("m1").running;
  const id = 0x77n as MemberId;
  const leader = 0x99n as MemberId;
  const record = { id, peerUrls: [quotedUrl(100_000)], isLearner: true, name: "", clientUrls: [] };
  const change = { id: 5n, type: ConfChangeType.addLearnerNode, nodeId: id, context: changeContext(record) };
  const { term, committed: index } = member;
  const entries = [newEntry(EntryType.confChange, term + 1, index + 1, encodeConfChange(change))];
  const append = { ...newMessage(MessageType.app, member.id, leader, term + 1), index, logTerm: term, entries };
  member.step({ ...append, commit: index + 1 }, "streamed");
  await cluster.clock.until(() => member.isLeader && member.term > term);
  for (let i = 0; i < 5; i++) await cluster.settle(cluster.put(member, "k", "v"));
  await cluster.clock.advance(1000);
  cluster.kill("m1");
  expect((await cluster.boot("m1")).stateMachine.membership.get(id)).toEqual(record);
});

test("a member refuses to start with a name that other members would not accept", async () => {
  const started = MemoryCluster.start(1, { overrides: { name: "n".repeat(20_000) } });
  await expect(started).rejects.toThrow("--name and --advertise-client-urls have more than 16 KiB");
});

test("additions are refused before the list of removed members is too long for a snapshot", async () => {
  const { cluster, leader, missRows } = await startBeforeLag();
  await cluster.clock.advance(6000);
  const { membership } = leader.stateMachine;
  const removed = Array.from({ length: 39_999 }, (_, i) => BigInt(i + 1) as MemberId);
  membership.replaceUnlessEqual(membership.list(), removed, "");
  const { id } = await cluster.settle(leader.changes.add(["http://m4:2380"], true));
  await cluster.settle(leader.changes.remove(id));
  await expect(cluster.settle(leader.changes.add(["http://m5:2380"], true))).rejects.toThrow("too many requests");
  cluster.isolate("m3");
  await missRows();
  cluster.heal();
  await cluster.clock.until(() => cluster.node("m3").running.stateMachine.membership.removedCount === 40_000);
});
