import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, sep } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { readCommand } from "@quorate/config";
import { startFlagsOf } from "@quorate/server/testing";
import { ownAddress } from "./own-address.ts";
import { ownDirectories } from "./own-directory.ts";
import { parseSeedPeers, withWholePeers } from "./seed-peers.ts";
import { completeStartFlags } from "./start-flags.ts";

test.each([
  ["a, B  c,\r\n", "a:2380 b:2380 c:2380"],
  ["https://a:7000/,10.0.0.1:7001", "a:7000 10.0.0.1:7001"],
  ["::1,[fd00::2]:7000", "::1:2380 fd00::2:7000"],
])("the seed peers %j are read", (text, expected) => {
  expect(
    parseSeedPeers(text, true)
      .map(({ host, port }) => `${host}:${port}`)
      .join(" "),
  ).toBe(expected);
});

test("a list that the shell has split is one list", () => {
  expect(withWholePeers(["--peers", "a", "b", "--name", "c"])).toEqual(["--peers", "a,b", "--name", "c"]);
});

test.each([
  ["--peers a --peers b", "--peers a,b"],
  ["init --peers=a b --yes -peers c d --name e", "init --peers a,b,c,d --yes --name e"],
  ["--peers a --peers", "--peers a --peers"],
])("the lists in `%s` add up", (line, expected) => {
  expect(withWholePeers(line.split(" ")).join(" ")).toBe(expected);
});

const read = (line) =>
  readCommand(line.split(" "), {
    completeFlags: (flags) => completeStartFlags(flags, { host: "10.0.0.1", port: 2380 }),
  });

test.each([
  ["--peers=a", "choose how the members know each other"],
  ["--insecure", "--peers is missing"],
  ["--insecure --peers=a:2379", "the port for clients"],
  ["--insecure --peers=a=http://a:2380", "takes no names"],
  ["--insecure --peers=a:99999", "no host, host:port or peer URL"],
  ["--insecure --peers=a --initial-cluster-state=new", "takes no --initial-cluster-state"],
  ["--insecure --peers=a --force-new-cluster", "quorate recover"],
  ["--insecure --peers=a --cluster-key=k", "contradicts"],
  ["--cluster-key=k --peers=http://a", "write https://"],
  ["--cluster-key=k --peers=a --trusted-ca-file=ca", "--trusted-ca-file has no effect"],
  ["--cluster-key=k --peers=a --listen-client-urls=http://127.0.0.1:2379", "has no TLS"],
  ["--peers=a --peer-auto-tls", "the peer port would be open"],
  ["--peers=a --peer-cert-file=c --cert-file=c --trusted-ca-file=ca", "the peer port would be open"],
  ["--peers=a --peer-cert-file=c --peer-trusted-ca-file=ca", "the client port would be open"],
  ["--peers=a --peer-cert-file=c --peer-trusted-ca-file=ca --cert-file=c", "the client port would be open"],
  ["--peers=a --peer-cert-file=c --peer-client-cert-auth --trusted-ca-file=ca", "the client port would be open"],
  ["--insecure --peers=a --certificate-hosts=b", "no effect without --cluster-key"],
  ["--cluster-key=k --peers=a --certificate-hosts=b,https://c", 'has "https://c"'],
])("quorate start %s is refused", (line, message) => {
  expect(read(line).problems?.[0].message).toContain(message);
});

test("the flags of quorate start are refused without it, because that start mode bootstraps a cluster", () => {
  for (const flag of ["--peers=a", "--rejoin-removed", "--certificate-hosts=b", "--cluster-key=k", "--insecure"])
    expect(readCommand([flag], {}).problems?.[0].message).toContain("only with `quorate start`");
});

test("a port whose URL the operator has written may be open without a certificate", () => {
  const urls = "--listen-peer-urls=https://0.0.0.0:2380 --listen-client-urls=http://0.0.0.0:2379";
  expect(read(`--peers=a --peer-auto-tls ${urls}`).kind).toBe("serve");
});

test("with a cluster key, only the port for metrics may be plain, and tools on the machine reach the member", () => {
  const { config } = read("--cluster-key=k --peers=a --listen-metrics-urls=http://0.0.0.0:2381");
  expect(config.listenClientUrls.map(({ text }) => text)).toEqual(["https://10.0.0.1:2379", "https://127.0.0.1:2379"]);
});

const at = (host, ...addresses) => ({ host, port: 2380, addresses });
const here = "10.0.0.1";
const there = "10.0.0.2";

test.each([
  ["its name in the list, before DNS knows it", [at("b", there), at("a.example")], undefined, "a.example"],
  ["another name of its address", [at("b", there), at("alias", here)], undefined, "alias"],
  ["a name of all members", [at("all", here, there)], undefined, here],
  ["a name of all members, of which it is the first", [at("all", here)], undefined, here],
  ["a list without it", [at("b", there)], undefined, here],
  ["a stored address that it still has", [at("a", here)], at(here, here), here],
  ["a stored name, while DNS is down", [], at("alias"), "alias"],
  ["a stored address that it has lost", [at("b", there)], at("10.0.0.9", "10.0.0.9"), here],
])("a machine finds its address with %s", (_, seedPeers, stored, expected) => {
  expect(ownAddress({ names: ["a"], networks: [`${here}/24`], routes: [here], seedPeers, stored })?.host).toBe(
    expected,
  );
});

const ip = (address) => at(address, address);
const lost = "10.0.0.9";
const bridge = "172.17.0.1";
const booting = { networks: [`${bridge}/16`] };
const listed = { seedPeers: [ip(lost), ip(there)], stored: ip(lost) };
const sites = [at("etcd.dc1"), at("etcd.dc2"), at("etcd.dc3")];

test.each([
  ["is empty, and has only a bridge", { ...booting, seedPeers: listed.seedPeers }, undefined],
  ["is empty, and DNS knows no seed peer", { seedPeers: [at("all")] }, undefined],
  ["is listed, and has only a bridge", { ...booting, ...listed }, undefined],
  ["is listed, and is answered in another network", { ...booting, ...listed, routes: [bridge] }, undefined],
  ["is listed, and has an unanswered address in its network", listed, undefined],
  ["is listed, and has an answered address in its network", { ...listed, routes: [here] }, here],
  ["is listed at a new address", { seedPeers: [ip(there), ip(here)], stored: ip(lost) }, here],
  ["is listed, and has stored a bridge", { seedPeers: [ip(there), ip(here)], stored: ip(bridge) }, here],
  ["has two listed addresses", { seedPeers: [ip(bridge), ip(here)], stored: ip(here) }, here],
  ["holds the floating address of all", { seedPeers: [ip(bridge)], stored: ip(here) }, here],
  ["has only a listed loopback address", { seedPeers: [ip("127.0.0.1"), ip(there)], stored: ip(lost) }, undefined],
  ["is a new pod that DNS knows", { seedPeers: [at("all", there, here)], stored: ip(lost) }, here],
  [
    "is a new pod, while DNS has the old one",
    { networks: [`${here}/32`], seedPeers: [at("all", there, lost)], stored: ip(lost), routes: [here] },
    here,
  ],
  [
    "has a listed name that resolves to its late address",
    { seedPeers: [at("x", lost)], stored: at("x", lost), routes: [here] },
    undefined,
  ],
  [
    "is in a DNS name, and is answered in another network",
    { ...booting, seedPeers: [at("all", there, lost)], stored: ip(lost), routes: [bridge] },
    undefined,
  ],
  [
    "is a clone with its own list",
    { seedPeers: [at("a.stage", here), at("b.stage", there)], stored: at("a.prod", lost) },
    "a.stage",
  ],
  ["is behind NAT", { seedPeers: [at("a.prod", lost), ip(here)], stored: at("a.prod", lost) }, "a.prod"],
  ["is the only member, with a new address in its network", { stored: ip(lost), isAlone: true }, here],
  ["is the only member, and has only a bridge", { ...booting, stored: ip(lost), isAlone: true }, undefined],
  ["is one of several members, and reaches nobody", { stored: ip(lost) }, undefined],
  ["is named etcd.dc2", { names: ["etcd.dc2"], seedPeers: sites }, "etcd.dc2"],
  ["is named etcd.dc4", { names: ["etcd.dc4"], seedPeers: sites }, undefined],
  ["is named etcd, like all entries", { names: ["etcd"], seedPeers: sites }, undefined],
  [
    "is named etcd, and one entry resolves to it",
    { names: ["etcd"], seedPeers: sites.with(1, at("etcd.dc2", here)) },
    "etcd.dc2",
  ],
  ["is named etcd.dc2, while etcd stands for all", { names: ["etcd.dc2"], seedPeers: [at("etcd", there, here)] }, here],
])("a machine guesses no address if it %s", (_, facts, expected) => {
  const usual = { names: ["a"], networks: [`${bridge}/16`, `${here}/24`], seedPeers: [], routes: [] };
  expect(ownAddress({ ...usual, ...facts })?.host).toBe(expected);
});

const folderOf = (path, more) => ({ path, hasOwnName: false, source: "working-directory", ran: "unknown", ...more });

test.each([
  ["one has its name", [folderOf("a", { hasOwnName: true }), folderOf("b")], "a"],
  ["a noted one has its address", [folderOf("a", { ran: "here", source: "note" }), folderOf("b")], "a"],
  [
    "one has its name, and one its address",
    [folderOf("a", { hasOwnName: true }), folderOf("b", { ran: "here" })],
    "a,b",
  ],
  ["only the working directory speaks for them", [folderOf("a"), folderOf("b")], "a,b"],
  ["only a note speaks for one", [folderOf("a", { source: "note" })], ""],
  ["two noted ones have its address", ["a", "b"].map((path) => folderOf(path, { ran: "here", source: "note" })), "a"],
  ["one belongs to another machine", [folderOf("a", { ran: "elsewhere" })], ""],
])("a machine tells which directories may be its own if %s", (_, candidates, expected) => {
  expect(
    ownDirectories(candidates)
      .map(({ path }) => path)
      .join(),
  ).toBe(expected);
});

test("--auto-defrag is on only with quorate start, and --standby needs that start mode", () => {
  const commands = [
    read("--peers=a --insecure"),
    read("--peers=a --insecure --auto-defrag=false"),
    readCommand([], {}),
    readCommand(["--auto-defrag"], {}),
  ];
  expect(commands.map(({ config }) => config.autoDefrag)).toEqual([true, false, false, true]);
  expect(JSON.stringify(readCommand(["--standby"], {}))).toContain("--standby has an effect only with");
});

test.each([
  "--cluster-key=/k.pem",
  "--insecure --auto-tls",
  "--peer-cert-file=/p --peer-key-file=/pk --peer-trusted-ca-file=/ca --peer-cert-allowed-cn=a,b --cert-file=/c --key-file=/ck --trusted-ca-file=/ca --client-cert-auth --client-crl-file=/crl",
])("the advised command line for a new machine protects its ports as %s does", (flags) => {
  const folder = mkdtempSync(join(tmpdir(), "quorate-flags-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  for (const [path] of flags.matchAll(/\/\S+/g)) writeFileSync(folder + path, "");
  const { config } = read(`--peers=a ${flags.replaceAll("=/", `=${folder}${sep}`)}`);
  const { clusterKey, peerTls, clientTls, listenClientUrls } = config;
  expect(read(`--peers=a ${startFlagsOf(config).join(" ")}`).config).toMatchObject({
    clusterKey,
    peerTls,
    clientTls,
    listenClientUrls,
  });
});

test("only a start with etcd's flags warns of one port for gRPC and HTTP", () => {
  const warns = ({ notices }) => notices.some(({ message }) => message.includes("clients share a port"));
  const commands = [read("--peers=a --insecure"), readCommand([], {})];
  expect(commands.map((one) => [one.kind, warns(one)])).toEqual([
    ["serve", false],
    ["serve", true],
  ]);
});
