import { ConfChangeType, encodeConfChange, EntryType } from "@quorate/raft";
import { expect, test } from "vitest";
import { entryAfter, machineWith, networkOf, voter } from "../testing/facts.ts";
import { Origin } from "../timelines/timeline-tree.ts";
import { whyLeaderIsDue } from "./sound-quorum.ts";

const listed = [voter(1n), voter(2n)];
const addition = encodeConfChange({ id: 1n, type: ConfChangeType.addNode, nodeId: 3n, context: new Uint8Array(0) });

const obstacles = {
  "the copy has stopped as if it had moved": ({ copy }) => {
    copy.data.isTakenForMoved = true;
  },
  "the copy awaits an entry that every disk has lost": ({ copy, other, next }) => {
    copy.member.storage.identity.record.floor = { log: next };
    other.formerData.push({ data: { last: next } });
  },
  "only a removed member has all committed entries": ({ nodes, next }) => {
    next.origin.applied = next;
    nodes.push(machineWith(3n, next, { listed }));
  },
  "the copy awaits a voter whose addition may be committed": ({ other, next }) => {
    other.data.last = next;
    other.log = { last: next.index, entryAt: () => ({ type: EntryType.confChange, data: addition }) };
  },
};

test.each(Object.entries(obstacles))(
  "a fenced copy and the other voter must elect a leader, unless %s",
  (_when, add) => {
    const origin = new Origin("flags");
    origin.applied = entryAfter(origin.root, 5);
    const copy = machineWith(1n, origin.applied, { listed, rollback: "copy" });
    copy.member.identity.fence = "it is a copy";
    const other = machineWith(2n, origin.applied, { listed });
    const nodes = [copy, other];
    const world = { nodes, plan: {}, network: networkOf(nodes), timelines: { origins: [origin] } };
    expect(whyLeaderIsDue(world)).toBe("a quorum of the voters has its data");
    add({ copy, other, nodes, next: entryAfter(origin.applied, 6) });
    expect(whyLeaderIsDue(world)).toBeUndefined();
  },
);
