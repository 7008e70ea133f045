import { expect, test } from "vitest";
import { Flag, FrameType } from "../h2/frames.ts";
import { frame } from "../testing/raw-peer.ts";
import { ServerSetup } from "../testing/server-setup.ts";

const hello = Buffer.from("hello");

test("the server acknowledges the BDP ping of grpc-go with its next response, or after two seconds", () => {
  const setup = new ServerSetup();
  const calls = [];
  setup.server.unary("/test.Echo/Wait", (call) => calls.push(call));
  const peer = setup.open();
  const payload = Buffer.from([2, 4, 16, 16, 9, 14, 7, 7]);
  const ping = frame(FrameType.ping, 0, 0, payload);
  const ack = { type: FrameType.ping, flags: Flag.ack, payload };
  peer.send(ping, peer.unary(1, "/test.Echo/Wait", hello));
  expect(peer.receive()).toEqual([]);
  calls[0].respond(hello);
  expect(peer.receive()).toMatchObject([{}, { type: FrameType.data }, {}, ack]);
  peer.send(ping);
  expect(peer.receive()).toEqual([]);
  setup.clock.advanceSync(2100);
  expect(peer.receive()).toMatchObject([ack]);
  peer.send(ping, ping);
  expect(peer.receive()).toMatchObject([ack, ack]);
});
