/** Follows flags from the command line to their effect in a running member. */
import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { connect as connectHttp2 } from "node:http2";
import { connect as connectTcp } from "node:net";
import { join } from "node:path";
import { type ConnectionOptions, connect as connectTls } from "node:tls";
import { newPutRequest } from "@quorate/api";
import { Certificates } from "@quorate/platform/testing";
import { afterAll, afterEach, beforeAll, describe, expect, test } from "vitest";
import { pause, Scope, ServerCluster, type ServerMember, waitFor } from "../support/index.ts";
import { logged } from "./support/advice.ts";
import { clientOf, quickElections } from "./support/operations.ts";

let scope = new Scope();
afterEach(async () => {
  await scope.close();
  scope = new Scope();
});

const key = Buffer.from("k");
const portOf = (url: string): number => Number(new URL(url).port);

async function startOne(...flags: string[]): Promise<ServerMember> {
  const cluster = await ServerCluster.start(scope, { program: "quorate", members: 1, flags });
  return cluster.members[0] as ServerMember;
}

describe("storage", () => {
  test("--auto-compaction-retention compacts old revisions, and again under the next leader", async () => {
    const flags = [...quickElections, "--auto-compaction-mode=periodic", "--auto-compaction-retention=1s"];
    const cluster = await ServerCluster.start(scope, { program: "quorate", flags });
    for (let round = 0; round < 2; round++) {
      const client = clientOf(scope, cluster.running());
      const revision = (await client.put({ key })).header?.revision ?? 0;
      await client.put({ key });
      await waitFor("a compaction", () =>
        client.range({ key, revision }).then(
          () => undefined,
          (error: unknown) => /has been compacted/.exec(String(error)) ?? undefined,
        ),
      );
      const { leader, members } = await client.clusterStatus();
      const name = members.find(({ id }) => id === leader)?.name;
      await cluster.members.find((member) => member.name === name)?.stop();
      if (round === 0) await Promise.all(cluster.running().map((member) => member.ready()));
    }
  });

  test("--compaction-sleep-interval slows each compaction down", async () => {
    const client = clientOf(scope, [await startOne("--compaction-sleep-interval=500ms")]);
    const success = Array.from({ length: 100 }, (_, i) => ({
      requestPut: { ...newPutRequest(), key: Buffer.from(`k${i}`) },
    }));
    for (let round = 0; round < 2; round++) {
      let revision = 0;
      for (let i = 0; i < 30; i++) revision = (await client.txn({ success })).header?.revision ?? 0;
      const startMs = performance.now();
      await client.compact({ revision, physical: true });
      expect(performance.now() - startMs).toBeGreaterThan(950);
    }
  });

  test("--wal-dir holds the log, which a restart after a kill reads", async () => {
    const walDir = join(scope.dir("wal"), "log");
    const member = await startOne(`--wal-dir=${walDir}`);
    await clientOf(scope, [member]).put({ key });
    await member.kill();
    expect(readdirSync(walDir).filter((name) => name.endsWith(".wal"))).toHaveLength(1);
    expect(existsSync(join(member.dataDir, "member/wal"))).toBe(false);
    member.start();
    await member.ready();
    expect((await clientOf(scope, [member]).range({ key })).count).toBe(1);
  });

  test("--snapshot-count writes snapshots, of which --max-snapshots stay", async () => {
    const member = await startOne("--snapshot-count=5", "--max-snapshots=2");
    const client = clientOf(scope, [member]);
    await waitFor("four snapshots", async () => {
      await client.put({ key });
      return member.process.logLines().filter(({ msg }) => msg === "saved snapshot").length >= 4 ? true : undefined;
    });
    // Old files are removed twice a minute.
    const files = () => readdirSync(join(member.dataDir, "member/snap")).filter((name) => name.endsWith(".snap"));
    await waitFor("two snapshot files", () => (files().length === 2 ? true : undefined), { timeoutMs: 40_000 });
  });
});

describe("the log", () => {
  test("--log-level hides lower levels, and --warning-apply-duration reports slow entries", async () => {
    const member = await startOne("--log-level=warn", "--warning-apply-duration=1ns");
    await clientOf(scope, [member]).put({ key });
    await logged(member, "apply request took too long");
    expect(new Set(member.process.logLines().map(({ level }) => level))).toEqual(new Set(["warn"]));
  });

  test("--log-format=console writes text instead of JSON", async () => {
    const { process: program } = await startOne("--log-format=console");
    await program.waitForOutput(/^\S+\tinfo\t.*ready to serve client requests/m);
    expect(program.logLines()).toEqual([]);
  });
});

describe("connections of clients", () => {
  async function openSession(member: ServerMember) {
    const session = connectHttp2(member.clientUrl).on("error", () => undefined);
    scope.defer(() => session.destroy());
    await once(session, "remoteSettings");
    return session;
  }

  test("--max-concurrent-streams is announced", async () => {
    const session = await openSession(await startOne("--max-concurrent-streams=7"));
    expect(session.remoteSettings.maxConcurrentStreams).toBe(7);
  });

  test("--grpc-keepalive-interval and --grpc-keepalive-timeout end only a connection that answers no ping", async () => {
    const member = await startOne("--grpc-keepalive-interval=1s", "--grpc-keepalive-timeout=1s");
    const answering = await openSession(member);
    let pings = 0;
    answering.on("ping", () => pings++);
    const silent = connectTcp(portOf(member.clientUrl), "127.0.0.1").on("error", () => undefined);
    scope.defer(() => void silent.destroy());
    const settingsAndAcknowledgement = Buffer.from("000000040000000000" + "000000040100000000", "hex");
    silent.resume().write(Buffer.concat([Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"), settingsAndAcknowledgement]));
    // The other connection gets a ping each second, so the pings count the member's own time. The default timeout is 20 s.
    await waitFor("the end of the silent connection", () => silent.closed || pings > 8, { timeoutMs: 60_000 });
    expect(silent.closed).toBe(true);
    await waitFor("three pings", () => (pings >= 3 ? true : undefined));
    expect(answering.closed).toBe(false);
  });

  test.each([
    ["1h", true],
    ["1ms", false],
  ])("with --grpc-keepalive-min-time=%s, frequent pings end the connection: %s", async (time, ends) => {
    const session = await openSession(await startOne(`--grpc-keepalive-min-time=${time}`));
    const headers = { ":method": "POST", ":path": "/etcdserverpb.Watch/Watch", "content-type": "application/grpc" };
    session.request({ ...headers, te: "trailers" }).on("error", () => undefined);
    let reason = "";
    session.on("goaway", (_code, _last, data) => {
      reason = String(data);
    });
    for (let i = 0; i < 8 && reason === ""; i++) {
      await pause(50);
      if (!session.closed && !session.destroyed) await new Promise((resolve) => session.ping(resolve));
    }
    expect(reason).toBe(ends ? "too_many_pings" : "");
  });
});

describe("TLS", () => {
  const certificates = new Certificates();
  beforeAll(() => {
    certificates.createCa("ca");
    for (const name of ["member", "revoked"]) certificates.certificate(name, { names: "IP:127.0.0.1,DNS:good.test" });
    certificates.certificate("stranger", { names: "IP:127.0.0.1,DNS:other.test" });
    certificates.certificate("elsewhere", { names: "IP:192.0.2.1" });
    certificates.revocationList("list", ["revoked"]);
  });
  afterAll(() => certificates.remove());

  const files = ["", "peer-"].flatMap((side) => [
    `--${side}cert-file=${certificates.path("member.pem")}`,
    `--${side}key-file=${certificates.path("member.key")}`,
    `--${side}trusted-ca-file=${certificates.path("ca.pem")}`,
    `--${side}client-cert-auth`,
  ]);

  async function startSecure(...flags: string[]): Promise<ServerMember> {
    const cluster = await ServerCluster.create(scope, { program: "quorate", members: 1, flags });
    const member = cluster.members[0] as ServerMember;
    member.flags = member.flags.map((flag) => flag.replaceAll("http://", "https://"));
    await member.start().waitForOutput(/serving client traffic securely/);
    return member;
  }

  /** Tells whether the member answers a request of the holder of a certificate. */
  function serves(url: string, name: string, more: ConnectionOptions = {}): Promise<boolean> {
    const own = { ca: certificates.read("ca.pem"), cert: certificates.read(`${name}.pem`) };
    const socket = connectTls(portOf(url), "127.0.0.1", { ...own, key: certificates.read(`${name}.key`), ...more });
    socket.write("GET /version HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n");
    return new Promise<boolean>((resolve) => {
      socket.on("data", (data) => resolve(String(data).startsWith("HTTP/1.1 200")));
      socket.on("error", () => resolve(false)).on("close", () => resolve(false));
    }).finally(() => socket.destroy());
  }

  test.each([
    ["--tls-min-version=TLS1.3", [false, true]],
    ["--tls-max-version=TLS1.2", [true, false]],
  ])("%s limits both ports", async (flag, expected) => {
    const { clientUrl, peerUrl } = await startSecure(...files, flag);
    for (const url of [clientUrl, peerUrl]) {
      const tries = (["TLSv1.2", "TLSv1.3"] as const).map((one) =>
        serves(url, "member", { minVersion: one, maxVersion: one }),
      );
      expect(await Promise.all(tries)).toEqual(expected);
    }
  });

  test.each([
    [`--client-crl-file=${certificates.path("list.der")}`, "revoked", { client: false, peer: true }],
    [`--peer-crl-file=${certificates.path("list.der")}`, "revoked", { client: true, peer: false }],
    ["--client-cert-allowed-hostname=good.test", "stranger", { client: false, peer: true }],
    ["--peer-cert-allowed-hostname=good.test", "stranger", { client: true, peer: false }],
    ["--peer-skip-client-san-verification=false", "elsewhere", { client: true, peer: false }],
    ["--peer-skip-client-san-verification=true", "elsewhere", { client: true, peer: true }],
  ])("a flag about certificates acts on its own port only (%#: $1)", async (flag, name, expected) => {
    const { clientUrl, peerUrl } = await startSecure(...files, flag);
    expect({ client: await serves(clientUrl, name), peer: await serves(peerUrl, name) }).toEqual(expected);
    expect([await serves(clientUrl, "member"), await serves(peerUrl, "member")]).toEqual([true, true]);
  });

  test("--self-signed-cert-validity gives the years of automatic certificates", async () => {
    const { dataDir } = await startSecure("--auto-tls", "--peer-auto-tls", "--self-signed-cert-validity=3");
    for (const side of ["client", "peer"]) {
      const { validTo } = new X509Certificate(readFileSync(join(dataDir, "fixtures", side, "cert.pem")));
      expect((Date.parse(validTo) - Date.now()) / (365 * 86_400_000)).toBeCloseTo(3, 1);
    }
  });
});

describe("logs and the gateway", () => {
  test("--enable-log-rotation renames a full log, and --warning-unary-request-duration reports slow calls there", async () => {
    const dir = scope.dir();
    writeFileSync(join(dir, "m.log"), Buffer.alloc(2 ** 20 - 100, "\n"));
    const rotation = ["--enable-log-rotation", '--log-rotation-config-json={"maxsize": 1, "compress": true}'];
    const member = await startOne(
      `--log-outputs=${join(dir, "m.log")}`,
      ...rotation,
      "--warning-unary-request-duration=1us",
    );
    await clientOf(scope, [member]).put({ key });
    await waitFor("the warning", () => /request stats.*KV\/Put/.test(readFileSync(join(dir, "m.log"), "utf8")));
    await waitFor("the compressed log", () => /^m-[\dT.-]+\.log\.gz,m\.log$/.test(readdirSync(dir).sort().join()));
  });

  test.each([
    [true, 200],
    [false, 404],
  ])("with --enable-grpc-gateway=%s, a JSON request gets the status %i", async (isOn, status) => {
    const { clientUrl } = await startOne(`--enable-grpc-gateway=${isOn}`);
    expect((await fetch(`${clientUrl}/v3/maintenance/status`, { method: "POST" })).status).toBe(status);
  });
});
