/** Executes the commands of the runbooks that change members. */
import { afterEach, describe, expect, test } from "vitest";
import { Scope } from "../support/index.ts";
import { blocksOf, canPlayMachines, Machines, names, read } from "./support/machines.ts";

const scope = new Scope();
afterEach(() => scope.close());

/** A mount point cannot be renamed, so the manual says to move only the folder `member` out of it. */
function onMountPoint(block: string): string {
  const move = "mv /var/lib/quorate/data ";
  expect(block).toContain(move);
  return block.replace(move, "mkdir /var/lib/quorate/data/lost+found && mv /var/lib/quorate/data/member ");
}

describe.skipIf(!canPlayMachines)("the runbook for changes of members", () => {
  test("the runbook replaces a member, grows the cluster to five, and shrinks it to three", async () => {
    const [replace = ""] = blocksOf("etcd-flags.md", "Add or replace a member");
    const [grow = ""] = blocksOf("members.md", "Grow");
    const [shrink = ""] = blocksOf("members.md", "Shrink");
    const rpc = await Machines.start(scope);
    await rpc.run("quoratectl put a kept");

    rpc.serve(replace, "m4");
    expect((await rpc.process("m3").waitForExit()).code).toBe(80);
    await rpc.healthy(["m1", "m2", "m4"]);

    for (const [line, name = ""] of (await rpc.run(grow.replaceAll("https:", "http:"))).matchAll(
      /quorate join .* --name (\w+) .*/g,
    )) {
      rpc.serve(`${line} --data-dir /var/lib/quorate/data`, name);
    }
    await rpc.healthy(["m1", "m2", "m4", "m5", "m6"]);
    await rpc.expectValue("a", "kept", ["m4", "m5", "m6"]);

    expect(await rpc.run(shrink)).toMatch(
      /1\/1 -> 1\/1 +succeeded\n.*1\/1 -> 2\/2 +succeeded\n.*2\/2 -> 1\/1 +succeeded\n$/,
    );
    await rpc.healthy(["m1", "m2", "m4"]);
  });

  test.each(["voter", "learner"])("etcd's own steps in the runbook add a %s, and remove a member", async (role) => {
    const [add, start, addLearner, promote, remove] = blocksOf("etcd-flags.md", "Change members with etcd's commands");
    const rpc = await Machines.start(scope);
    await rpc.run("quoratectl put a kept");
    await rpc.runWhenConnected(role === "voter" ? add : addLearner);
    await rpc.addWithFlags("m4", start);
    if (role === "learner") await rpc.runWhenConnected(promote);
    await rpc.healthy([...names, "m4"]);
    await rpc.runWhenConnected(remove);
    expect((await rpc.process("m3").waitForExit()).code).toBe(80);
    await rpc.healthy(["m1", "m2", "m4"]);
    await rpc.expectValue("a", "kept", ["m4"]);
  });

  test("with quorate start, the runbooks replace, recover, restore and move the members", {
    timeout: 240_000,
  }, async () => {
    const rpc = await Machines.found(scope);
    await rpc.run("quoratectl put a kept");
    await rpc.run(blocksOf("disaster-recovery.md", "A lost disk")[0] ?? "", "m3");
    await rpc.expectValue("a", "kept");
    await rpc.healthy();
    const before = await rpc.run("quoratectl member list");
    await rpc.run(onMountPoint(blocksOf("disaster-recovery.md", "A lost disk")[0]), "m2");
    await rpc.expectValue("a", "kept");
    await rpc.healthy();
    expect(await rpc.run("quoratectl member list")).not.toBe(before);

    for (const name of ["m2", "m3"]) await rpc.process(name).kill();
    await rpc.run(`echo yes | ${blocksOf("disaster-recovery.md", "A lost quorum")[0]}`);
    const [save = "", restore = ""] = blocksOf("backup.md", "Save a snapshot");
    const [, stop = "", empty = ""] = blocksOf("backup.md", "Restore a cluster");
    await rpc.run(save);
    // Each machine runs the same text.
    for (const block of [stop, empty]) for (const name of names) await rpc.run(block, name);
    await rpc.run(restore);
    await rpc.healthy();

    const members = ["m1", "m2", "m4"];
    await rpc.run(blocksOf("members.md", "Replace a running machine")[0] ?? "");
    await rpc.add("m4");
    await rpc.healthy(members);
    await rpc.process("m3").waitForOutput(/was removed, and stays out/);

    for (const name of [...members, "m3"]) await rpc.process(name).kill();
    await rpc.onEach(blocksOf("members.md", "New addresses")[0] ?? "", members);
    await rpc.run("export ETCDCTL_ENDPOINTS=10.0.1.4:2379\n");
    await rpc.healthy(members);
    await expect.poll(() => rpc.run("quoratectl member list"), { timeout: 20_000 }).not.toContain("127.0.0.");
    expect(await rpc.run("quoratectl get a")).toBe("a\nkept\n");
  });

  test("the runbook moves a cluster to new machines with three replacements", { timeout: 240_000 }, async () => {
    const rpc = await Machines.found(scope);
    await rpc.run("quoratectl put a kept");
    const [replace = ""] = blocksOf("members.md", "Replace a running machine");
    let members = names;
    for (const [old, next] of ["14", "25", "36"]) {
      await rpc.run(replace.replace("m3", `m${old}`).replaceAll(/(?<=m|0\.0\.)4/g, next));
      await rpc.add(`m${next}`);
      members = [...members.slice(1), `m${next}`];
      expect(await rpc.run("quoratectl member status --wait 1m")).toContain(`caught up: ${members.join(", ")}.`);
      await rpc.healthy(members);
      const hosts = members.map((name) => `10.0.0.${name.slice(1)}`);
      await rpc.run(`export ETCDCTL_ENDPOINTS=${hosts.map((host) => `${host}:2379`).join()}\n`);
    }
    await rpc.expectValue("a", "kept", members);
  });

  test("with etcd's flags, the runbooks empty a mount point, and recover a lost quorum", async () => {
    const rpc = await Machines.start(scope);
    await rpc.run("quoratectl put a kept");
    await rpc.expectValue("a", "kept");
    const before = await rpc.run("quoratectl member list");
    await rpc.run(onMountPoint(blocksOf("etcd-flags.md", "Replace a lost disk")[0]), "m3");
    await rpc.process("m3").waitForOutput(/ready to serve client requests/);
    await rpc.healthy();
    expect(await rpc.run("quoratectl member list")).not.toBe(before);
    await rpc.expectValue("a", "kept");

    for (const name of ["m2", "m3"]) await rpc.process(name).kill();
    await rpc.run(`echo yes | ${blocksOf("etcd-flags.md", "Recover a lost quorum")[0]}`);
    await rpc.healthy(["m1"]);
    await rpc.expectValue("a", "kept", ["m1"]);
    await rpc.run("systemctl start quorate", "m2");
    expect((await rpc.process("m2").waitForExit()).code).toBe(80);
  });

  test("the runbooks end a split brain, and replace a dead machine", { timeout: 240_000 }, async () => {
    const rpc = await Machines.found(scope);
    const status = (): Promise<string> => rpc.run("quoratectl member status");
    const patient = { timeout: 60_000, interval: 500 };
    await rpc.healthy();
    await rpc.process("m1").kill();
    await rpc.run("quoratectl --command-timeout=20s get only-old; quoratectl put only-old x");
    for (const name of ["m2", "m3"]) await rpc.process(name).kill();
    await rpc.run("systemctl start quorate");
    await expect.poll(status, patient).toContain("NO QUORUM");
    await rpc.run(`echo yes | ${blocksOf("disaster-recovery.md", "A lost quorum")[0]}quoratectl put only-new y`);
    // The machines boot. Their starts are not complete before the choice, because they do not serve.
    await rpc.onEach("systemctl start --no-block quorate", ["m2", "m3"]);
    const findings = async (): Promise<string> => (await rpc.attempt("quoratectl doctor")).stdout;
    await expect.poll(findings, patient).toContain("(choice-waits)");

    const [, quoted] = /^```\n(Kept.*?)^```/ms.exec(read("split-brain.md")) ?? expect.fail("the page quotes no plan");
    expect(await rpc.run(`echo yes | ${blocksOf("split-brain.md", "Choose a branch")[0]}`)).toContain(quoted);
    await rpc.healthy();
    await rpc.expectValue("only-new", "y");
    const [salvage = ""] = blocksOf("split-brain.md", "Get the dropped writes back");
    await rpc.run(salvage.replaceAll("ASIDE", "/var/lib/quorate/data/member.aside-*"), "m2");
    expect(await rpc.run("grep -aoE 'only-(old|new)' dropped.db | sort -u")).toBe("only-old\n");

    await rpc.process("m3").kill();
    await rpc.add("m4");
    await expect.poll(status, patient).toMatch(/^m4 +\w+ +voter/m);
    const [, remove] = /remove that member with `(.*?)`/.exec(read("members.md")) ?? [];
    await rpc.run(`echo yes | ${remove}`);
    await rpc.healthy(["m1", "m2", "m4"]);
  });
});
