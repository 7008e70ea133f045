/** Repairs a cluster in which members and commands of the previous release meet those of this one. */
import { cpSync, readdirSync, renameSync, rmSync } from "node:fs";
import { dirname, join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { ownBinary, Scope, waitFor } from "../support/index.ts";
import { canHaveOwnNetwork, OwnNetwork } from "../support/own-network.ts";
import { buildRelease, hasRelease, previousRelease } from "./program.ts";

const canRun = canHaveOwnNetwork && hasRelease(previousRelease);
const patient = { timeoutMs: 90_000, intervalMs: 500 };
const serves = /ready to serve client requests/;

const builds = new Scope();
let oldCommands = "";
beforeAll(async () => {
  if (canRun) oldCommands = dirname(await buildRelease(builds, previousRelease));
}, 240_000);
afterAll(() => builds.close());

const mixes = [
  { old: "ac", now: "bs" },
  { old: "bs", now: "ac" },
];

describe.runIf(canRun).each(mixes)(
  "machines $old with the previous release, and $now with this release",
  { timeout: 240_000 },
  ({ old }) => {
    const scope = new Scope();
    const network = new OwnNetwork(scope);
    const machines = {};
    const running = {};
    afterAll(() => scope.close());

    /** Each machine has the commands of its own release. */
    function words(name, line) {
      const [command, ...args] = line.trim().split(" ");
      return [old.includes(name) ? join(oldCommands, `${command}.mjs`) : ownBinary(command), ...args];
    }

    async function succeed(name, line) {
      const { code, stdout, stderr } = await machines[name].run(...words(name, line));
      expect(code, `${line}\n${stdout}${stderr}${running[name]?.tail()}`).toBe(0);
      return stdout;
    }

    function start(name, until, flags = "") {
      running[name] = machines[name].spawn(...words(name, `quorate start --data-dir data ${flags}`));
      return running[name].waitForOutput(until, patient.timeoutMs);
    }

    const ctl = (name, line) => succeed(name, `quoratectl --dial-timeout=40s --command-timeout=40s ${line}`);
    const keysAt = async (name) => (await ctl(name, "get k/ --prefix --keys-only")).split(/\s+/).filter(Boolean);
    const dataOf = (name) => join(machines[name].home, "data");
    const quarantinedAt = (name) => readdirSync(dataOf(name)).filter((one) => one.includes(".aside-")).length;
    const connectStandby = (isOn) =>
      machines.x.run("ip", "link", "set", "to-s", ...(isOn ? ["master", "hub"] : ["nomaster"]));

    const untilStatus = (name, expectIn) =>
      waitFor(
        `the status at ${name}`,
        async () => {
          const { stdout } = await machines[name].run(...words(name, "quoratectl member status -w json"));
          expectIn(JSON.parse(stdout));
          return true;
        },
        patient,
      );
    const untilThreeVoters = (name) =>
      untilStatus(name, ({ voters, canLose }) => expect([voters, canLose.members]).toEqual([3, 1]));

    beforeAll(async () => {
      // The first machine has the bridge.
      for (const name of "xabcs") machines[name] = await network.add(name);
      const key = join(machines.x.home, "cluster.pem");
      await succeed("x", "quorateutl cluster-key new cluster.pem");
      network.env = { ...network.env, QUORATE_PEERS: "a,b,c", QUORATE_CLUSTER_KEY: key };
      await Promise.all(["a", "b", "c"].map((name) => start(name, /waits for its cluster/)));
      await succeed("a", "quorate init --timeout 60s");
      await ctl("a", "put k/1-first 1");
      await start("s", serves, "--standby");
    }, 180_000);

    test("a machine with a wiped disk replaces its member", async () => {
      await running.b.kill();
      rmSync(dataOf("b"), { recursive: true });
      await start("b", serves);
      await untilThreeVoters("a");
      expect(await keysAt("b")).toEqual(["k/1-first"]);
    });

    test("an older copy of a directory is fenced, and then catches up", async () => {
      await running.c.stop();
      cpSync(dataOf("c"), `${dataOf("c")}-copy`, { recursive: true });
      await start("c", serves);
      await ctl("c", "put k/2-after-copy 1");
      await running.c.kill();
      rmSync(dataOf("c"), { recursive: true });
      renameSync(`${dataOf("c")}-copy`, dataOf("c"));
      await start("c", /is fenced until it is safe[^]*is no longer fenced/);
      await untilThreeVoters("b");
      expect(await keysAt("c")).toEqual(["k/1-first", "k/2-after-copy"]);
    });

    test("recover continues with the last voter, and the others join when they return", async () => {
      await Promise.all([running.b.kill(), running.c.kill()]);
      await succeed("b", "quorate recover --yes --timeout 10s");
      await ctl("a", "put k/3-recovered 1");
      await Promise.all([start("b", serves), start("c", serves)]);
      await untilThreeVoters("a");
      for (const name of "bcs") expect(await keysAt(name)).toEqual(["k/1-first", "k/2-after-copy", "k/3-recovered"]);
    });

    test("after a split brain with writes on both branches, recover --keep shows them and keeps one", async () => {
      const before = ["a", "b", "c"].map(quarantinedAt);
      await connectStandby(false);
      await ctl("a", "put k/4-dropped 1");
      await succeed("s", "quorate recover --peers s --yes --timeout 6s");
      await ctl("s", "put k/4-kept 1");
      await connectStandby(true);
      for (const name of "abc") await untilStatus(name, ({ choice }) => expect(choice).toMatch(/has stopped serving/));
      expect(["a", "b", "c"].map(quarantinedAt)).toEqual(before);
      const output = await succeed("a", "quorate recover --keep s --yes");
      expect(output).toMatch(/Kept, .*"k.4-kept".*DROPPED, .*"k.4-dropped"/s);
      for (const name of "abcs") {
        expect(await keysAt(name)).toEqual(["k/1-first", "k/2-after-copy", "k/3-recovered", "k/4-kept"]);
      }
    });
  },
);
