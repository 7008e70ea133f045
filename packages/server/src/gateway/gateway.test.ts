import {
  decodePutRequest,
  encodeKeyValue,
  encodePutResponse,
  encodeStatusDetails,
  KVMethods,
  LeaseMethods,
  Status,
} from "@quorate/api";
import { poolWith } from "@quorate/base/testing";
import { describe, expect, test } from "vitest";
import {
  ScriptedConnection,
  type Handled,
  type ScriptedRequest,
  setUpGateway,
  putPath,
  keepAlivePath,
  failedResponse,
  renewed,
  resultLine,
  okHeaders,
} from "../testing/gateway-rig.ts";
import { gatewayPath } from "./gateway.ts";
import { jsonFailure } from "./json-errors.ts";

describe("routes", () => {
  test("the gateway serves the URLs below /v3/ and /v3beta/, without their query", () => {
    const urls = ["/v3/kv/put", "/v3beta/watch?a=/b", "/v3/", "/v3", "/v2/keys", "/x/v3/kv/put"];
    expect(urls.map(gatewayPath)).toEqual(["kv/put", "watch", "", undefined, undefined, undefined]);
  });

  test("a method answers at each of its paths, also the second time", async () => {
    const { open, calls } = setUpGateway();
    for (const path of ["lease/revoke", "kv/lease/revoke", putPath, putPath]) await open(path, "{}");
    expect(calls.map(({ path }) => path)).toEqual([
      LeaseMethods.leaseRevoke,
      LeaseMethods.leaseRevoke,
      KVMethods.put,
      KVMethods.put,
    ]);
  });

  const webSocket = () => Promise.resolve(undefined);
  test.each<[string, string, ScriptedRequest, string[]]>([
    ["an unknown path", "kv/none", {}, [failedResponse(404, 5, "Not Found")]],
    ["a GET", putPath, { method: "GET", webSocket }, [failedResponse(501, 12, "Method Not Allowed")]],
    [
      "an upgrade over HTTP/2",
      putPath,
      { method: "GET", headers: { upgrade: "websocket" } },
      [failedResponse(501, 12, "Method Not Allowed")],
    ],
    [
      "a malformed time limit",
      putPath,
      { headers: { "grpc-timeout": "5" } },
      [failedResponse(400, 3, "invalid grpc-timeout: 5")],
    ],
    [
      "a failed handshake of a WebSocket",
      keepAlivePath,
      { method: "GET", headers: { upgrade: "websocket" }, webSocket },
      [],
    ],
  ])("%s starts no call", async (_what, path, head, sent) => {
    const { open, observed } = setUpGateway();
    expect([(await open(path, undefined, head)).http.sent, observed]).toEqual([sent, []]);
  });

  test("without a cluster key, a certificate names no user, and is refused if it would name one over gRPC", async () => {
    const { open, state, calls } = setUpGateway();
    const from = (commonName?: string) => open(putPath, undefined, { peer: { address: "10.0.0.9", commonName } });
    (await from("root")).send("{}");
    expect(calls.map(({ peer }) => peer)).toEqual([{ address: "10.0.0.9", shownName: "root" }]);
    state.commonNameRule = "refused";
    expect((await from("root")).http.sent).toEqual([expect.stringMatching(/^400 CommonName of client/)]);
    for (const name of ["", undefined]) expect((await from(name)).http.sent).toEqual([]);
  });

  test.for(["origin", "sec-fetch-site"])(
    "with a cluster key, a call has its certificate and the header %s",
    async (name) => {
      const { open, state } = setUpGateway();
      state.commonNameRule = "user";
      const { call } = await open(putPath, "{}", {
        headers: { [name]: "" },
        peer: { address: "10.0.0.9", commonName: "app" },
      });
      expect([call.peer.commonName, call.metadata.get(name)]).toEqual(["app", ""]);
    },
  );

  test("a handler gets the header Authorization and the headers Grpc-Metadata-* as metadata", async () => {
    const { open } = setUpGateway();
    const read = async (headers: Record<string, string>) => {
      const { metadata } = (await open(putPath, "{}", { headers })).call;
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
    const { open } = setUpGateway({ receiveMessageBytesMax: 101 });
    const socket = new ScriptedConnection();
    const limits = [] as number[];
    const accept = (bytesMax: number) => Promise.resolve(limits.push(bytesMax) > 0 ? socket : undefined);
    const { call } = await open(keepAlivePath, undefined, {
      method: "GET",
      headers: { upgrade: "WebSocket", ...more },
      webSocket: accept,
    });
    call.write(renewed(1));
    expect([call.metadata.get("authorization"), limits, socket.sent]).toEqual([token, [152], ["200", resultLine(1)]]);
  });
});

describe("unary calls", () => {
  test("a call reaches its handler when its first object is complete, and gets one response", async () => {
    const { open, calls, clock, observed, grpc, events } = setUpGateway();
    await clock.advance(100);
    const { http, send } = await open(putPath, '{"key":');
    expect([calls, http.isPaused, grpc.incoming.bytes]).toEqual([[], false, 7]);
    send('"YQ=="} {"key":"Yg=="} junk');
    send("more junk");
    http.listener.onEnd();
    const [call] = calls as [Handled];
    expect([calls.length, [...decodePutRequest(call.ownMessage()).key], call.deadlineMs]).toEqual([
      1,
      [0x61],
      undefined,
    ]);
    expect([grpc.incoming.bytes, grpc.requests.bytes]).toEqual([0, 3]);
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
    const { open, calls } = setUpGateway();
    (await open(putPath)).http.listener.onEnd();
    expect(calls.map(({ message }) => message.length)).toEqual([0]);
  });

  test.each([
    ['{"key":5}', failedResponse(400, 3, "invalid value for field key: it must be a text in base64")],
    ['{"key"', failedResponse(400, 3, "unexpected EOF: the JSON object is incomplete")],
    [
      `{"key":"${btoa("k".repeat(39))}"}`,
      failedResponse(429, 8, "grpc: received message larger than max (more than 60 bytes of JSON)"),
    ],
  ])("the body %s is refused before the handler runs", async (body, response) => {
    const { open, calls, grpc } = setUpGateway({ receiveMessageBytesMax: 40 });
    const { http } = await open(putPath, body);
    http.listener.onEnd();
    expect([http.sent, calls, grpc.incoming.bytes]).toEqual([[response], [], 0]);
  });

  test("a message can have the size that gRPC allows, and no byte more", async () => {
    const { open, calls } = setUpGateway({ receiveMessageBytesMax: 101 });
    const withKey = (bytes: number) => open(putPath, `{"key":"${btoa("k".repeat(bytes))}"}`);
    expect((await withKey(99)).http.sent).toEqual([]);
    expect((await withKey(100)).http.sent).toEqual([
      failedResponse(429, 8, "grpc: received message larger than max (102 vs. 101)"),
    ]);
    expect(calls).toHaveLength(1);
  });

  test("a request is refused while others use the memory for requests, and passes when they free it", async () => {
    const { open, calls, grpc } = setUpGateway({ memory: poolWith({ requests: 5 }) });
    const first = await open(putPath, '{"key":"YQ=="}');
    expect((await open(putPath, '{"key":"YQ=="}')).http.sent).toEqual([
      expect.stringMatching(/^429 .*too many large requests/),
    ]);
    first.call.forgetMessage();
    await open(putPath, '{"key":"YQ=="}');
    first.call.respond(new Uint8Array());
    expect([calls.length, grpc.requests.bytes]).toEqual([2, 3]);
  });

  test("a cancelled call counts as open until its handler has ended", async () => {
    const { open, grpc } = setUpGateway();
    const { http, call } = await open(putPath, "{}");
    call.onCancel(undefined);
    http.listener.onClose();
    expect(grpc.settings.memory.openCalls.bytes).toBeGreaterThan(0);
    call.respond(new Uint8Array());
    expect(grpc.settings.memory.openCalls.bytes).toBe(0);
  });

  test("the oldest incomplete request is refused when incomplete requests need too much memory", async () => {
    const { open, grpc, calls } = setUpGateway({ memory: poolWith({ incompleteRequests: 10 }) });
    const first = await open(putPath, '{"key":');
    const second = await open(putPath, '{"key"');
    expect([first.http.sent, second.http.sent]).toEqual([[expect.stringMatching(/^429 .*incomplete requests/)], []]);
    first.send('"YQ=="}');
    second.http.listener.onClose();
    expect([calls, grpc.incoming.bytes]).toEqual([[], 0]);
  });

  test.each([
    ["50m", 50],
    ["0m", 0],
  ])("a call with the time limit %s fails at its deadline", async (timeout, ms) => {
    const { open, clock, events } = setUpGateway();
    await clock.advance(100);
    const { http, call } = await open(putPath, "{}", { headers: { "grpc-timeout": timeout } });
    expect([call.deadlineMs, call.cancelled]).toEqual([100 + ms, false]);
    await clock.advance(ms);
    call.onCancel((reason) => events.push(`late listener: ${reason}`));
    expect([http.sent, call.cancelled]).toEqual([[failedResponse(504, 4, "context deadline exceeded")], true]);
    expect(events.slice(-2)).toEqual(["deadline", "late listener: deadline"]);
  });

  test("a call that is answered before its deadline leaves no timer", async () => {
    const { open, clock } = setUpGateway();
    (await open(putPath, "{}", { headers: { "grpc-timeout": "1S" } })).call.respond(new Uint8Array());
    await expect(clock.runUntil(() => clock.nowMs() > 0, "a timer fires")).rejects.toThrow("did not happen");
  });

  test("a handler learns that its client is gone, and sends nothing", async () => {
    const { open, events, observed } = setUpGateway();
    const { http, call } = await open(putPath, "{}");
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
    const { open, gateway } = setUpGateway();
    gateway.unary(KVMethods.range, () => {
      throw new RangeError("a bug");
    });
    await expect(open("kv/range", "{}")).rejects.toThrow("a bug");
  });

  test("a long response in several parts is converted in several turns", async () => {
    const { open, clock, state, grpc } = setUpGateway();
    const { http, call } = await open(putPath, "{}");
    const value = Buffer.alloc(1024 * 1024, "v");
    const message = encodePutResponse({ prevKv: encodeKeyValue({ value }) });
    call.respond([message.subarray(0, 5), message.subarray(5, 9), message.subarray(9)]);
    expect([http.sent, grpc.answers.unreadBytes]).toEqual([[], 3 * message.length]);
    await clock.settle();
    expect(http.sent.join() === `200 {"prev_kv":{"value":"${value.toString("base64")}"}}`).toBe(true);
    expect([state.turns, grpc.answers.unreadBytes]).toEqual([3, 0]);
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
    const { open } = setUpGateway();
    const headersOf = async (...failure: Parameters<Handled["fail"]>) => {
      const { http, call } = await open(putPath, "{}");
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
