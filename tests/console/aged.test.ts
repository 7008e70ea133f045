/** The everyday commands and the pages of the console on an old cluster, with their default timeouts. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { connect } from "@quorate/client";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Operator } from "../backup/support.ts";
import { agedKey, agedLock, ageStore } from "../support/aging.ts";
import { bootstrapCluster, ownBinary, runProgram, Scope, ServerCluster, scaled } from "../support/index.ts";
import { card, follow, goTo, hasBrowser, open, press, see, startConsole } from "./support.ts";

const scope = new Scope();
afterAll(() => scope.close());
const timeout = scaled(240_000, 1_800_000);
let cluster;
let etcd;

beforeAll(async () => {
  cluster = await ServerCluster.create(scope, { program: "quorate", members: 3 });
  await bootstrapCluster(cluster, () => []);
  etcd = connect({ endpoints: cluster.endpoints, timeoutMs: 30_000 });
  scope.defer(() => etcd.close());
  const config = etcd.keyspace("config/");
  for (const key of ["a", "b"]) await config.put(key, "first");
  // This stays below the size at which the cluster compacts.
  await ageStore(etcd.client, { rewrites: scaled(10_000, 750_000), shortLivedKeys: scaled(5000, 300_000) });
  await config.put("a", "second");
  await config.delete("b");
}, timeout);

async function ctl(line, exitCode = 0) {
  const options = { env: { ETCDCTL_ENDPOINTS: cluster.endpoints[0] }, timeoutMs: timeout };
  const { code, stdout, stderr } = await runProgram(ownBinary("quoratectl"), line.split(" "), options);
  expect(code, `${line}\n${stdout}${stderr}`).toBe(exitCode);
  return stdout + stderr;
}

test.for([
  ["ls", /^config\/\nstate\/\n$/],
  [`get --prefix ${agedLock}`, /^$/],
  ["history config/a", /second.*first/s],
  ["history config/b", /delete.*first/s],
  ["history --prefix state/", /state\/1999/],
  ["undo --prefix config/", /1 key, at .*"config\/b"\n +--revisions \d+/, 128],
  ["undo --prefix config/ --to-revision 3", /config\/b/, 1],
  ["export config/", /"a": "second"/],
  [`lock ${agedLock} echo held`, /held/],
  ["lease list", /found 0 leases/],
  ["member status", /Healthy voters: 3 of 3/],
  ["endpoint health --cluster", /is healthy/],
  ["endpoint hashkv", /, \d+/],
  ["usage", /state\//],
  ["top", /CALLS/],
])("an old cluster serves `quoratectl %s`", { timeout }, async ([line, wanted, exitCode]) => {
  expect(await ctl(line, exitCode)).toMatch(wanted);
});

test("doctor compares the data of an old cluster", { timeout }, async () => {
  const args = ["doctor", `--endpoints=${cluster.endpoints.join()}`, "--write-out=json"];
  const { stdout } = await runProgram(ownBinary("quoratectl"), args, { timeoutMs: timeout });
  expect(JSON.parse(stdout).unchecked).toEqual([]);
});

test.runIf(hasBrowser)("each page of the console shows an old cluster", { timeout }, async () => {
  const { url } = await startConsole(cluster);
  const page = await open(url);
  await see(page, "Can lose 1 member");
  await goTo(page, "Change members");
  await see(page, "Members now");
  await goTo(page, "Keys");
  await follow(card(page, "Keys"), "config/");
  await follow(card(page, "Keys"), "a");
  await see(page, "first");
  await etcd.withLock(agedLock, async () => {
    await goTo(page, "Locks and leases");
    await see(page, agedLock);
  });
  await goTo(page, "Clients");
  await see(page, "127.0.0.1");
  await goTo(page, "Space");
  await press(page, "Measure");
  await page.getByText("state/").first().waitFor({ timeout });
});

test("an old cluster is backed up, imported into, defragmented and compacted", { timeout }, async () => {
  const operator = new Operator(scope, cluster.endpoints, undefined, { ETCDCTL_COMMAND_TIMEOUT: "5s" });
  const [, revision, bytes] = await operator.startAgent().waitForOutput(/saved a snapshot\D*(\d+)\D*(\d+)/, timeout);
  expect(Number(bytes)).toBeLessThan(5_000_000);
  const file = join(scope.dir(), "keys.json");
  writeFileSync(file, '{"0007": "imported"}');
  await ctl(`import state/ ${file} --yes`);
  await ctl(`undo ${agedKey(7)} --from ${operator.target} --to-revision ${revision} --yes`);
  expect(await ctl(`get ${agedKey(7)}`)).toContain("all is well");
  await ctl(`backup verify ${operator.target}`);
  await ctl(`snapshot save ${join(scope.dir(), "db")}`);
  await ctl("defrag");
  await ctl(`compaction --physical ${revision}`);
});
