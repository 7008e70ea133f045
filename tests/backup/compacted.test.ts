/** The agent stores its snapshots without their history. */
import { cpSync, existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { openTarget } from "@quorate/backup";
import { generateX25519Identity, identityToRecipient } from "@quorate/backup/testing";
import { afterEach, expect, test } from "vitest";
import { clientOf, quickElections } from "../e2e/support/operations.ts";
import { buildRelease, hasRelease, previousRelease } from "../releases/program.ts";
import { ownBinary, runProgram, Scope, ServerCluster, waitFor } from "../support/index.ts";
import { Operator, patient, put, restart, revisionOf, runAgentHere } from "./support.ts";

const scope = new Scope();
afterEach(() => scope.close());
const slow = { timeout: 240_000 };

async function setUp(kind) {
  const cluster = await ServerCluster.start(scope, { program: "quorate", members: 1, flags: quickElections });
  const operator = new Operator(scope, cluster.endpoints);
  const identity = await generateX25519Identity();
  const keyFile = join(scope.dir(), "key");
  writeFileSync(keyFile, identity);
  const target = await openTarget(operator.target, {});
  const snapshotAt = (revision) =>
    waitFor(
      `a snapshot of revision ${revision}`,
      async () =>
        (await target.timelines())[0].segments.find((one) => one.kind === "snapshot" && one.last === revision),
      patient,
    );
  const flags = kind === "plain" ? [] : ["--encrypt-to", await identityToRecipient(identity)];
  return { member: cluster.members[0], client: clientOf(scope, cluster.members), operator, keyFile, flags, snapshotAt };
}

test.runIf(hasRelease(previousRelease))(
  "the agents of the previous release and of this one continue and restore each other's plain target",
  slow,
  async () => {
    const { client, operator, keyFile, flags, snapshotAt } = await setUp("plain");
    const { env, target } = operator;
    const old = (await buildRelease(scope, previousRelease)).replace(/quorate\.mjs$/, "quoratectl.mjs");
    const today = ownBinary("quoratectl");
    const sizes = [];
    let revision = 1;
    for (const command of [old, today, old, today]) {
      const args = ["backup", "run", target, "--snapshot-interval=1s", ...flags];
      const agent = scope.spawn({ name: "agent", command, args, env });
      await operator.shipped(client);
      for (let i = 0; i < 30; i++) revision = await put(client, "k", `${revision + 1} `.padEnd(20_000));
      sizes.push((await snapshotAt(revision)).bytes);
      await agent.stop();
    }
    expect(sizes.map((bytes) => bytes < 100_000)).toEqual([true, true, true, true]);
    expect(await operator.spans()).toMatchObject([[{ state: "restorable", first: 1, last: revision }]]);
    const run = async (command, ...args) => {
      const { code, stdout, stderr } = await runProgram(command, [...args, `--identity=${keyFile}`], {
        env,
        ...patient,
      });
      expect(code, stdout + stderr).toBe(0);
    };
    for (const command of [old, today]) await run(command, "backup", "verify", target);
    for (const command of [old, today]) {
      for (const wanted of [60, 61, 62]) {
        await run(command, "undo", "k", `--from=${target}`, `--to-revision=${wanted}`, "--yes");
        expect(Number(await operator.ctl("get k --print-value-only"))).toBe(wanted);
      }
    }
  },
);

// An agent of 0.12.0 continues only after a plain digest in a name, which is what confirms a guess.
test.runIf(hasRelease(previousRelease))(
  "today's agent continues an encrypted target of the previous release, whose agent then begins a timeline and loses nothing",
  slow,
  async () => {
    const { client, operator, keyFile, flags, snapshotAt } = await setUp("encrypted");
    const { env, target } = operator;
    const old = (await buildRelease(scope, previousRelease)).replace(/quorate\.mjs$/, "quoratectl.mjs");
    const record = async (command, timeline, ...more) => {
      const agent = scope.spawn({ name: "agent", command, args: ["backup", "run", target, ...flags, ...more], env });
      await operator.shipped(client, timeline);
      const revision = await operator.shipped(await put(client, "k", `${(await revisionOf(client)) + 1}`), timeline);
      return { agent, revision };
    };
    await (await record(old, 1)).agent.stop();
    const oldNames = readdirSync(target, { recursive: true }).filter((name) => name.endsWith(".age"));
    const { agent, revision } = await record(ownBinary("quoratectl"), 1, "--snapshot-interval=1s");
    await snapshotAt(revision);
    await waitFor("a new sample", () => readFileSync(join(target, "rows.json"), "utf8").includes("secretId"), patient);
    await agent.stop();
    expect(await operator.spans()).toMatchObject([[{ state: "restorable", first: 1, last: 3 }]]);
    await operator.ctl(`backup verify TARGET --identity ${keyFile}`);

    await (await record(old, 2)).agent.stop();
    await operator.ctl(`backup accept TARGET --identity ${keyFile} --yes`);
    await operator.ctl(`backup verify TARGET --identity ${keyFile}`);
    for (const wanted of [2, 3, 4]) {
      const state = `--history ${wanted === 4 ? 2 : 1} --to-revision ${wanted}`;
      await operator.ctl(`undo k --from TARGET --identity ${keyFile} ${state} --yes`);
      expect(Number(await operator.ctl("get k --print-value-only"))).toBe(wanted);
    }

    operator.startAgent(...flags, "--snapshot-interval=1s", "--keep=1s", "--accept-keep=1s");
    await waitFor("the end of the old names", () => !oldNames.some((name) => existsSync(join(target, name))), patient);
  },
);

test.each(["plain", "encrypted"])(
  "lost writes come back from a %s target whose last snapshot is after the loss",
  slow,
  async (kind) => {
    const { member, client, operator, keyFile, flags, snapshotAt } = await setUp(kind);
    const copy = scope.dir();
    const first = operator.startAgent(...flags);
    await operator.shipped(client);
    await first.stop();
    for (const key of ["deleted", "overwritten"]) await put(client, key, "old");
    await restart(member, client, () => cpSync(member.dataDir, copy, { recursive: true }));
    await client.deleteRange({ key: Buffer.from("deleted") });
    const last = await put(client, "overwritten", "lost");
    const agent = operator.startAgent("--snapshot-interval=1s", ...flags);
    await snapshotAt(last);
    await restart(member, client, () => {
      rmSync(member.dataDir, { recursive: true });
      cpSync(copy, member.dataDir, { recursive: true });
    });
    const [, undo] = await agent.waitForOutput(/its revisions 4 to 5.*?`quoratectl (.*?)`/, patient.timeoutMs);
    // In a larger encrypted target, the agent may know only an earlier shared revision.
    const line = kind === "plain" ? undo : undo.replace("KEY-FILE", keyFile).replace(/\d+$/, "1");
    await operator.ctl(`${line} --yes`);
    expect(await operator.ctl("get a z")).toBe("overwritten\nlost\n");
  },
);

test("the events from before a lost connection count towards the next snapshot", slow, async () => {
  const { member, client, operator } = await setUp("plain");
  const { metrics, lines } = await runAgentHere(scope, client, operator.target);
  const count = (text) => lines.filter((line) => line.includes(text)).length;
  const ship = async (mebibytes) => {
    let revision = 0;
    for (let at = 0; at < mebibytes; at++) revision = await put(client, "k", Buffer.alloc(2 ** 20));
    await waitFor("the events", () => metrics.revision === revision, patient);
  };
  await waitFor("the agent", () => count("following the cluster") === 1, patient);
  await ship(40);
  await restart(member, client);
  await waitFor("the return of the agent", () => count("following the cluster") > 1, patient);
  expect(count("saved a snapshot")).toBe(1);
  await ship(30);
  await waitFor("the second snapshot", () => count("many events were shipped") === 1, patient);
});

test("an agent that begins at the revision of a jump leaves no gap, also across its restart", slow, async () => {
  const { member, client, operator } = await setUp("plain");
  await put(client, "k");
  await restart(member, client, () => member.flags.push("--force-new-cluster"));
  const first = await revisionOf(client);
  expect(first).toBeGreaterThan(1e9);
  const agent = operator.startAgent();
  await agent.waitForOutput(/following the cluster/);
  await agent.stop();
  const second = operator.startAgent();
  await second.waitForOutput(/following the cluster/, 20_000);
  await Promise.all(["a", "b", "c"].map((key) => put(client, key)));
  await operator.shipped(client);
  expect(await operator.spans()).toMatchObject([[{ state: "restorable", first, last: first + 3 }]]);
});
