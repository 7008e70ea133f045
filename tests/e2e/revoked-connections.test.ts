/** A new revocation list or the removal of a CA ends the open connections of its certificates, and no others. */
import { once } from "node:events";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { connect } from "node:tls";
import { Certificates } from "@quorate/platform/testing";
import { afterAll, expect, test } from "vitest";
import { clientOfTest, scopeOfTest } from "../library/support.ts";
import { pause, ServerCluster, startFront, waitFor } from "../support/index.ts";
import { connectTo, OpenWatch } from "./support/watches.ts";

const files = new Certificates();
afterAll(() => files.remove());
files.createCa("ca");
// The proxy refuses certificates with a common name.
for (const name of ["m1", "m2", "m3", "stolen", "other"]) files.certificate(name, { subject: `/O=${name}` });
files.revocationList("none", []);
files.revocationList("revoked", ["stolen", "m3"]);
files.revocationList("renewed", ["m2"]);
files.certificate("new-m2", { subject: "/O=m2" });
files.createCa("old-ca");
files.renewCa("renewed-ca");
for (const ca of ["ca", "old-ca"]) {
  files.certificate(`${ca}-middle`, { ca, isCa: true });
  files.certificate(`${ca}-direct`, { ca, subject: "/O=direct" });
  files.certificate(`${ca}-chained`, { ca: `${ca}-middle`, subject: "/O=chained" });
  writeFileSync(files.path(`${ca}-chained.pem`), files.read(`${ca}-middle.pem`), { flag: "a" });
}

const secure = (url: string): string => url.replaceAll("http:", "https:");
const tlsOf = (name: string) => ({
  ca: files.read("ca.pem"),
  cert: files.read(`${name}.pem`),
  key: files.read(`${name}.key`),
});
const fileFlags = (prefix: string, name: string): string[] => [
  `--${prefix}cert-file=${files.path(`${name}.pem`)}`,
  `--${prefix}key-file=${files.path(`${name}.key`)}`,
  `--${prefix}trusted-ca-file=${files.path("ca.pem")}`,
];
const toMember = [
  `--cacert=${files.path("ca.pem")}`,
  `--cert=${files.path("m2.pem")}`,
  `--key=${files.path("m2.key")}`,
];

async function startCluster(members: number, ...flags: string[]): Promise<ServerCluster> {
  files.replace("in-use.crl", "none.der");
  for (const end of ["pem", "key"])
    for (const name of ["m1", "m2", "m3"]) files.replace(`${name}-peer.${end}`, `${name}.${end}`);
  const cluster = await ServerCluster.create(scopeOfTest(), { program: "quorate", members });
  for (const member of cluster.members)
    member.flags = [
      ...member.flags.map(secure),
      ...fileFlags("", "m1"),
      ...fileFlags("peer-", `${member.name}-peer`),
      ...flags,
    ];
  cluster.startAll();
  return cluster;
}

test.each(["member", "proxy"])(
  "a %s closes the connections of a revoked client, but none while the list is missing or half written",
  { timeout: 120_000 },
  async (kind) => {
    const listFlag = `--client-crl-file=${files.path("in-use.crl")}`;
    const [member] = (await startCluster(1, ...(kind === "member" ? [listFlag] : []))).members;
    const endpoints = [secure(member.clientUrl)];
    const keys = clientOfTest({ endpoints, tls: tlsOf("other") }).keyspace("");
    await waitFor("the first write", () => keys.put("secret", "0"));
    const flags = [...toMember, ...fileFlags("", "m1"), listFlag];
    const proxy =
      kind === "proxy" ? await startFront(scopeOfTest(), { program: "grpc-proxy", endpoints, flags }) : undefined;
    const url = proxy === undefined ? endpoints[0] : `https://${proxy.address}`;
    const { process } = proxy ?? member;
    const [stolen, other] = ["stolen", "other"].map(
      (name) => new OpenWatch(connectTo(scopeOfTest(), url, { tls: tlsOf(name) }), { key: "secret" }),
    );
    await waitFor("both watches", () => stolen.created && other.created);
    const expectEvent = async (...watches: OpenWatch[]): Promise<void> => {
      const count = other.revisions.length + 1;
      await keys.put("secret", `${count}`);
      await waitFor("the event", () => watches.every(({ revisions }) => revisions.length === count));
    };

    rmSync(files.path("in-use.crl"));
    await process.waitForOutput(/revocation list.*ENOENT/);
    await expectEvent(stolen, other);
    writeFileSync(files.path("in-use.crl"), readFileSync(files.path("revoked.der")).subarray(0, -10));
    await process.waitForOutput(/revocation list is truncated/);
    await expectEvent(stolen, other);

    files.replace("in-use.crl", "revoked.der");
    await waitFor("the end of the revoked watch", () => stolen.ended);
    await process.waitForOutput(/closing the connections of a revoked certificate/);
    await expectEvent(other);
    expect([stolen.revisions.length, other.ended]).toEqual([2, false]);
  },
);

test.each(["member", "proxy"])(
  "a %s closes the connections of a removed CA, but none while the file is half written",
  { timeout: 120_000 },
  async (kind) => {
    const trusted = files.path("trusted.pem");
    const both = files.read("ca.pem") + files.read("old-ca.pem");
    writeFileSync(trusted, both);
    const caFlag = `--trusted-ca-file=${trusted}`;
    const [member] = (await startCluster(1, ...(kind === "member" ? [caFlag] : []))).members;
    const endpoints = [secure(member.clientUrl)];
    const keys = clientOfTest({ endpoints, tls: tlsOf("other") }).keyspace("");
    await waitFor("the first write", () => keys.put("secret", "0"));
    const flags = [...toMember, ...fileFlags("", "m1"), caFlag];
    const proxy =
      kind === "proxy" ? await startFront(scopeOfTest(), { program: "grpc-proxy", endpoints, flags }) : undefined;
    const url = proxy === undefined ? endpoints[0] : `https://${proxy.address}`;
    const { process } = proxy ?? member;
    const watches = ["ca-direct", "ca-chained", "old-ca-direct", "old-ca-chained"].map(
      (name) => new OpenWatch(connectTo(scopeOfTest(), url, { tls: tlsOf(name) }), { key: "secret" }),
    );
    await waitFor("the watches", () => watches.every(({ created }) => created));
    const overHttp1 = connect({ host: "127.0.0.1", port: Number(new URL(url).port), ...tlsOf("old-ca-direct") });
    scopeOfTest().defer(() => void overHttp1.destroy());
    overHttp1.on("error", () => undefined).write("GET /health HTTP/1.1\r\nHost: localhost\r\n\r\n");
    await once(overHttp1, "data");
    // Requests keep the connection from ending as idle.
    const requests = setInterval(() => overHttp1.write("GET /health HTTP/1.1\r\nHost: localhost\r\n\r\n"), 500);
    scopeOfTest().defer(() => clearInterval(requests));
    const expectEvents = async (...counts: number[]): Promise<void> => {
      await pause(1500);
      await keys.put("secret", "1");
      await expect.poll(() => watches.map(({ revisions }) => revisions.length)).toEqual(counts);
    };

    writeFileSync(trusted, "");
    await process.waitForOutput(/it is empty/);
    await expectEvents(1, 1, 1, 1);
    writeFileSync(trusted, both.slice(0, -200));
    await process.waitForOutput(/ends within a certificate/);
    await expectEvents(2, 2, 2, 2);
    expect(overHttp1.destroyed).toBe(false);

    files.replace("trusted.pem", "renewed-ca.pem");
    await process.waitForOutput(/closing the connections of a certificate whose CA was removed/);
    await expectEvents(3, 3, 2, 2);
    expect([...watches.map(({ ended }) => Boolean(ended)), overHttp1.destroyed]).toEqual([
      false,
      false,
      true,
      true,
      true,
    ]);
  },
);

test("a member in --peer-crl-file gets no more writes, and the others go on", { timeout: 120_000 }, async () => {
  const cluster = await startCluster(3, `--peer-crl-file=${files.path("in-use.crl")}`);
  const [first, , third] = cluster.members.map(({ clientUrl }) =>
    clientOfTest({ endpoints: [secure(clientUrl)], tls: tlsOf("other"), followMembers: false }),
  );
  await waitFor("a write at m3", () => third.keyspace("").put("before", "1"));
  files.replace("in-use.crl", "revoked.der");
  await waitFor("m3 to lose its quorum", async () => (await third.client.status()).leader === 0n);
  await waitFor("a write at m1", () => first.keyspace("").put("after", "1"));
  await waitFor("the others to count m3 as unreachable", async () => {
    const { members } = await first.client.clusterStatus();
    return members.every(({ name, state }) => state === (name === "m3" ? "unreachable" : "healthy"));
  });
  expect(await third.client.range({ key: Buffer.from("after"), serializable: true })).toMatchObject({ count: 0 });
});

test("a member that has got a new certificate stays when its old one is revoked", { timeout: 120_000 }, async () => {
  const { members } = await startCluster(2, `--peer-crl-file=${files.path("in-use.crl")}`);
  const [first] = members;
  const clients = members.map(({ clientUrl }) =>
    clientOfTest({ endpoints: [secure(clientUrl)], tls: tlsOf("other"), followMembers: false }),
  );
  await waitFor("the first write", () => clients[1].keyspace("").put("before", "1"));
  // A follower forwards a write only once, so it could be lost with the connection. The leader sends its entries again.
  const { header, leader } = await clients[0].client.status();
  const keys = clients[header.memberId === leader ? 0 : 1].keyspace("");
  for (const end of ["pem", "key"]) files.replace(`m2-peer.${end}`, `new-m2.${end}`);
  files.replace("in-use.crl", "renewed.der");
  await first.process.waitForOutput(/closing the connections of a revoked certificate/);
  // Each write needs both members, and the old connections are cut after a second.
  for (const endMs = performance.now() + 2000; performance.now() < endMs;) await keys.put("after", "1");
  for (const client of clients) expect((await client.keyspace("").get("after")).value).toBe("1");
});
