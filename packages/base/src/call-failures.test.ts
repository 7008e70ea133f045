import { expect, test } from "vitest";
import { callFailureOf, closedReason, dialingText, notReadyReason } from "./call-failures.ts";

test.each([
  [closedReason, "closed", true],
  [`${closedReason}: this client's certificate expired at noon`, "closed", true],
  [notReadyReason("its certificate has expired"), "not-ready", false],
  ["tlsv1 alert no application protocol", "no-protocol", false],
  ["tlsv1 alert unknown ca", "tls", false],
  ["unable to verify the first certificate", "tls", false],
  ["Client network socket disconnected before secure TLS connection was established", "tls", false],
  ["read ECONNRESET", "reset", true],
  ["write EPIPE", "other", true],
  ["connect ECONNREFUSED 10.0.0.1:2379", "other", false],
  ["getaddrinfo ENOTFOUND certificates.example", "other", false],
])("a dial that fails with '%s' has the fault %s", (cause, fault, isBrokenOff) => {
  expect(callFailureOf(dialingText(cause))).toEqual({ isDialing: true, cause, fault, isBrokenOff });
});

test("the failure of an established connection is no failure to dial", () => {
  expect(callFailureOf(closedReason)).toMatchObject({ isDialing: false, cause: closedReason, fault: "closed" });
});
