/** Executes docs/tutorial.md in one shell, on a machine whose ports are all free. */
import { dirname } from "node:path";
import { expect, test } from "vitest";
import { scopeOfTest } from "../library/support.ts";
import { ownBinary } from "../support/index.ts";
import { canHaveOwnNetwork, localhostLines, OwnNetwork } from "../support/own-network.ts";
import { blocksOf } from "./support/machines.ts";

test.runIf(canHaveOwnNetwork).each(Object.keys(localhostLines))(
  "the tutorial bootstraps a cluster, replaces a lost disk, recovers the quorum, and cleans up, if localhost has %s",
  { timeout: 300_000 },
  async (localhost) => {
    const machine = await new OwnNetwork(scopeOfTest(), localhost).add("box");
    const script = blocksOf("tutorial.md")
      .join("")
      .replace("npm run setup\n", "")
      .replace("$PWD/node_modules/.bin", dirname(ownBinary("quorate")))
      .replaceAll("/tmp/", `${machine.home}/`);
    // Only `wait` for a killed member may fail. A failure must leave no member behind.
    const guard = `trap '[[ $BASH_COMMAND == wait* ]] || { kill -9 $(jobs -p); exit 1; }' ERR\n`;
    const shell = machine.spawn("bash", "-c", guard + script);

    expect((await shell.waitForExit(280_000)).code, shell.output).toBe(0);
    expect(shell.output).toMatch(
      /greeting\nhello\n.*Healthy voters: 3 of 3.* remove m2 .* promote m2 .*serves again.*greeting\nhello\n/s,
    );
  },
);
