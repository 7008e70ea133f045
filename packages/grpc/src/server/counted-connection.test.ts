import { expect, test, vi } from "vitest";
import { ErrorCode, FrameType } from "../h2/frames.ts";
import { frame, grpcMessage } from "../testing/raw-peer.ts";
import { ServerSetup } from "../testing/server-setup.ts";

function connected(lastingPaths = []) {
  const counted = { hasCall: undefined, close: undefined, onIdle: vi.fn(), hold: vi.fn(), admitsStream: vi.fn() };
  const setup = new ServerSetup({ countedConnection: () => counted, lastingPaths: new Set(lastingPaths) });
  return { counted, clock: setup.clock, peer: setup.open() };
}

test("a connection has a call until its response is sent, and is then reported as idle once", () => {
  const { counted, clock, peer } = connected();
  peer.send(peer.request(1, "/test.Echo/Say"));
  clock.advanceSync(5000);
  peer.socket.stalled = true;
  peer.send(peer.data(1, grpcMessage(Buffer.from("hello")), true));
  clock.advanceSync(5000);
  expect([counted.hasCall(), counted.onIdle.mock.calls.length]).toEqual([true, 0]);
  peer.socket.drain();
  clock.advanceSync(5000);
  expect([counted.hasCall(), counted.onIdle.mock.calls.length]).toEqual([false, 1]);
  counted.close("no room");
  expect([peer.goAwayCode(peer.receive()), peer.socket.destroyed]).toEqual([ErrorCode.noError, true]);
});

test("an incomplete header block counts for its connection, and an open call does not protect it", () => {
  const { counted, peer } = connected();
  peer.send(peer.request(1, "/test.Echo/Say"), frame(FrameType.headers, 0, 3, Buffer.alloc(10_000)));
  peer.send(frame(FrameType.continuation, 0, 3, Buffer.alloc(5000)).subarray(0, 100));
  expect([counted.hold.mock.lastCall, counted.hasCall()]).toEqual([[25_000], false]);
  expect(counted.onIdle).toHaveBeenCalledOnce();
});

test.each([
  [["/test.Echo/Say"], false, [ErrorCode.refusedStream]],
  [["/test.Echo/Say"], true, []],
  [["/test.Echo/Other"], false, []],
])("with the lasting methods %j and room for a stream %s, a call is reset with %j", (paths, hasRoom, codes) => {
  const { counted, peer } = connected(paths);
  counted.admitsStream.mockReturnValue(hasRoom);
  peer.send(peer.request(1, "/test.Echo/Say"));
  const resets = peer.receive().filter(({ type }) => type === FrameType.rstStream);
  expect([resets.map(({ payload }) => payload.readUInt32BE(0)), peer.socket.destroyed]).toEqual([codes, false]);
});
