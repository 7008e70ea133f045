import { KvError, KVMethods, LeaseMethods, unproposed } from "@quorate/api";
import { expect, test } from "vitest";
import { ServedMember, TestCall } from "../../testing/served-member.ts";

test.each([
  ["a put that has timed out", KVMethods.put, new KvError("timeoutDueToLeaderFail"), true],
  ["a grant whose member stops", LeaseMethods.leaseGrant, new KvError("stopped"), true],
  ["a put at a member that has stopped before", KVMethods.put, unproposed("stopped"), false],
  ["a put without a leader", KVMethods.put, new KvError("noLeader"), false],
  ["a read that has timed out", KVMethods.range, new KvError("timeout"), false],
])("the error of %s tells whether the call may still take effect", async (_, path, error, mayTakeEffect) => {
  const { refusals } = await ServedMember.start();
  const call = new TestCall(path, new Uint8Array(0));
  refusals.answer(call.serverCall, error);
  expect([call.answer?.message, call.mayTakeEffect]).toEqual([error.message, mayTakeEffect]);
});
