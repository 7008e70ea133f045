import { EventEmitter, once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { connect, createServer, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { GrpcServer, realTimers, type ServerCall } from "@quorate/grpc";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { parseEndpoint } from "./endpoint.ts";
import { grpcConnect } from "./grpc-transport.ts";
import type { Outcome } from "./transport.ts";

const limits = { dialTimeoutMs: 2000, keepaliveTimeMs: 10_000, keepaliveTimeoutMs: 6000 };
let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "quorate-client-"));
});
function useFakeTimers(): void {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] });
  Object.assign(realTimers, { setTimeout, clearTimeout, performance });
}
afterEach(() => {
  vi.useRealTimers();
  Object.assign(realTimers, { setTimeout, clearTimeout, performance });
  rmSync(folder, { recursive: true, force: true });
});

test("the client reaches a restarted server within a second, after any length of downtime", async () => {
  // Connections are real, but the timers are fake.
  useFakeTimers();
  const path = join(folder, "socket");
  const transport = grpcConnect(parseEndpoint(`unix:${path}`), undefined, limits);
  const call = (): Promise<Outcome> =>
    new Promise((resolve) => {
      transport.unary("/test.Echo/Say", Uint8Array.of(7), { metadata: [], timeoutMs: 60_000 }, resolve);
    });
  for (let seconds = 0; seconds < 120; seconds++) {
    expect(await call()).toMatchObject({ ok: false, unsent: true });
    vi.advanceTimersByTime(1000);
  }
  const server = new GrpcServer();
  server.unary("/test.Echo/Say", (echo) => echo.respond(echo.message));
  await server.listen({ path });
  vi.advanceTimersByTime(1000);
  expect(await call()).toEqual({ ok: true, message: Buffer.of(7) });
  await transport.close();
  await server.close({ graceMs: 0 });
});

test("a stream ends within the time of one ping when its connection stops carrying data", async () => {
  useFakeTimers();
  const server = new GrpcServer();
  server.stream("/test.Echo/Stream", (call) => call.sendHeaders());
  await server.listen({ path: `${folder}/server` });
  // A proxy between client and server. Later it loses all data, but keeps the connections open.
  const links: Socket[] = [];
  const between = createServer((near) => {
    const far = connect(`${folder}/server`);
    links.push(near, far);
    for (const [from, to] of [[near, far] as const, [far, near] as const]) {
      from.on("error", () => {});
      from.pipe(to);
    }
  });
  await new Promise<void>((resolve) => between.listen(`${folder}/between`, resolve));
  const transport = grpcConnect(parseEndpoint(`unix:${folder}/between`), undefined, limits);
  const seen = new EventEmitter();
  const started = once(seen, "headers");
  const ended = once(seen, "end");
  transport.stream("/test.Echo/Stream", [], {
    headers: () => seen.emit("headers"),
    message: () => undefined,
    ended: (end) => seen.emit("end", end),
  });
  await started;
  for (const link of links) link.unpipe().pause();
  for (let seconds = 0; seconds < 16; seconds++) vi.advanceTimersByTime(1000);
  expect(await ended).toMatchObject([{ ok: false, status: 14 }]);
  for (const link of links) link.destroy();
  between.close();
  await transport.close();
  await server.close({ graceMs: 0 });
});

test("calls that wait for very long do not hold back others, although a server limits the calls of a connection", async () => {
  const path = join(folder, "socket");
  const server = new GrpcServer({ maxConcurrentStreams: 10_000 });
  const waiting: ServerCall[] = [];
  let isFree = false;
  server.unary("/test.Lock/Lock", (call) => {
    if (isFree) call.respond(call.message);
    else waiting.push(call);
  });
  server.unary("/test.Echo/Say", (echo) => echo.respond(echo.message));
  await server.listen({ path });
  const transport = grpcConnect(parseEndpoint(`unix:${path}`), undefined, limits);
  const call = (name: string): Promise<Outcome> =>
    new Promise((resolve) => {
      transport.unary(name, Uint8Array.of(7), { metadata: [], timeoutMs: 60_000 }, resolve);
    });
  const locks = Array.from({ length: 10_000 }, () => call("/test.Lock/Lock"));
  expect(await call("/test.Echo/Say")).toMatchObject({ ok: true });
  isFree = true;
  for (const lock of waiting) lock.respond(lock.message);
  await Promise.all(locks);
  await transport.close();
  await server.close({ graceMs: 0 });
});

test("a response above the limit fails", async () => {
  const server = new GrpcServer();
  server.unary("/test.Echo/Say", (echo) => echo.respond(echo.message));
  await server.listen({ path: `${folder}/server` });
  const transport = grpcConnect(parseEndpoint(`unix:${folder}/server`), undefined, { ...limits, responseBytesMax: 10 });
  const call = (bytes: number): Promise<Outcome> =>
    new Promise((resolve) => {
      transport.unary("/test.Echo/Say", new Uint8Array(bytes), { metadata: [], timeoutMs: 60_000 }, resolve);
    });
  expect(await call(10)).toMatchObject({ ok: true });
  expect(await call(11)).toMatchObject({ ok: false, message: "grpc: received message larger than max (11 vs. 10)" });
  await transport.close();
  await server.close({ graceMs: 0 });
});
