import { rmSync } from "node:fs";
import { join } from "node:path";
import { createGeneration, rotated, saveKey } from "@quorate/platform/cluster-key";
import { Certificates } from "@quorate/platform/testing";
import { expect, onTestFinished, test } from "vitest";
import { freePorts, ServerCluster, serverCommand, waitFor } from "../support/index.ts";
import { block, clusterOfTest, errorOf, init, type MemberSettings, scopeOfTest, startMember } from "./support.ts";

async function start(settings: MemberSettings) {
  const member = await startMember(settings);
  onTestFinished(() => member.close());
  return member;
}

async function settingsOf(...names: string[]): Promise<MemberSettings[]> {
  const dir = scopeOfTest().dir();
  const ports = await freePorts(names.length);
  const cluster = Object.fromEntries(names.map((name, at) => [name, `http://127.0.0.1:${ports[at]}`]));
  return names.map((name) => ({ name, dataDir: join(dir, name), cluster }));
}

const alone = async (): Promise<MemberSettings> => (await settingsOf("app-1"))[0] as MemberSettings;

test("a member keeps its data and its users across a restart, and logs only to its function", async () => {
  const records: object[] = [];
  const user = { name: "root", password: "secret" };
  const settings = { ...(await alone()), user, log: (record: object) => records.push(record) };
  const listeners = (): number[] =>
    ["SIGINT", "SIGTERM", "exit", "uncaughtException"].map((name) => process.listenerCount(name));
  const before = listeners();
  const member = await start(settings);
  const etcd = member.client();
  await etcd.keyspace("").put("a", "1");
  await etcd.client.auth.userAdd("root", "secret");
  await etcd.client.auth.userGrantRole("root", "root");
  await etcd.client.auth.enable();
  expect(listeners()).toEqual(before);
  await member.close();
  expect([await member.stopped, member.error, etcd.client.isClosed]).toEqual(["closed", undefined, true]);
  expect(records).toContainEqual(expect.objectContaining({ level: "info", msg: "closed etcd server" }));
  const again = await start({ ...settings, log: () => expect.fail("a broken logger") });
  expect((await again.client().keyspace("").get("a"))?.value).toBe("1");
});

test("the first member resolves without the others, even if its log rejects", async () => {
  const [first] = (await settingsOf("a", "b", "c")) as [MemberSettings];
  const member = await start({ ...first, log: () => Promise.reject(new Error("a broken logger")) });
  await member.close();
  expect([await member.stopped, member.error]).toEqual(["closed", undefined]);
});

test("an empty member bootstraps no cluster next to a listed member that runs alone", async () => {
  const [first, second] = await settingsOf("a", "b", "c");
  const member = await start({ ...first, cluster: { a: first.cluster.a } });
  await member.client().keyspace("").put("a", "1");
  await expect(startMember(second)).rejects.toThrow(/has the data of another cluster.*is the option join/);
});

test("members with peers wait for init, follow a rotation with their clients, and take a backup", async () => {
  const folder = scopeOfTest().dir();
  const clusterKey = join(folder, "cluster.pem");
  const from = join(folder, "backup.db");
  let key = [await createGeneration(1)];
  await saveKey(clusterKey, key);
  let loads = 0;
  const log = ({ msg }) => (loads += Number(msg.startsWith("issued the certificates")));
  const peers = (await freePorts(2)).map((port) => `https://127.0.0.1:${port}`);
  const all = peers.map((peerUrl, at) => ({
    name: `m${at}`,
    dataDir: join(folder, `m${at}`),
    peers,
    peerUrl,
    clusterKey,
    log,
  }));
  await (await start(all[0])).close();
  await expect(init({ peers, clusterKey, timeoutMs: 0 })).rejects.toThrow("connection refused");
  const members = await Promise.all(all.map(start));
  expect(await init({ peers, clusterKey })).toMatchObject({ isNew: true, members: [{ name: "m0" }, { name: "m1" }] });
  for (let step = 0; step < 3; step++) {
    key = await rotated(key);
    loads = 0;
    await saveKey(clusterKey, key);
    await waitFor("both members to load the key", () => loads === 2);
  }
  const etcd = members[1].client({ timeoutMs: 20_000 });
  await etcd.keyspace("").put("a", "1");
  await etcd.maintenance.saveSnapshot(from);
  await Promise.all(members.map((member) => member.close()));

  const restored = await start({ ...all[0], dataDir: join(folder, "new"), peers: peers[0] });
  await expect(init({ peers: peers[0], clusterKey, from: undefined })).rejects.toThrow("from must be a string");
  await init({ peers: peers[0], clusterKey, from });
  expect((await restored.client().keyspace("").get("a"))?.value).toBe("1");
});

test("a refused join names the option for the user", async () => {
  const { endpoints } = await clusterOfTest({ auth: true });
  const { name, dataDir, cluster } = await alone();
  await expect(startMember({ name, dataDir, join: endpoints, peers: cluster?.[name] })).rejects.toThrow(
    "in startMember, --user is the option user",
  );
});

test("three members start one after the other, and a blocked program does not cost the leadership", async () => {
  const members = [];
  for (const settings of await settingsOf("a", "b", "c")) members.push(await start(settings));
  const etcd = (members[0] as (typeof members)[0]).client();
  await etcd.keyspace("").put("a", "1");
  const { raftTerm } = await etcd.client.status();
  block(3000);
  await etcd.keyspace("").put("a", "2");
  expect((await etcd.client.status()).raftTerm).toBe(raftTerm);
});

test("a member joins in place of another one, which stops as removed", async () => {
  const first = await start(await alone());
  const keys = first.client().keyspace("");
  await keys.put("a", "1");
  const { dataDir, cluster } = await alone();
  const settings = {
    name: "app-2",
    dataDir,
    join: first.endpoints,
    peers: cluster?.["app-1"],
    replace: "app-1",
    zone: "b",
  };
  const second = await start(settings);
  expect(await first.stopped).toBe("removed");
  expect((await second.client().keyspace("").get("a"))?.value).toBe("1");
  await second.close();
  expect((await (await start(settings)).client().members.status()).members).toMatchObject([
    { name: "app-2", zone: "b" },
  ]);
});

test.skipIf(serverCommand("etcd-3.6") === undefined)("a member joins a cluster of etcd", async () => {
  const { endpoints } = await ServerCluster.start(scopeOfTest(), { program: "etcd-3.6", members: 1 });
  const { dataDir, cluster } = await alone();
  const etcd = (await start({ name: "app", dataDir, join: endpoints.join(), peers: cluster?.["app-1"] })).client();
  await waitFor(
    "two voters",
    async () => (await etcd.members.status()).members.filter(({ role }) => role === "voter").length === 2,
  );
  await etcd.keyspace("").put("a", "1");
});

test("a member without its disk is refused, and rejoins with the flag", async () => {
  const all = await settingsOf("a", "b", "c");
  const [, , last] = await Promise.all(all.map(start));
  const settings = all[2] as MemberSettings;
  await last?.client().keyspace("").put("a", "1");
  await last?.close();
  rmSync(settings.dataDir, { recursive: true });
  await expect(startMember(settings)).rejects.toThrow(/--rejoin/);
  const again = await start({ ...settings, flags: ["--rejoin"] });
  expect((await again.client().keyspace("").get("a"))?.value).toBe("1");
});

test("the client of a member with TLS uses its certificates", async () => {
  const certificates = new Certificates();
  onTestFinished(() => certificates.remove());
  certificates.createCa("ca");
  certificates.certificate("own");
  const files = { "cert-file": "own.pem", "key-file": "own.key", "trusted-ca-file": "ca.pem" };
  const flags = Object.entries(files).map(([flag, file]) => `--${flag}=${certificates.path(file)}`);
  const member = await start({ ...(await alone()), clients: "https://127.0.0.1:0", flags });
  await member.client().keyspace("").put("a", "1");
  const stranger = member.client({ tls: { ca: certificates.read("ca.pem") }, timeoutMs: 500 });
  await expect(stranger.keyspace("").get("a")).rejects.toThrow();
});

test("a directory or a port in use is refused, and the running member is unharmed", async () => {
  const settings = await alone();
  const other = await alone();
  const member = await start(settings);
  await expect(startMember({ ...other, dataDir: settings.dataDir })).rejects.toThrow(/in use|locked/);
  await expect(startMember({ ...other, clients: member.endpoints })).rejects.toThrow("address already in use");
  await member.client().keyspace("").put("a", "1");
});

test.each([
  [{ name: "app-2" }, "one of the names in cluster (app-1)"],
  [{ dataDir: undefined }, "dataDir must be a string"],
  [{ dataDir: " " }, "dataDir is empty"],
  [{ cluster: undefined }, "needs peers, or else cluster or join"],
  [{ join: "http://127.0.0.1:1" }, "join has no effect with cluster"],
  [{ cluster: { "app-1": "10.0.0.1:2380" } }, "a URL with a port"],
  [{ replace: "old" }, "replace has no effect with cluster"],
  [{ cluster: undefined, peers: "127.0.0.1:1" }, "--cluster-key is the option clusterKey"],
  [{ cluster: undefined, peers: "127.0.0.1:1", clusterKey: "-----BEGIN" }, "the path of the file, not its content"],
  [{ flags: ["--log-outputs=stderr"] }, "use the option log"],
  [{ flags: ["--no-such-flag"] }, "no-such-flag"],
  [{ flags: ["--listen-client-urls=http://127.0.0.1:1"] }, "also needs the option clients"],
  [{ flags: ["--help"] }, "starts no member"],
  [{ user: { username: "root" } }, 'user has no option "username"'],
  [{ logger: console }, 'no option "logger"'],
])("startMember with %j names the mistake", async (wrong, text) => {
  const error = await errorOf(startMember({ ...(await alone()), ...(wrong as object) }));
  expect(error).toMatchObject({ name: "InputError", message: expect.stringContaining(text) });
});
