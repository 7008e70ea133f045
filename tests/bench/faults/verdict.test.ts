import { expect, test } from "vitest";
import { failureOf, lastingMarks, worseGroups } from "./verdict.ts";

const outcomeOf = (rows) => ({
  calls: 1000,
  failures: rows.flatMap(([count, endpoint, kind]) => Array(count).fill(failureOf(endpoint, `${kind}: rpc: failed`))),
});

test.each([
  ["an ended watch", [[1, "all", "quiet watch"]], [], ["three endpoints: quiet watch"]],
  ["watches that the control ends too", [[3, "all", "quiet watch"]], [[1, "all", "quiet watch"]], []],
  [
    "a session at another member",
    [[1, "follower", "session"]],
    [[1, "leader", "session"]],
    ["one endpoint (follower): session"],
  ],
  ["a failed removal", [[1, "leader", "member remove"]], [], ["one endpoint (leader): member remove"]],
  ["a few more calls", [[63, "all", "put"]], [[50, "all", "put"]], []],
  [
    "clearly more calls",
    [[64, "all", "put"]],
    [[50, "all", "put"]],
    ["three endpoints: put", "three endpoints: all calls"],
  ],
  ["one worse kind among better ones", [[4, "leader", "get"]], [[90, "leader", "put"]], ["one endpoint: get"]],
  [
    "a few calls of each kind",
    [
      [3, "leader", "get"],
      [3, "follower", "put"],
    ],
    [],
    ["one endpoint: all calls"],
  ],
])("the matrix of faults judges %s", (_, subject, control, marks) => {
  expect([...worseGroups(outcomeOf(subject), outcomeOf(control)).keys()]).toEqual(marks);
});

test.each([
  [[""], ""],
  [["a", "b"], ""],
  [["a", "a", ""], ""],
  [["ab", "abc", "bc"], "b"],
])("after runs with the marks %j, the matrix of faults stops and keeps %j", async (runs, kept) => {
  const left = [...runs];
  const marks = await lastingMarks(async () => left.shift().split(""));
  expect([marks.join(""), left]).toEqual([kept, []]);
});
