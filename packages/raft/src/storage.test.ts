import { emptyBytes } from "@quorate/base";
import { expect, test } from "vitest";
import { EntryType, messageEntriesMax, MessageType, newEntry, newMessage } from "./index.ts";
import { Cluster } from "./testing/cluster.ts";
import { confOf, member } from "./testing/node.ts";

/** An append of member 1 to member 2, with one entry of `bytes` for each of `terms`. */
const append = (term, [index, logTerm], terms, { commit = 0, bytes = 0 } = {}) => ({
  ...newMessage(MessageType.app, member(2), member(1), term),
  ...{ index, logTerm, commit },
  entries: terms.map((at, i) => newEntry(EntryType.normal, at, index + 1 + i, new Uint8Array(bytes))),
});

const snapshot = (index, term, confState = confOf([1, 2, 3])) => ({
  ...newMessage(MessageType.snap, member(2), member(1), 5),
  snapshot: { data: emptyBytes, metadata: { confState, index, term } },
});

/** Returns member 2 after it has handled the messages completely. */
function followerAfter(...messages) {
  const cluster = new Cluster([1, 2, 3]);
  const node = cluster.node(2);
  for (const message of messages) {
    node.raw.step(message);
    node.work();
  }
  return { cluster, node, raw: node.raw };
}

test("a conflict removes the later entries, and their replacements are applied only when they are durable", () => {
  const { node, raw } = followerAfter(append(2, [1, 1], [2, 2, 2]));
  raw.step(append(3, [1, 1], [2, 3], { commit: 3 }));
  node.drain();
  expect(raw.entriesAfter(1).map(({ term }) => term)).toEqual([2, 3]);
  expect(node.appends.flatMap(({ ready }) => ready.entries).map(({ index }) => index)).toEqual([3]);
  expect(node.applies.flat().map(({ index }) => index)).toEqual([2]);
});

test("an append with known entries neither removes nor commits later ones", () => {
  const { raw } = followerAfter(append(2, [1, 1], [2, 2, 2]), append(3, [1, 1], [2, 2], { commit: 9 }));
  expect([raw.lastIndex, raw.commit]).toEqual([4, 3]);
});

test.each([
  [[6, 2], { rejectHint: 1, logTerm: 1 }],
  [[6, 4], { rejectHint: 4, logTerm: 3 }],
  [[9, 6], { rejectHint: 6, logTerm: 5 }],
])("the refusal of an append after %j names the last entry that may match", (previous, hint) => {
  const { cluster } = followerAfter(append(5, [1, 1], [3, 3, 3, 5, 5]), append(6, previous, [6]));
  expect(cluster.sent.at(-1)).toMatchObject({ reject: true, index: previous[0], commit: 0, ...hint });
});

test.each([
  ["falling terms", append(5, [2, 3], [4, 3])],
  ["a term below that of the previous entry", append(5, [2, 3], [2])],
  ["a gap", { ...append(5, [3, 3], [5]), index: 2 }],
  ["a snapshot of a term before the committed entry", snapshot(9, 2)],
  ["a snapshot in which a voter is a learner too", snapshot(9, 5, confOf([1, 2], [1]))],
  ["a snapshot that leaves no joint configuration", snapshot(9, 5, { ...confOf([1, 2]), autoLeave: true })],
  ["a snapshot that demotes a stranger", snapshot(9, 5, { ...confOf([1, 2]), learnersNext: [member(3)] })],
])("a follower keeps its log after a message with %s", (_, message) => {
  expect(followerAfter(append(3, [1, 1], [3], { commit: 2 }), message).raw.lastIndex).toBe(2);
});

test("the size of entries that are being applied is limited, but one entry is always allowed", () => {
  const { node, raw } = followerAfter(append(2, [1, 1], [2, 2, 2], { bytes: 2000 }));
  raw.step(append(2, [4, 2], [], { commit: 4 }));
  node.drain();
  expect(node.applies.flat().map(({ index }) => index)).toEqual([2]);
  node.finishApply();
  expect(node.applies.flat().map(({ index }) => index)).toEqual([3]);
});

test("no entry is applied while a snapshot is pending", () => {
  const { node, raw } = followerAfter();
  raw.step(snapshot(5, 2));
  raw.step(append(5, [5, 2], [5], { commit: 6 }));
  node.drain();
  expect([raw.firstIndex, raw.pendingSnapshotIndex, node.applies]).toEqual([6, 5, []]);
  node.work();
  expect([raw.pendingSnapshotIndex, raw.applied]).toEqual([0, 6]);
});

test("a membership change that a pending snapshot covers is skipped", () => {
  const { raw } = followerAfter();
  raw.step(snapshot(5, 2, confOf([2])));
  const removal = { id: 1n, type: 1, nodeId: member(2), context: emptyBytes };
  expect(raw.confChangeFault(removal)).toBeUndefined();
  expect(raw.applyConfChange(removal)).toEqual(confOf([2]));
});

test("compaction keeps the term of the last removed entry, and removes only applied entries", () => {
  const { raw } = followerAfter(append(4, [1, 1], [2, 3, 4], { commit: 3 }));
  raw.compact(3);
  raw.compact(2);
  expect([raw.firstIndex, ...[2, 3, 4, 5].map((at) => raw.termAt(at))]).toEqual([4, undefined, 3, 4, undefined]);
  expect(() => raw.compact(4)).toThrow("applied");
});

test("the log knows how many entries to remove for a memory limit, after any changes", () => {
  const { node, raw } = followerAfter(append(2, [1, 1], [2, 2], { bytes: 1000 }));
  expect([3000, 2000, 1999, 999].map((bytesMax) => raw.excessIndex(bytesMax))).toEqual([1, 1, 2, 3]);
  raw.step(append(2, [3, 2], [2, 2, 2], { bytes: 5000 }));
  raw.step(append(3, [3, 2], [3, 3], { bytes: 200, commit: 5 }));
  expect([2600, 2599, 600, 0].map((bytesMax) => raw.excessIndex(bytesMax))).toEqual([1, 2, 3, 5]);
  node.work();
  raw.compact(3);
  expect(raw.logBytes).toBe(600);
  raw.step(snapshot(20, 5));
  expect(raw.logBytes).toBe(0);
});

test("an append has no more entries than a receiver accepts in one message", () => {
  const cluster = new Cluster([1, 2], { sizePerMessageMax: Infinity, inflightBytesMax: Infinity });
  cluster.elect(1);
  cluster.forget();
  cluster.node(1).raw.propose(Array.from({ length: messageEntriesMax + 5 }, () => emptyBytes));
  cluster.node(1).drain();
  expect(cluster.sentOf(MessageType.app)[0].entries).toHaveLength(messageEntriesMax);
});

test("a new commit index alone needs no fsync, but a vote in the current term does", () => {
  const { raw } = followerAfter(append(2, [1, 1], [2]));
  raw.step(append(2, [2, 2], [], { commit: 2 }));
  expect(raw.ready()).toMatchObject({ hardState: { commit: 2 }, mustSync: false });
  raw.forgetLeader();
  raw.step({ ...newMessage(MessageType.vote, member(2), member(3), 2), index: 2, logTerm: 2 });
  expect(raw.ready()).toMatchObject({ hardState: { vote: member(3) }, mustSync: true });
});

test("a member stores the term that it has recovered from its log", () => {
  const { node } = followerAfter(append(4, [1, 1], [4]));
  node.disk.hardState = { term: 1, vote: member(3), commit: 1 };
  node.restart();
  expect(node.raw.ready()).toMatchObject({ hardState: { term: 4, vote: 0n }, mustSync: true });
});
