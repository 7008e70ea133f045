/** A benchmark fails if a request fails or an answer is wrong, and never because of its time. */
import { SeededRandom } from "@quorate/base";
import { expect, test } from "vitest";
import { testSeed, realBinary, runProgram } from "../support/index.ts";
import { costWorkloads } from "./calls/costs.ts";
import { lightWorkloads } from "./light/workloads.ts";
import { standardWorkloads } from "./standard/workloads.ts";
import { ownClientsWorkloads } from "./own-clients/run.ts";

const program = ["--conditions=quorate-source", `${import.meta.dirname}/main.ts`];
const random = new SeededRandom(testSeed);
const oneOf = (names) => names[random.below(names.length)];
const timeoutMs = 300_000;

test.skipIf(realBinary("benchmark") === undefined).each([
  [oneOf(standardWorkloads).name, []],
  [oneOf(ownClientsWorkloads), []],
  // That one needs an API server.
  [oneOf(Object.keys(lightWorkloads).filter((name) => name !== "kubernetes")), ["--light"]],
  // At a low priority, the loops do not starve other tests.
  ["mistyped-add", ["--faults"]],
  ["nice-loops", ["--busy"]],
  [oneOf(Object.keys(costWorkloads)), ["--costs"]],
  [oneOf(["Txn", "Watch", "LeaseRevoke", "Lock", "Election", "Cluster", "RoleGet"]), ["--methods"]],
])("a short round of the benchmark %s measures etcd and Quorate", { timeout: timeoutMs }, async (workload, flags) => {
  const args = [...program, "--quick", "--servers=etcd-3.7,quorate", `--only=${workload}`, ...flags];
  const { code, stdout, stderr } = await runProgram(process.execPath, args, { timeoutMs });
  expect(code, stdout + stderr).toBe(0);
  for (const word of [workload, "etcd-3.7", "quorate"]) expect(stdout + stderr).toContain(word);
});
