/** docs/internals/endurance.md describes this test. `npm run soak -- endurance --duration 8h` sets TEST_MINUTES. */
import { afterAll, expect, test } from "vitest";
import { ageStore } from "../support/aging.ts";
import { scaled, Scope, waitFor } from "../support/index.ts";
import { isLinux } from "../support/system.ts";
import { Deployment, memoryLimitMiB, recordFolder } from "./deployment.ts";
import { Ledger } from "./ledger.ts";
import { levelMinutesMin, trendsOf } from "./level.ts";
import { Run, say } from "./run.ts";
import { listKeys, Workload } from "./workload.ts";

const minutes = Number(process.env["TEST_MINUTES"] || scaled(1, levelMinutesMin));
/** At the full scale, this fills the database until the leader compacts it. */
const age = { rewrites: scaled(10_000, 850_000), shortLivedKeys: scaled(10_000, 200_000) };

const scope = new Scope();
afterAll(() => scope.close(), 600_000);

async function expectModel(deployment, ledger) {
  for (const member of deployment.members) {
    const { keys } = await deployment.asRoot(member, listKeys);
    expect(ledger.differences(keys), `the wrong keys of ${member.name}`).toEqual([]);
  }
}

async function expectFinalState(deployment, workload, ledger) {
  await workload.stopCalls();
  await deployment.asRoot(deployment.veteran, async (etcd) => {
    const haveExpired = async () => (await etcd.client.leases()).leases.length === 0;
    await waitFor("all leases to expire", haveExpired, { timeoutMs: 120_000 });
    const { revision, keys } = await listKeys(etcd);
    expect(keys.filter(({ key }) => /^(locks|data\/leased)\//.test(key))).toEqual([]);
    expect(revision).toBeGreaterThanOrEqual(ledger.acknowledged);
    await waitFor("the last events", () => ledger.watched === revision);
  });
  await workload.stop();
  await expectModel(deployment, ledger);
  expect((await deployment.status()).alarms).toEqual([]);
  await deployment.shell('quoratectl backup verify "$BACKUP_TARGET"');
}

// Each wait has its own limit.
test.runIf(isLinux)(`an aged cluster endures ${minutes} minutes of load and faults`, { timeout: 0 }, async () => {
  say("installing the package");
  const deployment = await Deployment.start(scope);
  const { members, veteran } = deployment;
  say(
    deployment.isLimitEnforced
      ? `the kernel limits each member to ${memoryLimitMiB} MiB`
      : `this machine cannot enforce a memory limit, so the test fails if a member uses more than ${memoryLimitMiB} MiB`,
  );
  const run = new Run(deployment, minutes);
  scope.defer(() => run.record());

  say(`ageing the store with ${age.rewrites} writes`);
  await run.guard(deployment.asRoot(veteran, ({ client }) => ageStore(client, age)));
  await run.guard(deployment.healthy());
  const agent = await deployment.startAgent();
  run.monitor.watch(agent);

  say(`running for ${minutes} minutes; the report, its plot and the logs are in ${recordFolder}`);
  const names = members.map(({ name }) => name);
  const ledger = new Ledger(await deployment.asRoot(veteran, listKeys), names, run.fail);
  const workload = new Workload(deployment, ledger, run.calls);
  scope.defer(() => workload.stop());
  await run.guard(Promise.all([run.injectFaults(ledger), run.takeSamples(agent)]));
  await run.guard(expectFinalState(deployment, workload, ledger));
  say(`successful calls: ${JSON.stringify(run.calls.succeeded)}`);
  say(`calls that failed during faults: ${JSON.stringify(run.calls.causes, undefined, 2)}`);
  say(`peak memory in MiB: ${JSON.stringify(run.monitor.peaksMiB)}`);
  expect.soft(run.failedCalls).toEqual([]);
  expect(Object.keys(run.calls.succeeded).sort().join()).toBe("connection,event,lease,list,lock,scrape,write");

  say("restoring the backup");
  const readUsers = () => deployment.shell("quoratectl user list; quoratectl role get app; quoratectl auth status");
  const users = await readUsers();
  await agent.stop();
  await deployment.restore();
  await expectModel(deployment, ledger);
  expect(await readUsers()).toBe(users);

  if (minutes < levelMinutesMin) return say(`growth is not judged in a run of less than ${levelMinutesMin} minutes`);
  const trends = trendsOf(run.samples, minutes);
  for (const { name, before, after } of trends) say(`${name}: ${after} in the last quarter, ${before} before`);
  expect(trends.filter(({ isLevel }) => !isLevel)).toEqual([]);
});
