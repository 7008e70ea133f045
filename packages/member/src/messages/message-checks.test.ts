import { encodeTxnRequest, newPutRequest, newRequestOp } from "@quorate/api";
import { type MemberId, utf8Encode } from "@quorate/base";
import { EntryType, type Message, MessageType, newEntry, newMessage } from "@quorate/raft";
import { decodeV2StoreInParts, encodeRaftRequest, RequestKind } from "@quorate/state";
import { expect, test } from "vitest";
import { type CheckContext, contentFault } from "./message-checks.ts";
import { MemoryCluster } from "../testing/cluster.ts";

const by = { origin: 1, serial: 5, username: "", authRevision: 0 };
const sender = 0x99n as MemberId;

const proposal = (to: MemberId, kind: number, bodies: readonly Uint8Array[]): Message => ({
  ...newMessage(MessageType.prop, to, sender, 0),
  entries: bodies.map((body) => newEntry(EntryType.normal, 0, 0, encodeRaftRequest(kind, body, by))),
});
const puts = (count: number): Uint8Array => {
  const requestPut = { ...newPutRequest(), key: utf8Encode("k") };
  return encodeTxnRequest({ success: Array.from({ length: count }, () => ({ ...newRequestOp(), requestPut })) });
};

const context: CheckContext = {
  channel: "posted",
  txnOpsMax: 128,
  requestBytesMax: 2_000_000,
  isLogFull: false,
  receivedRevision: () => undefined,
  alarms: 0,
  revisionMin: 0,
};

test.each([
  ["one transaction with 20,000 operations", 20, [puts(20_000)]],
  ["40 transactions with 500 operations", 8, Array.from({ length: 40 }, () => puts(500))],
])("the check of %s takes more than %i parts", (_what, partsMin, bodies) => {
  const steps = contentFault(proposal(1n as MemberId, RequestKind.txn, bodies), context);
  let parts = 1;
  for (let next = steps.next(); next.done !== true; next = steps.next()) parts += 1;
  expect(parts).toBeGreaterThan(partsMin);
});

test("a member accepts a large proposal of another member after its check, and refuses a damaged one", async () => {
  const cluster = await MemoryCluster.start(1);
  const member = cluster.node("m1").running;
  const before = member.committed;
  const message = proposal(member.id, RequestKind.txn, [puts(100), puts(5000)]);
  const damaged = proposal(member.id, RequestKind.txn, [puts(100), puts(5000).subarray(0, -1)]);
  const checks = [member.receive(damaged, "streamed"), member.receive(message, "streamed")];
  expect(checks).toEqual([expect.any(Promise), expect.any(Promise)]);
  const results = await cluster.settle(Promise.all(checks.map((check) => Promise.resolve(check))));
  expect(results).toEqual([expect.stringContaining("truncated"), undefined]);
  await cluster.clock.advance(500);
  expect(member.committed).toBe(before + 2);
});

test("a snapshot with 60 MB of user keys is checked in more than 50 parts", () => {
  const keys = `[${'{"a":"b"},'.repeat(6_000_000)}0]`;
  const data = utf8Encode(`{"Root":{"Children":{"1":{"Children":${keys}}}}}`);
  const metadata = {
    index: 1,
    term: 1,
    confState: { voters: [], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false },
  };
  const message = { ...newMessage(MessageType.snap, 1n as MemberId, sender, 1), snapshot: { data, metadata } };
  const steps = contentFault(message, context);
  let parts = 1;
  for (let next = steps.next(); next.done !== true; next = steps.next()) parts += 1;
  expect(parts).toBeGreaterThan(50);
});

test("large members in a snapshot are decoded one by one, and only after the database has arrived", async () => {
  const members = Array.from({ length: 50 }, (_, i) => `"${i + 1}":{"Children":[${"{},".repeat(30_000)}0]}`).join(",");
  const data = utf8Encode(`{"Root":{"Children":{"0":{"Children":{"members":{"Children":{${members}}}}}}}}`);
  const steps = decodeV2StoreInParts(data);
  let parts = 1;
  for (let next = steps.next(); next.done !== true; next = steps.next()) parts += 1;
  expect(parts).toBeGreaterThanOrEqual(50);
  const { running } = (await MemoryCluster.start(1)).node("m1");
  const metadata = {
    index: 1,
    term: 1,
    confState: { voters: [], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false },
  };
  const message = { ...newMessage(MessageType.snap, running.id, sender, 1), snapshot: { data, metadata } };
  expect(running.receive(message, "posted")).toBe("the database of the snapshot has not arrived");
});
