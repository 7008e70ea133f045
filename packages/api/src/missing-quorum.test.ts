import { toMemberId } from "@quorate/base";
import { expect, test } from "vitest";
import { type MemberHealth, newMemberHealth } from "./gen/quorate.gen.ts";
import { explainQuorum } from "./missing-quorum.ts";

function explain(...rows: Partial<MemberHealth>[]): ReturnType<typeof explainQuorum> {
  const members = rows.map((row, at) => ({
    ...newMemberHealth(),
    id: toMemberId(BigInt(at + 10)),
    name: `m${at + 1}`,
    role: "voter",
    state: "healthy",
    peerUrls: [`http://m${at + 1}:2380`],
    ...row,
  }));
  return explainQuorum(members, toMemberId(10n), ["http://m1:2379"]);
}

test("a missing quorum names a fenced member as such, and advises to start only the other one", () => {
  const found = explain({}, { state: "fenced", reason: "it has another disk" }, { state: "unreachable" });
  expect(found?.explanation).toContain(
    "m1 (a) can count on 1 of 3 voters, and needs 2. m2 (b) is fenced, so it does not count: it has another disk. " +
      "m3 (c) is unreachable at http://m3:2380. Start m3 (c), or repair the network. " +
      "`quoratectl --endpoints http://m1:2379 member status`",
  );
  expect(found?.details).toMatchObject({ missingIds: "b,c", missingNames: "m2,m3", fencedIds: "b" });
});

test("learners, pending voters and voters that are only behind are not missing for a quorum", () => {
  const gone = { state: "unreachable" };
  expect(explain({}, { ...gone, role: "learner" }, { ...gone, role: "pending-voter" })).toBeUndefined();
  expect(explain({}, { state: "catching-up" }, gone)).toBeUndefined();
});

test("the name of a missing member cannot add a line or a command to an explanation", () => {
  const found = explain({}, { state: "unstarted", name: "a\n`rm x`" });
  expect(found?.explanation).not.toMatch(/\n|`rm/);
});
