import { answered, timedOut } from "@quorate/base";
import { expect, test } from "vitest";
import { quorumDoubt } from "./local-view.ts";

const late = timedOut(4000, true);
const results = {
  late,
  fenced: late,
  closed: { kind: "closed" },
  led: answered({ leader: 1n }),
  leaderless: answered({ leader: 0n }),
};

// Without "self" among the voters, a learner asks.
test.each([
  ["late late late", 0n, "m1 m2 m3"],
  ["late led closed", 1n, "m1"],
  ["late closed closed", 0n, ""],
  ["late fenced closed", 0n, ""],
  ["late late leaderless", 0n, ""],
  ["late late self", 1n, "m1 m2"],
  ["late late self", 0n, ""],
])("with the voters %j and the leader %s, the quorum is in doubt because of %j", (voters, leader, names) => {
  const rows = voters.split(" ").map((state, at) => ({ id: BigInt(at + 1), name: `m${at + 1}`, role: "voter", state }));
  const answers = new Map(rows.map(({ id, state }) => [id, results[state]]));
  const id = rows.find(({ state }) => state === "self")?.id ?? 9n;
  const expected = (names.match(/m\d/g) ?? []).map((name) => `${name}: did not answer within 4 s`);
  expect(quorumDoubt(rows, answers, { id, leader })).toBe(expected.join("; "));
});
