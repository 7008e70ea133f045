import {
  AlarmType,
  ClusterMethods,
  decodeKeyValue,
  encodeLeaseKeepAliveRequest,
  encodeUnlockRequest,
  encodeWatchRequest,
  KVMethods,
  LeaseMethods,
  LockMethods,
  MaintenanceMethods,
  newWatchCreateRequest,
  Status,
  WatchMethods,
} from "@quorate/api";
import { type LogFields, proxyMemoryLimits, silentLogger, utf8Encode as bytes } from "@quorate/base";
import { methods } from "@quorate/calls";
import { Caller, Client, type TlsOptions } from "@quorate/client";
import { GrpcServer } from "@quorate/grpc";
import { ConnectionBudget, NodeClock, ownCertificate } from "@quorate/platform";
import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { copyFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer, type IncomingMessage, request as httpRequest } from "node:http";
import { createSecureServer } from "node:http2";
import { createServer as createTlsServer, request as httpsRequest } from "node:https";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { connect as connectTls } from "node:tls";
import { afterAll, afterEach, expect, onTestFinished, test, vi } from "vitest";
import { AddressError, GatewayError } from "./addresses/errors.ts";
import { type ClientTlsSettings, openClientTls } from "./client-tls.ts";
import { type GrpcProxySettings, startGrpcProxy } from "./grpc-proxy.ts";
import { ProxyMetrics } from "./metrics.ts";
import { closePortsAfterTest, freeAddress, listening } from "./testing/sockets.ts";
import { headerAt, pairOf, ScriptedMembers } from "./testing/world.ts";

vi.mock("../../platform/src/process-facts.ts", async (original) => ({
  ...(await original<object>()),
  descriptorLimit: () => 100,
}));

const folder = mkdtempSync(join(tmpdir(), "quorate-proxy-"));
afterAll(() => rmSync(folder, { recursive: true }));
afterEach(() => void vi.restoreAllMocks());

const own = await ownCertificate(join(folder, "own"), ["127.0.0.1"], 1);
const pem = { cert: readFileSync(own.certFile, "utf8"), key: readFileSync(own.keyFile, "utf8") };
const noTls: ClientTlsSettings = {
  ...{ certFile: "", keyFile: "", trustedCaFile: "", crlFile: "", ownCertificateIn: undefined },
  ...{
    validityYears: 1,
    host: "127.0.0.1",
    versions: { minVersion: "TLSv1.2", maxVersion: undefined, ciphers: undefined },
  },
};
const withTls = { ...noTls, certFile: own.certFile, keyFile: own.keyFile };
const soon = { interval: 2, timeout: 20_000 };

/** Members that answer all unary calls with an empty response. */
function answeringMembers(): ScriptedMembers {
  const members = new ScriptedMembers();
  for (const path of methods.keys()) members.handlers[path] = (call) => call.answer({});
  members.handlers[LeaseMethods.leaseGrant] = (call) =>
    call.answer({ id: BigInt(members.callsOf(call.path).length), ttl: 5 });
  members.handlers[LeaseMethods.leaseKeepAlive] = (call) => call.answer({ ttl: 5 });
  return members;
}

/** Starts a proxy on a real port. Its members are scripted, and its timers of an hour fire when the test says so. */
async function start(more: Partial<GrpcProxySettings> = {}, members = answeringMembers()) {
  closePortsAfterTest();
  const address = more.listenAddress ?? (await freeAddress());
  const logged: LogFields[] = [];
  const clock = new NodeClock();
  const hourly: (() => void)[] = [];
  const startTimer = clock.startTimer.bind(clock);
  clock.startTimer = (ms, fire) =>
    ms === 3_600_000 ? (hourly.push(fire), { cancel: () => undefined }) : startTimer(ms, fire);
  const registered = vi.spyOn(GrpcServer.prototype, "unary");
  const connect = vi.fn(members.connect);
  const settings: GrpcProxySettings = {
    ...{ listenAddress: address, metrics: undefined, advertiseAddress: "", registration: undefined, namespace: "" },
    ...{ endpoints: [await freeAddress()], tls: undefined, connect, clientTls: undefined, syncIntervalMs: 0 },
    ...{
      requestBytesMax: 1000,
      responseBytesMax: 2000,
      memory: proxyMemoryLimits(2 ** 28),
      concurrentStreamsMax: 2 ** 32,
    },
    ...{ keepalive: {}, clusterKeepalive: { timeMs: 11_000, timeoutMs: 12_000 } },
    ...{ ordersSerializable: false, leasingPrefix: "", logsCalls: false, ...more },
  };
  const logger = {
    log: (level: string, message: string, fields = {}) => void logged.push({ level, message, ...fields }),
  };
  const revokeLeases = await startGrpcProxy(settings, { clock, logger });
  onTestFinished(revokeLeases);
  const client = (tls?: TlsOptions): Client => {
    const opened = new Client({ endpoints: [address], followMembers: false, tls, timeoutMs: 2000 });
    onTestFinished(() => opened.close());
    return opened;
  };
  const server = registered.mock.contexts.at(-1) as GrpcServer;
  const get = (path: string, method?: string) => fetched(`http://${address}${path}`, { method });
  return { address, members, logged, hourly, connect, server, revokeLeases, client, get };
}

async function fetched(url: string, options = {}) {
  const request = (url.startsWith("https") ? httpsRequest : httpRequest)(url, { agent: false, ...options }).end();
  const [response] = (await once(request, "response")) as [IncomingMessage];
  return { status: response.statusCode, headers: response.headers, body: await text(response) };
}

test("a proxy serves keys in its namespace on its address, and logs only its start", async () => {
  const { address, members, logged, hourly, client } = await start({ namespace: "app/" });
  members.handlers[KVMethods.range] = (call) => call.answer({ kvs: [pairOf("app/k")] });
  const { kvs } = await client().range({ key: bytes("k") });
  expect(members.callsOf(KVMethods.range)).toMatchObject([{ request: { key: "app/k" } }]);
  expect(kvs.map((pair) => [...decodeKeyValue(pair).key])).toEqual([[...bytes("k")]]);
  expect(logged).toEqual([
    { level: "info", message: "listening for gRPC proxy client requests", address },
    { level: "info", message: "started gRPC proxy", address },
  ]);
  expect([hourly, members.callsOf(LeaseMethods.leaseGrant)]).toEqual([[], []]);
});

test("a proxy has a handler for each method, and its own for keys, watches, renewals, locks and the member list", async () => {
  const unary = vi.spyOn(GrpcServer.prototype, "unary");
  const streams = vi.spyOn(GrpcServer.prototype, "stream");
  const { members, client } = await start({ advertiseAddress: "proxy:1", namespace: "app/" });
  expect([...unary.mock.calls, ...streams.mock.calls].map(([path]) => path).sort()).toEqual([...methods.keys()].sort());
  const opened = client();
  expect((await opened.memberList()).members).toMatchObject([{ clientUrls: ["proxy:1"] }]);
  const caller = new Caller({ endpoints: opened.endpoints, followMembers: false });
  onTestFinished(() => caller.close());
  await caller.call(LockMethods.unlock, encodeUnlockRequest({ key: bytes("k") }), "write");
  expect(members.callsOf(LockMethods.unlock)).toMatchObject([{ request: { key: "app/k" } }]);
  const send = (path: string, message: Uint8Array): void => {
    const stream = caller.stream(path, { message: () => undefined, ended: () => undefined }, []);
    onTestFinished(() => stream.cancel());
    stream.write(message);
  };
  send(WatchMethods.watch, encodeWatchRequest({ createRequest: { ...newWatchCreateRequest(), key: bytes("k") } }));
  for (const id of [1n, 2n]) send(LeaseMethods.leaseKeepAlive, encodeLeaseKeepAliveRequest({ id: id as never }));
  const requestsOf = (path: string) =>
    members.streams.filter(({ raw }) => raw.path === path).map(({ requests }) => requests);
  await vi.waitFor(() => {
    expect(requestsOf(WatchMethods.watch)).toMatchObject([[{ createRequest: { key: "app/k" } }]]);
    expect(requestsOf(LeaseMethods.leaseKeepAlive)).toEqual([[{ id: 1n }, { id: 2n }]]);
  }, soon);
  for (const id of [1n, 2n]) members.streams.find(({ raw }) => raw.path === LeaseMethods.leaseKeepAlive)?.send({ id });
});

test.each([100, 2 ** 32 - 1])(
  "the limits of a proxy reach its server and its connections, with %i streams",
  async (streams) => {
    const memory = proxyMemoryLimits(2 ** 29);
    const { server, connect, client } = await start({
      concurrentStreamsMax: streams,
      memory,
      keepalive: { timeMs: 77_000 },
    });
    expect(server.settings).toMatchObject({
      maxConcurrentStreams: streams,
      receiveMessageBytesMax: 1000 + 512 * 1024,
      memory: { bytesMax: memory.pool },
      keepalive: { timeMs: 77_000 },
    });
    const limits = connect.mock.calls[0]?.[2];
    expect(limits).toMatchObject({ keepaliveTimeMs: 11_000, keepaliveTimeoutMs: 12_000, responseBytesMax: 2000 });
    limits?.responseMemory?.reserve(500, () => undefined);
    expect(server.answers.shares.bytes).toBe(500);
    await expect(client().put({ key: bytes("k"), value: new Uint8Array(1000) })).rejects.toThrow(
      /larger than max \(\d+ vs. 1000\)/,
    );
  },
);

test("a proxy logs each call on request, orders serializable reads on request, and counts long conversions as responses", async () => {
  const { members, logged, server, client } = await start({
    logsCalls: true,
    ordersSerializable: true,
    namespace: "app/",
  });
  const revisions = [5, 4, 6];
  const kvs = [pairOf("app/k", "v".repeat(5000))];
  members.handlers[KVMethods.range] = (call) => call.answer({ header: headerAt(revisions.shift() ?? 0), kvs });
  const open = vi.spyOn(server.answers, "open");
  const opened = client();
  await opened.range({ key: bytes("a"), serializable: true });
  expect((await opened.range({ key: bytes("b"), serializable: true })).header?.revision).toBe(6);
  expect([logged.at(-1), open.mock.calls.length]).toEqual([
    { level: "info", message: "finished call", method: KVMethods.range, code: 0 },
    2,
  ]);
});

test("a proxy gets leases for its registration and for leasing, uses both, and revokes them before it ends", async () => {
  const more = { advertiseAddress: "proxy:1", registration: { prefix: "p", ttlSeconds: 5 }, leasingPrefix: "L/" };
  const { members, revokeLeases, client } = await start(more);
  await vi.waitFor(() => expect(members.streams).toHaveLength(1), soon);
  expect(members.callsOf(KVMethods.put)).toMatchObject([{ request: { key: "p/proxy:1" } }]);
  const opened = client();
  expect((await opened.memberList()).members).toEqual([]);
  await opened.range({ key: bytes("k") });
  expect(members.callsOf(KVMethods.txn)).toMatchObject([{ request: { compare: [{ key: "L/k" }, {}, {}] } }]);
  await revokeLeases();
  expect(
    new Set(members.callsOf(LeaseMethods.leaseRevoke).map(({ request }) => (request as { id: bigint }).id)),
  ).toEqual(new Set([1n, 2n]));
});

test("a proxy looks for members at its interval, also after a search has failed, and logs those that it finds", async () => {
  const members = answeringMembers();
  const url = `http://${await freeAddress()}`;
  members.handlers[ClusterMethods.memberList] = (call) =>
    call.answer({
      header: { ...headerAt(1), clusterId: 1n, memberId: 1n },
      members: [{ id: 1n, name: "m", clientUrls: [url] }],
    });
  const { hourly, logged } = await start({ syncIntervalMs: 3_600_000, endpoints: [url] }, members);
  const search = vi.spyOn(Caller.prototype, "findMembers").mockRejectedValueOnce(new Error("no member answers"));
  for (let round = 1; round <= 2; round++) {
    hourly[round - 1]?.();
    await vi.waitFor(() => expect([search.mock.calls.length, hourly.length]).toEqual([round, round + 1]), soon);
  }
  expect(logged).toContainEqual({ level: "info", message: "using the members of the cluster", endpoints: [url] });
});

test("a proxy that cannot reach its cluster starts, and says so at once", async () => {
  const members = answeringMembers();
  members.handlers[ClusterMethods.memberList] = (call) => call.fail(Status.unknown, "bad certificate");
  const endpoints = [await freeAddress()];
  const { logged } = await start({ endpoints }, members);
  const warning = {
    level: "warn",
    message: "cannot reach the cluster",
    endpoints,
    error: expect.stringContaining("bad certificate"),
  };
  await vi.waitFor(
    () => expect(logged.at(-1)).toMatchObject({ ...warning, advice: expect.stringContaining("--endpoints") }),
    soon,
  );
});

test("a proxy does not start on an invalid address, or on one that is in use", async () => {
  await expect(start({ listenAddress: "nonsense" })).rejects.toThrow(
    new AddressError("listen tcp: address nonsense: invalid address"),
  );
  const listenAddress = await listening(createServer());
  const error = await start({ listenAddress }).catch((thrown: unknown) => thrown);
  expect(error).toMatchObject({
    name: "GatewayError",
    message: `listen tcp ${listenAddress}: bind: address already in use`,
    cause: { code: "EADDRINUSE" },
  });
});

test("a proxy keeps 64 file descriptors from its clients, and warns once of many refused connections", async () => {
  const admit = vi.spyOn(ConnectionBudget.prototype, "admit");
  const { get, logged } = await start();
  await get("/proxy/metrics");
  const budget = admit.mock.contexts[0] as ConnectionBudget;
  admit.mockRestore();
  const socket = { once: () => undefined, destroy: () => undefined } as never;
  for (let refused = 0; refused < 3;) if (!budget.admit(socket)) refused += 1;
  expect(logged.slice(2)).toMatchObject([
    { level: "warn", message: "refused a client connection", "max-connections": 100 - 64 },
  ]);
});

test.each([
  ["nothing is wrong", [], undefined, ""],
  ["the database is full", [{ alarm: AlarmType.NOSPACE }], undefined, "ALARM NOSPACE"],
  ["a member is corrupt", [{ alarm: AlarmType.CORRUPT }], undefined, "ALARM CORRUPT"],
  ["a read fails", [], "broken", "RANGE ERROR:broken"],
])("/health of a proxy answers as etcd's does if %s", async (_, alarms, failure, reason) => {
  const { members, get } = await start();
  members.handlers[MaintenanceMethods.alarm] = (call) => call.answer({ alarms });
  if (failure !== undefined) members.handlers[KVMethods.range] = (call) => call.fail(Status.unknown, failure);
  const { status, body } = await get("/health?serializable=true");
  expect([status, body]).toEqual(
    reason === "" ? [200, '{"health":"true","reason":""}'] : [503, `{"health":"false","reason":"${reason}"}\n`],
  );
  expect(members.callsOf(KVMethods.range)).toMatchObject([
    { request: { key: "\0", limit: 1, keysOnly: true, serializable: false } },
  ]);
});

test("/proxy/health calls the proxy at its advertised address, or else at its own, and closes this connection", async () => {
  const close = vi.spyOn(Client.prototype, "close");
  const advertised = await start();
  expect([(await advertised.get("/proxy/health")).status, close.mock.calls.length]).toEqual([200, 1]);
  advertised.members.handlers[MaintenanceMethods.status] = (call) => call.fail(Status.unknown, "broken");
  const { get } = await start({ advertiseAddress: advertised.address });
  expect(await get("/proxy/health")).toMatchObject({ status: 503, body: '{"health":"false","reason":"broken"}\n' });
});

test("a proxy refuses unknown paths and methods other than GET, with the headers of Go", async () => {
  const { get } = await start();
  const plain = { "content-type": "text/plain; charset=utf-8", "x-content-type-options": "nosniff" };
  expect(await get("/other")).toMatchObject({
    status: 404,
    body: "404 page not found\n",
    headers: { ...plain, "content-length": "19" },
  });
  expect(await get("/health", "POST")).toMatchObject({
    status: 405,
    body: "Method Not Allowed\n",
    headers: { ...plain, allow: "GET" },
  });
  const { status, headers, body } = await get("/proxy/metrics");
  expect([status, headers["content-type"], headers["x-content-type-options"], body]).toEqual([
    200,
    "text/plain; version=0.0.4",
    undefined,
    new ProxyMetrics().text(),
  ]);
});

test("the metrics of a proxy have the names and types of etcd's proxy", () => {
  const metrics = Object.assign(new ProxyMetrics(), {
    cacheHits: 1,
    cacheKeys: 2,
    cacheMisses: 3,
    eventsShared: 4,
    watchersShared: 5,
  });
  const rows = metrics
    .text()
    .matchAll(/^# HELP etcd_grpc_proxy_(\w+) \w.*\n# TYPE etcd_grpc_proxy_\1 (\w+)\netcd_grpc_proxy_\1 (\d)\n/gm);
  expect([...rows].map((row) => row.slice(1).join(" "))).toEqual([
    "cache_hits_total gauge 1",
    "cache_keys_total gauge 2",
    "cache_misses_total gauge 3",
    "events_coalescing_total counter 4",
    "watchers_coalescing_total gauge 5",
  ]);
});

test("/metrics of a proxy has those of the first member that answers, with TLS as its endpoint and the settings say", async () => {
  const plain = await listening(
    createServer((request, response) => void response.write("plain ", () => response.end(request.url))),
  );
  const secure = await listening(createTlsServer(pem, (_, response) => response.end("secure")));
  const broken = await listening(createServer((_, response) => void response.write("part", () => response.destroy())));
  const down = await freeAddress();
  const tls = { ca: pem.cert };
  for (const [endpoints, withCa, status, body] of [
    [[down, broken, plain], undefined, 200, "plain /metrics"],
    [[`http://${plain}`], tls, 200, "plain /metrics"],
    [[secure], tls, 200, "secure"],
    [[`https://${secure}`], tls, 200, "secure"],
    [[`https://${secure}`], undefined, 500, expect.stringContaining("certificate")],
  ] as const) {
    const { get } = await start({ endpoints, tls: withCa });
    expect(await get("/metrics")).toMatchObject({ status, body });
  }
});

test.each([false, true])(
  "a proxy with TLS serves gRPC and its own check with it, and its metrics port has TLS: %s",
  async (isTls) => {
    const metrics = { address: await freeAddress(), isTls };
    const { address, client, logged } = await start({ metrics, clientTls: await openClientTls(withTls, silentLogger) });
    await client({ ca: pem.cert }).status();
    expect((await fetched(`https://${address}/proxy/health`, { ca: pem.cert })).status).toBe(200);
    expect((await fetched(`${isTls ? "https" : "http"}://${metrics.address}/health`, { ca: pem.cert })).status).toBe(
      200,
    );
    expect(logged[1]).toEqual({ level: "info", message: "gRPC proxy listening for metrics", address: metrics.address });
    const protocols = [];
    for (const at of isTls ? [address, metrics.address] : [address]) {
      const socket = connectTls({
        host: "127.0.0.1",
        port: Number(at.split(":")[1]),
        ca: pem.cert,
        ALPNProtocols: ["h2", "http/1.1"],
      });
      await once(socket, "secureConnect");
      protocols.push(socket.alpnProtocol);
      socket.destroy();
    }
    expect(protocols).toEqual(isTls ? ["h2", "http/1.1"] : ["h2"]);
  },
);

test.each([false, true])(
  "with a trusted CA = %s, a proxy demands certificates and shows its own in its check",
  async (isTrusting) => {
    const shown: boolean[] = [];
    const advertiseAddress = await listening(
      createSecureServer({ ...pem, requestCert: true, rejectUnauthorized: false })
        .on("secureConnection", (socket) => {
          shown.push(socket.getPeerX509Certificate() !== undefined);
        })
        .on("stream", (stream) =>
          stream.respond({ "content-type": "application/grpc", "grpc-status": "2" }, { endStream: true }),
        ),
    );
    const clientTls = await openClientTls({ ...withTls, trustedCaFile: isTrusting ? own.certFile : "" }, silentLogger);
    const metrics = { address: await freeAddress(), isTls: false };
    const { address } = await start({ clientTls, metrics, advertiseAddress });
    const anonymous = await fetched(`https://${address}/health`, { ca: pem.cert }).catch(() => undefined);
    await fetched(`http://${metrics.address}/proxy/health`);
    expect([anonymous?.status, shown[0]]).toEqual(isTrusting ? [undefined, true] : [200, false]);
  },
);

test("a proxy has no TLS without a certificate, creates one for its host on request, and does not start with a missing file", async () => {
  expect(await openClientTls(noTls, silentLogger)).toBeUndefined();
  const policy = await openClientTls({ ...noTls, ownCertificateIn: folder, host: "proxy.test" }, silentLogger);
  const created = readFileSync(join(folder, "fixtures/proxy/cert.pem"));
  expect(new X509Certificate(created).checkHost("proxy.test")).toBe("proxy.test");
  expect(String(policy?.material().server.cert)).toContain(created.toString().trim());
  expect(policy).toMatchObject({
    requireClientCertificate: false,
    checkClientAddress: false,
    trustAnyServer: false,
    allowedCommonNames: [],
    allowedHostnames: [],
  });
  const missing = openClientTls({ ...withTls, keyFile: join(folder, "missing") }, silentLogger);
  await expect(missing).rejects.toThrow(GatewayError);
  await expect(missing).rejects.toThrow("missing");
});

test("a proxy logs when it takes renewed TLS files, and when it cannot", async () => {
  const files = await ownCertificate(join(folder, "renewed"), ["127.0.0.1"], 1);
  const log = vi.fn();
  const policy = await openClientTls({ ...noTls, certFile: files.certFile, keyFile: files.keyFile }, { log });
  writeFileSync(files.certFile, "damaged");
  policy?.material();
  copyFileSync(own.certFile, files.certFile);
  copyFileSync(own.keyFile, files.keyFile);
  expect(String(policy?.material().server.cert)).toContain(pem.cert.trim());
  expect(log.mock.calls).toEqual([
    ["error", expect.stringContaining("still uses the previous ones"), { error: expect.any(String) }],
    ["info", "new connections use the renewed TLS files"],
  ]);
});
