import * as api from "@quorate/api";
import { utf8Encode } from "@quorate/base";
import { methodOf, methods } from "@quorate/calls";
import { Metadata } from "@quorate/grpc";
import { MemoryCluster } from "@quorate/member/testing";
import { expect, test } from "vitest";
import { FileLoss } from "../disk/file-loss.ts";
import { TestCall } from "../testing/served-member.ts";
import { checkFiles } from "./lost-files.ts";

const { AuthMethods, ClusterMethods, ElectionMethods, KVMethods, LeaseMethods, LockMethods, MaintenanceMethods } = api;
const key = utf8Encode("k");
const stopped = "etcdserver: server stopped";
const redirect = "there is no connection available";

async function start(members = 1) {
  const cluster = await MemoryCluster.start(members);
  const { clock } = cluster;
  const member = cluster.leader();
  const disk = { missing: [], state: { kind: "working" }, looks: 0, log: [] };
  const folders = () => {
    disk.looks += 1;
    return disk.missing;
  };
  const fileLoss = new FileLoss({ folders }, disk, clock, { log: (level) => disk.log.push(level) });
  const refusal = async (path, message = new Uint8Array(0), metadata = new Metadata(), openedMs = 0) => {
    const { serverCall } = new TestCall(path, message, metadata, { address: "", openedMs });
    const checked = checkFiles({ member, scheduler: member.scheduler, fileLoss }, serverCall, methodOf(path));
    return checked && (await cluster.settle(checked.catch((error: unknown) => error.message)));
  };
  return { clock, disk, refusal };
}

test.each([
  [KVMethods.put, stopped],
  [KVMethods.deleteRange, stopped],
  [KVMethods.compact, stopped],
  [KVMethods.txn, stopped, api.encodeTxnRequest({ failure: [{ requestPut: { key } }] })],
  [LeaseMethods.leaseGrant, stopped],
  [LeaseMethods.leaseRevoke, stopped],
  [AuthMethods.userDelete, stopped],
  [LockMethods.lock, stopped],
  [ElectionMethods.proclaim, stopped],
  [KVMethods.txn, undefined, api.encodeTxnRequest({ success: [{ requestRange: { key } }] })],
  [KVMethods.range, undefined],
  [LeaseMethods.leaseKeepAlive, undefined],
  [AuthMethods.authenticate, undefined],
  [ElectionMethods.leader, undefined],
  [MaintenanceMethods.snapshot, undefined],
  [MaintenanceMethods.moveLeader, undefined],
  [ClusterMethods.memberRemove, undefined],
])("a member without its files answers %s with the refusal %s", async (path, expected, message = new Uint8Array(0)) => {
  const { disk, refusal } = await start();
  disk.missing = ["/data"];
  expect(await refusal(path, message)).toBe(expected);
});

test("a member without its files refuses no other methods than those that change keys, leases or users", async () => {
  const { disk, refusal } = await start();
  disk.missing = ["/data"];
  const txn = api.encodeTxnRequest({ success: [{ requestPut: { key } }] });
  const refused = [];
  for (const path of methods.keys()) if (await refusal(path, txn)) refused.push(path.split("/")[2]);
  expect(refused).toEqual([
    ...["Put", "DeleteRange", "Txn", "Compact", "LeaseGrant", "LeaseRevoke", "AuthEnable", "AuthDisable"],
    ...["UserAdd", "UserDelete", "UserChangePassword", "UserGrantRole", "UserRevokeRole"],
    ...["RoleAdd", "RoleDelete", "RoleGrantPermission", "RoleRevokePermission"],
    ...["Lock", "Unlock", "Campaign", "Proclaim", "Resign"],
  ]);
});

test.each([
  [3, "old", redirect],
  [3, "new", stopped],
  [1, "old", stopped],
])("one of %i members without its files answers Go's client on its %s connection: %s", async (count, age, expected) => {
  const { clock, disk, refusal } = await start(count);
  await refusal(KVMethods.put);
  disk.missing = ["/data"];
  await clock.advance(100);
  const go = new Metadata().add("user-agent", "grpc-go/1.80.0").add("client-api-version", "3.7");
  expect(await refusal(KVMethods.put, undefined, go, age === "old" ? 0 : clock.nowMs())).toBe(expected);
});

test("a member takes writes again when its files are back, and logs each change once", async () => {
  const { clock, disk, refusal } = await start();
  const answers = [];
  for (const missing of [[], ["/data"], ["/data"], [], ["/data"]]) {
    disk.missing = missing;
    await clock.advance(100);
    answers.push(await refusal(KVMethods.put));
  }
  expect(answers).toEqual([undefined, stopped, stopped, undefined, stopped]);
  expect(disk.log).toEqual(["error", "info", "error"]);
});

test("writes share one look at the files, and cause none while the disk hangs", async () => {
  const { clock, disk, refusal } = await start();
  for (let i = 0; i < 50; i++) await refusal(KVMethods.put);
  disk.state = { kind: "overdue" };
  await clock.advance(1000);
  await refusal(KVMethods.put);
  expect(disk.looks).toBe(1);
});
