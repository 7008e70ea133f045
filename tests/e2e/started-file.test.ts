/** With deploy/quorate.service, `systemctl start` waits for a file of the member. */
import { once } from "node:events";
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { scopeOfTest } from "../library/support.ts";
import { freePorts, ownBinary, waitFor } from "../support/index.ts";

/** Starts a member that gets no quorum. */
function startMember([client, peer, absent]: readonly number[], fileName: string, args: string[] = []) {
  const scope = scopeOfTest();
  const file = join(scope.dir(), fileName);
  const scheme = args.some((arg) => /key/.test(arg)) ? "https" : "http";
  const env = {
    QUORATE_STARTED_FILE: file,
    ETCD_LISTEN_CLIENT_URLS: `${scheme}://127.0.0.1:${client}`,
    ETCD_ADVERTISE_CLIENT_URLS: `${scheme}://127.0.0.1:${client}`,
    ETCD_LISTEN_PEER_URLS: `${scheme}://127.0.0.1:${peer}`,
    ETCD_INITIAL_ADVERTISE_PEER_URLS: `${scheme}://127.0.0.1:${peer}`,
    ...(args[0] === "start"
      ? { QUORATE_PEERS: `127.0.0.1:${peer},127.0.0.1:${absent}` }
      : { ETCD_INITIAL_CLUSTER: `default=${scheme}://127.0.0.1:${peer},absent=${scheme}://127.0.0.1:${absent}` }),
  };
  return { file, member: scope.spawn({ name: "member", command: ownBinary("quorate"), args, env, cwd: scope.dir() }) };
}

test("a member reports its start without a quorum", async () => {
  const { file, member } = startMember(await freePorts(3), "started");
  await waitFor("the file", () => existsSync(file));
  expect(member.output).not.toContain("QUORATE_STARTED_FILE");
});

test("a member reports no start if its client port is taken", async () => {
  const ports = await freePorts(3);
  const other = createServer().listen(ports[0], "127.0.0.1");
  onTestFinished(() => void other.close());
  await once(other, "listening");
  const { file, member } = startMember(ports, "started");
  await member.waitForOutput(/address already in use/);
  expect([(await member.waitForExit()).code, existsSync(file)]).toEqual([1, false]);
});

test("a machine reports its start while it waits for its cluster", async () => {
  const { file, member } = startMember(await freePorts(3), "started", ["start", "--insecure", "--data-dir=data"]);
  await member.waitForOutput(/waits for its cluster/);
  expect(existsSync(file)).toBe(true);
});

function damagedDirectory(): string {
  const dir = scopeOfTest().dir();
  mkdirSync(join(dir, "member/wal"), { recursive: true });
  writeFileSync(join(dir, "member/wal/0000000000000000-0000000000000000.wal"), "damaged".repeat(100));
  return dir;
}

test.each([
  [
    "its cluster key is missing",
    () => ["start", "--data-dir=data", "--cluster-key=missing.pem"],
    /missing.pem does not exist/,
  ],
  [
    "its TLS key is missing",
    () => ["--peer-auto-tls", "--cert-file=missing.pem", "--key-file=missing.pem"],
    /"fatal".*missing.pem/,
  ],
  ["its WAL is damaged", () => [`--data-dir=${damagedDirectory()}`], /"fatal".*wal/],
])("a member reports no start if %s", async (_, args, cause) => {
  const { file, member } = startMember(await freePorts(3), "started", args());
  await member.waitForOutput(cause);
  expect([(await member.waitForExit()).code, existsSync(file)]).toEqual([1, false]);
});

test("a member that cannot report its start warns, and goes on", async () => {
  const ports = await freePorts(3);
  const { member } = startMember(ports, "missing/started", ["--bootstrap-with-majority"]);
  await member.waitForOutput(/cannot tell systemd that the member has started/);
  await waitFor("the peer port", async () => (await fetch(`http://127.0.0.1:${ports[1]}/version`)).ok);
});
