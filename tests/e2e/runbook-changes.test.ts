/** Executes the commands of the runbooks that change members. */
import { afterEach, describe, expect, test } from "vitest";
import { Scope } from "../support/index.ts";
import { blocksOf, canPlayMachines, Machines } from "./support/machines.ts";

const scope = new Scope();
afterEach(() => scope.close());

describe.skipIf(!canPlayMachines)("the runbook for changes of members", () => {
  test("the runbook replaces a member, grows the cluster to five, and shrinks it to three", async () => {
    const [replace = ""] = blocksOf("etcd-flags.md", "Join and replace");
    const [, grow = "", shrink = ""] = blocksOf("change-members.md");
    const machines = await Machines.start(scope);
    await machines.run("quoratectl put a kept");

    machines.serve(replace, "m4");
    expect((await machines.process("m3").waitForExit()).code).toBe(80);
    await machines.healthy(["m1", "m2", "m4"]);

    for (const [line, name = ""] of (await machines.run(grow.replaceAll("https:", "http:"))).matchAll(
      /quorate join .* --name (\w+) .*/g,
    )) {
      machines.serve(`${line} --data-dir /var/lib/quorate/${name}`, name);
    }
    await machines.healthy(["m1", "m2", "m4", "m5", "m6"]);
    await machines.expectValue("a", "kept", ["m4", "m5", "m6"]);

    expect(await machines.run(shrink)).toMatch(
      /1\/1 -> 1\/1 +succeeded\n.*1\/1 -> 2\/2 +succeeded\n.*2\/2 -> 1\/1 +succeeded\n$/,
    );
    await machines.healthy(["m1", "m2", "m4"]);
  });

  test("with one start line, the runbooks replace, recover, restore and move the members", {
    timeout: 240_000,
  }, async () => {
    const machines = await Machines.found(scope);
    await machines.run("quoratectl put a kept");
    await machines.run(blocksOf("lost-disk.md")[0] ?? "", "m3");
    await machines.expectValue("a", "kept");

    for (const name of ["m2", "m3"]) await machines.process(name).kill();
    await machines.run(`echo yes | ${blocksOf("lost-quorum.md", "Recover")[0]}`);
    const [save = "", , empty = "", restore = ""] = blocksOf("backup-and-restore.md");
    await machines.run(`${save}systemctl stop quorate`);
    await machines.onEach(empty);
    await machines.run(restore);
    await machines.healthy();

    const members = ["m1", "m2", "m4"];
    await machines.run(blocksOf("change-members.md", "Replace")[0] ?? "");
    await machines.add("m4");
    await machines.healthy(members);
    await machines.process("m3").waitForOutput(/was removed, and stays out/);

    for (const name of [...members, "m3"]) await machines.process(name).kill();
    await machines.onEach(blocksOf("new-addresses.md")[0] ?? "", members);
    await machines.run("export ETCDCTL_ENDPOINTS=10.0.1.4:2379\n");
    await machines.healthy(members);
    await expect.poll(() => machines.run("quoratectl member list"), { timeout: 20_000 }).not.toContain("127.0.0.");
    expect(await machines.run("quoratectl get a")).toBe("a\nkept\n");
  });
});
