import {
  AlarmAction,
  type AlarmMember,
  decodeAlarmResponse,
  encodeAlarmRequest,
  KVMethods,
  MaintenanceMethods,
} from "@quorate/api";
import { RequestKind } from "@quorate/state";
import { expect, test, vi } from "vitest";
import { ServedMember } from "../testing/served-member.ts";

/** Returns the request that the member proposes for a call. Both are in hexadecimal. */
async function proposedFor(path: string, hex: string): Promise<string> {
  const served = await ServedMember.start();
  const propose = vi.spyOn(served.member, "propose");
  await served.call(path, Buffer.from(hex.replaceAll(" ", ""), "hex"));
  return propose.mock.calls.map(([, body]) => body.toHex()).join();
}

test.each([
  ["a deletion", KVMethods.deleteRange, "0a0161 1200", "0a0161"],
  ["a deletion in a transaction", KVMethods.txn, "1207 1a05 0a0161 1200", "12051a030a0161"],
  ["a compare", KVMethods.txn, "0a06 1a0161 820400 1205 1a03 0a0161", "0a031a016112051a030a0161"],
])("an empty range end of %s does not reach the log, where etcd would read it as all further keys", async (...row) => {
  const [, path, sent, expected] = row;
  expect(await proposedFor(path, sent)).toBe(expected);
});

test("an operation with two puts reaches the log with only the last one, because etcd 3.7 would merge them", async () => {
  expect(await proposedFor(KVMethods.txn, "120d 1206 0a0161 120178 1203 0a0162")).toBe("120512030a0162");
});

async function activate(served: ServedMember, alarm: number): Promise<readonly AlarmMember[]> {
  const request = encodeAlarmRequest({ action: AlarmAction.ACTIVATE, alarm });
  return decodeAlarmResponse(await served.call(MaintenanceMethods.alarm, request)).alarms;
}

test("the activation of the alarm NONE succeeds but does not reach the log, where it would end etcd 3.4", async () => {
  const served = await ServedMember.start();
  await activate(served, 1);
  const propose = vi.spyOn(served.member, "whenProposed");
  expect(await activate(served, 0)).toEqual([]);
  const read = encodeAlarmRequest({ action: AlarmAction.GET });
  expect(propose.mock.calls.map(([kind, body]) => [kind, body])).toEqual([[RequestKind.alarm, read]]);
});

test("an alarm of an unknown type is refused before cluster version 3.6, because it would end etcd 3.5", async () => {
  const served = await ServedMember.start();
  const version = vi.spyOn(served.member.stateMachine.membership, "clusterVersion", "get").mockReturnValue("3.5.0");
  await expect(activate(served, 3)).rejects.toThrow("etcdserver: not capable");
  version.mockReturnValue("3.6.0");
  expect(await activate(served, 3)).toMatchObject([{ alarm: 3 }]);
});
