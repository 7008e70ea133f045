/** The authors of revisions with real processes: certificates, the gateway, the proxy, etcd, and a split brain. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { Client } from "@quorate/client";
import { findAuthors } from "@quorate/doctor";
import { expect, test } from "vitest";
import { scopeOfTest } from "../library/support.ts";
import { bootstrapCluster, ownBinary, realBinary, runProgram, ServerCluster, startFront } from "../support/index.ts";
import { KeyCluster, secured } from "./support/key-cluster.ts";
import { addUsers, app, cheapHashes, clientAs, root } from "./support/users.ts";

const long = { timeout: 180_000 };
const key = Buffer.from("app/key");
const put = async (client: Client): Promise<number> => (await client.put({ key })).header.revision;

/** Returns "AUTHOR at MEMBER" or the reason for each revision. */
async function authorsAt(endpoint: string, revisions: number[], user?: typeof root): Promise<string[]> {
  const options = { endpoints: [endpoint], user, timeoutMs: 5000, followMembers: false };
  const client = new Client(options);
  const authors = await findAuthors(client, options, revisions);
  await client.close();
  return [...authors.values()].map((one) => (one.isKnown ? `${one.by} at ${one.member}` : one.reason));
}

test("writes through the JSON gateway and the proxy name their users, also on a shared connection", long, async () => {
  const scope = scopeOfTest();
  const { endpoints } = await ServerCluster.start(scope, { program: "quorate", members: 1, flags: [cheapHashes] });
  await addUsers(clientAs(scope, endpoints));
  const post = async (path: string, body: object, headers = {}) =>
    (await fetch(`${endpoints[0]}/v3/${path}`, { method: "POST", body: JSON.stringify(body), headers })).json();
  const { token } = await post("auth/authenticate", app);
  await post("kv/put", { key: key.toString("base64") }, { authorization: token });
  const { address } = await startFront(scope, { program: "grpc-proxy", endpoints });
  const asRoot = clientAs(scope, [address], root);
  const asApp = clientAs(scope, [address], app);
  const revisions = [2, await put(asRoot), await put(asApp), await put(asRoot)];
  const expected = ["äpp", "root", "äpp", "root"].map((name) => `${name} (127.0.0.1) at m1`);
  expect(await authorsAt(endpoints[0], revisions, root)).toEqual(expected);
  expect(await authorsAt(address, revisions, root)).toEqual(expected);
  expect(await authorsAt(address, [2], app)).toEqual(["only a user with the role root may see authors"]);
  expect(await post("authors/find", { revisions: [2] }, { authorization: token })).toMatchObject({ code: 7 });
});

test("a token outranks the name in the certificate, which counts only with authentication", long, async () => {
  const scope = scopeOfTest();
  const cluster = await KeyCluster.found(scope, ["quorate"], [cheapHashes]);
  await cluster.run("quorateutl cluster-key issue cluster.pem --user web --out web");
  const [ca, cert, tlsKey] = ["ca", "cert", "key"].map((name) =>
    readFileSync(join(cluster.folder, "web", `${name}.pem`), "utf8"),
  );
  const options = { endpoints: cluster.servers.endpoints.map(secured), tls: { ca, cert, key: tlsKey } };
  const web = new Client(options);
  const asApp = new Client({ ...options, user: app });
  scope.defer(async () => {
    await Promise.all([web.close(), asApp.close()]);
  });
  const before = await put(web);
  await web.auth.userAdd("web", undefined);
  await web.auth.userGrantRole("web", "root");
  await addUsers(web);
  const authors = await findAuthors(web, options, [before, await put(web), await put(asApp)]);
  expect([...authors.values()]).toMatchObject([
    { by: "certificate web (127.0.0.1)", user: "" },
    { by: "web (127.0.0.1)", user: "web" },
    { by: "äpp (127.0.0.1)", certificate: "web" },
  ]);
});

test.skipIf(realBinary("etcd-3.6") === undefined)("a write at a member of etcd has no author", long, async () => {
  const scope = scopeOfTest();
  const { endpoints } = await ServerCluster.start(scope, { program: "quorate", members: ["quorate", "etcd-3.6"] });
  const revisions = [await put(clientAs(scope, [endpoints[1]])), await put(clientAs(scope, [endpoints[0]]))];
  expect(await authorsAt(endpoints[0], revisions)).toEqual([
    expect.stringMatching(/m2 cannot be asked: it runs etcd/),
    "127.0.0.1 at m1",
  ]);
  expect((await authorsAt(endpoints[1], revisions))[1]).toMatch(/^the endpoint cannot confirm the timeline/);
});

test("no process keeps the author of a dropped write after recover, recover --keep and its rejoin", long, async () => {
  const scope = scopeOfTest();
  const cluster = await ServerCluster.create(scope, { program: "quorate", members: 3 });
  await bootstrapCluster(cluster, () => []);
  const [m1, m2, m3] = cluster.members;
  const at = ({ clientUrl }) => clientAs(scope, [clientUrl]);
  const recover = async (peers: string, ...more: string[]): Promise<void> => {
    const args = ["recover", `--peers=${peers}`, "--insecure", "--yes", "--timeout=40s", ...more];
    const { code, stdout, stderr } = await runProgram(ownBinary("quorate"), args, { timeoutMs: 120_000 });
    expect(code, stdout + stderr).toBe(0);
  };
  const common = await put(at(m1));
  await at(m1).range({ key });
  await m1.kill();
  const kept = await put(at(m2));
  await Promise.all([m2.kill(), m3.kill()]);
  await m1.start().waitForOutput(/serving peer traffic/);
  await recover(m1.peerUrl);
  const dropped = await put(at(m1));
  expect(await authorsAt(m1.clientUrl, [common, kept, dropped])).toEqual([
    "m1 has started or restarted since",
    "m1 has started or restarted since",
    "127.0.0.1 at m1",
  ]);

  const { pid } = m1.process;
  await Promise.all([m2, m3].map((member) => member.start().waitForOutput(/serving peer traffic/)));
  const peers = cluster.members.map(({ peerUrl }) => peerUrl).join();
  await expect.poll(async () => (await at(m1).clusterStatus()).choice, { timeout: 60_000, interval: 500 }).not.toBe("");
  await recover(peers, "--keep=m2");
  await cluster.ready(60_000);
  expect([m1.process.pid, m1.process.exit]).toEqual([pid, undefined]);
  const later = await put(at(m1));
  expect(await authorsAt(m1.clientUrl, [kept, dropped, later])).toEqual([
    expect.stringContaining("m2 has started or restarted since"),
    expect.stringContaining("m1 has started or restarted since"),
    "127.0.0.1 at m1",
  ]);
});
