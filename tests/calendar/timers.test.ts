/** Node fires a timer above 24.8 days at once, with a warning. So these programs get 2,000 hours for their durations. */
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { serverFlags } from "@quorate/config";
import { Operator } from "../backup/support.ts";
import { KeyCluster, secured } from "../e2e/support/key-cluster.ts";
import { clientOfTest } from "../library/support.ts";
import { ownBinary, runProgram, Scope, ServerCluster, startFront } from "../support/index.ts";

const seconds = 2000 * 3600;
const long = (...names: string[]): string[] => names.map((name) => `--${name}=2000h`);
const ctlFlags = long("command-timeout", "dial-timeout", "keepalive-time", "keepalive-timeout");
const overflow = /TimeoutOverflowWarning|out of range/;

const scope = new Scope();
let cluster: KeyCluster;

beforeAll(async () => {
  const durations = serverFlags.filter(
    ({ kind, name }) => kind === "duration" && !/^(experimental|discovery)-/.test(name),
  );
  const flags = long(...durations.map(({ name }) => name), "auto-compaction-retention");
  cluster = await KeyCluster.found(scope, ["quorate", "quorate"], [...flags, `--auth-token-ttl=${seconds}`]);
});
afterAll(() => scope.close());

test.each([
  ["put k v", "OK"],
  ["member status", "m2"],
  ["cluster set replace-after=720h", "replace-after=720h"],
  ["defrag", "Finished"],
  ["snapshot save saved.db", "Snapshot saved"],
  [`lock --ttl=${seconds} l echo held`, "held"],
  ["doctor", "m1"],
])("quoratectl %s works with timeouts of 2,000 hours", async (line, text) => {
  const { stdout, stderr } = await cluster.attempt(
    `unset ETCDCTL_COMMAND_TIMEOUT ETCDCTL_DIAL_TIMEOUT; quoratectl --cluster-key=cluster.pem ${ctlFlags.join(" ")} ${line}`,
  );
  expect(stdout + stderr).not.toMatch(overflow);
  expect(stdout, stderr).toContain(text);
});

test("members, a proxy, an agent and a client keep a lease of 2,000 hours, with such periods and timeouts", async () => {
  await cluster.run("quorateutl cluster-key issue cluster.pem --user=root --out=root");
  const credentials = `--credentials=${join(cluster.folder, "root")}`;
  const endpoints = cluster.servers.endpoints.map(secured);
  const flags = [
    credentials,
    "--insecure",
    ...long("endpoints-auto-sync-interval", "dial-keepalive-time", "dial-keepalive-timeout"),
    ...long("grpc-keepalive-interval", "grpc-keepalive-timeout"),
  ];
  const proxy = await startFront(scope, { program: "grpc-proxy", endpoints, flags });
  const operator = new Operator(scope, endpoints);
  delete operator.env.ETCDCTL_COMMAND_TIMEOUT;
  const agent = operator.startAgent(credentials, ...ctlFlags, ...long("keep", "snapshot-interval"));
  await agent.waitForOutput(/following the cluster/);
  const etcd = clientOfTest({ endpoints: [proxy.address], timeoutMs: seconds * 1000 });
  const session = await etcd.session({ ttlSeconds: seconds });
  await session.lock("l", { timeoutMs: seconds * 1000 });
  await operator.shipped(etcd.client);
  expect((await etcd.client.leaseTimeToLive(session.leaseId)).ttl).toBeGreaterThan(seconds - 600);
  expect(session.signal.aborted).toBe(false);
  for (const { output } of [agent, proxy.process, ...cluster.servers.members.map(({ process }) => process)])
    expect(output).not.toMatch(overflow);
});

test("quorate init and quorate recover work with a timeout of 2,000 hours", async () => {
  const { members } = await ServerCluster.create(scope, { program: "quorate", members: 3 });
  const line = [`--peers=${members.map(({ peerUrl }) => peerUrl).join()}`, "--insecure"];
  for (const member of members) {
    member.flags = ["start", ...line, ...member.flags.filter((flag) => !flag.startsWith("--initial-cluster"))];
    member.start();
  }
  const succeed = async (...command: string[]): Promise<void> => {
    const args = [...command, ...line, ...long("timeout")];
    const { code, stderr } = await runProgram(ownBinary("quorate"), args, { timeoutMs: 60_000 });
    expect(stderr).not.toMatch(overflow);
    expect(code, stderr).toBe(0);
  };
  await succeed("init");
  for (const member of members.slice(1)) await member.kill();
  await succeed("recover", "--yes");
  await members[0].ready();
});
