import {
  ElectionMethods,
  encodeLeaderRequest,
  encodeLockRequest,
  encodeResignRequest,
  KvError,
  type KvErrorCode,
  LockMethods,
} from "@quorate/api";
import { silentLogger, toLeaseId, utf8Encode } from "@quorate/base";
import { expect, test, vi } from "vitest";
import { ServedMember, TestCall } from "../../testing/served-member.ts";
import { failContest } from "./errors.ts";

test.each<[KvErrorCode, number]>([
  ["leaseNotFound", 2],
  ["timeout", 2],
  ["contextDeadlineExceeded", 4],
  ["contextCanceled", 1],
  ["stopped", 14],
])("a lock call that fails with %s has the gRPC code %i, as with etcd, also in its details", async (code, wanted) => {
  const codes: (number | undefined)[] = [];
  const { serverCall } = new TestCall(LockMethods.lock, new Uint8Array());
  // The second byte of a google.rpc.Status is its code. gRPC for Go reports another one as an internal error.
  serverCall.fail = (status, _text, details) => void codes.push(status, details?.statusDetails?.[1]);
  const served = await ServedMember.start();
  expect(() => failContest(served, serverCall, new KvError(code))).toThrow(KvError);
  expect(codes).toEqual([wanted, wanted]);
});

test("a lock with a name of megabytes is refused, because each waiting client would need copies of it", async () => {
  const served = await ServedMember.start();
  const lock = (bytes: number): Promise<Uint8Array> =>
    served.call(LockMethods.lock, encodeLockRequest({ name: new Uint8Array(bytes) }));
  await lock(16_384);
  await expect(lock(16_385)).rejects.toThrow("request is too large");
});

test("expected errors of locks and elections are not logged, because clients can cause any number of them", async () => {
  const served = await ServedMember.start();
  const log = vi.spyOn(silentLogger, "log");
  const name = utf8Encode("name");
  await expect(served.call(ElectionMethods.leader, encodeLeaderRequest({ name }))).rejects.toThrow(
    "election: no leader",
  );
  await expect(served.call(ElectionMethods.resign, encodeResignRequest({}))).rejects.toThrow("must be provided");
  const lock = encodeLockRequest({ name, lease: toLeaseId(7n) });
  await expect(served.call(LockMethods.lock, lock)).rejects.toThrow("requested lease not found");
  expect(log.mock.calls.filter(([level]) => level === "error")).toEqual([]);
  log.mockRestore();
});
