/** Members with host names, and a real DNS server. */
import { Certificates } from "@quorate/platform/testing";
import { expect, test } from "vitest";
import { scopeOfTest } from "../library/support.ts";
import { ownBinary, runProgram, ServerCluster } from "../support/index.ts";
import { canHaveOwnDns, startOwnDns } from "../support/own-dns.ts";

const command = ownBinary("quorate");
/** The resolver of the system waits a minute for a dropped name here. */
const promptMs = 30_000;

test.runIf(canHaveOwnDns)("the names of two dead members delay neither a starting member nor a client", async () => {
  const scope = scopeOfTest();
  const dns = await startOwnDns(scope);
  const files = new Certificates();
  scope.defer(() => files.remove());
  files.createCa("ca");
  // The members share a certificate, so each check of a peer's address meets the dead names first.
  files.certificate("all", { names: [1, 2, 3, 4, 5].map((at) => `DNS:m${at}.test`).join() });
  const tls = { cert: "all.pem", key: "all.key", "trusted-ca": "ca.pem" };
  const flags = Object.entries(tls).map(([flag, file]) => `--peer-${flag}-file=${files.path(file)}`);
  const cluster = await ServerCluster.create(scope, {
    program: dns.wrap(command),
    members: 5,
    flags: [...flags, "--bootstrap-with-majority"],
  });
  dns.nameMembers(cluster);
  dns.names.set("m1.test", "dropped").set("m2.test", "dropped");
  const living = cluster.members.slice(2);
  for (const member of cluster.members)
    member.flags = member.flags.map((flag) => (flag.includes("-client-") ? flag : flag.replaceAll("http:", "https:")));
  for (const member of living) member.start();
  await Promise.all(living.map((member) => member.ready()));

  const [third] = living;
  await third.kill();
  const endpoints = cluster.members.map(({ name, clientUrl }) => clientUrl.replace("127.0.0.1", name));
  // This line also has the dead members as its first seed peers.
  third.startJoining(endpoints);
  await third.ready(promptMs);

  const ctl = dns.wrap(ownBinary("quoratectl"));
  const put = (to: string[], seconds: number) =>
    runProgram(
      ctl,
      [`--endpoints=${to.join()}`, `--command-timeout=${seconds}s`, "--dial-timeout=1s", "put", "k", "v"],
      { timeoutMs: promptMs },
    );
  const [served, failed] = await Promise.all([put(endpoints, 10), put(endpoints.slice(0, 1), 3)]);
  expect(served).toMatchObject({ code: 0, stdout: "OK\n" });
  expect(failed.stderr).toContain("lookup m1: DNS does not answer");

  // The first start of a member compares its list with that of the cluster.
  dns.names.set("m2.test", { address: "127.0.0.1" });
  const late = cluster.members[1];
  late.flags.push("--initial-cluster-state=existing");
  late.start();
  await late.ready(promptMs);
  expect(await third.stop(promptMs)).not.toMatchObject({ signal: "SIGKILL" });
});

test.runIf(canHaveOwnDns)(
  "--discovery-srv finds the records of a member and of a client in a search domain",
  async () => {
    const dns = await startOwnDns(scopeOfTest());
    const cluster = await ServerCluster.create(scopeOfTest(), { program: dns.wrap(command), members: 1 });
    dns.nameMembers(cluster);
    const [member] = cluster.members;
    for (const [side, url] of Object.entries({ server: member.peerUrl, client: member.clientUrl }))
      dns.names.set(`_etcd-${side}._tcp.db.test`, { services: [{ name: "m1.test", port: Number(new URL(url).port) }] });
    member.flags = [...member.flags.filter((flag) => !flag.startsWith("--initial-cluster")), "--discovery-srv=db"];
    member.start();
    await member.ready();
    const { stdout } = await runProgram(dns.wrap(ownBinary("quoratectl")), ["--discovery-srv=db", "member", "list"]);
    expect(stdout).toContain("started, m1");
  },
);
