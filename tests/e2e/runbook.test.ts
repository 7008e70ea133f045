/** Executes the commands of docs/operations/backup-and-restore.md, from a backup to a restored cluster. */
import { chmodSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { afterEach, describe, expect, test } from "vitest";
import {
  ctlOk,
  type Outcome,
  ownBinary,
  realBinary,
  repositoryRoot,
  runProgram,
  Scope,
  ServerCluster,
  type ServerMember,
} from "../support/index.ts";

let scope = new Scope();
afterEach(async () => {
  await scope.close();
  scope = new Scope();
});

const document = readFileSync(join(repositoryRoot, "docs/operations/backup-and-restore.md"), "utf8");

/** Returns the shell blocks below a heading. */
function blocksOf(heading: string): string[] {
  const section = document.split(/^## /m).find((text) => text.startsWith(`${heading}\n`)) ?? "";
  const blocks = [...section.matchAll(/^```sh\n(.*?)^```$/gms)].map(([, block = ""]) => block);
  expect(blocks.length, heading).toBeGreaterThan(0);
  return blocks;
}

/** The machines of the document on this one. */
class Machines {
  readonly #cluster: ServerCluster;
  readonly #folder = scope.dir("runbook");

  constructor(cluster: ServerCluster) {
    this.#cluster = cluster;
    mkdirSync(join(this.#folder, "backups"));
    for (const member of cluster.members) this.moveTo(member, member.name);
  }

  /** Gives a member the data directory that the document names. */
  moveTo(member: ServerMember, name: string): void {
    const dataDir = `--data-dir=${join(this.#folder, "lib", name)}`;
    member.flags = member.flags.map((flag) => (flag.startsWith("--data-dir=") ? dataDir : flag));
  }

  translate(text: string): string {
    let own = text
      .replaceAll("/var/backups/quorate", join(this.#folder, "backups"))
      .replaceAll("/var/lib/quorate", join(this.#folder, "lib"));
    for (const [i, { clientUrl, peerUrl }] of this.#cluster.members.entries()) {
      own = own.replaceAll(`http://10.0.0.${i + 1}:2379`, clientUrl).replaceAll(`http://10.0.0.${i + 1}:2380`, peerUrl);
    }
    return own;
  }

  /** Runs a block as a script, as a user would. */
  async run(block: string): Promise<Outcome> {
    const script = join(this.#folder, "script");
    writeFileSync(script, `set -e\n${this.translate(block)}`);
    chmodSync(script, 0o700);
    const path = [dirname(ownBinary("quorate")), process.env["PATH"]].join(delimiter);
    const outcome = await runProgram("sh", [script], { env: { PATH: path } });
    expect([outcome.code, outcome.stderr], block).toEqual([0, ""]);
    return outcome;
  }
}

const lines = (text: string): string[] => text.trim().split("\n");

describe.skipIf(realBinary("etcdctl-3.4") === undefined)("the runbook for backups", () => {
  test("its commands save a backup, restore a cluster, and continue with one member", async () => {
    const cluster = await ServerCluster.create(scope, { program: "quorate" });
    const machines = new Machines(cluster);
    cluster.startAll();
    await cluster.ready();
    const { endpoints } = cluster;
    await ctlOk(["put", "a", "before the backup"], { endpoints });

    const [save = ""] = blocksOf("Save a backup");
    expect((await machines.run(save)).stdout).toMatch(/^Snapshot saved at .*today\.db\n/);
    const [script = ""] = blocksOf("Scheduled backups");
    expect((await machines.run(script)).stdout).toMatch(/^Snapshot saved at .*\d-\d\dZ\.db\n/);
    await cluster.stop();

    const [plan = "", check = ""] = blocksOf("Restore a cluster");
    const printed = lines((await machines.run(plan)).stdout).filter((line) => line.startsWith("  quorateutl "));
    expect(printed).toHaveLength(3);
    const restore = printed.map((line, i) => `${line} --data-dir /var/lib/quorate/new-m${i + 1}`).join("\n");
    const restored = lines((await machines.run(restore)).stdout).filter((line) => line.startsWith("Cluster "));
    expect([restored.length, new Set(restored).size]).toEqual([3, 1]);
    for (const member of cluster.members) machines.moveTo(member, `new-${member.name}`);
    cluster.startAll();
    await cluster.ready();
    expect((await machines.run(check)).stdout).toContain("IS LEADER");
    expect(await ctlOk(["get", "a"], { endpoints })).toBe("a\nbefore the backup\n");
    await Promise.all(cluster.members.map((member) => member.kill()));

    // The old members still have their data directories, so the document's `m1` is one of them.
    const [newest = "", force = "", grow = ""] = blocksOf("Continue with one member");
    expect((await machines.run(newest)).stdout).toMatch(/ entry term=\d+ index=\d+ /);
    const [command, ...args] = machines.translate(force).trim().split(" ");
    expect(command).toBe("quorate");
    const forced = scope.spawn({ name: "forced", command: ownBinary("quorate"), args });
    const [first] = cluster.members as [ServerMember];
    const alone = { endpoints: [first.clientUrl] };
    await expect.poll(() => ctlOk(["get", "a"], alone).catch(() => ""), { timeout: 20_000 }).toContain("before");
    expect((await machines.run(grow)).stdout).toMatch(/Member +[0-9a-f]+ added as learner to cluster/);
    await forced.stop();

    for (const block of blocksOf("Restore without a backup")) {
      expect((await machines.run(block)).stdout).toContain("It can start this new cluster");
    }
  });
});
