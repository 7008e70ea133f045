import { expect, test } from "vitest";
import { MessageType, newEntry, newMessage } from "./index.ts";
import { Cluster } from "./testing/cluster.ts";
import { confOf, member } from "./testing/node.ts";

// The later entries come from an earlier leader. The new one would count them as copies of its own.
test.for([
  ["is committed already", 1, 1],
  ["ends at an entry of its log", 2, 2],
])("a follower acknowledges only its commit index for a snapshot that %s", ([, index, term]) => {
  const cluster = new Cluster([1, 2, 3]);
  const { raw } = cluster.node(1);
  const data = new Uint8Array(0);
  const entries = [2, 3, 4].map((at) => newEntry(0, 2, at, data));
  raw.step({ ...newMessage(MessageType.app, member(1), member(2), 2), index: 1, logTerm: 1, entries });
  cluster.settle();
  cluster.forget();
  const metadata = { confState: confOf([1, 2, 3]), index, term };
  raw.step({ ...newMessage(MessageType.snap, member(1), member(3), 3), snapshot: { data, metadata } });
  cluster.settle();
  expect([raw.lastIndex, raw.commit]).toEqual([4, index]);
  expect(cluster.sentOf(MessageType.appResp)).toMatchObject([{ to: member(3), index, reject: false }]);
});
