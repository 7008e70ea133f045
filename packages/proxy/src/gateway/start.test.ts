/** How a gateway and a proxy find their endpoints. DNS is scripted, and all names lead to the loopback address. */
import { ClusterMethods, MaintenanceMethods } from "@quorate/api";
import { type LogFields, SeededRandom, silentLogger } from "@quorate/base";
import { VirtualClock } from "@quorate/base/testing";
import { Client } from "@quorate/client";
import { hostLookups, ownCertificate } from "@quorate/platform";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { connect as dial, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { createServer as createTlsServer } from "node:tls";
import { afterAll, beforeEach, expect, test, vi } from "vitest";
import { findEndpoints } from "../endpoints.ts";
import { closePortsAfterTest, freeAddress, listening } from "../testing/sockets.ts";
import { headerAt, ScriptedMembers } from "../testing/world.ts";
import { type GatewaySettings, startGateway } from "./start.ts";

const records = vi.hoisted(() => new Map<string, string[]>());
beforeEach(() => {
  records.clear();
  vi.spyOn(hostLookups, "addressesOf").mockImplementation(async (host) =>
    host === "unknown" ? [] : [{ address: "127.0.0.1", family: 4 }],
  );
});
vi.mock("node:dns/promises", () => ({
  resolveSrv: async (name: string) =>
    (records.get(name) ?? []).map((address) => ({ name: "127.0.0.1", port: portOf(address), priority: 0, weight: 0 })),
}));

const portOf = (address: string): number => Number(address.split(":").at(-1));
const secureName = "_etcd-client-ssl._tcp.cluster.test";
const discovery = { domain: "cluster.test", serviceName: "", isInsecure: false };

const folder = mkdtempSync(join(tmpdir(), "quorate-gateway-"));
afterAll(() => rmSync(folder, { recursive: true }));
const files = await ownCertificate(folder, ["cluster.test"], 1);
const ca = readFileSync(files.certFile, "utf8");
const secureMember = (): Promise<string> =>
  listening(
    createTlsServer({ cert: ca, key: readFileSync(files.keyFile) }, (socket) => socket.on("error", () => undefined)),
  );
const memberNamed = (name: string): Promise<string> =>
  listening(createServer((socket) => socket.on("error", () => undefined).end(name)));

async function start(more: Partial<GatewaySettings>, members = new ScriptedMembers()) {
  closePortsAfterTest();
  const clock = new VirtualClock();
  const logged: LogFields[] = [];
  const connect = vi.fn(members.connect);
  const settings = {
    listenAddress: await freeAddress(),
    endpoints: [],
    discovery: undefined,
    ca: undefined,
    connect,
    ...more,
  };
  await startGateway(
    { retryDelayMs: 60_000, retryDelayText: "1m0s", ...settings },
    {
      clock,
      random: new SeededRandom(1),
      localAddresses: () => [],
      logger: { log: (_, message, fields) => void logged.push({ message, ...fields }) },
    },
  );
  const ask = (): Promise<string> => text(dial(portOf(settings.listenAddress), "127.0.0.1"));
  return { clock, logged, connect, ask };
}

test("a gateway forwards to its endpoint, and after a loss soon to the member that replaced it, but never to itself", async () => {
  const old = await memberNamed("old");
  const fresh = await memberNamed("fresh");
  const listenAddress = await freeAddress();
  const members = new ScriptedMembers();
  let urls = [old];
  members.handlers[ClusterMethods.memberList] = (call) =>
    call.answer({
      header: headerAt(1),
      members: [{ id: 1n, name: "m", clientUrls: urls.map((url) => `http://${url}`) }],
    });
  members.handlers[MaintenanceMethods.status] = (call) =>
    call.answer({ header: { ...headerAt(1), memberId: 1n }, leader: 1n });
  const { clock, logged, ask } = await start({ endpoints: [`http://${old}/path`], listenAddress }, members);
  await clock.settle();
  expect(logged).toEqual([{ message: "ready to proxy client requests", endpoints: [old] }]);
  urls = [listenAddress, fresh];
  vi.spyOn(Client.prototype, "findMembers").mockResolvedValueOnce(urls);
  expect(await ask()).toBe("old");
  await clock.advance(500);
  expect([logged.at(-1), await ask()]).toEqual([
    { message: "using the members of the cluster", endpoints: [fresh] },
    "fresh",
  ]);
  vi.restoreAllMocks();
});

test.each(
  [
    ["", undefined, undefined],
    ["HTTPS://", undefined, {}],
    ["", ca, { ca }],
    ["http://", ca, undefined],
  ].map(([scheme, given, tls]) => ({ scheme, hasCa: given !== undefined, tls })),
)(
  "a gateway asks for the members with TLS as the scheme $scheme and a CA ($hasCa) say",
  async ({ scheme, hasCa, tls }) => {
    const { connect } = await start({
      endpoints: [`${scheme as string}${await freeAddress()}`],
      ca: hasCa ? ca : undefined,
    });
    expect(connect.mock.calls[0]?.[1]).toEqual(tls);
  },
);

test.each([
  [false, { ca, serverName: "cluster.test" }],
  [true, { ca }],
])(
  "with insecure discovery = %s, a gateway uses the records and verifies members by the domain unless insecure",
  async (isInsecure, tls) => {
    const member = await secureMember();
    records.set(secureName, [member]);
    const { logged, connect } = await start({
      discovery: { ...discovery, isInsecure },
      ca,
      endpoints: [await freeAddress()],
    });
    expect([logged.at(-1)?.["endpoints"], connect.mock.calls[0]?.[1]]).toEqual([[member], tls]);
  },
);

test("a gateway uses its given endpoints if no record has a server with a certificate for the domain", async () => {
  records.set(secureName, [await memberNamed("no TLS")]);
  const { ask } = await start({ discovery, ca, endpoints: [await memberNamed("given")] });
  expect(await ask()).toBe("given");
});

test("a gateway does not start without endpoints, with a bad one or with its own, or on an address in use", async () => {
  const listenAddress = await listening(createServer());
  for (const [endpoints, name, message] of [
    [[], "AddressError", "no endpoints found"],
    [["http://host"], "AddressError", 'error parsing endpoint "host"'],
    [["unknown:1"], "AddressError", "failed to resolve endpoint host: unknown"],
    [[":1"], "AddressError", "failed to resolve endpoint host: "],
    [[listenAddress], "AddressError", expect.stringContaining("should not resolve to the gateway")],
    [[await freeAddress()], "GatewayError", `listen tcp ${listenAddress}: bind: address already in use`],
  ] as const) {
    await expect(start({ endpoints, listenAddress })).rejects.toMatchObject({ name, message });
  }
});

const find = (endpoints: readonly string[], more = {}) =>
  findEndpoints({ endpoints, discovery: undefined, listenAddress: "proxy:2379", ca, ...more }, silentLogger);

test("a proxy uses its given endpoints, or with a domain only the servers that have a certificate for it", async () => {
  const given = ["http://member:1", "unix://socket:2379"];
  expect(await find(given)).toEqual(given);
  const member = await secureMember();
  records.set(secureName, [await memberNamed("no TLS"), member]);
  expect(await find(given, { discovery })).toEqual([`https://${member}`]);
});

test.each([
  [[], "no endpoints found"],
  [["member:1", "alias:2379"], "endpoint alias:2379 is the address of this proxy (--listen-addr proxy:2379)"],
  [["ftp://member:1"], expect.stringContaining("ftp://member:1")],
])("a proxy does not start with the endpoints %j", async (endpoints, message) => {
  await expect(find(endpoints)).rejects.toMatchObject({ name: "AddressError", message });
});

test("a proxy starts while DNS is silent about one of its endpoints", async () => {
  vi.spyOn(hostLookups, "addressesOf").mockImplementation(async (host) =>
    host === "dead" ? await new Promise(() => undefined) : [{ address: "127.0.0.1", family: 4 }],
  );
  expect(await find(["dead:2379", "member:1"])).toEqual(["dead:2379", "member:1"]);
});
