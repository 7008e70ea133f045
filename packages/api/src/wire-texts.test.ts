import { expect, test } from "vitest";
import { ctlAdvice } from "./advice.ts";
import {
  cancelledReason,
  connectionErrorOf,
  connectionFaultOf,
  connectionReason,
  dnsTimeoutText,
  hasRemark,
  splitAtCommands,
  stepTexts,
  withRemark,
} from "./wire-texts.ts";

// The literal texts in this file are those of 0.12.0. Its members send and expect them.

test("the reason of an unreachable member has its connection error as in 0.12.0", () => {
  const reason = "connections to it fail: lookup m1: DNS does not answer";
  expect(connectionReason(dnsTimeoutText("m1"))).toBe(reason);
  expect([reason, "it is silent"].map((reason) => connectionErrorOf({ reason }))).toEqual([
    dnsTimeoutText("m1"),
    undefined,
  ]);
});

test("the reason of a cancelled operation has its remark as in 0.12.0", () => {
  const reasons = [withRemark(cancelledReason, undefined), withRemark(cancelledReason, "m4 stays")];
  expect(reasons).toEqual(["it was cancelled", "it was cancelled; m4 stays"]);
  expect(reasons.map(hasRemark)).toEqual([false, true]);
});

test("an explanation splits into its text and its commands", () => {
  const explanation = `Run ${ctlAdvice(["http://[::1]:1"], "defrag")} or ${ctlAdvice([], "doctor")}, not \`quoratectl\`.`;
  expect(explanation).toBe(
    "Run `quoratectl --endpoints 'http://[::1]:1' defrag` or `quoratectl doctor`, not `quoratectl`.",
  );
  expect(splitAtCommands(explanation)).toEqual([
    "Run `",
    { flags: [{ name: "endpoints", value: "'http://[::1]:1'" }] },
    " defrag` or `",
    { flags: [] },
    " doctor`, not `quoratectl`.",
  ]);
});

test.each([
  ["getaddrinfo ENOTFOUND certificate", "name"],
  ["dial http://m1:2380: lookup m1: DNS does not answer", "name"],
  ["connect ECONNREFUSED 10.0.0.1:2380", "closed"],
  ["unable to verify the first certificate", "certificate"],
  ["certificate has expired", "certificate"],
  ["tls: tlsv1 alert unknown ca", "certificate"],
  ["socket hang up", "reset"],
  ["dial https://certificate.example:2380: i/o timeout", "other"],
])("the fault of a connection that fails with '%s' is: %s", (error, fault) => {
  expect(connectionFaultOf(error)).toBe(fault);
});

test.each([
  [stepTexts.addLearner("m4"), "add m4 as a learner"],
  [stepTexts.catchUp(["m4"]), "wait until m4 has caught up"],
  [stepTexts.catchUp(["m4", "m5"]), "wait until m4, m5 have caught up"],
  [stepTexts.moveLeader("m1"), "hand over the leadership of m1"],
  [stepTexts.remove("m1"), "remove m1"],
  [stepTexts.promote("m4"), "give m4 a vote"],
  [stepTexts.enterJoint(), "enter the joint configuration"],
  [stepTexts.leaveJoint([], []), "leave it"],
  [stepTexts.leaveJoint(["m1", "m2"], ["m3"]), "leave it; remove m1, m2; demote m3"],
])("the step '%s' is described as in 0.12.0", (description, expected) => {
  expect(description).toBe(expected);
});
