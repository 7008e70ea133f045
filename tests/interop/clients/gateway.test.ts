/** `quorate gateway start` in front of clusters of Quorate and real etcd, compared with `etcd gateway start`. */
import { once } from "node:events";
import { createServer } from "node:net";
import { join } from "node:path";
import { Client } from "@quorate/client";
import { Certificates } from "@quorate/platform/testing";
import { afterEach, describe, expect, test } from "vitest";
import {
  ctl,
  ctlOk,
  freePort,
  freePorts,
  memberFlags,
  ownBinary,
  type Program,
  realBinary,
  runProgram,
  Scope,
  ServerCluster,
  type ServerMember,
  serverCommand,
  startFront,
  waitFor,
} from "../../support/index.ts";
import { addMember, haveCtl, promote, quickMemberChanges, remove } from "../etcd/support.ts";

const scope = new Scope();
afterEach(() => scope.close());

/** Starts a gateway, and waits until it accepts connections. */
async function startGateway(
  endpoints: readonly string[],
  ...flags: string[]
): Promise<{ gateway: Program; address: string }> {
  const { process: gateway, address } = await startFront(scope, { program: "gateway", endpoints, flags });
  return { gateway, address };
}

const messages = (gateway: Program): unknown[] => gateway.logLines().map(({ msg }) => msg);

const etcd = realBinary("etcd-3.7");

describe.skipIf(etcd === undefined)("compared with etcd gateway", () => {
  /** Returns the exit status and the output without log lines. */
  async function start(command: string, args: readonly string[]) {
    const { code, stdout, stderr } = await runProgram(command, ["gateway", "start", ...args]);
    const errors = stderr.split("\n").filter((line) => !line.startsWith("{"));
    // One of etcd's messages has no newline.
    return { code, stdout: stdout.trimEnd(), errors: errors.join("\n").trimEnd() };
  }

  test.each([
    ["an endpoint without a port", ["--endpoints=bogus"]],
    ["a URL without a port", ["--endpoints=http://bogus"]],
    ["an endpoint without a host", ["--endpoints=:2379"]],
    ["an endpoint with an unknown host", ["--endpoints=host.invalid:2379"]],
    ["an empty list of endpoints", ["--endpoints="]],
    ["a listen address without a port", ["--listen-addr=bogus"]],
    ["a listen address without a host", ["--listen-addr=:23790"]],
    ["a listen address with an unknown host", ["--listen-addr=host.invalid:23790"]],
    ["a listen address of another machine", ["--listen-addr=192.0.2.1:23790"]],
    ["its own address as an endpoint", ["--listen-addr=127.0.0.1:23790", "--endpoints=localhost:23790"]],
  ])("the gateway refuses %s with etcd's message and exit status", async (_, args) => {
    expect(await start(ownBinary("quorate"), args)).toEqual(await start(etcd ?? "", args));
  });

  test("the gateway refuses an address in use with etcd's message and exit status", async () => {
    const server = createServer().listen(await freePort(), "127.0.0.1");
    scope.defer(() => void server.close());
    await once(server, "listening");
    const args = [`--listen-addr=127.0.0.1:${(server.address() as { port: number }).port}`];
    const refused = await start(ownBinary("quorate"), args);
    expect(refused).toEqual(await start(etcd ?? "", args));
    expect(refused.errors).toMatch(/bind: address already in use$/);
  });
});

test("SIGTERM ends the gateway at once", async () => {
  const { gateway } = await startGateway(["127.0.0.1:1"]);
  expect(await gateway.stop()).toEqual({ code: null, signal: "SIGTERM" });
});

const programs = ["quorate", "etcd-3.7"].filter((name) => serverCommand(name) !== undefined);

test.skipIf(!haveCtl).each(programs)(
  "etcdctl works through the gateway after a member of %s was killed",
  async (program) => {
    const cluster = await ServerCluster.start(scope, { program });
    const { gateway, address } = await startGateway(cluster.endpoints);
    const through = (...args: string[]): Promise<string> => ctlOk(args, { endpoints: [address] });
    await through("put", "k", "1");
    const [killed] = cluster.members;
    await killed?.kill();
    await cluster.leader();
    // In turn, one of these connections goes to the killed member first.
    for (const value of ["2", "3", "4"]) {
      await through("put", "k", value);
      expect(await through("get", "k", "--print-value-only")).toBe(`${value}\n`);
    }
    const deactivated = gateway.logLines().filter(({ msg }) => msg === "deactivated endpoint");
    expect(deactivated).toMatchObject([{ address: killed?.clientUrl.replace("http://", ""), interval: "1m0s" }]);
  },
);

/** Adds a new member, then stops the old one and removes it. */
async function replace(cluster: ServerCluster, old: ServerMember): Promise<void> {
  const via = cluster.running().find((member) => member !== old) as ServerMember;
  await promote(via, await addMember(cluster, via, old.program, { learner: true }));
  await old.stop();
  await via.ready();
  await remove(via, old);
}

test.skipIf(!haveCtl)("a client loses no write through the gateway while all members are replaced", async () => {
  const cluster = await ServerCluster.start(scope, { program: "quorate", flags: [quickMemberChanges] });
  const original = [...cluster.members];
  const { gateway, address } = await startGateway([original[0]?.clientUrl ?? ""]);
  const client = new Client({ endpoints: [address], followMembers: false });
  scope.defer(() => client.close());

  const failures: string[] = [];
  let written = 0;
  const stopping = new AbortController();
  scope.defer(() => stopping.abort());
  const write = async (): Promise<void> => {
    while (!stopping.signal.aborted) {
      try {
        await client.put({ key: Buffer.from("k") });
        written += 1;
      } catch (error) {
        failures.push(String(error));
      }
    }
  };
  const writing = write();
  for (const member of original) await replace(cluster, member);
  const before = written;
  await waitFor("writes to the new members", () => written > before + 10).catch((error: unknown) => {
    throw new Error(`${String(error)}\n${gateway.tail()}`, { cause: error });
  });
  stopping.abort();
  await writing;
  expect(failures).toEqual([]);
});

test.skipIf(!haveCtl)("TLS works through the gateway, which warns once if it cannot read the member list", async () => {
  const certificates = new Certificates();
  scope.defer(() => certificates.remove());
  certificates.createCa("ca");
  certificates.certificate("member");
  const [client, peer] = await freePorts(2);
  const member = { name: "m", clientUrl: `https://127.0.0.1:${client}`, peerUrl: `http://127.0.0.1:${peer}` };
  const [ca, cert, key] = ["ca.pem", "member.pem", "member.key"].map((file) => certificates.path(file));
  const args = [
    ...memberFlags(member, {
      dataDir: join(scope.dir("tls"), "m"),
      initial: `m=${member.peerUrl}`,
      state: "new",
      token: "tls",
    }),
    `--cert-file=${cert}`,
    `--key-file=${key}`,
    `--trusted-ca-file=${ca}`,
    "--client-cert-auth",
  ];
  const server = scope.spawn({ name: "m", command: ownBinary("quorate"), args });
  await server.waitForOutput(/ready to serve client requests/);

  const { gateway, address } = await startGateway([member.clientUrl], `--trusted-ca-file=${ca}`);
  await gateway.waitForOutput(/cannot read the member list/);
  const tls = [`--cacert=${ca}`, `--cert=${cert}`, `--key=${key}`];
  for (const value of ["1", "2"]) {
    const { code, stderr } = await ctl([...tls, "put", "k", value], { endpoints: [`https://${address}`] });
    expect({ code, stderr }).toEqual({ code: 0, stderr: "" });
  }
  expect(messages(gateway).slice(1)).toEqual([
    "ready to proxy client requests",
    expect.stringMatching(/^cannot read the member list/),
  ]);
});
