import { EventEmitter, once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { connect, createServer, Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { encodeStatusDetails, ownUserAgent, Status } from "@quorate/api";
import { GrpcClient, GrpcServer, realTimers, type ServerCall } from "@quorate/grpc";
import { checkServerName } from "@quorate/platform/certificate-names";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { isPosix } from "../../../tests/support/system.ts";
import { parseEndpoint } from "./endpoint.ts";
import { grpcConnect, toNodeTls } from "./grpc-transport.ts";
import type { CallOptions, Outcome, Transport } from "./transport.ts";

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
  vi.restoreAllMocks();
  Object.assign(realTimers, { setTimeout, clearTimeout, performance });
  rmSync(folder, { recursive: true, force: true });
});

test.runIf(isPosix)("the client reaches a restarted server within a second, after any length of downtime", async () => {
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

test.runIf(isPosix)("a stream ends within the time of one ping when its connection stops carrying data", async () => {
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

test.runIf(isPosix)(
  "calls that wait for very long do not hold back others, although a server limits the calls of a connection",
  async () => {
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
  },
);

test.runIf(isPosix)("a response above the limit fails", async () => {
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

const say = (transport: Transport, options: Partial<CallOptions> = {}): Promise<Outcome> =>
  new Promise((resolve) =>
    transport.unary("/test.Echo/Say", Uint8Array.of(7), { metadata: [], timeoutMs: 60_000, ...options }, resolve),
  );

test("a call over TCP carries its deadline, and its failure has the server's explanation and counts as sent", async () => {
  const server = new GrpcServer();
  const seen: unknown[] = [];
  const statusDetails = encodeStatusDetails(Status.unavailable, "down", {
    explanation: "Start m2.",
    reason: "NO_QUORUM",
  });
  server.unary("/test.Echo/Say", (call) => {
    seen.push([call.deadlineMs !== undefined, call.metadata.get("user-agent")]);
    call.fail(Status.unavailable, "down", { statusDetails });
  });
  const { port } = (await server.listen({ host: "127.0.0.1", port: 0 })).address() as { port: number };
  const onLost = vi.fn();
  const transport = grpcConnect(parseEndpoint(`127.0.0.1:${port}`), undefined, limits, onLost);
  expect(await say(transport)).toMatchObject({
    message: "down",
    explanation: "Start m2.",
    reason: "NO_QUORUM",
    unsent: false,
  });
  await say(transport, { timeoutMs: Number.POSITIVE_INFINITY });
  const agent = expect.stringContaining(ownUserAgent);
  expect([seen, onLost.mock.calls]).toEqual([
    [
      [true, agent],
      [false, agent],
    ],
    [],
  ]);
  await transport.close();
  await server.close({ graceMs: 0 });
});

test.runIf(isPosix)(
  "a member that is not ready accepts only the connections for its status, and a server without TLS none with it",
  async () => {
    const server = new GrpcServer();
    server.unary("/test.Echo/Say", (echo) => echo.respond(echo.message));
    await server.listen({ path: `${folder}/server` });
    const onLost = vi.fn();
    const isServed = async (more: object, tls?: object): Promise<boolean> => {
      const transport = grpcConnect(parseEndpoint(`unix:${folder}/server`), tls, { ...limits, ...more }, onLost);
      const { ok } = await say(transport);
      await transport.close();
      return ok;
    };
    expect(await isServed({}, {})).toBe(false);
    server.acceptsOnlyMarked = true;
    expect([await isServed({}), onLost.mock.calls.length, await isServed({ isForStatus: true })]).toEqual([
      false,
      0,
      true,
    ]);
    await server.close({ graceMs: 0 });
  },
);

test("a closed transport refuses calls and streams, but only after they have returned", async () => {
  const transport = grpcConnect(parseEndpoint(`unix:${folder}/server`), undefined, limits);
  await transport.close();
  const done = vi.fn();
  transport.unary("/test.Echo/Say", Uint8Array.of(7), { metadata: [], timeoutMs: 60_000 }, done);
  transport.stream("/test.Echo/Say", [], { message: done, ended: done });
  expect(done).not.toHaveBeenCalled();
  await new Promise((resolve) => setImmediate(resolve));
  expect(done.mock.calls).toMatchObject([[{ ok: false }], [{ ok: false }]]);
});

test("a second connection exists only while it has calls or the first one is full, and reads are marked", () => {
  const running: { client: GrpcClient; isRead: unknown; end: () => void }[] = [];
  const { prototype } = GrpcClient;
  const close = vi.spyOn(prototype, "close");
  const unary = Object.getOwnPropertyDescriptor(prototype, "unary") ?? expect.unreachable();
  // A spy would need much time to record this many calls.
  prototype.unary = function (this: GrpcClient, _path, _message, options, done) {
    running.push({
      client: this,
      isRead: options.isRead,
      end: () => done(undefined, { message: Uint8Array.of(7) } as never),
    });
  } as GrpcClient["unary"];
  try {
    const transport = grpcConnect(parseEndpoint("unix:none"), undefined, limits);
    const start = (isRead = false) => {
      transport.unary("/test.Echo/Say", Uint8Array.of(7), { metadata: [], timeoutMs: 1, isRead }, () => undefined);
      return running.at(-1) ?? expect.unreachable();
    };
    start().end();
    const [first] = Array.from({ length: 10_000 }, () => start());
    const above = start(true);
    expect([new Set(running.map(({ client }) => client)).size, running.at(-2)?.client === first?.client]).toEqual([
      2,
      true,
    ]);
    expect([first?.isRead, above.isRead]).toEqual([undefined, true]);
    above.end();
    const again = start();
    first?.end();
    expect([again.client === above.client, close.mock.calls.length]).toEqual([true, 0]);
    again.end();
    expect([close.mock.contexts.length, close.mock.contexts[0] === above.client]).toEqual([1, true]);
    expect([start().client === first?.client, start().client === above.client]).toEqual([true, false]);
  } finally {
    Object.defineProperty(prototype, "unary", unary);
  }
});

test("the TLS options of a connection verify the server by default, and take renewed certificates", () => {
  const always = { rejectUnauthorized: true, allowPartialTrustChain: true, checkServerIdentity: checkServerName };
  expect(toNodeTls({})).toStrictEqual(always);
  const files = { ca: "a", cert: "c", key: "k" };
  expect(toNodeTls({ ...files, serverName: "n", insecureSkipVerify: true })).toEqual({
    ...always,
    ...files,
    servername: "n",
    rejectUnauthorized: false,
  });
  expect(toNodeTls({ ...files, renewed: () => ({ ca: "new" }) })).toStrictEqual({ ...always, ca: "new" });
});

test("an IP address as the name of the server is only compared with the certificate", () => {
  const { servername, checkServerIdentity } = toNodeTls({ serverName: "10.0.0.1" });
  const check = (address: string) =>
    checkServerIdentity?.("host", { subject: {}, subjectaltname: `IP Address:${address}` });
  expect([servername, check("10.0.0.1"), check("10.0.0.2")]).toEqual(["", undefined, expect.any(Error)]);
  expect(toNodeTls({ serverName: "[::1]" }).servername).toBe("");
});

test.each([undefined, {}])("the client gives each address of a host 500 ms, with the TLS options %j", async (tls) => {
  const dial = vi.spyOn(Socket.prototype, "connect").mockReturnThis();
  const transport = grpcConnect(parseEndpoint("localhost:1"), tls, limits);
  transport.unary("/test.Echo/Say", Uint8Array.of(7), { metadata: [], timeoutMs: 60_000 }, () => undefined);
  await transport.close();
  expect(dial.mock.calls.flat(2)[0].autoSelectFamilyAttemptTimeout).toBe(500);
});
