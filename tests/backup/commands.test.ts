/** The agent with a folder, and undo, next to one member. */
import { randomBytes } from "node:crypto";
import { existsSync, readdirSync, readFileSync, renameSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { openTarget, verifyTarget } from "@quorate/backup";
import { StoreError } from "@quorate/backup/testing";
import { toLeaseId } from "@quorate/base";
import type { Client } from "@quorate/client";
import { applyPlan, lastDeletions, planUndo } from "@quorate/keys";
import { afterAll, afterEach, beforeAll, expect, test, vi } from "vitest";
import { clientOf } from "../e2e/support/operations.ts";
import { freePort, pause, repositoryRoot, Scope, ServerCluster, waitFor } from "../support/index.ts";
import { Operator, patient, put, revisionOf, runAgentHere } from "./support.ts";

const shared = new Scope();
const scope = new Scope();
let endpoints: string[];
let client: Client;

beforeAll(async () => {
  const cluster = await ServerCluster.start(shared, { program: "quorate", members: 1 });
  endpoints = cluster.endpoints;
  client = clientOf(shared, cluster.members);
});
afterEach(() => scope.close());
afterAll(() => shared.close());

const filesOf = ({ target }: Operator, kind: string): string[] =>
  readdirSync(target, { recursive: true, encoding: "utf8" })
    .filter((name) => name.includes(kind) && name.endsWith(".gz"))
    .sort()
    .map((name) => join(target, name));

test.each([
  ["backup run TARGET --keep 14", 128, "such as 90m, 12h or 14d"],
  ["backup run TARGET --accept-keep 1d", 128, "needs --keep"],
  ["backup run TARGET --keep 1d --accept-keep yes", 128, "--accept-keep must be a period"],
  ["backup run TARGET --encrypt-to=", 128, "--encrypt-to is empty"],
  ["backup run TARGET --encrypt-to key.txt", 1, "not a public key"],
  ["backup run TARGET --interval 5m", 128, "from 1s to 1m"],
  ["undo k --lost-after 1 --from TARGET", 128, "--lost-after needs --history"],
  ["backup list TARGET", 1, "has no backup"],
  ["backup export TARGET x.db --to-time 10m ago", 128, "quotation marks"],
  ["backup export TARGET x.db --to-revision=", 128, "--to-revision is empty"],
  ["undo --prefix= --to-revision 1 --yes", 128, "use --all-keys"],
  ["undo k --to-revision 1 --identity key", 128, "--identity needs --from"],
  ["undo app/ --prefix --to-revision 1", 128, "the prefix comes after its flag"],
  ["undo k --to-revision 999999", 1, "in the future"],
])("quoratectl %s is refused, and writes nothing", async (line, code, text) => {
  const operator = new Operator(scope, endpoints);
  expect(await operator.ctl(line, code)).toContain(text);
  expect(readdirSync(operator.target)).toEqual([]);
});

test("undo skips ended leases and a newer change, finishes the rest, and a second run shows what is left", async () => {
  const operator = new Operator(scope, endpoints);
  const range = { key: Buffer.from("u/"), rangeEnd: Buffer.from("u0") };
  const kept = toLeaseId((await client.leaseGrant(600)).id);
  const ended = toLeaseId((await client.leaseGrant(600)).id);
  await Promise.all(Array.from({ length: 200 }, (_, at) => put(client, `u/${100 + at}`)));
  await put(client, "u/kept", "v", kept);
  const past = await put(client, "u/ended", "v", ended);
  await client.deleteRange(range);
  await Promise.all([client.leaseRevoke(ended), put(client, "u/new"), put(client, "u0")]);
  const line = `undo --prefix u/ --to-revision ${past}`;
  expect(await operator.ctl(line, 1)).toMatch(
    /^skip +"u\/ended".*201 to put, 1 to delete, 1 to skip. This needs 2 transactions/s,
  );
  expect(await operator.ctl(`${line} --yes --max-txn-ops 500`, 1)).toContain("a lower --max-txn-ops");

  const plan = await planUndo(client, { ranges: [range], past });
  await put(client, "u/299", "newer");
  await put(client, "u/100");
  expect(
    (await applyPlan(client, plan, "undo")).skipped.map(({ key, why }) => `${Buffer.from(key).toString()} ${why}`),
  ).toEqual(["u/299 changed"]);
  const second = await operator.ctl(`${line} --yes`, 7);
  expect(second).toMatch(/"u\/299" = "v", now "newer".*Keys: 1 to put, 0 to delete/s);
  expect((await client.range({ ...range, rangeEnd: Buffer.from("u1") })).count).toBe(202);
  expect((await client.leaseTimeToLive(kept, true)).keys).toHaveLength(1);
  expect(await operator.ctl(line, 7)).toContain("Nothing was undone");
  await operator.ctl(`undo --yes --to-revision=${/this undo is revision (\d+)/.exec(second)?.[1]} -- u/299`);
  expect(await operator.ctl("get u/298 u/3")).toBe("u/298\nv\nu/299\nnewer\n");
});

test("undo finds the deletions under several prefixes, and --deleted-only leaves all other keys", async () => {
  const operator = new Operator(scope, endpoints);
  const line = "undo --prefix y,/ --prefix x/ --prefix x/1";
  expect(await operator.ctl(line, 128)).toContain("No deletion was found there");
  const keys = Array.from({ length: 30 }, (_, at) => `${at % 2 === 0 ? "x/" : "y,/"}${at}`);
  await Promise.all([...keys, "x/beat"].map((key) => put(client, key)));
  const past = await revisionOf(client);
  for (const key of keys) {
    await client.deleteRange({ key: Buffer.from(key) });
    await put(client, "x/beat", key);
  }
  await Promise.all([put(client, "x/new"), put(client, "x/0", "again")]);
  const every = (first: number): string => Array.from({ length: 15 }, (_, at) => first + 4 * at).join();
  expect(await operator.ctl(line, 128)).toMatch(
    new RegExp(
      `15 keys one by one.*"y,/1".*\n +--revisions ${every(past + 3)}\n.*"x/0".*\n +--revisions ${every(past + 1)}\n.*\n$`,
    ),
  );
  expect(await operator.ctl(`${line} --to-revision ${past} --deleted-only --yes`)).toMatch(
    /^skip +"x\/0": it was created again.*29 to put, 0 to delete, 1 to skip/s,
  );
  expect(await operator.ctl("get x/b x/o")).toBe("x/beat\ny,/29\nx/new\nv\n");
});

test("undo skips a key whose lease ends after the preview", async () => {
  const range = { key: Buffer.from("l/"), rangeEnd: Buffer.from("l0") };
  const lease = toLeaseId((await client.leaseGrant(600)).id);
  await put(client, "l/a", "v", lease);
  const past = await put(client, "l/b");
  expect((await planUndo(client, { ranges: [range], past })).transactions).toEqual([]);
  await client.deleteRange(range);
  const plan = await planUndo(client, { ranges: [range], past });
  await client.leaseRevoke(lease);
  expect((await applyPlan(client, plan, "undo")).skipped).toMatchObject([{ why: "leaseEnded" }]);
  expect((await client.range(range)).count).toBe(1);
});

test("a search for deletions whose end the member does not confirm is incomplete", async () => {
  const old = Object.assign(clientOf(scope, [{ clientUrl: endpoints[0] }]), {
    requestProgress: () => undefined,
    clusterStatus: () => Promise.reject(new Error("etcd lacks this method")),
  });
  expect(await lastDeletions(old, [{ key: Buffer.from("never") }], 100)).toMatchObject({
    deletions: [],
    isComplete: false,
  });
});

test("an agent waits for a target that is away at its start, and verify waits for the snapshot with a new user", async () => {
  const operator = new Operator(scope, endpoints);
  const target = await openTarget(operator.target, {});
  vi.spyOn(target, "timelines").mockRejectedValueOnce(new StoreError("away", "no answer"));
  await client.compact({ revision: await put(client, "a"), physical: true });
  const { lines } = await runAgentHere(scope, client, target);
  await operator.shipped(client);
  await operator.shipped(await put(client, "b"));
  await client.auth.userAdd("ada", undefined);
  const work = { signal: new AbortController().signal, onProgress: () => undefined, graceMs: patient.timeoutMs };
  expect((await verifyTarget(target, client, work)).filter(({ level }) => level !== "ok")).toEqual([]);
  expect(lines.filter((line) => /saved a snapshot|cannot/.test(line))).toEqual(
    ["no answer", "a timeline begins", "users, roles"].map((text) => expect.stringContaining(text)),
  );
});

test("verify names a damaged segment, and a restarted agent replaces it, or saves a snapshot after a compaction", async () => {
  const operator = new Operator(scope, endpoints);
  const agent = operator.startAgent();
  const good = await operator.shipped(client);
  for (const key of ["a", "b"]) await operator.shipped(await put(client, key));
  expect((await agent.stop()).code).toBe(0);
  const [segment] = filesOf(operator, "events-");
  truncateSync(segment, 20);
  const said = await operator.ctl("backup verify TARGET", 1);
  expect(said).toContain(`${segment.slice(operator.target.length + 1)} is cut or altered`);
  expect(said).toContain(`can be restored is ${good},`);
  rmSync(segment);
  const second = operator.startAgent();
  await waitFor("a filled gap", async () => (await operator.spans())[0].length === 1, patient);
  await operator.shipped(await put(client, "c"));
  await second.stop();
  await operator.ctl("backup verify TARGET");

  for (const path of [...filesOf(operator, "events-").slice(0, -1), ...filesOf(operator, "snapshot-").slice(1)])
    rmSync(path);
  await client.compact({ revision: good + 2 });
  operator.startAgent();
  await operator.shipped(client);
  const { spans } = JSON.parse(await operator.ctl("backup list TARGET -w json"));
  expect(spans).toMatchObject([{ lastRevision: good }, { state: "missing" }, { state: "restorable" }]);
});

test("a shorter --keep waits, and with the printed flag removes old segments and no other files", async () => {
  const operator = new Operator(scope, endpoints);
  const first = operator.startAgent();
  await operator.shipped(client);
  await pause(1000);
  await operator.shipped(await put(client, "a"));
  await first.stop();
  const old = filesOf(operator, "-");
  const foreign = [`${old[0]}.copy`, join(operator.target, "today.db")];
  for (const path of foreign) writeFileSync(path, "mine");
  const flags = ["--keep=1s", "--snapshot-interval=1s"];
  const waiting = operator.startAgent(...flags);
  await waiting.waitForOutput(/1 second, which is shorter than the stored period \(14 days\)/, patient.timeoutMs);
  await waitFor("three snapshots", () => waiting.output.match(/saved a snapshot/g)?.length >= 3, patient);
  expect(await operator.ctl("backup verify TARGET")).toMatch(/^warning .* will delete the history from/m);
  await waiting.stop();
  expect(old.filter(existsSync)).toEqual(old);
  const [accept] = /--accept-keep \w+/.exec(await operator.ctl("backup list TARGET"));
  const agent = operator.startAgent(...flags, ...accept.split(" "));
  await waitFor("the pruning", () => !old.some(existsSync), patient);
  await agent.stop();
  expect(foreign.map(existsSync)).toEqual([true, true]);
  expect(await operator.ctl("backup verify TARGET")).toContain("the cluster had the same keys");
  expect(readdirSync(operator.env["TMPDIR"])).toEqual([]);
});

test("a target that is away costs bounded memory, shows in the metrics, and gets everything when it returns", async () => {
  const operator = new Operator(scope, endpoints, join(scope.dir(), "new/target"));
  const address = `127.0.0.1:${await freePort()}`;
  const metrics = async (): Promise<string> => (await fetch(`http://${address}/metrics`)).text();
  const metric = async (name: string): Promise<number> =>
    Number(new RegExp(`^quorate_backup_${name} (.*)`, "m").exec(await metrics())?.[1]);
  const agent = operator.startAgent("--metrics-addr", address);
  await agent.waitForOutput(/following the cluster/, patient.timeoutMs);
  renameSync(operator.target, `${operator.target}.away`);
  await put(client, "a");
  const awaySeconds = Date.now() / 1000;
  const value = randomBytes(1024).toString("hex").repeat(512);
  for (let count = 0; count < 40; count++) await put(client, "large", value);
  await waitFor("a full queue", async () => (await metric("waiting_bytes")) >= 2 ** 24, patient);
  const failures = await metric("failures_total");
  await waitFor("another attempt", async () => (await metric("failures_total")) > failures, patient);
  expect(await metric("waiting_bytes")).toBeLessThan(24 * 2 ** 20);
  expect(await metric("complete_timestamp_seconds")).toBeLessThanOrEqual(awaySeconds);
  expect(existsSync(operator.target)).toBe(false);

  renameSync(`${operator.target}.away`, operator.target);
  const last = await operator.shipped(client);
  await waitFor("a current backup", async () => (await metric("complete_timestamp_seconds")) > awaySeconds, patient);
  expect(await operator.spans()).toMatchObject([[{ state: "restorable", last }]]);
  expect(agent.output).toMatch(/cannot write to the target.*can write to the target again/s);
  const page = readFileSync(join(repositoryRoot, "docs/reference/metrics.md"), "utf8");
  expect(page.match(/quorate_backup_\w+/g)).toEqual((await metrics()).match(/^quorate_backup_\w+/gm));
});

test("an agent with a password outlives its token, and verify finds a cluster with the same ID and other keys", async () => {
  const cluster = await ServerCluster.start(scope, { program: "quorate", members: 1, flags: ["--bcrypt-cost=4"] });
  const [member] = cluster.members;
  const own = clientOf(scope, cluster.members);
  await own.auth.userAdd("root", "secret");
  await own.auth.userGrantRole("root", "root");
  await own.auth.enable();
  const operator = new Operator(scope, cluster.endpoints);
  expect(await operator.ctl("backup run TARGET --user root:wrong", 1)).toContain("authentication failed");
  const agent = operator.startAgent("--user=root:secret");
  await operator.shipped(1);
  await member.stop();
  member.start();
  await member.ready();
  await operator.ctl("put k old --user root:secret");
  await operator.shipped(2);
  await Promise.all([agent.stop(), member.kill()]);

  const elsewhere = new Operator(scope, endpoints, operator.target);
  const line = "undo k --to-revision 2 --from TARGET --yes";
  const [advice] = /--history [\w-]+/.exec(await elsewhere.ctl(line, 1)) ?? [];
  expect(await elsewhere.ctl(`${line} ${advice}`)).toContain('put    "k" = "old"');

  rmSync(member.dataDir, { recursive: true });
  member.start();
  await revisionOf(own);
  await put(own, "k", "new");
  expect(await operator.ctl("backup verify TARGET", 1)).toContain('differ in the key "k" at revision 2');
});
