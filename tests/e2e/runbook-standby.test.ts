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
    const rpc = await Machines.found(scopeOfTest(), 1000);
    await rpc.run(`${limit}quoratectl put a first`);
    for (const name of distant) await rpc.add(name, standby);
    await rpc.healthy(main, distant);
    expect(await rpc.run("quoratectl member status")).toMatch(/^m4 +\w+ +standby .* \(\d+\.\d s\)/m);

    expect(await rpc.run(blocksOf("standby.md", "A drill")[0])).toMatch(/distant .* continues.*serves again/s);

    await rpc.run(planned);
    await rpc.healthy(distant, main);
    await rpc.run(`quoratectl --command-timeout=20s put a switched\n${back}`);
    await rpc.healthy(main, distant);
    await rpc.expectValue("a", "switched", ["m6"]);

    await Promise.all(main.map((name) => rpc.process(name).kill()));
    await rpc.run(disaster.replace("quorate recover", "echo yes | $&"));
    await rpc.healthy(distant);
    await rpc.expectValue("a", "switched", ["m4"]);
    await rpc.run("quoratectl --command-timeout=20s put a recovered");

    await rpc.run("rm -r /var/lib/quorate/data", "m3");
    await rpc.onEach(restart);
    await rpc.healthy(distant, main);
    await rpc.run(back);
    await rpc.healthy(main, distant);
    await rpc.expectValue("a", "recovered", ["m1", "m3"]);
  },
);
