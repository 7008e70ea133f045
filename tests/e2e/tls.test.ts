import { join } from "node:path";
import { Certificates } from "@quorate/platform/testing";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import {
  ctl,
  ctlOk,
  freePorts,
  ownBinary,
  type Program,
  realBinary,
  runProgram,
  Scope,
  waitFor,
} from "../support/index.ts";
import { isServed, type TlsPort, tlsPorts } from "./support/tls-ports.ts";
import { connectTo, openWatches } from "./support/watches.ts";

const etcd = realBinary("etcd-3.6");
const scope = new Scope();
let certificates: Certificates;

beforeAll(() => {
  certificates = new Certificates();
  certificates.createCa("ca");
  certificates.createCa("other-ca");
  const here = "IP:127.0.0.1";
  certificates.certificate("server", { names: `${here},DNS:first.test` });
  certificates.certificate("valid", { names: `${here},DNS:first.test` });
  certificates.certificate("second-name", { names: `${here},DNS:second.test` });
  certificates.certificate("wrong-ca", { ca: "other-ca", names: `${here},DNS:first.test` });
  certificates.certificate("wrong-name", { names: `${here},DNS:other.test` });
  certificates.certificate("wrong-address", { names: "IP:10.1.2.3,DNS:first.test" });
  certificates.certificate("wrong-purpose", { names: `${here},DNS:first.test`, purposes: "serverAuth" });
  certificates.certificate("expired", { names: `${here},DNS:first.test`, days: -1 });
  certificates.certificate("revoked", { names: `${here},DNS:first.test` });
  certificates.revocationList("list", ["revoked"]);
  certificates.revocationList("longer-list", ["revoked", "valid"]);
});
afterAll(async () => {
  await scope.close();
  certificates.remove();
});

interface Member {
  readonly name: string;
  readonly process: Program;
  readonly clientUrl: string;
  readonly peerUrl: string;
  readonly ports: Readonly<Record<TlsPort, number>>;
}

interface Plan {
  readonly name: string;
  readonly command: string;
  /** The client port, the peer port and the metrics port. */
  readonly ports: readonly number[];
}

async function plan(names: readonly string[], commandOf: (name: string) => string): Promise<Plan[]> {
  return await Promise.all(names.map(async (name) => ({ name, command: commandOf(name), ports: await freePorts(3) })));
}

/** Starts the members of a cluster with https URLs. */
function start(plans: readonly Plan[], flags: readonly string[]): Member[] {
  const peerUrls = plans.map(({ name, ports }) => `${name}=https://127.0.0.1:${ports[1]}`);
  return plans.map(({ name, command, ports }) => {
    const [client = 0, peer = 0, metrics = 0] = ports;
    const clientUrl = `https://127.0.0.1:${client}`;
    const peerUrl = `https://127.0.0.1:${peer}`;
    const own = {
      name,
      "data-dir": join(scope.dir("tls"), name),
      "listen-client-urls": clientUrl,
      "advertise-client-urls": clientUrl,
      "listen-peer-urls": peerUrl,
      "initial-advertise-peer-urls": peerUrl,
      "listen-metrics-urls": `https://127.0.0.1:${metrics}`,
      "initial-cluster": peerUrls.join(","),
      "log-outputs": "stderr",
    };
    const args = [...Object.entries(own).map(([flag, value]) => `--${flag}=${value}`), ...flags];
    const process = scope.spawn({ name, command, args });
    return { name, process, clientUrl, peerUrl, ports: { gRPC: client, HTTP: client, peer, metrics } };
  });
}

/** Returns etcdctl's flags for a certificate. */
const certificateFlags = (name: string): string[] => [
  `--cacert=${certificates.path("ca.pem")}`,
  `--cert=${certificates.path(`${name}.pem`)}`,
  `--key=${certificates.path(`${name}.key`)}`,
];

/** Waits until a client can write through each member. */
async function untilWritable(members: readonly Member[], flags: readonly string[]): Promise<void> {
  for (const { name, process, clientUrl } of members) {
    const written = waitFor(`${name} to take a write`, async () => {
      if (process.exit !== undefined) throw new Error(`${name} ended\n${process.tail()}`);
      const args = [...flags, "--command-timeout=2s", "put", name, "x"];
      const { code, stderr } = await ctl(args, { endpoints: [clientUrl], program: "etcdctl-3.6" });
      if (code !== 0) throw new Error(stderr);
      return true;
    });
    await written.catch((error: unknown) => {
      throw new Error(`${String(error)}\n${process.tail()}`, { cause: error });
    });
  }
}

/** Returns flags for all restrictions on clients and peers. */
const strict = (list: string): string[] => {
  const file = (name: string): string => certificates.path(name);
  return [
    ...["cert", "peer-cert"].map((flag) => `--${flag}-file=${file("server.pem")}`),
    ...["key", "peer-key"].map((flag) => `--${flag}-file=${file("server.key")}`),
    ...["trusted-ca", "peer-trusted-ca"].map((flag) => `--${flag}-file=${file("ca.pem")}`),
    ...["client", "peer"].map((side) => `--${side}-crl-file=${file(list)}`),
    ...["client", "peer"].map((side) => `--${side}-cert-allowed-hostname=first.test,second.test`),
  ];
};

describe.skipIf(etcd === undefined)("TLS compared with real etcd", () => {
  const rows = [
    ["valid", "all"],
    ["second-name", "all"],
    [undefined, "none"],
    ["wrong-ca", "none"],
    ["wrong-name", "none"],
    ["wrong-address", "client"],
    ["wrong-purpose", "none"],
    ["expired", "none"],
    ["revoked", "none"],
  ] as const;

  test("each TLS port accepts and refuses the same certificates as etcd 3.6", async () => {
    certificates.replace("in-use.der", "list.der");
    const startOne = async (command: string): Promise<Member> => {
      const members = start(await plan(["m1"], () => command), strict("in-use.der"));
      await untilWritable(members, certificateFlags("valid"));
      return members[0] as Member;
    };
    const [ours, theirs] = await Promise.all([startOne(ownBinary("quorate")), startOne(etcd ?? "")]);
    for (const [name, whom] of rows) {
      for (const port of tlsPorts) {
        const served = whom === "all" || (whom === "client" && (port === "gRPC" || port === "HTTP"));
        const cell = `${name ?? "no certificate"} on the ${port} port`;
        const answers = [ours, theirs].map((member) => isServed(certificates, name, port, member.ports[port]));
        expect([cell, ...(await Promise.all(answers))]).toEqual([cell, served, served]);
      }
    }
    // Revokes a certificate while both members run, with a list whose time for the next update has passed.
    certificates.replace("in-use.der", "longer-list.der");
    for (const port of tlsPorts) {
      const answers = [ours, theirs].map((member) => isServed(certificates, "valid", port, member.ports[port]));
      expect([port, ...(await Promise.all(answers))]).toEqual([port, false, false]);
      expect(await isServed(certificates, "second-name", port, ours.ports[port])).toBe(true);
    }
    // Both members refuse all certificates while the list is damaged. Its correction needs no restart.
    for (const [file, served] of [
      ["ca.pem", false],
      ["list.der", true],
    ] as const) {
      certificates.replace("in-use.der", file);
      for (const port of tlsPorts) {
        const answers = [ours, theirs].map((member) => isServed(certificates, "valid", port, member.ports[port]));
        expect([file, port, ...(await Promise.all(answers))]).toEqual([file, port, served, served]);
      }
    }
    await ours.process.waitForOutput(/cannot use the client revocation list.*in-use\.der: not a revocation list/);
  });

  test("Quorate and etcd form a cluster over TLS with a list of allowed common names", async () => {
    const commands: Record<string, string> = { m1: ownBinary("quorate"), m2: etcd ?? "", m3: ownBinary("quorate") };
    const plans = await plan(["m1", "m2", "m3"], (name) => commands[name] ?? "");
    const files = strict("list.der").filter((flag) => !flag.includes("allowed"));
    const members = start(plans, [...files, "--peer-cert-allowed-cn=other,server"]);
    await untilWritable(members, certificateFlags("valid"));
  });

  test("Quorate and etcd form a cluster with self-signed certificates", async () => {
    const commands: Record<string, string> = { m1: ownBinary("quorate"), m2: etcd ?? "", m3: ownBinary("quorate") };
    const plans = await plan(["m1", "m2", "m3"], (name) => commands[name] ?? "");
    const members = start(plans, ["--auto-tls", "--peer-auto-tls"]);
    await untilWritable(members, ["--insecure-skip-tls-verify"]);
  });
});

const haveCtl = realBinary("etcdctl-3.6") !== undefined && realBinary("etcdctl-3.4") !== undefined;

describe.skipIf(!haveCtl)("TLS for clients", () => {
  test("quoratectl connects over TLS, and prints in one line why a member refuses its certificate", async () => {
    const members = start(await plan(["m1"], () => ownBinary("quorate")), strict("list.der"));
    await untilWritable(members, certificateFlags("valid"));
    const run = (flags: readonly string[]): ReturnType<typeof runProgram> =>
      runProgram(ownBinary("quoratectl"), [`--endpoints=${members[0]?.clientUrl}`, ...flags]);
    expect(await run([...certificateFlags("second-name"), "get", "m1"])).toMatchObject({ code: 0, stdout: "m1\nx\n" });
    // The deadline may pass before the first handshake has ended.
    const bare = await waitFor("the end of a handshake", async () => {
      const outcome = await run([`--cacert=${certificates.path("ca.pem")}`, "--command-timeout=1s", "get", "m1"]);
      return (outcome.code !== 1 || outcome.stderr.includes("tls: ")) && outcome;
    });
    expect(bare.code).toBe(1);
    expect(bare.stderr).toMatch(/: tls: \S+ alert certificate required: the server wants .* this client has none"$/m);
  });

  test("a watch over TLS gets every event, small and large", async () => {
    const members = start(await plan(["m1"], () => ownBinary("quorate")), ["--auto-tls", "--peer-auto-tls"]);
    const flags = ["--insecure-skip-tls-verify"];
    await untilWritable(members, flags);
    const { clientUrl } = members[0] as Member;
    const [watch] = await openWatches(connectTo(scope, clientUrl, { tls: { rejectUnauthorized: false } }), [
      { key: "k" },
    ]);
    // The first revision is not fixed, because a write that timed out during the start may have been applied.
    const revisions: number[] = [];
    for (const input of ["small", "x".repeat(1_200_000), "small", "x".repeat(1_200_000)]) {
      const options = { endpoints: [clientUrl], program: "etcdctl-3.6", input };
      const said = await ctlOk([...flags, "put", "k", "-w", "json"], options);
      revisions.push(Number(/"revision":(\d+)/.exec(said)?.[1]));
    }
    await waitFor("all events", () => watch?.revisions.length === 4);
    expect(watch?.revisions).toEqual(revisions);
  });

  test("one port serves clients with and without TLS", async () => {
    const [client = 0, peer = 0] = await freePorts(2);
    const urls = `http://127.0.0.1:${client},https://127.0.0.1:${client}`;
    const flags = {
      name: "m1",
      "data-dir": join(scope.dir("tls"), "m1"),
      "listen-client-urls": urls,
      "advertise-client-urls": urls,
      "listen-peer-urls": `http://127.0.0.1:${peer}`,
      "initial-advertise-peer-urls": `http://127.0.0.1:${peer}`,
      "initial-cluster": `m1=http://127.0.0.1:${peer}`,
      "cert-file": certificates.path("server.pem"),
      "key-file": certificates.path("server.key"),
    };
    const args = Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`);
    const process = scope.spawn({ name: "m1", command: ownBinary("quorate"), args });
    await process.waitForOutput(/serving client traffic securely/);
    await ctlOk(["put", "plain", "1"], { endpoints: [`http://127.0.0.1:${client}`] });
    const read = [`--cacert=${certificates.path("ca.pem")}`, "get", "plain", "--print-value-only"];
    expect((await ctlOk(read, { endpoints: [`https://127.0.0.1:${client}`] })).trim()).toBe("1");
    const version = await fetch(`http://127.0.0.1:${client}/version`);
    expect(version.status).toBe(200);
    expect(await isServed(certificates, undefined, "HTTP", client)).toBe(true);
  });
});
