/** Whole HTTP/2 connections: of clients to our server, and of our client to a server. */
import type { Socket } from "node:net";
import { concatBytes, type Random, utf8Encode } from "@quorate/base";
import { VirtualClock } from "@quorate/base/testing";
import { GrpcClient, GrpcServer } from "@quorate/grpc";
import {
  clientPreface,
  FakeSocket,
  frame,
  grpcMessage,
  HpackEncoder,
  settingsFrame,
  uint32,
} from "@quorate/grpc/testing";
import { readInParts } from "../engine/cuts.ts";
import { type HeaderChoices, mutatedFrames } from "../engine/http2-frames.ts";
import { expectSame, type Target } from "../engine/target.ts";

const block = (encoder: HpackEncoder, fields: readonly string[]): Uint8Array => Uint8Array.from(encoder.encode(fields));

/** Limits that a short input can reach. The number of resets in one chunk depends on the chunks. */
const flood = { idleFramesMax: 20, faultsMax: Number.POSITIVE_INFINITY };

const commonHeaders: HeaderChoices = {
  "content-type": ["application/grpc", "application/grpc+proto", "text/plain", undefined],
  "content-length": [undefined, undefined, "0", "10", "-1"],
  "grpc-encoding": ["gzip", "identity", "snappy", undefined],
  "x-bin": [undefined, "AAEC", "A,B", "!", "A".repeat(1000)],
};
const requestHeaders: HeaderChoices = {
  ":method": ["POST", "GET", "HEAD", "CONNECT"],
  ":scheme": ["http"],
  ":path": ["/t.T/Talk", "/t.T/Say", "/t.T/Wait", "/t.T/Pause", "/other"],
  ":authority": ["a", undefined],
  ...commonHeaders,
  "grpc-timeout": [undefined, "1n", "1S", "0m", "99999999H", "S"],
};
const trailerHeaders: HeaderChoices = {
  "grpc-status": ["0", "14", "99", "-1", "", undefined],
  "grpc-message": [undefined, "%", "%ff%00", "a"],
  "grpc-status-details-bin": [undefined, "CAU", "!"],
};
const responseHeaders: HeaderChoices = { ":status": ["200", "100", "404", "503", "x"], ...commonHeaders };

function serve(parts: readonly Buffer[]): unknown {
  const clock = new VirtualClock({ startMs: 1_000_000 });
  const log: string[] = [];
  const observer = {
    connectionFailed: (_peer: unknown, code: number, reason: string) => void log.push(`failed ${code} ${reason}`),
    callStarted: (path: string) => void log.push(`started ${path}`),
    callEnded: (path: string, _streaming: boolean, code: number) => void log.push(`ended ${path} ${code}`),
  };
  const server = new GrpcServer({
    clock,
    observer,
    flood,
    maxConcurrentStreams: 3,
    headerBytesMax: 1000,
    receiveMessageBytesMax: 1000,
    http1: (socket) => void socket.destroy(),
    http2: (exchange) => exchange.respond(200, [], concatBytes([utf8Encode(exchange.path), exchange.body])),
  });
  server.unary("/t.T/Say", (call) => call.respond(call.message));
  server.stream("/t.T/Talk", (call) => {
    call.onMessage((message) => void call.write(message));
    call.onHalfClose(() => call.end());
  });
  server.unary("/t.T/Wait", (call) => {
    log.push(`${call.authority} ${call.metadata.getBytes("x-bin")?.length}`);
    call.onCancel((reason) => void log.push(reason));
    clock.startTimer(1500, () => call.respond(new Uint8Array(100)));
  });
  server.stream("/t.T/Pause", (call) => {
    call.onMessage((message) => {
      call.write(message);
      call.pause();
      clock.startTimer(600, () => call.resume());
    });
    call.onHalfClose(() => call.end());
  });
  const socket = new FakeSocket();
  server.attach(socket.asSocket());
  for (const part of parts) if (!socket.destroyed) socket.emit("data", part);
  clock.runTurns();
  // Some connections stay open until their deadlines and timeouts have passed.
  if (log.length % 2 === 1) clock.advanceSync(12_000);
  const sent = socket.take().toString("hex");
  server.verify();
  socket.destroy();
  clock.advanceSync(2000);
  expectSame([server.stats.connections, server.deadlines.size], [0, 0], "something is left after the end");
  return { log, sent };
}

/** The input follows the preface. */
export const http2Server: Target = {
  name: "http2-server",
  words: ["/t.T/Say", "/t.T/Talk", "application/grpc", "POST", "grpc-timeout"],
  seeds: () => {
    const headers = (path: string): Uint8Array => {
      const fields = [":method", "POST", ":scheme", "http", ":path", path, "content-type", "application/grpc"];
      return block(new HpackEncoder(), [...fields, "te", "trailers", "grpc-timeout", "1S"]);
    };
    const hello = grpcMessage(utf8Encode("hello"));
    const calls = ["/t.T/Say", "/t.T/Talk"].map((path) =>
      concatBytes([
        settingsFrame([4, 100], [1, 0]),
        frame(1, 4, 1, headers(path)),
        frame(0, 1, 1, hello),
        frame(8, 0, 0, uint32(1000)),
        frame(6, 0, 0, new Uint8Array(8)),
        frame(1, 4, 3, headers(path)),
        frame(3, 0, 3, uint32(8)),
      ]),
    );
    // The second message ends the call, and the third one is incomplete.
    const messages = concatBytes([hello, hello, hello.subarray(0, 8)]);
    return [...calls, concatBytes([settingsFrame(), frame(1, 4, 1, headers("/t.T/Say")), frame(0, 0, 1, messages)])];
  },
  mutate: (input, random) => mutatedFrames(input, random, [requestHeaders]),
  microsecondsPerByte: 12,
  run: (input) => void readInParts(concatBytes([clientPreface, input]), serve),
};

const noRandom: Random = { below: () => 0, u64: () => 0n };

function ask(parts: readonly Buffer[]): unknown {
  const clock = new VirtualClock({ startMs: 1_000_000 });
  const log: string[] = [];
  const socket = new FakeSocket();
  const sockets = [socket.asSocket()];
  const connect = (): Socket => {
    const next = sockets.pop();
    if (next === undefined) throw new Error("there is only one connection");
    return next;
  };
  const client = new GrpcClient({
    target: { connect },
    clock,
    random: noRandom,
    headerBytesMax: 1000,
    receiveMessageBytesMax: 1000,
  });
  client.unary("/t.T/Say", utf8Encode("hello"), {}, (error, reply) => {
    log.push(error === undefined ? `reply ${Buffer.from(reply?.message ?? []).toString("hex")}` : String(error));
  });
  const stream = client.stream("/t.T/Talk");
  stream.onMessage((message) => void log.push(`message ${Buffer.from(message).toString("hex")}`));
  stream.onStatus((status) => void log.push(`end ${status.code} ${status.message}`));
  // All in one turn: whether a WINDOW_UPDATE is valid depends on the data that earlier turns have sent.
  for (const part of parts) if (!socket.destroyed) socket.emit("data", part);
  clock.runTurns();
  socket.destroy();
  clock.runTurns();
  client.close().catch(() => undefined);
  clock.advanceSync(100);
  expectSame(log.filter((line) => !line.startsWith("message")).length, 2, "not every call has one end");
  return log;
}

export const http2Client: Target = {
  name: "http2-client",
  words: ["grpc-status", "grpc-message", "200"],
  seeds: () => {
    const encoder = new HpackEncoder();
    const headers = block(encoder, [":status", "200", "content-type", "application/grpc"]);
    const trailers = block(encoder, ["grpc-status", "5", "grpc-message", "not%20found"]);
    return [1, 3].map((stream) =>
      concatBytes([
        settingsFrame([3, 10]),
        frame(1, 4, stream, headers),
        frame(0, 0, stream, grpcMessage(utf8Encode("hello"))),
        frame(1, 5, stream, trailers),
        frame(7, 0, 0, new Uint8Array(8)),
      ]),
    );
  },
  mutate: (input, random) =>
    mutatedFrames(input, random, [responseHeaders, trailerHeaders, { ...responseHeaders, ...trailerHeaders }]),
  microsecondsPerByte: 12,
  run: (input) => void readInParts(input, ask),
};
