import { answered, silentLogger } from "@quorate/base";
import { VirtualClock } from "@quorate/base/testing";
import { expect, test } from "vitest";
import { toJson } from "../records/json.ts";
import { oldHandshake, reportOf } from "../testing/handshakes.ts";
import { awaitCurrentKey, findOutdatedKey } from "./outdated-key.ts";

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

test("a member with data waits for the newer key, also after the member that has it falls silent", async () => {
  const clock = new VirtualClock();
  const handshake = oldHandshake(1);
  const body = toJson({ ...reportOf(handshake), members: [], trust: trustOf("1a") });
  const identity = async () => (clock.nowMs() < 2000 ? answered({ status: 200, body }) : { kind: "closed" });
  const options = { clusterKey: { trust: () => trustOf(clock.nowMs() < 9000 ? "1" : "1a") } };
  const storage = {
    memberId: 2n,
    clusterId: handshake.clusterId,
    machine: { membership: { list: () => [handshake] } },
  };
  await clock.finish(awaitCurrentKey(options, { clock, logger: silentLogger, directory: { identity } }, storage));
  expect(clock.nowMs()).toBe(9000);
});
