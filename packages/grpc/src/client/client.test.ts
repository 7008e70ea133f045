import { Status } from "@quorate/base";
import { VirtualClock, poolWith } from "@quorate/base/testing";
import { describe, expect, test } from "vitest";
import { ErrorCode, Flag, FrameType, SettingId } from "../h2/frames.ts";
import { Metadata } from "../metadata.ts";
import { GrpcResponseLimiter } from "../server/response-limiter.ts";
import { FakeSocket } from "../testing/fake-socket.ts";
import { type Frame, frame, grpcMessage, RawPeer, settingsFrame, uint32 } from "../testing/raw-peer.ts";
import { GrpcClient } from "./client.ts";
import type { GrpcCallOptions, GrpcClientOptions } from "./options.ts";

const hello = Buffer.from("hello");
const prefaceBytes = 24;
const responseHead = [":status", "200", "content-type", "application/grpc"];

/** A client with a virtual clock. The test plays the server on fake sockets. */
class ClientSetup {
  readonly clock: VirtualClock;
  readonly sockets: FakeSocket[] = [];
  readonly states: string[] = [];
  readonly client: GrpcClient;
  refuse = false;

  constructor(
    options: Partial<GrpcClientOptions> = {},
    clock: VirtualClock = new VirtualClock({ startMs: 1_000_000 }),
  ) {
    this.clock = clock;
    const connect = (): ReturnType<FakeSocket["asSocket"]> => {
      if (this.refuse) throw new Error("refused");
      const socket = new FakeSocket();
      this.sockets.push(socket);
      return socket.asSocket();
    };
    this.client = new GrpcClient({
      target: { connect },
      clock: this.clock,
      random: { below: (bound) => Math.floor(bound / 2), u64: () => 0n },
      onState: (state) => this.states.push(state),
      ...options,
    });
  }

  /** Returns the server's side of the newest connection. The server has already sent its settings. */
  accept(...settings: (readonly [number, number])[]): RawPeer {
    const peer = new RawPeer(this.sockets.at(-1) as FakeSocket, this.clock);
    peer.socket.take();
    peer.send(settingsFrame(...settings));
    return peer;
  }

  /** Makes a unary call and records how it ends. */
  unary(options: GrpcCallOptions = {}, path = "/test.Echo/Say"): { outcome: string; cancel: () => void } {
    const result = { outcome: "pending", cancel: () => {} };
    const call = this.client.unary(path, hello, options, (error, reply) => {
      result.outcome =
        error === undefined ? `ok ${Buffer.from(reply?.message ?? []).toString()}` : `${error.code} ${error.details}`;
    });
    result.cancel = () => call.cancel();
    return result;
  }
}

/** Sends a complete successful response. */
function answer(peer: RawPeer, streamId: number, body: Uint8Array): void {
  const end = peer.headers(streamId, ["grpc-status", "0"], Flag.endHeaders | Flag.endStream);
  peer.send(peer.headers(streamId, responseHead), peer.data(streamId, grpcMessage(body), false), end);
}

function requests(frames: readonly Frame[]): number[] {
  return frames.filter((one) => one.type === FrameType.headers).map((one) => one.streamId);
}

describe("unary calls of a client", () => {
  test("the first call connects, and is sent when the server's settings have arrived", () => {
    const setup = new ClientSetup({ authority: "example", userAgent: "tester" });
    const call = setup.unary({ metadata: new Metadata().add("token", "t"), timeoutMs: 5000 });
    expect(setup.sockets[0]?.take().subarray(0, 3).toString()).toBe("PRI");
    const peer = setup.accept();
    const [ack, head, body] = peer.receive();
    expect(ack?.type).toBe(FrameType.settings);
    expect(head?.fields).toEqual({
      ":method": "POST",
      ":scheme": "http",
      ":path": "/test.Echo/Say",
      ":authority": "example",
      "content-type": "application/grpc",
      te: "trailers",
      "user-agent": "tester",
      "grpc-timeout": "5000000u",
      token: "t",
    });
    expect(body?.payload).toEqual(grpcMessage(hello));
    expect(body?.flags).toBe(Flag.endStream);
    answer(peer, 1, Buffer.from("there"));
    expect(call.outcome).toBe("ok there");
    expect(setup.states).toEqual(["connecting", "ready"]);
    expect(setup.client.deadlines.size).toBe(0);
  });

  test("a failed call has the code, the message and the trailers of the server", () => {
    const setup = new ClientSetup();
    let trailer: string | undefined;
    setup.client.unary("/test.Echo/Say", hello, {}, (error) => {
      trailer = `${error?.code} ${error?.details} ${error?.trailers.get("x-more")}`;
    });
    const peer = setup.accept();
    const fields = [...responseHead, "grpc-status", "5", "grpc-message", "n%C3%B6", "x-more", "1"];
    peer.send(peer.headers(1, fields, Flag.endHeaders | Flag.endStream));
    expect(trailer).toBe("5 nö 1");
  });

  test.each([
    ["an HTTP status", [":status", "503"], Flag.endHeaders | Flag.endStream, "14 unexpected HTTP status code 503"],
    [
      "an HTTP page",
      [":status", "404", "content-type", "text/html"],
      Flag.endHeaders,
      "12 unexpected HTTP status code 404",
    ],
    [
      "another content-type",
      [":status", "200", "content-type", "text/html"],
      Flag.endHeaders,
      '2 unexpected content-type "text/html"',
    ],
    ["no status", responseHead, Flag.endHeaders | Flag.endStream, "13 the server ended the call without a status"],
  ])("a response with %s fails the call", (_what, fields, flags, outcome) => {
    const setup = new ClientSetup();
    const call = setup.unary();
    const peer = setup.accept();
    peer.send(peer.headers(1, fields, flags));
    expect(call.outcome).toBe(outcome);
  });

  test("an exceeded deadline fails the call and resets the stream", () => {
    const setup = new ClientSetup();
    const call = setup.unary({ timeoutMs: 100 });
    const peer = setup.accept();
    peer.receive();
    setup.clock.advanceSync(130);
    expect(call.outcome).toBe("4 context deadline exceeded");
    setup.clock.advanceSync(200);
    const [reset] = peer.receive();
    expect(reset?.payload.readUInt32BE(0)).toBe(ErrorCode.cancel);
  });

  test("calls that are cancelled at once are reset later and only without a response, because servers limit this", () => {
    const setup = new ClientSetup();
    setup.unary();
    const peer = setup.accept();
    for (let i = 0; i < 3; i++) setup.unary().cancel();
    setup.clock.advanceSync(90);
    setup.unary().cancel();
    setup.clock.advanceSync(90);
    const resets = (): number[] =>
      peer.receive().flatMap(({ type, streamId }) => (type === FrameType.rstStream ? [streamId] : []));
    expect(resets()).toEqual([]);
    answer(peer, 5, hello);
    setup.clock.advanceSync(30);
    expect(resets()).toEqual([3, 7, 9]);
    setup.clock.advanceSync(1000);
    setup.unary().cancel();
    setup.client.close().catch(() => undefined);
    expect(resets()).toEqual([11]);
  });

  test("a stream that the server cancels at the deadline ends with DEADLINE_EXCEEDED", () => {
    const setup = new ClientSetup();
    const call = setup.unary({ timeoutMs: 100 });
    const peer = setup.accept();
    setup.clock.advanceSync(100);
    peer.send(frame(FrameType.rstStream, 0, 1, uint32(ErrorCode.cancel)));
    expect(call.outcome).toBe("4 context deadline exceeded");
  });

  test("calls can be cancelled before they are sent, directly or by a signal", () => {
    const setup = new ClientSetup();
    const abort = new AbortController();
    const calls = [setup.unary(), setup.unary({ signal: abort.signal }), setup.unary()];
    calls[0]?.cancel();
    abort.abort();
    expect(calls.map((call) => call.outcome)).toEqual(["1 context canceled", "1 context canceled", "pending"]);
    expect(setup.unary({ signal: abort.signal }).outcome).toBe("1 context canceled");
    const peer = setup.accept();
    expect(requests(peer.receive())).toEqual([1]);
  });

  test("calls over the server's limit of concurrent streams wait for a free stream", () => {
    const setup = new ClientSetup();
    const calls = [setup.unary(), setup.unary(), setup.unary()];
    const peer = setup.accept([SettingId.maxConcurrentStreams, 2]);
    expect(requests(peer.receive())).toEqual([1, 3]);
    answer(peer, 1, hello);
    expect(requests(peer.receive())).toEqual([5]);
    expect(calls.map((call) => call.outcome)).toEqual(["ok hello", "pending", "pending"]);
  });
});

test("large responses wait for each other when they need too much memory together", () => {
  const clock = new VirtualClock({ startMs: 1_000_000 });
  const size = 1024 * 1024;
  const setup = new ClientSetup(
    { responseMemory: new GrpcResponseLimiter(clock, poolWith({ responses: 6 * size })) },
    clock,
  );
  const read = { isRead: true };
  const calls = [setup.unary(), setup.unary(), setup.unary(), setup.unary(read), setup.unary(read)];
  const peer = setup.accept();
  peer.receive();
  const message = grpcMessage(Buffer.alloc(size, "v"));
  const firstBytes = 48 * 1024;
  const send = (streamId: number, from: number, to: number): void => {
    for (let at = from; at < to; at += 16_000) {
      peer.send(peer.data(streamId, message.subarray(at, Math.min(at + 16_000, to)), false));
    }
  };
  const begin = (streamId: number): void => {
    peer.send(peer.headers(streamId, responseHead));
    send(streamId, 0, firstBytes);
  };
  const finish = (streamId: number): void => {
    send(streamId, firstBytes, message.length);
    peer.send(peer.headers(streamId, ["grpc-status", "0"], Flag.endHeaders | Flag.endStream));
  };
  /** Returns the streams that received a frame of this type since the last call. */
  const streamsWith = (frames: readonly Frame[], type: number): number[] => [
    ...new Set(frames.filter((one) => one.type === type && one.streamId > 0).map(({ streamId }) => streamId)),
  ];
  for (const id of [1, 3, 5, 7, 9]) begin(id);
  const first = peer.receive();
  // A response is received if those on their way have less than a quarter of the memory.
  expect(streamsWith(first, FrameType.windowUpdate)).toEqual([1, 3]);
  // Servers need not keep the responses to reads.
  expect(streamsWith(first, FrameType.rstStream)).toEqual([7, 9]);
  calls[4]?.cancel();
  finish(1);
  finish(3);
  const then = peer.receive();
  expect(requests(then)).toEqual([11]);
  expect(streamsWith(then, FrameType.windowUpdate)).toContain(5);
  begin(11);
  finish(11);
  finish(5);
  const ok = size + "ok ".length;
  expect(calls.map(({ outcome }) => outcome.length)).toEqual([ok, ok, ok, ok, "1 context canceled".length]);
});

test("a limit for large responses does not slow down streams, which their readers can pause", () => {
  const clock = new VirtualClock({ startMs: 1_000_000 });
  const setup = new ClientSetup({ responseMemory: new GrpcResponseLimiter(clock, poolWith({ responses: 0 })) }, clock);
  setup.client.stream("/test.Test/Stream");
  const peer = setup.accept();
  const extended = peer.receive().filter(({ type, streamId }) => type === FrameType.windowUpdate && streamId > 0);
  expect(extended.map(({ payload }) => payload.readUInt32BE(0))).toEqual([1024 * 1024]);
});

describe("connections of a client", () => {
  test("without a connection, calls fail unless they use waitForReady, and the client backs off", () => {
    const setup = new ClientSetup({ backoff: { baseMs: 1000, factor: 2, jitter: 0 } });
    setup.refuse = true;
    const failed = setup.unary();
    const patient = setup.unary({ waitForReady: true });
    expect(failed.outcome).toMatch(/^14 connection error: .*refused/);
    expect(setup.unary().outcome).toMatch(/^14 /);
    setup.clock.advanceSync(1000);
    setup.refuse = false;
    setup.clock.advanceSync(1900);
    expect(setup.sockets).toHaveLength(0);
    setup.clock.advanceSync(200);
    expect(setup.sockets).toHaveLength(1);
    const peer = setup.accept();
    answer(peer, 1, hello);
    expect(patient.outcome).toBe("ok hello");
    expect(setup.states).toEqual([
      "connecting",
      "failed",
      "idle",
      "connecting",
      "failed",
      "idle",
      "connecting",
      "ready",
    ]);
  });

  test("if a TLS server closes a connection without a reason, the error of an earlier attempt tells it", () => {
    const setup = new ClientSetup({ backoff: { baseMs: 1000, factor: 1, jitter: 0 } });
    const attempt = (end: (socket: FakeSocket) => void): string => {
      const call = setup.unary();
      end(setup.sockets.at(-1) as FakeSocket);
      setup.clock.advanceSync(1001);
      return call.outcome;
    };
    const alert = "8A:error:0A00045C:SSL routines:ssl3_read_bytes:tlsv13 alert certificate required:a.c:1:SSL alert";
    expect(attempt((socket) => socket.destroy())).toMatch(/: the connection was closed"$/);
    expect(attempt((socket) => socket.destroy(new Error(alert)))).toMatch(/: tls: tlsv13 alert certificate required"$/);
    expect(attempt((socket) => socket.destroy())).toMatch(/: tls: tlsv13 alert certificate required"$/);
    expect(attempt((socket) => socket.destroy(new Error("refused")))).toMatch(/: refused"$/);
  });

  test("each waiting call is sent once, even if one of them ends another while it begins", () => {
    const setup = new ClientSetup();
    const stream = setup.client.stream("/test.Echo/Stream");
    stream.write(Buffer.alloc(70_000));
    stream.onDrain(() => stream.cancel());
    for (let i = 0; i < 3; i++) setup.unary();
    expect(requests(setup.accept().receive())).toEqual([1, 3, 5, 7]);
  });

  test("calls that have ended no longer count among those that wait for a connection", () => {
    const setup = new ClientSetup({ waitingCallsMax: 2 });
    for (let i = 0; i < 5; i++) setup.unary().cancel();
    const call = setup.unary();
    answer(setup.accept(), 1, hello);
    expect(call.outcome).toBe("ok hello");
  });

  test("after a successful connection, the backoff starts again with the shortest pause", () => {
    const setup = new ClientSetup({ backoff: { baseMs: 1000, factor: 2, jitter: 0 } });
    setup.refuse = true;
    setup.unary({ waitForReady: true });
    setup.clock.advanceSync(62_000);
    setup.refuse = false;
    setup.clock.advanceSync(1_000);
    answer(setup.accept(), 1, hello);
    setup.refuse = true;
    setup.sockets[0]?.destroy();
    const call = setup.unary({ waitForReady: true });
    setup.refuse = false;
    setup.clock.advanceSync(1001);
    answer(setup.accept(), 1, hello);
    expect(call.outcome).toBe("ok hello");
  });

  test("the connection fails if the server sends no settings before the timeout", () => {
    const setup = new ClientSetup({ connectTimeoutMs: 3000 });
    const call = setup.unary();
    setup.clock.advanceSync(3001);
    expect(call.outcome).toMatch(/^14 .*did not answer within 3 s/);
    expect(setup.sockets[0]?.destroyed).toBe(true);
  });

  test.each([false, true])(
    "a slow connection outlives its timeout, and serves later calls (marked: %s)",
    (isMarked) => {
      const setup = new ClientSetup({ connectTimeoutMs: 2000, connectMsMax: 8000, isMarked });
      const first = setup.unary();
      setup.clock.advanceSync(3000);
      if (!isMarked) expect(first.outcome).toMatch(/^14 .*Error while dialing: the server did not answer within 2 s/);
      const call = isMarked ? first : setup.unary();
      answer(setup.accept(), 1, hello);
      expect([call.outcome, setup.sockets.length]).toEqual(["ok hello", 1]);
    },
  );

  test("a slow connection is given up at its longest time", () => {
    const setup = new ClientSetup({ connectTimeoutMs: 2000, connectMsMax: 8000 });
    setup.unary();
    setup.clock.advanceSync(7999);
    expect(setup.sockets[0]?.destroyed).toBe(false);
    setup.clock.advanceSync(2);
    expect(setup.sockets[0]?.destroyed).toBe(true);
  });

  test.each([0, -1000])("a connect timeout of %i ms disables the timeout", (connectTimeoutMs) => {
    const setup = new ClientSetup({ connectTimeoutMs });
    const call = setup.unary();
    setup.clock.advanceSync(3_600_000);
    answer(setup.accept(), 1, hello);
    expect(call.outcome).toBe("ok hello");
  });

  test("running calls fail with their connection, and the next call connects again", () => {
    const setup = new ClientSetup();
    const call = setup.unary();
    setup.accept();
    setup.sockets[0]?.destroy();
    expect(call.outcome).toBe("14 connection lost: the connection was closed");
    const next = setup.unary();
    answer(setup.accept(), 1, hello);
    expect(next.outcome).toBe("ok hello");
  });

  test("after GOAWAY, unprocessed calls move to a new connection and the others end on the old one", () => {
    const setup = new ClientSetup();
    const first = setup.unary();
    const second = setup.unary();
    const peer = setup.accept();
    peer.receive();
    peer.send(frame(FrameType.goAway, 0, 0, Buffer.concat([uint32(1), uint32(0)])));
    const other = setup.accept();
    expect(requests(other.receive())).toEqual([1]);
    answer(other, 1, Buffer.from("new"));
    answer(peer, 1, Buffer.from("old"));
    expect([first?.outcome, second?.outcome]).toEqual(["ok old", "ok new"]);
    expect(peer.socket.ended).toBe(true);
  });

  test("a refused call is retried, but only a limited number of times", () => {
    const setup = new ClientSetup();
    const call = setup.unary();
    const peer = setup.accept();
    let sent = 0;
    for (let id = 1; call.outcome === "pending" && id < 99; id += 2) {
      sent += requests(peer.receive()).length;
      peer.send(frame(FrameType.rstStream, 0, id, uint32(ErrorCode.refusedStream)));
    }
    expect(call.outcome).toBe("14 the server refused the stream");
    expect(sent).toBe(5);
  });

  test("keepalive pings a silent server while calls are open, and closes the connection without an answer", () => {
    const setup = new ClientSetup({ keepalive: { timeMs: 30_000, timeoutMs: 10_000 } });
    const call = setup.unary();
    const peer = setup.accept();
    peer.receive();
    setup.clock.advanceSync(61_000);
    expect(peer.receive().map((one) => one.type)).toEqual([FrameType.ping]);
    setup.clock.advanceSync(10_000);
    expect(call.outcome).toMatch(/^14 .*keepalive/);
  });

  test("keepalive continues as long as the server answers the pings", () => {
    const setup = new ClientSetup({ keepalive: { timeMs: 30_000, timeoutMs: 10_000 } });
    const call = setup.unary();
    const peer = setup.accept();
    peer.receive();
    let pings = 0;
    for (let seconds = 0; seconds < 300; seconds++) {
      setup.clock.advanceSync(1000);
      for (const { type, payload } of peer.receive()) {
        if (type !== FrameType.ping) continue;
        pings += 1;
        peer.send(frame(FrameType.ping, Flag.ack, 0, payload));
      }
    }
    expect([call.outcome, pings > 3]).toEqual(["pending", true]);
  });

  test("calls that wait for a free stream move to the next connection when theirs ends", () => {
    const setup = new ClientSetup();
    const calls = [setup.unary(), setup.unary()];
    setup.accept([SettingId.maxConcurrentStreams, 1]);
    setup.sockets[0]?.destroy();
    answer(setup.accept(), 1, hello);
    expect(calls.map(({ outcome }) => outcome)).toEqual(["14 connection lost: the connection was closed", "ok hello"]);
  });

  test("a late close event of a failed socket does not affect the next connection", () => {
    const sockets: FakeSocket[] = [];
    const connect = (): ReturnType<FakeSocket["asSocket"]> => {
      const socket = new FakeSocket();
      socket.connecting = true;
      sockets.push(socket);
      return socket.asSocket();
    };
    const setup = new ClientSetup({ target: { connect }, backoff: { baseMs: 1, jitter: 0 } });
    setup.unary();
    sockets[0]?.emit("error", new Error("refused"));
    setup.clock.advanceSync(1);
    const call = setup.unary();
    sockets[0]?.emit("close");
    sockets[1]?.emit("connect");
    setup.sockets.push(...sockets);
    answer(setup.accept(), 1, hello);
    expect(call.outcome).toBe("ok hello");
  });

  test("close fails waiting calls, lets running calls end, and refuses new calls", async () => {
    const setup = new ClientSetup();
    const call = setup.unary();
    const peer = setup.accept();
    const closed = setup.client.close();
    expect(setup.unary().outcome).toMatch(/^1 .*closing/);
    answer(peer, 1, hello);
    expect(call.outcome).toBe("ok hello");
    setup.clock.advanceSync(1100);
    await closed;
    expect(peer.socket.destroyed).toBe(true);
  });

  test.each([
    ["garbage", Buffer.from("HTTP/1.1 400 Bad Request\r\n\r\n")],
    ["push", frame(FrameType.pushPromise, 0, 1, Buffer.alloc(8))],
    ["headers of a stream nobody opened", frame(FrameType.headers, Flag.endHeaders, 99, Buffer.from([0x88]))],
  ])("a server that sends %s loses the connection, and the call fails", (_what, bytes) => {
    const setup = new ClientSetup();
    const call = setup.unary();
    setup.accept().send(bytes);
    expect(call.outcome).toMatch(/^14 /);
    setup.clock.advanceSync(1100);
    expect(setup.sockets[0]?.destroyed).toBe(true);
  });
});

describe("streams of a client", () => {
  test("messages written before the connection is ready are sent in order, with the half-close", () => {
    const setup = new ClientSetup();
    const call = setup.client.stream("/test.Echo/Stream");
    call.write(Buffer.from("a"));
    call.write(Buffer.from("b"));
    call.end();
    const data = setup
      .accept()
      .receive()
      .filter((one) => one.type === FrameType.data);
    expect(Buffer.concat(data.map((one) => one.payload))).toEqual(
      Buffer.concat([grpcMessage(Buffer.from("a")), grpcMessage(Buffer.from("b"))]),
    );
    expect(data.at(-1)?.flags).toBe(Flag.endStream);
  });

  test("headers, messages and status arrive in order, and a paused call delivers neither messages nor status", () => {
    const setup = new ClientSetup();
    const call = setup.client.stream("/test.Echo/Stream");
    const seen: string[] = [];
    call.onHeaders((headers) => seen.push(`headers ${headers.get("x-a")}`));
    call.onMessage((message) => {
      seen.push(Buffer.from(message).toString());
      if (seen.length === 2) call.pause();
    });
    call.onStatus((status) => seen.push(`status ${status.code}`));
    const peer = setup.accept();
    peer.send(peer.headers(1, [...responseHead, "x-a", "1"]));
    peer.send(peer.data(1, Buffer.concat(["a", "b", "c"].map((text) => grpcMessage(Buffer.from(text)))), false));
    peer.send(peer.headers(1, ["grpc-status", "0"], Flag.endHeaders | Flag.endStream));
    expect(seen).toEqual(["headers 1", "a"]);
    call.resume();
    expect(seen).toEqual(["headers 1", "a", "b", "c", "status 0"]);
  });

  test("write returns false when the server's window is full, and onDrain follows", () => {
    const setup = new ClientSetup();
    const call = setup.client.stream("/test.Echo/Stream");
    let drained = 0;
    call.onDrain(() => {
      drained += 1;
    });
    const peer = setup.accept();
    expect(call.write(Buffer.alloc(200_000))).toBe(false);
    peer.receive();
    peer.send(
      frame(FrameType.windowUpdate, 0, 0, uint32(1 << 20)),
      frame(FrameType.windowUpdate, 0, 1, uint32(1 << 20)),
    );
    expect(drained).toBe(1);
  });

  test("a call that is cancelled in its message listener delivers no more messages", () => {
    const setup = new ClientSetup();
    const call = setup.client.stream("/test.Echo/Stream");
    const seen: string[] = [];
    call.onMessage((message) => {
      seen.push(Buffer.from(message).toString());
      call.cancel();
    });
    call.onStatus((status) => seen.push(`status ${status.code}`));
    const peer = setup.accept();
    peer.send(peer.headers(1, responseHead));
    peer.send(peer.data(1, Buffer.concat(["a", "b"].map((text) => grpcMessage(Buffer.from(text)))), false));
    peer.send(peer.headers(1, ["grpc-status", "0"], Flag.endHeaders | Flag.endStream));
    expect(seen).toEqual(["a", `status ${Status.canceled}`]);
  });
});

test("a connection starts with the preface and the client's settings", () => {
  const setup = new ClientSetup();
  setup.client.connect();
  const peer = new RawPeer(setup.sockets[0] as FakeSocket, setup.clock);
  const [settings] = peer.receive(prefaceBytes);
  expect(settings?.type).toBe(FrameType.settings);
});

test("a server that sends endless zero bytes gets PROTOCOL_ERROR and is disconnected", () => {
  const setup = new ClientSetup();
  const call = setup.unary();
  const socket = setup.sockets[0] as FakeSocket;
  const peer = new RawPeer(socket, setup.clock);
  const zeros = Buffer.alloc(1 << 20);
  peer.send(zeros);
  expect(peer.goAwayCode(peer.receive(prefaceBytes))).toBe(ErrorCode.protocolError);
  expect(socket.ended).toBe(true);
  for (let i = 0; i < 64 && !socket.destroyed; i++) peer.send(zeros);
  expect(socket.destroyed).toBe(true);
  expect(call.outcome).not.toBe("ok ");
});
