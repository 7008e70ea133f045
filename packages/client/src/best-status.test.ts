import { newClusterStatusResponse, newMemberHealth } from "@quorate/api";
import { expect, test } from "vitest";
import { bestStatus } from "./best-status.ts";

const answer = (self, more = {}) => ({
  ...newClusterStatusResponse(),
  header: { memberId: 1n },
  members: [{ ...newMemberHealth(), id: 1n, ...self }],
  ...more,
});

test.each([
  ["a longer log", answer({ lastTerm: 2, lastIndex: 9 }), answer({ lastTerm: 2, lastIndex: 8 })],
  ["a later term", answer({ lastTerm: 3, lastIndex: 5 }), answer({ lastTerm: 2, lastIndex: 8 })],
  ["less lag in etcd", answer({ lagEntries: 0 }), answer({ lagEntries: 4 })],
  ["no fence", answer({ lastTerm: 2 }), answer({ lastTerm: 3, state: "fenced" })],
  ["no doubt", answer({ lastTerm: 2 }), answer({ lastTerm: 3 }, { quorumDoubt: "late" })],
  ["a quorum", answer({}, { hasQuorum: true }), answer({ lastTerm: 3 })],
])("the status comes from the member with %s, in each order of the endpoints", (_, better, worse) => {
  expect([bestStatus([better, worse]), bestStatus([undefined, worse, better])]).toEqual([better, better]);
});

test("the status has a split brain that only a member without a quorum reports", () => {
  const answers = [answer({}, { hasQuorum: true }), answer({}, { choice: "Choose." })];
  expect(bestStatus(answers)).toMatchObject({ hasQuorum: true, choice: "Choose." });
});
