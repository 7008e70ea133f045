import { describe, expect, test } from "vitest";
import { EntryType, MessageType, newEntry, newMessage } from "./index.ts";
import { Cluster } from "./testing/cluster.ts";
import { member } from "./testing/node.ts";

describe("leader election (§3.4)", () => {
  test("a cluster without a leader elects one after the election timeout", () => {
    const cluster = new Cluster([1, 2, 3]);
    cluster.tick(9);
    expect(cluster.leaders()).toEqual([]);
    cluster.tick(31);
    expect(cluster.leaders()).toHaveLength(1);
    const [leader] = cluster.leaders();
    for (const { raw } of cluster.nodes.values()) expect(raw.lead).toBe(member(leader as number));
  });

  test("a single voter elects itself after its vote is durable", () => {
    const cluster = new Cluster([1]);
    const { raw } = cluster.node(1);
    raw.campaign();
    cluster.node(1).drain();
    expect(raw.role).toBe("candidate");
    cluster.settle();
    expect(raw.role).toBe("leader");
    expect(raw.term).toBe(2);
  });

  test("a member that may not campaign forgets a silent leader, so that it can vote for another one", () => {
    const { raw } = new Cluster([1, 2, 3], { allowsVote: () => false }).node(1);
    raw.step(newMessage(MessageType.heartbeat, member(1), member(2), 5));
    expect(raw.lead).toBe(member(2));
    for (let i = 0; i < 20; i++) raw.tick();
    expect([raw.role, raw.lead]).toEqual(["follower", 0n]);
  });

  test("a member votes for only one candidate per term, but can repeat this vote", () => {
    const cluster = new Cluster([1, 2, 3], { preVote: false });
    const { raw } = cluster.node(1);
    const ask = (from: number): void => {
      const request = newMessage(MessageType.vote, member(1), member(from), 5);
      request.index = 1;
      request.logTerm = 1;
      raw.step(request);
      cluster.node(1).work();
    };
    ask(2);
    ask(3);
    ask(2);
    const answers = cluster.sentOf(MessageType.voteResp);
    expect(answers.map(({ to, reject }) => [Number(to), reject])).toEqual([
      [2, false],
      [3, true],
      [2, false],
    ]);
  });

  test("a vote is sent only after it is durable, and survives a crash", () => {
    const cluster = new Cluster([1, 2, 3], { preVote: false });
    const node = cluster.node(1);
    const request = newMessage(MessageType.vote, member(1), member(2), 5);
    request.index = 1;
    request.logTerm = 1;
    node.raw.step(request);
    node.drain();
    expect(cluster.sentOf(MessageType.voteResp)).toEqual([]);
    node.work();
    expect(cluster.sentOf(MessageType.voteResp)).toHaveLength(1);
    node.restart();
    expect(node.raw.status()).toMatchObject({ term: 5, vote: member(2) });
  });
});

describe("pre-vote (§9.6)", () => {
  test("with pre-votes, a member that returns after a long disconnection does not disturb the leader", () => {
    const cluster = new Cluster([1, 2, 3]);
    cluster.elect(1);
    cluster.partition([1, 2]);
    cluster.tick(500);
    expect(cluster.node(3).raw.term).toBe(2);
    cluster.heal();
    cluster.tick(30);
    expect(cluster.leaders()).toEqual([1]);
    for (const { raw } of cluster.nodes.values()) expect(raw.term).toBe(2);
  });

  test("without pre-votes, a disconnected member increases the term", () => {
    const cluster = new Cluster([1, 2, 3], { preVote: false });
    cluster.elect(1);
    cluster.partition([1, 2]);
    cluster.tick(100);
    expect(cluster.node(3).raw.term).toBeGreaterThan(2);
  });

  test("a member that grants a pre-vote keeps its term and its vote", () => {
    const cluster = new Cluster([1, 2, 3]);
    cluster.node(1).raw.campaign();
    cluster.node(1).work();
    while (cluster.deliverOne()) continue;
    expect(cluster.node(2).raw.status()).toMatchObject({ term: 1, vote: 0n });
  });

  test("a candidate with an old term learns the current term from a refused pre-vote", () => {
    const cluster = new Cluster([1, 2, 3]);
    cluster.elect(1);
    const request = newMessage(MessageType.preVote, member(1), member(3), 1);
    cluster.forget();
    cluster.node(1).raw.step(request);
    cluster.node(1).work();
    expect(cluster.sentOf(MessageType.preVoteResp)).toMatchObject([{ reject: true, term: 2 }]);
  });
});

describe("votes and logs (§3.6.1)", () => {
  test("a candidate learns the commit index from a refused vote if it has the same entries", () => {
    const cluster = new Cluster([1, 2, 3], { preVote: false });
    const { raw } = cluster.node(1);
    const append = newMessage(MessageType.app, member(1), member(2), 5);
    append.index = 1;
    append.logTerm = 1;
    append.commit = 1;
    append.entries = [2, 3, 4].map((index) => newEntry(EntryType.normal, 5, index, new Uint8Array(0)));
    raw.step(append);
    cluster.node(1).work();
    raw.campaign();
    const refuse = (from: number, commit: number, logTerm: number): number => {
      const refusal = newMessage(MessageType.voteResp, member(1), member(from), raw.term);
      Object.assign(refusal, { reject: true, commit, logTerm });
      raw.step(refusal);
      return raw.commit;
    };
    expect(raw.role).toBe("candidate");
    expect(refuse(2, 3, 4)).toBe(1);
    expect(refuse(2, 9, 5)).toBe(1);
    expect(refuse(2, 3, 5)).toBe(3);
  });

  test("a refused vote contains the commit index up to the end of the candidate's log", () => {
    const cluster = new Cluster([1, 2, 3], { preVote: false });
    const { raw } = cluster.node(1);
    const append = newMessage(MessageType.app, member(1), member(2), 5);
    append.index = 1;
    append.logTerm = 1;
    append.commit = 4;
    append.entries = [2, 3, 4].map((index) => newEntry(EntryType.normal, 5, index, new Uint8Array(0)));
    raw.step(append);
    cluster.node(1).work();
    raw.forgetLeader();
    const request = newMessage(MessageType.vote, member(1), member(3), 6);
    request.index = 3;
    request.logTerm = 5;
    raw.step(request);
    cluster.node(1).work();
    expect(cluster.sentOf(MessageType.voteResp)).toMatchObject([{ reject: true, commit: 3, logTerm: 5 }]);
  });

  test("a candidate gives up if it learns that an unapplied change of members is committed", () => {
    for (const preVote of [true, false]) {
      const cluster = new Cluster([1, 2, 3], { preVote });
      const node = cluster.node(3);
      const { raw } = node;
      const append = newMessage(MessageType.app, member(3), member(1), 5);
      append.index = 1;
      append.logTerm = 1;
      append.commit = 1;
      append.entries = [newEntry(EntryType.confChange, 5, 2, new Uint8Array(0))];
      raw.step(append);
      node.work();
      raw.forgetLeader();
      raw.campaign();
      node.work();
      const answer = (from: number, reject: boolean): void => {
        const type = preVote ? MessageType.preVoteResp : MessageType.voteResp;
        const term = preVote && !reject ? raw.term + 1 : raw.term;
        const message = newMessage(type, member(3), member(from), term);
        message.reject = reject;
        if (reject) Object.assign(message, { commit: 2, logTerm: 5 });
        raw.step(message);
      };
      expect(raw.role).toBe(preVote ? "preCandidate" : "candidate");
      answer(1, true);
      expect([raw.role, raw.commit]).toEqual(["follower", 2]);
      answer(2, false);
      expect(raw.role).toBe("follower");
    }
  });

  test("a candidate with an outdated log gets no vote", () => {
    const cluster = new Cluster([1, 2, 3]);
    cluster.elect(1);
    cluster.partition([1, 2]);
    cluster.propose(1, "a");
    cluster.settle();
    cluster.partition([2, 3]);
    for (const id of [2, 3]) cluster.node(id).raw.forgetLeader();
    cluster.node(3).raw.campaign();
    cluster.settle();
    expect(cluster.sentOf(MessageType.preVoteResp).at(-1)).toMatchObject({ from: member(2), reject: true });
    expect(cluster.node(3).raw.role).toBe("preCandidate");
    cluster.node(2).raw.campaign();
    cluster.settle();
    expect(cluster.node(2).raw.role).toBe("leader");
  });

  test("a learner does not start elections, but votes for candidates that already see it as a voter", () => {
    const cluster = new Cluster([1, 2], {}, [3]);
    const { raw } = cluster.node(3);
    raw.campaign();
    expect(raw.role).toBe("follower");
    const request = newMessage(MessageType.vote, member(3), member(1), 5);
    request.index = 1;
    request.logTerm = 1;
    raw.step(request);
    cluster.node(3).work();
    expect(cluster.sentOf(MessageType.voteResp)).toMatchObject([{ from: member(3), reject: false }]);
  });
});

describe("the leader's lease (§6.2, §4.2.3)", () => {
  test("a leader without answers from a quorum steps down", () => {
    const cluster = new Cluster([1, 2, 3]);
    cluster.elect(1);
    cluster.passes = ({ to }) => to !== member(1);
    cluster.tick(21, [1]);
    expect(cluster.node(1).raw.role).toBe("follower");
  });

  test("vote requests are ignored by members with an active leader", () => {
    const cluster = new Cluster([1, 2, 3]);
    cluster.elect(1);
    const request = newMessage(MessageType.vote, member(2), member(3), 9);
    request.index = 100;
    request.logTerm = 8;
    cluster.node(2).raw.step(request);
    expect(cluster.node(2).raw.term).toBe(2);
    cluster.tick(10, [2]);
    cluster.node(2).raw.step(request);
    expect(cluster.node(2).raw.term).toBe(9);
  });

  test("a removed member cannot depose the leader", () => {
    const cluster = new Cluster([1, 2, 3, 4], { preVote: false });
    cluster.elect(1);
    cluster.partition([1, 2, 3]);
    cluster.node(1).raw.proposeConfChange({ id: 1n, type: 1, nodeId: member(4), context: new Uint8Array(0) });
    cluster.settle();
    cluster.heal();
    cluster.tick(100);
    expect(cluster.leaders()).toEqual([1]);
    expect(cluster.node(1).raw.term).toBe(2);
  });

  test("an old leader that returns learns the new term from the other members", () => {
    const cluster = new Cluster([1, 2, 3], { checkQuorum: false });
    cluster.elect(1);
    cluster.partition([2, 3]);
    cluster.elect(2);
    cluster.heal();
    expect(cluster.leaders()).toEqual([1, 2]);
    cluster.tick(1, [1]);
    expect(cluster.leaders()).toEqual([2]);
  });
});

describe("invalid messages", () => {
  test("messages with local types, unknown types, term 0 or unknown senders are ignored", () => {
    const cluster = new Cluster([1, 2, 3]);
    cluster.elect(1);
    const { raw } = cluster.node(1);
    const before = raw.status();
    const strange = newMessage(MessageType.appResp, member(1), member(99), 50);
    raw.step(strange);
    for (const type of Object.values(MessageType)) {
      if (type === MessageType.prop || type === MessageType.readIndex || type === MessageType.transferLeader) continue;
      raw.step(newMessage(type, member(1), member(2), 0));
    }
    raw.step({ ...newMessage(MessageType.app, member(1), member(2), 50), type: 77 as MessageType });
    for (const type of [MessageType.hup, MessageType.checkQuorum, MessageType.unreachable, MessageType.forgetLeader]) {
      raw.step(newMessage(type, member(1), member(2), 50));
    }
    expect(raw.status()).toEqual(before);
    expect(raw.hasReady()).toBe(false);
  });
});

test("two of four voters elect no leader", () => {
  const cluster = new Cluster([1, 2, 3, 4], { checkQuorum: false });
  cluster.partition([1, 2], [3, 4]);
  cluster.tick(60);
  expect(cluster.leaders()).toEqual([]);
});
