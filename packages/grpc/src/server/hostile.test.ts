/** Attacks by clients. The server limits the damage, explains the error in GOAWAY, and closes the connection. */
import { gzipSync } from "node:zlib";
import { poolWith } from "@quorate/base/testing";
import { describe, expect, test } from "vitest";
import { clientPreface, ErrorCode, Flag, FrameType, SettingId } from "../h2/frames.ts";
import { frame, grpcMessage, type RawPeer, settingsFrame, uint32 } from "../testing/raw-peer.ts";
import { ServerSetup } from "../testing/server-setup.ts";
import type { ServerStream } from "./calls.ts";

const hello = Buffer.from("hello");

/** Checks that the server has sent GOAWAY with `code`, and closes the socket even if the client does nothing. */
function expectClosed(setup: ServerSetup, peer: RawPeer, code: number): void {
  expect(peer.goAwayCode(peer.receive())).toBe(code);
  expect(peer.socket.ended).toBe(true);
  setup.clock.advanceSync(1100);
  expect(peer.socket.destroyed).toBe(true);
  expect(setup.server.stats.connections).toBe(0);
}

describe("malformed sessions", () => {
  test.each([
    [
      "HPACK garbage",
      ErrorCode.compressionError,
      () => frame(FrameType.headers, Flag.endHeaders, 1, Buffer.alloc(9, 0xff)),
    ],
    ["a frame over the limit", ErrorCode.frameSizeError, () => frame(FrameType.data, 0, 1, Buffer.alloc(20_000))],
    ["data on an idle stream", ErrorCode.protocolError, () => frame(FrameType.data, 0, 1, hello)],
    ["an even stream", ErrorCode.protocolError, (peer: RawPeer) => peer.unary(2, "/test.Echo/Say", hello)],
    ["PUSH_PROMISE", ErrorCode.protocolError, () => frame(FrameType.pushPromise, 0, 1, Buffer.alloc(8))],
    [
      "a window past 2^31-1",
      ErrorCode.flowControlError,
      () => frame(FrameType.windowUpdate, 0, 0, uint32(0x7fff_ffff)),
    ],
    ["a ping of the wrong size", ErrorCode.frameSizeError, () => frame(FrameType.ping, 0, 0, hello)],
    [
      "a frame inside a header block",
      ErrorCode.protocolError,
      (peer: RawPeer) =>
        Buffer.concat([peer.headers(1, [":method", "POST"], 0), frame(FrameType.ping, 0, 0, Buffer.alloc(8))]),
    ],
  ])("%s is a connection error", (_what, code, attack) => {
    const setup = new ServerSetup();
    const peer = setup.open();
    peer.send(attack(peer));
    expectClosed(setup, peer, code);
  });

  test("after a connection error, the socket is closed even if the client reads nothing", () => {
    const setup = new ServerSetup();
    const peer = setup.open();
    peer.socket.stalled = true;
    peer.send(frame(FrameType.data, 0, 1, hello));
    setup.clock.advanceSync(1100);
    expect(peer.socket.destroyed).toBe(true);
  });

  test("a client that sends endless zero bytes is disconnected before the time for its answer has passed", () => {
    const setup = new ServerSetup({ connectionWindowBytes: 1 << 20 });
    const peer = setup.open();
    const zeros = Buffer.alloc(1 << 16);
    peer.send(zeros);
    expect(peer.goAwayCode(peer.receive())).toBe(ErrorCode.protocolError);
    for (let i = 0; i < 16; i++) peer.send(zeros);
    // So far, it may not have seen the GOAWAY.
    expect(peer.socket.destroyed).toBe(false);
    peer.send(zeros);
    expect(peer.socket.destroyed).toBe(true);
  });

  test("requests after a connection error are ignored", () => {
    const setup = new ServerSetup();
    const peer = setup.open();
    peer.send(frame(FrameType.data, 0, 1, hello), peer.unary(1, "/test.Echo/Say", hello));
    peer.send(peer.unary(3, "/test.Echo/Say", hello));
    expect(setup.log.filter((line) => line.startsWith("started"))).toEqual([]);
  });

  test("data beyond the stream's flow-control window resets the stream", () => {
    const setup = new ServerSetup({ streamWindowBytes: 65_535, connectionWindowBytes: 65_535 });
    setup.server.stream("/test.Echo/Stream", (call) => call.pause());
    const peer = setup.open();
    peer.send(peer.request(1, "/test.Echo/Stream"));
    // The server extends the window of the connection when data arrives, and the window of a stream when it is
    // consumed.
    for (let i = 0; i < 4; i++) peer.send(peer.data(1, Buffer.alloc(16_384), false));
    const [reset] = peer.receive().filter((one) => one.type === FrameType.rstStream);
    expect(reset?.payload.readUInt32BE(0)).toBe(ErrorCode.flowControlError);
  });
});

describe("floods", () => {
  test("a client that provokes many stream errors is disconnected", () => {
    const setup = new ServerSetup();
    let started = 0;
    setup.server.stream("/test.Echo/Stream", () => {
      started += 1;
    });
    const peer = setup.open();
    for (let i = 0; i < 2000; i++) {
      peer.send(peer.request(1 + 2 * i, "/test.Echo/Stream"), frame(FrameType.windowUpdate, 0, 1 + 2 * i, uint32(0)));
    }
    expect(started).toBeLessThanOrEqual(100);
    expectClosed(setup, peer, ErrorCode.enhanceYourCalm);
  });

  test.each([
    ["SETTINGS", () => settingsFrame()],
    ["PRIORITY", () => frame(FrameType.priority, 0, 99, Buffer.alloc(5))],
    ["RST_STREAM of a closed stream", () => frame(FrameType.rstStream, 0, 1, uint32(8))],
    ["unknown frames", () => frame(0x77, 0, 0, hello)],
    ["window updates of a closed stream", () => frame(FrameType.windowUpdate, 0, 1, uint32(1))],
  ])("a flood of %s closes the connection", (_what, attack) => {
    const setup = new ServerSetup();
    const peer = setup.open();
    peer.send(peer.unary(1, "/test.Echo/Say", hello));
    peer.receive();
    for (let i = 0; i < 1100; i++) peer.send(attack());
    expectClosed(setup, peer, ErrorCode.enhanceYourCalm);
  });

  test("a flood of empty DATA frames closes the connection", () => {
    const setup = new ServerSetup();
    setup.server.stream("/test.Echo/Stream", () => {});
    const peer = setup.open();
    peer.send(peer.request(1, "/test.Echo/Stream"));
    peer.receive();
    for (let i = 0; i < 1100; i++) peer.send(peer.data(1, new Uint8Array(0), false));
    expectClosed(setup, peer, ErrorCode.enhanceYourCalm);
  });

  test("CONTINUATION frames without an end close the connection, whether empty or full", () => {
    for (const size of [0, 10, 16_384]) {
      const setup = new ServerSetup();
      const peer = setup.open();
      peer.send(peer.headers(1, [":method", "POST"], 0));
      for (let i = 0; i < 100; i++) peer.send(frame(FrameType.continuation, 0, 1, Buffer.alloc(size)));
      expectClosed(setup, peer, ErrorCode.enhanceYourCalm);
    }
  });

  test("a header list that exceeds the limit when decoded gets status 431, and the connection stays usable", () => {
    const peer = new ServerSetup({ headerBytesMax: 64 * 1024 }).open();
    const bomb = peer.headers(1, [":method", "POST", ":scheme", "http", ":path", "/a/b", "x-first", "1"], 0);
    const field = Buffer.from(peer.encoder.encode(["te", "t".repeat(400)]));
    const repeat = Buffer.alloc(300, 0x80 | 62);
    peer.send(bomb, frame(FrameType.continuation, Flag.endHeaders, 1, Buffer.concat([field, repeat])));
    expect(peer.receive()[0]?.fields).toMatchObject({ ":status": "431", "grpc-status": "8" });
    peer.send(peer.unary(3, "/test.Echo/Say", hello));
    expect(peer.receive().at(-1)?.fields).toEqual({ "grpc-status": "0" });
  });

  test("a header list with eight times the permitted size ends the connection", () => {
    const peer = new ServerSetup({ headerBytesMax: 64 * 1024 }).open();
    const field = Buffer.from(peer.encoder.encode(["te", "t".repeat(400)]));
    // Each byte stands for the long field.
    const repeat = Buffer.alloc(2000, 0x80 | 62);
    peer.send(frame(FrameType.headers, Flag.endHeaders, 1, Buffer.concat([field, repeat])));
    expect(peer.goAwayCode(peer.receive())).toBe(ErrorCode.enhanceYourCalm);
  });

  test.each([
    [5, true],
    [2 ** 32 - 1, false],
  ])("a limit of %i streams is announced: %s", (maxConcurrentStreams, isAnnounced) => {
    const peer = new ServerSetup({ maxConcurrentStreams }).connect();
    peer.send(clientPreface, settingsFrame());
    const { payload } = peer.receive()[0];
    const ids = Array.from({ length: payload.length / 6 }, (_, i) => payload.readUInt16BE(6 * i));
    expect(ids.includes(SettingId.maxConcurrentStreams)).toBe(isAnnounced);
  });

  test("streams over the announced limit are refused", () => {
    const setup = new ServerSetup({ maxConcurrentStreams: 5 });
    setup.server.stream("/test.Echo/Stream", () => {});
    const peer = setup.open();
    for (let i = 0; i < 8; i++) peer.send(peer.request(1 + 2 * i, "/test.Echo/Stream"));
    expect(peer.receive().map((one) => [one.streamId, one.payload.readUInt32BE(0)])).toEqual([
      [11, ErrorCode.refusedStream],
      [13, ErrorCode.refusedStream],
      [15, ErrorCode.refusedStream],
    ]);
  });

  test("requests fail with RESOURCE_EXHAUSTED when incomplete messages exceed their budget", () => {
    const setup = new ServerSetup({ memory: poolWith({ incompleteRequests: 100_000 }) });
    const peer = setup.open();
    for (let i = 0; i < 10; i++) {
      const half = grpcMessage(Buffer.alloc(32_000)).subarray(0, 16_005);
      peer.send(peer.request(1 + 2 * i, "/test.Echo/Say"), peer.data(1 + 2 * i, half, false));
    }
    const refused = peer.receive().filter((one) => one.fields["grpc-status"] === "8");
    expect(refused.map((one) => one.streamId)).toEqual([1, 3, 5, 7]);
  });

  test("a complete request counts as incomplete until its stream has ended, even if the handler holds it", () => {
    const setup = new ServerSetup({ memory: poolWith({ incompleteRequests: 100_000 }) });
    setup.server.stream("/test.Echo/Hold", (stream) => stream.onMessage(({ length }) => stream.holdRequest(length)));
    const peer = setup.open();
    const message = grpcMessage(Buffer.alloc(14_000));
    for (let i = 0; i < 10; i++) {
      const path = i % 2 === 0 ? "/test.Echo/Say" : "/test.Echo/Hold";
      peer.send(peer.request(1 + 2 * i, path), peer.data(1 + 2 * i, message, false));
    }
    const refused = peer.receive().filter((one) => one.fields["grpc-status"] === "8");
    expect(refused.map((one) => one.streamId)).toEqual([1, 3, 5]);
    peer.send(peer.data(17, new Uint8Array(0), true));
    expect(peer.receive().at(-1)?.fields["grpc-status"]).toBe("0");
  });

  test.each([
    ["a malformed message", (peer: RawPeer) => peer.data(1, Buffer.from([7, 0, 0, 0, 0]), false)],
    ["half a message", (peer: RawPeer) => peer.data(1, Buffer.from([0, 0]), true)],
  ])("the handler of a stream learns that %s has ended its call", (_what, attack) => {
    const setup = new ServerSetup();
    const ended: string[] = [];
    setup.server.stream("/test.Echo/Stream", (stream) => {
      stream.onMessage(() => undefined);
      stream.onCancel((reason) => ended.push(reason));
    });
    const peer = setup.open();
    peer.send(peer.request(1, "/test.Echo/Stream"), attack(peer));
    expect(peer.receive()[0]?.fields["grpc-status"]).toBe("13");
    expect(ended).toEqual(["cancelled"]);
  });

  test("when open calls and their headers reach their limit, only connections with few calls can open small ones", () => {
    const setup = new ServerSetup({ memory: poolWith({ openCalls: 1_000_000 }), headerBytesMax: 64 * 1024 });
    setup.server.stream("/test.Echo/Stream", (stream) => stream.onCancel(() => {}));
    const greedy = setup.open();
    const other = setup.open();
    const large = ["x-large", "x".repeat(10_000)];
    for (let i = 0; i < 200; i++) greedy.send(greedy.request(1 + 2 * i, "/test.Echo/Stream", large));
    const refused = greedy.receive().filter((one) => one.type === FrameType.rstStream);
    expect(refused.map((one) => one.streamId)[0]).toBeLessThan(201);
    // The largest holder is refused first. So it takes further connections to fill the budget.
    const resets = Array.from({ length: 15 }, () => {
      const peer = setup.open();
      peer.send(peer.request(1, "/test.Echo/Stream", large));
      return peer.receive().length;
    });
    expect([resets[0], resets.at(-1)]).toEqual([0, 1]);
    other.send(other.request(1, "/test.Echo/Stream", large), other.unary(3, "/test.Echo/Say", hello));
    expect(other.receive().map(({ streamId, type }) => [streamId, type])).toEqual([
      [1, FrameType.rstStream],
      [3, FrameType.headers],
      [3, FrameType.data],
      [3, FrameType.headers],
    ]);
    greedy.socket.destroy();
    other.send(other.request(5, "/test.Echo/Stream", large));
    expect(other.receive()).toEqual([]);
  });

  test("changes of the initial flow-control window cost nothing for each open call", () => {
    const setup = new ServerSetup();
    setup.server.stream("/test.Echo/Stream", () => {});
    const peer = setup.open();
    for (let i = 0; i < 10_000; i++) peer.send(peer.request(1 + 2 * i, "/test.Echo/Stream"));
    const changes = settingsFrame(
      ...Array.from({ length: 2700 }, (_, i) => [SettingId.initialWindowSize, 65_535 + (i % 2)] as const),
    );
    // A loop over all calls for each change would take minutes.
    for (let i = 0; i < 500; i++) peer.send(changes);
    expect(peer.goAwayCode(peer.receive())).toBe(-1);
  });

  const extension = frame(FrameType.windowUpdate, 0, 0, uint32(2 ** 24));
  test.each([
    ["streams", 0, extension, settingsFrame([SettingId.initialWindowSize, 1000])],
    ["connection", 1000, settingsFrame(), extension],
  ])(
    "5,000 responses that wait for the window of their %s are sent in several turns",
    (_what, window, first, opening) => {
      const setup = new ServerSetup();
      const peer = setup.open([SettingId.initialWindowSize, window]);
      peer.send(first);
      for (let i = 0; i < 5000; i++) peer.send(peer.unary(1 + 2 * i, "/test.Echo/Say", Buffer.alloc(95)));
      const answerBytes = (): number =>
        peer.receive().reduce((sum, { type, payload }) => sum + (type === FrameType.data ? payload.length : 0), 0);
      const early = answerBytes();
      const before = peer.socket.writes.length;
      peer.send(opening);
      expect([early < 100_000, early + answerBytes()]).toEqual([true, 5000 * 100]);
      expect(peer.socket.writes.length - before).toBeGreaterThan(8);
    },
  );

  test("after a message that ends its call, the rest of the same frame does not count as an incomplete message", () => {
    const setup = new ServerSetup();
    const peer = setup.open();
    const incomplete = grpcMessage(Buffer.alloc(100)).subarray(0, 50);
    const messages = Buffer.concat([grpcMessage(Buffer.from("a")), grpcMessage(Buffer.from("b")), incomplete]);
    peer.send(peer.request(1, "/test.Echo/Say"), peer.data(1, messages, false));
    expect(peer.receive().find((one) => one.type === FrameType.headers)?.fields["grpc-status"]).toBe("13");
    setup.server.verify();
  });

  test("a frame that exceeds content-length has the same effect whether it arrives whole or in two parts", () => {
    const messagesOf = (cut: number): string[] => {
      const setup = new ServerSetup();
      const seen: string[] = [];
      setup.server.stream("/test.Echo/Note", (call) => call.onMessage((one) => seen.push(Buffer.from(one).toString())));
      const peer = setup.open();
      const data = peer.data(1, Buffer.concat([grpcMessage(hello), grpcMessage(hello)]), false);
      peer.send(peer.request(1, "/test.Echo/Note", ["content-length", "10"]), data.subarray(0, cut));
      peer.send(data.subarray(cut));
      expect(peer.receive().filter(({ type }) => type === FrameType.rstStream)).toHaveLength(1);
      return seen;
    };
    expect([messagesOf(0), messagesOf(19)]).toEqual([["hello"], ["hello"]]);
  });

  test("cancelled and completed messages no longer count towards the limit for incomplete messages", () => {
    const setup = new ServerSetup({ memory: poolWith({ incompleteRequests: 100_000 }) });
    setup.server.unary("/test.Echo/Count", (call) => call.respond(hello));
    const peer = setup.open();
    const whole = grpcMessage(Buffer.alloc(32_000));
    const begin = (id: number): void =>
      peer.send(peer.request(id, "/test.Echo/Count"), peer.data(id, whole.subarray(0, 16_005), false));
    for (let id = 1; id < 81; id += 4) {
      begin(id);
      peer.send(frame(FrameType.rstStream, 0, id, uint32(ErrorCode.cancel)));
      begin(id + 2);
      peer.send(peer.data(id + 2, whole.subarray(16_005), true));
    }
    const statuses = peer.receive().flatMap(({ fields }) => fields["grpc-status"] ?? []);
    expect(statuses).toEqual(Array.from({ length: 20 }, () => "0"));
  });

  test("an HTTP request that is refused because of its size frees its memory", () => {
    const setup = new ServerSetup({
      memory: poolWith({ incompleteRequests: 40_000 }),
      http2: (exchange) => exchange.respond(200, [], new Uint8Array(0)),
    });
    const peer = setup.open();
    const piece = Buffer.alloc(15_000);
    const begin = (id: number): void =>
      peer.send(
        peer.headers(id, [":method", "POST", ":scheme", "http", ":path", "/", ":authority", "test"]),
        peer.data(id, piece, false),
        peer.data(id, piece, false),
      );
    const statuses: (string | undefined)[] = [];
    for (let id = 1; id < 41; id += 4) {
      begin(id);
      begin(id + 2);
      peer.send(peer.data(id + 2, new Uint8Array(0), true));
      statuses.push(...peer.receive().flatMap(({ fields }) => fields[":status"] ?? []));
    }
    expect(statuses).toEqual(Array.from({ length: 10 }, () => ["413", "200"]).flat());
  });

  test("the server stops reading from a client that reads no responses, and continues however late it reads them", () => {
    const setup = new ServerSetup({ unsentBytesMax: 50_000 });
    const peer = setup.open();
    let id = 1;
    for (let round = 0; round < 3; round++) {
      peer.socket.stalled = true;
      for (let i = 0; i < 1000 && !peer.socket.paused; i++, id += 2)
        peer.send(peer.unary(id, "/no.Such/Method", hello));
      setup.clock.advanceSync(600_000);
      expect([peer.socket.paused, peer.socket.destroyed]).toEqual([true, false]);
      peer.socket.drain();
      expect(peer.socket.paused).toBe(false);
    }
  });
});

describe("keepalive pings", () => {
  const ping = frame(FrameType.ping, 0, 0, Buffer.alloc(8));

  test("the fourth ping in a row without a call closes the connection", () => {
    const setup = new ServerSetup();
    const peer = setup.open();
    for (let i = 0; i < 3; i++) {
      peer.send(ping);
      setup.clock.advanceSync(300);
    }
    expect(peer.goAwayCode(peer.receive())).toBe(-1);
    peer.send(ping);
    const frames = peer.receive();
    expect(peer.goAwayCode(frames)).toBe(ErrorCode.enhanceYourCalm);
    expect(frames.at(-1)?.payload.subarray(8).toString()).toBe("too_many_pings");
    expect(peer.socket.ended).toBe(true);
  });

  test("a client may ping every five seconds while a call is open, and at any rate while it receives data", () => {
    const setup = new ServerSetup();
    setup.server.unary("/test.Echo/Wait", () => {});
    const peer = setup.open();
    peer.send(peer.unary(1, "/test.Echo/Wait", hello));
    for (let i = 0; i < 10; i++) {
      peer.send(ping);
      setup.clock.advanceSync(5001);
    }
    for (let i = 0; i < 100; i++) {
      peer.send(peer.unary(3 + 2 * i, "/test.Echo/Say", hello), ping);
      setup.clock.advanceSync(1);
    }
    expect(peer.goAwayCode(peer.receive())).toBe(-1);
  });
});

test("a connection that closes in the middle of the preface does not count as open any more", () => {
  const setup = new ServerSetup({ connectionsMax: 1 });
  const peer = setup.connect();
  peer.send(clientPreface.subarray(0, 10));
  peer.socket.destroy();
  expect(setup.open([SettingId.enablePush, 0]).socket.destroyed).toBe(false);
});

test.each([true, false])(
  "expensive requests that arrive together are processed over several turns, in order (compressed: %s)",
  (compressed) => {
    const setup = new ServerSetup();
    const { clock, server } = setup;
    let inTurn = 0;
    const turns: number[] = [];
    const seen: number[] = [];
    server.unary("/test.Slow/Say", (call) => {
      clock.spend(2);
      inTurn += 1;
      seen.push(call.message.length);
      call.respond(hello);
    });
    const peer = setup.open();
    const requests = Array.from({ length: 30 }, (_, i) => {
      const message = Buffer.alloc(10_000 + i);
      return [
        peer.request(1 + 2 * i, "/test.Slow/Say", compressed ? ["grpc-encoding", "gzip"] : []),
        peer.data(1 + 2 * i, grpcMessage(compressed ? gzipSync(message) : message, compressed), true),
      ];
    });
    const nextTurn = clock.nextTurn.bind(clock);
    clock.nextTurn = (run) =>
      nextTurn(() => {
        turns.push(inTurn);
        inTurn = 0;
        run();
      });
    peer.send(Buffer.concat(requests.flat()));
    clock.advanceSync(100);
    expect(seen).toEqual(Array.from({ length: 30 }, (_, i) => 10_000 + i));
    expect(Math.max(...turns)).toBeLessThanOrEqual(4);
  },
);

test("compressed messages that end their streams are also processed over several turns", () => {
  const setup = new ServerSetup();
  let processed = 0;
  setup.server.stream("/test.Slow/Refuse", (stream) =>
    stream.onMessage(() => {
      setup.clock.spend(2);
      processed += 1;
      stream.end();
    }),
  );
  const peer = setup.open();
  const ids = Array.from({ length: 30 }, (_, i) => 1 + 2 * i);
  peer.send(...ids.map((id) => peer.request(id, "/test.Slow/Refuse", ["grpc-encoding", "gzip"])));
  const countsBeforeTurns: number[] = [];
  const nextTurn = setup.clock.nextTurn.bind(setup.clock);
  setup.clock.nextTurn = (run) =>
    nextTurn(() => {
      countsBeforeTurns.push(processed);
      run();
    });
  peer.send(Buffer.concat(ids.map((id) => peer.data(id, grpcMessage(gzipSync(hello), true), false))));
  setup.clock.advanceSync(100);
  expect(processed).toBe(30);
  expect(countsBeforeTurns[0]).toBeLessThanOrEqual(4);
});

test("a client may answer each frame of an event for thousands of streams", () => {
  const setup = new ServerSetup();
  const streams: ServerStream[] = [];
  setup.server.stream("/test.Echo/Stream", (call) => void streams.push(call));
  const peer = setup.open();
  const ids = Array.from({ length: 3000 }, (_, i) => 2 * i + 1);
  for (const id of ids) peer.send(peer.request(id, "/test.Echo/Stream"));
  for (const stream of streams) stream.write(hello);
  peer.receive();
  for (const id of ids) peer.send(frame(FrameType.windowUpdate, 0, id, uint32(10)));
  expect(peer.goAwayCode(peer.receive())).toBe(-1);
  expect(peer.socket.ended).toBe(false);
});
