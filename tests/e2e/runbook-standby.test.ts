/** Executes docs/standby.md and its drill, with the cluster key. */
import { expect, test } from "vitest";
import { scopeOfTest } from "../library/support.ts";
import { blocksOf, canPlayMachines, Machines, names as main } from "./support/machines.ts";

const distant = ["m4", "m5", "m6"];

test.runIf(canPlayMachines)(
  "the runbook for a standby site switches as planned and after a disaster, and goes back each time",
  { timeout: 400_000 },
  async () => {
    const [limit, standby, planned, disaster, restart, back] = blocksOf("standby.md");
    const machines = await Machines.found(scopeOfTest(), 1000);
    await machines.run(`${limit}quoratectl put a first`);
    for (const name of distant) await machines.add(name, standby);
    await machines.healthy(main, distant);
    expect(await machines.run("quoratectl member status")).toMatch(/^m4 +\w+ +standby .* \(\d+\.\d s\)/m);

    expect(await machines.run(blocksOf("standby.md", "A drill")[0])).toMatch(/distant .* continues.*serves again/s);

    await machines.run(planned);
    await machines.healthy(distant, main);
    await machines.run(`quoratectl --command-timeout=20s put a switched\n${back}`);
    await machines.healthy(main, distant);
    await machines.expectValue("a", "switched", ["m6"]);

    await Promise.all(main.map((name) => machines.process(name).kill()));
    await machines.run(disaster.replace("quorate recover", "echo yes | $&"));
    await machines.healthy(distant);
    await machines.expectValue("a", "switched", ["m4"]);
    await machines.run("quoratectl --command-timeout=20s put a recovered");

    await machines.run("rm -r /var/lib/quorate/data", "m3");
    await machines.onEach(restart);
    await machines.healthy(distant, main);
    await machines.run(back);
    await machines.healthy(main, distant);
    await machines.expectValue("a", "recovered", ["m1", "m3"]);
  },
);
