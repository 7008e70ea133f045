/** Runs the programs of examples/ and of the manual as processes. tests/packages has them with the packed client. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { buildSync } from "esbuild";
import { expect, test } from "vitest";
import { pause, repositoryRoot } from "../support/index.ts";
import { clusterOfTest, scopeOfTest } from "./support.ts";

const read = (path: string) => readFileSync(join(repositoryRoot, path), "utf8");

function start(source: string, [endpoint]: readonly string[]) {
  const scope = scopeOfTest();
  const outfile = join(scope.dir(), "example.mjs");
  const stdin = { contents: source.replaceAll("127.0.0.1:2379", endpoint), loader: "ts", resolveDir: repositoryRoot };
  buildSync({ stdin, outfile, bundle: true, format: "esm", platform: "node", conditions: ["quorate-source"] });
  return scope.spawn({
    name: "example",
    command: process.execPath,
    args: [outfile],
    env: { ETCDCTL_ENDPOINTS: endpoint },
  });
}

test("the programs in examples/ wait for a cluster that starts after them", { timeout: 120_000 }, async () => {
  const cluster = await clusterOfTest();
  await cluster.members[0].kill();
  const [job, service, config, stopped] = [
    "one-replica-job",
    "service-discovery",
    "reloading-config",
    "reloading-config",
  ].map((name) => start(read(`examples/${name}.mts`), cluster.endpoints));
  await Promise.all([config, stopped].map((one) => one.waitForOutput(/keeping the last valid limits/)));
  // By now, the default timeout has passed for the other programs too.
  await pause(2000);
  expect((await stopped.stop()).code, stopped.output).toBe(0);
  await cluster.members[0].restart();
  await Promise.all([
    job.waitForOutput(/run 1/),
    service.waitForOutput(/1 instances/),
    config.waitForOutput(/^10 requests/m),
  ]);
});
