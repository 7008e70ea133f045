/** The cluster and its backup disagree. Each test follows the printed advice. */
import { cpSync, mkdirSync, renameSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { openTarget, verifyTarget } from "@quorate/backup";
import { generateX25519Identity, identityToRecipient } from "@quorate/backup/testing";
import { afterEach, expect, test, vi } from "vitest";
import { clientOf, quickElections } from "../e2e/support/operations.ts";
import { freePort, ownBinary, pause, realBinary, runProgram, Scope, ServerCluster, waitFor } from "../support/index.ts";
import { Operator, patient, put, restart, runAgentHere } from "./support.ts";

const scope = new Scope();
afterEach(() => scope.close());
const slow = { timeout: 240_000 };

async function setUp(program = "quorate") {
  const cluster = await ServerCluster.start(scope, { program, members: 1, flags: quickElections });
  return {
    member: cluster.members[0],
    client: clientOf(scope, cluster.members),
    operator: new Operator(scope, cluster.endpoints),
  };
}

const commandsIn = (text: string): string[] => [...text.matchAll(/`quoratectl (.*?)`/g)].map(([, line]) => line);

test("the timeline of an emptied cluster is retained and needs a choice, until an operator agrees", slow, async () => {
  const { member, client, operator } = await setUp();
  const address = `127.0.0.1:${await freePort()}`;
  const retained = (count: number) =>
    waitFor(
      "the metric",
      async () => (await (await fetch(`http://${address}/metrics`)).text()).includes(`held_histories ${count}`),
      patient,
    );
  await Promise.all(Array.from({ length: 100 }, (_, at) => put(client, `k${at}`)));
  const agent = operator.startAgent("--keep=1s", "--snapshot-interval=1s", "--metrics-addr", address);
  await operator.shipped(client);
  await restart(member, client, () => rmSync(member.dataDir, { recursive: true }));
  await retained(1);
  const seen = agent.output.length;
  await waitFor("a pruning", () => agent.output.slice(seen).includes("removed expired"), patient);

  const line = `backup export TARGET ${join(scope.dir(), "db")}`;
  const choice = await operator.ctl(line, 1);
  expect(choice).toMatch(/0001-\w+ has 100 keys.*\n.*0002-\w+ has 0 keys/);
  await operator.ctl(`${line} --to-time now`, 1);
  expect(await operator.ctl(`${line} ${/--history \d+/.exec(choice)?.[0]}`)).toContain("revision 101 of timeline 0001");
  const [undo, accept] = commandsIn(await operator.ctl("backup verify TARGET", 1));
  expect(await operator.ctl(accept, 1)).toMatch(/100 keys.*not confirmed/s);
  await operator.ctl(`${undo} --yes`);
  await operator.ctl(`${accept} --yes`);
  await retained(0);
  await waitFor("the pruning", () => !readdirSync(operator.target).join().includes("0001-"), patient);
  await operator.shipped(client);
  await agent.stop();
  expect(await operator.ctl("backup verify TARGET")).toMatch(/keys: 100.*has every write from before/s);
  expect(await operator.ctl(accept)).toContain("No timeline waits");
});

test.each(["plain", "encrypted"])(
  "after a recovery from old files, the agent of a target that is %s names the lost writes",
  slow,
  async (kind) => {
    const { member, client, operator } = await setUp();
    const identity = await generateX25519Identity();
    const keyFile = join(scope.dir(), "key");
    const copy = scope.dir();
    writeFileSync(keyFile, identity);
    for (const key of ["deleted", "overwritten", "disputed"]) await put(client, key, "old");
    await restart(member, client, () => cpSync(member.dataDir, copy, { recursive: true }));
    const agent = operator.startAgent(
      ...(kind === "plain" ? [] : ["--encrypt-to", await identityToRecipient(identity)]),
    );
    await operator.shipped(client);
    await client.deleteRange({ key: Buffer.from("deleted") });
    for (const key of ["overwritten", "disputed", "added", "withdrawn"]) await put(client, key, "lost");
    await operator.shipped(client);
    member.flags.push("--force-new-cluster", "--jump-revision");
    await restart(member, client, () => {
      rmSync(member.dataDir, { recursive: true });
      cpSync(copy, member.dataDir, { recursive: true });
    });
    for (const key of ["disputed", "later", "withdrawn"]) await put(client, key, "new");
    await client.deleteRange({ key: Buffer.from("withdrawn") });
    const [said] = await agent.waitForOutput(/may lack the writes of its revisions 5 to 9.*\n/, patient.timeoutMs);
    const undo = commandsIn(said)[0].replace("KEY-FILE", keyFile);
    expect(await operator.ctl(`${undo} --yes`, 7)).toContain('skip   "disputed": another client has changed it');
    expect((await operator.ctl("get a z")).replaceAll("\n", " ")).toBe(
      "added lost disputed new later new overwritten lost ",
    );

    await operator.shipped(await put(client, "last"), 2);
    member.flags.splice(-2);
    await restart(member, client);
    member.flags.push("--force-new-cluster", "--jump-revision");
    await restart(member, client);
    await agent.waitForOutput(/has raised its revision, and has all writes/, patient.timeoutMs);
    expect(agent.output).not.toContain("compaction");
  },
);

test(
  "verify and undo --to-time fail for a dead agent, and undo also for its outage after its return",
  slow,
  async () => {
    const { member, client, operator } = await setUp();
    const agent = operator.startAgent("--keep=90d");
    await agent.waitForOutput(/stored the settings/, patient.timeoutMs);
    await agent.kill();
    await put(client, "good");
    const undo = `undo --all-keys --from TARGET --yes --to-time ${new Date().toISOString()}`;
    expect(await Promise.all([operator.ctl("backup verify TARGET", 1), operator.ctl(undo, 1)])).toEqual([
      expect.stringContaining("the backup ends at revision 1, but the cluster is at revision 2"),
      expect.stringContaining("does not know the state of that time"),
    ]);
    const second = operator.startAgent("--interval=3s");
    await second.waitForOutput(/stored the settings/, patient.timeoutMs);
    expect(JSON.parse(readFileSync(join(operator.target, "agent.json"), "utf8"))).toMatchObject({
      keepMs: 90 * 86_400_000,
      intervalMs: 3000,
    });
    await put(client, "newest");
    await operator.ctl("backup verify TARGET");
    expect(await operator.ctl(undo, 1)).toContain("no agent was following when revision 2");
    expect(await operator.ctl("undo --all-keys --from TARGET --to-time now")).toContain("Nothing to undo");
    await second.stop();
    await client.auth.userAdd("ada", undefined);
    expect(await operator.ctl("backup verify TARGET", 1)).toMatch(
      /lacks the latest change of users.*needs a new snapshot/s,
    );
    await member.kill();
    operator.env["ETCDCTL_COMMAND_TIMEOUT"] = "1s";
    expect(await operator.ctl("backup verify TARGET", 7)).toMatch(/^warning +not compared with the cluster/m);
  },
);

test(
  "an encrypting agent takes a compaction for a gap, catches a wiped cluster, and undo revives no key",
  slow,
  async () => {
    const { member, client, operator } = await setUp();
    const identity = await generateX25519Identity();
    const keyFile = join(scope.dir(), "key");
    writeFileSync(keyFile, identity);
    const target = await openTarget(operator.target, {}, { recipients: [await identityToRecipient(identity)] });
    const fill = async (value: string) => {
      for (let at = 0; at < 20; at++) await put(client, `k${at}`, value);
    };
    const deleteAndCompact = async (key: string) => {
      await client.deleteRange({ key: Buffer.from(key) });
      await client.compact({ revision: await put(client, "heartbeat"), physical: true });
    };
    /** Records one segment, which ends with the heartbeat. Returns the number of timelines. */
    const record = async (write?: () => Promise<void>) => {
      const agent = await runAgentHere(scope, client, target, { intervalMs: 60_000 });
      await waitFor("a backup", () => agent.metrics.complete_timestamp_seconds > 0, patient);
      await write?.();
      await put(client, "heartbeat", "x".repeat(100_000));
      await waitFor("the heartbeat", () => agent.metrics.waiting_bytes > 100_000, patient);
      await agent.stop();
      return (await operator.spans()).length;
    };
    await record(() => fill("old"));
    for (const key of ["k0", "k1"]) {
      await deleteAndCompact(key);
      expect(await record()).toBe(1);
    }
    await operator.ctl(`backup export TARGET ${join(scope.dir(), "db")} --identity ${keyFile}`);

    await restart(member, client, () => rmSync(member.dataDir, { recursive: true }));
    await fill("new");
    for (let beat = 0; beat < 20; beat++) await put(client, "heartbeat");
    await deleteAndCompact("k5");
    expect(await record()).toBe(2);
    const undo = commandsIn(await operator.ctl("backup list TARGET"))[0].replace("KEY-FILE", keyFile);
    expect(await operator.ctl(`${undo} --yes`, 7)).toContain('skip   "k5": a client may have deleted it since');
  },
);

test("verify fails while only the snapshots fail", slow, async () => {
  const { client, operator } = await setUp();
  const reader = new Operator(scope, client.endpoints, operator.target);
  const agent = operator.startAgent("--snapshot-interval=1s");
  await operator.shipped(client);
  renameSync(operator.env["TMPDIR"], join(scope.dir(), "away"));
  await agent.waitForOutput(/cannot keep the snapshot current/, patient.timeoutMs);
  await operator.shipped(await put(client, "k"));
  expect(await reader.ctl("backup verify TARGET", 1)).toContain("has failed to save a snapshot");
  mkdirSync(operator.env["TMPDIR"]);
  await agent.waitForOutput(/can keep the snapshot current again/, patient.timeoutMs);
  await reader.ctl("backup verify TARGET");
});

test("an agent whose watch delivers nothing continues the same timeline with snapshots", slow, async () => {
  const { member, client, operator } = await setUp();
  const mute = clientOf(scope, [member]);
  const watch = mute.watch.bind(mute);
  mute.watch = (_request, options) => watch({ key: Buffer.from("never written") }, options);
  await put(client, "a");
  for (let round = 0; round < 2; round++) {
    const agent = await runAgentHere(scope, mute, operator.target, { stallMs: 300 });
    await operator.shipped(client);
    await put(client, "b");
    await operator.shipped(await put(client, "c"));
    await agent.stop();
    await put(client, "d");
  }
  expect(await operator.spans()).toHaveLength(1);
});

test("after a short jump of the agent's clock, later writes have their true time", slow, async () => {
  const { client, operator } = await setUp();
  const clock = { aheadMs: 0 };
  await runAgentHere(scope, client, operator.target, {}, clock);
  await operator.shipped(client);
  clock.aheadMs = 7_200_000;
  await operator.shipped(await put(client, "during"));
  clock.aheadMs = 0;
  await operator.shipped(await put(client, "good"));
  const time = new Date().toISOString();
  await pause(5);
  await put(client, "mistake");
  expect(await operator.ctl(`undo --all-keys --from TARGET --yes --to-time ${time}`)).toMatch(
    /^delete "mistake".*0 to put, 1 to delete/ms,
  );
});

test.skipIf(realBinary("etcd-3.7") === undefined)(
  "the agent ships, and undo finds, a deletion of 50,000 keys in etcd",
  slow,
  async () => {
    const { client, operator } = await setUp("etcd-3.7");
    for (let batch = 0; batch < 400; batch++) {
      const keyAt = (at: number) => Buffer.from(`many/${batch}/${at}/`.padEnd(50, "k"));
      await client.txn({ success: Array.from({ length: 125 }, (_, at) => ({ requestPut: { key: keyAt(at) } })) });
    }
    const agent = operator.startAgent();
    const past = await operator.shipped(client);
    await operator.ctl("del --prefix many/");
    await operator.shipped(client);
    expect(agent.output.match(/saved a snapshot/g)).toHaveLength(1);
    expect(await operator.ctl("undo --prefix many/", 128)).toMatch(
      new RegExp(`50000 keys in one request: .*\n +--revisions ${past + 1}\n`),
    );
  },
);

test.skipIf(realBinary("etcd-3.4") === undefined)(
  "undo --lost-after skips missing keys if its search for deletions has no end",
  slow,
  async ({ skip }) => {
    const { client, operator } = await setUp("etcd-3.4");
    const { stdout } = await runProgram(realBinary("etcd-3.4"), ["--version"]);
    skip(Number(/3\.4\.(\d+)/.exec(stdout)[1]) >= 25, "this etcd confirms the end of a search");
    const agent = operator.startAgent();
    await operator.shipped(await put(client, "lost"));
    await agent.stop();
    const other = await setUp("etcd-3.4");
    await put(other.client, "new");
    other.operator.env["ETCDCTL_COMMAND_TIMEOUT"] = "3s";
    const undo = `undo --all-keys --from ${operator.target} --history 1 --yes`;
    const said = await other.operator.ctl(`${undo} --lost-after 1`, 7);
    expect(said).toContain('skip   "lost": a client may have deleted it since');
    await other.operator.ctl(`${undo} ${/`(--to-revision.*?)`/.exec(said)[1]}`);
    expect(await other.operator.ctl("get a z")).toBe("lost\nv\nnew\nv\n");
  },
);

test("a drill that takes the target does not release the timeline of a cluster that still runs", slow, async () => {
  const [{ client, operator }, drill] = await Promise.all([setUp(), setUp()]);
  await put(client, "production");
  const agent = operator.startAgent("--keep=10s");
  await operator.shipped(client);
  const other = new Operator(scope, drill.client.endpoints, operator.target);
  const [flag] = /--accept-cluster \w+/.exec(await other.ctl("backup run TARGET", 1));
  other.startAgent(...flag.split(" "));
  expect((await agent.waitForExit(patient.timeoutMs)).code).toBe(1);
  expect(await other.ctl(`backup export TARGET ${join(scope.dir(), "db")}`, 1)).toMatch(/0001-\w+ has 1 key/);
  operator.startAgent(.../--accept-cluster \w+/.exec(agent.output)[0].split(" "));
  await operator.shipped(client, 3);
  expect(await operator.ctl("backup list TARGET")).toContain("does not continue timeline 0002");
});

test("after a second loss, the undo that was printed for the first one is refused", slow, async () => {
  const { member, client, operator } = await setUp();
  const copy = scope.dir();
  for (const key of ["a", "b"]) await put(client, key);
  await restart(member, client, () => cpSync(member.dataDir, copy, { recursive: true }));
  const { lines } = await runAgentHere(scope, client, operator.target);
  await operator.shipped(await put(client, "c"));
  await restart(member, client, () => {
    rmSync(member.dataDir, { recursive: true });
    renameSync(copy, member.dataDir);
  });
  const first = await waitFor("the advice", () => commandsIn(lines.join())[0], patient);
  await restart(member, client, () => rmSync(member.dataDir, { recursive: true }));
  await operator.shipped(await put(client, "new"), 3);
  await operator.ctl(`${commandsIn(await operator.ctl(`${first} --yes`, 1))[0]} --yes`);
  expect((await operator.ctl("get a z --keys-only")).split(/\s+/)).toEqual(["a", "b", "c", "new", ""]);
});

test("an agent fills the gap in a volume that is mounted after its start", slow, async () => {
  const { client, operator } = await setUp();
  const volume = scope.dir();
  const hidden = scope.dir();
  const before = await runAgentHere(scope, client, volume);
  await waitFor("a backup", () => before.metrics.complete_timestamp_seconds > 0, patient);
  await before.stop();
  await put(client, "a");
  const { metrics } = await runAgentHere(scope, client, operator.target);
  await waitFor("a backup below the mount", () => metrics.complete_timestamp_seconds > 0, patient);
  await operator.shipped(await put(client, "b"));
  renameSync(operator.target, hidden);
  renameSync(volume, operator.target);
  await operator.shipped(await put(client, "c"));
  expect(await operator.ctl("backup verify TARGET")).toContain("keys: 3");
});

test("salvage refuses an export that is ahead of its snapshot, and verify notices auth enable", slow, async () => {
  const { member, client, operator } = await setUp();
  await operator.ctl("user add root:secret");
  await operator.ctl("user grant-role root root");
  const agent = await runAgentHere(scope, client, operator.target);
  await operator.shipped(await put(client, "a"));
  await operator.shipped(await put(client, "b"));
  await agent.stop();
  await client.auth.enable();
  expect(await operator.ctl("backup verify TARGET --user root:secret", 1)).toContain("roles or authentication");
  await member.stop();

  const folder = scope.dir();
  const salvage = async (flags: string) => {
    await operator.ctl(`backup export TARGET ${folder}/export.db${flags}`);
    const args = ["salvage", "new.db", "--database=export.db", `--wal-dir=${member.dataDir}/member/wal`];
    return await runProgram(ownBinary("quorateutl"), args, { cwd: folder, ...patient });
  };
  const [advice] = / --to-revision \d+/.exec((await salvage("")).stderr);
  expect(await salvage(advice)).toMatchObject({ code: 0, stdout: expect.stringMatching(/revision 3\b/) });
});

test("the last segment of a lost cluster has the TTL of a lease from within a long interval", slow, async () => {
  const { member, client, operator } = await setUp();
  const asked = vi.spyOn(client, "leaseTimeToLive");
  const { target, metrics } = await runAgentHere(scope, client, operator.target, { intervalMs: 60_000 });
  await waitFor("a backup", () => metrics.complete_timestamp_seconds > 0, patient);
  const id = BigInt(`0x${(await operator.ctl("lease grant 9999")).split(" ")[1]}`);
  const revision = await put(client, "k", "v", id);
  await waitFor("the question", () => asked.mock.settledResults.some(({ type }) => type === "fulfilled"));
  await member.kill();
  await operator.shipped(revision);
  const [{ segments }] = await target.timelines();
  expect((await target.readEvents(segments.at(-1))).leases).toEqual(new Map([[id, 9999]]));
});

test("after a change of roles, verify waits for the next snapshot of a large database", slow, async () => {
  const { client, operator } = await setUp();
  const first = await runAgentHere(scope, client, operator.target);
  await operator.shipped(client);
  await first.stop();
  await client.auth.roleAdd("readers");
  const status = vi.spyOn(client, "status").mockResolvedValueOnce({ dbSize: 312e6 });
  const work = { signal: new AbortController().signal, onProgress: () => undefined, graceMs: 0 };
  const verifying = verifyTarget(first.target, client, work);
  await waitFor("verify to miss the role", () => status.mock.calls.length > 0, patient);
  await pause(1500);
  await runAgentHere(scope, client, operator.target);
  expect((await verifying).filter(({ level }) => level !== "ok")).toEqual([]);
});
