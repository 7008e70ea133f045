/** The clauses of the README's rules that need an exact order of events. The tests of each subject have the others. */
import { emptyBytes } from "@quorate/base";
import { expect, test } from "vitest";
import { ConfChangeType, EntryType, MessageType, newEntry } from "./index.ts";
import { confOf, member } from "./testing/node.ts";
import { entriesOf, Script } from "./testing/script.ts";

const change = (type, id) => ({ id: 1n, type: ConfChangeType[type], nodeId: member(id), context: emptyBytes });
const append = (term, ...terms) => ({ term, index: 1, logTerm: 1, entries: entriesOf(1, ...terms) });
const joint = { ...confOf([1, 4, 5]), votersOutgoing: [1, 2, 3].map(member) };

test("rule 1: requests for votes wait for the disk, and the election does not expire meanwhile", () => {
  const { raw } = new Script();
  raw.campaign();
  const request = { type: MessageType.vote };
  expect(raw.ready()).toMatchObject({ messages: [], messagesAfterAppend: [request, request], mustSync: true });
  for (let i = 0; i < 50; i++) raw.tick();
  expect(raw.term).toBe(2);
});

test("rule 1: the durable vote of an earlier term does not elect a sole voter", () => {
  const node = new Script({}, confOf([1]));
  node.raw.campaign();
  node.drain();
  node.raw.campaign();
  node.finishAppend();
  expect(node.raw.role).toBe("candidate");
  node.finishAppend();
  expect(node.raw.role).toBe("leader");
});

test("rule 1: a leader counts only its durable entries", () => {
  const node = new Script().lead();
  node.propose(1).drain();
  node.propose(1).drain();
  node.hear(2, "appResp", { index: 4 }).drain();
  expect(node.raw.commit).toBe(2);
  node.finishAppend();
  expect(node.raw.commit).toBe(3);
});

test("rule 1: a follower does not acknowledge entries that were replaced in the same turn", () => {
  expect(new Script().hear(2, "app", append(2, 2)).hear(3, "app", append(3, 3)).sentTo(2)).toEqual([]);
});

test("rule 1: a write from before a snapshot confirms no entry after it", () => {
  const node = new Script();
  node.hear(2, "app", append(2, 2, 2, 2)).drain();
  const metadata = { index: 3, term: 3, confState: confOf([1, 2, 3]) };
  node.hear(3, "snap", { term: 3, snapshot: { data: emptyBytes, metadata } }).drain();
  node.hear(3, "app", { index: 3, logTerm: 3, entries: entriesOf(3, 3), commit: 4 }).drain();
  node.finishAppend();
  node.finishAppend();
  expect([node.raw.applied, node.applies]).toEqual([3, []]);
});

test("rule 2: a quorum of copies does not commit an inherited entry (§3.6.2)", () => {
  const node = new Script().hear(2, "app", append(2, 2)).win();
  node.hear(2, "appResp", { index: 2 }).work();
  expect(node.raw.commit).toBe(1);
  node.hear(2, "appResp", { index: 3 }).work();
  expect(node.raw.commit).toBe(3);
});

test("rule 3: a committed change has no effect, and blocks the next one, until it is applied", () => {
  const node = new Script().lead();
  node.raw.proposeConfChange(change("addNode", 4));
  node.work();
  node.hear(2, "appResp", { index: 3 }).drain();
  expect(node.raw.status()).toMatchObject({ commit: 3, config: confOf([1, 2, 3]) });
  expect(node.raw.proposeConfChange(change("addNode", 5))).toMatchObject({ replaced: "changePending" });
});

test("rule 4: a committed change ends a campaign after another candidate's hint, and also blocks a transfer", () => {
  const node = new Script();
  node.hear(2, "app", { ...append(2), entries: [newEntry(EntryType.confChange, 2, 2, emptyBytes)] }).raw.campaign();
  expect(node.hear(3, "vote", { commit: 2, rejectHint: 1 }).raw.role).toBe("candidate");
  expect(node.hear(3, "vote", { commit: 2, rejectHint: 2 }).raw.role).toBe("follower");
  expect(node.hear(3, "timeoutNow").events.at(-1)).toMatchObject({ obstacle: "unappliedChange" });
});

test.each([
  [[2, 3], false],
  [[4, 5], false],
  [[2, 4], true],
])("rule 6: for votes, reads and liveness, the leader and %j are a joint quorum: %s", (ids, isQuorum) => {
  expect(new Script({}, joint).win(ids).raw.role === "leader").toBe(isQuorum);
  const node = new Script({}, joint).lead([2, 4]);
  node.raw.readIndex(emptyBytes);
  const [{ context }] = node.sentTo(2);
  for (const id of ids) node.hear(id, "heartbeatResp", { context });
  for (let i = 0; i < 20; i++) node.beat(...ids);
  expect([node.readStates.length > 0, node.raw.role === "leader"]).toEqual([isQuorum, isQuorum]);
});

test("rule 7: applying an impossible change has no effect", () => {
  expect(new Script({}, confOf([1])).raw.applyConfChange(change("removeNode", 1))).toEqual(confOf([1]));
});

test("rule 7: a possible change has no effect on the members of a pending snapshot", () => {
  const metadata = { index: 5, term: 1, confState: confOf([1, 2]) };
  const { raw } = new Script().hear(2, "snap", { snapshot: { data: emptyBytes, metadata } });
  expect(raw.applyConfChange(change("addNode", 4))).toEqual(confOf([1, 2]));
});

test("rule 8: a member that is removed and added again within one turn has acknowledged nothing", () => {
  const { raw } = new Script().lead();
  for (const type of ["removeNode", "addNode"]) raw.applyConfChange(change(type, 2));
  expect(raw.status().progress.map(({ match }) => match)).toEqual([2, 0, 2]);
});

test("rule 9: a heartbeat that left before a read arrived confirms only the earlier reads", () => {
  const node = new Script().lead();
  node.raw.readIndex(Uint8Array.of(1));
  const [{ context }] = node.sentTo(2);
  node.raw.readIndex(Uint8Array.of(2));
  node.hear(2, "heartbeatResp", { context }).work();
  expect(node.readStates).toEqual([{ index: 2, context: Uint8Array.of(1) }]);
});

test("rule 10: a heartbeat names no commit index that its receiver was only sent", () => {
  const node = new Script().lead().propose(1);
  node.work();
  node.hear(3, "appResp", { index: 3 }).raw.tick();
  expect(node.sentTo(2).at(-1)).toMatchObject({ type: MessageType.heartbeat, commit: 2 });
});

test("rule 10: a heartbeat commits only entries that are known to match its leader's", () => {
  const node = new Script().hear(2, "app", append(2, 2, 2, 2));
  node.work();
  node.restart();
  expect(node.hear(2, "heartbeat", { commit: 2 }).raw.commit).toBe(2);
  expect(node.hear(3, "heartbeat", { term: 3, commit: 4 }).raw.commit).toBe(2);
  expect(node.hear(3, "app", { index: 3, logTerm: 2 }).hear(3, "heartbeat", { commit: 4 }).raw.commit).toBe(3);
});

test.each([
  ["vote", 2],
  ["preVote", 3],
])("rule 12: a follower with a live leader of term 2 grants no %s for term %i", (type, term) => {
  const node = new Script().hear(2, "heartbeat", { term: 2 }).hear(3, type, { term, index: 9, logTerm: 2 });
  expect(node.sentTo(3).filter(({ reject }) => !reject)).toEqual([]);
  expect(node.events).toMatchObject([{ kind: "voted", refusal: "hasLeader" }]);
});

test("rule 12: a fence that rises during the pre-vote forbids the member's own vote", () => {
  let isOpen = true;
  const node = new Script({ preVote: true, allowsVote: () => isOpen });
  node.raw.campaign();
  isOpen = false;
  expect(node.hear(2, "preVoteResp", { term: 2 }).raw.status()).toMatchObject({ role: "follower", term: 1, vote: 0n });
});

test("rule 12: a pre-vote counts neither for another term nor as a vote, and a campaign is announced once", () => {
  const node = new Script({ preVote: true });
  node.raw.campaign();
  expect(node.hear(2, "preVoteResp", { term: 1 }).raw.role).toBe("preCandidate");
  node.hear(2, "preVoteResp", { term: 2 }).work();
  expect(node.hear(3, "preVoteResp", { term: 2 }).raw.role).toBe("candidate");
  expect(node.hear(2, "voteResp").events).toEqual([
    { kind: "campaignStarted", term: 1, cause: "requested" },
    { kind: "elected", term: 2, voters: [1n, 2n] },
  ]);
});

test("rule 14: a leader ignores and reports an answer beyond its log, and a second leader of its term", () => {
  const node = new Script().lead();
  const before = node.raw.status();
  expect(node.hear(2, "appResp", { index: 3 }).hear(2, "heartbeat").raw.status()).toEqual(before);
  expect(node.events.slice(-2)).toMatchObject([{ fault: "beyondLog" }, { fault: "secondLeader" }]);
});

test("rule 15: a leader appends a proposal of its own term or without a term, and none of an earlier term", () => {
  const node = new Script().lead();
  const grown = [2, 0, 1].map((term) => {
    const before = node.raw.lastIndex;
    return node.hear(2, "prop", { term, entries: entriesOf(0, 0) }).raw.lastIndex - before;
  });
  expect(grown).toEqual([1, 1, 0]);
});

test("rule 15: a follower sends its own proposals with its term, and passes on none of another member", () => {
  const node = new Script().hear(2, "heartbeat", { term: 5 });
  for (const term of [0, 4, 5]) node.hear(3, "prop", { term, entries: entriesOf(0, 0) });
  const sent = node.propose(1).sentTo(2);
  expect(sent.filter(({ entries }) => entries.length > 0)).toMatchObject([{ from: 1n, term: 5 }]);
});
