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

async function wipe(rpc: Machines, name: string): Promise<void> {
  await rpc.process(name).kill();
  await rpc.run("rm -r /var/lib/quorate/data", name);
}

describe.skipIf(!canPlayMachines)("the runbooks", () => {
  test("the runbook for backups saves a backup and restores a cluster", async () => {
    const rpc = await Machines.start(scope);
    await rpc.run("quoratectl put a 'before the backup'");
    await rpc.expectValue("a", "before the backup", ["m1"]);

    const [save = ""] = blocksOf("backup.md", "Save a snapshot");
    expect(await rpc.run(save)).toMatch(/^Snapshot saved at .*today\.db\n/);
    const [script = ""] = blocksOf("reference/backup.md", "Scheduled snapshots");
    expect(await rpc.run(script)).toMatch(/^Snapshot saved at .*\d-\d\dZ\.db\n/);
    await rpc.run("quoratectl put a 'after the backup'");
    await Promise.all(names.map((name) => rpc.run(stop, name)));

    const [plan = "", check = ""] = blocksOf(flagsPage, "Restore a cluster");
    const printed = lines(await rpc.run(plan)).filter((line) => line.startsWith("  quorateutl "));
    expect(printed).toHaveLength(3);
    const clusters = new Set<string | undefined>();
    for (const [i, name] of names.entries()) {
      const said = await rpc.run(`${printed[i]} --data-dir /var/lib/quorate/new`, name);
      clusters.add(lines(said).find((line) => line.startsWith("Cluster ")));
      await rpc.run(`echo ETCD_DATA_DIR=/var/lib/quorate/new >> /etc/quorate/member.env\n${start}`, name);
    }
    expect([...clusters]).toEqual([expect.any(String)]);
    await rpc.healthy();
    expect(await rpc.run(check)).toContain("IS LEADER");
    await rpc.expectValue("a", "before the backup");

    for (const block of blocksOf(recoveryPage, "Salvage damaged files")) {
      expect(await rpc.run(block + plan.replace(/\S+today/, "salvaged"))).toContain("It can start this new cluster");
    }
  });

  test("the runbook for a lost disk brings a wiped member back, also a second time and under another name", async () => {
    const page = flagsPage;
    const rpc = await Machines.start(scope);
    await rpc.run("quoratectl put a kept");

    await wipe(rpc, "m3");
    await rpc.run(start, "m3");
    await rpc.expectQuoted(page, "m3", /knows another disk for this member|its data is lost/);
    const [replace = ""] = blocksOf(page, "Replace a lost disk");
    // The second time, the directory is intact, as after a CORRUPT alarm.
    for (let round = 0; round < 2; round++) {
      const before = await rpc.run("quoratectl member list");
      await rpc.run(replace, "m3");
      await rpc.process("m3").waitForOutput(/ready to serve client requests/);
      await rpc.healthy();
      expect(await rpc.run("quoratectl member list")).not.toBe(before);
      await rpc.expectValue("a", "kept");
    }
    expect(await rpc.run("ls /var/lib/quorate/data.*/member/snap/db", "m3")).not.toBe("");

    await wipe(rpc, "m3");
    const [remove = "", add = ""] = lines(blocksOf(repairsPage, "Replace a member without `--rejoin`")[0] ?? "");
    await rpc.runWhenConnected(remove);
    await rpc.runWhenConnected(`${add} > added`);
    await rpc.run(`grep ^ETCD_ added >> /etc/quorate/member.env\n${start}`, "m3");
    await rpc.healthy(["m1", "m2", "m4"]);
    await rpc.expectValue("a", "kept");
  });

  test("the runbook for a restored machine keeps a write that the copy has forgotten, and can end the wait", async () => {
    const page = recoveryPage;
    const rpc = await Machines.start(scope);
    await rpc.run(`${stop}\ncp -a /var/lib/quorate/data /var/lib/quorate/older\n${start}`, "m2");
    await rpc.healthy();
    await rpc.run(stop, "m3");
    await rpc.run("ETCDCTL_ENDPOINTS=10.0.0.1:2379 quoratectl --command-timeout=20s get a");
    await rpc.run("ETCDCTL_ENDPOINTS=10.0.0.1:2379 quoratectl put a acknowledged");
    await Promise.all(["m1", "m2"].map((name) => rpc.process(name).kill()));
    // As with the snapshot of a volume, the files stay the same ones. Only the log and the database get their old content.
    await rpc.run(
      "cd /var/lib/quorate/older\nfor f in member/snap/db member/wal/*.wal; do cat $f > ../data/$f; done",
      "m2",
    );

    const [restored = ""] = blocksOf(page, "A restored machine");
    await rpc.run(restored, "m2");
    await rpc.run(start, "m3");
    await rpc.expectQuoted(page, "m2", /this member is fenced, and waits for other members/);
    // The first warning may come before m3 runs, and name it too.
    await rpc.process("m2").waitForOutput(/started with --restored","awaited":"m1 /);
    await rpc.run(start, "m1");
    await rpc.expectQuoted(page, "m2", /this member is no longer fenced/);
    await rpc.healthy();
    await rpc.expectValue("a", "acknowledged");

    await rpc.process("m1").kill();
    await rpc.run(restored, "m2");
    await rpc.expectQuoted(page, "m2", /this member is fenced, and waits for other members/);
    await rpc.run(blocksOf(repairsPage, "Trust a copy")[0] ?? "", "m2");
    await rpc.process("m2").waitForOutput(/ready to serve client requests/);
    await rpc.expectValue("a", "acknowledged", ["m2", "m3"]);
    expect(await rpc.run("cat /etc/quorate/member.env", "m2")).not.toMatch(/RESTORED|TRUST/);
  });

  test("the runbook for a lost quorum continues with one member, and grows the cluster again", async () => {
    const rpc = await Machines.start(scope);
    await rpc.run("quoratectl put a kept");
    await rpc.expectValue("a", "kept");
    await wipe(rpc, "m2");
    await rpc.process("m3").kill();

    const [status = ""] = blocksOf(recoveryPage);
    const [newest = "", force = ""] = blocksOf(repairsPage, "Continue with one member");
    const [add = ""] = blocksOf(repairsPage, "Add members again");
    await expect.poll(() => rpc.run(status), { timeout: 20_000 }).toMatch(/no quorum.*m2/is);
    expect(await rpc.run(newest)).toMatch(/rank 1: m1 .* last entry \d+ of term \d+/);
    await rpc.run(force);
    await rpc.healthy(["m1"]);
    expect(await rpc.run("quoratectl get a --rev 2 2>&1 || true")).toContain("has been compacted");

    await rpc.run(start, "m3");
    expect((await rpc.process("m3").waitForExit()).code).toBe(80);

    await rpc.run(add, "m2");
    await rpc.healthy(["m1", "m2"]);
    await rpc.runWhenConnected(add.replaceAll("m2", "m3").replace("0.2:2380", "0.3:2380"), "m3");
    await rpc.healthy();
    await rpc.run("systemctl restart quorate", "m1");
    await rpc.healthy();
    await rpc.expectValue("a", "kept");
  });
});
