import {
  decodePutRequest,
  encodeKeyValue,
  encodeLeaseKeepAliveRequest,
  encodeLeaseKeepAliveResponse,
  encodePutResponse,
  encodeSnapshotResponse,
  encodeStatusDetails,
  KVMethods,
  LeaseMethods,
  MaintenanceMethods,
  Status,
} from "@quorate/api";
import { concatBytes, newScheduler, type Steps, type StreamCall, type UnaryCall } from "@quorate/base";
import { VirtualClock } from "@quorate/base/testing";
import { GrpcServer } from "@quorate/grpc";
import { describe, expect, test } from "vitest";
import type { HttpCall } from "../http/http-call.ts";
import { type Body, type HeaderValues, type HttpStream, type HttpStreamListener, joined } from "../http/http-stream.ts";
import { jsonFailure } from "./errors.ts";
import { Gateway, gatewayPath } from "./gateway.ts";

/** The connection of one request, and what its client sees. */
class Connection implements HttpStream {
  /** A start or a complete response begins with its status. */
  readonly sent: string[] = [];
  headers: HeaderValues = {};
  unreadBytes = 0;
  reads = true;
  isPaused = false;
  isKeptOpen = false;
  listener = undefined as unknown as HttpStreamListener;

  listen(listener: HttpStreamListener): void {
    this.listener = listener;
  }
  pause(): void {
    this.isPaused = true;
  }
  resume(): void {
    this.isPaused = false;
  }
  keepOpen(): void {
    this.isKeptOpen = true;
  }
  respond(status: number, headers: HeaderValues, body: Body): void {
    this.headers = headers;
    this.sent.push(`${status} ${joined(body).toString()}`);
  }
  start(status: number, headers: HeaderValues): void {
    this.headers = headers;
    this.sent.push(`${status}`);
  }
  write(body: Body): boolean {
    this.sent.push(joined(body).toString());
    return this.reads;
  }
  end(): void {
    this.sent.push("end");
  }
  destroy(): void {
    this.sent.push("destroyed");
  }
}

type Handled = UnaryCall & StreamCall;
type RequestHead = Partial<HttpCall> & { readonly headers?: Record<string, string> };

function setUp(limits: ConstructorParameters<typeof GrpcServer>[0] = {}) {
  const clock = new VirtualClock();
  const state = { namesUsers: false, turns: 0 };
  // Each part of a long job takes a turn of its own.
  const lane = {
    continue: (run: () => void) => clock.nextTurn(run),
    run: async <T>(steps: Steps<T>): Promise<T> => {
      for (;;) {
        await new Promise<void>((resolve) => clock.nextTurn(resolve));
        state.turns += 1;
        const next = steps.next();
        if (next.done === true) return next.value;
      }
    },
  };
  const observed: unknown[][] = [];
  const note = (...facts: unknown[]): void => void observed.push(facts);
  const scheduler = { ...newScheduler(clock), clients: lane as never };
  const grpc = new GrpcServer({ clock, scheduler, observer: { callStarted: note, callEnded: note }, ...limits });
  const gateway = new Gateway(grpc, () => state.namesUsers);
  /** The calls that have reached their handler, and what the handlers were told. */
  const calls = [] as Handled[];
  const events = [] as unknown[];
  const handler = (call: StreamCall): void => {
    calls.push(call as Handled);
    call.onCancel((reason) => events.push(reason));
    call.onMessage((message) => events.push(message));
    call.onHalfClose(() => events.push("half close"));
    call.onDrain(() => events.push("drain"));
  };
  for (const path of [KVMethods.put, LeaseMethods.leaseRevoke, "/unknown.Service/Method"]) gateway.unary(path, handler);
  for (const path of [LeaseMethods.leaseKeepAlive, MaintenanceMethods.snapshot]) gateway.stream(path, handler);
  const open = async (path: string, body?: string, { headers = {}, ...head }: RequestHead = {}) => {
    const http = new Connection();
    const call: Partial<HttpCall> = {
      method: "POST",
      peer: { address: "10.0.0.9" },
      header: (name) => headers[name],
      answer: (status, text, given) => http.respond(status, given, String(text)),
      stream: () => http,
      ...head,
    };
    await gateway.handle(call as HttpCall, path);
    const send = (text: string): void => http.listener.onData(Buffer.from(text));
    if (body !== undefined) send(body);
    return { http, send, call: calls.at(-1) as Handled };
  };
  return { clock, state, grpc, gateway, observed, calls, events, open };
}

const put = "kv/put";
const keepAlive = "lease/keepalive";
const failed = (status: number, code: number, message: string): string =>
  `${status} ${JSON.stringify({ error: message, code, message })}`;
const renewal = (id: number): Uint8Array => encodeLeaseKeepAliveRequest({ id: BigInt(id) });
const renewed = (ttl: number): Uint8Array => encodeLeaseKeepAliveResponse({ ttl });
const result = (ttl: number): string => `{"result":{"TTL":"${ttl}"}}\n`;
/** A response of this size. The unknown field 15 fills it. */
const padded = (ttl: number, bytes: number): Uint8Array => {
  const length = bytes - 6;
  const head = Uint8Array.of(0x7a, (length & 0x7f) | 0x80, ((length >> 7) & 0x7f) | 0x80, length >> 14);
  return concatBytes([renewed(ttl), head, new Uint8Array(length)]);
};
const okHeaders = { "Content-Type": "application/json", "Grpc-Metadata-Content-Type": "application/grpc" };

describe("routes", () => {
  test("the gateway serves the URLs below /v3/ and /v3beta/, without their query", () => {
    const urls = ["/v3/kv/put", "/v3beta/watch?a=/b", "/v3/", "/v3", "/v2/keys", "/x/v3/kv/put"];
    expect(urls.map(gatewayPath)).toEqual(["kv/put", "watch", "", undefined, undefined, undefined]);
  });

  test("a method answers at each of its paths, also the second time", async () => {
    const { open, calls } = setUp();
    for (const path of ["lease/revoke", "kv/lease/revoke", put, put]) await open(path, "{}");
    expect(calls.map(({ path }) => path)).toEqual([
      LeaseMethods.leaseRevoke,
      LeaseMethods.leaseRevoke,
      KVMethods.put,
      KVMethods.put,
    ]);
  });

  const webSocket = () => Promise.resolve(undefined);
  test.each<[string, string, RequestHead, string[]]>([
    ["an unknown path", "kv/none", {}, [failed(404, 5, "Not Found")]],
    ["a GET", put, { method: "GET", webSocket }, [failed(501, 12, "Method Not Allowed")]],
    [
      "an upgrade over HTTP/2",
      put,
      { method: "GET", headers: { upgrade: "websocket" } },
      [failed(501, 12, "Method Not Allowed")],
    ],
    ["a malformed time limit", put, { headers: { "grpc-timeout": "5" } }, [failed(400, 3, "invalid grpc-timeout: 5")]],
    [
      "a failed handshake of a WebSocket",
      keepAlive,
      { method: "GET", headers: { upgrade: "websocket" }, webSocket },
      [],
    ],
  ])("%s starts no call", async (_what, path, head, sent) => {
    const { open, observed } = setUp();
    expect([(await open(path, undefined, head)).http.sent, observed]).toEqual([sent, []]);
  });

  test("a client certificate names no user, and is refused if it would name one over gRPC", async () => {
    const { open, state, calls } = setUp();
    const from = (commonName?: string) => open(put, undefined, { peer: { address: "10.0.0.9", commonName } });
    (await from("root")).send("{}");
    expect(calls.map(({ peer }) => peer)).toEqual([{ address: "10.0.0.9", shownName: "root" }]);
    state.namesUsers = true;
    expect((await from("root")).http.sent).toEqual([expect.stringMatching(/^400 CommonName of client/)]);
    for (const name of ["", undefined]) expect((await from(name)).http.sent).toEqual([]);
  });

  test("a handler gets the header Authorization and the headers Grpc-Metadata-* as metadata", async () => {
    const { open } = setUp();
    const read = async (headers: Record<string, string>) => {
      const { metadata } = (await open(put, "{}", { headers })).call;
      return [...["authorization", "hasleader", "token"].map((name) => metadata.get(name)), metadata.pairs()];
    };
    expect(
      await read({
        authorization: "a",
        "grpc-metadata-authorization": "b",
        "grpc-metadata-hasleader": "true",
        token: "c",
      }),
    ).toEqual(["a", "true", undefined, []]);
    expect(await read({ "grpc-metadata-authorization": "b" })).toEqual(["b", undefined, undefined, []]);
    expect(await read({ cookie: "token=c", "sec-websocket-protocol": "Bearer, d" })).toEqual([
      undefined,
      undefined,
      undefined,
      [],
    ]);
  });

  test.each([
    [{ authorization: "a", "sec-websocket-protocol": "Bearer, b" }, "a"],
    [{ "sec-websocket-protocol": "Bearer, b", cookie: "token=c" }, "b"],
    [{ "sec-websocket-protocol": "chat", cookie: "mytoken=x; token=c; y=z" }, "c"],
    [{}, undefined],
  ])("a WebSocket with the headers %j has the token %s", async (more, token) => {
    const { open } = setUp({ receiveMessageBytesMax: 101 });
    const socket = new Connection();
    const limits = [] as number[];
    const accept = (bytesMax: number) => Promise.resolve(limits.push(bytesMax) > 0 ? socket : undefined);
    const { call } = await open(keepAlive, undefined, {
      method: "GET",
      headers: { upgrade: "WebSocket", ...more },
      webSocket: accept,
    });
    call.write(renewed(1));
    expect([call.metadata.get("authorization"), limits, socket.sent]).toEqual([token, [152], ["200", result(1)]]);
  });
});

describe("unary calls", () => {
  test("a call reaches its handler when its first object is complete, and gets one response", async () => {
    const { open, calls, clock, observed, grpc, events } = setUp();
    await clock.advance(100);
    const { http, send } = await open(put, '{"key":');
    expect([calls, http.isKeptOpen, http.isPaused, grpc.incoming.bytes]).toEqual([[], false, false, 7]);
    send('"YQ=="} {"key":"Yg=="} junk');
    send("more junk");
    http.listener.onEnd();
    const [call] = calls as [Handled];
    expect([calls.length, [...decodePutRequest(call.ownMessage()).key], call.deadlineMs]).toEqual([
      1,
      [0x61],
      undefined,
    ]);
    expect([http.isKeptOpen, grpc.incoming.bytes, grpc.requests.bytes]).toEqual([true, 0, 3]);
    await clock.advance(25);
    call.respond(encodePutResponse({ header: { revision: 2 } }));
    call.respond(encodePutResponse({}));
    call.fail(Status.internal, "late");
    http.listener.onClose();
    expect([http.sent, http.headers]).toEqual([['200 {"header":{"revision":"2"}}'], okHeaders]);
    expect(observed).toEqual([
      [KVMethods.put, false],
      [KVMethods.put, false, Status.ok, 25],
    ]);
    expect([grpc.requests.bytes, call.message.length, call.cancelled, events.includes("connection")]).toEqual([
      0,
      0,
      false,
      false,
    ]);
  });

  test("an empty body is an empty request", async () => {
    const { open, calls } = setUp();
    (await open(put)).http.listener.onEnd();
    expect(calls.map(({ message }) => message.length)).toEqual([0]);
  });

  test.each([
    ['{"key":5}', failed(400, 3, "invalid value for field key: it must be a text in base64")],
    ['{"key"', failed(400, 3, "unexpected EOF: the JSON object is incomplete")],
    [
      `{"key":"${btoa("k".repeat(39))}"}`,
      failed(429, 8, "grpc: received message larger than max (more than 60 bytes of JSON)"),
    ],
  ])("the body %s is refused before the handler runs", async (body, response) => {
    const { open, calls, grpc } = setUp({ receiveMessageBytesMax: 40 });
    const { http } = await open(put, body);
    http.listener.onEnd();
    expect([http.sent, calls, grpc.incoming.bytes]).toEqual([[response], [], 0]);
  });

  test("a message can have the size that gRPC allows, and no byte more", async () => {
    const { open, calls } = setUp({ receiveMessageBytesMax: 101 });
    const withKey = (bytes: number) => open(put, `{"key":"${btoa("k".repeat(bytes))}"}`);
    expect((await withKey(99)).http.sent).toEqual([]);
    expect((await withKey(100)).http.sent).toEqual([
      failed(429, 8, "grpc: received message larger than max (102 vs. 101)"),
    ]);
    expect(calls).toHaveLength(1);
  });

  test("a request is refused while others use the memory for requests, and passes when they free it", async () => {
    const { open, calls, grpc } = setUp({ requestBytesMax: 5 });
    const first = await open(put, '{"key":"YQ=="}');
    expect((await open(put, '{"key":"YQ=="}')).http.sent).toEqual([
      expect.stringMatching(/^429 .*too many large requests/),
    ]);
    first.call.forgetMessage();
    await open(put, '{"key":"YQ=="}');
    first.call.respond(new Uint8Array());
    expect([calls.length, grpc.requests.bytes]).toEqual([2, 3]);
  });

  test("the oldest incomplete request is refused when incomplete requests need too much memory", async () => {
    const { open, grpc, calls } = setUp({ incomingBytesMax: 10 });
    const first = await open(put, '{"key":');
    const second = await open(put, '{"key"');
    expect([first.http.sent, second.http.sent]).toEqual([[expect.stringMatching(/^429 .*incomplete requests/)], []]);
    first.send('"YQ=="}');
    second.http.listener.onClose();
    expect([calls, grpc.incoming.bytes]).toEqual([[], 0]);
  });

  test.each([
    ["50m", 50],
    ["0m", 0],
  ])("a call with the time limit %s fails at its deadline", async (timeout, ms) => {
    const { open, clock, events } = setUp();
    await clock.advance(100);
    const { http, call } = await open(put, "{}", { headers: { "grpc-timeout": timeout } });
    expect([call.deadlineMs, call.cancelled]).toEqual([100 + ms, false]);
    await clock.advance(ms);
    call.onCancel((reason) => events.push(`late listener: ${reason}`));
    expect([http.sent, call.cancelled]).toEqual([[failed(504, 4, "context deadline exceeded")], true]);
    expect(events.slice(-2)).toEqual(["deadline", "late listener: deadline"]);
  });

  test("a call that is answered before its deadline leaves no timer", async () => {
    const { open, clock } = setUp();
    (await open(put, "{}", { headers: { "grpc-timeout": "1S" } })).call.respond(new Uint8Array());
    await expect(clock.runUntil(() => clock.nowMs() > 0, "a timer fires")).rejects.toThrow("did not happen");
  });

  test("a handler learns that its client is gone, and sends nothing", async () => {
    const { open, events, observed } = setUp();
    const { http, call } = await open(put, "{}");
    http.listener.onClose();
    call.respond(new Uint8Array());
    expect([events.at(-1), call.cancelled, http.sent, observed[1]?.[2]]).toEqual([
      "connection",
      true,
      [],
      Status.canceled,
    ]);
  });

  test("an error of a handler is not reported as a fault of the request", async () => {
    const { open, gateway } = setUp();
    gateway.unary(KVMethods.range, () => {
      throw new RangeError("a bug");
    });
    await expect(open("kv/range", "{}")).rejects.toThrow("a bug");
  });

  test("a long response in several pieces is converted in several turns", async () => {
    const { open, clock, state, gateway } = setUp();
    const { http, call } = await open(put, "{}");
    const value = Buffer.alloc(1024 * 1024, "v");
    const message = encodePutResponse({ prevKv: encodeKeyValue({ value }) });
    call.respond([message.subarray(0, 5), message.subarray(5, 9), message.subarray(9)]);
    expect([http.sent, gateway.unreadBytes]).toEqual([[], message.length]);
    await clock.settle();
    expect(http.sent.join() === `200 {"prev_kv":{"value":"${value.toString("base64")}"}}`).toBe(true);
    expect([state.turns, gateway.unreadBytes]).toEqual([3, 0]);
  });
});

describe("errors", () => {
  test("each gRPC status has the HTTP status of etcd's gateway", () => {
    const codes = [
      Status.canceled,
      Status.unknown,
      Status.alreadyExists,
      Status.permissionDenied,
      Status.failedPrecondition,
      Status.unavailable,
      Status.unauthenticated,
      17,
    ];
    expect(codes.map((code) => jsonFailure(code, "", false).status)).toEqual([499, 500, 409, 403, 400, 503, 401, 500]);
    expect(JSON.parse(jsonFailure(Status.canceled, "", true).body).error.http_status).toBe("");
  });

  test("a refusal has its explanation and a demand for a login in headers, as short ASCII", async () => {
    const { open } = setUp();
    const headersOf = async (...failure: Parameters<Handled["fail"]>) => {
      const { http, call } = await open(put, "{}");
      call.fail(...failure);
      return http.headers;
    };
    const json = { "Content-Type": "application/json" };
    const statusDetails = encodeStatusDetails(Status.unavailable, "no", { explanation: "Wait\nfor é." });
    expect(await headersOf(Status.unavailable, "no", {})).toStrictEqual(json);
    expect(await headersOf(Status.unavailable, "no", { statusDetails })).toStrictEqual({
      ...json,
      "X-Quorate-Explanation": "Wait for  .",
    });
    expect(await headersOf(Status.unauthenticated, "x".repeat(4001))).toStrictEqual({
      ...json,
      "WWW-Authenticate": "x".repeat(4000),
    });
  });
});

describe("streams", () => {
  const streamError =
    '{"error":{"grpc_code":14,"http_code":503,"code":14,"message":"no leader","http_status":"Service Unavailable"}}\n';

  test("a stream takes each request, sends each response in a line, and ends once", async () => {
    const { open, events, observed, grpc, calls } = setUp();
    const { http, call, send } = await open(keepAlive);
    send('{"ID":1}\n{"ID":');
    send("2}");
    expect([events, grpc.requests.bytes, calls.length]).toEqual([[renewal(1), renewal(2)], 0, 1]);
    http.listener.onEnd();
    expect(events.slice(2)).toEqual(["half close"]);
    expect([call.write(renewed(1)), call.write([renewed(2).subarray(0, 1), renewed(2).subarray(1)])]).toEqual([
      true,
      true,
    ]);
    call.end();
    call.end();
    expect(call.write(renewed(3))).toBe(true);
    expect([http.sent, http.headers]).toEqual([["200", result(1), result(2), "end"], okHeaders]);
    expect(observed).toEqual([
      [LeaseMethods.leaseKeepAlive, true],
      [LeaseMethods.leaseKeepAlive, true, Status.ok, 0],
    ]);
  });

  test("a stream without requests and responses ends with status 200", async () => {
    const { open, events } = setUp();
    const { http, call } = await open(keepAlive);
    http.listener.onEnd();
    call.end();
    expect([events, http.sent]).toEqual([["half close"], ["200", "end"]]);
  });

  test("a stream of only the server takes one request, and is not half closed after its end", async () => {
    const { open, events } = setUp();
    await open("maintenance/snapshot", "{}{}");
    expect(events.splice(0)).toEqual([new Uint8Array(), "half close"]);
    const { call, send } = await open("maintenance/snapshot");
    call.onMessage(() => call.end());
    send("{}");
    expect(events).toEqual([]);
  });

  test("the failure of a stream is its HTTP status before the first response, and its last line afterwards", async () => {
    const { open } = setUp();
    const early = await open(keepAlive);
    const late = await open(keepAlive);
    late.call.write(renewed(1));
    for (const { call } of [early, late]) call.fail(Status.unavailable, "no leader");
    expect([early.http.sent, late.http.sent]).toEqual([[`503 ${streamError}`], ["200", result(1), streamError, "end"]]);
  });

  test("a malformed request cancels its stream, and later requests are dropped", async () => {
    const { open, events } = setUp();
    const { http, send } = await open(keepAlive, '{"ID":1}{"ID":[]}{"ID":3}');
    send('{"ID":4}');
    expect([events, http.sent]).toEqual([[renewal(1), "cancelled"], [expect.stringMatching(/^400 .*field ID/)]]);
  });

  test("a stream delivers 64 requests in a turn, and reads no more input until it has delivered all", async () => {
    const { open, events, clock } = setUp();
    const { http, send } = await open(keepAlive, "{}".repeat(130));
    send("{}");
    expect([events.length, http.isPaused]).toEqual([64, true]);
    await clock.settle();
    expect([events.length, http.isPaused]).toEqual([131, false]);
    send("{}");
    expect(events).toHaveLength(132);
  });

  test("a handler that pauses gets no request until it resumes, and its end drops the rest of the body", async () => {
    const { open, events, grpc } = setUp();
    const { http, call, send } = await open(keepAlive);
    call.onMessage((message) => {
      events.push(message);
      call.pause();
    });
    send('{"ID":1}{"ID":2}{"ID":3}');
    expect([events, http.isPaused]).toEqual([[renewal(1)], true]);
    call.resume();
    expect([events, http.isPaused]).toEqual([[renewal(1), renewal(2)], true]);
    call.end();
    expect([http.isPaused, grpc.incoming.bytes]).toEqual([false, 0]);
    send("{}");
    expect([events.length, http.isPaused]).toEqual([2, false]);
  });

  test("a handler that resumes while it takes a request gets the next one only afterwards", async () => {
    const { open, events } = setUp();
    const { call, send } = await open(keepAlive);
    call.onMessage((message) => {
      call.resume();
      events.push(message);
    });
    send('{"ID":1}{"ID":2}');
    expect(events).toEqual([renewal(1), renewal(2)]);
  });

  test("a handler waits while its client does not read, each time", async () => {
    const { open, events } = setUp();
    const { http, call } = await open(keepAlive);
    for (const round of [1, 2]) {
      http.reads = false;
      expect(call.write(renewed(round))).toBe(false);
      http.listener.onDrained();
      expect(events).toHaveLength(round);
    }
  });

  test("a response above 32 KiB is sent later, and short responses and the end keep their order", async () => {
    const { open, events, clock, gateway } = setUp();
    const { http, call } = await open(keepAlive);
    expect([call.write(padded(1, 32_768)), call.write(padded(2, 32_769)), call.write(renewed(3))]).toEqual([
      true,
      false,
      false,
    ]);
    http.listener.onDrained();
    expect([http.sent, events, gateway.unreadBytes]).toEqual([["200", result(1)], [], 32_771]);
    await clock.settle();
    expect([events, gateway.unreadBytes, call.write(renewed(4))]).toEqual([["drain"], 0, true]);
    call.write(padded(5, 40_000));
    call.end();
    await clock.settle();
    expect(http.sent).toEqual(["200", ...[1, 2, 3, 4, 5].map(result), "end"]);
  });

  test("a long response of a stream is one line, although it is converted in parts", async () => {
    const { open, clock } = setUp();
    const { http, call } = await open("maintenance/snapshot", "{}");
    const blob = Buffer.alloc(40_000, "b");
    call.write(encodeSnapshotResponse({ blob, version: "3" }));
    await clock.settle();
    expect(http.sent.join("|") === `200|{"result":{"blob":"${blob.toString("base64")}","version":"3"}}\n`).toBe(true);
  });

  test("after a long response, a handler goes on only when the conversion is over and its client has read", async () => {
    const { open, events, clock } = setUp();
    const { http, call } = await open(keepAlive);
    http.reads = false;
    call.write(padded(1, 40_000));
    await clock.settle();
    expect(events).toEqual([]);
    http.listener.onDrained();
    expect(events).toEqual(["drain"]);
  });

  test("reserved responses hold other reads back, and displace each other only after five seconds", async () => {
    const { open, clock, gateway } = setUp({ answerBytesMax: 70_000 });
    const both = [await open(put, "{}"), await open(put, "{}")];
    const destroyed = () => both.map(({ http }) => http.sent.includes("destroyed"));
    for (const { http, call } of both) {
      http.unreadBytes = 40_000;
      call.respond(encodePutResponse({}), true);
    }
    let isResumed = false;
    const next = both[0].call.answers.open(() => (isResumed = true));
    expect(next.grow(0)).toBe(false);
    await clock.advance(4900);
    expect([destroyed(), isResumed]).toEqual([[false, false], false]);
    await clock.advance(200);
    expect([destroyed(), isResumed, gateway.unreadBytes]).toEqual([[true, false], true, 40_000]);
  });

  test("unread responses count from 32 KiB on, and the oldest one loses its connection above the limit", async () => {
    const { open, gateway } = setUp({ answerBytesMax: 70_000 });
    const first = await open(keepAlive);
    const second = await open(keepAlive);
    const countAfter = ({ http, call }: typeof first, unreadBytes: number): number => {
      http.unreadBytes = unreadBytes;
      call.write(renewed(1));
      return gateway.unreadBytes;
    };
    expect([countAfter(first, 32_768), countAfter(first, 32_769), countAfter(second, 40_000)]).toEqual([
      0, 32_769, 40_000,
    ]);
    expect([first.http.sent.at(-1), second.http.sent.at(-1)]).toEqual(["destroyed", result(1)]);
    second.http.unreadBytes = 0;
    second.http.listener.onDrained();
    expect(gateway.unreadBytes).toBe(0);
  });

  test.each([0, 1])(
    "a client that leaves during a conversion gets nothing, and its responses do not count (%i)",
    async (turns) => {
      const { open, gateway, clock, state } = setUp();
      const { http, call } = await open(keepAlive);
      call.write(padded(1, 2_000_000));
      call.write(padded(2, 40_000));
      call.end();
      await Promise.resolve();
      await clock.settle(() => state.turns === turns);
      http.listener.onClose();
      expect(gateway.unreadBytes).toBe(0);
      await clock.settle();
      expect([http.sent, gateway.unreadBytes, state.turns]).toEqual([[], 0, turns + 1]);
    },
  );

  test("a long response that cannot be converted closes the connection", async () => {
    const { open, clock } = setUp();
    const { http, call } = await open(keepAlive);
    call.write(padded(1, 40_000).subarray(0, 39_000));
    await clock.settle();
    expect(http.sent).toEqual(["destroyed"]);
  });
});
