/** An operator finds a client that lacks a permission, and clients whose credentials end. */
import { join } from "node:path";
import { clientCredentials, readClusterKey, saveCredentials } from "@quorate/platform/cluster-key";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { realBinary, Scope } from "../support/index.ts";
import { KeyCluster, secured } from "./support/key-cluster.ts";

const scope = new Scope();
afterAll(() => scope.close());
let cluster: KeyCluster;

const etcdctl = realBinary("etcdctl-3.6");
const root = "quoratectl --cluster-key cluster.pem";
const findings = async (doctor = `${root} doctor`) =>
  JSON.parse((await cluster.attempt(`${doctor} -w json`)).stdout).findings;
const issue = (user: string, flags = "") =>
  cluster.run(`quorateutl cluster-key issue cluster.pem --user ${user} --out ${user} ${flags}`);
const repeat = (command: string) => cluster.attempt(`for i in 1 2 3 4 5; do ${command} || true; done`);

/** Issues credentials as of 98 days ago. */
async function issueAged(user: string, validDays: number): Promise<void> {
  vi.setSystemTime(Date.now() - 98 * 86_400_000);
  const aged = await clientCredentials(readClusterKey(join(cluster.folder, "cluster.pem")), user, { validDays });
  vi.useRealTimers();
  await saveCredentials(join(cluster.folder, user), aged);
}

beforeAll(async () => {
  cluster = await KeyCluster.found(scope, ["quorate"]);
  const file = "{roles: {vault: [{permission: readwrite, prefix: vault/}]}, users: {vault: [vault]}}";
  await cluster.run(`echo '${file}' > access.yaml; ${root} auth import access.yaml --yes`);
  await cluster.run(`${root} user add root --no-password; ${root} auth enable`);
  await issue("vault", "--days 1");
}, 120_000);

test("doctor, top and the log name a client that lacks a permission, until it is granted", {
  timeout: 120_000,
}, async () => {
  const [member] = cluster.servers.members;
  await cluster.run("quoratectl --credentials vault put vault/a 1");
  await repeat("quoratectl --credentials vault endpoint health");
  await findings("quoratectl --credentials vault doctor");
  expect(await findings()).toEqual([]);

  const get = "quoratectl --credentials vault get /vault/core";
  const lack = 'lacks the permission to read the key "/vault/core"';
  expect((await repeat(get)).stderr).toContain(`The user "vault" ${lack}`);
  await member.process.waitForOutput(/refused a request.*"user":"vault".*"key":"\/vault\/core","permission":"read"/);
  const top = await cluster.attempt(
    `${root} top --duration 4s & while kill -0 $! 2>/dev/null; do ${get} || true; done`,
  );
  expect(top.stdout).toMatch(/REFUSED +CLIENT\n.*\n.* [1-9]\d* +user vault\n/);
  const [finding, ...others] = await findings();
  expect([finding.code, finding.evidence, others]).toEqual(["client-refused", [expect.stringContaining(lack)], []]);
  expect(await cluster.run(finding.steps[0].command)).toContain("(prefix vault/)");
  await cluster.run(`${root} role grant-permission vault readwrite /vault/ --prefix; ${get}`);
  expect(await findings()).toEqual([]);
});

test("doctor names a user whose certificate ends, and a client that is locked out", { timeout: 120_000 }, async () => {
  const [member] = cluster.servers.members;
  await issueAged("job", 100);
  await cluster.attempt("quoratectl --credentials job endpoint health");
  expect(await findings()).toMatchObject([{ title: 'a certificate of the user "job" expires within 2 days' }]);
  const tls = "--cacert vault/ca.pem --cert vault/cert.pem --key vault/key.pem";
  const metrics = await cluster.run(`curl -s ${tls} ${secured(member.clientUrl)}/metrics`);
  expect(metrics).toMatch(/^quorate_client_certificate_expiry_timestamp_seconds\{soon="true"\}/m);
  expect(metrics).not.toMatch(/vault|\bjob\b/);
  await issue("job");
  await cluster.attempt("quoratectl --credentials job endpoint health");
  expect(await findings()).toEqual([]);

  await issueAged("late", 97);
  await repeat(`curl -s ${tls.replaceAll("vault", "late")} ${secured(member.clientUrl)}/health`);
  expect(await findings()).toMatchObject([
    { code: "client-refused", subject: "127.0.0.1", evidence: [expect.stringContaining("has expired")] },
  ]);
});

test.skipIf(etcdctl === undefined)("doctor names a Go client that does not trust the members", async () => {
  await cluster.run(
    "quorateutl cluster-key new other.pem; quorateutl cluster-key issue other.pem --user a --out other",
  );
  const tls = "--cacert other/ca.pem --cert vault/cert.pem --key vault/key.pem";
  await repeat(`ETCDCTL_DIAL_TIMEOUT=1s ETCDCTL_COMMAND_TIMEOUT=1s ${etcdctl} ${tls} get k`);
  expect(await findings()).toMatchObject([{ evidence: [expect.stringContaining("remote error: tls: ")] }]);
});
