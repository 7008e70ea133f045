/** `--audit-log` of real processes, with targets that work, are full and are stuck. */
import { execFileSync } from "node:child_process";
import { closeSync, constants, existsSync, openSync, readdirSync, readFileSync, readSync, rmSync } from "node:fs";
import { join } from "node:path";
import { CompareTarget, newCompare, newDeleteRangeRequest, newPutRequest, newRequestOp } from "@quorate/api";
import { prefixEnd } from "@quorate/client";
import { expect, test } from "vitest";
import { scopeOfTest } from "../library/support.ts";
import { ownBinary, repositoryRoot, ServerCluster, waitFor } from "../support/index.ts";
import { addUsers, app, cheapHashes, clientAs, ctlAs, root } from "./support/users.ts";

const long = { timeout: 120_000 };
const bytes = (text: string): Buffer => Buffer.from(text);
const parse = (text: string) =>
  text
    .split("\n")
    .filter(Boolean)
    .map((line) => JSON.parse(line));

async function start(target: (folder: string) => string, ...flags: string[]) {
  const scope = scopeOfTest();
  const folder = scope.dir("audit");
  const file = target(folder);
  const env = { QUORATE_AUDIT_LOG: file };
  const { members, endpoints } = await ServerCluster.start(scope, { program: "quorate", members: 1, flags, env });
  const dropped = async (): Promise<number> => {
    const metrics = await (await fetch(`${endpoints[0]}/metrics`)).text();
    return Number(/^quorate_audit_log_dropped_lines_total (\d+)/m.exec(metrics)[1]);
  };
  return { scope, folder, file, member: members[0], endpoints, client: clientAs(scope, endpoints), dropped };
}

const inFolder = (folder: string): string => join(folder, "audit.log");

/** Each line has about 100 kB. */
async function writeLongLines(client, count: number): Promise<void> {
  const success = Array.from({ length: 100 }, (_, at) => ({
    ...newRequestOp(),
    requestPut: { ...newPutRequest(), key: bytes(`${at}`.padEnd(1000, "k")) },
  }));
  for (let i = 0; i < count; i++) await client.txn({ success });
}

test("the audit log has each change of keys, users, roles and members, and no secret", long, async () => {
  const { scope, file, member, endpoints, client, dropped } = await start(inFolder, cheapHashes);
  const key = bytes("app/\u009b\n");
  const value = bytes("secret value");
  await client.put({ key: Uint8Array.of(0xff), value });
  await addUsers(client);
  const asApp = clientAs(scope, endpoints, app);
  const asRoot = clientAs(scope, endpoints, root);
  await expect(asApp.put({ key: bytes("other"), value })).rejects.toThrow("permission denied");
  await expect(asRoot.auth.userDelete("nobody")).rejects.toThrow("not found");
  const put = { ...newRequestOp(), requestPut: { ...newPutRequest(), key, value } };
  const remove = { ...newRequestOp(), requestDeleteRange: { ...newDeleteRangeRequest(), key: bytes("app/none") } };
  const compare = [{ ...newCompare(), key, target: CompareTarget.MOD, modRevision: 1 }];
  await asApp.txn({ compare, success: [put] });
  await asApp.txn({ compare, success: [remove], failure: [put, remove] });
  await asApp.deleteRange({ key: bytes("app/"), rangeEnd: bytes("app0") });
  const { id } = await asApp.leaseGrant(2);
  await asApp.put({ key, value, lease: id });
  await waitFor("the expiry", async () => (await asApp.range({ key })).count === 0);
  await asRoot.auth.userChangePassword(app.name, "secret too");
  const { member: learner } = await asRoot.memberAdd(["http://127.0.0.1:1"], true);
  const hex = learner.id.toString(16);
  expect(await ctlAs(root, member, "member", "apply", `--remove=${hex}`, "--yes")).toMatchObject({ code: 0 });
  expect(await dropped()).toBe(0);
  await member.stop();

  const text = readFileSync(file, "utf8");
  expect(text).not.toMatch(/secret|c2VjcmV0|\$2[ab]\$|JDJ|\u009b/);
  const lines = parse(text);
  expect(lines.every(({ time, member: name }) => name === "m1" && Date.now() - Date.parse(time) < 120_000)).toBe(true);
  const from = { by: "client", address: "127.0.0.1" };
  const byApp = { ...from, user: "äpp" };
  const operation = lines.at(-2)["operation-id"];
  expect(lines.map(({ time: _time, member: _member, index: _index, ...fields }) => fields)).toEqual([
    expect.objectContaining({ operation: "member-added", "peer-urls": [member.peerUrl] }),
    { operation: "put", ...from, revision: 2, put: [{ base64: "/w==" }], deleted: [] },
    ...["root", "äpp"].flatMap((name) => [
      { operation: "user-add", ...from, "target-user": name },
      { operation: "role-add", ...from, role: name },
      { operation: "user-grant-role", ...from, "target-user": name, role: name },
    ]),
    {
      operation: "role-grant-permission",
      ...from,
      role: "äpp",
      permission: "readwrite",
      key: "app/",
      "range-end": "app0",
    },
    { operation: "auth-enable", ...from },
    {
      operation: "refused",
      ...byApp,
      method: "/etcdserverpb.KV/Put",
      reason: "PERMISSION_DENIED",
      permission: "write",
      key: "other",
    },
    { operation: "txn", ...byApp, revision: 3, put: [key.toString()], deleted: [] },
    {
      operation: "delete",
      ...byApp,
      key: "app/",
      "range-end": "app0",
      revision: 4,
      put: [],
      deleted: [key.toString()],
    },
    { operation: "put", ...byApp, revision: 5, put: [key.toString()], deleted: [] },
    {
      operation: "lease-revoke",
      by: "lease-expiry",
      lease: expect.any(String),
      revision: 6,
      put: [],
      deleted: [key.toString()],
    },
    { operation: "user-change-password", ...from, user: "root", "target-user": "äpp" },
    {
      operation: "member-added",
      "member-id": hex,
      "peer-urls": ["http://127.0.0.1:1"],
      "requested-by": "user root (127.0.0.1)",
    },
    {
      operation: "operation-requested",
      ...from,
      user: "root",
      "operation-id": operation,
      edits: [{ action: "remove", member: hex, "peer-urls": [] }],
    },
    { operation: "member-removed", "member-id": hex, "during-operation": operation },
  ]);
});

test("the audit log is rotated between lines, and a line lists at most 1,000 keys", long, async () => {
  const rotation = ["--enable-log-rotation", '--log-rotation-config-json={"maxsize":1}'];
  const { folder, member, client } = await start(inFolder, ...rotation);
  await writeLongLines(client, 15);
  await Promise.all(Array.from({ length: 1200 }, (_, at) => client.put({ key: bytes(`many/${at}`) })));
  await client.deleteRange({ key: bytes("many/"), rangeEnd: prefixEnd(bytes("many/")) });
  await member.stop();
  const names = readdirSync(folder).sort();
  expect(names).toEqual([expect.stringMatching(/^audit-.*\.log$/), "audit.log"]);
  const lines = names.flatMap((name) => parse(readFileSync(join(folder, name), "utf8"))).slice(1);
  expect(lines.map(({ revision }) => revision)).toEqual(Array.from({ length: 1216 }, (_, at) => at + 2));
  expect([lines.at(-1).deleted.length, lines.at(-1)["more-keys"]]).toEqual([1000, true]);
  expect(member.process.output).not.toContain("the flag has no effect");
});

test("the manual's settings start an audit log that follows its path, and counts lines without one", long, async () => {
  const scope = scopeOfTest();
  const folder = scope.dir("audit");
  const manual = readFileSync(join(repositoryRoot, "docs/reference/audit.md"), "utf8").replaceAll(
    "/var/log/quorate",
    folder,
  );
  const env = Object.fromEntries([...manual.matchAll(/^([A-Z_]+)='?(.*?)'?$/gm)].map((match) => match.slice(1)));
  const { members, endpoints } = await ServerCluster.start(scope, { program: "quorate", members: 1, env });
  const client = clientAs(scope, endpoints);
  for (const key of ["first", "second"]) {
    await client.put({ key: bytes(key) });
    await expect.poll(() => readFileSync(inFolder(folder), "utf8"), { timeout: 20_000 }).toContain(key);
    rmSync(inFolder(folder));
  }
  rmSync(folder, { recursive: true });
  await client.put({ key: bytes("third") });
  await members[0].process.waitForOutput(/dropped lines of the audit log.*ENOENT.*"dropped-total":1\b/);
  expect(members[0].process.output).not.toMatch(/has no effect|unrecognized/);
});

test.runIf(existsSync("/dev/full"))("a full target drops each line, counts it and warns once", long, async () => {
  const { member, client, dropped } = await start(() => "/dev/full");
  for (let i = 0; i < 20; i++) await client.put({ key: bytes("key") });
  await expect.poll(dropped, { timeout: 20_000 }).toBe(21);
  expect(member.process.output.match(/dropped lines of the audit log.*ENOSPC/g)).toHaveLength(1);
});

const newFifo = (folder: string): string => (execFileSync("mkfifo", [inFolder(folder)]), inFolder(folder));

test.skipIf(process.platform === "win32")(
  "a FIFO without a reader stops no start, write or shutdown",
  long,
  async () => {
    const { file, member, client, dropped } = await start(newFifo);
    await writeLongLines(client, 60);
    const lost = await dropped();
    expect(lost).toBeGreaterThan(10);

    const reader = openSync(file, constants.O_RDONLY | constants.O_NONBLOCK);
    const buffer = Buffer.alloc(8 * 2 ** 20);
    let length = 0;
    const lineCount = (): number => buffer.toString("latin1", 0, length).split("\n").length - 1;
    await waitFor(
      "the queued lines",
      () => {
        length += readSync(reader, buffer, length, buffer.length - length, null);
        return lineCount() === 61 - lost;
      },
      { intervalMs: 10, timeoutMs: 60_000 },
    );
    closeSync(reader);
    expect(parse(buffer.toString("utf8", 0, length)).at(-1).revision).toBe(61 - lost);

    await writeLongLines(client, 3);
    expect(await member.stop()).toMatchObject({ signal: "SIGTERM" });
    expect(member.process.output).toContain("the process exits before the target has taken all lines");
  },
);

test.skipIf(process.platform === "win32")(
  "a member exits with its code although nobody reads its stdout",
  long,
  async () => {
    const scope = scopeOfTest();
    const fifo = newFifo(scope.dir("audit"));
    const cluster = await ServerCluster.create(scope, { program: "quorate", members: 2 });
    const [m1, m2] = cluster.members;
    m1.start();
    const args = ["-c", `exec "$@" 1<>${fifo}`, "sh", ownBinary("quorate"), ...m2.flags, "--audit-log=stdout"];
    const stuck = scope.spawn({ name: "m2", command: "sh", args });
    await stuck.waitForOutput(/serving client traffic/);
    const client = clientAs(scope, [m2.clientUrl]);
    await writeLongLines(client, 3);
    const id = (await client.status()).header.memberId;
    await waitFor("the removal", () => clientAs(scope, [m1.clientUrl]).memberRemove(id), { intervalMs: 1000 });
    expect(await stuck.waitForExit(60_000)).toMatchObject({ code: 80 });
    expect(stuck.output).toContain("the process exits before the target has taken all lines");
  },
);

test.each([
  ["missing/audit.log", "no such file or directory"],
  [".", "is a directory"],
])("--audit-log %s ends the start with an error, before the data directory exists", async (path, reason) => {
  const scope = scopeOfTest();
  const target = join(scope.dir("audit"), path);
  const flags = [`--audit-log=${target}`];
  const [member] = (await ServerCluster.create(scope, { program: "quorate", members: 1, flags })).members;
  expect(await member.start().waitForExit()).toMatchObject({ code: 1 });
  expect(member.process.output).toContain(`--audit-log ${target}: ${reason}`);
  expect(existsSync(member.dataDir)).toBe(false);
});
