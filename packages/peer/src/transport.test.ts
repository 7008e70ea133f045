import { request } from "node:http";
import { utf8Encode } from "@quorate/base";
import { encodeMessage, entriesPerPart, type Message, MessageType, newEntry } from "@quorate/raft";
import { afterEach, describe, expect, test } from "vitest";
import { introduce, streamsOf, untilStreaming } from "./testing/cluster.ts";
import { appendsWith, everyMessage, messageWith, sortedBytes } from "./testing/messages.ts";
import { relayTo } from "./testing/relay.ts";
import { StartedMembers } from "./testing/started-members.ts";

const scope = new StartedMembers();
afterEach(() => scope.close());

describe("messages between members", () => {
  test("two members open two streams in each direction, and each stream keeps the order of its messages", async () => {
    const members = [await scope.start(0xa1n), await scope.start(0xb2n), await scope.start(0xc3n)];
    introduce(members);
    await untilStreaming(members);
    for (const from of members) {
      for (const to of members) if (from !== to) from.transport.send(everyMessage(from, to));
    }
    for (const to of members) {
      const others = members.filter((member) => member !== to);
      await to.host.until(() => to.host.received.length >= 26);
      expect(sortedBytes(to.host.received)).toEqual(sortedBytes(others.flatMap((from) => everyMessage(from, to))));
      for (const from of others) {
        const general = to.host.received.filter((m) => m.from === from.host.memberId && m.type !== MessageType.app);
        expect(general.map((m) => m.type)).toEqual([2, 4, 5, 6, 8, 9, 13, 14, 15, 16, 17, 18]);
        expect(to.transport.activeSince(from.host.memberId)).toBeGreaterThan(0);
      }
    }
  });

  test("appends arrive completely and in order, with few or many entries", async () => {
    const a = await scope.start(0xa1n);
    const b = await scope.start(0xb2n);
    introduce([a, b]);
    await untilStreaming([a, b]);
    let index = 0;
    const sent: Message[] = [];
    for (let i = 0; i < 300; i++) {
      const entries = Array.from({ length: i % 40 }, (_, n) =>
        newEntry(0, 3, index + 1 + n, new Uint8Array((i * 37) % 5000).fill(i)),
      );
      const fields = { from: a.host.memberId, to: b.host.memberId, term: 3, logTerm: 3, index, entries, commit: index };
      sent.push(messageWith({ ...fields, type: MessageType.app }));
      index += entries.length;
    }
    for (let i = 0; i < sent.length; i += 50) a.transport.send(sent.slice(i, i + 50));
    await b.host.until(() => b.host.received.length === sent.length);
    const different = b.host.received.filter(
      (m, i) => Buffer.compare(encodeMessage(m), encodeMessage(sent[i] as Message)) !== 0,
    );
    expect(different).toEqual([]);
    expect(a.host.unreachable).toEqual([]);
  });

  test("appends with very many entries arrive in several parts and in order, together with those after them", async () => {
    const a = await scope.start(0xa1n);
    const b = await scope.start(0xb2n);
    introduce([a, b]);
    await untilStreaming([a, b]);
    const sent = appendsWith(a, b, [30_000, 2, 30_000, 30_000, 1, 0, 5]);
    a.transport.send(sent);
    const count = 90_008;
    await b.host.until(() => b.host.received.reduce((sum, { entries }) => sum + entries.length, 0) === count);
    const { received } = b.host;
    // A deep comparison of so many numbers could block the loop until the streams time out.
    expect(received.flatMap(({ entries }) => entries).findIndex(({ index }, i) => index !== i + 1)).toBe(-1);
    expect(Math.max(...received.map(({ entries }) => entries.length))).toBe(entriesPerPart);
    a.transport.send([messageWith({ type: MessageType.app, from: a.host.memberId, to: b.host.memberId, term: 3 })]);
    await b.host.until(() => b.host.received.at(-1)?.entries.length === 0);
  });

  test("a member learns a much later term on the streams of known members", async () => {
    const a = await scope.start(0xa1n);
    const b = await scope.start(0xb2n);
    introduce([a, b]);
    await untilStreaming([a, b]);
    b.host.term = 5;
    const heartbeat = (term: number): Message =>
      messageWith({ type: MessageType.heartbeat, from: a.host.memberId, to: b.host.memberId, term });
    a.transport.send([heartbeat(Number.MAX_SAFE_INTEGER), heartbeat(2 ** 40)]);
    await b.host.until(() => b.host.received.length > 0);
    expect(b.host.received.map(({ term }) => term)).toEqual([2 ** 40]);
    // A member that joins a cluster accepts any term from which elections are still possible.
    b.host.term = 0;
    a.transport.send([heartbeat(2 ** 52 + 1), heartbeat(2 ** 52)]);
    await b.host.until(() => b.host.received.length > 1);
    expect(b.host.received[1]?.term).toBe(2 ** 52);
  });

  test("idle members stay connected with heartbeats that do not reach Raft", async () => {
    // This process may be delayed for several heartbeats on a busy machine, but not for nine.
    const limits = { readTimeoutMs: 900, writeTimeoutMs: 900, streamHeartbeatMs: 100 };
    const a = await scope.start(0xa1n, { limits });
    const b = await scope.start(0xb2n, { limits });
    introduce([a, b]);
    await untilStreaming([a, b]);
    const since = a.transport.activeSince(b.host.memberId);
    await new Promise((resolve) => setTimeout(resolve, 2100));
    expect(a.transport.activeSince(b.host.memberId)).toBe(since);
    expect(streamsOf(a, b.host.memberId)).toEqual({ served: 2, dialed: 2 });
    expect(a.host.received).toEqual([]);
  });
});

describe("changes of members", () => {
  test("a removed member gets status 410 when it opens a stream", async () => {
    const a = await scope.start(0xa1n);
    const b = await scope.start(0xb2n);
    introduce([a, b]);
    await untilStreaming([a, b]);
    expect(b.host.removedSeen).toBe(0);
    a.host.removed.add(b.host.memberId);
    a.transport.removePeer(b.host.memberId);
    await b.host.until(() => b.host.removedSeen > 0);
    expect(a.host.removedSeen).toBe(0);
    expect(a.transport.activeSince(b.host.memberId)).toBe(0);
  });

  test("a stream of an unknown member is refused until the member is added", async () => {
    const a = await scope.start(0xa1n);
    const b = await scope.start(0xb2n);
    a.transport.addPeer(b.host.memberId, [b.url]);
    await new Promise((resolve) => setTimeout(resolve, 300));
    expect(streamsOf(a, b.host.memberId)).toEqual({ served: 0, dialed: 0 });
    b.transport.addPeer(a.host.memberId, [a.url]);
    await untilStreaming([a, b]);
  });

  test("new URLs of a member are used for the next connection", async () => {
    const a = await scope.start(0xa1n);
    const b = await scope.start(0xb2n);
    a.transport.addPeer(b.host.memberId, ["http://127.0.0.1:1"]);
    b.transport.addPeer(a.host.memberId, [a.url]);
    await b.host.until(() => streamsOf(b, a.host.memberId).dialed === 2);
    a.transport.updatePeer(b.host.memberId, [b.url]);
    await untilStreaming([a, b]);
  });

  test("a member is reached after its two URLs were replaced by a single new one", async () => {
    const a = await scope.start(0xa1n);
    const b = await scope.start(0xb2n);
    const relay = await relayTo(Number(new URL(b.url).port), scope);
    a.transport.addPeer(b.host.memberId, ["http://127.0.0.1:1", `http://127.0.0.1:${relay.port}`]);
    b.transport.addPeer(a.host.memberId, [a.url]);
    await untilStreaming([a, b]);
    a.transport.updatePeer(b.host.memberId, [b.url]);
    relay.close();
    // One stream may be open again before the other one is lost.
    const isLost = ({ message, fields }: (typeof a.logger.lines)[number]): boolean =>
      message.startsWith("lost TCP") && fields?.["stream-reader-type"] !== undefined;
    await a.host.until(() => a.logger.lines.filter(isLost).length >= 2);
    await untilStreaming([a, b]);
  });

  test("a proposal that waits for Raft does not delay other messages, and too many waiting ones are dropped", async () => {
    const a = await scope.start(0xa1n);
    const b = await scope.start(0xb2n, { limits: { receiveMax: 2 } });
    introduce([a, b]);
    await untilStreaming([a, b]);
    const release: (() => void)[] = [];
    b.host.onStep = (message) =>
      message.type === MessageType.prop ? new Promise((resolve) => release.push(resolve)) : undefined;
    const common = { from: a.host.memberId, to: b.host.memberId };
    const proposal = messageWith({ ...common, type: MessageType.prop, entries: [newEntry(0, 0, 0, utf8Encode("p"))] });
    a.transport.send([proposal, proposal, proposal, messageWith({ ...common, type: MessageType.heartbeat, term: 1 })]);
    await b.host.until(() => b.host.received.some((m) => m.type === MessageType.heartbeat));
    expect(b.host.received.map((m) => m.type)).toEqual([2, 2, 8]);
    for (const resolve of release) resolve();
    await new Promise((resolve) => setImmediate(resolve));
    a.transport.send([proposal]);
    await b.host.until(() => b.host.received.length === 4);
  });

  test("messages that Raft refuses do not use up the limit for waiting messages", async () => {
    const a = await scope.start(0xa1n);
    const b = await scope.start(0xb2n, { limits: { receiveMax: 2 } });
    introduce([a, b]);
    await untilStreaming([a, b]);
    const heartbeat = messageWith({ type: MessageType.heartbeat, from: a.host.memberId, to: b.host.memberId, term: 1 });
    b.host.onStep = () => Promise.reject(new Error("not now"));
    for (let count = 1; count <= 5; count++) {
      a.transport.send([heartbeat]);
      await b.host.until(() => b.host.received.length === count);
    }
  });
});

test("closing a transport ends all connections, and can be repeated", async () => {
  const a = await scope.start(0xa1n);
  const b = await scope.start(0xb2n);
  introduce([a, b]);
  await untilStreaming([a, b]);
  const idle = request(`${a.url}/version`, { agent: false });
  idle.on("error", () => undefined).end();
  await a.transport.close();
  await a.transport.close();
  a.transport.send([messageWith({ type: MessageType.vote, from: a.host.memberId, to: b.host.memberId })]);
  await b.host.until(() => b.transport.activeSince(a.host.memberId) === 0);
  expect(b.host.received).toEqual([]);
  expect(b.host.removedSeen).toBe(0);
});
