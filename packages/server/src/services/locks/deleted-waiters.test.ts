/** Waiters of locks and elections leave the queue while users keep changing. */
import {
  ElectionMethods,
  encodeAuthUserDeleteRequest,
  encodeCampaignRequest,
  encodeDeleteRangeRequest,
  encodeLeaseGrantRequest,
  encodePutRequest,
  KVMethods,
  LeaseMethods,
  LockMethods,
} from "@quorate/api";
import { toLeaseId, utf8Encode } from "@quorate/base";
import { Metadata } from "@quorate/grpc";
import { RequestKind } from "@quorate/state";
import { expect, test } from "vitest";
import { ServedMember } from "../../testing/served-member.ts";

const names = Array.from({ length: 20 }, (_, i) => `user${i}`);
const holder = { key: utf8Encode("lock/holder") };
const queue = { key: utf8Encode("lock/"), rangeEnd: utf8Encode("lock0") };

test.each([
  [LockMethods.lock, false],
  [LockMethods.lock, true],
  [ElectionMethods.campaign, false],
  [ElectionMethods.campaign, true],
])("users that are deleted in a row leave the queue of %s, with leases of their own: %s", async (path, hasLease) => {
  const served = await ServedMember.start();
  const { member } = served;
  const { auth, store } = member.stateMachine;
  auth.roles.put({ name: "app", permissions: [{ type: 2, ...queue }] });
  for (const name of ["root", "last", ...names]) {
    auth.users.put({ name, hash: "hash", roles: [name === "root" ? "root" : "app"], hasNoPassword: false });
    auth.tokens.add(name, 1, name);
  }
  auth.setEnabled(true);
  const begin = (method, message, user = "root") =>
    served.begin(method, message, new Metadata().add("token", `${user}.1`));
  // A request for a lock has the same two fields.
  const wait = async (user, id) => {
    const lease = toLeaseId(hasLease ? BigInt(id) : 0n);
    if (hasLease)
      await served.answerTo(begin(LeaseMethods.leaseGrant, encodeLeaseGrantRequest({ id: lease, ttl: 600 })));
    const call = begin(path, encodeCampaignRequest({ name: utf8Encode("lock"), lease }), user);
    await served.clock.until(() => store.countOf(queue.key, queue.rangeEnd) === id + 1);
    return call;
  };
  await served.answerTo(begin(KVMethods.put, encodePutRequest(holder)));
  const waiting = [];
  for (const [at, name] of names.entries()) waiting.push(await wait(name, at + 1));
  const last = await wait("last", names.length + 1);

  // Each further deletion is proposed just before a waiter's attempt to leave.
  const rest = [...names];
  const propose = member.whenProposed.bind(member);
  const deletions = [];
  const deleteNext = (): void => {
    if (rest.length === 0) return;
    deletions.push(propose(RequestKind.authUserDelete, encodeAuthUserDeleteRequest({ name: rest.shift() }), auth.root));
  };
  member.whenProposed = (...request) => {
    deleteNext();
    return propose(...request);
  };
  deleteNext();
  for (const call of waiting) await expect(served.answerTo(call)).rejects.toThrow("invalid auth token");
  await Promise.all(deletions);
  expect(store.countOf(queue.key, queue.rangeEnd)).toBe(2);
  await served.answerTo(begin(KVMethods.deleteRange, encodeDeleteRangeRequest(holder)));
  expect(await served.answerTo(last)).toBeInstanceOf(Uint8Array);
});
