import { silentLogger } from "@quorate/base";
import { Certificates } from "@quorate/platform/testing";
import type { SrvRecord } from "node:dns";
import { once } from "node:events";
import { type AddressInfo, createServer as createPlainServer, Socket } from "node:net";
import { createServer } from "node:tls";
import { afterAll, expect, test, vi } from "vitest";
import { listening } from "../testing/sockets.ts";
import { discoverSrvEndpoints, type Discovery, verifyServer } from "./discovery.ts";

const secureName = "_etcd-client-ssl._tcp.example.org";
const plainName = "_etcd-client._tcp.example.org";
const record = (name: string, priority = 0, weight = 0): SrvRecord => ({ name, port: 2379, priority, weight });

/** Discovers the endpoints of example.org with these SRV records. Only the host `good` has a valid certificate. */
async function discoverIn(records: Readonly<Record<string, readonly SrvRecord[]>>, more: Partial<Discovery> = {}) {
  const found = await discoverSrvEndpoints(
    { domain: "example.org", serviceName: "", isInsecure: false, ...more },
    {
      resolveSrv: async (name) => {
        const list = records[name];
        if (list === undefined) throw Object.assign(new Error("querySrv"), { code: "ENOTFOUND" });
        return list;
      },
      verify: async ({ host }) => {
        if (host !== "good") throw new Error("certificate has expired");
      },
      logger: silentLogger,
    },
  );
  return found.map(({ url, priority, weight }) => [url, priority, weight]);
}

test("only servers with a valid certificate are used, with the values of their records", async () => {
  const records = { [secureName]: [record("good", 1, 2), record("bad")], [plainName]: [record("good")] };
  expect(await discoverIn(records)).toEqual([["https://good:2379", 1, 2]]);
});

test("insecure discovery uses all records", async () => {
  const records = { [secureName]: [record("bad")], [plainName]: [record("plain")] };
  const urls = [
    ["https://bad:2379", 0, 0],
    ["http://plain:2379", 0, 0],
  ];
  expect(await discoverIn(records, { isInsecure: true })).toEqual(urls);
});

test.each([
  [["bad", "good"], ["good"], false, ["https://good:2379"]],
  [["bad"], [], false, []],
  [[], ["good"], false, []],
  [["bad", "good"], ["a"], true, ["https://bad:2379", "https://good:2379", "http://a:2379"]],
])("of the hosts %j with TLS and %j without, insecure = %s uses %j", async (secure, plain, isInsecure, urls) => {
  const records = { [secureName]: secure.map((host) => record(host)), [plainName]: plain.map((host) => record(host)) };
  expect((await discoverIn(records, { isInsecure })).map(([url]) => url)).toEqual(urls);
});

test("the service name is a suffix of both services", async () => {
  const records = { "_etcd-client-ssl-blue._tcp.example.org": [record("good")] };
  expect(await discoverIn(records, { serviceName: "blue" })).toEqual([["https://good:2379", 0, 0]]);
});

test("a domain without records is an error with both names", async () => {
  const text = `dns lookup errors: lookup ${secureName}: no such host and lookup ${plainName}: no such host`;
  await expect(discoverIn({})).rejects.toThrow(text);
});

const certificates = new Certificates();
afterAll(() => certificates.remove());

test("a server is verified by the domain in its certificate", async () => {
  certificates.createCa("ca");
  certificates.certificate("domain", { names: "DNS:example.org" });
  const server = createServer({ cert: certificates.read("domain.pem"), key: certificates.read("domain.key") });
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  const address = { host: "127.0.0.1", port: (server.address() as AddressInfo).port };
  const ca = certificates.read("ca.pem");
  await verifyServer(address, "example.org", ca);
  await expect(verifyServer(address, "example.com", ca)).rejects.toThrow(/example\.com/);
  await expect(verifyServer(address, "example.org", undefined)).rejects.toThrow(/certificate/);
  server.close();
});

test("the log names each ignored record with its cause, and then the endpoints in use", async () => {
  const log = vi.spyOn(silentLogger, "log");
  await discoverIn({ [secureName]: [record("bad"), record("good")], [plainName]: [record("a")] });
  const advice = expect.stringMatching(/example.org.*--insecure-discovery/);
  expect(log.mock.calls).toEqual([
    ["warn", "ignored an SRV record", { endpoint: "http://a:2379", error: "it has no TLS", advice }],
    ["warn", "ignored an SRV record", { endpoint: "https://bad:2379", error: "certificate has expired", advice }],
    ["info", "discovered cluster from SRV", { "srv-server": "example.org", endpoints: ["https://good:2379"] }],
  ]);
  log.mockRestore();
});

test("a server that does not answer the handshake is refused after five seconds", async () => {
  const address = await listening(createPlainServer((socket) => socket.on("error", () => undefined).resume()));
  const setTimeout = vi.spyOn(Socket.prototype, "setTimeout");
  const verified = verifyServer({ host: "127.0.0.1", port: Number(address.split(":")[1]) }, "example.org", "");
  expect(setTimeout.mock.calls[0]?.[0]).toBe(5000);
  (setTimeout.mock.contexts[0] as Socket).emit("timeout");
  setTimeout.mockRestore();
  await expect(verified).rejects.toThrow("i/o timeout");
});
