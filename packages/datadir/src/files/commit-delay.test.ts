import { RequestKind } from "@quorate/state";
import { expect, test } from "vitest";
import { changesOnlyKeys, mayCommitLater } from "./commit-delay.ts";

const mib = 1024 * 1024;

test.each([
  ["a young batch of keys", {}, {}, true],
  ["one that has reached its interval", {}, { ageMs: 2000 }, false],
  ["one with other changes", {}, { hasOnlyKeys: false }, false],
  ["one that could reach the quota", {}, { databaseBytes: 98 * mib }, false],
  ["one without a quota", { quotaBytes: 0 }, { databaseBytes: 98 * mib }, true],
  ["one at a member with a single interval", { keyBatchMs: 100 }, {}, false],
])("the commit of %s", (_, options, batch, waits) => {
  const facts = { ageMs: 100, hasOnlyKeys: true, databaseBytes: mib, ...batch };
  expect(mayCommitLater({ keyBatchMs: 2000, quotaBytes: 100 * mib, ...options }, facts)).toBe(waits);
});

test.each([
  ["put", undefined, true],
  ["leaseRevoke", undefined, true],
  ["put", new Uint8Array(1), false],
  ["compaction", undefined, false],
  ["alarm", undefined, false],
  ["authUserDelete", undefined, false],
  ["clusterMemberAttrSet", undefined, false],
])("a request %s with the extension %s changes only keys and leases: %s", (name, extension, expected) => {
  expect(changesOnlyKeys({ kind: RequestKind[name], extension })).toBe(expected);
});
