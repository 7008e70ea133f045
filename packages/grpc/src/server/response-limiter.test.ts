/** Clients that request large responses and do not read them can use only a limited amount of the server's memory. */
import { type AnswerReservation, MemoryPool, Status } from "@quorate/base";
import { VirtualClock, poolWith } from "@quorate/base/testing";
import { describe, expect, test } from "vitest";
import { ErrorCode, FrameType, SettingId } from "../h2/frames.ts";
import { type RawPeer, uint32, frame } from "../testing/raw-peer.ts";
import { ServerSetup } from "../testing/server-setup.ts";
import { GrpcResponseLimiter, type DroppedAnswers } from "./response-limiter.ts";

const kib = 1024;
const hello = Buffer.from("hello");
const greedy = "/test.Large/Get";

/** Returns a server whose method `greedy` responds with 100 KiB. */
function largeSetup(answerBytesMax: number): { setup: ServerSetup; dropped: DroppedAnswers[] } {
  const setup = new ServerSetup({ memory: poolWith({ responses: answerBytesMax }) });
  setup.server.unary(greedy, (call) => call.respond(new Uint8Array(100 * kib)));
  const dropped: DroppedAnswers[] = [];
  setup.server.answers.onDropped = (drop) => dropped.push(drop);
  return { setup, dropped };
}

/** Opens a connection that sends `count` requests to `greedy` and never extends its flow-control window. */
function neverReads(setup: ServerSetup, count: number): RawPeer {
  const peer = setup.open([SettingId.initialWindowSize, 0]);
  for (let i = 0; i < count; i++) peer.send(peer.unary(2 * i + 1, greedy, hello));
  return peer;
}

const resets = (peer: RawPeer): number[] =>
  peer.receive().flatMap(({ type, payload }) => (type === FrameType.rstStream ? [payload.readUInt32BE(0)] : []));

describe("answers that clients do not read", () => {
  test("above the limit, streams whose clients do not read are reset after two seconds, until half of it is free", () => {
    const { setup, dropped } = largeSetup(420 * kib);
    const peers = [neverReads(setup, 3), neverReads(setup, 3)];
    expect(setup.server.answers.unreadBytes).toBeGreaterThan(600 * kib);
    setup.clock.advanceSync(1_900);
    expect(peers.map(resets)).toEqual([[], []]);
    setup.clock.advanceSync(2_000);
    expect(peers.flatMap(resets)).toEqual([0, 1, 2, 3].map(() => ErrorCode.enhanceYourCalm));
    expect(setup.server.answers.unreadBytes).toBeLessThan(210 * kib);
    expect(dropped).toMatchObject([{ answers: 4 }]);
  });

  test("below the common limit, unread responses can wait forever, and the end of their connection frees their memory", () => {
    const { setup } = largeSetup(400 * kib);
    const peer = neverReads(setup, 3);
    setup.clock.advanceSync(60_000);
    expect(resets(peer)).toEqual([]);
    expect(setup.server.answers.unreadBytes).toBeGreaterThan(300 * kib);
    peer.socket.destroy();
    setup.server.verify();
    expect(setup.server.answers.unreadBytes).toBe(0);
  });

  test("a client that reads slowly is not reset while others exceed the limit", () => {
    const { setup } = largeSetup(400 * kib);
    neverReads(setup, 4);
    const slow = setup.open([SettingId.initialWindowSize, 0]);
    setup.server.unary("/test.Huge/Get", (call) => call.respond(new Uint8Array(1000 * kib)));
    slow.send(slow.unary(1, "/test.Huge/Get", hello), frame(FrameType.windowUpdate, 0, 0, uint32(2 ** 24)));
    for (let i = 0; i < 9; i++) {
      slow.send(frame(FrameType.windowUpdate, 0, 1, uint32(70 * kib)));
      setup.clock.advanceSync(1_000);
      expect(resets(slow)).toEqual([]);
    }
  });

  test("a client that reads many responses over one slow connection loses none", () => {
    const { setup } = largeSetup(400 * kib);
    setup.server.unary("/test.Huge/Get", (call) => call.respond(new Uint8Array(200 * kib), true));
    const peer = setup.open([SettingId.initialWindowSize, 2 ** 20]);
    for (let i = 0; i < 30; i++) peer.send(peer.unary(2 * i + 1, "/test.Huge/Get", hello));
    for (let second = 0; second < 31; second++) {
      peer.send(frame(FrameType.windowUpdate, 0, 0, uint32(200 * kib)));
      setup.clock.advanceSync(1_000);
      expect(resets(peer)).toEqual([]);
    }
    expect([setup.server.answers.unreadBytes, peer.socket.destroyed]).toEqual([0, false]);
  });

  test("many small responses that a client does not read are limited too, and its connection ends", () => {
    const { setup, dropped } = largeSetup(400 * kib);
    setup.server.unary("/test.Small/Get", (call) => call.respond(new Uint8Array(60 * kib)));
    const peer = setup.open([SettingId.initialWindowSize, 0]);
    for (let i = 0; i < 100; i++) peer.send(peer.unary(2 * i + 1, "/test.Small/Get", hello));
    expect(setup.server.answers.unreadBytes).toBeLessThan(3 * 400 * kib + 61 * kib);
    setup.clock.advanceSync(10_000);
    expect(peer.socket.destroyed).toBe(true);
    expect(setup.server.answers.unreadBytes).toBe(0);
    expect(dropped.length).toBeGreaterThan(0);
  });

  test("a response that was cancelled does not stay in the queue behind one that its client does not read", () => {
    const { setup } = largeSetup(400 * kib);
    const peer = setup.open();
    // The window of the connection is used up after 64 KiB.
    for (const id of [1, 3]) peer.send(peer.unary(id, greedy, hello));
    peer.send(peer.unary(5, "/test.Echo/Say", hello));
    peer.send(frame(FrameType.rstStream, 0, 5, uint32(ErrorCode.cancel)));
    setup.server.verify();
    peer.send(frame(FrameType.windowUpdate, 0, 0, uint32(2 ** 24)));
    for (const id of [1, 3]) peer.send(frame(FrameType.windowUpdate, 0, id, uint32(2 ** 24)));
    const ended = peer.receive().filter(({ fields }) => fields["grpc-status"] === "0");
    expect(ended.map(({ streamId }) => streamId)).toEqual([1, 3]);
  });

  test("at twice the limit, new large responses are dropped, but small ones are not", () => {
    const { setup, dropped } = largeSetup(200 * kib);
    neverReads(setup, 6);
    expect(setup.server.answers.unreadBytes).toBeLessThan(500 * kib);
    const peer = setup.open();
    peer.send(peer.unary(1, greedy, hello), peer.unary(3, "/test.Echo/Say", hello));
    const statuses = peer.receive().flatMap(({ fields }) => fields["grpc-status"] ?? []);
    expect(statuses).toEqual([String(Status.unavailable), "0"]);
    setup.clock.advanceSync(1_000);
    expect(dropped).toMatchObject([{ answers: 3, bytes: 300 * kib }]);
  });
});

describe("an answer that is made in pieces", () => {
  /** Returns several responses under construction. `resumed` records which of them may continue. */
  function reservations(
    count: number,
    limit = 400,
  ): {
    setup: ServerSetup;
    memory: GrpcResponseLimiter;
    resumed: number[];
    open: AnswerReservation[];
  } {
    const setup = new ServerSetup();
    const memory = new GrpcResponseLimiter(setup.clock, poolWith({ responses: limit }));
    const resumed: number[] = [];
    const open = Array.from({ length: count }, (_, i) => memory.open(() => resumed.push(i)));
    return { setup, memory, resumed, open };
  }

  test("responses that are built in slices wait at a quarter of the limit, except one, and then the oldest continues first", () => {
    const { setup, resumed, open } = reservations(4);
    expect(open.map((reservation) => reservation.grow(40))).toEqual([true, true, true, false]);
    expect(open.slice(0, 3).map((reservation) => reservation.grow(40))).toEqual([false, false, true]);
    open[2]?.close();
    setup.clock.runTurns();
    expect(resumed).toEqual([0]);
    open[0]?.close();
    setup.clock.runTurns();
    expect(resumed).toEqual([0, 1, 3]);
  });

  test("a finished response frees its memory, so later responses do not wait longer", () => {
    const { memory } = reservations(0);
    for (let round = 0; round < 10; round++) {
      const open = [memory.open(() => undefined), memory.open(() => undefined)];
      expect(open.map((reservation) => reservation.grow(40))).toEqual([true, true]);
      for (const reservation of open) reservation.close();
    }
  });

  test("responses that are built in slices wait while clients leave too much unread", () => {
    const { setup, memory, resumed, open } = reservations(2, 100);
    memory.onUnread(100);
    expect(open.map((reservation) => reservation.grow(10))).toEqual([false, false]);
    memory.onUnread(-50);
    setup.clock.runTurns();
    expect(resumed).toEqual([0, 1]);
  });
});

test("a connection that holds little gets its response while another one has filled the memory for responses", () => {
  const memory = new GrpcResponseLimiter(new VirtualClock(), poolWith({ responses: 10_000 }));
  const greedy = { address: "greedy" };
  const quiet = { address: "quiet" };
  const grows = (peer: typeof quiet, bytes: number): boolean => memory.open(() => undefined, peer).grow(bytes);
  memory.onUnread(50_000, greedy);
  for (let i = 0; i < 5; i++) memory.addUnreserved({}, 10_000);
  expect([memory.mustDrop(1000, greedy), memory.mustDrop(1000, quiet)]).toEqual([true, false]);
  // The error would need as much memory as the response of a put.
  expect(memory.mustDrop(100, greedy)).toBe(false);
  expect([grows(greedy, 1), grows(quiet, 2500), grows(quiet, 1)]).toEqual([false, true, false]);
  // A crowd cannot borrow more than the reserve.
  expect(Array.from({ length: 100 }, () => grows({ address: "" }, 1000)).filter(Boolean)).toHaveLength(4);
});

test("lists that are expected to be large leave the reserve to a small one", () => {
  const memory = new GrpcResponseLimiter(new VirtualClock(), poolWith({ responses: 10_000 }));
  const grows = (expectedBytes: number): boolean =>
    memory.open(() => undefined, { address: "" }).grow(500, expectedBytes);
  memory.onUnread(10_000);
  expect(Array.from({ length: 100 }, () => grows(20_000))).not.toContain(true);
  expect(grows(2000)).toBe(true);
});

test.each([
  ["in a round of their connections", false, "abcaa"],
  ["newest first after a client has not read its response", true, "cbaaa"],
])("responses that wait for memory continue %s", (_, hasStalled, order) => {
  const clock = new VirtualClock();
  const memory = new GrpcResponseLimiter(clock, poolWith({ responses: 1000 }));
  const [a, b, c] = ["a", "b", "c"].map((address) => ({ address }));
  let resumed = "";
  memory.onUnread(1000);
  for (const peer of [a, a, a, b, c]) {
    const reservation = memory.open(() => {
      resumed += peer.address;
      clock.nextTurn(() => reservation.close());
    }, peer);
    reservation.grow(1000);
    reservation.wait();
  }
  if (hasStalled) memory.preferNewest();
  memory.onUnread(-1000);
  clock.runTurns();
  expect(resumed).toBe(order);
});

test.each([
  ["list", true],
  ["response of a write", false],
])("a huge %s displaces no other response of its connection", (_, isReserved) => {
  const { setup } = largeSetup(200 * kib);
  setup.server.unary("/test.Huge/Get", (call) => call.respond(new Uint8Array(1000 * kib), isReserved));
  const peer = setup.open([SettingId.initialWindowSize, 2 ** 24]);
  for (const [at, path] of ["/test.Huge/Get", "/test.Echo/Say", greedy].entries())
    peer.send(peer.unary(2 * at + 1, path, hello));
  setup.server.verify();
  peer.send(frame(FrameType.windowUpdate, 0, 0, uint32(2 ** 24)));
  setup.clock.advanceSync(100);
  expect(peer.receive().flatMap(({ fields }) => fields["grpc-status"] ?? [])).toEqual(["0", "0", "0"]);
  setup.server.verify();
});

test("no response of a write is dropped while the pool has room", () => {
  const memory = new GrpcResponseLimiter(new VirtualClock(), new MemoryPool(16_670));
  const dropsAfter = (bytes: number): boolean => {
    memory.onUnread(bytes);
    memory.addUnreserved({}, bytes);
    return memory.mustDrop(100 * kib);
  };
  expect([5000, 4990, 20].map(dropsAfter)).toEqual([false, false, true]);
});

test("a large part that several streams send counts as passed once, when the last of them is done", () => {
  const passed: number[] = [];
  const limiter = new GrpcResponseLimiter(new VirtualClock(), new MemoryPool(1024 * kib), (bytes) =>
    passed.push(bytes),
  );
  const [part, peer] = [new Uint8Array(64 * kib), { address: "a" }];
  for (const change of [1, 1, -1] as const) limiter.onLargePart(part, change, peer);
  expect(passed).toEqual([]);
  limiter.onLargePart(part, -1, peer);
  expect(passed).toEqual([64 * kib]);
});

test("a response of many small parts counts as passed when it has been sent", () => {
  let passed = 0;
  const setup = new ServerSetup({ onBytesPassed: (bytes) => void (passed += bytes) });
  setup.server.unary(greedy, (call) => call.respond(Array.from({ length: 40 }, () => new Uint8Array(kib))));
  const peer = neverReads(setup, 1);
  expect(passed).toBe(0);
  peer.send(frame(FrameType.windowUpdate, 0, 1, uint32(64 * kib)));
  expect(Math.round(passed / kib)).toBe(40);
});
