import { gzipSync } from "node:zlib";
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { clientPreface, ErrorCode, Flag, FrameType, SettingId } from "../h2/frames.ts";
import { Metadata } from "../metadata.ts";
import { frame, grpcMessage, type RawPeer, settingsFrame, uint32 } from "../testing/raw-peer.ts";
import { ServerSetup } from "../testing/server-setup.ts";
import type { ServerCall, ServerStream } from "./calls.ts";

const hello = Buffer.from("hello");

describe("unary calls", () => {
  test("a unary response consists of headers, message and trailers", () => {
    const peer = new ServerSetup().open();
    peer.send(peer.unary(1, "/test.Echo/Say", hello));
    const [head, body, end] = peer.receive();
    expect(head?.fields).toEqual({ ":status": "200", "content-type": "application/grpc" });
    expect(body?.payload).toEqual(grpcMessage(hello));
    expect(end?.fields).toEqual({ "grpc-status": "0" });
    expect(end?.flags).toBe(Flag.endStream | Flag.endHeaders);
  });

  test("a server answers the last stream ID of a connection, and then a call that has waited since the first", () => {
    const setup = new ServerSetup();
    const waiting: ServerCall[] = [];
    setup.server.unary("/test.Echo/Wait", (call) => void waiting.push(call));
    const peer = setup.open();
    peer.send(peer.unary(1, "/test.Echo/Wait", hello), peer.unary(2 ** 31 - 1, "/test.Echo/Say", hello));
    expect(peer.receive().at(-1)).toMatchObject({ streamId: 2 ** 31 - 1, fields: { "grpc-status": "0" } });
    waiting[0]?.respond(hello);
    expect(peer.receive().at(-1)).toMatchObject({ streamId: 1, fields: { "grpc-status": "0" } });
  });

  test("all responses of a turn on one connection are sent in one write", () => {
    const setup = new ServerSetup();
    const waiting: ServerCall[] = [];
    setup.server.unary("/test.Echo/Wait", (call) => waiting.push(call));
    const peer = setup.open();
    for (let i = 0; i < 50; i++) peer.send(peer.unary(1 + 2 * i, "/test.Echo/Wait", hello));
    peer.receive();
    const before = peer.socket.writes.length;
    for (const call of waiting) call.respond(call.message);
    setup.clock.runTurns();
    expect(peer.socket.writes.length).toBe(before + 1);
    expect(peer.receive().filter((one) => one.type === FrameType.data)).toHaveLength(50);
  });

  test("a request that arrives byte by byte is served correctly", () => {
    const peer = new ServerSetup().open();
    for (const byte of peer.unary(1, "/test.Echo/Say", hello)) peer.send(Uint8Array.of(byte));
    expect(peer.receive()[1]?.payload).toEqual(grpcMessage(hello));
  });

  test("a unary request is served when the stream ends, even if that is later than its message", () => {
    const peer = new ServerSetup().open();
    peer.send(peer.request(1, "/test.Echo/Say"), peer.data(1, grpcMessage(hello), false));
    expect(peer.receive()).toEqual([]);
    peer.send(peer.data(1, new Uint8Array(0), true));
    expect(peer.receive()[1]?.payload).toEqual(grpcMessage(hello));
  });

  test("a request that was received with others can get its own memory", () => {
    const setup = new ServerSetup();
    const sizes: number[] = [];
    setup.server.unary("/test.Lock/Wait", (call) => {
      const own = call.ownMessage();
      sizes.push(own.buffer.byteLength, call.message.buffer.byteLength);
      call.respond(own);
    });
    const peer = setup.open();
    peer.send(
      peer.unary(1, "/test.Lock/Wait", Buffer.from("name")),
      peer.unary(3, "/test.Echo/Say", Buffer.alloc(5000)),
    );
    expect(sizes).toEqual([4, 4]);
    expect(
      peer
        .receive()
        .filter(({ type }) => type === FrameType.data)[0]
        ?.payload.subarray(5)
        .toString(),
    ).toBe("name");
  });

  test("a response in several parts is sent as one message", () => {
    const setup = new ServerSetup();
    setup.server.unary("/test.Echo/Parts", (call) => call.respond([hello, Buffer.alloc(5000, 7), hello]));
    const peer = setup.open();
    peer.send(peer.unary(1, "/test.Echo/Parts", hello));
    const whole = Buffer.concat([hello, Buffer.alloc(5000, 7), hello]);
    expect(peer.receive()[1]?.payload).toEqual(grpcMessage(whole));
  });

  test("an error is sent with the handler's headers, trailers and status details", () => {
    const setup = new ServerSetup();
    setup.server.unary("/test.Echo/Fail", (call) => {
      call.setHeaders(new Metadata().add("x-head", "1"));
      call.setTrailers(new Metadata().add("x-trail", "2"));
      call.setTrailers(new Metadata().add("x-more", "3"));
      call.fail(9, "wörse", { statusDetails: Uint8Array.of(1, 2) });
    });
    const peer = setup.open();
    peer.send(peer.unary(1, "/test.Echo/Fail", hello));
    const [only] = peer.receive();
    expect(only?.fields).toEqual({
      ":status": "200",
      "content-type": "application/grpc",
      "x-head": "1",
      "grpc-status": "9",
      "grpc-message": "w%C3%B6rse",
      "grpc-status-details-bin": "AQI",
      "x-trail": "2",
      "x-more": "3",
    });
  });

  test.each([
    ["/test.Echo/Shout", "unknown method Shout for service test.Echo"],
    ["/test.Other/Say", "unknown service test.Other"],
    ["nonsense", 'malformed method name: "nonsense"'],
  ])("the unknown method %s gets UNIMPLEMENTED with grpc-go's text", (path, text) => {
    const peer = new ServerSetup().open();
    peer.send(peer.unary(1, path, hello));
    expect(peer.receive()[0]?.fields).toMatchObject({ "grpc-status": "12", "grpc-message": text });
  });

  test("a message over the limit is refused immediately, and the connection stays usable", () => {
    const peer = new ServerSetup({ receiveMessageBytesMax: 100 }).open();
    peer.send(peer.request(1, "/test.Echo/Say"), peer.data(1, grpcMessage(Buffer.alloc(101)), false));
    const [status, reset] = peer.receive();
    expect(status?.fields["grpc-message"]).toBe("grpc: received message larger than max (101 vs. 100)");
    expect(status?.fields["grpc-status"]).toBe("8");
    expect(reset?.type).toBe(FrameType.rstStream);
    peer.send(peer.data(1, Buffer.alloc(400), true), peer.unary(3, "/test.Echo/Say", hello));
    expect(peer.receive().map((one) => one.streamId)).toEqual([3, 3, 3]);
  });

  test("refused uploads return their bytes to the connection's flow-control window", () => {
    const peer = new ServerSetup({ receiveMessageBytesMax: 100, connectionWindowBytes: 65_535 }).open();
    const part = grpcMessage(Buffer.alloc(8_000));
    let window = 65_535;
    const upload = (id: number): void => {
      // The server refuses the call after the first part. The client has already sent the second one.
      peer.send(peer.request(id, "/test.Echo/Say"), peer.data(id, part, false));
      peer.send(peer.data(id, part, true));
      window -= 2 * part.length;
      for (const { type, streamId, payload } of peer.receive()) {
        if (type === FrameType.windowUpdate && streamId === 0) window += payload.readUInt32BE(0);
      }
    };
    for (let i = 0; i < 40; i++) upload(1 + 2 * i);
    expect(window).toBeGreaterThan(part.length);
    peer.send(peer.unary(81, "/test.Echo/Say", hello));
    expect(peer.receive().at(-1)?.fields).toEqual({ "grpc-status": "0" });
  });

  test("requests with gzip are decompressed, and other encodings are refused", () => {
    const peer = new ServerSetup().open();
    peer.send(
      peer.request(1, "/test.Echo/Say", ["grpc-encoding", "gzip"]),
      peer.data(1, grpcMessage(gzipSync(hello), true), true),
      peer.request(3, "/test.Echo/Say", ["grpc-encoding", "snappy"]),
      peer.data(3, grpcMessage(hello, true), true),
    );
    const frames = peer.receive();
    expect(frames[1]?.payload).toEqual(grpcMessage(hello));
    expect(frames[3]?.fields["grpc-message"]).toBe('grpc: Decompressor is not installed for grpc-encoding "snappy"');
    expect(frames[3]?.fields["grpc-status"]).toBe("12");
  });

  test("the metadata of a call contains the client's fields, but not those of the protocol", () => {
    const setup = new ServerSetup();
    let seen: unknown;
    setup.server.unary("/test.Echo/Meta", (call) => {
      seen = [...call.metadata];
      call.respond(hello);
    });
    const peer = setup.open();
    peer.send(peer.unary(1, "/test.Echo/Meta", hello, ["token", "a\xff", "hasleader", "true", "grpc-timeout", "1S"]));
    expect(seen).toEqual([
      ["content-type", "application/grpc"],
      ["token", "a\xff"],
      ["hasleader", "true"],
    ]);
  });

  test("the observer is called once for the start and the end of each call", () => {
    const setup = new ServerSetup();
    setup.server.unary("/test.Echo/Wait", () => {});
    const peer = setup.open();
    peer.send(peer.unary(1, "/test.Echo/Say", hello), peer.unary(3, "/test.Echo/Wait", hello));
    peer.send(frame(FrameType.rstStream, 0, 3, uint32(ErrorCode.cancel)));
    expect(setup.log).toEqual([
      "started /test.Echo/Say",
      "ended /test.Echo/Say 0",
      "started /test.Echo/Wait",
      "ended /test.Echo/Wait 1",
    ]);
  });
});

describe("streaming calls", () => {
  function streamSetup(handler: (call: ServerStream) => void, ...settings: (readonly [number, number])[]) {
    const setup = new ServerSetup();
    setup.server.stream("/test.Echo/Stream", handler);
    return { setup, peer: setup.open(...settings) };
  }

  test("a streaming call delivers its messages in order, then the half-close", () => {
    const seen: string[] = [];
    const { peer } = streamSetup((call) => {
      call.onMessage((message) => seen.push(Buffer.from(message).toString()));
      call.onHalfClose(() => {
        seen.push("end");
        call.end();
      });
    });
    const two = Buffer.concat([grpcMessage(Buffer.from("a")), grpcMessage(Buffer.from("b"))]);
    peer.send(peer.request(1, "/test.Echo/Stream"), peer.data(1, two, false), peer.data(1, grpcMessage(hello), true));
    expect(seen).toEqual(["a", "b", "hello", "end"]);
    expect(peer.receive().map((one) => one.fields["grpc-status"])).toEqual([undefined, "0"]);
  });

  test("a streaming call keeps messages and half-close until the handler adds its listeners", () => {
    let held: ServerStream | undefined;
    const { peer } = streamSetup((call) => {
      held = call;
    });
    peer.send(peer.request(1, "/test.Echo/Stream"), peer.data(1, grpcMessage(hello), true));
    const seen: string[] = [];
    held?.onHalfClose(() => seen.push("end"));
    held?.onMessage((message) => seen.push(Buffer.from(message).toString()));
    expect(seen).toEqual(["hello", "end"]);
  });

  test("a paused streaming call delivers no messages and does not extend its flow-control window", () => {
    let held: ServerStream | undefined;
    let taken = 0;
    const { peer } = streamSetup((call) => {
      held = call;
      call.onMessage(() => {
        taken += 1;
      });
      call.pause();
    });
    peer.send(peer.request(1, "/test.Echo/Stream"));
    const message = grpcMessage(Buffer.alloc(16_000));
    for (let i = 0; i < 40; i++) peer.send(peer.data(1, message, false));
    expect(taken).toBe(0);
    expect(peer.receive().filter((one) => one.type === FrameType.windowUpdate && one.streamId === 1)).toEqual([]);
    held?.resume();
    expect(taken).toBe(40);
    const [credit] = peer.receive().filter((one) => one.type === FrameType.windowUpdate && one.streamId === 1);
    expect(credit?.payload.readUInt32BE(0)).toBe(40 * message.length);
  });

  test("a handler that pauses after each message gets all of them in order, and then the half-close", async () => {
    await fc.assert(
      fc.property(fc.array(fc.nat({ max: 300 }), { maxLength: 20 }), fc.array(fc.nat({ max: 400 })), (sizes, cuts) => {
        let held: ServerStream | undefined;
        const seen: (number | "end")[] = [];
        const { peer, setup } = streamSetup((call) => {
          held = call;
          call.onMessage((message) => {
            seen.push(message.length);
            call.pause();
            // Some handlers continue at once.
            if (message.length % 3 === 0) call.resume();
          });
          call.onHalfClose(() => seen.push("end"));
        });
        peer.send(peer.request(1, "/test.Echo/Stream"));
        let rest = Buffer.concat(sizes.map((size) => grpcMessage(Buffer.alloc(size))));
        for (const cut of cuts) {
          if (cut % 2 === 0) held?.resume();
          peer.send(peer.data(1, rest.subarray(0, cut), false));
          rest = rest.subarray(cut);
        }
        peer.send(peer.data(1, rest, true));
        for (let i = 0; i <= sizes.length; i++) held?.resume();
        expect(seen).toEqual([...sizes, "end"]);
        setup.server.verify();
      }),
    );
  });

  test("the first data of a new connection waits if this turn has already taken long", () => {
    const setup = new ServerSetup();
    const handled: string[] = [];
    setup.server.unary("/test.Slow/Say", (call) => {
      handled.push(Buffer.from(call.message).toString());
      setup.clock.spend(10);
      call.respond(call.message);
    });
    for (const name of ["first", "second"]) {
      const peer = setup.connect();
      peer.send(clientPreface, settingsFrame(), peer.unary(1, "/test.Slow/Say", Buffer.from(name)));
    }
    expect(handled).toEqual(["first"]);
    setup.clock.runTurns();
    expect(handled).toEqual(["first", "second"]);
  });

  test("write returns false when the client's window is full, and onDrain follows", () => {
    let held: ServerStream | undefined;
    let drained = 0;
    const { peer } = streamSetup(
      (call) => {
        held = call;
        call.onDrain(() => {
          drained += 1;
        });
      },
      [SettingId.initialWindowSize, 1000],
    );
    peer.send(peer.request(1, "/test.Echo/Stream"));
    expect(held?.write(Buffer.alloc(500))).toBe(true);
    expect(held?.write(Buffer.alloc(100_000))).toBe(false);
    const first = peer.receive().filter((one) => one.type === FrameType.data);
    expect(first.reduce((sum, one) => sum + one.payload.length, 0)).toBe(1000);
    peer.send(frame(FrameType.windowUpdate, 0, 1, uint32(60_000)));
    expect(drained).toBe(0);
    peer.receive();
    peer.send(frame(FrameType.windowUpdate, 0, 0, uint32(1_000_000)));
    peer.send(frame(FrameType.windowUpdate, 0, 1, uint32(60_000)));
    expect(drained).toBe(1);
  });

  test("trailers are sent after data that waits for the flow-control window", () => {
    const { peer } = streamSetup(
      (call) => {
        call.write(Buffer.alloc(95));
        call.end();
      },
      [SettingId.initialWindowSize, 60],
    );
    peer.send(peer.request(1, "/test.Echo/Stream"), peer.data(1, new Uint8Array(0), true));
    expect(peer.receive().map((one) => one.type)).toEqual([FrameType.headers, FrameType.data]);
    peer.send(frame(FrameType.windowUpdate, 0, 1, uint32(40)));
    const [data, end] = peer.receive();
    expect(data?.payload.length).toBe(40);
    expect(end?.fields).toEqual({ "grpc-status": "0" });
  });

  test("streams that wait for the flow-control window send one frame each in turn", () => {
    const { peer } = streamSetup(
      (call) => {
        call.write(Buffer.alloc(100_000));
        call.end();
      },
      [SettingId.initialWindowSize, 1 << 20],
    );
    for (const id of [1, 3]) peer.send(peer.request(id, "/test.Echo/Stream"), peer.data(id, new Uint8Array(0), true));
    peer.receive();
    peer.send(frame(FrameType.windowUpdate, 0, 0, uint32(1 << 20)));
    const order = peer
      .receive()
      .filter((one) => one.type === FrameType.data)
      .map((one) => one.streamId);
    expect(new Set(order.slice(0, 2)).size).toBe(2);
    expect(new Set(order.slice(2, 4)).size).toBe(2);
  });

  test("a reset cancels a streaming call once, and further messages of the handler are dropped", () => {
    const reasons: string[] = [];
    let held: ServerStream | undefined;
    const { setup, peer } = streamSetup((call) => {
      held = call;
      call.onCancel((reason) => reasons.push(reason));
    });
    peer.send(peer.request(1, "/test.Echo/Stream"));
    setup.clock.runTurns();
    peer.send(frame(FrameType.rstStream, 0, 1, uint32(ErrorCode.cancel)));
    held?.write(hello);
    held?.end();
    expect(reasons).toEqual(["cancelled"]);
    expect(peer.receive()).toEqual([]);
  });

  test("the end of a connection cancels all its calls", () => {
    const reasons: string[] = [];
    const { setup, peer } = streamSetup((call) => call.onCancel((reason) => reasons.push(reason)));
    peer.send(peer.request(1, "/test.Echo/Stream"), peer.request(3, "/test.Echo/Stream"));
    peer.socket.destroy();
    expect(reasons).toEqual(["connection", "connection"]);
    expect(setup.server.stats.connections).toBe(0);
  });
});

describe("an answer that has to wait", () => {
  const large = new Uint8Array(1_000_000);

  /** Requests 1 MB with this flow-control window. `receivedBytes` returns how much has arrived. */
  function ask(streamWindow: number): { peer: RawPeer; receivedBytes: () => number } {
    const setup = new ServerSetup();
    setup.server.unary("/test.Large/Get", (call) => call.respond(large));
    const peer = setup.open([SettingId.initialWindowSize, streamWindow]);
    peer.send(frame(FrameType.windowUpdate, 0, 0, uint32(2 ** 24)));
    peer.socket.stalled = streamWindow > 0;
    peer.send(peer.unary(1, "/test.Large/Get", hello));
    let bytes = 0;
    const receivedBytes = (): number => {
      for (const { type, payload } of peer.receive()) if (type === FrameType.data) bytes += payload.length;
      return bytes;
    };
    return { peer, receivedBytes };
  }

  test("a response that waits for a full socket continues when the client reads", () => {
    const { peer, receivedBytes } = ask(2 ** 24);
    expect(receivedBytes()).toBeLessThan(large.length);
    peer.socket.drain();
    expect(receivedBytes()).toBe(large.length + 5);
  });

  test("a response that waits for the stream's window continues when the client's settings extend all windows", () => {
    const { peer, receivedBytes } = ask(0);
    expect(receivedBytes()).toBe(0);
    peer.send(settingsFrame([SettingId.initialWindowSize, 2 ** 24]));
    expect(receivedBytes()).toBe(large.length + 5);
  });
});

describe("connections", () => {
  test("the server sends its settings first, and acknowledges the client's settings", () => {
    const peer = new ServerSetup().connect();
    peer.send(clientPreface, settingsFrame());
    const frames = peer.receive();
    expect(frames.map((one) => one.type)).toEqual([FrameType.settings, FrameType.windowUpdate, FrameType.settings]);
    expect(frames[2]?.flags).toBe(Flag.ack);
  });

  test("an HTTP/1.1 request goes to the HTTP/1.1 handler together with its first bytes", () => {
    const taken: string[] = [];
    const setup = new ServerSetup({ http1: (_socket, bytes) => taken.push(bytes.toString()) });
    const peer = setup.connect();
    peer.send(Buffer.from("P"));
    peer.send(Buffer.from("OST / HTTP/1.1\r\n"));
    expect(taken).toEqual(["POST / HTTP/1.1\r\n"]);
  });

  test("a connection that starts with neither the preface nor an HTTP/1.1 request is refused as HTTP/2", () => {
    const taken: string[] = [];
    const setup = new ServerSetup({ http1: (_socket, bytes) => taken.push(bytes.toString()) });
    const peer = setup.connect();
    peer.send(Buffer.from("INVALID CONNECTION PREFACE\r\n\r\n"));
    expect(taken).toEqual([]);
    expect(peer.socket.ended).toBe(true);
    setup.connect().send(Buffer.from("DELE"));
    expect(taken).toEqual(["DELE"]);
  });

  test("a client that does not complete the handshake is disconnected after the timeout", () => {
    const setup = new ServerSetup({ handshakeTimeoutMs: 10_000 });
    const silent = setup.connect();
    const half = setup.connect();
    half.send(clientPreface);
    setup.clock.advanceSync(9_000);
    expect(silent.socket.destroyed).toBe(false);
    setup.clock.advanceSync(3_500);
    expect(silent.socket.destroyed).toBe(true);
    expect(half.socket.destroyed).toBe(true);
  });

  test("connections over the limit are closed immediately", () => {
    const setup = new ServerSetup({ connectionsMax: 2 });
    const peers = [setup.connect(), setup.open(), setup.connect()];
    expect(peers.map((peer) => peer.socket.destroyed)).toEqual([false, false, true]);
  });

  test("HTTP/2 requests that are not gRPC get status 415, or go to the handler with their body", () => {
    const get = [":method", "GET", ":scheme", "http", ":path", "/health", ":authority", "x"];
    const bare = new ServerSetup().open();
    bare.send(bare.headers(1, get, Flag.endHeaders | Flag.endStream));
    const [head, body] = bare.receive();
    expect(head?.fields).toMatchObject({ ":status": "415", "grpc-status": "3" });
    expect(body?.payload.toString()).toBe('invalid gRPC request content-type ""\n');
    const peer = new ServerSetup({
      http2: (exchange) => exchange.respond(200, [["x-path", exchange.path]], exchange.body),
    }).open();
    peer.send(peer.headers(1, get), peer.data(1, hello, false), peer.data(1, hello, true));
    const [answer, echo] = peer.receive();
    expect(answer?.fields).toEqual({ ":status": "200", "x-path": "/health", "content-length": "10" });
    expect(echo?.payload.toString()).toBe("hellohello");
  });

  test("a shutdown waits for running calls, refuses new ones, and closes the connection", async () => {
    const setup = new ServerSetup();
    let held: ServerCall | undefined;
    setup.server.unary("/test.Echo/Wait", (call) => {
      held = call;
    });
    const peer = setup.open();
    peer.send(peer.unary(1, "/test.Echo/Wait", hello));
    const closed = setup.server.close({ graceMs: 5000 });
    const [goAway, ping] = peer.receive();
    expect(goAway?.payload.readUInt32BE(0)).toBe(0x7fff_ffff);
    // The client has sent this call before it has seen the GOAWAY, so the server still serves it.
    peer.send(peer.unary(3, "/test.Echo/Say", hello));
    expect(peer.receive()).toHaveLength(3);
    peer.send(frame(FrameType.ping, Flag.ack, 0, ping?.payload));
    expect(peer.receive()[0]?.payload.readUInt32BE(0)).toBe(3);
    peer.send(peer.unary(5, "/test.Echo/Say", hello));
    const [reset] = peer.receive();
    expect(reset?.type).toBe(FrameType.rstStream);
    expect(reset?.payload.readUInt32BE(0)).toBe(ErrorCode.refusedStream);
    expect(peer.socket.ended).toBe(false);
    held?.respond(hello);
    expect(peer.receive()).toHaveLength(3);
    expect(peer.socket.ended).toBe(true);
    setup.clock.advanceSync(1100);
    await closed;
  });

  test("a server cuts off the dismissed clients that are not spared, and no later ones", () => {
    const setup = new ServerSetup();
    const held: ServerCall[] = [];
    setup.server.unary("/test.Echo/Wait", (call) => void held.push(call));
    const peers = [setup.open(), setup.open()];
    for (const peer of peers) peer.send(peer.unary(1, "/test.Echo/Wait", hello));
    setup.server.dismissClients();
    peers.push(setup.open());
    setup.server.cutDismissed((peer) => peer === held[0]?.peer);
    expect(peers.map(({ socket }) => socket.destroyed)).toEqual([false, true, false]);
  });

  test("a shutdown closes idle connections early, and waits for running calls and for unread responses", async () => {
    const setup = new ServerSetup();
    const large = new Uint8Array(1_000_000);
    let held: ServerCall | undefined;
    setup.server.unary("/test.Echo/Wait", (call) => {
      held = call;
    });
    setup.server.unary("/test.Echo/Large", (call) => call.respond(large));
    setup.server.stream("/test.Echo/Fail", (stream) => {
      stream.write(large);
      stream.fail(14, "stopped");
    });
    const peers = ["Say", "Fail", "Wait", "Large"].map((method) => {
      const peer = setup.open();
      peer.send(peer.unary(1, `/test.Echo/${method}`, hello));
      return peer;
    });
    const destroyedAfter = (ms: number): boolean[] => {
      setup.clock.advanceSync(ms);
      return peers.map(({ socket }) => socket.destroyed);
    };
    const closed = setup.server.close({ graceMs: 5000, idleMs: 500 });
    expect(destroyedAfter(400)).toEqual([false, false, false, false]);
    expect(destroyedAfter(200)).toEqual([true, true, false, false]);
    expect(destroyedAfter(2000)).toEqual([true, true, false, false]);
    held?.respond(hello);
    expect(destroyedAfter(300)).toEqual([true, true, false, false]);
    expect(destroyedAfter(300)).toEqual([true, true, true, false]);
    expect(destroyedAfter(2000)).toEqual([true, true, true, true]);
    await closed;
  });

  test("a shutdown closes connections with running calls after the grace period", async () => {
    const setup = new ServerSetup();
    setup.server.unary("/test.Echo/Wait", () => {});
    const peer = setup.open();
    peer.send(peer.unary(1, "/test.Echo/Wait", hello));
    const closed = setup.server.close({ graceMs: 5000 });
    setup.clock.advanceSync(4900);
    expect(peer.socket.destroyed).toBe(false);
    setup.clock.advanceSync(200);
    expect(peer.socket.destroyed).toBe(true);
    await closed;
  });

  test.each([
    { timeMs: 0, timeoutMs: 20_000 },
    { timeMs: 60_000, timeoutMs: 0 },
  ])("keepalive times of $timeMs and $timeoutMs ms disable pings", (keepalive) => {
    const setup = new ServerSetup({ keepalive });
    const silent = setup.open();
    setup.clock.advanceSync(200_000);
    expect(silent.receive()).toEqual([]);
    expect(silent.socket.destroyed).toBe(false);
  });

  test("the server pings a silent client, and disconnects it if it does not answer", () => {
    const setup = new ServerSetup({ keepalive: { timeMs: 60_000, timeoutMs: 20_000 } });
    const alive = setup.open();
    const dead = setup.open();
    setup.clock.advanceSync(62_500);
    const [ping] = alive.receive();
    expect(ping?.type).toBe(FrameType.ping);
    alive.send(frame(FrameType.ping, Flag.ack, 0, ping?.payload));
    setup.clock.advanceSync(25_000);
    expect(dead.socket.destroyed).toBe(true);
    expect(alive.socket.destroyed).toBe(false);
  });

  test("keepalive continues as long as the client answers the pings", () => {
    const setup = new ServerSetup({ keepalive: { timeMs: 60_000, timeoutMs: 20_000 } });
    const quiet = setup.open();
    for (let silences = 0; silences < 3; silences++) {
      setup.clock.advanceSync(62_500);
      const [ping] = quiet.receive();
      expect(ping?.type).toBe(FrameType.ping);
      setup.clock.advanceSync(15_000);
      quiet.send(frame(FrameType.ping, Flag.ack, 0, ping?.payload));
    }
    expect(quiet.socket.destroyed).toBe(false);
  });
});
