import { describe, expect, test } from "vitest";
import { MessageType } from "./index.ts";
import { Cluster } from "./testing/cluster.ts";
import { member } from "./testing/node.ts";
import { entriesOf, Script } from "./testing/script.ts";

/** Ends the turn, and returns the messages to member 2. "4+2" is an append of two entries after index 4. */
const sent = (node: Script) =>
  node
    .sentTo(2)
    .map(({ type, index, entries }) => (type === MessageType.snap ? "snapshot" : `${index}+${entries.length}`));
const ack = (node: Script, index: number) => sent(node.hear(2, "appResp", { index }));
const refuse = (node: Script, index: number, rejectHint: number, logTerm = 0) =>
  sent(node.hear(2, "appResp", { reject: true, index, rejectHint, logTerm }));

/** Returns a leader that has compacted its log up to 6. Member 2 has acknowledged 2, and the later appends were lost. */
function compacted(options = {}): Script {
  const node = new Script(options).lead().propose(4);
  sent(node);
  sent(node.hear(3, "appResp", { index: 6 }));
  node.compact();
  return node;
}

describe("sending once per turn", () => {
  test("a leader sends the proposals and the commit index of one turn in one append", () => {
    const node = new Script().lead().propose(1);
    sent(node);
    node.propose(1).hear(3, "appResp", { index: 3 }).hear(2, "heartbeatResp").raw.hasReady();
    expect(node.propose(2).sentTo(2)).toMatchObject([{ index: 3, commit: 3, entries: { length: 3 } }]);
  });

  test("a follower acknowledges the appends of one turn once, also if an old one comes last", () => {
    const node = new Script();
    for (const index of [1, 2, 3, 1]) node.hear(2, "app", { index, logTerm: 1, entries: entriesOf(index, 1) });
    expect(node.sentTo(2)).toMatchObject([{ index: 4, reject: false }]);
  });

  test("a follower does not answer an append that only brings a commit index, but answers its repetition", () => {
    const node = new Script();
    sent(node.hear(2, "app", { index: 1, logTerm: 1, entries: entriesOf(1, 1) }));
    const probe = { index: 2, logTerm: 1, commit: 2 };
    expect([sent(node.hear(2, "app", probe)), node.raw.commit]).toEqual([[], 2]);
    expect(node.hear(2, "app", { ...probe, commit: 9 }).sentTo(2)).toMatchObject([{ index: 2, reject: false }]);
  });

  test.each(["a restart", "a new term"])("a follower answers the first empty append after %s", (what) => {
    const node = new Script();
    sent(node.hear(2, "app", { index: 1, logTerm: 1, entries: entriesOf(1, 1) }));
    if (what === "a restart") node.restart();
    else node.raw.raiseTerm(2);
    expect(node.hear(2, "app", { index: 2, logTerm: 1, commit: 2 }).sentTo(2)).toMatchObject([{ index: 2 }]);
  });
});

describe("lost, slow and old messages (rule 13)", () => {
  test.each([{ inflightMessagesMax: 2 }, { inflightBytesMax: 200 }])(
    "a full window of %j gets one empty probe a tick, and opens with its answer",
    (limit) => {
      const node = new Script({ sizePerMessageMax: 0, ...limit }).lead().propose(5);
      expect(sent(node)).toEqual(["2+1", "3+1"]);
      for (let i = 0; i < 30; i++) expect(sent(node.beat(2))).toEqual(["4+0"]);
      expect(sent(node.hear(2, "heartbeatResp"))).toEqual([]);
      expect(ack(node, 4)).toEqual(["4+1", "5+1"]);
    },
  );

  test("a search repeats its question without the entries, and ignores a repeated refusal", () => {
    const node = new Script().lead().propose(3);
    sent(node);
    expect(refuse(node, 5, 2)).toEqual(["2+3"]);
    expect(refuse(node, 5, 2)).toEqual([]);
    expect(sent(node.beat(2))).toEqual(["2+0"]);
  });

  test("a report of an unreachable member repeats no append that still arrives", () => {
    const node = new Script({ sizePerMessageMax: 0 }).lead().propose(3);
    sent(node);
    node.raw.reportUnreachable(member(2));
    expect([ack(node.propose(1), 3), ack(node, 5)]).toEqual([[], ["5+1"]]);
  });

  test("old acknowledgements and refusals move nothing back, and get no answer", () => {
    const node = new Script().lead().propose(3);
    sent(node);
    ack(node, 5);
    expect([ack(node, 3), ack(node, 5), refuse(node, 4, 2), refuse(node, 5, 2)].flat()).toEqual([]);
    expect(node.raw.status().progress[1]).toMatchObject({ match: 5, next: 6, state: "replicate" });
  });

  test("a leader believes the loss of an acknowledged entry only after it has asked again", () => {
    const node = new Script().lead();
    node.raw.reportUnreachable(member(2));
    expect([refuse(node, 2, 1), refuse(node, 2, 1), node.raw.status().progress[1].match]).toEqual([[], [], 2]);
    expect([sent(node.beat(2)), refuse(node, 2, 1)]).toEqual([["2+0"], ["1+1"]]);
    expect(node.events.at(-1)).toEqual({ kind: "entriesLost", member: member(2), acknowledged: 2 });
  });

  test.each([true, false])(
    "a member whose entries are dropped gets one append with entries a tick (reported: %s)",
    (isReported) => {
      const cluster = new Cluster([1, 2, 3], { sizePerMessageMax: 0 });
      cluster.elect(1);
      const isDropped = ({ to, entries }) => to === member(2) && entries.length > 0;
      cluster.passes = (message) => {
        if (isReported && isDropped(message)) cluster.node(1).raw.reportUnreachable(message.to);
        return !isDropped(message);
      };
      cluster.propose(1, "a", "b", "c", "d", "e");
      cluster.tick(2);
      cluster.forget();
      cluster.tick(10);
      expect(cluster.sent.filter(isDropped).length).toBeLessThanOrEqual(10);
      cluster.heal();
      cluster.tick(1);
      expect(cluster.applied.get(member(2))).toHaveLength(5);
    },
  );

  test.each([
    ["skips the later terms of its own log", 2, "3+4"],
    ["takes the hint of etcd 3.4, which has no term", 0, "5+2"],
  ])("after a refusal, a leader %s", (_, logTerm, append) => {
    const node = new Script();
    node.hear(3, "app", { term: 4, index: 1, logTerm: 1, entries: entriesOf(1, 2, 2, 3, 4, 4) }).win();
    expect(refuse(node, 6, 5, logTerm)).toEqual([append]);
  });
});

describe("snapshots", () => {
  test("a leader sends no second snapshot while the first is sent, checked or installed", () => {
    const node = compacted();
    expect([refuse(node, 6, 2), refuse(node, 6, 2), sent(node.beat(2))]).toEqual([["snapshot"], [], []]);
    node.raw.reportSnapshot(member(2), true);
    expect([sent(node.beat(2)), refuse(node, 6, 2)]).toEqual([["6+0"], []]);
    for (let i = 0; i < 50; i++) expect(sent(node.beat(2))).toEqual(["6+0"]);
    // Now the refusal means that the member has dropped the snapshot.
    expect(refuse(node, 6, 2)).toEqual(["snapshot"]);
  });

  test("a leader continues after the newer snapshot that its caller has really sent", () => {
    const node = compacted();
    refuse(node, 6, 2);
    expect(sent(node.propose(3))).toEqual([]);
    expect(ack(node, 8)).toEqual(["8+1"]);
  });

  test("a leader without a snapshot asks its caller again only after a heartbeat", () => {
    const node = compacted();
    let calls = 0;
    node.makeSnapshot = () => {
      calls++;
    };
    expect([refuse(node, 6, 2), sent(node.propose(1)), calls]).toEqual([[], [], 1]);
    expect([sent(node.beat(2)), ack(node, 2), calls]).toEqual([["2+0"], [], 2]);
  });
});

describe("stored entries", () => {
  const storedEntries = (_, first) => entriesOf(first - 1, 2);

  test("compacted entries fill the window like any others, also after a lost append", () => {
    const node = compacted({ storedEntries, inflightMessagesMax: 2 }).propose(1);
    expect([refuse(node, 6, 2, 2), ack(node, 3)]).toEqual([["2+1"], ["3+1", "4+1"]]);
    expect(node.beat(2).sentTo(2)).toMatchObject([{ index: 5, logTerm: 2, entries: [] }]);
    expect([refuse(node, 5, 4, 2), ack(node, 5)]).toEqual([["4+1"], ["5+1", "6+1"]]);
  });

  test.each([
    [entriesOf(2, 2, 2), "2+2"],
    [undefined, "snapshot"],
  ])("a leader asks for stored entries again only when the read has ended (%#)", (result, message) => {
    const answers = ["reading", result];
    const node = compacted({ storedEntries: () => answers.shift() });
    expect([refuse(node, 6, 2), sent(node.beat(2)), answers.length]).toEqual([[], ["2+0"], 1]);
    node.raw.onEntriesRead();
    expect(sent(node)).toEqual([message]);
  });

  test("a member gets a snapshot if it needs entries from before the leader's start", () => {
    expect(refuse(new Script({ storedEntries }).win(), 1, 0)).toEqual(["snapshot"]);
  });

  test("a stored entry of another term is never sent", () => {
    expect(() => refuse(compacted({ storedEntries: () => entriesOf(2, 1) }), 6, 2)).toThrow("another term");
  });
});
