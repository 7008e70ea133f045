import { expect, test } from "vitest";
import { hasQuorumWithout } from "./other-quorum.ts";

test.each([
  ["123", "", "1", true],
  ["123", "", "12", false],
  ["123", "", "19", true],
  ["12", "", "1", false],
  ["1", "", "1", false],
  ["2", "", "1", true],
  ["1234", "", "12", false],
  ["12345", "", "12", true],
  ["12345", "", "123", false],
  ["124", "123", "1", true],
  ["124", "123", "13", false],
  ["124", "123", "14", false],
])("the voters %j with the outgoing ones %j have a quorum without %j: %s", (voters, outgoing, absent, expected) => {
  const ids = (digits) => digits.split("").map(BigInt);
  expect(hasQuorumWithout({ voters: ids(voters), votersOutgoing: ids(outgoing) }, ids(absent))).toBe(expected);
});
