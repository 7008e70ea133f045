import { createServer as createHttpServer } from "node:http";
import { type AddressInfo, createServer, Socket } from "node:net";
import { emptyBytes, type MemberId, toMemberId } from "@quorate/base";
import { encodeMessage, MessageType, newEntry } from "@quorate/raft";
import { afterEach, describe, expect, test, vi } from "vitest";
import { identityHeaders } from "../headers.ts";
import { untilStreaming } from "../testing/cluster.ts";
import { FakeHost } from "../testing/fake-host.ts";
import { everyMessage, messageWith, sortedBytes } from "../testing/messages.ts";
import { relayTo } from "../testing/relay.ts";
import { StartedMembers } from "../testing/started-members.ts";

const scope = new StartedMembers();
afterEach(() => scope.close());

describe("members without streams", () => {
  test("messages without a stream are posted, and their sender gets responses although it is not a member", async () => {
    const a = await scope.start(0xa1n);
    const b = await scope.start(0xb2n);
    a.transport.addPeer(b.host.memberId, [b.url]);
    await a.host.until(() => a.transport.activeSince(b.host.memberId) === 0);
    a.transport.send(everyMessage(a, b));
    await b.host.until(() => b.host.received.length === 13);
    expect(sortedBytes(b.host.received)).toEqual(sortedBytes(everyMessage(a, b)));
    expect(b.transport.activeSince(a.host.memberId)).toBe(0);
    b.transport.send([
      messageWith({ type: MessageType.appResp, from: b.host.memberId, to: a.host.memberId, index: 5 }),
    ]);
    await a.host.until(() => a.host.received.length === 1);
    expect(a.host.received[0]?.index).toBe(5);
  });

  test("messages without a stream are posted one after the other", async () => {
    const a = await scope.start(0xa1n, { limits: { pipelineWorkers: 2 } });
    const b = await scope.start(0xb2n);
    a.transport.addPeer(b.host.memberId, [b.url]);
    for (let count = 1; count <= 6; count++) {
      a.transport.send([
        messageWith({ type: MessageType.appResp, from: a.host.memberId, to: b.host.memberId, index: count }),
      ]);
      await b.host.until(() => b.host.received.length === count);
      // Wait for the response to the post.
      await new Promise((resolve) => setTimeout(resolve, 10));
    }
  });

  test("large messages for a sender that does not answer are dropped and reported", async () => {
    const a = await scope.start(0xa1n, { limits: { queuedBytesMax: 300_000 } });
    const silent = createServer();
    await new Promise<void>((resolve) => silent.listen(0, "127.0.0.1", resolve));
    scope.defer(() => silent.close());
    const b = toMemberId(0xb2n);
    a.transport.addRemote(b, [`http://127.0.0.1:${(silent.address() as AddressInfo).port}`]);
    const entries = [newEntry(0, 0, 0, new Uint8Array(100_000))];
    const big = messageWith({ type: MessageType.prop, from: a.host.memberId, to: b, entries });
    // Four are being posted, and three wait.
    a.transport.send(Array.from({ length: 10 }, () => big));
    expect(a.host.unreachable).toEqual([b, b, b]);
    // Empty entries need memory, too.
    const c = toMemberId(0xc3n);
    a.transport.addRemote(c, [`http://127.0.0.1:${(silent.address() as AddressInfo).port}`]);
    const empty = { ...big, to: c, entries: new Array(1000).fill(newEntry(0, 0, 0, emptyBytes)) };
    a.transport.send(Array.from({ length: 10 }, () => empty));
    expect(a.host.unreachable).toEqual([b, b, b, c, c, c, c, c]);
  });

  test("an unreachable peer is reported, and its next URL is tried", async () => {
    const a = await scope.start(0xa1n);
    const b = await scope.start(0xb2n);
    const closed = await relayTo(1, scope);
    a.transport.addPeer(b.host.memberId, ["http://127.0.0.1:1", `http://127.0.0.1:${closed.port}`, b.url]);
    b.transport.addPeer(a.host.memberId, [a.url]);
    a.transport.send([messageWith({ type: MessageType.vote, from: a.host.memberId, to: b.host.memberId })]);
    await a.host.until(() => a.host.unreachable.length > 0);
    await untilStreaming([a, b]);
  });

  test("a post that fails after all streams have opened leaves the peer active", async () => {
    const a = await scope.start(0xa1n);
    const b = await scope.start(0xb2n);
    const { memberId } = b.host;
    const refusals: ((error: Error) => void)[] = [];
    vi.spyOn(b.host, "step").mockImplementation(() => new Promise((_resolve, reject) => refusals.push(reject)));
    a.transport.addPeer(memberId, [b.url]);
    a.transport.send([messageWith({ type: MessageType.heartbeat, from: a.host.memberId, to: memberId })]);
    await b.host.until(() => refusals.length > 0);
    b.transport.addPeer(a.host.memberId, [a.url]);
    await untilStreaming([a, b]);
    const sinceMs = a.transport.activeSince(memberId);
    for (const refuse of refusals) refuse(new Error("this member is starting"));
    await a.host.until(() => a.host.unreachable.length > 0);
    expect([sinceMs > 0, a.transport.activeSince(memberId)]).toEqual([true, sinceMs]);
  });

  test("only a known member can report that this member was removed", async () => {
    const a = await scope.start(0xa1n);
    const posts: string[] = [];
    const refusing = createHttpServer((request, response) => {
      if (request.method === "POST") posts.push(request.url ?? "");
      response.writeHead(403).end();
    });
    await new Promise<void>((resolve) => refusing.listen(0, "127.0.0.1", resolve));
    scope.defer(() => refusing.close().closeAllConnections());
    const url = `http://127.0.0.1:${(refusing.address() as AddressInfo).port}`;
    const answerTo = (to: MemberId): void =>
      a.transport.send([messageWith({ type: MessageType.voteResp, from: a.host.memberId, to })]);
    const attacker = toMemberId(0xbadn);
    const vote = messageWith({ type: MessageType.vote, from: attacker, to: a.host.memberId, term: 1 });
    const host = new FakeHost(attacker);
    host.urls = [url];
    const headers = identityHeaders(host);
    const posted = await fetch(`${a.url}/raft`, { method: "POST", headers, body: encodeMessage(vote).slice() });
    expect(posted.status).toBe(204);
    answerTo(attacker);
    await a.host.until(() => a.host.unreachable.includes(attacker));
    expect([posts, a.host.removedSeen]).toEqual([["/raft"], 0]);
    const member = toMemberId(0xb2n);
    a.transport.addPeer(member, [url]);
    // The response to a forwarded message is about its first sender.
    a.transport.send([messageWith({ type: MessageType.readIndex, from: attacker, to: member })]);
    await a.host.until(() => posts.length === 2);
    answerTo(member);
    await a.host.until(() => a.host.removedSeen === 1);
    expect(posts.length).toBe(3);
  });

  test("only a limited number of unknown senders gets responses, the latest ones", async () => {
    const a = await scope.start(0xa1n, { limits: { remotesMax: 2 } });
    const senders = [await scope.start(0xb2n), await scope.start(0xc3n), await scope.start(0xd4n)];
    for (const { host, url } of senders) a.transport.addRemote(host.memberId, [url]);
    a.transport.send(
      senders.map(({ host }) =>
        messageWith({ type: MessageType.appResp, from: a.host.memberId, to: host.memberId, index: 5 }),
      ),
    );
    for (const { host } of senders.slice(1)) await host.until(() => host.received.length === 1);
    expect(senders[0]?.host.received).toEqual([]);
  });

  test("forged URLs for a member that is not known yet do not keep it from getting responses", async () => {
    const a = await scope.start(0xa1n);
    const b = await scope.start(0xb2n);
    const { memberId } = b.host;
    for (const url of ["http://127.0.0.1:1", b.url]) a.transport.addRemote(memberId, [url]);
    a.transport.send([messageWith({ type: MessageType.heartbeatResp, from: a.host.memberId, to: memberId })]);
    await b.host.until(() => b.host.received.length === 1);
  });

  test("responses to unknown senders leave no open connections, because each sender can name other URLs", async () => {
    const a = await scope.start(0xa1n);
    const open = new Set<Socket>();
    // No side may close a connection only because it is idle.
    const timeouts = vi.spyOn(Socket.prototype, "setTimeout").mockReturnThis();
    scope.defer(() => timeouts.mockRestore());
    let posts = 0;
    for (let i = 0; i < 20; i++) {
      const sender = createHttpServer((request, response) => {
        posts += 1;
        request.resume().on("end", () => response.writeHead(204).end());
      });
      sender.on("connection", (socket: Socket) => {
        open.add(socket);
        socket.on("close", () => open.delete(socket));
      });
      await new Promise<void>((resolve) => sender.listen(0, "127.0.0.1", resolve));
      scope.defer(() => sender.close().closeAllConnections());
      const id = toMemberId(BigInt(i + 1000));
      a.transport.addRemote(id, [`http://127.0.0.1:${(sender.address() as AddressInfo).port}`]);
      a.transport.send([messageWith({ type: MessageType.heartbeatResp, from: a.host.memberId, to: id })]);
      await expect.poll(() => posts, { timeout: 20_000 }).toBe(i + 1);
    }
    await expect.poll(() => open.size, { timeout: 20_000 }).toBe(0);
  });

  test("slow unknown senders cannot use up the file descriptors", async () => {
    const a = await scope.start(0xa1n);
    const open = new Set<Socket>();
    const silent = createServer((socket) => void open.add(socket.on("error", () => undefined)));
    await new Promise<void>((resolve) => silent.listen(0, "0.0.0.0", resolve));
    scope.defer(() => {
      silent.close();
      for (const socket of open) socket.destroy();
    });
    const { port } = silent.address() as AddressInfo;
    for (let i = 0; i < 40; i++) {
      const id = toMemberId(BigInt(i + 1000));
      a.transport.addRemote(id, [`http://127.0.0.${i + 1}:${port}`]);
      const answer = messageWith({ type: MessageType.heartbeatResp, from: a.host.memberId, to: id });
      a.transport.send([answer, answer, answer, answer]);
    }
    await expect.poll(() => open.size).toBeGreaterThan(0);
    await new Promise((resolve) => setTimeout(resolve, 200));
    expect(open.size).toBeLessThanOrEqual(16);
  });

  test("the queue for a peer that does not respond is limited", async () => {
    const a = await scope.start(0xa1n, { limits: { pipelineQueueMax: 3, pipelineWorkers: 1 } });
    const silent = createServer(() => undefined);
    await new Promise<void>((resolve) => silent.listen(0, "127.0.0.1", resolve));
    scope.defer(() => silent.close());
    const peer = toMemberId(0xb2n);
    const address = silent.address();
    a.transport.addPeer(peer, [`http://127.0.0.1:${typeof address === "object" ? address?.port : 0}`]);
    a.transport.send(
      Array.from({ length: 10 }, () => messageWith({ type: MessageType.vote, from: a.host.memberId, to: peer })),
    );
    expect(a.host.unreachable.length).toBe(6);
  });
});
