import { encodeLeaseGrantResponse, encodeLeaseKeepAliveResponse, LeaseMethods, Status } from "@quorate/api";
import { toLeaseId } from "@quorate/base";
import { expect, test } from "vitest";
import { Client } from "../client.ts";
import { failed, fakeConnect } from "../testing/index.ts";
import { Session, SessionLostError } from "./session.ts";

test("a session that cannot renew its lease is lost before the lease can end, even if the grant was slow", async () => {
  let nowMs = 0;
  const connect = fakeConnect({
    unary: ({ path }) => {
      if (path !== LeaseMethods.leaseGrant) return failed(Status.unavailable, "etcdserver: no leader");
      // The lease may exist since the start of this call.
      nowMs += 2450;
      return { ok: true, message: encodeLeaseGrantResponse({ id: toLeaseId(7n), ttl: 5 }) };
    },
  });
  const pause = async (ms: number): Promise<void> => {
    nowMs += ms;
  };
  const client = new Client({ followMembers: false, endpoints: ["a:1"], connect, nowMs: () => nowMs, pause });
  const session = await Session.open(client, { ttlSeconds: 5 });
  await new Promise((resolve) => session.signal.addEventListener("abort", resolve));
  expect(session.signal.reason).toBeInstanceOf(SessionLostError);
  expect(nowMs).toBe(5000);
});

test("a session works although the grant took longer than its lease, because an endpoint did not answer", async () => {
  let nowMs = 0;
  let renewals = 0;
  const connect = fakeConnect({
    unary: ({ path }) => {
      if (path === LeaseMethods.leaseRevoke) return { ok: true, message: new Uint8Array(0) };
      if (path === LeaseMethods.leaseGrant) nowMs += 2100;
      else renewals += 1;
      const encode = path === LeaseMethods.leaseGrant ? encodeLeaseGrantResponse : encodeLeaseKeepAliveResponse;
      return { ok: true, message: encode({ id: toLeaseId(7n), ttl: 2 }) };
    },
  });
  const pause = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
  const client = new Client({ followMembers: false, endpoints: ["a:1"], connect, nowMs: () => nowMs, pause });
  const session = await Session.open(client, { ttlSeconds: 2 });
  expect(renewals).toBeGreaterThan(0);
  await pause();
  expect([session.isAlive, session.signal.aborted]).toEqual([true, false]);
  await session.close();
});
