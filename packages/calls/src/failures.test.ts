import { ElectionMethods, KVMethods, MembershipMethods } from "@quorate/api";
import { expect, test } from "vitest";
import { ofUnknownOutcome } from "./failures.ts";

test.each([
  [KVMethods.put, true],
  [ElectionMethods.proclaim, true],
  [MembershipMethods.cancel, true],
  [KVMethods.range, false],
  [ElectionMethods.leader, false],
  [MembershipMethods.apply, false],
])("an unknown outcome of %s keeps the client from retrying: %s", (path, expected) => {
  expect(ofUnknownOutcome({ path })?.mayTakeEffect ?? false).toBe(expected);
});
