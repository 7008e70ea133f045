/** Executes docs/backup.md, with the cluster key and authentication. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { blocksOf, canPlayMachines, Machines, names } from "../e2e/support/machines.ts";
import { freePort, ownBinary, type Program, repositoryRoot, Scope } from "../support/index.ts";
import { Operator, patient } from "./support.ts";

const scope = new Scope();
afterAll(() => scope.close());

const page = "backup.md";

/** Runs the line of the unit with the documented settings. */
function startUnit(rpc: Machines, metrics: string, flags = ""): Program {
  const unit = readFileSync(join(repositoryRoot, "deploy/quorate-backup.service"), "utf8");
  const line = /^ExecStart=\S+quoratectl (.*)$/m.exec(unit)?.[1];
  const settings = blocksOf(page, "Run the agent")[1].replace(":2382", metrics);
  const script = rpc.translate(`set -a\n${settings}exec "$0" ${line} ${flags}`);
  return scope.spawn({ name: "agent", command: "sh", args: ["-c", script, ownBinary("quoratectl")] });
}

test.skipIf(!canPlayMachines)(
  "the runbooks undo a deletion, also after a compaction, and survive the loss of all disks",
  { timeout: 300_000 },
  async () => {
    const rpc = await Machines.found(scope);
    await rpc.runWhenConnected(blocksOf("systemd.md", "Bootstrap the cluster")[1]);
    const operator = new Operator(scope, [], rpc.translate("/var/backups/quorate"));
    const write = async (line: string): Promise<number> =>
      JSON.parse(await rpc.run(`quoratectl ${line} -w json`)).header.revision;
    const expectKeys = async (): Promise<void> =>
      expect(await rpc.run("quoratectl --command-timeout=20s get --prefix app/")).toBe("app/a\n1\napp/b\n2\n");
    await rpc.run("quoratectl user add root --no-password; quoratectl auth enable; quoratectl put app/a 1");
    await rpc.run(blocksOf(page, "Run the agent")[2]);
    const metrics = `127.0.0.1:${await freePort()}`;
    const agent = startUnit(rpc, metrics);
    await agent.waitForOutput(/following the cluster/, patient.timeoutMs);
    // QuorateBackupIsOld needs this metric.
    expect(await (await fetch(`http://${metrics}/metrics`)).text()).toMatch(/^quorate_backup_complete_timestamp/m);
    await rpc.run("quoratectl put app/b 2; quoratectl del --prefix app/");

    const [fromBackup, find, fromHistory] = blocksOf(page, "Undo a mistake");
    const hint = /2 keys in one request, at .* by .*\n +--revisions (\d+)/.exec((await rpc.attempt(find)).stderr);
    const undo = `echo y | ${fromHistory.replace("41", hint?.[1] ?? "")}`;
    await rpc.run(undo);
    await expectKeys();

    await operator.shipped(await write("put other 1"));
    const time = new Date().toISOString();
    await write("del --prefix app/");
    await rpc.run(`quoratectl compact ${await operator.shipped(await write("put other 2"))}`);
    expect((await rpc.attempt(undo)).stderr).toMatch(/has compacted the values from before revision.*\n.*Add --from/);
    const from = /--from \S+/.exec(fromBackup)[0];
    const found = /2 keys in one request, at .*\n +--revisions (\d+)/.exec(
      (await rpc.attempt(`${find.trim()} ${from}`)).stderr,
    );
    await rpc.run(`${fromHistory.trim().replace("41", found[1])} ${from} --yes`);
    await expectKeys();
    await operator.shipped(await write("del --prefix app/"));
    expect(await rpc.run(`echo y | TZ=Asia/Kolkata ${fromBackup.replace("10m ago", time)}`)).toContain(
      "+05:30 is revision",
    );
    await expectKeys();
    await operator.shipped(await write("put other 3"));
    const [check] = blocksOf(page, "Check the backup");
    expect(await rpc.run(check)).toMatch(/can be restored.*the cluster had the same keys/s);
    const manual = readFileSync(join(repositoryRoot, "docs", page), "utf8");
    const cron = `env -i PATH="$PATH" ${/\* quorate (.*)/.exec(manual)[1]}`;
    expect(await rpc.run(cron)).toContain("the cluster had the same keys");
    await rpc.run(
      "quorateutl cluster-key new other.pem; quorateutl cluster-key issue other.pem --user root --out other",
    );
    await rpc.run(
      "quorateutl cluster-key issue cluster.pem --user gone --out gone; quorateutl cluster-key revoke cluster.pem --user gone",
    );
    for (const credentials of ["ETCDCTL_CREDENTIALS=other", "ETCDCTL_CREDENTIALS=gone", "-u ETCDCTL_CREDENTIALS"]) {
      const line = `env -u QUORATE_CLUSTER_KEY ${credentials} quoratectl backup verify /var/backups/quorate`;
      expect(await rpc.attempt(line)).toMatchObject({
        code: 1,
        stdout: expect.stringMatching(/^error +not compared/m),
      });
    }

    await Promise.all(names.map((name) => rpc.process(name).kill()));
    const [list, stop, empty, init] = blocksOf(page, "Restore a cluster");
    // The first step must work although no member runs.
    expect(await rpc.run(list)).toMatch(/^0001-.*can be restored/ms);
    const [exportFile] = blocksOf("reference/backup.md", "Times and timelines");
    await rpc.run(`${exportFile}quorateutl snapshot status state.db`);
    // Each machine runs the same text.
    for (const block of [stop, empty]) for (const name of names) await rpc.run(block, name);
    for (const name of names) await rpc.process(name).waitForOutput(/waits for its cluster/, patient.timeoutMs);
    for (const line of [check, cron])
      expect(await rpc.attempt(line)).toMatchObject({
        code: 7,
        stdout: expect.stringMatching(/^warning +not compared/m),
      });
    const [accept] = /--accept-cluster \w+/.exec(await rpc.run(init.replace("10m ago", time))) ?? [];
    await expectKeys();
    await rpc.expectValue("other", "1", ["m3"]);

    expect([(await agent.waitForExit(patient.timeoutMs)).code, agent.tail(1)]).toEqual([
      1,
      expect.stringContaining(accept),
    ]);
    await startUnit(rpc, metrics, accept).waitForOutput(/following the cluster/, patient.timeoutMs);
    await operator.shipped(await write("put other 4"), 2);
    expect(await rpc.run(check)).toMatch(/^0001-.*^0002-.*the cluster had the same keys/ms);
  },
);
