import { silentLogger } from "@quorate/base";
import { MessageType } from "@quorate/raft";
import { afterEach, expect, test } from "vitest";
import type { LocalNetwork } from "./neighbours.ts";
import { callIdentity } from "./queries/identity-call.ts";
import { LeaseQueries } from "./queries/lease-queries.ts";
import { fetchVersion } from "./queries/queries.ts";
import { introduce, streamsOf, type TestMember, untilStreaming } from "./testing/cluster.ts";
import { everyMessage, messageWith, sortedBytes } from "./testing/messages.ts";
import { StartedMembers } from "./testing/started-members.ts";

const scope = new StartedMembers();
afterEach(() => scope.close());

async function neighbours(secondClusterId?: bigint) {
  const members: TestMember[] = [];
  const state = { dials: 0, isNear: true, isDown: false };
  const network: LocalNetwork = {
    portFor: (port) => (state.dials++, port),
    neighbourAt: (url) => {
      if (state.isDown) return "down";
      return state.isNear ? members.find((member) => member.url === url)?.transport.asNeighbour : undefined;
    },
  };
  const a = await scope.start(0xa1n, { network });
  const b = await scope.start(0xb2n, { network, ...(secondClusterId && { clusterId: secondClusterId }) });
  members.push(a, b);
  introduce(members);
  return { a, b, state, options: { network, timeoutMs: 50, logger: silentLogger } };
}

test("neighbours become active and get copies of all messages in their order, without a connection", async () => {
  const { a, b, state } = await neighbours();
  await a.host.until(() => a.transport.activeSince(b.host.memberId) > 0);
  expect(b.transport.activeSince(a.host.memberId)).toBeGreaterThan(0);
  const sent = everyMessage(a, b);
  a.transport.send(sent);
  expect(b.host.received).toEqual([]);
  await b.host.until(() => b.host.received.length === sent.length);
  expect(b.host.received.map(({ type }) => type)).toEqual(sent.map(({ type }) => type));
  expect(sortedBytes(b.host.received)).toEqual(sortedBytes(sent));
  expect(b.host.received[0]?.entries[0]?.data.buffer).not.toBe(sent[0]?.entries[0]?.data.buffer);
  expect(state.dials).toBe(0);
});

test("members that are no longer neighbours lose no message, and open their streams", async () => {
  const { a, b, state } = await neighbours();
  await a.host.until(() => a.transport.activeSince(b.host.memberId) > 0);
  state.isNear = false;
  a.transport.send(everyMessage(a, b));
  await untilStreaming([a, b]);
  await b.host.until(() => b.host.received.length === everyMessage(a, b).length);
  expect(streamsOf(a, b.host.memberId)).toEqual({ served: 2, dialed: 2 });
});

test("a removed member learns of its removal from its neighbour", async () => {
  const { a, b } = await neighbours();
  await a.host.until(() => a.transport.activeSince(b.host.memberId) > 0);
  a.transport.send(everyMessage(a, b));
  b.host.removed.add(a.host.memberId);
  b.transport.removePeer(a.host.memberId);
  await a.host.until(() => a.host.removedSeen > 0 && a.transport.activeSince(b.host.memberId) === 0);
  expect(b.host.received).toEqual([]);
});

test("a neighbour of another cluster gets no message", async () => {
  const { a, b } = await neighbours(0x77n);
  a.transport.send([messageWith({ type: MessageType.heartbeat, from: a.host.memberId, to: b.host.memberId })]);
  await a.host.until(() => a.host.unreachable.length > 0);
  expect([b.host.received, a.transport.activeSince(b.host.memberId)]).toEqual([[], 0]);
});

test("a neighbour answers queries as over a socket, within their time limit, and not while it is down", async () => {
  const { b, state, options } = await neighbours();
  Object.assign(b.host, { features: ["one", "two"], identity: async (body: string) => `${body}!` });
  const ask = async (timeoutMs = 5000) => [
    await fetchVersion(b.url, { ...options, timeoutMs }),
    await callIdentity([b.url], "é", { ...options, timeoutMs }),
  ];
  const near = await ask();
  expect([near, state.dials]).toMatchObject([[{ features: ["one", "two"] }, { kind: "answer", body: "é!" }], 0]);
  state.isNear = false;
  expect(await ask()).toEqual(near);
  state.isNear = true;
  Object.assign(b.host, { identity: () => new Promise(() => undefined) });
  expect((await ask(20))[1]).toMatchObject({ kind: "silent", error: "timeout" });
  state.isDown = true;
  expect(await ask()).toMatchObject([undefined, { kind: "silent" }]);
});

test("a neighbour answers requests about leases with their bytes and their status", async () => {
  const { b, state, options } = await neighbours();
  b.host.leases = async (path, body) =>
    path === "/leases" ? { status: 200, body } : { status: 404, body: "lease not found" };
  const ask = (path: string) => new LeaseQueries(options).ask([b.url], path, Uint8Array.of(0xff, 0), 5000);
  expect([await ask("/leases"), await ask("/leases/internal"), state.dials]).toEqual([
    { status: 200, body: Buffer.of(0xff, 0) },
    { status: 404, body: "lease not found" },
    0,
  ]);
});
