import { readFileSync } from "node:fs";
import { createServer, request } from "node:http";
import type { AddressInfo } from "node:net";
import { emptyBytes, type MemberId, parseHexId } from "@quorate/base";
import { encodeMessage, type Message, MessageType, newEntry, newMessage } from "@quorate/raft";
import { afterAll, expect, test } from "vitest";
import { freePorts, Scope, ServerCluster, type ServerMember } from "../support/index.ts";
import { KvClient } from "./support/kv-client.ts";

const scope = new Scope();
afterAll(() => scope.close());

const mebibyte = 1024 * 1024;
const attacker = 0xbadn as MemberId;

/** Returns the largest resident memory that a process has had, in bytes. */
function peakBytes(pid: number): number {
  const [, kibibytes = ""] = /^VmHWM:\s+(\d+) kB$/m.exec(readFileSync(`/proc/${pid}/status`, "utf8")) ?? [];
  return Number(kibibytes) * 1024;
}

function ask(url: string, method: string, path: string, headers = {}, body: Uint8Array = emptyBytes): Promise<number> {
  return new Promise((resolve, reject) => {
    const sent = request(url + path, { method, headers, agent: false }, (response) => {
      response.resume();
      resolve(response.statusCode ?? 0);
    });
    sent.on("error", reject).end(body);
  });
}

/** Starts a server that answers 403 to everything. */
async function startRefusing(): Promise<{ url: string; asked: () => number }> {
  let asked = 0;
  const server = createServer((_request, response) => {
    asked += 1;
    response.writeHead(403).end();
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  server.unref();
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, asked: () => asked };
}

test("a member survives forged and expensive messages to its peer port and metrics port", async () => {
  const [port] = await freePorts(1);
  const metricsUrl = `http://127.0.0.1:${port}`;
  const flags = [`--listen-metrics-urls=${metricsUrl}`, "--enable-v2"];
  const cluster = await ServerCluster.start(scope, { program: "quorate", members: 1, flags });
  const member = cluster.members[0] as ServerMember;
  const client = new KvClient(member.clientUrl);
  await client.put("a", "1");

  const list = await fetch(`${member.peerUrl}/members`);
  const hexId = BigInt(/"id":(\d+)/.exec(await list.text())?.[1] ?? 0).toString(16);
  const id = parseHexId(hexId) as MemberId;
  const refusing = await startRefusing();
  const headers = {
    "X-Server-From": attacker.toString(16),
    "X-Server-Version": "3.6.0",
    "X-Etcd-Cluster-ID": list.headers.get("x-etcd-cluster-id"),
    "X-PeerURLs": refusing.url,
  };
  const post = (body: Uint8Array, path = "/raft"): Promise<number> => ask(member.peerUrl, "POST", path, headers, body);
  const from = (type: Message["type"], term: number): Message => newMessage(type, id, attacker, term);

  // Ten million empty entries.
  const before = peakBytes(member.process.pid);
  const emptyEntries = new Uint8Array(20 * mebibyte);
  for (let at = 0; at < emptyEntries.length; at += 2) emptyEntries[at] = 0x3a;
  for (let i = 0; i < 3; i++) expect(await post(emptyEntries)).toBe(400);
  expect(peakBytes(member.process.pid) - before).toBeLessThan(250 * mebibyte);

  const garbage = newEntry(0, 0, 0, Uint8Array.of(255, 255));
  expect(await post(encodeMessage({ ...from(MessageType.prop, 0), entries: [garbage] }))).toBe(500);
  const append = { ...from(MessageType.app, 9), entries: [newEntry(0, 9, 1, Uint8Array.of(255, 255))], commit: 1 };
  expect(await post(encodeMessage(append))).toBe(500);
  expect(await post(encodeMessage(from(MessageType.heartbeat, Number.MAX_SAFE_INTEGER)))).toBe(500);

  const confState = { voters: [id], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };
  const snapshot = { data: emptyBytes, metadata: { confState, index: 1000, term: 9 } };
  const message = encodeMessage({ ...from(MessageType.snap, 9), snapshot });
  expect(await post(message)).toBe(500);
  const upload = new Uint8Array(8 + message.length + 100_000);
  new DataView(upload.buffer).setBigUint64(0, BigInt(message.length));
  upload.set(message, 8);
  expect(await post(upload, "/raft/snapshot")).toBe(500);
  expect(await post(upload.subarray(0, 8 + message.length), "/raft/snapshot")).toBe(500);

  // The leader answers a heartbeat with an old term, so it gets the status 403 from the attacker.
  expect(await post(encodeMessage(from(MessageType.heartbeat, 1)))).toBe(204);
  await expect.poll(refusing.asked, { timeout: 20_000 }).toBeGreaterThan(0);

  expect(await ask(metricsUrl, "DELETE", `/livez/\\..\\..\\v2\\members\\${hexId}`)).toBe(404);

  await client.put("a", "2");
  client.close();
  await member.kill();
  member.start();
  await member.ready();
  const again = new KvClient(member.clientUrl);
  await again.put("a", "3");
  again.close();
}, 60_000);
