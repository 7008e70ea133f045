import { once } from "node:events";
import { Agent, type IncomingHttpHeaders, type IncomingMessage, request } from "node:http";
import { connect } from "node:net";
import { emptyBytes, hexId, toMemberId, utf8Encode } from "@quorate/base";
import { encodeMessage, entriesPerPart, type Message, MessageType, newEntry } from "@quorate/raft";
import { afterAll, afterEach, beforeAll, describe, expect, test } from "vitest";
import { startTransportMember, type TransportMember } from "../testing/cluster.ts";
import { testClusterId } from "../testing/fake-host.ts";
import { messageWith } from "../testing/messages.ts";

const self = 0xa1n;
const known = toMemberId(0xb2n);
const removed = toMemberId(0xdeadn);

let member: TransportMember;

beforeAll(async () => {
  member = await startTransportMember(self, { limits: { readTimeoutMs: 200, redialMs: 60_000 } });
  member.transport.addPeer(known, ["http://127.0.0.1:1"]);
  member.host.removed.add(removed);
});

afterEach(() => {
  member.host.received.length = 0;
  member.host.onStep = () => undefined;
});

afterAll(() => member.transport.close());

interface Reply {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
}

type Headers = Record<string, string>;
type SentHeaders = Record<string, string | string[]>;

function ask(method: string, path: string, headers: SentHeaders = {}, body: Uint8Array | string = ""): Promise<Reply> {
  return new Promise((resolve, reject) => {
    const sent = request(`${member.url}${path}`, { method, headers, agent: false }, (response) => {
      const reply = (text: string): void =>
        resolve({ status: response.statusCode ?? 0, headers: response.headers, body: text });
      let text = "";
      response.on("data", (chunk: Buffer) => {
        text += chunk.toString();
      });
      response.on("end", () => reply(text));
      // The response has no end. Its head is enough.
      if (response.statusCode === 200 && path.startsWith("/raft/stream/")) {
        reply("");
        sent.destroy();
      }
    });
    sent.on("error", reject);
    sent.end(body);
  });
}

const identity: Headers = {
  "X-Server-From": "b2",
  "X-Server-Version": "3.4.23",
  "X-Min-Cluster-Version": "3.0.0",
  "X-Etcd-Cluster-ID": hexId(testClusterId),
  "X-PeerURLs": "http://127.0.0.1:2",
};
const streamIdentity: Headers = { ...identity, "X-Raft-To": "a1" };
const without = (headers: Headers, ...names: string[]): Headers =>
  Object.fromEntries(Object.entries(headers).filter(([name]) => !names.includes(name)));

describe("compatibility of members", () => {
  test.each([
    ["no version", without(identity, "X-Server-Version"), "incompatible version"],
    ["a version before 3.0", { ...identity, "X-Server-Version": "2.3.8" }, "incompatible version"],
    ["an invalid version", { ...identity, "X-Server-Version": "bad" }, "incompatible version"],
    ["a newer minimum cluster version", { ...identity, "X-Min-Cluster-Version": "3.7.0" }, "incompatible version"],
    ["no cluster", without(identity, "X-Etcd-Cluster-ID"), "cluster ID mismatch"],
    ["another cluster", { ...identity, "X-Etcd-Cluster-ID": "1" }, "cluster ID mismatch"],
    [
      "a cluster ID with a leading zero",
      { ...identity, "X-Etcd-Cluster-ID": `0${hexId(testClusterId)}` },
      "cluster ID mismatch",
    ],
  ])("a request with %s gets status 412 on all three paths", async (_what, headers, text) => {
    for (const [method, path] of [
      ["POST", "/raft"],
      ["POST", "/raft/snapshot"],
      ["GET", "/raft/stream/message/b2"],
    ] as const) {
      const reply = await ask(method, path, { ...headers, "X-Raft-To": "a1" });
      expect([reply.status, reply.body]).toEqual([412, `${text}\n`]);
      expect(reply.headers["x-etcd-cluster-id"]).toBe(hexId(testClusterId));
      expect(reply.headers["content-type"]).toBe("text/plain; charset=utf-8");
    }
  });

  test("the first value of a repeated header counts", async () => {
    const cluster = hexId(testClusterId);
    const statusOf = async (ids: string[]): Promise<number> =>
      (await ask("GET", "/raft/stream/message/b2", { ...streamIdentity, "X-Etcd-Cluster-ID": ids })).status;
    expect([await statusOf([cluster, "1"]), await statusOf(["1", cluster])]).toEqual([200, 412]);
  });

  test("a request without a minimum cluster version is accepted, and so is a version with pre-release and build", async () => {
    const headers = { ...without(streamIdentity, "X-Min-Cluster-Version"), "X-Server-Version": "3.7.0-rc.1+git" };
    expect((await ask("GET", "/raft/stream/message/b2", headers)).status).toBe(200);
  });
});

describe("requests for streams", () => {
  test.each([
    ["another method", "POST", "/raft/stream/message/b2", streamIdentity, 405, "Method Not Allowed"],
    ["an unknown kind", "GET", "/raft/stream/other/b2", streamIdentity, 404, "invalid path"],
    ["no kind", "GET", "/raft/stream/", streamIdentity, 404, "invalid path"],
    ["an invalid sender", "GET", "/raft/stream/msgapp/xyz", streamIdentity, 404, "invalid from"],
    [
      "a removed sender with leading zeros",
      "GET",
      `/raft/stream/msgapp/${"0".repeat(20)}dead`,
      streamIdentity,
      410,
      "removed member",
    ],
    [
      "an escaped ID of a removed sender",
      "GET",
      "/raft/stream/msgapp%2fde%61d?x",
      streamIdentity,
      410,
      "removed member",
    ],
    ["an id of 65 bits", "GET", "/raft/stream/msgapp/1000000000000dead0", streamIdentity, 404, "invalid from"],
    ["a removed sender", "GET", "/raft/stream/msgapp/dead", streamIdentity, 410, "removed member"],
    [
      "an unknown sender",
      "GET",
      "/raft/stream/msgapp/c3",
      without(streamIdentity, "X-PeerURLs"),
      404,
      "error sender not found",
    ],
    [
      "another target",
      "GET",
      "/raft/stream/msgapp/b2",
      { ...streamIdentity, "X-Raft-To": "b2" },
      412,
      "to field mismatch",
    ],
    [
      "a padded target",
      "GET",
      "/raft/stream/msgapp/b2",
      { ...streamIdentity, "X-Raft-To": "0a1" },
      412,
      "to field mismatch",
    ],
  ])("a request for a stream with %s is refused", async (_what, method, path, headers, status, text) => {
    const reply = await ask(method, path, headers);
    expect([reply.status, reply.body]).toEqual([status, `${text}\n`]);
    expect(reply.headers["allow"]).toBe(status === 405 ? "GET" : undefined);
    expect(reply.headers["x-server-version"]).toBe(status === 405 ? undefined : "3.6.0");
  });

  test("the stream of a known peer starts at once with the server version and a heartbeat", async () => {
    const text = await new Promise<string>((resolve, reject) => {
      const socket = connect(Number(new URL(member.url).port), "127.0.0.1");
      const lines = Object.entries(streamIdentity).map(([name, value]) => `${name}: ${value}\r\n`);
      socket.write(`GET /raft/stream/msgapp/b2 HTTP/1.1\r\nHost: x\r\n${lines.join("")}\r\n`);
      let received = "";
      socket.on("data", (chunk) => {
        received += chunk.toString("latin1");
        if (!received.endsWith("\0\r\n")) return;
        socket.destroy();
        resolve(received);
      });
      socket.on("error", reject);
      socket.setTimeout(2_000, () => reject(new Error(`received only ${JSON.stringify(received)}`)));
    });
    expect(text).toMatch(/^HTTP\/1\.1 200 OK\r\n/);
    expect(text).toMatch(/\r\nX-Server-Version: 3\.6\.0\r\n/i);
    expect(text).toMatch(/\r\nTransfer-Encoding: chunked\r\n/i);
    expect(text).toMatch(/\r\n\r\n00000001\r\n\0\r\n$/);
  });
});

describe("posted messages", () => {
  const message = messageWith({ type: MessageType.vote, from: known, to: toMemberId(self), term: 4 });

  test("a posted message reaches Raft, and gets status 204", async () => {
    const reply = await ask("POST", "/raft", identity, encodeMessage(message));
    expect([reply.status, reply.body]).toEqual([204, ""]);
    expect(member.host.received).toEqual([message]);
  });

  test("a posted append with very many entries reaches Raft in parts", async () => {
    const entries = Array.from({ length: 2 * entriesPerPart + 1 }, (_, i) => newEntry(0, 4, i + 1, emptyBytes));
    const append = { ...message, type: MessageType.app, entries };
    expect((await ask("POST", "/raft", identity, encodeMessage(append))).status).toBe(204);
    const parts = member.host.received;
    expect(parts.map(({ index, logTerm }) => [index, logTerm])).toEqual([
      [0, 0],
      [entriesPerPart, 4],
      [2 * entriesPerPart, 4],
    ]);
    expect(parts.flatMap((part) => part.entries.map(({ index }) => index))).toEqual(entries.map(({ index }) => index));
  });

  test("a posted message with much data reaches Raft in small parts, because its entries are decoded", async () => {
    const entries = Array.from({ length: 100 }, (_, i) => newEntry(0, 4, i + 1, new Uint8Array(10_000)));
    await ask("POST", "/raft", identity, encodeMessage({ ...message, type: MessageType.app, entries }));
    expect(Math.max(...member.host.received.map((part) => part.entries.length))).toBeLessThan(10);
  });

  test.each([
    ["garbage", utf8Encode("garbage"), 400, "error unmarshalling raft message"],
    [
      "a message from a removed member",
      encodeMessage({ ...message, from: removed }),
      500,
      "error processing raft message",
    ],
    ["a message for another member", encodeMessage({ ...message, to: known }), 500, "error processing raft message"],
  ])("a post with %s is refused", async (_what, body, status, text) => {
    const reply = await ask("POST", "/raft", identity, body);
    expect([reply.status, reply.body]).toEqual([status, `${text}\n`]);
    expect(member.host.received).toEqual([]);
  });

  test("a posted message gets status 500 if Raft refuses it", async () => {
    member.host.onStep = () => Promise.reject(new Error("stopped"));
    expect((await ask("POST", "/raft", identity, encodeMessage(message))).status).toBe(500);
  });

  test("a posted message that does not arrive in time gets status 400", async () => {
    const reply = await new Promise<string>((resolve) => {
      const socket = connect(Number(new URL(member.url).port), "127.0.0.1");
      const lines = Object.entries(identity).map(([name, value]) => `${name}: ${value}\r\n`);
      socket.write(`POST /raft HTTP/1.1\r\nHost: x\r\nContent-Length: 10\r\n${lines.join("")}\r\nabc`);
      socket.on("data", (chunk) => {
        socket.destroy();
        resolve(chunk.toString("latin1"));
      });
    });
    expect(reply).toMatch(/^HTTP\/1\.1 400 .*error reading raft message\n$/s);
  });

  test("messages are accepted only with POST", async () => {
    const reply = await ask("GET", "/raft", identity);
    expect([reply.status, reply.body, reply.headers["allow"]]).toEqual([405, "Method Not Allowed\n", "POST"]);
  });
});

describe("uploaded snapshots", () => {
  const confState = { voters: [], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };
  const snapshot = { data: utf8Encode("{}"), metadata: { confState, index: 1, term: 1 } };
  const head = (message: Uint8Array): Uint8Array => {
    const bytes = new Uint8Array(8 + message.length);
    new DataView(bytes.buffer).setBigUint64(0, BigInt(message.length));
    bytes.set(message, 8);
    return bytes;
  };

  test.each([
    [
      "no snapshot",
      head(encodeMessage(messageWith({ type: MessageType.app, to: toMemberId(self) }))),
      400,
      "wrong raft message type",
    ],
    ["no message", head(utf8Encode("garbage")), 400, /^failed to decode raft message \(.+\)$/],
    ["a length cut short", utf8Encode("short"), 400, "failed to decode raft message (unexpected EOF)"],
    ["an empty body", emptyBytes, 400, "failed to decode raft message (EOF)"],
    ["only a length", head(new Uint8Array(2)).subarray(0, 8), 400, "failed to decode raft message (EOF)"],
    [
      "a message cut short",
      head(new Uint8Array(2)).subarray(0, 9),
      400,
      "failed to decode raft message (unexpected EOF)",
    ],
    ["an empty message", new Uint8Array(8), 400, "wrong raft message type"],
    [
      "a length of 64 bits",
      new Uint8Array(8).fill(0xff),
      400,
      "failed to decode raft message (rafthttp: error limit exceeded)",
    ],
    [
      "a length over the limit",
      new Uint8Array([0, 0, 0, 0, 4, 0, 0, 1, 0, 0]),
      400,
      "failed to decode raft message (rafthttp: error limit exceeded)",
    ],
    [
      "a removed sender and another receiver",
      head(encodeMessage(messageWith({ type: MessageType.snap, from: removed, to: known, snapshot }))),
      500,
      "failed to process raft message (cannot process message from removed member)",
    ],
  ])("a snapshot upload with %s is refused", async (_what, body, status, text) => {
    const reply = await ask("POST", "/raft/snapshot", identity, body);
    expect(reply.status).toBe(status);
    expect(reply.body.replace(/\n$/, "")).toEqual(typeof text === "string" ? text : expect.stringMatching(text));
  });

  test("while a member checks three snapshots of one address, it refuses more from there", async () => {
    const checks: (() => void)[] = [];
    member.host.onStep = () => new Promise((resolve) => checks.push(resolve));
    const body = head(
      encodeMessage(messageWith({ type: MessageType.snap, from: known, to: toMemberId(self), snapshot })),
    );
    const upload = (): Promise<Reply> => ask("POST", "/raft/snapshot", identity, body);
    const begun: Promise<Reply>[] = [];
    for (let i = 0; i < 3; i++) {
      begun.push(upload());
      await member.host.until(() => checks.length === begun.length);
    }
    const refused = await upload();
    expect([refused.status, refused.body]).toEqual([500, "too many snapshots are being checked\n"]);
    for (const end of checks) end();
    expect((await Promise.all(begun)).map(({ status }) => status)).toEqual([204, 204, 204]);
    member.host.onStep = () => undefined;
    expect((await upload()).status).toBe(204);
  });
});

describe("other requests on the peer listener", () => {
  test.each(["/", "/health", "/metrics", "/members/", "/raft/other", "/leases", "/leases/internal"])(
    "the peer listener has no path %s",
    async (path) => {
      const reply = await ask("GET", path);
      expect([reply.status, reply.body]).toEqual([404, "404 page not found\n"]);
      expect(reply.headers["x-content-type-options"]).toBe("nosniff");
    },
  );

  test.each([
    ["garbage\r\n\r\n", "400 Bad Request"],
    ["GET / HTTP/1.1\r\nBad Header: x\r\n\r\n", "400 Bad Request"],
    [`GET / HTTP/1.1\r\nBig: ${"x".repeat(20_000)}\r\n\r\n`, "431 Request Header Fields Too Large"],
  ])("the peer listener refuses the malformed request %.30j", async (bytes, status) => {
    const socket = connect(Number(new URL(member.url).port), "127.0.0.1");
    let text = "";
    socket.on("data", (chunk) => {
      text += chunk.toString();
    });
    socket.write(bytes);
    await new Promise<void>((resolve) => socket.once("close", () => resolve()));
    const headers = "Content-Type: text/plain; charset=utf-8\r\nConnection: close\r\n\r\n";
    expect(text).toBe(`HTTP/1.1 ${status}\r\n${headers}${status}`);
  });

  test("the path of streams without a stream redirects and keeps the query", async () => {
    const got = await ask("GET", "/raft/stream?a&b");
    expect([got.status, got.headers["location"]]).toEqual([301, "/raft/stream/?a&b"]);
    expect(got.body).toBe('<a href="/raft/stream/?a&amp;b">Moved Permanently</a>.\n\n');
    const posted = await ask("POST", "/raft/stream");
    expect([posted.status, posted.headers["content-type"], posted.body]).toEqual([301, undefined, ""]);
  });

  test("paths are compared after decoding", async () => {
    expect((await ask("GET", "/m%65mbers?x=%zz")).status).toBe(200);
    expect((await ask("GET", "/members%2Fhashkv")).status).toBe(404);
    expect((await ask("GET", "/raft/stream%2Fmessage/b2")).status).toBe(404);
    const broken = await ask("GET", "/m%6mbers");
    expect([broken.status, broken.body, broken.headers.connection]).toEqual([400, "400 Bad Request", "close"]);
  });

  test("requests for leases are accepted with POST only, up to 64 KiB", async () => {
    const asked: string[] = [];
    member.host.leases = (path, body) => {
      asked.push(`${path} ${body.length}`);
      return Promise.resolve({ status: 200, body: utf8Encode("yes") });
    };
    const got = await ask("GET", "/leases/internal");
    expect([got.status, got.headers["allow"]]).toEqual([405, undefined]);
    const posted = await ask("POST", "/leases/internal", {}, new Uint8Array(65_536));
    expect([posted.status, posted.body, posted.headers["content-type"]]).toEqual([200, "yes", "application/protobuf"]);
    const long = await ask("POST", "/leases", {}, new Uint8Array(65_537));
    expect([long.status, long.body]).toEqual([413, "request body too large\n"]);
    await ask("POST", "/leases/batch", {}, new Uint8Array(16));
    expect(asked).toEqual(["/leases/internal 65536", "/leases/batch 16"]);
    delete member.host.leases;
  });

  test("the path for probes returns the time", async () => {
    const askedMs = Date.now();
    const reply = await ask("GET", "/raft/probing");
    expect(reply.status).toBe(200);
    expect(reply.headers["x-etcd-cluster-id"]).toBeUndefined();
    const { OK, Now } = JSON.parse(reply.body) as { OK: boolean; Now: string };
    expect(OK).toBe(true);
    expect(Date.parse(Now)).toBeGreaterThanOrEqual(askedMs);
    expect(Date.parse(Now)).toBeLessThanOrEqual(Date.now());
  });

  test("versions and members are returned in etcd's format", async () => {
    const version = await ask("GET", "/version");
    expect(version.body).toBe('{"etcdserver":"3.6.0","etcdcluster":"3.6.0","storage":"3.6.0"}');
    expect(version.headers["content-type"]).toBe("application/json");
    const members = await ask("GET", "/members");
    expect(members.body).toBe(`[{"id":161,"peerURLs":["${member.url}"],"name":"n1"}]\n`);
    expect(members.headers["x-etcd-cluster-id"]).toBe(hexId(testClusterId));
    expect((await ask("POST", "/members")).status).toBe(405);
  });

  test("the ID of a member to promote is decimal", async () => {
    const reply = await ask("POST", "/members/promote/zz");
    expect([reply.status, reply.body]).toEqual([404, "member zz not found in cluster\n"]);
    expect((await ask("POST", "/members/promote/18446744073709551616")).status).toBe(404);
    expect((await ask("POST", `/members/promote/${"0".repeat(20)}1`)).status).toBe(200);
    const done = await ask("POST", "/members/promote/18446744073709551615");
    expect([done.status, done.body, done.headers["content-type"]]).toEqual([200, "[]", "application/json"]);
  });

  test("a request for the hash of the keys returns it with the cluster ID", async () => {
    const answer = await askHash('{"Revision":7}');
    expect([answer.status, answer.body, answer.headers["x-etcd-cluster-id"]]).toEqual([
      200,
      '{"hash":7}',
      hexId(testClusterId),
    ]);
    for (const body of ["", '{"revision":"1"}']) {
      const refused = await askHash(body);
      expect([refused.status, refused.body]).toEqual([400, "error unmarshalling request\n"]);
      expect(refused.headers["x-etcd-cluster-id"]).toBeUndefined();
    }
  });

  test("a request for the hash of the keys with more than a kilobyte is refused, because its JSON could take long", async () => {
    expect((await askHash(`{"revision":3${" ".repeat(900)}}`)).status).toBe(200);
    const long = await askHash(`{${'"a":{},'.repeat(200)}"revision":3}`);
    expect([long.status, long.body]).toEqual([400, "error reading body\n"]);
  });

  test("a request for the hash of the keys must name this cluster or none", async () => {
    expect((await askHash("{}", { "X-Etcd-Cluster-ID": "" })).status).toBe(200);
    expect((await askHash("{}", { "X-Etcd-Cluster-ID": hexId(testClusterId) })).status).toBe(200);
    const foreign = await askHash("{}", { "X-Etcd-Cluster-ID": "1" });
    expect([foreign.status, foreign.body]).toEqual([412, "cluster ID mismatch\n"]);
    expect(foreign.headers["x-etcd-cluster-id"]).toBeUndefined();
  });
});

function askHash(body: string, headers: Headers = {}): Promise<Reply> {
  return ask("GET", "/members/hashkv", { "Content-Length": String(body.length), ...headers }, body);
}

describe("forged messages", () => {
  const post = async (fields: Partial<Message>): Promise<number> => {
    const message = messageWith({ from: toMemberId(0xbadn), to: member.host.memberId, ...fields });
    return (await ask("POST", "/raft", identity, encodeMessage(message))).status;
  };
  const heartbeat = (term: number): Promise<number> => post({ type: MessageType.heartbeat, term });
  afterEach(() => {
    member.host.term = 0;
  });

  test("a posted message cannot raise the term so far that elections become impossible", async () => {
    const last = Number.MAX_SAFE_INTEGER;
    // A member that joins a cluster has no term yet.
    const first = [await heartbeat(2 ** 52), await heartbeat(1 + 2 ** 20), await heartbeat(2 ** 20)];
    expect(first).toEqual([500, 500, 204]);
    member.host.term = 7;
    const statuses = [await heartbeat(last), await heartbeat(8 + 2 ** 20), await heartbeat(7 + 2 ** 20)];
    expect(statuses).toEqual([500, 500, 204]);
    expect([await heartbeat(1), await heartbeat(0)]).toEqual([204, 204]);
    expect(member.host.received.map(({ term }) => term)).toEqual([2 ** 20, 7 + 2 ** 20, 1, 0]);
  });

  test.each([
    ["higher terms", MessageType.heartbeat],
    ["requests to start an election", MessageType.timeoutNow],
  ])("posted messages cannot fill the log with %s", async (_what, type) => {
    const other = await startTransportMember(self);
    other.host.onStep = ({ term }) => void (other.host.term = term);
    const agent = new Agent({ keepAlive: true, maxSockets: 1 });
    const statuses: number[] = [];
    for (let i = 1; i <= 1200; i++) {
      const term = type === MessageType.timeoutNow ? 1 : i;
      const message = messageWith({ type, from: known, to: other.host.memberId, term });
      const sent = request(`${other.url}/raft`, { method: "POST", headers: identity, agent }).end(
        encodeMessage(message),
      );
      const [response] = (await once(sent, "response")) as [IncomingMessage];
      statuses.push(response.resume().statusCode ?? 0);
      await once(response, "end");
    }
    agent.destroy();
    await other.transport.close();
    expect(statuses.slice(0, 1000)).toEqual(new Array(1000).fill(204));
    expect(statuses.filter((status) => status === 500).length).toBeGreaterThan(50);
  });

  test("an append or snapshot with a later term than its leader is refused", async () => {
    const entries = [newEntry(0, 3, 1, emptyBytes), newEntry(0, Number.MAX_SAFE_INTEGER, 2, emptyBytes)];
    expect(await post({ type: MessageType.app, term: 3, entries })).toBe(500);
    expect(await post({ type: MessageType.app, term: 3, entries: entries.slice(0, 1) })).toBe(204);
    const confState = { voters: [known], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };
    const snapshot = { data: emptyBytes, metadata: { confState, index: 5, term: 4 } };
    expect(await post({ type: MessageType.snap, term: 3, snapshot })).toBe(500);
  });

  test("an error that quotes a posted message is shortened in the log", async () => {
    member.host.onStep = () => {
      throw new Error(`no such version: ${"9".repeat(100_000)}`);
    };
    expect(await heartbeat(1)).toBe(500);
    const errors = member.logger.lines.map(({ fields }) => String(fields?.["error"]));
    expect(errors).toContainEqual(expect.stringMatching(/^no such version: 9{200,300}$/));
    expect(Math.max(...errors.map(({ length }) => length))).toBeLessThan(1000);
  });
});
