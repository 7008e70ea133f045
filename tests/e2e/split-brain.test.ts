/** Drills, clones and restores on machines with their own addresses and one cluster key. The stories have the other orders. */
import { cpSync, readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { ownBinary, Scope, waitFor } from "../support/index.ts";
import { canHaveOwnNetwork, OwnNetwork } from "../support/own-network.ts";

const scope = new Scope();
const network = new OwnNetwork(scope);
const machines = {};
const running = {};
afterAll(() => scope.close());

const words = (line) => line.split(" ").map((word, at) => (at === 0 ? ownBinary(word) : word));
const run = (name, line) => machines[name].run(...words(line));

async function succeed(name, line) {
  const { code, stdout, stderr } = await run(name, line);
  expect(code, `${line}\n${stdout}${stderr}${running[name]?.tail()}`).toBe(0);
  return stdout;
}

const ctl = (name, line) => succeed(name, `quoratectl --dial-timeout=40s --command-timeout=40s ${line}`);
const keysAt = async (name) => (await ctl(name, "get k/ --prefix --keys-only")).split(/\s+/).filter(Boolean);
const revisionAt = async (name) => JSON.parse(await ctl(name, "get k -w json")).header.revision;
const dataOf = (name) => join(machines[name].home, "data");
const asideOf = (name) => readdirSync(dataOf(name)).filter((one) => one.includes(".aside-")).length;
const logs = (name, text) => running[name].waitForOutput(text, 90_000);
const serves = /ready to serve client requests/;
const waits = /waits for its cluster/;

function start(name, until, flags = "") {
  const unset = flags.includes("--peers") ? ["env", "-u", "QUORATE_PEERS"] : [];
  running[name] = machines[name].spawn(...unset, ...words(`quorate start --data-dir data ${flags}`.trim()));
  return logs(name, until);
}

function expectFilesInPlace(names) {
  for (const name of names) expect(asideOf(name), `${name}\n${running[name].tail(150)}`).toBe(0);
}

async function wipe(name) {
  await running[name]?.kill();
  rmSync(dataOf(name), { recursive: true, force: true });
}

/** The first machine has the bridge. */
const connectStandby = (isOn) =>
  machines.x.run("ip", "link", "set", "to-s", ...(isOn ? ["master", "hub"] : ["nomaster"]));

/** Returns the choice in the status, when it has `text`. */
const choiceAt = (name, text) =>
  waitFor(
    `the choice at ${name}`,
    async () => {
      const { choice } = JSON.parse((await run(name, "quoratectl member status -w json")).stdout);
      expect(choice).toMatch(text);
      return choice;
    },
    { timeoutMs: 60_000, intervalMs: 1000 },
  );
const commandIn = (choice) => /`(quorate recover .*?)`/.exec(choice)[1];

describe.runIf(canHaveOwnNetwork)("a cluster with a standby", { timeout: 240_000 }, () => {
  beforeAll(async () => {
    for (const name of "xabcs") machines[name] = await network.add(name);
    const key = join(machines.x.home, "cluster.pem");
    await succeed("x", "quorateutl cluster-key new cluster.pem");
    network.env = { ...network.env, QUORATE_PEERS: "a,b,c", QUORATE_CLUSTER_KEY: key, ETCDCTL_CLUSTER_KEY: key };
    await Promise.all(["a", "b", "c"].map((name) => start(name, waits)));
    await succeed("a", "quorate init --timeout 60s");
    await ctl("a", "put k/first 1");
    await ctl("b", "snapshot save backup.db");
    await start("s", serves, "--standby");
  }, 180_000);

  test("a drill stops the standby, both branches show the choice, and the printed command keeps production", async () => {
    await ctl("s", "lease grant 5");
    await connectStandby(false);
    await ctl("a", "put k/production 1");
    await succeed("s", "quorate recover --peers s --yes --timeout 6s");
    const seen = await revisionAt("s");
    await waitFor("the expiry", async () => (await ctl("s", "lease list")).includes("found 0"), { intervalMs: 2000 });
    await connectStandby(true);
    await choiceAt("s", /branch of s has stopped serving.* had 1 write /);
    const choice = await choiceAt("a", /branch of a serves.* of s had no writes/);
    for (const name of "as") {
      const { findings } = JSON.parse((await run(name, "quoratectl doctor -w json")).stdout);
      expect(findings[0].code).toBe("choice-waits");
      expect(JSON.stringify(findings)).not.toMatch(/\bmv |member remove|force-new-cluster/);
    }
    const stale = await run("s", "quoratectl get k/first --consistency=s --command-timeout=2s");
    expect([stale.code, stale.stdout, asideOf("s")]).toEqual([1, "", 0]);
    expect((await run("s", "quorate recover --yes")).stderr).toContain("--keep");
    expect(await run("s", "quorate recover --keep s")).toMatchObject({
      code: 1,
      stdout: expect.stringContaining('DROPPED, only on the branch of a, b, c: 1 write (keys "k/production")'),
    });
    await succeed("a", `${commandIn(choice)} --yes`);
    expect([await keysAt("s"), asideOf("s")]).toEqual([["k/first", "k/production"], 1]);
    expectFilesInPlace("abc");
    expect(await revisionAt("b")).toBeGreaterThan(seen);
  });

  test("a clone and an empty namesake leave a member alone while it restarts", async () => {
    const before = await ctl("a", "member list");
    await running.c.stop();
    cpSync(dataOf("c"), dataOf("x"), { recursive: true });
    await start(
      "x",
      /calls only the members to which --peers leads/,
      "--peers x,y,z --listen-peer-urls https://192.0.2.1:2380",
    );
    expect((await run("x", "quoratectl --endpoints 192.0.2.1:2379 put k/clone 1")).code).toBe(1);
    await wipe("x");
    await start(
      "x",
      /has this name at https:..c:2380, and may come back/,
      "--name c --listen-peer-urls https://192.0.2.1:2380",
    );
    await wipe("x");
    await start("c", serves);
    expect([await ctl("c", "member list"), await keysAt("c")]).toEqual([before, ["k/first", "k/production"]]);
  });

  test("after writes on both branches, the old members wait, and one that is off joins the kept branch later", async () => {
    await connectStandby(false);
    await ctl("a", "put k/old 1");
    await succeed("s", "quorate recover --peers s --yes --timeout 6s");
    await ctl("s", "put k/new 1");
    await connectStandby(true);
    for (const name of "abc") await choiceAt(name, /has stopped serving/);
    await running.c.kill();
    expectFilesInPlace("abc");
    expect(await succeed("a", "quorate recover --keep s --yes")).toMatch(/Kept, .*"k.new".*DROPPED, .*"k.old"/s);
    await start("c", serves);
    expect([await keysAt("c"), asideOf("c")]).toEqual([["k/first", "k/new", "k/production"], 1]);
  });

  test("init needs each contact of the machines, and an old member that returns after a restore blocks no join", async () => {
    await running.a.kill();
    await Promise.all(["b", "c", "s"].map(wipe));
    await Promise.all(["b", "c"].map((name) => start(name, waits)));
    const init = "quorate init --peers b --peers c --from backup.db";
    expect(await run("b", `${init} --timeout 0s`)).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/https:..a:2380.*--without/s),
    });
    expect((await run("b", `${init} --without a --without typo`)).stderr).toContain("--without typo is no seed peer");
    await succeed("b", `${init} --without a`);
    await start("a", /a choice between two branches/);
    await start("s", serves);
    const choice = await choiceAt("b", /of a had an unknown number of changes to users, .* and 2 writes of keys/);
    expect(await succeed("b", `${commandIn(choice)} --yes`)).toContain('"k/production", "k/new"');
    expect(await keysAt("a")).toEqual(["k/first"]);
  });
});
