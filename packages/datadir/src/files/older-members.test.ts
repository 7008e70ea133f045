import { toMemberId } from "@quorate/base";
import { ConfChangeType, encodeConfChange, type Entry, EntryType, newEntry } from "@quorate/raft";
import type { MemberRecord } from "@quorate/state";
import { expect, test } from "vitest";
import { replayMembership } from "./older-members.ts";

const member = (id: bigint, isLearner: boolean): MemberRecord => ({
  id: toMemberId(id),
  name: `m${id}`,
  peerUrls: [`http://m${id}:2380`],
  clientUrls: [],
  isLearner,
});

function removal(index: number, id: bigint): Entry {
  const change = { id: 1n, type: ConfChangeType.removeNode, nodeId: toMemberId(id), context: new Uint8Array(0) };
  return newEntry(EntryType.confChange, 1, index, encodeConfChange(change));
}

test("the removal of the last voter has no effect in a replay either, because Raft has refused it", () => {
  const start = {
    members: [member(1n, false), member(2n, true), member(3n, false)],
    removed: [],
    clusterVersion: "3.5.0",
  };
  const past = replayMembership(start, [removal(5, 3n), removal(6, 1n), removal(7, 2n)], 1);
  expect(past.list().map(({ id }) => id)).toEqual([toMemberId(1n)]);
});
