/** Messages to the peer port of the only member of a cluster, as expensive as the limits permit. */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { encodePutRequest } from "@quorate/api";
import { hexId, type MemberId } from "@quorate/base";
import { encodeMessage, MessageType, newEntry, newMessage } from "@quorate/raft";
import { encodeRaftRequest, RequestKind } from "@quorate/state";
import { pause, type ServerMember } from "../support/index.ts";
import { nestedPuts } from "./largest-requests.ts";
import { withClient } from "./member-calls.ts";

/** A message can have 65,536 entries. */
const entriesMax = 65_000;
const sender = 0xbadn as MemberId;
const origin = { origin: 0, serial: 0, username: "", authRevision: 0 };

interface RaftState {
  readonly id: MemberId;
  readonly term: number;
  readonly index: number;
}

async function post(
  { clientUrl, peerUrl }: ServerMember,
  make: (state: RaftState) => Uint8Array,
  path = "/raft",
): Promise<string> {
  const { header, raftTerm, raftIndex } = await withClient(clientUrl, (client) => client.status());
  const response = await fetch(peerUrl + path, {
    method: "POST",
    headers: {
      "X-Server-From": hexId(sender),
      "X-Server-Version": "3.6.0",
      "X-Etcd-Cluster-ID": hexId(header?.clusterId ?? 0n),
      "X-PeerURLs": "http://127.0.0.1:1",
    },
    body: make({ id: (header?.memberId ?? 0n) as MemberId, term: raftTerm, index: raftIndex }),
  });
  return response.status === 204 ? "ok" : `${response.status} ${(await response.text()).trim()}`;
}

function propose(member: ServerMember, kind: number, body: Uint8Array): Promise<string> {
  const entry = newEntry(0, 0, 0, encodeRaftRequest(kind, body, origin));
  return post(member, ({ id }) => encodeMessage({ ...newMessage(MessageType.prop, id, sender, 0), entries: [entry] }));
}

/** Returns the eight bytes that precede a message in a stream or an upload. */
function lengthOf(message: Uint8Array): Buffer {
  const length = Buffer.alloc(8);
  length.writeUInt32BE(message.length, 4);
  return length;
}

/** Uploads a snapshot with a message of 60 MB. The member refuses it, because no database follows. */
function uploadLongMessage(member: ServerMember): Promise<string> {
  const make = ({ id, term, index }: RaftState): Uint8Array => {
    const confState = { voters: [id], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };
    const snapshot = { data: Buffer.alloc(60_000_000, "["), metadata: { confState, index: index + 100, term } };
    const message = encodeMessage({ ...newMessage(MessageType.snap, id, sender, term), snapshot });
    return Buffer.concat([lengthOf(message), message]);
  };
  return post(member, make, "/raft/snapshot");
}

/**
 * Appends as many small entries as permitted, as a new leader would do. The member follows this leader, and is elected
 * again later.
 */
function postLargestAppend(member: ServerMember): Promise<string> {
  const put = encodePutRequest({ key: Buffer.from("k"), value: Buffer.from("v") });
  const data = encodeRaftRequest(RequestKind.put, put, origin);
  return post(member, ({ id, term, index }) => {
    const entries = Array.from({ length: entriesMax }, (_, i) => newEntry(0, term + 1, index + 1 + i, data));
    return encodeMessage({ ...newMessage(MessageType.app, id, sender, term + 1), index, logTerm: term, entries });
  });
}

/** Adds a learner that proposes an entry of 500 MB on its stream. The member reads the whole frame, and then refuses it. */
async function streamLargestFrame({ clientUrl }: ServerMember): Promise<string> {
  const learner = createServer().listen(0, "127.0.0.1");
  await once(learner, "listening");
  const url = `http://127.0.0.1:${(learner.address() as AddressInfo).port}`;
  const sent = new Promise<void>((resolve) => {
    learner.on("request", (request, response) => {
      const to = /^\/raft\/stream\/message\/(\w+)$/.exec(request.url ?? "")?.[1];
      if (to === undefined) return void response.writeHead(404).end();
      const [id, from] = [to, request.headers["x-raft-to"]].map((hex) => BigInt(`0x${String(hex)}`) as MemberId);
      const entries = [newEntry(0, 0, 0, Buffer.alloc(500_000_000))];
      const message = encodeMessage({ ...newMessage(MessageType.prop, id ?? sender, from ?? sender, 0), entries });
      response.writeHead(200, { "X-Server-Version": "3.6.0" }).write(lengthOf(message));
      response.write(message, () => resolve());
    });
  });
  return withClient(clientUrl, async (client) => {
    const { member } = await client.memberAdd([url], true);
    const outcome = await Promise.race([sent.then(() => "ok"), once(AbortSignal.timeout(60_000), "abort")]);
    await pause(500);
    await client.memberRemove(member?.id ?? sender);
    learner.close().closeAllConnections();
    return typeof outcome === "string" ? outcome : "the member has not read the frame";
  });
}

/** The messages by their names. The last one deposes the member. */
export const peerMessages: Readonly<Record<string, (member: ServerMember) => Promise<string>>> = {
  "peer port: a million operations": (member) =>
    propose(member, RequestKind.txn, Buffer.alloc(2_000_000, Buffer.of(0x12, 0))),
  "peer port: 27³ nested puts": (member) => propose(member, RequestKind.txn, nestedPuts()),
  "peer port: 64 KB of checkpoints of leases": (member) =>
    propose(member, RequestKind.leaseCheckpoint, Buffer.alloc(64_000, Buffer.of(0x0a, 0))),
  "peer port: put of 10 MB": (member) =>
    propose(member, RequestKind.put, encodePutRequest({ key: Buffer.from("k"), value: Buffer.alloc(10_000_000) })),
  "peer port: snapshot with a message of 60 MB": uploadLongMessage,
  "peer stream: frame of 500 MB": streamLargestFrame,
  "peer port: 65,000 entries": postLargestAppend,
};
