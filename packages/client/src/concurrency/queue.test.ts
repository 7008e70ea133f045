import {
  encodeKeyValue,
  encodeLeaseGrantResponse,
  encodeLeaseKeepAliveResponse,
  encodeRangeResponse,
  encodeTxnResponse,
  encodeWatchResponse,
  EventType,
  KVMethods,
  LeaseMethods,
  newKeyValue,
  newRangeResponse,
  newResponseHeader,
  newResponseOp,
  newWatchResponse,
  Status,
} from "@quorate/api";
import { toLeaseId } from "@quorate/base";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { Client } from "../client.ts";
import { failed, fakeConnect } from "../testing/index.ts";
import type { Outcome } from "../transport.ts";
import { observeLeaders } from "./election.ts";
import { Mutex } from "./mutex.ts";
import { Session } from "./session.ts";

beforeEach(() => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
});
afterEach(() => {
  vi.useRealTimers();
});

const header = { ...newResponseHeader(), revision: 9 };
const fine = (message: Uint8Array): Outcome => ({ ok: true, message });
const holder = encodeKeyValue({ ...newKeyValue(), key: Buffer.from("l/1"), createRevision: 5, modRevision: 5 });

/**
 * Another client holds the lock `l`, and releases it as soon as this client waits. After that, reads get these
 * responses.
 */
function contended(...reads: Outcome[]): { client: Client; calls: string[] } {
  const calls: string[] = [];
  const answers: Record<string, () => Outcome | undefined> = {
    [LeaseMethods.leaseGrant]: () => fine(encodeLeaseGrantResponse({ id: toLeaseId(7n), ttl: 10 })),
    [LeaseMethods.leaseRevoke]: () => fine(new Uint8Array(0)),
    [KVMethods.txn]: () => {
      const first = { ...newResponseOp(), responseRange: { ...newRangeResponse(), kvs: [holder] } };
      return fine(encodeTxnResponse({ header, succeeded: true, responses: [newResponseOp(), first] }));
    },
    [KVMethods.range]: () => reads.shift(),
  };
  const connect = fakeConnect({
    unary: ({ path }) => {
      if (!path.startsWith("/etcdserverpb.Lease/")) calls.push(path.slice(path.lastIndexOf("/") + 1));
      return answers[path]?.();
    },
    stream: (stream) => {
      stream.onMessage(() => {
        const events = [{ type: EventType.DELETE, kv: holder, prevKv: undefined }];
        stream.write(encodeWatchResponse({ ...newWatchResponse(), header, created: true }));
        const later = { ...header, revision: 10 };
        stream.write(encodeWatchResponse({ ...newWatchResponse(), header: later, events: events.map(deletedAt(10)) }));
      });
    },
  });
  return { client: new Client({ followMembers: false, endpoints: ["a:1"], connect }), calls };
}

const deletedAt =
  (modRevision: number) =>
  <T extends { kv: Uint8Array }>(event: T): T => ({
    ...event,
    kv: encodeKeyValue({ ...newKeyValue(), key: Buffer.from("l/1"), modRevision }),
  });

const held = fine(encodeRangeResponse({ header, kvs: [holder], count: 1 }));
const nobody = fine(encodeRangeResponse({ header }));
const timeout = failed(Status.unavailable, "etcdserver: request timed out");

test("a client that waits for a lock keeps its position in the queue when reads fail for a while", async () => {
  const { client, calls } = contended(held, timeout, timeout, nobody, timeout, held);
  const session = await Session.open(client);
  const locked = new Mutex(session, "l").lock();
  await vi.advanceTimersByTimeAsync(1000);
  expect((await locked)?.revision).toBe(9);
  expect(calls).toEqual(["Txn", "Range", "Range", "Range", "Range", "Range", "Range"]);
  await session.close();
});

test("a client that waits for a lock leaves the queue if it has no permission to read it", async () => {
  const { client, calls } = contended(held, failed(Status.permissionDenied, "etcdserver: permission denied"));
  const session = await Session.open(client);
  await expect(new Mutex(session, "l").lock()).rejects.toMatchObject({ code: "permissionDenied" });
  expect(calls).toEqual(["Txn", "Range", "Range", "Txn"]);
  await session.close();
});

test("closing the client ends its sessions and the observers of its elections, and leaves no timer behind", async () => {
  const answers: Record<string, Outcome> = {
    [LeaseMethods.leaseGrant]: fine(encodeLeaseGrantResponse({ id: toLeaseId(7n), ttl: 60 })),
    [LeaseMethods.leaseKeepAlive]: fine(encodeLeaseKeepAliveResponse({ id: toLeaseId(7n), ttl: 60 })),
    [KVMethods.range]: nobody,
  };
  const connect = fakeConnect({ unary: ({ path }) => answers[path] });
  const client = new Client({ followMembers: false, endpoints: ["a:1"], connect });
  const session = await Session.open(client);
  const next = observeLeaders(client, "l").next();
  await vi.advanceTimersByTimeAsync(1000);
  expect(session.isAlive).toBe(true);
  await client.close();
  expect(await next).toEqual({ done: true, value: undefined });
  await vi.advanceTimersByTimeAsync(0);
  expect(session.signal.aborted).toBe(true);
  expect(vi.getTimerCount()).toBe(0);
});
