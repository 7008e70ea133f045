/** The installed package on three minimal Debian machines, with the commands of the manual. */
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { blocksOf, documentedSettings, forMember } from "../e2e/support/machines.ts";
import { Scope } from "../support/index.ts";
import { bootDebianMachines, type DebianMachines } from "./debian-machines.ts";
import { canBootDebian } from "./debian-root.ts";
import { member, until, waits } from "./systemd.ts";

const timeout = 900_000;
const scope = new Scope();
let machines: DebianMachines["machines"];

describe.skipIf(!canBootDebian)("three minimal Debian machines", { timeout }, () => {
  afterAll(() => scope.close(), timeout);
  beforeAll(async () => {
    ({ machines } = await bootDebianMachines(scope));
  }, timeout);

  test("the guide for systemd leads from the installed package to a cluster in which each member serves", async () => {
    const [m1, m2, m3] = machines;
    await m1.run("quorateutl cluster-key new cluster.pem");
    for (const other of [m2, m3]) await m1.copyTo(other, "/root/cluster.pem");
    for (const machine of machines) {
      await machine.run(
        member(forMember(documentedSettings("systemd.md"), machine.name)),
        blocksOf("systemd.md", "Prepare the machines")[0],
        "rm cluster.pem",
        until(`journalctl -u quorate | grep -q "${waits}"`),
      );
    }
    await m1.run(...blocksOf("systemd.md", "Bootstrap the cluster"), ...blocksOf("systemd.md", "Keep the variables"));

    await m1.run("quoratectl put k v");
    for (const { address } of machines)
      expect(await m1.run(`ETCDCTL_ENDPOINTS=${address}:2379 quoratectl get k`)).toBe("k\nv\n");
    expect(await m1.run("quoratectl member status")).toContain("Healthy voters: 3 of 3");
    for (const machine of machines) expect(await machine.run("systemctl show -P NRestarts quorate")).toBe("0\n");
  });
});
