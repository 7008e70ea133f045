import { expect, test } from "vitest";
import { connectionFaultOf } from "./connection-faults.ts";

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
