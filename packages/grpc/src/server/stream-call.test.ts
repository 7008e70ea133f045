/** Streams whose handlers pause. Their data waits, and is delivered later. */
import { gzipSync } from "node:zlib";
import { Status } from "@quorate/base";
import { poolWith } from "@quorate/base/testing";
import { expect, test } from "vitest";
import { grpcMessage } from "../testing/raw-peer.ts";
import { ServerSetup } from "../testing/server-setup.ts";
import type { ServerStream } from "./calls.ts";

const hello = Buffer.from("hello");

test("messages that wait for a paused handler count as incomplete, and the handler learns that its call has ended", () => {
  const setup = new ServerSetup({ memory: poolWith({ incompleteRequests: 100_000 }) });
  const ended: string[] = [];
  setup.server.stream("/test.Echo/Stream", (stream) => {
    stream.onMessage(() => undefined);
    stream.onCancel((reason) => ended.push(reason));
    stream.pause();
  });
  const peer = setup.open();
  peer.send(peer.request(1, "/test.Echo/Stream"));
  const messages = Buffer.concat(Array.from({ length: 60 }, () => grpcMessage(new Uint8Array(250))));
  for (let i = 0; i < 8; i++) peer.send(peer.data(1, messages, false));
  expect(peer.receive().flatMap(({ fields }) => fields["grpc-status"] ?? [])).toEqual(["8"]);
  expect(ended).toEqual(["cancelled"]);
});

test("large compressed messages that have waited are all delivered", () => {
  const setup = new ServerSetup();
  let held: ServerStream | undefined;
  let taken = 0;
  setup.server.stream("/test.Echo/Stream", (stream) => {
    held = stream;
    stream.onMessage(() => (taken += 1));
    stream.pause();
  });
  const peer = setup.open();
  const message = grpcMessage(gzipSync(Buffer.alloc(500_000)), true);
  peer.send(peer.request(1, "/test.Echo/Stream", ["grpc-encoding", "gzip"]));
  for (let i = 0; i < 40; i++) peer.send(peer.data(1, message, false));
  held?.resume();
  expect(taken).toBe(40);
});

test("many large compressed messages that have waited are delivered in several turns, in order", () => {
  const setup = new ServerSetup();
  let held: ServerStream | undefined;
  const taken: number[] = [];
  setup.server.stream("/test.Echo/Stream", (stream) => {
    held = stream;
    stream.onMessage((message) => {
      taken.push(message.length);
      setup.clock.spend(1);
    });
    stream.pause();
  });
  const peer = setup.open();
  const message = (i: number): Buffer => grpcMessage(gzipSync(Buffer.alloc(i)), true);
  peer.send(peer.request(1, "/test.Echo/Stream", ["grpc-encoding", "gzip"]));
  for (let i = 0; i < 20; i++) peer.send(peer.data(1, message(i), false));
  held?.resume();
  expect(taken.length).toBeLessThan(10);
  peer.send(peer.data(1, message(20), true));
  setup.clock.runTurns();
  expect(taken).toEqual(Array.from({ length: 21 }, (_, i) => i));
});

test("if many paused streams continue together, they share the time of a turn", () => {
  const setup = new ServerSetup();
  const held: ServerStream[] = [];
  let taken = 0;
  setup.server.stream("/test.Echo/Stream", (stream) => {
    held.push(stream);
    stream.onMessage(() => {
      taken += 1;
      setup.clock.spend(1);
    });
    stream.pause();
  });
  const peer = setup.open();
  for (let id = 1; id < 100; id += 2) {
    peer.send(peer.request(id, "/test.Echo/Stream"), peer.data(id, grpcMessage(hello), false));
  }
  for (const stream of held) stream.resume();
  expect(taken).toBeLessThan(10);
  setup.clock.runTurns();
  expect(taken).toBe(50);
});

test("a paused stream counts all memory that its data needs", () => {
  const setup = new ServerSetup({ memory: poolWith({ incompleteRequests: 900_000 }) });
  let held: ServerStream | undefined;
  setup.server.stream("/test.Echo/Stream", (stream) => {
    held = stream;
    stream.onMessage(() => stream.pause());
    stream.pause();
  });
  const peer = setup.open();
  peer.send(peer.request(1, "/test.Echo/Stream"));
  const large = grpcMessage(Buffer.alloc(600_000));
  for (let at = 0; at < large.length; at += 16_000) peer.send(peer.data(1, large.subarray(at, at + 16_000), false));
  peer.send(peer.data(1, Buffer.concat([grpcMessage(hello), grpcMessage(hello)]), false));
  held?.resume();
  held?.resume();
  const statuses = (): string[] => peer.receive().flatMap(({ fields }) => fields["grpc-status"] ?? []);
  expect(statuses()).toEqual([]);
  // The last small message still needs the memory of the large one.
  for (let at = 0; at < 400_000; at += 16_000) peer.send(peer.data(1, large.subarray(at, at + 16_000), false));
  expect(statuses()).toEqual(["8"]);
});

test("if a message that has waited ends its call, those behind it do not count as incomplete", () => {
  const setup = new ServerSetup();
  let held: ServerStream | undefined;
  setup.server.stream("/test.Echo/Stream", (stream) => {
    held = stream;
    stream.onMessage(() => stream.fail(Status.internal, "enough"));
    stream.pause();
  });
  const peer = setup.open();
  const message = grpcMessage(new Uint8Array(250));
  peer.send(peer.request(1, "/test.Echo/Stream"), peer.data(1, Buffer.concat([message, message]), false));
  held?.resume();
  setup.server.verify();
});

test("very many requests on streams that arrive in one chunk are processed in several turns", () => {
  const setup = new ServerSetup();
  let taken = 0;
  setup.server.stream("/test.Echo/Stream", (stream) =>
    stream.onMessage(() => {
      taken += 1;
      setup.clock.spend(1);
    }),
  );
  const peer = setup.open();
  peer.send(peer.request(1, "/test.Echo/Stream"));
  setup.clock.runTurns();
  const request = peer.data(1, grpcMessage(hello), false);
  peer.send(Buffer.concat(Array.from({ length: 1000 }, () => request)));
  expect(taken).toBeLessThan(10);
  setup.clock.runTurns();
  expect(taken).toBe(1000);
});
