/** Clients may pause and read slowly, until others need the memory that they hold. */
import { MemoryPool } from "@quorate/base";
import { expect, test } from "vitest";
import { ErrorCode, FrameType, SettingId } from "../h2/frames.ts";
import { frame, grpcMessage, type RawPeer, uint32 } from "../testing/raw-peer.ts";
import { ServerSetup } from "../testing/server-setup.ts";
import { SlowReaders } from "./slow-readers.ts";

const kib = 1024;

test("a client that reads just enough counts as stalled, unlike a fast one with large responses", () => {
  const readers = new SlowReaders();
  // The first one needs long because its responses are large. The last one needs little memory.
  const fast = { waitingBytes: 600_000 * kib, sentBytes: 0, kibPerSecond: 2000 };
  const slow = { waitingBytes: 200_000 * kib, sentBytes: 0, kibPerSecond: 100 };
  const small = { waitingBytes: 300 * kib, sentBytes: 0, kibPerSecond: 20 };
  const stalled = new Set();
  for (let second = 0; second < 200; second++) {
    for (const client of [fast, slow, small]) client.sentBytes += client.kibPerSecond * kib;
    readers.check([fast, slow, small]);
    for (const { client } of readers.toDrop(0)) stalled.add(client);
  }
  expect([...stalled]).toEqual([slow]);
});

/** A server with a pool of 10,000 KiB. Each client that `pause` returns leaves a response of that size unread. */
function pausing() {
  const memory = new MemoryPool(10_000 * kib);
  const setup = new ServerSetup({ memory });
  setup.server.unary("/test.Large/Get", (call) =>
    call.respond(new Uint8Array(Number(String(call.message)) * kib), true),
  );
  const pause = (sizeKib: number): RawPeer => {
    const peer = setup.open([SettingId.initialWindowSize, 0]);
    peer.send(peer.unary(1, "/test.Large/Get", Buffer.from(String(sizeKib))));
    return peer;
  };
  return { memory, setup, pause };
}

const isReset = (peer: RawPeer): boolean =>
  peer
    .receive()
    .some(({ type, payload }) => type === FrameType.rstStream && payload.readUInt32BE(0) === ErrorCode.enhanceYourCalm);

test.each([
  ["fill most of the pool", [3000, 2500, 100, 100]],
  ["include one that is larger than the pool", [30_000, 100, 100]],
])("clients may pause for an hour with responses that %s, while no other one waits", (_, sizes) => {
  const { setup, pause } = pausing();
  const peers = sizes.map(pause);
  setup.clock.advanceSync(3_600_000);
  expect(peers.filter((peer) => isReset(peer) || peer.socket.destroyed)).toEqual([]);
});

test("a read that waits for memory takes it from the largest response that stalls, and small ones stay", () => {
  const { setup, pause } = pausing();
  const peers = [100, 6000, 1000].map(pause);
  setup.clock.advanceSync(10_000);
  let isResumed = false;
  expect(setup.server.answers.reserve(500 * kib, () => (isResumed = true)).waits).toBe(true);
  setup.clock.advanceSync(1000);
  expect([isResumed, peers.map(isReset), peers.some(({ socket }) => socket.destroyed)]).toEqual([
    true,
    [false, true, false],
    false,
  ]);
});

test.each([
  ["a paused client that holds more than all requests loses its response", 6000, true],
  ["a paused client that holds less than all requests keeps its response", 2000, false],
])("when requests are refused, %s", (_, sizeKib, isDropped) => {
  const { memory, setup, pause } = pausing();
  const peer = pause(sizeKib);
  setup.clock.advanceSync(10_000);
  while (memory.requests.tryAdd(100 * kib));
  setup.clock.advanceSync(1000);
  expect(isReset(peer)).toBe(isDropped);
});

test("a read that waits for memory takes it from requests that stay incomplete", () => {
  const { memory, setup, pause } = pausing();
  pause(400);
  const peer = setup.open();
  const half = grpcMessage(Buffer.alloc(60_000)).subarray(0, 16_000);
  for (let id = 1; id < 1000; id += 2) peer.send(peer.request(id, "/test.Echo/Say"), peer.data(id, half, false));
  pause(1000);
  setup.clock.advanceSync(500);
  let isResumed = false;
  expect(setup.server.answers.reserve(500 * kib, () => (isResumed = true)).waits).toBe(true);
  setup.clock.advanceSync(1000);
  expect([isResumed, memory.incompleteRequests.bytes < memory.bytesMax / 4]).toEqual([true, true]);
});

/** Opens streams that each send the event that `next` returns, again after each drain. */
function watching(count: number, next: () => Uint8Array) {
  const { memory, setup, pause } = pausing();
  setup.server.stream("/test.Large/Watch", (stream) => {
    stream.onDrain(() => stream.write(next()));
    stream.write(next());
  });
  const peers = Array.from({ length: count }, () => setup.open([SettingId.initialWindowSize, 0]));
  for (const peer of peers) peer.send(peer.request(1, "/test.Large/Watch"));
  return { memory, setup, pause, peers };
}

const resetCodes = (peer: RawPeer): number[] =>
  peer.receive().flatMap(({ type, payload }) => (type === FrameType.rstStream ? [payload.readUInt32BE(0)] : []));

test("an event that waits for many watchers counts once, so they keep their streams while a read waits", () => {
  const event = new Uint8Array(500 * kib);
  const { memory, setup, pause, peers } = watching(100, () => event);
  expect(memory.responses.bytes).toBeLessThan(501 * kib);
  const list = pause(6000);
  expect(setup.server.answers.reserve(500 * kib, () => undefined).waits).toBe(true);
  for (let second = 0; second < 10; second++) {
    list.send(...[0, 1].map((id) => frame(FrameType.windowUpdate, 0, id, uint32(70 * kib))));
    setup.clock.advanceSync(1000);
  }
  expect(peers.flatMap(resetCodes)).toEqual([]);
  for (const peer of [list, ...peers]) peer.socket.destroy();
  setup.clock.advanceSync(1000);
  expect([setup.server.answers.unreadBytes, setup.server.answers.savedBytes]).toEqual([0, 0]);
});

test("watchers that read slowly keep their streams while the pool is short, and the others get a code to resume", () => {
  const { setup, peers } = watching(100, () => new Uint8Array(100 * kib));
  const readers = peers.slice(0, 70);
  for (let second = 0; second < 20; second++) {
    for (const peer of readers)
      peer.send(...[0, 1].map((id) => frame(FrameType.windowUpdate, 0, id, uint32(20 * kib))));
    setup.clock.advanceSync(1000);
  }
  expect(readers.flatMap(resetCodes)).toEqual([]);
  expect([...new Set(peers.flatMap(resetCodes))]).toEqual([ErrorCode.internalError]);
});

test("a large part counts until the kernel has taken its last byte", () => {
  const { memory, setup } = pausing();
  const peer = setup.open([SettingId.initialWindowSize, 2 ** 20]);
  peer.socket.stalled = true;
  peer.send(frame(FrameType.windowUpdate, 0, 0, uint32(2 ** 20)), peer.unary(1, "/test.Large/Get", Buffer.from("200")));
  setup.clock.advanceSync(100);
  expect(memory.responses.bytes).toBe(200 * kib);
  peer.socket.drain();
  expect(memory.responses.bytes).toBe(0);
});
