/** What an encrypted target shows without a key, and what an agent still notices. */
import { createHash } from "node:crypto";
import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { openTarget } from "@quorate/backup";
import { encodeChanges, generateX25519Identity, identityToRecipient } from "@quorate/backup/testing";
import { afterEach, expect, test } from "vitest";
import { clientOf, quickElections } from "../e2e/support/operations.ts";
import { Scope, ServerCluster, waitFor } from "../support/index.ts";
import { Operator, patient, put, restart } from "./support.ts";

const scope = new Scope();
afterEach(() => scope.close());
const slow = { timeout: 240_000 };

async function setUp() {
  const cluster = await ServerCluster.start(scope, { program: "quorate", members: 1, flags: quickElections });
  const client = clientOf(scope, cluster.members);
  const identity = await generateX25519Identity();
  const keyFile = join(scope.dir(), "key");
  writeFileSync(keyFile, identity);
  const operator = new Operator(scope, cluster.endpoints);
  const flags = ["--encrypt-to", await identityToRecipient(identity)];
  const homes = {};
  /** Each machine has its own secret. */
  async function startOn(machine: string, ...more: string[]) {
    operator.env["XDG_STATE_HOME"] = homes[machine] ??= scope.dir();
    const agent = operator.startAgent(...flags, ...more);
    await agent.waitForOutput(/following the cluster/, patient.timeoutMs);
    return agent;
  }
  const verify = (code = 0) => operator.ctl(`backup verify TARGET --identity ${keyFile}`, code);
  return { member: cluster.members[0], client, operator, identity, keyFile, startOn, verify };
}

const digestOf = (bytes: Uint8Array): string => createHash("sha256").update(bytes).digest("hex").slice(0, 16);

test("no name and no record of an encrypted target confirms the right guess of a write", slow, async () => {
  const { client, operator, identity, startOn, verify } = await setUp();
  await put(client, "door/pin", "4711");
  const agent = await startOn("a");
  await operator.shipped(await put(client, "safe/pin", "0815"));
  await agent.stop();
  const { kvs } = await client.range({ key: Buffer.from("a"), rangeEnd: Buffer.from("z") });
  const names = readdirSync(operator.target, { recursive: true }).join("\n");
  const sample = JSON.parse(readFileSync(join(operator.target, "rows.json"), "utf8"));
  expect([kvs.length, Object.keys(sample)]).toEqual([2, ["history", "last", "secretId", "2.0", "3.0"]]);
  for (const row of kvs) {
    expect(names).not.toContain(digestOf(encodeChanges([{ isDeletion: false, row }])));
    expect(Object.values(sample)).not.toContain(Number.parseInt(digestOf(row).slice(0, 4), 16));
  }

  // The checksum in a name covers the content, so each content has bytes that nobody can guess.
  const target = await openTarget(operator.target, {}, { identities: identity });
  const [snapshot, events] = await Promise.all(
    (await target.timelines())[0].segments.map(async (one) => Buffer.concat(await Array.fromAsync(target.read(one)))),
  );
  expect(new Set(snapshot.subarray(-4096).subarray(31, 63)).size).toBeGreaterThan(16);
  expect(String(events)).toMatch(/"salt":"[\da-f]{32}"/);
  expect(await verify()).toContain("2 of 2 segments are intact");
});

test(
  "a restarted agent continues without a snapshot, and notices a rollback that only a value shows",
  slow,
  async () => {
    const { member, client, operator, startOn, verify } = await setUp();
    const copy = scope.dir();
    await put(client, "a");
    await restart(member, client, () => cpSync(member.dataDir, copy, { recursive: true }));
    await (await startOn("a")).stop();
    const second = await startOn("a");
    await operator.shipped(await put(client, "pin", "1111"));
    await second.stop();
    expect(second.output).not.toContain("saved a snapshot");
    await restart(member, client, () => {
      rmSync(member.dataDir, { recursive: true });
      cpSync(copy, member.dataDir, { recursive: true });
    });
    await put(client, "pin", "2222");
    await startOn("a");
    expect(await verify(1)).toContain("may lack the writes of its revisions 3 to 3");
  },
);

test("agents with different secrets continue each other without a gap, and notice another timeline", slow, async () => {
  const { member, client, operator, keyFile, startOn, verify } = await setUp();
  const first = await startOn("a");
  await operator.shipped(await put(client, "k", "1"));
  await first.stop();
  const unwatched = await put(client, "k", "2");
  await put(client, "k", "3");
  const agents = [await startOn("b"), await startOn("a", "--interval=2s")];
  expect(agents[0].output).toContain("an agent with another secret");
  await restart(member, client);
  for (const value of ["4", "5"]) await operator.shipped(await put(client, "k", value));
  await waitFor("one span", async () => (await operator.spans()).flat().length === 1, patient);
  expect(await verify()).not.toMatch(/^warning/m);
  const from = `--from TARGET --identity ${keyFile}`;
  expect(await operator.ctl(`history k ${from}`)).toMatch(/"1".*"2".*"3".*"4".*"5"|"5".*"4".*"3".*"2".*"1"/s);
  await operator.ctl(`undo k --to-revision ${unwatched} ${from} --yes`);
  expect(await operator.ctl("get k")).toBe("k\n2\n");
  await operator.shipped(client);
  await Promise.all(agents.map((agent) => agent.stop()));

  await restart(member, client, () => rmSync(member.dataDir, { recursive: true }));
  for (let at = 0; at < 10; at++) await put(client, `other${at}`);
  await startOn("c");
  expect(await verify(1)).toContain("does not continue timeline 0001");
});

test("a reader never joins two timelines that an agent with a new secret has taken for one", slow, async () => {
  const { member, client, operator, keyFile, startOn } = await setUp();
  const first = await startOn("a");
  await operator.shipped(await put(client, "pin", "1111"));
  await first.stop();
  await restart(member, client, () => rmSync(member.dataDir, { recursive: true }));
  for (const value of ["2222", "3333", "4444"]) await put(client, "pin", value);
  await startOn("b");
  await waitFor("the events", async () => (await operator.spans()).flat().length === 1, patient);
  const line = `backup export TARGET ${join(scope.dir(), "db")} --identity ${keyFile}`;
  expect(await operator.ctl(`${line} --to-revision 3`, 1)).toContain("continues another revision 2");
  expect(await operator.ctl(line)).toContain("revision 4");
});
