import { getEventListeners } from "node:events";
import {
  encodePutResponse,
  encodeRangeResponse,
  encodeSnapshotResponse,
  encodeTxnResponse,
  errorTable,
  KVMethods,
  KvError,
  newPutRequest,
  newRangeRequest,
  newRequestOp,
  type RequestOp,
  Status,
} from "@quorate/api";
import { expect, test, vi } from "vitest";
import { Client, prefixEnd } from "./client.ts";
import { parseEndpoint } from "./endpoint.ts";
import { ClientError, closedError, explanationIn, isTemporary, toCallError, withOutcome } from "./errors.ts";
import { isOutcomeUnknown } from "./outcome.ts";
import { firstOf, unlessAborted } from "./signals.ts";
import { failed, fakeConnect } from "./testing/index.ts";
import { hang, inNetwork, listenersOf } from "./testing/test-network.ts";
import { globalTime, sleep } from "./time.ts";
import { type Outcome, requireLeader } from "./transport.ts";

interface Call {
  readonly endpoint: string;
  readonly path: string;
}

/** Creates clients for endpoints with scripted responses. Time advances only while a client pauses. */
function fakeCluster(answer: (call: Call, count: number) => Outcome): { calls: Call[]; client: (n: number) => Client } {
  const calls: Call[] = [];
  let nowMs = 0;
  const connect = fakeConnect({
    unary: ({ endpoint, path }) => answer(calls[calls.push({ endpoint, path }) - 1] as Call, calls.length),
  });
  const client = (n: number): Client =>
    new Client({
      followMembers: false,
      endpoints: ["a:1", "b:1", "c:1"].slice(0, n),
      connect,
      timeoutMs: 5000,
      nowMs: () => nowMs,
      pause: async (ms) => {
        nowMs += ms;
      },
    });
  return { calls, client };
}

const fine = (message: Uint8Array): Outcome => ({ ok: true, message });

test("a read goes to the next endpoint if one is unavailable, and later reads stay there", async () => {
  const { calls, client } = fakeCluster((call) =>
    call.endpoint === "a:1" ? failed(Status.unavailable, "connection lost") : fine(encodeRangeResponse({ count: 3 })),
  );
  const c = client(3);
  expect((await c.range({ key: new Uint8Array([1]) })).count).toBe(3);
  expect((await c.range({ key: new Uint8Array([1]) })).count).toBe(3);
  expect(calls.map((call) => call.endpoint)).toEqual(["a:1", "b:1", "b:1"]);
});

test("a write is not repeated if a server may have received it", async () => {
  const { calls, client } = fakeCluster(() => failed(Status.unavailable, "connection lost"));
  await expect(client(3).put({})).rejects.toMatchObject({ name: "ClientError", status: Status.unavailable });
  expect(calls).toEqual([{ endpoint: "a:1", path: KVMethods.put }]);
});

test("a transaction with an unknown outcome is repeated only if it contains no writes", async () => {
  const requestRange = newRangeRequest();
  const requestPut = newPutRequest();
  const sentFor = async (...success: Partial<RequestOp>[]): Promise<number> => {
    const { calls, client } = fakeCluster((_call, count) =>
      count === 1 ? failed(Status.unavailable, "connection lost") : fine(encodeTxnResponse({})),
    );
    const ops = success.map((op) => ({ ...newRequestOp(), ...op }));
    await client(2)
      .txn({ success: ops })
      .catch(() => undefined);
    return calls.length;
  };
  expect(await sentFor({ requestRange })).toBe(2);
  expect(await sentFor({ requestRange }, { requestPut })).toBe(1);
  expect(await sentFor({ requestPut }, { requestRange })).toBe(1);
});

test("after a member without a quorum has refused a call, later ones go to the next endpoint", async () => {
  const { calls, client } = fakeCluster((call) =>
    call.endpoint === "a:1"
      ? failed(Status.unavailable, "etcdserver: request timed out")
      : fine(call.path === KVMethods.put ? encodePutResponse({}) : encodeRangeResponse({})),
  );
  const c = client(2);
  await expect(c.put({})).rejects.toMatchObject({ code: "timeout" });
  await c.put({});
  await client(2).range({});
  expect(calls.map(({ endpoint }) => endpoint)).toEqual(["a:1", "b:1", "a:1", "b:1"]);
});

const unavailableTexts = Object.values(errorTable).flatMap(([status, text]) =>
  status === Status.unavailable ? [text] : [],
);

test.each(unavailableTexts)("a read is repeated at its only endpoint after %j, and a write is not", async (text) => {
  const { calls, client } = fakeCluster((_call, count) =>
    count === 4 ? fine(encodeRangeResponse({ count: 3 })) : failed(Status.unavailable, text),
  );
  expect((await client(1).range({})).count).toBe(3);
  await expect(client(1).put({})).rejects.toThrow(text);
  expect(calls.length).toBe(5);
});

test("a read stays at a member that reports a new leader, also without a deadline", async () => {
  const { calls, client } = fakeCluster((_call, count) =>
    count <= 3 ? failed(Status.unavailable, "etcdserver: leader changed") : fine(encodeRangeResponse({})),
  );
  await client(2).range({}, { timeoutMs: Number.POSITIVE_INFINITY });
  expect(calls.map(({ endpoint }) => endpoint)).toEqual(["a:1", "a:1", "a:1", "a:1"]);
});

test('a read that finds no leader until its deadline fails with "no leader"', async () => {
  const { calls, client } = fakeCluster(({ endpoint }) =>
    endpoint === "a:1"
      ? failed(Status.unavailable, "etcdserver: no leader")
      : failed(Status.unavailable, "refused", true),
  );
  await expect(client(2).range({})).rejects.toMatchObject({ code: "noLeader" });
  expect(calls.length).toBeGreaterThan(10);
});

test("a read that requires a leader fails as soon as each endpoint has none", async () => {
  let calls = 0;
  const unary = (): Outcome => {
    calls += 1;
    return failed(Status.unavailable, "etcdserver: no leader");
  };
  const client = new Client({
    endpoints: ["a:1", "b:1"],
    followMembers: false,
    connect: fakeConnect({ unary }),
    metadata: [requireLeader],
  });
  await expect(client.range({})).rejects.toMatchObject({ code: "noLeader" });
  expect(calls).toBe(2);
});

test("a write goes to the next endpoint if no server can have received it", async () => {
  const { client, calls } = fakeCluster((call) =>
    call.endpoint === "a:1" ? failed(Status.unavailable, "connection refused", true) : fine(encodePutResponse({})),
  );
  await client(2).put({});
  expect(calls.length).toBe(2);
});

test("if no endpoint answers, a call fails at its deadline with etcd's text", async () => {
  const { client, calls } = fakeCluster(() => failed(Status.unavailable, "connection refused", true));
  await expect(client(2).put({})).rejects.toMatchObject({
    message: "context deadline exceeded",
    status: Status.deadlineExceeded,
    explanation: expect.stringMatching(/^last error, from [ab]:1: connection refused$/),
  });
  expect(calls.length).toBeGreaterThan(10);
});

test("calls remove their listeners from the caller's signal", async () => {
  const { client } = fakeCluster((_call, count) =>
    count % 2 === 0 ? failed(Status.unknown, "no") : fine(encodePutResponse({})),
  );
  const c = client(1);
  const { signal } = new AbortController();
  for (let i = 0; i < 4; i++) await c.put({}, { signal }).catch(() => undefined);
  expect(getEventListeners(signal, "abort")).toEqual([]);
});

test("many calls and watches can share a signal without a warning from Node", async () => {
  const warnings: Error[] = [];
  const warn = (warning: Error): void => void warnings.push(warning);
  process.on("warning", warn);
  const { signal } = new AbortController();
  const client = new Client({ followMembers: false, endpoints: ["a:1"], connect: fakeConnect({}), timeoutMs: 5000 });
  for (let i = 0; i < 20; i++) {
    client.watch({}, { signal });
    client.range({}, { signal }).catch(() => undefined);
  }
  await new Promise((resolve) => setImmediate(resolve));
  process.off("warning", warn);
  expect(warnings).toEqual([]);
  expect(getEventListeners(signal, "abort").length).toBe(40);
  await client.close();
});

test("an aborted call rejects, and the server sees the cancellation", async () => {
  const controller = new AbortController();
  const seen: string[] = [];
  const connect = fakeConnect({
    unary: (call) => {
      seen.push("asked");
      call.onCancel(() => seen.push("cancelled"));
      queueMicrotask(() => controller.abort());
    },
  });
  const client = new Client({ followMembers: false, endpoints: ["a:1", "b:1"], connect, timeoutMs: 5000 });
  await expect(client.put({}, { signal: controller.signal })).rejects.toMatchObject({ name: "AbortError" });
  await expect(client.put({}, { signal: controller.signal })).rejects.toMatchObject({ name: "AbortError" });
  expect(seen).toEqual(["asked", "cancelled"]);
});

test("after a call that exceeded its deadline, the next call goes to the next endpoint", async () => {
  const { client, calls } = fakeCluster((call) =>
    call.endpoint === "a:1" ? failed(Status.deadlineExceeded, "deadline") : fine(encodeRangeResponse({})),
  );
  const c = client(2);
  await expect(c.range({})).rejects.toMatchObject({ status: Status.deadlineExceeded });
  await c.range({});
  expect(calls.map((call) => call.endpoint)).toEqual(["a:1", "b:1"]);
});

test("a closed client refuses calls", async () => {
  const { client, calls } = fakeCluster(() => fine(encodePutResponse({})));
  const c = client(1);
  await c.close();
  await expect(c.put({})).rejects.toMatchObject({ message: "the client is closed", status: Status.canceled });
  expect(calls).toEqual([]);
});

test("a request above the size limit of servers is not sent", async () => {
  const { client, calls } = fakeCluster(() => fine(encodePutResponse({})));
  const value = new Uint8Array(2 * 1024 * 1024);
  await expect(client(1).put({ value })).rejects.toThrow(
    "trying to send message larger than max (2097157 vs. 2097152)",
  );
  expect(calls).toEqual([]);
});

test("etcd's error texts become typed errors, with any gRPC status", async () => {
  const { client } = fakeCluster(() =>
    failed(Status.unknown, "etcdserver: mvcc: required revision has been compacted"),
  );
  const error = await client(2)
    .range({})
    .catch((e: unknown) => e);
  expect(error).toBeInstanceOf(KvError);
  expect(error).toMatchObject({ code: "compacted" });
});

test("a read that a learner refuses goes to every other member once", async () => {
  const { client, calls } = fakeCluster(() => failed(9, "etcdserver: rpc not supported for learner"));
  await expect(client(3).range({})).rejects.toMatchObject({ code: "notSupportedForLearner" });
  expect(calls.map((call) => call.endpoint)).toEqual(["a:1", "b:1", "c:1"]);
});

test("the explanation of an error comes from the status details, and malformed details are ignored", () => {
  const text = (s: string): number[] => [...new TextEncoder().encode(s)];
  const field = (tag: number, bytes: number[]): number[] => [tag, bytes.length, ...bytes];
  const message = field(18, text("ask b"));
  const any = [...field(10, text("type.googleapis.com/google.rpc.LocalizedMessage")), ...field(18, message)];
  expect(explanationIn(new Uint8Array([8, 9, ...field(26, any)]))).toBe("ask b");
  expect(explanationIn(new Uint8Array([26, 200]))).toBeUndefined();
  expect(explanationIn(new Uint8Array([8, 9]))).toBeUndefined();
});

test.each([
  ["127.0.0.1:1", false, { host: "127.0.0.1", port: 1, tls: false, unix: false }],
  ["localhost", false, { host: "localhost", port: 2379 }],
  ["h:1", true, { tls: true }],
  ["http://h:1/", true, { tls: false, host: "h" }],
  ["https://[::1]:2", false, { tls: true, host: "::1", port: 2 }],
  [" HTTPS://h:65535 ", false, { text: "HTTPS://h:65535", tls: true, port: 65_535 }],
  ["unixs://a", false, { unix: true, host: "a", tls: true, port: 0 }],
  ["unix:/a/b", false, { unix: true, host: "/a/b", tls: false }],
])("the endpoint %s is parsed", (text, tls, expected) => {
  expect(parseEndpoint(text, tls)).toMatchObject(expected);
});

test.each(["", "http://", "h:65536", ":1", "h:1/path", "ftp://h:1", "::1", "a b:1"])(
  "the endpoint %j is refused",
  (text) => {
    expect(() => parseEndpoint(text)).toThrow("invalid endpoint");
  },
);

test("prefixEnd removes trailing 0xff bytes", () => {
  expect([...prefixEnd(new Uint8Array([1, 2]))]).toEqual([1, 3]);
  expect([...prefixEnd(new Uint8Array([1, 0xff, 0xff]))]).toEqual([2]);
  expect([...prefixEnd(new Uint8Array([0xff]))]).toEqual([0]);
  expect([...prefixEnd(new Uint8Array())]).toEqual([0]);
});

test("prefixEnd does not change the caller's Buffer", () => {
  const prefix = Buffer.from("a/");
  expect(Buffer.from(prefixEnd(prefix)).toString()).toBe("a0");
  expect(prefix.toString()).toBe("a/");
});

test("closing the client ends a snapshot that nobody reads any more", async () => {
  let isCancelled = false;
  const connect = fakeConnect({
    stream: (stream) => {
      stream.onCancel(() => {
        isCancelled = true;
      });
      stream.write(encodeSnapshotResponse({ blob: Buffer.from("part") }));
    },
  });
  const client = new Client({ followMembers: false, endpoints: ["a:1"], connect });
  const parts = client.snapshot();
  await parts.next();
  await client.close();
  expect(isCancelled).toBe(true);
  await expect(parts.next()).rejects.toThrow("the client is closed");
});

test("an endpoint has no TLS by default, and only one with a user gets advice about it", () => {
  expect(parseEndpoint("h").tls).toBe(false);
  expect(() => parseEndpoint("h:x")).toThrow(/https:\/\/host:port$/);
  expect(() => parseEndpoint("http://u:p@h:1")).toThrow(/give the user separately$/);
});

const withStatus = (status: number): ClientError => new ClientError(status, "text", "a:1");

test.each<[string, unknown, boolean, boolean]>([
  ["a timeout of the member", new KvError("timeoutDueToLeaderFail"), true, true],
  ["a change of the leader", new KvError("leaderChanged"), true, true],
  ["a member that has stopped", new KvError("stopped"), true, true],
  ["no leader", new KvError("noLeader"), true, false],
  ["a missing permission", new KvError("permissionDenied"), false, false],
  ["a full database", new KvError("noSpace"), false, true],
  ["a reset stream", toCallError(failed(Status.internal, "RST_STREAM"), "a:1"), true, true],
  ["a deadline", withStatus(Status.deadlineExceeded), true, true],
  ["a lost connection", withStatus(Status.unavailable), true, true],
  ["a lost connection before the write", withOutcome(withStatus(Status.unavailable), "not-applied"), true, false],
  ["an error with an unknown outcome", withOutcome(new Error("text"), "unknown"), false, true],
  ["a wrong argument", withStatus(Status.invalidArgument), false, false],
  ["a closed client", closedError(), false, false],
  ["another error with a status", Object.assign(new Error("text"), { status: Status.unavailable }), false, false],
  ["nothing", undefined, false, false],
])("isTemporary and isOutcomeUnknown judge %s", (_, error, temporary, unknown) => {
  expect([isTemporary(error), isOutcomeUnknown(error)]).toEqual([temporary, unknown]);
});

test("a deadline has one text for all servers, and is a ClientError like a cancellation", () => {
  const errors = [
    failed(Status.deadlineExceeded, "too late"),
    failed(Status.deadlineExceeded, "context deadline exceeded"),
    failed(Status.canceled, "context canceled"),
  ].map((failure) => toCallError(failure, "a:1"));
  expect(errors.map(String)).toEqual([
    "ClientError: context deadline exceeded",
    "ClientError: context deadline exceeded",
    "ClientError: context canceled",
  ]);
  expect(errors[0]?.details).toEqual({});
});

test(
  "only the timers of after keep the process alive, and none is longer than Node can wait",
  inNetwork(async (net) => {
    const fired: string[] = [];
    const timers = (["after", "later", "every"] as const).map((kind) => globalTime[kind](10, () => fired.push(kind)));
    expect([...net.time.timers].map(({ keepsProcess }) => keepsProcess)).toEqual([true, false, false]);
    await net.sleep(25);
    timers[2]?.cancel();
    expect(fired).toEqual(["after", "later", "every", "every"]);
    const start = vi.spyOn(net.time.clock, "startTimer");
    await sleep(globalTime, Number.POSITIVE_INFINITY, AbortSignal.abort());
    expect(start.mock.calls[0]?.[0]).toBe(2 ** 31 - 1);
  }),
);

test(
  "a joined signal has the reason of its first source, and waits leave no listener on a signal",
  inNetwork(async (net) => {
    const first = new AbortController();
    const second = new AbortController();
    const joined = Array.from({ length: 11 }, () => firstOf(first.signal, undefined, second.signal));
    second.abort("why");
    expect([joined[0]?.signal.reason, firstOf(second.signal).signal.reason]).toEqual(["why", "why"]);
    for (const { release } of joined) release();
    await sleep(globalTime, 10, first.signal);
    expect(await unlessAborted(Promise.resolve(7), first.signal)).toBe(7);
    await expect(unlessAborted(hang(), second.signal)).rejects.toMatchObject({ name: "AbortError", cause: "why" });
    expect([listenersOf(first.signal), net.nowMs]).toEqual([0, 10]);
  }),
);
