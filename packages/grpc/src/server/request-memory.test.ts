/** The memory of the requests of all connections together is limited. */
import { gzipSync } from "node:zlib";
import { Status } from "@quorate/base";
import { poolWith } from "@quorate/base/testing";
import { expect, test } from "vitest";
import { ErrorCode, FrameType } from "../h2/frames.ts";
import { frame, grpcMessage, uint32 } from "../testing/raw-peer.ts";
import { ServerSetup } from "../testing/server-setup.ts";
import type { ServerCall } from "./calls.ts";

const hello = Buffer.from("hello");

test("large requests are refused while others of the limit are processed, until their handlers end", () => {
  const setup = new ServerSetup({ memory: poolWith({ requests: 100_000 }) });
  const calls: ServerCall[] = [];
  setup.server.unary("/test.Slow/Take", (call) => calls.push(call));
  const peer = setup.open();
  const large = gzipSync(Buffer.alloc(60_000));
  let id = -1;
  const send = (body: Buffer): void => {
    id += 2;
    peer.send(
      peer.request(id, "/test.Slow/Take", ["grpc-encoding", "gzip"]),
      peer.data(id, grpcMessage(body, true), true),
    );
  };
  for (const body of [large, large, gzipSync(hello)]) send(body);
  expect(calls.map(({ message }) => message.length)).toEqual([60_000, 5]);
  const statuses = (): string[] => peer.receive().flatMap(({ fields }) => fields["grpc-status"] ?? []);
  expect(statuses()).toEqual([String(Status.resourceExhausted)]);
  // The handler does not know that the client has cancelled the call, and keeps the request.
  peer.send(frame(FrameType.rstStream, 0, 1, uint32(ErrorCode.cancel)));
  send(large);
  expect(statuses()).toEqual([String(Status.resourceExhausted)]);
  calls[0]?.respond(hello);
  send(large);
  expect(calls.map(({ message }) => message.length)).toEqual([0, 5, 60_000]);
  calls[2]?.onCancel(() => undefined);
  peer.socket.destroy();
  expect(setup.server.requests.bytes).toBe(0);
});

test("calls that wait for very long do not keep their large requests, so others are not refused", () => {
  const setup = new ServerSetup({ memory: poolWith({ requests: 40_000 }) });
  setup.server.unary("/test.Lock/Lock", (call) => call.forgetMessage(10));
  const peer = setup.open();
  for (let id = 1; id < 21; id += 2) peer.send(peer.unary(id, "/test.Lock/Lock", Buffer.alloc(15_000)));
  peer.send(peer.unary(21, "/test.Echo/Say", Buffer.alloc(15_000)));
  const statuses = peer.receive().flatMap(({ fields }) => fields["grpc-status"] ?? []);
  expect(statuses).toEqual(["0"]);
});

test("if clients do not complete their large requests, the oldest ones are refused, and new ones are served", () => {
  const setup = new ServerSetup({ memory: poolWith({ incompleteRequests: 100_000 }) });
  const stalled = Array.from({ length: 10 }, () => {
    const peer = setup.open();
    const half = grpcMessage(Buffer.alloc(60_000)).subarray(0, 15_000);
    peer.send(peer.request(1, "/test.Echo/Say"), peer.data(1, half, false));
    return peer;
  });
  const refused = stalled.filter((peer) => peer.receive().some(({ fields }) => fields["grpc-status"] === "8"));
  expect(refused.length).toBeGreaterThanOrEqual(4);
  expect(refused).toEqual(stalled.slice(0, refused.length));
  const peer = setup.open();
  const message = grpcMessage(Buffer.alloc(15_000));
  peer.send(peer.request(1, "/test.Echo/Say"), peer.data(1, message.subarray(0, 8_000), false));
  peer.send(peer.data(1, message.subarray(8_000), true));
  expect(peer.receive().at(-1)?.fields).toEqual({ "grpc-status": "0" });
});

test("if thousands of requests wait, they do not keep the chunks of received data that they came with", () => {
  const setup = new ServerSetup();
  const waiting: ServerCall[] = [];
  setup.server.unary("/test.Echo/Wait", (call) => void waiting.push(call));
  const peer = setup.open();
  // Each chunk also contains headers. It could contain 64 KiB of data that nobody needs.
  for (let id = 1; waiting.length < 3000; id += 2) peer.send(peer.unary(id, "/test.Echo/Wait", hello));
  const chunkBytes = waiting.map(({ message }) => message.buffer.byteLength);
  expect(chunkBytes.filter((bytes) => bytes > 2 * hello.length)).toHaveLength(2000);
  for (const call of waiting.splice(0)) call.respond(hello);
  peer.receive();
  peer.send(peer.unary(10_001, "/test.Echo/Wait", hello));
  expect(waiting[0]?.message.buffer.byteLength).toBeGreaterThan(2 * hello.length);
});
