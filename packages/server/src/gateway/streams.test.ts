import { encodePutResponse, encodeSnapshotResponse, LeaseMethods, Status } from "@quorate/api";
import { poolWith } from "@quorate/base/testing";
import { describe, expect, test } from "vitest";
import {
  setUpGateway,
  putPath,
  keepAlivePath,
  renewal,
  renewed,
  resultLine,
  padded,
  okHeaders,
} from "../testing/gateway-rig.ts";

describe("streams", () => {
  const streamError =
    '{"error":{"grpc_code":14,"http_code":503,"code":14,"message":"no leader","http_status":"Service Unavailable"}}\n';

  test("a stream takes each request, sends each response in a line, and ends once", async () => {
    const { open, events, observed, grpc, calls } = setUpGateway();
    const { http, call, send } = await open(keepAlivePath);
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
    expect([http.sent, http.headers]).toEqual([["200", resultLine(1), resultLine(2), "end"], okHeaders]);
    expect(observed).toEqual([
      [LeaseMethods.leaseKeepAlive, true],
      [LeaseMethods.leaseKeepAlive, true, Status.ok, 0],
    ]);
  });

  test("a stream without requests and responses ends with status 200", async () => {
    const { open, events } = setUpGateway();
    const { http, call } = await open(keepAlivePath);
    http.listener.onEnd();
    call.end();
    expect([events, http.sent]).toEqual([["half close"], ["200", "end"]]);
  });

  test("a stream of only the server takes one request, and is not half closed after its end", async () => {
    const { open, events } = setUpGateway();
    await open("maintenance/snapshot", "{}{}");
    expect(events.splice(0)).toEqual([new Uint8Array(), "half close"]);
    const { call, send } = await open("maintenance/snapshot");
    call.onMessage(() => call.end());
    send("{}");
    expect(events).toEqual([]);
  });

  test("the failure of a stream is its HTTP status before the first response, and its last line afterwards", async () => {
    const { open } = setUpGateway();
    const early = await open(keepAlivePath);
    const late = await open(keepAlivePath);
    late.call.write(renewed(1));
    for (const { call } of [early, late]) call.fail(Status.unavailable, "no leader");
    expect([early.http.sent, late.http.sent]).toEqual([
      [`503 ${streamError}`],
      ["200", resultLine(1), streamError, "end"],
    ]);
  });

  test("a malformed request cancels its stream, and later requests are dropped", async () => {
    const { open, events } = setUpGateway();
    const { http, send } = await open(keepAlivePath, '{"ID":1}{"ID":[]}{"ID":3}');
    send('{"ID":4}');
    expect([events, http.sent]).toEqual([[renewal(1), "cancelled"], [expect.stringMatching(/^400 .*field ID/)]]);
  });

  test("a stream delivers 64 requests in a turn, and reads no more input until it has delivered all", async () => {
    const { open, events, clock } = setUpGateway();
    const { http, send } = await open(keepAlivePath, "{}".repeat(130));
    send("{}");
    expect([events.length, http.isPaused]).toEqual([64, true]);
    await clock.settle();
    expect([events.length, http.isPaused]).toEqual([131, false]);
    send("{}");
    expect(events).toHaveLength(132);
  });

  test("a handler that pauses gets no request until it resumes, and its end drops the rest of the body", async () => {
    const { open, events, grpc } = setUpGateway();
    const { http, call, send } = await open(keepAlivePath);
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
    const { open, events } = setUpGateway();
    const { call, send } = await open(keepAlivePath);
    call.onMessage((message) => {
      call.resume();
      events.push(message);
    });
    send('{"ID":1}{"ID":2}');
    expect(events).toEqual([renewal(1), renewal(2)]);
  });

  test("a handler waits while its client does not read, each time", async () => {
    const { open, events } = setUpGateway();
    const { http, call } = await open(keepAlivePath);
    for (const round of [1, 2]) {
      http.reads = false;
      expect(call.write(renewed(round))).toBe(false);
      http.listener.onDrained();
      expect(events).toHaveLength(round);
    }
  });

  test("a response above 32 KiB is sent later, and short responses and the end keep their order", async () => {
    const { open, events, clock, grpc } = setUpGateway();
    const { http, call } = await open(keepAlivePath);
    expect([call.write(padded(1, 32_768)), call.write(padded(2, 32_769)), call.write(renewed(3))]).toEqual([
      true,
      false,
      false,
    ]);
    http.listener.onDrained();
    expect([http.sent, events, grpc.answers.unreadBytes]).toEqual([["200", resultLine(1)], [], 43_695]);
    await clock.settle();
    expect([events, grpc.answers.unreadBytes, call.write(renewed(4))]).toEqual([["drain"], 0, true]);
    call.write(padded(5, 40_000));
    call.end();
    await clock.settle();
    expect(http.sent).toEqual(["200", ...[1, 2, 3, 4, 5].map(resultLine), "end"]);
  });

  test("a long response of a stream is one line, although it is converted in parts", async () => {
    const { open, clock } = setUpGateway();
    const { http, call } = await open("maintenance/snapshot", "{}");
    const blob = Buffer.alloc(40_000, "b");
    call.write(encodeSnapshotResponse({ blob, version: "3" }));
    await clock.settle();
    expect(http.sent.join("|") === `200|{"result":{"blob":"${blob.toString("base64")}","version":"3"}}\n`).toBe(true);
  });

  test("after a long response, a handler goes on only when the conversion is over and its client has read", async () => {
    const { open, events, clock } = setUpGateway();
    const { http, call } = await open(keepAlivePath);
    http.reads = false;
    call.write(padded(1, 40_000));
    await clock.settle();
    expect(events).toEqual([]);
    http.listener.onDrained();
    expect(events).toEqual(["drain"]);
  });

  test("a client may leave its response unread until a read waits for the memory, and then loses it after six seconds", async () => {
    const { open, clock, grpc } = setUpGateway({ memory: poolWith({ responses: 250_000 }) });
    const pausing = async (unreadBytes: number) => {
      const { http, call } = await open(putPath, "{}");
      http.unreadBytes = unreadBytes;
      call.respond(encodePutResponse({}), true);
      return http;
    };
    const clients = [await pausing(100_000)];
    await clock.advance(600_000);
    clients.push(await pausing(200_000));
    const destroyed = () => clients.map(({ sent }) => sent.includes("destroyed"));
    let isResumed = false;
    expect(grpc.answers.open(() => (isResumed = true)).grow(0)).toBe(false);
    await clock.advance(5900);
    expect([destroyed(), isResumed]).toEqual([[false, false], false]);
    await clock.advance(1200);
    expect([destroyed(), isResumed, grpc.answers.unreadBytes]).toEqual([[false, true], true, 100_000]);
  });

  test("unread responses count from 32 KiB on, and the oldest one loses its connection far above the limit", async () => {
    const { open, grpc } = setUpGateway({ memory: poolWith({ responses: 20_000 }) });
    const first = await open(keepAlivePath);
    const second = await open(keepAlivePath);
    const countAfter = ({ http, call }: typeof first, unreadBytes: number): number => {
      http.unreadBytes = unreadBytes;
      call.write(renewed(1));
      return grpc.answers.unreadBytes;
    };
    expect([countAfter(first, 32_768), countAfter(first, 32_769), countAfter(second, 40_000)]).toEqual([
      0, 32_769, 40_000,
    ]);
    expect([first.http.sent.at(-1), second.http.sent.at(-1)]).toEqual(["destroyed", resultLine(1)]);
    second.http.unreadBytes = 0;
    second.http.listener.onDrained();
    expect(grpc.answers.unreadBytes).toBe(0);
  });

  test.each([0, 1])(
    "a client that leaves during a conversion gets nothing, and its responses do not count (%i)",
    async (turns) => {
      const { open, grpc, clock, state } = setUpGateway();
      const { http, call } = await open(keepAlivePath);
      call.write(padded(1, 2_000_000));
      call.write(padded(2, 40_000));
      call.end();
      await Promise.resolve();
      await clock.settle(() => state.turns === turns);
      http.listener.onClose();
      expect(grpc.answers.unreadBytes).toBe(0);
      await clock.settle();
      expect([http.sent, grpc.answers.unreadBytes, state.turns]).toEqual([[], 0, turns + 1]);
    },
  );

  test("a long response that cannot be converted closes the connection", async () => {
    const { open, clock } = setUpGateway();
    const { http, call } = await open(keepAlivePath);
    call.write(padded(1, 40_000).subarray(0, 39_000));
    await clock.settle();
    expect(http.sent).toEqual(["destroyed"]);
  });
});
