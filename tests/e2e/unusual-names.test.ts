/** Names, name servers and sandboxes with which etcd starts. */
import { appendFileSync } from "node:fs";
import { join } from "node:path";
import { Certificates } from "@quorate/platform/testing";
import { describe, expect, test } from "vitest";
import { scopeOfTest } from "../library/support.ts";
import { ctlOk, freePorts, ownBinary, runProgram, ServerCluster, waitFor } from "../support/index.ts";
import { canHaveOwnDns, startOwnDns } from "../support/own-dns.ts";
import { canHaveOwnNetwork, OwnNetwork } from "../support/own-network.ts";

const [quorate, quoratectl, quorateutl] = ["quorate", "quoratectl", "quorateutl"].map(ownBinary);
const numbers = [1, 2];

describe.runIf(canHaveOwnNetwork)("two machines", () => {
  async function machinesWith(linesOf) {
    const network = new OwnNetwork(scopeOfTest());
    const machines = [await network.add("m1"), await network.add("m2")];
    appendFileSync(join(machines[0].home, "../hosts"), numbers.map((number) => `${linesOf(number)}\n`).join(""));
    return machines;
  }

  async function expectOk(machine, ...command) {
    const { code, stdout, stderr } = await machine.run(...command);
    expect(code, stdout + stderr).toBe(0);
  }

  test("members that advertise their IPv6 address bootstrap and restart with names that have both families", async () => {
    const machines = await machinesWith((number) => `fd00::${number} m${number}`);
    for (const [at, machine] of machines.entries())
      await expectOk(machine, "ip", "address", "add", `fd00::${at + 1}/64`, "dev", "eth0", "nodad");
    for (const round of ["first", "second"]) {
      const members = machines.map((machine, at) =>
        machine.spawn(
          quorate,
          `--name=${machine.name}`,
          "--initial-cluster=m1=http://m1:2380,m2=http://m2:2380",
          `--listen-peer-urls=http://[fd00::${at + 1}]:2380`,
          `--initial-advertise-peer-urls=http://[fd00::${at + 1}]:2380`,
        ),
      );
      for (const member of members) await member.waitForOutput(/serving client traffic/);
      await expectOk(machines[0], quoratectl, "put", round, "v");
      await Promise.all(members.map((member) => member.stop()));
    }
  });

  test("members whose names end in a number bootstrap with etcd's flags and certificates for these names", async () => {
    const machines = await machinesWith((number) => `192.0.2.${number} etcd.${number}`);
    const files = new Certificates();
    scopeOfTest().defer(() => files.remove());
    files.createCa("ca");
    const flagsOf = (name, flags) =>
      ["ca.pem", `${name}.pem`, `${name}.key`].map((file, at) => `--${flags[at]}=${files.path(file)}`);
    const members = machines.map((machine, at) => {
      files.certificate(machine.name, { names: `DNS:etcd.${at + 1}` });
      return machine.spawn(
        quorate,
        `--name=${machine.name}`,
        "--initial-cluster=m1=https://etcd.1:2380,m2=https://etcd.2:2380",
        "--listen-peer-urls=https://0.0.0.0:2380",
        "--listen-client-urls=https://0.0.0.0:2379",
        `--initial-advertise-peer-urls=https://etcd.${at + 1}:2380`,
        `--advertise-client-urls=https://etcd.${at + 1}:2379`,
        ...flagsOf(machine.name, ["peer-trusted-ca-file", "peer-cert-file", "peer-key-file"]),
        ...flagsOf(machine.name, ["trusted-ca-file", "cert-file", "key-file"]),
      );
    });
    for (const member of members) await member.waitForOutput(/serving client traffic/);
    const client = [quoratectl, "--endpoints=https://etcd.2:2379", ...flagsOf("m1", ["cacert", "cert", "key"])];
    await expectOk(machines[0], ...client, "endpoint", "health", "--cluster");
    const add = [...client, "member", "add", "m3", "--learner", "--peer-urls=https://etcd.3:2380"];
    await waitFor("the new learner", () => expectOk(machines[0], ...add).then(() => true), { intervalMs: 1000 });
  });

  test("quorate start, init and quoratectl take seed peers whose names end in a number", async () => {
    const machines = await machinesWith((number) => `192.0.2.${number} etcd.${number}`);
    const key = join(machines[0].home, "cluster.pem");
    await expectOk(machines[0], quorateutl, "cluster-key", "new", key);
    const flags = ["--peers=etcd.1,etcd.2", `--cluster-key=${key}`];
    for (const machine of machines) await machine.spawn(quorate, "start", ...flags).waitForOutput(/waits/);
    await expectOk(machines[0], quorate, "init", ...flags);
    await expectOk(machines[1], quoratectl, ...flags, "put", "k", "v");
  });
});

test.runIf(canHaveOwnDns)("members find their SRV records although DNS refuses the search domain", async () => {
  const dns = await startOwnDns(scopeOfTest());
  const cluster = await ServerCluster.create(scopeOfTest(), { program: "quorate" });
  dns.nameMembers(cluster);
  const services = cluster.members.map(({ name, peerUrl }) => ({ name: `${name}.test`, port: +new URL(peerUrl).port }));
  dns.names.set("_etcd-server._tcp.cluster.example", { services });
  for (const service of ["_etcd-server", "_etcd-server-ssl"])
    dns.names.set(`${service}._tcp.cluster.example.test`, "refused");
  const command = dns.wrap(quorate);
  const members = cluster.members.map(({ name, flags }) => {
    const args = [...flags.filter((flag) => !flag.startsWith("--initial-cluster")), "--discovery-srv=cluster.example"];
    return scopeOfTest().spawn({ name, command, args });
  });
  for (const member of members) await member.waitForOutput(/serving client traffic/);
  await ctlOk(["put", "k", "v"], { program: quoratectl, endpoints: cluster.endpoints });
});

describe("without netlink sockets", () => {
  const env = { NODE_OPTIONS: `--import=${new URL("support/no-netlink.mjs", import.meta.url).href}` };

  test("quorate start names the setting of the unit, and prints no stack trace", async () => {
    const [port] = await freePorts(1);
    const args = ["start", "--insecure", `--peers=127.0.0.1:${port}`, `--data-dir=${scopeOfTest().dir("data")}`];
    const { code, stderr } = await runProgram(quorate, args, { env });
    expect(stderr).toContain("adding AF_NETLINK to RestrictAddressFamilies=");
    expect(stderr).not.toMatch(/^\s+at /m);
    expect(code).toBe(1);
  });

  test("a member with etcd's flags serves", async () => {
    const cluster = await ServerCluster.create(scopeOfTest(), { program: "quorate", members: 1 });
    cluster.members[0].env = env;
    cluster.startAll();
    await cluster.ready();
    await ctlOk(["put", "k", "v"], { program: quoratectl, endpoints: cluster.endpoints });
  });
});
