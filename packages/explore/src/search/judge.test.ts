import { expect, test } from "vitest";
import { emptyRecord, recordAfterView } from "./judge.ts";

const log = (...terms) => terms.map((term) => ({ term, content: "put" }));
const follower = (id, term, committed) => ({ id, term, committed, inherited: undefined });
const leader = (id, term, committed, inherited) => ({ id, term, committed, inherited });
const m1 = leader(1, 2, log(2, 2), []);

test.each([
  ["a member that knows fewer commits", [m1, follower(2, 2, log(2))], undefined],
  ["a later leader with all commits", [m1, leader(2, 3, [], log(2, 2))], undefined],
  ["a late winner of an earlier term", [leader(1, 4, log(2, 4), log(2)), leader(2, 3, [], log(2))], undefined],
  ["a second leader, after the first has restarted", [m1, follower(1, 2, []), leader(2, 2, [], [])], "two leaders"],
  ["another entry at a committed index", [m1, follower(2, 3, log(2, 3))], "m2 commits another one for entry 3"],
  ["other contents at a committed index", [m1, follower(2, 2, [{ term: 2, content: "empty" }])], "for entry 2"],
  ["a later leader without a commit", [m1, leader(2, 3, [], log(2))], "m2 leads term 3 without entry 3"],
  ["a commit that an elected leader lacks", [leader(2, 3, [], log(2)), m1], "m2 leads term 3 without entry 3"],
])("the judge of the search decides on %s", (_what, views, fault) => {
  const result = views.reduce(recordAfterView, emptyRecord);
  if (fault === undefined) expect(result).toBeTypeOf("object");
  else expect(result).toMatch(fault);
});
