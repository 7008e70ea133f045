import { answered, silentLogger } from "@quorate/base";
import { VirtualClock } from "@quorate/base/testing";
import { expect, test } from "vitest";
import { toJson } from "@quorate/datadir";
import { oldHandshake, reportOf } from "@quorate/member/testing";
import { findOutdatedKey, ClusterKeyCheck } from "./cluster-key-check.ts";

/** `1ab 2` has two generations, and the revocations a and b in the first. */
const trustOf = (text: string) =>
  text.split(" ").map(([fingerprint, ...revocations]) => ({ fingerprint, revocations }));

test.each([
  ["1a", "1a", "nothing"],
  ["1ab", "1a", "nothing"],
  ["1", "1a", "a"],
  ["1b", "1a", "a"],
  ["1", "1 2", "nothing"],
  ["1 2", "1", "nothing"],
  ["1", "1 2a", "a"],
  ["2", "1a 2", "nothing"],
  ["2", "1a 2b", "b"],
  ["1 2", "2", "the drop"],
  ["1 2", "2 3", "the drop"],
  ["1", undefined, "nothing"],
])("the cluster key %s, next to a member with %s, lacks %s", (own, theirs, expected) => {
  const outdated = findOutdatedKey(trustOf(own), [{ ...reportOf(oldHandshake(1)), trust: theirs && trustOf(theirs) }]);
  expect(outdated === undefined ? "nothing" : (outdated.revocation ?? "the drop")).toBe(expected);
});

test.each([
  ["both other voters have it", 3, [2, 3], 9000],
  ["one of the two other voters has it", 3, [2], 0],
  ["the only other voter has it", 2, [2], 0],
  ["three of five voters have it", 5, [2, 3, 4], 9000],
  ["two of five voters have it", 5, [2, 3], 0],
  ["one of three voters and two spares have it", 3, [2, 4, 5], 0],
])("a member with data refuses clients only if a majority has shown a newer key: %s", async (_, count, newer, ms) => {
  const clock = new VirtualClock();
  const members = [1, 2, 3, 4, 5].map((at) => oldHandshake(at));
  const identity = async ([url]) => {
    const at = members.findIndex(({ peerUrls }) => peerUrls.includes(url));
    const body = toJson({
      ...reportOf(members[at]),
      members: [],
      trust: trustOf(newer.includes(at + 1) ? "1a" : "1"),
    });
    return clock.nowMs() < 2000 ? answered({ status: 200, body }) : { kind: "closed" };
  };
  const options = { clusterKey: { trust: () => trustOf(clock.nowMs() < 9000 ? "1" : "1a") } };
  const storage = {
    memberId: members[0].id,
    clusterId: members[0].clusterId,
    // Only the log has the members.
    logged: { members: members.map((member, at) => ({ ...member, isLearner: at >= count })) },
    stateMachine: { membership: { list: () => [] } },
  };
  const wait = new ClusterKeyCheck(options, { clock, logger: silentLogger, peerRpc: { identity } }, storage);
  await clock.finish(wait.poll());
  expect([clock.nowMs(), wait.reason !== undefined]).toEqual([0, ms > 0]);
  await clock.finish(wait.whenCurrent(() => false));
  expect(clock.nowMs()).toBe(ms);
});
