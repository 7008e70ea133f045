/** Executes the commands of the runbooks that bring data back. */
import { afterEach, describe, expect, test } from "vitest";
import { Scope } from "../support/index.ts";
import { blocksOf, canPlayMachines, Machines, names } from "./support/machines.ts";

let scope = new Scope();
afterEach(async () => {
  await scope.close();
  scope = new Scope();
});

const lines = (text: string): string[] => text.trim().split("\n");
const flagsPage = "etcd-flags.md";
const repairsPage = "reference/etcd-flags-repairs.md";
const recoveryPage = "disaster-recovery.md";
const stop = "systemctl stop quorate";
const start = "systemctl start quorate";

async function wipe(machines: Machines, name: string): Promise<void> {
  await machines.process(name).kill();
  await machines.run("rm -r /var/lib/quorate/data", name);
}

describe.skipIf(!canPlayMachines)("the runbooks", () => {
  test("the runbook for backups saves a backup and restores a cluster", async () => {
    const machines = await Machines.start(scope);
    await machines.run("quoratectl put a 'before the backup'");
    await machines.expectValue("a", "before the backup", ["m1"]);

    const [save = ""] = blocksOf("backup.md", "Save a snapshot");
    expect(await machines.run(save)).toMatch(/^Snapshot saved at .*today\.db\n/);
    const [script = ""] = blocksOf("reference/backup.md", "Scheduled snapshots");
    expect(await machines.run(script)).toMatch(/^Snapshot saved at .*\d-\d\dZ\.db\n/);
    await machines.run("quoratectl put a 'after the backup'");
    await Promise.all(names.map((name) => machines.run(stop, name)));

    const [plan = "", check = ""] = blocksOf(flagsPage, "Restore a cluster");
    const printed = lines(await machines.run(plan)).filter((line) => line.startsWith("  quorateutl "));
    expect(printed).toHaveLength(3);
    const clusters = new Set<string | undefined>();
    for (const [i, name] of names.entries()) {
      const said = await machines.run(`${printed[i]} --data-dir /var/lib/quorate/new`, name);
      clusters.add(lines(said).find((line) => line.startsWith("Cluster ")));
      await machines.run(`echo ETCD_DATA_DIR=/var/lib/quorate/new >> /etc/quorate/member.env\n${start}`, name);
    }
    expect([...clusters]).toEqual([expect.any(String)]);
    await machines.healthy();
    expect(await machines.run(check)).toContain("IS LEADER");
    await machines.expectValue("a", "before the backup");

    for (const block of blocksOf(recoveryPage, "Salvage damaged files")) {
      expect(await machines.run(block + plan.replace(/\S+today/, "salvaged"))).toContain(
        "It can start this new cluster",
      );
    }
  });

  test("the runbook for a lost disk brings a wiped member back, also a second time and under another name", async () => {
    const page = flagsPage;
    const machines = await Machines.start(scope);
    await machines.run("quoratectl put a kept");

    await wipe(machines, "m3");
    await machines.run(start, "m3");
    await machines.expectQuoted(page, "m3", /knows another disk for this member|its data is lost/);
    const [replace = ""] = blocksOf(page, "Replace a lost disk");
    // The second time, the directory is intact, as after a CORRUPT alarm.
    for (let round = 0; round < 2; round++) {
      const before = await machines.run("quoratectl member list");
      await machines.run(replace, "m3");
      await machines.process("m3").waitForOutput(/ready to serve client requests/);
      await machines.healthy();
      expect(await machines.run("quoratectl member list")).not.toBe(before);
      await machines.expectValue("a", "kept");
    }
    expect(await machines.run("ls /var/lib/quorate/data.*/member/snap/db", "m3")).not.toBe("");

    await wipe(machines, "m3");
    const [remove = "", add = ""] = lines(blocksOf(repairsPage, "Replace a member without `--rejoin`")[0] ?? "");
    await machines.runWhenConnected(remove);
    await machines.runWhenConnected(`${add} > added`);
    await machines.run(`grep ^ETCD_ added >> /etc/quorate/member.env\n${start}`, "m3");
    await machines.healthy(["m1", "m2", "m4"]);
    await machines.expectValue("a", "kept");
  });

  test("the runbook for a restored machine keeps a write that the copy has forgotten, and can end the wait", async () => {
    const page = recoveryPage;
    const machines = await Machines.start(scope);
    await machines.run(`${stop}\ncp -a /var/lib/quorate/data /var/lib/quorate/older\n${start}`, "m2");
    await machines.healthy();
    await machines.run(stop, "m3");
    await machines.run("ETCDCTL_ENDPOINTS=10.0.0.1:2379 quoratectl --command-timeout=20s get a");
    await machines.run("ETCDCTL_ENDPOINTS=10.0.0.1:2379 quoratectl put a acknowledged");
    await Promise.all(["m1", "m2"].map((name) => machines.process(name).kill()));
    // As with the snapshot of a volume, the files stay the same ones. Only the log and the database get their old content.
    await machines.run(
      "cd /var/lib/quorate/older\nfor f in member/snap/db member/wal/*.wal; do cat $f > ../data/$f; done",
      "m2",
    );

    const [restored = ""] = blocksOf(page, "A restored machine");
    await machines.run(restored, "m2");
    await machines.run(start, "m3");
    await machines.expectQuoted(page, "m2", /this member is fenced, and waits for other members/);
    // The first warning may come before m3 runs, and name it too.
    await machines.process("m2").waitForOutput(/started with --restored","awaited":"m1 /);
    await machines.run(start, "m1");
    await machines.expectQuoted(page, "m2", /this member is no longer fenced/);
    await machines.healthy();
    await machines.expectValue("a", "acknowledged");

    await machines.process("m1").kill();
    await machines.run(restored, "m2");
    await machines.expectQuoted(page, "m2", /this member is fenced, and waits for other members/);
    await machines.run(blocksOf(repairsPage, "Trust a copy")[0] ?? "", "m2");
    await machines.process("m2").waitForOutput(/ready to serve client requests/);
    await machines.expectValue("a", "acknowledged", ["m2", "m3"]);
    expect(await machines.run("cat /etc/quorate/member.env", "m2")).not.toMatch(/RESTORED|TRUST/);
  });

  test("the runbook for a lost quorum continues with one member, and grows the cluster again", async () => {
    const machines = await Machines.start(scope);
    await machines.run("quoratectl put a kept");
    await machines.expectValue("a", "kept");
    await wipe(machines, "m2");
    await machines.process("m3").kill();

    const [status = ""] = blocksOf(recoveryPage);
    const [newest = "", force = ""] = blocksOf(repairsPage, "Continue with one member");
    const [add = ""] = blocksOf(repairsPage, "Add members again");
    await expect.poll(() => machines.run(status), { timeout: 20_000 }).toMatch(/no quorum.*m2/is);
    expect(await machines.run(newest)).toMatch(/rank 1: m1 .* last entry \d+ of term \d+/);
    await machines.run(force);
    await machines.healthy(["m1"]);
    expect(await machines.run("quoratectl get a --rev 2 2>&1 || true")).toContain("has been compacted");

    await machines.run(start, "m3");
    expect((await machines.process("m3").waitForExit()).code).toBe(80);

    await machines.run(add, "m2");
    await machines.healthy(["m1", "m2"]);
    await machines.runWhenConnected(add.replaceAll("m2", "m3").replace("0.2:2380", "0.3:2380"), "m3");
    await machines.healthy();
    await machines.run("systemctl restart quorate", "m1");
    await machines.healthy();
    await machines.expectValue("a", "kept");
  });
});
