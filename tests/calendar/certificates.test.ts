/** Programs that run for years. `faketime` moves their wall clock while they run. */
import { spawnSync } from "node:child_process";
import { renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, expect, test, vi } from "vitest";
import { Operator, patient, put } from "../backup/support.ts";
import { KeyCluster, secured } from "../e2e/support/key-cluster.ts";
import { clientOfTest } from "../library/support.ts";
import { Scope, startFront, waitFor } from "../support/index.ts";

const library = spawnSync("faketime", ["-m", "now", "printenv", "LD_PRELOAD"], { encoding: "utf8" }).stdout?.trim();
const scope = new Scope();
afterAll(async () => {
  vi.unstubAllEnvs();
  await scope.close();
});

test.runIf(library)(
  "a member, a proxy and agents need no restart for three yearly renewals",
  { timeout: 600_000 },
  async () => {
    const clockFile = join(scope.dir(), "clock");
    const moveTo = (day: number): void => {
      writeFileSync(`${clockFile}.new`, `+${day}d`);
      renameSync(`${clockFile}.new`, clockFile);
    };
    moveTo(0);
    vi.stubEnv("LD_PRELOAD", library);
    vi.stubEnv("FAKETIME_TIMESTAMP_FILE", clockFile);
    for (const name of ["FAKETIME_CACHE_DURATION", "FAKETIME_DONT_FAKE_MONOTONIC", "NO_FAKE_STAT"])
      vi.stubEnv(name, "1");

    const cluster = await KeyCluster.found(scope, ["quorate"]);
    const endpoints = cluster.servers.endpoints.map(secured);
    const issue = () => cluster.run("quorateutl cluster-key issue cluster.pem --user=root --out=root --days=365");
    await issue();
    const credentials = `--credentials=${join(cluster.folder, "root")}`;
    const proxy = await startFront(scope, { program: "grpc-proxy", endpoints, flags: [credentials, "--insecure"] });
    const { client } = clientOfTest({ endpoints: [proxy.address] });
    const operators = [credentials, `--cluster-key=${join(cluster.folder, "cluster.pem")}`].map((flag) => {
      const operator = new Operator(scope, endpoints);
      operator.startAgent(flag);
      return operator;
    });
    const expectServed = async (): Promise<void> => {
      const revision = await waitFor("a write through the proxy", () => put(client, "k"), patient);
      for (const operator of operators) await operator.shipped(revision);
    };
    await expectServed();

    for (let year = 1; year <= 3; year++) {
      moveTo(366 * year);
      const read = () => cluster.attempt(`ETCDCTL_COMMAND_TIMEOUT=2s quoratectl ${credentials} get k`);
      await expect
        .poll(async () => (await read()).stderr, { timeout: 60_000 })
        .toContain("this client's certificate expired");
      // The certificate that the member has issued for itself is still valid.
      await cluster.run("quoratectl --cluster-key=cluster.pem get k");
      for (const step of ["trust", "sign", "drop"]) {
        await cluster.run(`quorateutl cluster-key rotate cluster.pem --step=${step}`);
        await cluster.distribute();
        if (step === "trust") await issue();
      }
      await expectServed();
    }
  },
);
