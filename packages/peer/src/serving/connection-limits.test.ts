import { once } from "node:events";
import { request } from "node:http";
import { connect, type Socket } from "node:net";
import { hexId, toMemberId } from "@quorate/base";
import { encodeMessage, MessageType } from "@quorate/raft";
import { afterEach, expect, test } from "vitest";
import type { TransportMember } from "../testing/cluster.ts";
import { testClusterId } from "../testing/fake-host.ts";
import { messageWith } from "../testing/messages.ts";
import { StartedMembers } from "../testing/started-members.ts";

const scope = new StartedMembers();
afterEach(() => scope.close());

const hourMs = 3_600_000;
/** With these limits, only the rule under test can close a connection before the test has failed. */
const patient = { readTimeoutMs: hourMs, writeTimeoutMs: hourMs, idleTimeoutMs: hourMs, slowBodyMs: hourMs };

async function open(member: TransportMember): Promise<Socket> {
  const socket = connect(Number(new URL(member.url).port), "127.0.0.1");
  socket.on("error", () => undefined);
  scope.defer(() => socket.destroy());
  await once(socket, "connect");
  return socket;
}

/** Writes `text` again and again, so that the connection is never idle. */
function repeat(socket: Socket, text: string, everyMs: number): void {
  const timer = setInterval(() => socket.write(text), everyMs);
  socket.once("close", () => clearInterval(timer));
}

const closed = (socket: Socket): Promise<void> =>
  new Promise((resolve) => {
    if (socket.destroyed) resolve();
    else socket.once("close", () => resolve());
  });

/** Returns the status of `GET /members` over a new connection. */
function membersStatus(member: TransportMember): Promise<number> {
  return new Promise((resolve, reject) => {
    const sent = request(`${member.url}/members`, { agent: false }, (response) => {
      response.resume();
      resolve(response.statusCode ?? 0);
    });
    sent.on("error", reject).end();
  });
}

test("a connection is closed if it sends the headers of its request one byte at a time", async () => {
  const member = await scope.start(0xa1n, { limits: { ...patient, idleTimeoutMs: 400 } });
  const first = await open(member);
  first.resume().write("GET /members HTTP/1.1\r\nHost: a\r\nX: ");
  repeat(first, "a", 50);
  const second = await open(member);
  second.write("GET /members HTTP/1.1\r\nHost: a\r\n\r\nGET /members HTTP/1.1\r\nHost: a\r\nX: ");
  expect(String((await once(second, "data"))[0])).toContain("200 OK");
  repeat(second, "a", 50);
  await Promise.all([closed(first), closed(second)]);
});

test("silent connections do not keep out other members", async () => {
  const member = await scope.start(0xa1n, { limits: { ...patient, connectionsMax: 4 } });
  const silent: Socket[] = [];
  for (let i = 0; i < 6; i++) silent.push((await open(member)).resume());
  await Promise.all([closed(silent[0] as Socket), closed(silent[1] as Socket)]);
  expect(await membersStatus(member)).toBe(200);
  await closed(silent[2] as Socket);
  expect(silent.map(({ destroyed }) => destroyed)).toEqual([true, true, true, false, false, false]);
});

test("connections that post one byte at a time do not keep out other members, and fast uploads continue", async () => {
  const member = await scope.start(0xa1n, { limits: { ...patient, connectionsMax: 5 } });
  const identity = `X-Server-Version: 3.6.0\r\nX-Etcd-Cluster-ID: ${hexId(testClusterId)}\r\nX-Server-From: b2\r\n`;
  const posting = async (bytes: number): Promise<Socket> => {
    const socket = (await open(member)).resume();
    socket.write(`POST /raft HTTP/1.1\r\nHost: a\r\n${identity}Content-Length: 100000000\r\n\r\n`);
    repeat(socket, "\0".repeat(bytes), 20);
    return socket;
  };
  const fast = await posting(50_000);
  const slow = await Promise.all(Array.from({ length: 4 }, () => posting(1)));
  await new Promise((resolve) => setTimeout(resolve, 300));
  for (let i = 0; i < 3; i++) expect(await membersStatus(member)).toBe(200);
  expect(slow.some(({ destroyed }) => destroyed)).toBe(true);
  expect(fast.destroyed).toBe(false);
});

test("a stream that is requested together with something else does not keep its connection for ever", async () => {
  const member = await scope.start(0xa1n, { limits: patient });
  member.transport.addPeer(toMemberId(0xb2n), ["http://127.0.0.1:1"]);
  const identity = `X-Server-Version: 3.6.0\r\nX-Etcd-Cluster-ID: ${hexId(testClusterId)}\r\nX-Server-From: b2\r\n`;
  const socket = (await open(member)).resume();
  const stream = `GET /raft/stream/message/b2 HTTP/1.1\r\nHost: a\r\n${identity}X-Raft-To: a1\r\n\r\n`;
  socket.write(`GET /raft/probing HTTP/1.1\r\nHost: a\r\n\r\n${stream}`);
  await closed(socket);
});

test("connections that wait for a response do not keep out other members", async () => {
  const member = await scope.start(0xa1n, { limits: { ...patient, connectionsMax: 4 } });
  member.host.hashKv = () => new Promise(() => undefined);
  const ask = async (): Promise<Socket> => {
    const socket = (await open(member)).resume();
    socket.write("GET /members/hashkv HTTP/1.1\r\nHost: a\r\nContent-Length: 2\r\n\r\n{}");
    return socket;
  };
  const waiting: Socket[] = [];
  for (let i = 0; i < 4; i++) waiting.push(await ask());
  await new Promise((resolve) => setTimeout(resolve, 100));
  expect(await membersStatus(member)).toBe(200);
  await closed(waiting[0] as Socket);
  expect(waiting.slice(1).some(({ destroyed }) => destroyed)).toBe(false);
});

test("a connection is closed if its client does not read the responses", async () => {
  const member = await scope.start(0xa1n, { limits: { ...patient, slowBodyMs: 300, bodyBytesPerSecondMin: 2 ** 28 } });
  member.host.urls = ["x".repeat(16 * 1024 * 1024)];
  const socket = await open(member);
  socket.pause().write("GET /members HTTP/1.1\r\nHost: a\r\n\r\n");
  // Without reading, a client notices the end only when it writes.
  repeat(socket, "\r\n", 50);
  await closed(socket);
});

test("if posted messages need too much memory, the largest one is refused, and small ones pass", async () => {
  const member = await scope.start(0xa1n, { limits: { ...patient, postBytesMax: 3_000_000 } });
  const identity = `X-Server-Version: 3.6.0\r\nX-Etcd-Cluster-ID: ${hexId(testClusterId)}\r\nX-Server-From: b2\r\n`;
  const post = async (announced: number, sent: Uint8Array): Promise<Socket> => {
    const socket = await open(member);
    socket.write(`POST /raft HTTP/1.1\r\nHost: a\r\n${identity}Content-Length: ${announced}\r\n\r\n`);
    socket.write(sent);
    return socket;
  };
  const answerTo = async (socket: Socket): Promise<string> => String((await once(socket, "data"))[0]).slice(9, 12);
  const large = await post(2_000_000, new Uint8Array(1_200_000));
  const larger = await post(2_000_000, new Uint8Array(1_900_000));
  expect(await answerTo(larger)).toBe("400");
  const vote = encodeMessage(messageWith({ type: MessageType.vote, to: member.host.memberId, term: 1 }));
  expect(await answerTo(await post(vote.length, vote))).toBe("204");
  expect(await answerTo(await post(4_000_000, new Uint8Array(3_100_000)))).toBe("400");
  expect(large.destroyed).toBe(false);
  expect(member.host.received).toHaveLength(1);
});

test("a posted message or snapshot that arrives too slowly is refused", async () => {
  const limits = { ...patient, slowBodyMs: 300, bodyBytesPerSecondMin: 1000 };
  const member = await scope.start(0xa1n, { limits });
  const identity = `X-Server-Version: 3.6.0\r\nX-Etcd-Cluster-ID: ${hexId(testClusterId)}\r\nX-Server-From: b2\r\n`;
  for (const path of ["/raft", "/raft/snapshot"]) {
    const socket = await open(member);
    socket.write(`POST ${path} HTTP/1.1\r\nHost: a\r\n${identity}Content-Length: 100000\r\n\r\n`);
    repeat(socket, "\0", 20);
    expect(String((await once(socket, "data"))[0])).toContain("HTTP/1.1 400 ");
    socket.destroy();
  }
});

test("a client that sends many requests without waiting for the responses is disconnected", async () => {
  const member = await scope.start(0xa1n, { limits: patient });
  let answered = 0;
  member.host.hashKv = async () => {
    answered += 1;
    await once(socket, "close");
    return { status: 200, body: "" };
  };
  const socket = await open(member);
  socket.resume().write("GET /members/hashkv HTTP/1.1\r\nHost: a\r\nContent-Length: 2\r\n\r\n{}".repeat(1000));
  await closed(socket);
  expect(answered).toBeLessThan(10);
  expect(await membersStatus(member)).toBe(200);
});

test("a posted message in chunks of one byte is refused before it needs much memory", async () => {
  const member = await scope.start(0xa1n, { limits: patient });
  const identity = `X-Server-Version: 3.6.0\r\nX-Etcd-Cluster-ID: ${hexId(testClusterId)}\r\nX-Server-From: b2\r\n`;
  const socket = await open(member);
  socket.resume().write(`POST /raft HTTP/1.1\r\nHost: a\r\n${identity}Transfer-Encoding: chunked\r\n\r\n`);
  // Node joins the chunks that arrive together.
  socket.setNoDelay();
  for (let sent = 0; sent < 100_000 && !socket.destroyed; sent++) {
    socket.write("1\r\nx\r\n");
    await new Promise(setImmediate);
  }
  await closed(socket);
  expect(member.host.received).toEqual([]);
});

test("if unread responses about leases need too much memory, the oldest one is aborted", async () => {
  const member = await scope.start(0xa1n, { limits: { ...patient, leaseAnswerBytesMax: 40_000_000 } });
  member.host.leases = () => Promise.resolve({ status: 200, body: new Uint8Array(16_000_000) });
  const ask = async (): Promise<Socket> => {
    const socket = await open(member);
    socket.write("POST /leases/internal HTTP/1.1\r\nHost: a\r\nContent-Length: 0\r\n\r\n");
    await once(socket, "readable");
    return socket;
  };
  const silent = [await ask(), await ask()];
  const isReset = closed(silent[0] as Socket);
  for (let i = 0; i < 3; i++) {
    const response = await fetch(`${member.url}/leases/internal`, { method: "POST" });
    expect((await response.arrayBuffer()).byteLength).toBe(16_000_000);
  }
  // Without reading, a client notices the end only when it writes.
  for (const socket of silent) repeat(socket, "\r\n", 50);
  await isReset;
  expect(silent[1]?.destroyed).toBe(false);
});
