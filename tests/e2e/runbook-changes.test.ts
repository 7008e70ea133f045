/** Executes the commands of the runbook for changes of members. */
import { afterAll, describe, expect, test } from "vitest";
import { Scope } from "../support/index.ts";
import { blocksOf, canPlayMachines, Machines } from "./support/machines.ts";

const scope = new Scope();
afterAll(() => scope.close());

describe.skipIf(!canPlayMachines)("the runbook for changes of members", () => {
  test("the runbook replaces a member, grows the cluster to five, and shrinks it to three", async () => {
    const [[replace = ""], [grow = ""], [shrink = ""]] = ["Replace", "Grow", "Shrink"].map((heading) =>
      blocksOf("change-members.md", heading),
    ) as [string[], string[], string[]];
    const machines = await Machines.start(scope);
    await machines.run("quoratectl put a kept");

    machines.serve(replace, "m4");
    expect((await machines.process("m3").waitForExit()).code).toBe(80);
    await machines.healthy(["m1", "m2", "m4"]);

    for (const [line, name = ""] of (await machines.run(grow)).matchAll(/quorate join .* --name (\w+) .*/g)) {
      machines.serve(`${line} --data-dir /var/lib/quorate/${name}`, name);
    }
    await machines.healthy(["m1", "m2", "m4", "m5", "m6"]);
    await machines.expectValue("a", "kept", ["m4", "m5", "m6"]);

    expect(await machines.run(shrink)).toMatch(
      /1\/1 -> 1\/1 +succeeded\n.*1\/1 -> 2\/2 +succeeded\n.*2\/2 -> 1\/1 +succeeded\n$/,
    );
    await machines.healthy(["m1", "m2", "m4"]);
  });
});
