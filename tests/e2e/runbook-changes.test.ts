/** Executes the commands of the runbooks that change members. */
import { afterEach, describe, expect, test } from "vitest";
import { Scope } from "../support/index.ts";
import { blocksOf, canPlayMachines, Machines, names, read } from "./support/machines.ts";

const scope = new Scope();
afterEach(() => scope.close());

describe.skipIf(!canPlayMachines)("the runbook for changes of members", () => {
  test("the runbook replaces a member, grows the cluster to five, and shrinks it to three", async () => {
    const [replace = ""] = blocksOf("etcd-flags.md", "Add or replace a member");
    const [grow = ""] = blocksOf("members.md", "Grow");
    const [shrink = ""] = blocksOf("members.md", "Shrink");
    const machines = await Machines.start(scope);
    await machines.run("quoratectl put a kept");

    machines.serve(replace, "m4");
    expect((await machines.process("m3").waitForExit()).code).toBe(80);
    await machines.healthy(["m1", "m2", "m4"]);

    for (const [line, name = ""] of (await machines.run(grow.replaceAll("https:", "http:"))).matchAll(
      /quorate join .* --name (\w+) .*/g,
    )) {
      machines.serve(`${line} --data-dir /var/lib/quorate/data`, name);
    }
    await machines.healthy(["m1", "m2", "m4", "m5", "m6"]);
    await machines.expectValue("a", "kept", ["m4", "m5", "m6"]);

    expect(await machines.run(shrink)).toMatch(
      /1\/1 -> 1\/1 +succeeded\n.*1\/1 -> 2\/2 +succeeded\n.*2\/2 -> 1\/1 +succeeded\n$/,
    );
    await machines.healthy(["m1", "m2", "m4"]);
  });

  test.each(["voter", "learner"])("etcd's own steps in the runbook add a %s, and remove a member", async (role) => {
    const [add, start, addLearner, promote, remove] = blocksOf("etcd-flags.md", "Change members with etcd's commands");
    const machines = await Machines.start(scope);
    await machines.run("quoratectl put a kept");
    await machines.runWhenConnected(role === "voter" ? add : addLearner);
    await machines.addWithFlags("m4", start);
    if (role === "learner") await machines.runWhenConnected(promote);
    await machines.healthy([...names, "m4"]);
    await machines.runWhenConnected(remove);
    expect((await machines.process("m3").waitForExit()).code).toBe(80);
    await machines.healthy(["m1", "m2", "m4"]);
    await machines.expectValue("a", "kept", ["m4"]);
  });

  test("with quorate start, the runbooks replace, recover, restore and move the members", {
    timeout: 240_000,
  }, async () => {
    const machines = await Machines.found(scope);
    await machines.run("quoratectl put a kept");
    await machines.run(blocksOf("disaster-recovery.md", "A lost disk")[0] ?? "", "m3");
    await machines.expectValue("a", "kept");

    for (const name of ["m2", "m3"]) await machines.process(name).kill();
    await machines.run(`echo yes | ${blocksOf("disaster-recovery.md", "A lost quorum")[0]}`);
    const [save = "", restore = ""] = blocksOf("backup.md", "Save a snapshot");
    const [stop = "", empty = ""] = blocksOf("backup.md", "Restore a cluster");
    await machines.run(save);
    // Each machine runs the same text.
    for (const block of [stop, empty]) for (const name of names) await machines.run(block, name);
    await machines.run(restore);
    await machines.healthy();

    const members = ["m1", "m2", "m4"];
    await machines.run(blocksOf("members.md", "Replace a running machine")[0] ?? "");
    await machines.add("m4");
    await machines.healthy(members);
    await machines.process("m3").waitForOutput(/was removed, and stays out/);

    for (const name of [...members, "m3"]) await machines.process(name).kill();
    await machines.onEach(blocksOf("members.md", "New addresses")[0] ?? "", members);
    await machines.run("export ETCDCTL_ENDPOINTS=10.0.1.4:2379\n");
    await machines.healthy(members);
    await expect.poll(() => machines.run("quoratectl member list"), { timeout: 20_000 }).not.toContain("127.0.0.");
    expect(await machines.run("quoratectl get a")).toBe("a\nkept\n");
  });

  test("the runbooks end a split brain, and replace a dead machine", { timeout: 240_000 }, async () => {
    const machines = await Machines.found(scope);
    const status = (): Promise<string> => machines.run("quoratectl member status");
    const patient = { timeout: 60_000, interval: 500 };
    await machines.healthy();
    await machines.process("m1").kill();
    await machines.run("quoratectl --command-timeout=20s get only-old; quoratectl put only-old x");
    for (const name of ["m2", "m3"]) await machines.process(name).kill();
    await machines.run("systemctl start quorate");
    await expect.poll(status, patient).toContain("NO QUORUM");
    await machines.run(`echo yes | ${blocksOf("disaster-recovery.md", "A lost quorum")[0]}quoratectl put only-new y`);
    await machines.onEach("systemctl start quorate", ["m2", "m3"]);
    const findings = async (): Promise<string> => (await machines.attempt("quoratectl doctor")).stdout;
    await expect.poll(findings, patient).toContain("(choice-waits)");

    const [, quoted] = /^```\n(Kept.*?)^```/ms.exec(read("split-brain.md")) ?? expect.fail("the page quotes no plan");
    expect(await machines.run(`echo yes | ${blocksOf("split-brain.md", "Choose a branch")[0]}`)).toContain(quoted);
    await machines.healthy();
    await machines.expectValue("only-new", "y");
    const [salvage = ""] = blocksOf("split-brain.md", "Get the dropped writes back");
    await machines.run(salvage.replaceAll("ASIDE", "/var/lib/quorate/data/member.aside-*"), "m2");
    expect(await machines.run("grep -aoE 'only-(old|new)' dropped.db | sort -u")).toBe("only-old\n");

    await machines.process("m3").kill();
    await machines.add("m4");
    await expect.poll(status, patient).toMatch(/^m4 +\w+ +voter/m);
    const [, remove] = /remove that member with `(.*?)`/.exec(read("members.md")) ?? [];
    await machines.run(`echo yes | ${remove}`);
    await machines.healthy(["m1", "m2", "m4"]);
  });
});
