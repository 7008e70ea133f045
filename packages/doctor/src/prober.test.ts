import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { createServer as createTlsServer } from "node:https";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  AuthMethods,
  ClusterMethods,
  decodeHashKVRequest,
  decodeRangeRequest,
  encodeAuthenticateResponse,
  encodeClusterStatusResponse,
  encodeHashKVResponse,
  encodeMemberListResponse,
  encodeStatusResponse,
  encodeTxnResponse,
  KVMethods,
  MaintenanceMethods,
  MembershipMethods,
  Status,
} from "@quorate/api";
import { emptyBytes, timedOut } from "@quorate/base";
import { parseEndpoint } from "@quorate/client";
import { failed } from "@quorate/client/testing";
import { afterEach, describe, expect, onTestFinished, test, vi } from "vitest";
import { getText } from "./http-probe.ts";
import { EndpointProber } from "./prober.ts";
import { selfSigned } from "./testing/certificate.ts";

vi.mock("./http-probe.ts", { spy: true });
afterEach(() => {
  vi.mocked(getText).mockReset();
  vi.restoreAllMocks();
  vi.unstubAllEnvs();
});

describe("the prober", () => {
  const paths = {
    status: MaintenanceMethods.status,
    list: ClusterMethods.memberList,
    health: MembershipMethods.status,
    read: KVMethods.range,
    txn: KVMethods.txn,
    hash: MaintenanceMethods.hashKV,
    login: AuthMethods.authenticate,
  };
  const ok = (message) => ({ ok: true, message });
  const header = { clusterId: 0xc1n, memberId: 0xa1n, revision: 50, raftTerm: 2 };
  const member = { id: 0xa1n, name: "m1", peerUrls: [], clientUrls: [], isLearner: false };
  const healthy = {
    status: ok(encodeStatusResponse({ header, version: "3.6.1" })),
    list: ok(encodeMemberListResponse({ members: [member] })),
    health: ok(encodeClusterStatusResponse({ voters: 3 })),
    read: ok(emptyBytes),
    txn: ok(encodeTxnResponse({ header })),
    hash: ok(encodeHashKVResponse({ hash: 7 })),
    login: ok(encodeAuthenticateResponse({ token: "t" })),
  };
  const userEmpty = failed(3, "etcdserver: user name is empty");
  const denied = failed(7, "etcdserver: permission denied");
  const invalidToken = failed(16, "etcdserver: invalid auth token");
  const oldToken = failed(3, "etcdserver: revision of auth store is old");
  const learner = failed(9, "etcdserver: rpc not supported for learner");
  const late = failed(Status.deadlineExceeded, "context deadline exceeded");
  const locked = (refusal = userEmpty) => ({
    status: refusal,
    list: refusal,
    health: refusal,
    read: refusal,
    hash: refusal,
  });
  const page = (body) => ({ body, isAlive: true, isRefused: false, certificate: undefined, error: "" });
  const closed = { ...page(undefined), isAlive: false, isRefused: true };

  /** A prober of one scripted member. `anonymous` and `withToken` replace its healthy answers. */
  function setUp({ anonymous = {}, withToken = {}, pages = {}, endpoint = "http://m1:2379", tls } = {}) {
    const calls = [];
    const transports = [];
    const unary = (path, message, options, done) => {
      const name = Object.keys(paths).find((key) => paths[key] === path);
      const hasToken = options.metadata.some(([field]) => field === "token");
      calls.push({ name, hasToken, message, ...options });
      queueMicrotask(() => done((hasToken ? withToken : anonymous)[name] ?? healthy[name]));
    };
    // A paused member never closes its side.
    const close = () => new Promise(() => undefined);
    const open = () => transports[transports.push({ unary, stream: vi.fn(), close: vi.fn(close) }) - 1];
    vi.mocked(getText).mockImplementation(async (_, path) => pages[path] ?? page(undefined));
    const prober = new EndpointProber(
      { endpoints: [endpoint], connect: open, user: { name: "root", password: "p" }, tls },
      { firstMs: 2000, lastMs: 5000 },
    );
    onTestFinished(() => prober.close());
    const count = (wanted) => calls.filter(({ name }) => name === wanted).length;
    return { prober, calls, transports, count, view: (clusterId?) => prober.view(prober.given[0], clusterId) };
  }

  test("a view has the status, the members, the metrics and the command line, and needs no login", async () => {
    const pages = { "/metrics": page("up 1\n"), "/debug/vars": page('{"cmdline":["etcd",5]}') };
    const { view, calls } = setUp({ pages });
    const seen = await view();
    expect(seen).toMatchObject({
      error: "",
      isDenied: false,
      id: 0xa1n,
      clusterId: 0xc1n,
      status: { version: "3.6.1" },
      members: [member],
      health: { voters: 3 },
      canRead: true,
      isReadDenied: false,
      args: ["etcd", "5"],
      certificate: undefined,
    });
    expect(seen.metrics.value("up")).toBe(1);
    const sent = calls.map(({ name, timeoutMs }) => [name, timeoutMs].join(" "));
    expect(sent).toEqual(["status 2000", "list 2000", "health 3000", "read 2000"]);
    expect(decodeRangeRequest(calls[3].message)).toMatchObject({ countOnly: true, serializable: false });
    expect(getText).toHaveBeenCalledTimes(2);
  });

  test.each([
    ["is late", late, "did not answer within 2 s"],
    [
      "refuses the connection",
      failed(14, 'connection error: desc = "transport: Error while dialing: refused"'),
      "refused",
    ],
    ["fails in another way", failed(13, "broken"), "broken"],
    ["answers with other bytes", ok(Uint8Array.of(0x0a, 0x7f)), "it does not speak etcd's API"],
  ])("an address that %s has an error, and gets no more questions", async (_, status, error) => {
    const { view, calls } = setUp({
      anonymous: { status },
      pages: { "/metrics": page('etcd_server_id{server_id="a1"} 1') },
    });
    expect(await view()).toMatchObject({ error, id: undefined, isDenied: false, canRead: false, isReadDenied: false });
    expect(calls.length).toBe(1);
  });

  test.each([
    [1n, [2000, 4000, 5000], "a read at http://m1:2379: did not answer within 5 s"],
    [0n, [2000, 2000, 2000], undefined],
  ])("at a member with the leader %s, a late read gets %j ms", async (leader, deadlines, quorumDoubt) => {
    const { view, calls } = setUp({
      anonymous: { status: ok(encodeStatusResponse({ header, leader })), health: late, read: late },
    });
    expect([await view(), await view(), await view()][2]).toMatchObject({ quorumDoubt });
    expect(calls.filter(({ name }) => name === "read").map(({ timeoutMs }) => timeoutMs)).toEqual(deadlines);
  });

  test("a learner of etcd has a status, but no list, no health and no read", async () => {
    const { view, count } = setUp({
      anonymous: { list: learner, health: failed(12, "unknown service"), read: learner },
    });
    const missing = { members: undefined, health: undefined, metrics: undefined };
    expect(await view()).toMatchObject({ id: 0xa1n, error: "", ...missing, canRead: false, isReadDenied: false });
    expect(count("login")).toBe(0);
  });

  test.each([undefined, "<html>", "null", "{}", '{"cmdline":"etcd"}'])(
    "the variables %s give no command line",
    async (body) => {
      expect((await setUp({ pages: { "/debug/vars": page(body) } }).view()).args).toEqual([]);
    },
  );

  test.each([userEmpty, denied, invalidToken, oldToken])(
    "the refusal $message leads to one login for all questions",
    async (refusal) => {
      const { prober, view, count } = setUp({ anonymous: locked(refusal) });
      for (let look = 0; look < 2; look++) {
        prober.begin();
        expect(await view()).toMatchObject({ error: "", isDenied: false, members: [member], canRead: true });
      }
      expect([count("login"), prober.loginError]).toEqual([1, ""]);
    },
  );

  test.each([
    ["a missing token leads to one more login", userEmpty, 2],
    ["an invalid token leads to one more login", invalidToken, 2],
    ["an old token leads to one more login", oldToken, 2],
    ["a lack of rights leads to no more logins", denied, 1],
  ])("at the next observations, %s", async (_, status, logins) => {
    const withToken = { status };
    const { prober, view, count } = setUp({ anonymous: locked(), withToken });
    expect(await view()).toMatchObject({ isDenied: true, error: status.message });
    expect(count("login")).toBe(1);
    withToken.status = healthy.status;
    for (let look = 0; look < 2; look++) {
      prober.begin();
      expect((await view()).isDenied).toBe(false);
    }
    expect(count("login")).toBe(logins);
  });

  test.each([
    ["of this cluster gets the token of that client", 0xc1n, true],
    ["of another cluster gets no token", 0xc2n, false],
  ])("if a client follows a cluster, a given address %s", async (_, clusterId, getsToken) => {
    const { prober, view, calls, count } = setUp({ anonymous: locked() });
    prober.followed = { clusterId, logIn: async () => undefined, metadataWith: () => [["token", "shared"]] };
    expect(await view()).toMatchObject({ canRead: getsToken });
    expect([count("login"), calls.some(({ hasToken }) => hasToken)]).toEqual([0, getsToken]);
  });

  test("a learner at an address without TLS gets no token from a client with TLS", async () => {
    const { view, calls } = setUp({ anonymous: { ...locked(), txn: learner } });
    await view(0n);
    expect(calls.filter(({ hasToken, name }) => hasToken || name === "login")).toEqual([]);
  });

  test("a failed login is remembered until the next one succeeds", async () => {
    const anonymous = {
      ...locked(),
      login: failed(3, "etcdserver: authentication failed, invalid user ID or password"),
    };
    const { prober, view } = setUp({ anonymous });
    expect(prober.loginError).toBe("");
    expect(await view()).toMatchObject({
      isDenied: true,
      isReadDenied: true,
      id: 0xa1n,
      clusterId: 0xc1n,
      status: undefined,
    });
    expect(prober.loginError).toContain("authentication failed");
    anonymous.login = healthy.login;
    prober.begin();
    expect([(await view()).isDenied, prober.loginError]).toEqual([false, ""]);
  });

  test.each([
    ["the user gave, and that tells its cluster", undefined, { read: userEmpty }, true],
    ["the user gave, and that tells no cluster", undefined, { ...locked(), txn: late }, true],
    ["tells this cluster in its status", 0xc1n, { read: userEmpty }, true],
    ["tells another cluster in its status", 0xc2n, { read: userEmpty }, false],
    ["tells this cluster in an empty transaction", 0xc1n, locked(), true],
    ["tells another cluster in an empty transaction", 0xc2n, locked(), false],
    ["is a learner", 0xc1n, { ...locked(), txn: learner }, true],
    ["tells no cluster", 0xc1n, { ...locked(), txn: late }, false],
  ])("the token goes only to this cluster: an address that %s", async (_, clusterId, anonymous, getsToken) => {
    const { view, calls } = setUp({ anonymous });
    expect(await view(clusterId)).toMatchObject({ canRead: getsToken, isReadDenied: !getsToken });
    expect(calls.some(({ hasToken }) => hasToken)).toBe(getsToken);
  });

  test.each([
    ['etcd_server_id{server_id="a7"} 1', 0xa7n],
    ["up 1", undefined],
    [undefined, undefined],
  ])("a member that refuses all questions is known by the metrics %s", async (body, id) => {
    const { view } = setUp({ anonymous: { ...locked(), txn: late }, pages: { "/metrics": page(body) } });
    expect(await view(0xc1n)).toMatchObject({ isDenied: true, id, clusterId: undefined });
  });

  test("the cluster of a member with a login comes from its status", async () => {
    expect(await setUp({ anonymous: { ...locked(), txn: late } }).view()).toMatchObject({
      id: 0xa1n,
      clusterId: 0xc1n,
    });
  });

  test.each([
    ["has just started is asked for its metrics again", healthy.status, 1],
    ["stays silent is asked for its metrics once", late, undefined],
  ])("a member that %s", async (_, status, value) => {
    const { view } = setUp({ anonymous: { status }, pages: { "/metrics": page("up 1") } });
    vi.mocked(getText).mockResolvedValueOnce(closed);
    expect((await view()).metrics?.value("up")).toBe(value);
  });

  test("with TLS, the certificate is read without verification and without credentials", async () => {
    const tls = { ca: "ca", cert: "cert", key: "key" };
    const pages = { "/version": { ...page(""), certificate: "shown" } };
    const { view } = setUp({ endpoint: "m1:2379", tls, pages });
    expect((await view()).certificate).toBe("shown");
    expect(vi.mocked(getText).mock.calls.map(([, ...rest]) => rest)).toEqual([
      ["/metrics", tls, 2000],
      ["/debug/vars", tls, 2000],
      ["/version", { insecureSkipVerify: true }, 2000],
    ]);
  });

  test("an endpoint that is given twice counts once, and has no TLS without options for it", () => {
    const prober = new EndpointProber(
      { endpoints: ["m1:1", "m2:1", "m1:1"], connect: vi.fn() },
      { firstMs: 1, lastMs: 1 },
    );
    onTestFinished(() => prober.close());
    expect(prober.given.map(({ text, tls }) => `${text} ${tls}`)).toEqual(["m1:1 false", "m2:1 false"]);
  });

  test("a hash is asked at the revision, with the token and with its own timeout", async () => {
    const { prober, view, calls } = setUp({ anonymous: { hash: denied } });
    expect(await prober.hash(await view(), 42, 9000)).toMatchObject({ hash: 7 });
    expect(calls.filter(({ name }) => name === "hash").map(({ timeoutMs }) => timeoutMs)).toEqual([9000, 9000]);
    expect(decodeHashKVRequest(calls.at(-1).message).revision).toBe(42);
  });

  test("observations share one connection, and closing cancels their calls without waiting for it", async () => {
    const { prober, view, calls, transports } = setUp();
    await Promise.all([view(), view()]);
    await prober.close();
    expect(transports.map(({ close }) => close.mock.calls.length)).toEqual([1]);
    expect(calls[0].signal.aborted).toBe(true);
  });
});

describe("the HTTP probe", () => {
  const identity = selfSigned(Date.UTC(2200, 0, 1));
  const silent = { body: undefined, isAlive: false, isRefused: false, certificate: undefined };
  const echo = (request, response) =>
    response.end(`${request.url} ${request.socket.servername} ${request.socket.alpnProtocol} ü`);

  function folder() {
    const path = mkdtempSync(join(tmpdir(), "quorate-probe-"));
    onTestFinished(() => rmSync(path, { recursive: true }));
    return path;
  }

  async function listen(server, where = { host: "127.0.0.1", port: 0 }) {
    onTestFinished(() => server.close().closeAllConnections());
    await once(server.listen(where), "listening");
    return server.address().port;
  }

  const probe = (url, tls?) => getText(parseEndpoint(url), "/page", tls, 30_000);
  const probeOf = async (handler) => await probe(`127.0.0.1:${await listen(createServer(handler))}`);
  const limit = 16 * 2 ** 20;

  test.each([
    ["a page", echo, { body: "/page undefined undefined ü", error: "" }],
    ["another status than 200", (_, response) => response.writeHead(404).end("no"), { error: "status 404" }],
    ["a cut response", (_, response) => response.write("a", () => response.destroy()), { error: "aborted" }],
    [
      "a page above 16 MiB",
      (_, response) => response.write(Buffer.alloc(limit + 1)),
      { error: "the response is too long" },
    ],
    [
      "a closed connection",
      (_, response) => response.destroy(),
      { isAlive: false, clockAheadMs: undefined, error: "socket hang up" },
    ],
  ])("the probe reports %s", async (_, handler, answer) => {
    expect(await probeOf(handler)).toEqual({ ...silent, isAlive: true, clockAheadMs: expect.any(Number), ...answer });
  });

  test("the probe reads a page of 16 MiB", async () => {
    expect((await probeOf((_, response) => response.end(Buffer.alloc(limit)))).body?.length).toBe(limit);
  });

  test("the probe gives up on a silent server after its timeout", async () => {
    const timer = new AbortController();
    const timeout = vi.spyOn(AbortSignal, "timeout").mockReturnValue(timer.signal);
    expect(await probeOf(() => timer.abort())).toEqual({
      ...silent,
      error: "did not answer within 30 s",
      late: timedOut(30_000, true),
    });
    expect(timeout).toHaveBeenCalledWith(30_000);
  });

  test("the probe reports a closed port as refused", async () => {
    // Nothing can listen at the port of this outgoing connection.
    const holder = connect({ host: "127.0.0.1", port: await listen(createServer()), localAddress: "127.0.0.1" });
    onTestFinished(() => void holder.destroy());
    await once(holder, "connect");
    const answer = await probe(`127.0.0.1:${holder.localPort}`);
    expect(answer).toEqual({ ...silent, isRefused: true, error: expect.stringContaining("ECONNREFUSED") });
  });

  test.skipIf(process.platform === "win32").each([
    ["unix", () => createServer(echo), "/page undefined undefined ü"],
    ["unixs", () => createTlsServer(identity, echo), "/page false http/1.1 ü"],
  ])("the probe reaches a socket file with %s", async (scheme, create, body) => {
    const path = join(folder(), "socket");
    await listen(create(), { path });
    expect((await probe(`${scheme}://${path}`, { insecureSkipVerify: true })).body).toBe(body);
  });

  test.each([
    ["the given CA", "localhost", { ca: identity.cert }, "/page localhost http/1.1 ü"],
    ["no verification", "127.0.0.1", { insecureSkipVerify: true }, "/page false http/1.1 ü"],
  ])("with TLS and %s, the probe returns the page and the certificate", async (_, host, tls, body) => {
    const answer = await probe(`https://${host}:${await listen(createTlsServer(identity, echo))}`, tls);
    expect([answer.body, answer.certificate?.toString()]).toEqual([body, identity.cert]);
  });

  test.each([
    [identity.cert, { isAlive: true, error: "" }],
    [selfSigned(Date.UTC(2200, 0, 1)).cert, { ...silent, error: expect.stringContaining("self-signed") }],
  ])("without a CA, the probe trusts only those of the system (%#)", async (authority, answer) => {
    const path = join(folder(), "system.pem");
    writeFileSync(path, authority);
    vi.stubEnv("SSL_CERT_FILE", path);
    expect(await probe(`https://localhost:${await listen(createTlsServer(identity, echo))}`)).toMatchObject(answer);
  });

  test.each([
    ["closes the connection after the handshake", {}, (_, response) => response.destroy()],
    ["requires a certificate in TLS 1.3", { requestCert: true }, echo],
    ["requires a certificate in TLS 1.2", { requestCert: true, maxVersion: "TLSv1.2" }, echo],
  ])("a TLS server that %s is alive", async (_, options, handler) => {
    const port = await listen(createTlsServer({ ...identity, ...options }, handler));
    expect(await probe(`https://127.0.0.1:${port}`, { insecureSkipVerify: true })).toMatchObject({
      body: undefined,
      isAlive: true,
    });
  });

  test("the probe reports an invalid path, and does not throw", async () => {
    const endpoint = parseEndpoint(`127.0.0.1:${await listen(createServer(echo))}`);
    expect(await getText(endpoint, "/a b", undefined, 1000)).toEqual({
      ...silent,
      error: expect.stringContaining("unescaped"),
    });
  });
});
