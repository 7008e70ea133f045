/** The jump of the revision at `quorate recover` is no gap in the backup, unless a write before it is missing. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { generateX25519Identity, identityToRecipient } from "@quorate/backup/testing";
import { afterEach, expect, test } from "vitest";
import { clientOf, quickElections } from "../e2e/support/operations.ts";
import { freePort, ownBinary, runProgram, Scope, ServerCluster } from "../support/index.ts";
import { Operator, patient, put } from "./support.ts";

const scope = new Scope();
afterEach(() => scope.close());
const slow = { timeout: 240_000 };

/** Starts three members, and an agent that has shipped two writes. */
async function setUp(kind = "plain") {
  const cluster = await ServerCluster.start(scope, { program: "quorate", flags: quickElections });
  const survivor = await cluster.leader();
  const client = clientOf(scope, [survivor]);
  const operator = new Operator(scope, [survivor.clientUrl]);
  const address = `127.0.0.1:${await freePort()}`;
  const identity = await generateX25519Identity();
  const keyFile = join(scope.dir(), "key");
  writeFileSync(keyFile, identity);
  const encryption = kind === "plain" ? [] : ["--encrypt-to", await identityToRecipient(identity)];
  const startAgent = () => operator.startAgent("--metrics-addr", address, ...encryption);
  const agent = startAgent();
  for (const key of "ab") await put(client, key);
  await operator.shipped(client);

  const recover = async (withoutQuorum?: () => Promise<void>): Promise<void> => {
    await Promise.all(cluster.members.filter((one) => one !== survivor).map((one) => one.kill()));
    await withoutQuorum?.();
    const args = ["recover", "--peers", survivor.peerUrl, "--insecure", "--yes"];
    expect(await runProgram(ownBinary("quorate"), args, patient)).toMatchObject({ code: 0 });
  };
  /** Returns what the operator sees when the agent follows the cluster again. */
  const reports = async () => {
    await operator.shipped(client);
    await operator.shipped(await put(client, "last"));
    const metrics = await (await fetch(`http://${address}/metrics`)).text();
    const { spans } = JSON.parse(await operator.ctl(`backup list TARGET -w json --identity ${keyFile}`));
    return {
      holes: Number(/^quorate_backup_holes_total (\d+)/m.exec(metrics)?.[1]),
      states: spans.map(({ state }) => state).join(),
      warnings: (await operator.ctl(`backup verify TARGET --identity ${keyFile}`)).match(/^warning .*/gm) ?? [],
    };
  };
  return { client, operator, agent, startAgent, recover, reports };
}

const noGap = { holes: 0, states: "restorable,jumped,restorable", warnings: [] };

test.each(["plain", "encrypted"])(
  "a recovery with writes that no agent has read leaves no gap in a target that is %s, if it keeps their rows",
  slow,
  async (kind) => {
    const { client, agent, startAgent, recover, reports } = await setUp(kind);
    await agent.stop();
    for (const key of "ac") await put(client, key);
    await recover();
    startAgent();
    expect(await reports()).toEqual(noGap);
  },
);

test(
  "an agent that restarts at the revision of a recovery reads the later writes, and leaves no gap",
  slow,
  async () => {
    const { client, operator, agent, startAgent, recover, reports } = await setUp();
    await recover();
    const jump = await operator.shipped(client);
    await agent.waitForOutput(new RegExp(`following the cluster.*${jump}`), patient.timeoutMs);
    await agent.stop();
    for (const key of "ccc") await put(client, key);
    startAgent();
    expect(await reports()).toEqual(noGap);
  },
);

test("a recovery that compacts a write which no agent has read leaves a gap", slow, async () => {
  const { client, agent, startAgent, recover, reports } = await setUp();
  await agent.stop();
  for (const key of "cc") await put(client, key);
  await recover();
  startAgent();
  expect(await reports()).toEqual({
    holes: 1,
    states: "restorable,unrecorded,restorable",
    warnings: [expect.stringContaining("compacted or skipped the revisions 4 to")],
  });
});

test("a recovery that commits a write of the lost quorum leaves no gap for a running agent", slow, async () => {
  const { client, recover, reports } = await setUp();
  await recover(async () => {
    // The leader still appends this write, and cannot commit it.
    const pending = client.put({ key: Buffer.from("pending"), value: Buffer.from("v") }, { timeoutMs: 300 });
    await expect(pending).rejects.toThrow();
  });
  expect(await reports()).toEqual(noGap);
});
