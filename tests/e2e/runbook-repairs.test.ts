/** Executes the manual's repairs of a full database and a lost password, and its advice for distant voters. */
import { describe, expect, test } from "vitest";
import { scopeOfTest } from "../library/support.ts";
import { blocksOf, canPlayMachines, Machines, names, read } from "./support/machines.ts";

describe.runIf(canPlayMachines)("the runbooks for repairs", { timeout: 240_000 }, () => {
  test("the runbook for a full database shrinks all members through one endpoint", async () => {
    const rpc = await Machines.start(scopeOfTest());
    const quota = 2 * 2 ** 20;
    await rpc.onEach(`echo ETCD_QUOTA_BACKEND_BYTES=${quota} >> /etc/quorate/member.env\nsystemctl restart quorate`);
    await rpc.healthy();
    await rpc.run("export ETCDCTL_ENDPOINTS=10.0.0.1:2379\n");
    const fill = "for i in $(seq 20); do head -c 400000 /dev/zero | quoratectl put large; done";
    expect((await rpc.attempt(fill)).stderr).toContain("database space exceeded");

    await rpc.run(blocksOf("space-and-memory.md", "The database is full")[0]);
    const statuses = JSON.parse(await rpc.run("quoratectl endpoint status --cluster -w json"));
    expect(statuses.map(({ Status }) => Status.dbSize < quota / 2)).toEqual([true, true, true]);
    await rpc.run("quoratectl put a written");
    expect(await rpc.run("quoratectl alarm list")).toBe("");
  });

  test("a higher quota ends the alarm of a database that live keys fill", async () => {
    const rpc = await Machines.found(scopeOfTest());
    const [restart, disarm] = blocksOf("space-and-memory.md", "Raise the quota");
    const restartEach = async (block) => {
      for (const name of names) await rpc.run(block, name);
    };
    await restartEach(restart.replace(/=\d+/, `=${2 * 2 ** 20}`));
    const fill = "for i in $(seq 20); do head -c 400000 /dev/zero | quoratectl put large$i; done";
    expect((await rpc.attempt(fill)).stderr).toContain("database space exceeded");

    await restartEach(restart);
    await rpc.run(disarm + fill);
    expect(await rpc.run("quoratectl alarm list")).toBe("");
  });

  test("the cluster key replaces a lost password of root", async () => {
    const rpc = await Machines.found(scopeOfTest());
    const [, passwd] = /`(quoratectl user passwd root .*?)`/.exec(read("security.md"));
    await rpc.healthy();
    await rpc.run("quoratectl put a kept; quoratectl user add root:lost; quoratectl auth enable");
    const newShell = "env -u ETCDCTL_ENDPOINTS -u ETCDCTL_CREDENTIALS -u QUORATE_PEERS -u QUORATE_CLUSTER_KEY";
    await rpc.run(`printf 'found\\nfound\\n' | ${newShell} ${passwd}`);
    const get = (password: string) => rpc.attempt(`quoratectl --user root:${password} get a --print-value-only`);
    expect((await get("lost")).stderr).toContain("authentication failed");
    expect((await get("found")).stdout).toBe("kept\n");
  });

  test("two of five voters become standbys, and two of five voters recover the cluster", async () => {
    const distant = ["m4", "m5"];
    const rpc = await Machines.found(scopeOfTest(), 1000);
    await rpc.run("quoratectl put a kept; quoratectl cluster set voters=5");
    for (const name of distant) await rpc.add(name);
    await rpc.healthy([...names, ...distant]);

    const [, standby, , disaster] = blocksOf("standby.md");
    for (const name of distant) {
      await rpc.run(standby.replace("systemctl start", "systemctl restart"), name);
      await rpc.process(name).waitForOutput(/ready to serve client requests/);
      await rpc.healthy([...names, ...distant]);
    }
    await rpc.runWhenConnected(blocksOf("how-it-works/membership.md", "Fewer voters")[0]);
    await rpc.healthy(names, distant);
    expect((await rpc.run("quoratectl member status")).match(/^m[45] +\w+ +standby /gm)).toHaveLength(2);

    await rpc.run("quoratectl cluster set voters=5; quoratectl member apply --promote m4 --promote m5 --yes");
    await rpc.healthy([...names, ...distant]);
    await Promise.all(names.map((name) => rpc.process(name).kill()));
    await rpc.run(disaster.replace("quorate recover", "echo yes | $&"));
    await rpc.healthy(distant);
    await rpc.expectValue("a", "kept", distant);
  });
});
