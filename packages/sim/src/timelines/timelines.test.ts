import { utf8Encode } from "@quorate/base";
import { ConfChangeType, encodeConfChange, EntryType, MessageType } from "@quorate/raft";
import { expect, test } from "vitest";
import { entryAfter, machineWith, networkOf, voter } from "../testing/facts.ts";
import { Timelines } from "./timelines.ts";

function setUp() {
  const nodes = [];
  const timelines = new Timelines(networkOf(nodes), nodes, 20, () => undefined);
  const origin = timelines.origin("flags");
  const add = (...facts) => nodes[nodes.push(machineWith(...facts)) - 1];
  const boot = (node, ...entries) => {
    node.member.storage.initial.entries = entries;
    timelines.onBoot(node, node.member);
    return node;
  };
  return { timelines, origin, add, boot, last: entryAfter(origin.root, 5) };
}

function change(term, type, nodeId, name = "") {
  return {
    type: EntryType.confChange,
    term,
    data: encodeConfChange({ id: 0n, type, nodeId, context: utf8Encode(name) }),
  };
}

const forcedRemoval = change(3, ConfChangeType.removeNode, 2n);

test("the first entries of two members are the same if only the names in them differ", () => {
  const { origin, add, boot } = setUp();
  const firstEntry = (id, name) => boot(add(1n, origin.root), change(1, ConfChangeType.addNode, id, name)).data.last;
  expect(firstEntry(3n, "typo")).toBe(firstEntry(3n, "m3"));
  expect(firstEntry(4n, "m3")).not.toBe(firstEntry(3n, "m3"));
});

test("a disk that has lost its forced start has forced nobody out", () => {
  const { last, add, boot } = setUp();
  const facts = { rollback: "silent", forcedOut: [2n] };
  expect(boot(add(1n, last, facts)).data.forcedOut).toEqual([]);
  expect(boot(add(1n, last, facts), forcedRemoval).data.forcedOut).toEqual([2n]);
});

test("a disk from the middle of a forced start has forced members out, and that of a follower has not", () => {
  const { timelines, last, add, boot } = setUp();
  const forced = add(1n, last);
  timelines.onForce(forced);
  expect(boot(forced, forcedRemoval).data.forcedOut).toEqual([2n]);
  expect(boot(add(3n, last), forcedRemoval).data.forcedOut).toEqual([]);
});

/** A copy has forgotten its vote in term 3. Raft elects it in that term, and the member does not know of that yet. */
function lossAtElection({ termOfOther, listed }) {
  const { timelines, origin, last, add, boot } = setUp();
  const [copy, other] = [add(1n, last, { listed, rollback: "copy" }), add(2n, last, { listed })];
  timelines.onSend(copy, { type: MessageType.voteResp, term: 3 }, undefined);
  other.log.writtenState.term = termOfOther;
  boot(copy);
  timelines.onSend(copy, { type: MessageType.vote, term: 3, logTerm: last.term, index: last.index }, other);
  other.log.writtenState.term = 3;
  timelines.onSend(other, { type: MessageType.voteResp, from: 2n, term: 3 }, copy);
  const { config } = copy.member.raftStatus();
  copy.member.raftStatus = () => ({ role: "leader", term: 3, config });
  timelines.afterEvent(copy);
  return origin.lossReason;
}

test("the election of a sole voter counts before its first entry", () => {
  expect(lossAtElection({ termOfOther: 3, listed: [voter(1n)] })).toContain("no other voter has what it has lost");
});

test("a vote in the new election is no memory of the lost term", () => {
  expect(lossAtElection({ termOfOther: 2 })).toContain("no other voter has what it has lost");
  expect(lossAtElection({ termOfOther: 3 })).toBeUndefined();
});
