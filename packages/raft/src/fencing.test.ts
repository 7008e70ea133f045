import { utf8Encode } from "@quorate/base";
import { expect, test } from "vitest";
import { MessageType, newMessage } from "./index.ts";
import { Cluster } from "./testing/cluster.ts";
import { member } from "./testing/node.ts";

test.each([
  [MessageType.vote, MessageType.voteResp],
  [MessageType.preVote, MessageType.preVoteResp],
])("a fenced member refuses a request of type %i, and the fence sees the candidate's term and log", (type, answer) => {
  const asked = [];
  const cluster = new Cluster([1, 2, 3], { allowsVote: (...request) => asked.push(request) < 0 });
  cluster.node(1).raw.step({ ...newMessage(type, member(1), member(2), 5), index: 7, logTerm: 3 });
  cluster.node(1).work();
  expect(asked).toEqual([[5, 7, 3]]);
  expect(cluster.sentOf(answer)).toMatchObject([{ reject: true }]);
  expect(cluster.node(1).disk.hardState.vote).toBe(0n);
});

test("a fenced sole voter does not elect itself until its fence ends", () => {
  let isFenced = true;
  const cluster = new Cluster([1], { allowsVote: () => !isFenced });
  cluster.tick(50);
  expect(cluster.node(1).raw.status()).toMatchObject({ role: "follower", term: 1 });
  isFenced = false;
  cluster.tick(20);
  expect(cluster.leaders()).toEqual([1]);
});

test("a fenced member declines a leadership transfer, and keeps its leader", () => {
  const { raw } = new Cluster([1, 2, 3], { allowsVote: () => false }).node(1);
  raw.step(newMessage(MessageType.heartbeat, member(1), member(2), 5));
  raw.step(newMessage(MessageType.timeoutNow, member(1), member(2), 5));
  expect(raw.status()).toMatchObject({ role: "follower", term: 5, lead: member(2) });
});

test("raiseTerm deposes a leader and stores the term, but only if the term is higher", () => {
  const cluster = new Cluster([1, 2, 3]);
  cluster.elect(1);
  const { raw } = cluster.node(1);
  raw.raiseTerm(2);
  expect(raw.role).toBe("leader");
  raw.raiseTerm(7);
  expect([raw.role, raw.lead]).toEqual(["follower", 0n]);
  expect(raw.ready()).toMatchObject({ hardState: { term: 7, vote: 0n }, mustSync: true });
});

test("after forgetProgress, an earlier acknowledgement commits nothing, and heartbeats name no commit index", () => {
  const cluster = new Cluster([1, 2, 3, 4, 5]);
  cluster.elect(1);
  const { raw } = cluster.node(1);
  cluster.partition([1, 2]);
  cluster.propose(1, "a");
  cluster.settle();
  raw.forgetProgress(member(2));
  cluster.partition([1, 3]);
  cluster.forget();
  cluster.tick(2);
  expect([cluster.node(3).raw.lastIndex, raw.commit]).toEqual([3, 2]);
  expect(cluster.sentOf(MessageType.heartbeat).find(({ to }) => to === member(2)).commit).toBe(0);
  cluster.partition([1, 2, 3]);
  cluster.tick(2);
  expect(raw.commit).toBe(3);
});

test("after forgetProgress, a member that has kept its log gets no snapshot", () => {
  const cluster = new Cluster([1, 2, 3]);
  cluster.elect(1);
  const { raw } = cluster.node(1);
  raw.propose([utf8Encode("a")]);
  cluster.settle();
  cluster.node(1).compact();
  raw.forgetProgress(member(2));
  raw.reportUnreachable(member(2));
  cluster.tick(2);
  expect(cluster.sentOf(MessageType.snap)).toEqual([]);
  expect(raw.status().progress[1]).toMatchObject({ match: 3, regressions: 0 });
});

test("hurryHeartbeat lets a leader send one round of heartbeats without a tick", () => {
  const cluster = new Cluster([1, 2, 3]);
  cluster.elect(1);
  cluster.forget();
  for (const id of [1, 1, 2]) cluster.node(id).raw.hurryHeartbeat();
  cluster.settle();
  expect(cluster.sentOf(MessageType.heartbeat).map(({ to }) => Number(to))).toEqual([2, 3]);
});
