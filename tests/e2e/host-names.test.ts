/** `quorate start` and `quorate init` with the hosts files and name servers that real machines have. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { Certificates } from "@quorate/platform/testing";
import { describe, expect, test } from "vitest";
import { scopeOfTest } from "../library/support.ts";
import { freePorts, ownBinary, runProgram } from "../support/index.ts";
import { canHaveOwnDns, startOwnDns } from "../support/own-dns.ts";
import { canHaveOwnNetwork, OwnNetwork } from "../support/own-network.ts";

const [quorate, quoratectl, quorateutl] = ["quorate", "quoratectl", "quorateutl"].map(ownBinary);
const names = ["m1", "m2", "m3", "m4"];

/** Returns the flags of each member, of `init` and of `quoratectl`. */
const protections = {
  "a cluster key": async (scope) => {
    const file = join(scope.dir("key"), "cluster.pem");
    expect(await runProgram(quorateutl, ["cluster-key", "new", file])).toMatchObject({ code: 0 });
    const flags = [`--cluster-key=${file}`];
    return { member: () => flags, init: flags, client: flags };
  },
  "certificates with only host names": (scope) => {
    const files = new Certificates();
    scope.defer(() => files.remove());
    files.createCa("ca");
    for (const name of names) files.certificate(name, { names: `DNS:${name}` });
    const of = (name, flags) =>
      ["ca.pem", `${name}.pem`, `${name}.key`].map((file, at) => `--${flags[at]}=${files.path(file)}`);
    const peer = (name) => of(name, ["peer-trusted-ca-file", "peer-cert-file", "peer-key-file"]);
    return {
      member: (name) => [...peer(name), ...of(name, ["trusted-ca-file", "cert-file", "key-file"])],
      init: peer("m1"),
      client: of("m1", ["cacert", "cert", "key"]),
    };
  },
};

const listed = (net, some = names) => some.map((name) => `${net}.${name.at(-1)} ${name}`);
/** The lines in the hosts file of a machine. No machine has a route to the addresses in 203.0.113.0/24. */
const hostsFiles = {
  "Debian's line is the only one for the own name": (own) => [
    `127.0.1.1 ${own}`,
    ...listed(
      "192.0.2",
      names.filter((name) => name !== own),
    ),
  ],
  "Debian's line stands next to the real address": (own) => [`127.0.1.1 ${own}`, ...listed("192.0.2")],
  "each name also has an address that only its machine reaches": () => [...listed("192.0.2"), ...listed("203.0.113")],
};

describe.runIf(canHaveOwnNetwork).each(Object.keys(protections))("with %s", (protection) => {
  test.each(Object.keys(hostsFiles))("a cluster bootstraps, grows and serves if %s", async (hosts) => {
    const scope = scopeOfTest();
    const flags = await protections[protection](scope);
    const network = new OwnNetwork(scope);
    const machines = [];
    for (const name of names) machines.push(await network.add(name));
    for (const [at, machine] of machines.entries()) {
      writeFileSync(
        join(machine.home, "hosts"),
        ["127.0.0.1 localhost", ...hostsFiles[hosts](machine.name), ""].join("\n"),
      );
      const script = `mount --bind hosts /etc/hosts; ip address add 203.0.113.${at + 1}/32 dev eth0`;
      expect(await machine.run("sh", "-ec", script)).toMatchObject({ code: 0 });
    }
    const peers = "--peers=m1,m2,m3";
    const start = (machine, list = peers) =>
      machine.spawn(quorate, "start", list, "--data-dir=data", ...flags.member(machine.name));
    const [m1, m2, m3, m4] = machines;
    for (const member of [m1, m2, m3].map((one) => start(one)))
      await member.waitForOutput(/waits for its cluster/, 60_000);
    const init = await m1.run(quorate, "init", peers, "--timeout=20s", ...flags.init);
    expect(init.code, init.stderr).toBe(0);
    await start(m4, `${peers},m4`).waitForOutput(/ready to serve client requests/, 60_000);

    const ctl = (...args) => m2.run(quoratectl, peers, "--command-timeout=30s", ...flags.client, ...args);
    expect(await ctl("put", "k", "v")).toMatchObject({ code: 0 });
    const health = await ctl("endpoint", "health");
    expect(health.code, health.stderr).toBe(0);
    expect((await ctl("member", "list")).stdout.match(/\/\/m\d:2380/g).sort()).toEqual(
      names.map((one) => `//${one}:2380`),
    );
  });
});

test.runIf(canHaveOwnDns)("init bootstraps a cluster although the first name server is dead", async () => {
  const scope = scopeOfTest();
  const dns = await startOwnDns(scope, { hasDeadServerFirst: true });
  const ports = await freePorts(6);
  const hosts = names.slice(0, 3).map((name, at) => `${name}:${ports[at]}`);
  for (const name of names) dns.names.set(`${name}.test`, { address: "127.0.0.1" });
  const command = dns.wrap(quorate);
  const common = [`--peers=${hosts.join()}`, "--insecure"];
  const members = hosts.map((host, at) =>
    scope.spawn({
      name: names[at],
      command,
      args: [
        "start",
        ...common,
        `--name=${names[at]}`,
        `--data-dir=${scope.dir(names[at])}`,
        `--listen-peer-urls=http://127.0.0.1:${ports[at]}`,
        `--initial-advertise-peer-urls=http://${host}`,
        `--listen-client-urls=http://127.0.0.1:${ports[at + 3]}`,
      ],
    }),
  );
  for (const member of members) await member.waitForOutput(/waits for its cluster/, 60_000);
  const init = await runProgram(command, ["init", ...common], { timeoutMs: 120_000 });
  expect(init.code, init.stderr).toBe(0);
});
