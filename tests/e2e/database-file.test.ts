/** People use `member/snap/db` as a backup, although a member commits it later than its WAL. */
import { cpSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { scopeOfTest } from "../library/support.ts";
import { ctlOk, ownBinary, pause, runProgram, ServerCluster, type ServerMember } from "../support/index.ts";

const slow = { timeout: 120_000 };
const utl = (...args: string[]) => runProgram(ownBinary("quorateutl"), args);
const ctlAt = ({ clientUrl }: ServerMember, ...args: string[]) => ctlOk(args, { endpoints: [clientUrl] });
const databaseOf = ({ dataDir }: ServerMember) => join(dataDir, "member/snap/db");

async function started(...flags: string[]): Promise<ServerMember> {
  return (await ServerCluster.start(scopeOfTest(), { program: "quorate", members: 1, flags })).members[0];
}

async function call({ clientUrl }: ServerMember, path: string, body = {}) {
  const response = await fetch(`${clientUrl}/v3/${path}`, { method: "POST", body: JSON.stringify(body) });
  expect(response.status).toBe(200);
  return await response.json();
}

const put = (member: ServerMember, bytes = 1) =>
  call(member, "kv/put", { key: btoa("k"), value: btoa("v".repeat(bytes)) });

async function commitsOf({ clientUrl }: ServerMember): Promise<number> {
  const text = await (await fetch(`${clientUrl}/metrics`)).text();
  return Number(/^etcd_disk_backend_commit_duration_seconds_count (\d+)/m.exec(text)[1]);
}

/** Returns the database of a member that was killed with the key `late` only in its WAL. */
async function killedDatabase(): Promise<string> {
  const member = await started("--backend-batch-interval=1h");
  await ctlAt(member, "put", "early", "1");
  await ctlAt(member, "snapshot", "save", join(scopeOfTest().dir(), "commits.db"));
  await ctlAt(member, "put", "late", "2");
  await member.kill();
  return databaseOf(member);
}

const keysAt = async (member: ServerMember) =>
  (await ctlAt(member, "get", "", "--prefix", "--keys-only")).split("\n").filter(Boolean);

async function keysAfterRestore(file: string, ...flags: string[]): Promise<string[]> {
  const [member] = (await ServerCluster.create(scopeOfTest(), { program: "quorate", members: 1 })).members;
  const target = [`--cluster=m1=${member.peerUrl}`, "--name=m1", `--data-dir=${member.dataDir}`];
  expect(await utl("snapshot", "restore", file, ...target, ...flags)).toMatchObject({ code: 0 });
  member.start();
  await member.ready();
  return await keysAt(member);
}

test.each([
  ["two seconds by default", [], 1, 4],
  ["the interval of its flag", ["--backend-batch-interval=100ms"], 8, 50],
])("puts share a commit for %s", slow, async (_, flags, least, most) => {
  const member = await started(...flags);
  await put(member);
  await pause(300);
  const before = await commitsOf(member);
  for (const endMs = performance.now() + 3000; performance.now() < endMs; await pause(50)) await put(member);
  const commits = (await commitsOf(member)) - before;
  expect(commits).toBeGreaterThanOrEqual(least);
  expect(commits).toBeLessThanOrEqual(most);
});

test("the status, a change of users and a compaction do not wait for the commit of keys", slow, async () => {
  const member = await started();
  await put(member);
  await pause(2500);
  const sizeOf = async () => Number((await call(member, "maintenance/status")).dbSize);
  const size = await sizeOf();
  const { header } = await put(member, 200_000);
  await pause(300);
  expect(await sizeOf()).toBeGreaterThan(size + 200_000);
  for (const [path, body] of [
    ["auth/role/add", { name: "r" }],
    ["kv/compaction", { revision: header.revision }],
  ]) {
    await pause(300);
    const before = await commitsOf(member);
    await call(member, path, body);
    await expect.poll(() => commitsOf(member), { timeout: 1500 }).toBeGreaterThan(before);
  }
});

test("a restore from the database of a killed member takes the later writes from its WAL", slow, async () => {
  const file = await killedDatabase();
  expect(await utl("snapshot", "status", file)).toMatchObject({
    code: 0,
    stderr: expect.stringContaining("lacks 1 write that the WAL next to it has"),
  });
  expect(await keysAfterRestore(file, "--skip-hash-check")).toEqual(["early", "late"]);
});

test("a plan for several machines advises one file with all writes, or the database alone", slow, async () => {
  const file = await killedDatabase();
  const plan = await utl("snapshot", "restore", file, "--skip-hash-check", "--cluster=m1=http://127.0.0.1:1");
  expect(plan).toMatchObject({ code: 1, stdout: "" });
  const [, ...words] = /run `([^`]+)`/.exec(plan.stderr)[1].split(" ");
  const [whole, alone] = ["whole.db", "alone.db"].map((name) => join(scopeOfTest().dir(), name));
  expect(await utl(...words.map((word) => (word === "whole.db" ? whole : word)))).toMatchObject({ code: 0 });
  expect(await keysAfterRestore(whole)).toEqual(["early", "late"]);
  cpSync(file, alone);
  expect(await keysAfterRestore(alone, "--skip-hash-check")).toEqual(["early"]);
});

test("a WAL that cannot be read stops a restore, but not the status of the database", slow, async () => {
  const file = await killedDatabase();
  mkdirSync(join(file, "../../wal/0000000000000001-0000000000000009.wal"));
  const stderr = expect.stringContaining("may have later writes, but cannot be read");
  expect(await utl("snapshot", "status", file)).toMatchObject({ code: 0, stderr });
  const target = `--data-dir=${join(scopeOfTest().dir(), "restored")}`;
  expect(await utl("snapshot", "restore", file, "--skip-hash-check", target)).toMatchObject({ code: 1, stderr });
});

test("init --from takes the later writes from the WAL too", slow, async () => {
  const file = await killedDatabase();
  const [member] = (await ServerCluster.create(scopeOfTest(), { program: "quorate", members: 1 })).members;
  const peers = ["--peers", new URL(member.peerUrl).host, "--insecure"];
  const urls = [`--listen-peer-urls=${member.peerUrl}`, `--listen-client-urls=${member.clientUrl}`];
  member.flags = ["start", ...peers, `--data-dir=${member.dataDir}`, ...urls];
  member.start();
  const init = await runProgram(ownBinary("quorate"), ["init", ...peers, `--from=${file}`, "--skip-hash-check"]);
  expect(init).toMatchObject({ code: 0, stderr: expect.stringContaining("so these are restored too") });
  await member.ready();
  expect(await keysAt(member)).toEqual(["early", "late"]);
});

test("the database of a member that was stopped has all writes", slow, async () => {
  const member = await started();
  await ctlAt(member, "put", "late", "2");
  await member.stop();
  const alone = join(scopeOfTest().dir(), "alone.db");
  cpSync(databaseOf(member), alone);
  expect(await utl("snapshot", "status", databaseOf(member))).toMatchObject({ code: 0, stderr: "" });
  expect(await keysAfterRestore(alone, "--skip-hash-check")).toEqual(["late"]);
});
