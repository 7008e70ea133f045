import { type ClusterStatusResponse, countVoters, newClusterStatusResponse, newMemberHealth } from "@quorate/api";
import { expect, test } from "vitest";
import { ToleranceLog } from "./tolerance-log.ts";

/** One letter is one voter in that zone. A capital letter has failed, and `?` was never met. */
function statusOf(text: string): ClusterStatusResponse {
  const members = text.split("").map((letter) => ({
    ...newMemberHealth(),
    role: "voter",
    zone: letter === "?" ? "" : letter.toLowerCase(),
    state: /[a-z]/.test(letter) ? "healthy" : "unreachable",
    lastContactMs: letter === "?" ? -1 : 0,
  }));
  const hasQuorum = 2 * members.filter(({ state }) => state === "healthy").length > members.length;
  return { ...newClusterStatusResponse(), members, ...countVoters(members, hasQuorum) };
}

test.each([
  ["an ordinary start", "a?? a?? a?? ab? ab? ab? abc abc", []],
  ["a single member", "a a a", []],
  ["a failure that lasts one round", "abc abC abc abc", []],
  ["a member that never starts", "ab? ".repeat(40).trim(), ["no more members"]],
  ["a failure right after the start", "abC abC", ["no more members"]],
  [
    "two failures of one member",
    "abc abC abC abC abc abc abC abC",
    ["no more members", "recovered", "no more members"],
  ],
  ["the removal of a failed voter", "abc abC abC ab ab", ["no more members", "too few voters", "even number"]],
  ["a recovery with one voter", "abc aBC aBC a a", ["no quorum", "too few voters"]],
  ["the loss of the quorum", "abc aBC aBC aBC", ["no quorum"]],
  ["a failure that leaves no spare zone", "aabbc aabbC aabbC", ["no more zones"]],
  ["four voters", "abcd abcd abcd abcd abc abc abcd abcd", ["even number", "even number"]],
  ["two of three voters in one zone", "aab aab aab aab", ["lopsided"]],
])("the log about the tolerance has one line for each change: %s", (_what, rounds, expected) => {
  const lines: string[] = [];
  const log = new ToleranceLog({ log: (_level, message) => void lines.push(message) }, 0);
  for (const [at, text] of rounds.split(" ").entries()) log.onStatus(statusOf(text), at * 1000);
  expect(lines).toEqual(expected.map((words) => expect.stringContaining(words)));
});
