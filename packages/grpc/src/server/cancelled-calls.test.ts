/** Clients may cancel any number of calls. Only the memory of the work that they leave behind is limited. */
import { poolWith } from "@quorate/base/testing";
import { expect, test } from "vitest";
import { ErrorCode, FrameType } from "../h2/frames.ts";
import { frame, grpcMessage, type RawPeer, uint32 } from "../testing/raw-peer.ts";
import { ServerSetup } from "../testing/server-setup.ts";
import type { ServerCall } from "./calls.ts";

const hello = Buffer.from("hello");
const idsOf = (length: number): number[] => Array.from({ length }, (_, i) => 1 + 2 * i);
const cancel = (id: number): Buffer => frame(FrameType.rstStream, 0, id, uint32(ErrorCode.cancel));

function isServed(peer: RawPeer, id: number): boolean {
  peer.receive();
  peer.send(peer.unary(id, "/test.Echo/Say", hello));
  return peer.receive().at(-1)?.fields["grpc-status"] === "0";
}

test.each([
  ["know of it", true],
  ["still run", false],
])("a client that cancels 5,000 calls at once keeps its connection, if their handlers %s", (_, listens) => {
  const setup = new ServerSetup();
  setup.server.unary("/test.Echo/Wait", (call) => listens && call.onCancel(() => undefined));
  const peer = setup.open();
  peer.send(
    ...idsOf(5000).flatMap((id) => [peer.unary(id, "/test.Echo/Wait", hello, ["grpc-timeout", "5S"]), cancel(id)]),
  );
  expect(setup.log.filter((line) => line.startsWith("ended"))).toHaveLength(5000);
  expect([isServed(peer, 10_001), setup.server.deadlines.size]).toEqual([true, 0]);
});

test("a flood of cancelled calls reaches only the handlers that fit into the memory, and another client is served", () => {
  const memory = poolWith({ openCalls: 1_000_000 });
  const setup = new ServerSetup({ memory });
  const running: ServerCall[] = [];
  setup.server.unary("/test.Echo/Wait", (call) => running.push(call));
  const peer = setup.open();
  peer.send(...idsOf(5000).flatMap((id) => [peer.unary(id, "/test.Echo/Wait", hello), cancel(id)]));
  expect(running.length).toBeLessThan(1_000_000 / 3072);
  expect([isServed(setup.open(), 1), isServed(peer, 10_001)]).toEqual([true, false]);
  for (const call of running) call.respond(hello);
  expect([memory.openCalls.bytes, isServed(peer, 10_003)]).toEqual([0, true]);
});

test("a client keeps its connection if the requests and resets of 3,000 streams cross their refusals", () => {
  const setup = new ServerSetup();
  setup.server.stream("/test.Echo/Refuse", (stream) => stream.fail(14, "no leader"));
  const peer = setup.open();
  peer.send(...idsOf(3000).map((id) => peer.request(id, "/test.Echo/Refuse")));
  peer.send(...idsOf(3000).flatMap((id) => [peer.data(id, grpcMessage(hello), false), cancel(id)]));
  expect(isServed(peer, 6001)).toBe(true);
});

test("the server names a client whose connection it closes", () => {
  const setup = new ServerSetup();
  const reasons: string[] = [];
  setup.server.onDisconnected = (_peer, reason) => reasons.push(reason);
  const peer = setup.open();
  for (let i = 0; i < 2000; i++) peer.send(frame(FrameType.priority, 0, 99, Buffer.alloc(5)));
  expect(reasons).toEqual(["too many frames without a call"]);
});
