/** Runs the programs of examples/ and of the manual as processes. tests/packages has them with the packed client. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { buildSync } from "esbuild";
import { expect, test } from "vitest";
import { repositoryRoot } from "../support/index.ts";
import { takeWarnings } from "../support/node-warnings.ts";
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

/** A client without `onError` reports its errors as warnings. */
const takeReportedErrors = () =>
  new Set(takeWarnings().map((warning) => warning.replace(/.*\(node:\d+\) (\w+).*/, "$1")));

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
  await Promise.all([job, service].map((one) => one.waitForOutput(/ClientError: context deadline exceeded/)));
  expect((await stopped.stop()).code, stopped.output).toBe(0);
  await cluster.members[0].restart();
  await Promise.all([
    job.waitForOutput(/run 1/),
    service.waitForOutput(/1 instances/),
    config.waitForOutput(/^10 requests/m),
  ]);
  expect(takeReportedErrors()).toEqual(new Set(["ClientError"]));
});

test("the work queue finishes each job once, also those of a killed and of a paused worker", {
  timeout: 120_000,
}, async () => {
  const cluster = await clusterOfTest();
  const queue = cluster.client().keyspace("queue/");
  const startWorker = () =>
    start(read("examples/work-queue.mts").replace("sleep(500,", "sleep(2000,"), cluster.endpoints);
  const patience = { timeout: 60_000 };
  const [killed, paused] = [startWorker(), startWorker()];
  for (const name of ["a", "b", "c", "d"]) await queue.put(`jobs/${name}`, name);
  await Promise.all([
    killed.waitForOutput(/working on/).then(() => killed.kill()),
    paused.waitForOutput(/working on/).then(() => process.kill(paused.pid, "SIGSTOP")),
  ]);
  const others = [startWorker(), startWorker()];
  await expect.poll(() => queue.count({ prefix: "results/" }), patience).toBe(4);
  process.kill(paused.pid, "SIGCONT");
  await paused.waitForOutput(/starting again/);
  for (const other of others) expect((await other.stop()).code, other.output).toBe(0);

  await queue.put("jobs/e", "first");
  await paused.waitForOutput(/working on e/);
  await queue.put("jobs/e", "e");
  await paused.waitForOutput(/finished e/);
  expect((await queue.list().toArray()).map(({ key, value, version }) => [key, value, version])).toEqual(
    ["a", "b", "c", "d", "e"].map((name) => [`results/${name}`, name.toUpperCase(), 1]),
  );
  takeReportedErrors();
});

const exampleOf = (page: string) => /^```ts\n(.*?)^```/ms.exec(read(page))[1];

test("the timer of the client's guide runs in one of three processes at a time", { timeout: 120_000 }, async () => {
  const cluster = await clusterOfTest();
  const etcd = cluster.client();
  const replicas = [1, 2, 3].map(() => start(exampleOf("docs/client.md"), cluster.endpoints));
  const patience = { timeout: 30_000 };
  const untilWaiting = (count: number) =>
    expect.poll(async () => (await etcd.lockStatus("elections/cron")).waiters.length, patience).toBe(count);
  const ticks = () => replicas.map(({ output }) => output.split("tick in term").length);
  const onlyTicker = async () => {
    const before = ticks();
    const since = () => ticks().map((count, at) => count - before[at]);
    await expect.poll(() => Math.max(...since()), patience).toBeGreaterThan(2);
    const ticking = replicas.filter((_, at) => since()[at] > 0);
    expect(ticking.length).toBe(1);
    return ticking[0];
  };

  await untilWaiting(2);
  const first = await onlyTicker();

  const { token } = await etcd.leader("elections/cron");
  const keys = await etcd.keyspace("elections/cron/").list().toArray();
  await cluster.expire(BigInt(`0x${keys.find(({ createRevision }) => createRevision === token).key}`));
  await untilWaiting(2);
  const second = await onlyTicker();

  expect((await second.stop()).code).toBe(0);
  expect(new Set([first, second, await onlyTicker()]).size).toBe(3);
  expect(takeReportedErrors()).toEqual(new Set(["SessionLostError"]));
});
