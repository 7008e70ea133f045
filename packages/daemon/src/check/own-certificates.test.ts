import { writeFileSync } from "node:fs";
import { hostname } from "node:os";
import { silentLogger } from "@quorate/base";
import { readCommand, withoutStart } from "@quorate/config";
import { Certificates } from "@quorate/platform/testing";
import { openTlsPolicies } from "@quorate/server";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { judgeCertificate, ownCertificateUses } from "./own-certificates.ts";

// No test may ask the machine's name server.
vi.mock("../../../platform/src/names/host-lookups.ts", async (original) => {
  const hosts = { "m1.example": "10.0.0.1", "m2.example": "10.0.0.2", "m1.lan": "127.0.1.1", localhost: "127.0.0.1" };
  class HostLookups {
    addressesOf = async (name) => [{ address: hosts[name] ?? "10.9.9.9" }];
    nameOf = async (address) => Object.keys(hosts).find((name) => hosts[name] === address) ?? "";
  }
  return { ...(await original()), HostLookups };
});

const files = new Certificates();
beforeAll(() => files.createCa("ca"));
afterAll(() => files.remove());

const pair = (prefix) => [
  `--${prefix}cert-file=${files.path("own.pem")}`,
  `--${prefix}key-file=${files.path("own.key")}`,
];
const clientPort = (advertised, listened = advertised) => [
  ...pair(""),
  `--advertise-client-urls=${advertised}`,
  `--listen-client-urls=${listened}`,
];
const atAddress = clientPort("https://10.0.0.1:2379", "https://10.0.0.1:2379,https://127.0.0.1:2379");
const peerPort = ["--listen-peer-urls=https://10.0.0.1:2380", "--initial-advertise-peer-urls=https://10.0.0.1:2380"];
const lacks = "a certificate lacks an advertised address";

async function findingsOf(args, nowMs = Date.now()) {
  const { config } = readCommand(args, { variables: {}, completeFlags: withoutStart });
  const uses = await ownCertificateUses(config, await openTlsPolicies(config, silentLogger));
  return uses.flatMap((use) => judgeCertificate(use, nowMs)).map(({ level, title }) => `${level}: ${title}`);
}

test.each([
  ["the advertised address", { names: "IP:10.0.0.1" }, atAddress, []],
  ["the address of another member", { names: "IP:10.0.0.2" }, atAddress, [`error: ${lacks}`]],
  [
    "loopback and another member",
    { names: "DNS:localhost,IP:127.0.0.1,DNS:m2.example" },
    atAddress,
    [`error: ${lacks}`],
  ],
  ["no name", { names: "" }, atAddress, [`error: ${lacks}`]],
  ["a name of the advertised address", { names: "DNS:m1.example" }, atAddress, [`warn: ${lacks}`]],
  ["a wildcard for such a name", { names: "DNS:*.example" }, atAddress, [`warn: ${lacks}`]],
  ["a name from Debian's hosts file", { names: "DNS:m1.lan" }, atAddress, [`warn: ${lacks}`]],
  ["the host name", { names: `DNS:${hostname()}` }, atAddress, [`warn: ${lacks}`]],
  [
    "only the address of the advertised name",
    { names: "IP:10.0.0.1" },
    clientPort("https://m1.example:1", "https://10.0.0.1:1"),
    [`warn: ${lacks}`],
  ],
  ["localhost, at loopback", { names: "DNS:localhost" }, clientPort("https://127.0.0.1:1"), [`warn: ${lacks}`]],
  ["any name, if the member advertises all addresses", { names: "IP:10.0.0.2" }, clientPort("https://0.0.0.0:1"), []],
  [
    "any name, if the member still advertises http",
    { names: "IP:10.0.0.2" },
    clientPort("http://10.0.0.1:1", "http://10.0.0.1:1,https://10.0.0.1:1"),
    [],
  ],
  ["an end in the past", { names: "IP:10.0.0.1", days: -1 }, atAddress, ["error: a certificate has expired"]],
  ["an end in the past, if no port uses it", { days: -1 }, clientPort("http://10.0.0.1:1"), []],
  [
    "only the purpose of a client",
    { names: "IP:10.0.0.1", purposes: "clientAuth" },
    atAddress,
    ["error: a certificate has another purpose"],
  ],
  ["no purpose", { names: "IP:10.0.0.1", purposes: "" }, atAddress, []],
  [
    "the address of another member, at the peer port",
    { names: "IP:10.0.0.2" },
    [...peerPort, ...pair("peer-")],
    [`error: ${lacks}`],
  ],
  [
    "an end in the past, at the peer port",
    { names: "IP:10.0.0.1", days: -1 },
    [...peerPort, ...pair("peer-")],
    ["error: a certificate has expired"],
  ],
])("a check judges the member's certificate with %s", async (_, content, args, expected) => {
  files.certificate("own", content);
  expect(await findingsOf(args)).toEqual(expected);
});

test("a check refuses a certificate that is not valid yet", async () => {
  files.certificate("own", { names: "IP:10.0.0.1" });
  expect(await findingsOf(atAddress, Date.now() - 3_600_000)).toEqual(["error: a certificate is not valid yet"]);
});

test("a check judges the end of the certificate for outgoing connections, and not its names", async () => {
  files.certificate("listener", { names: "IP:10.0.0.1" });
  files.certificate("own", { names: "", purposes: "clientAuth", days: -1 });
  const listener = [`--peer-cert-file=${files.path("listener.pem")}`, `--peer-key-file=${files.path("listener.key")}`];
  expect(await findingsOf([...peerPort, ...listener, ...pair("peer-client-")])).toEqual([
    "error: a certificate has expired",
  ]);
});

test.each([
  ["the intermediate CA of the certificate", "old", ["error: a certificate has expired"]],
  ["a CA that the certificate does not need", "ca", []],
])("a check judges a file in which %s has expired", async (_, ca, expected) => {
  files.certificate("old", { isCa: true, names: "", purposes: "", days: -1 });
  files.certificate("own", { ca, names: "IP:10.0.0.1" });
  writeFileSync(files.path("own.pem"), [files.read("own.pem"), files.read("old.pem")].join("\n"));
  expect(await findingsOf(atAddress)).toEqual(expected);
});
