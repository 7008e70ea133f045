/** A member needs only Node. These tests take away what other systems do not have. */
import { execFileSync, spawnSync } from "node:child_process";
import { cpSync, mkdirSync, realpathSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { Client, utf8Encode } from "@quorate/client";
import { afterEach, describe, expect, test } from "vitest";
import { buildRelease, hasRelease, previousRelease } from "../releases/program.ts";
import {
  freePorts,
  ownBinary,
  realBinary,
  runProgram,
  Scope,
  ServerCluster,
  type ServerMember,
  waitFor,
  writeUntilCompacted,
} from "../support/index.ts";

const scope = new Scope();
afterEach(() => scope.close());

const asWindows = ["--import", join(import.meta.dirname, "support/as-windows.mjs")];

async function ctl(endpoint: string, args: string[], nodeOptions: string[] = []) {
  const { code, stdout, stderr } = await runProgram(process.execPath, [
    ...nodeOptions,
    ownBinary("quoratectl"),
    `--endpoints=${endpoint}`,
    ...args,
  ]);
  expect(code, stderr).toBe(0);
  return stdout;
}

/** Returns the flags of a single member with free ports. */
async function single(dataDir: string) {
  const [client, peer] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`) as [string, string];
  const flags = [
    `--data-dir=${dataDir}`,
    `--listen-client-urls=${client}`,
    `--advertise-client-urls=${client}`,
    `--listen-peer-urls=${peer}`,
  ];
  return { client, flags };
}

const serves = /ready to serve client requests/;

describe.runIf(process.platform === "linux").each([
  { system: "Linux without node:ffi", nodeOptions: ["--no-experimental-ffi"], env: { PATH: "/nothing" } },
  { system: "a simulated Windows", nodeOptions: asWindows, env: {} },
])("on $system", ({ system, nodeOptions, env }) => {
  const start = (flags: string[]) =>
    scope.spawn({
      name: "member",
      command: process.execPath,
      args: [...nodeOptions, ownBinary("quorate"), ...flags],
      env,
    });

  test(`on ${system}, a second process is kept out of the data directory until the first is killed`, async () => {
    const dataDir = join(scope.dir("systems"), "data");
    const a = await single(dataDir);
    const b = await single(dataDir);
    const first = start(a.flags);
    await first.waitForOutput(serves);
    expect(first.output).toContain("the lock keeps out a second Quorate, but not etcd");
    await ctl(a.client, ["put", "k", "v"]);
    const second = start(b.flags);
    expect((await second.waitForExit()).code).toBe(1);
    expect(second.output).toContain("is in use by another process");
    await first.kill();
    await start(b.flags).waitForOutput(serves);
    expect(await ctl(b.client, ["get", "k"])).toBe("k\nv\n");
  });

  test(`on ${system}, a member replaces its open database, and its backup can be restored`, async () => {
    // The start writes fewer entries. Otherwise a slow member would get a snapshot, and the leader would keep its log.
    const flags = ["--snapshot-count=40", "--snapshot-catchup-entries=1"];
    const cluster = await ServerCluster.start(scope, { program: "quorate", nodeOptions, env, flags });
    const [one, two, late] = cluster.members as [ServerMember, ServerMember, ServerMember];
    const client = new Client({ endpoints: [one.clientUrl], timeoutMs: 20_000 });
    scope.defer(() => client.close());
    await late.stop();
    await writeUntilCompacted([one, two], async () => {
      for (let i = 0; i < 50; i++) await client.put({ key: utf8Encode("k"), value: utf8Encode("0") });
    });
    late.start();
    await late.ready();
    await late.process.waitForOutput(/applied snapshot/);
    for (const round of ["1", "2"]) {
      await ctl(late.clientUrl, ["put", "k", round]);
      await ctl(late.clientUrl, ["defrag"]);
    }
    const folder = scope.dir("systems");
    await ctl(late.clientUrl, ["snapshot", "save", join(folder, "backup.db")], nodeOptions);
    await cluster.stop();
    const restore = ["snapshot", "restore", join(folder, "backup.db"), `--data-dir=${folder}/data`];
    const restored = await runProgram(process.execPath, [...nodeOptions, ownBinary("quorateutl"), ...restore], { env });
    expect(restored.code, restored.stderr).toBe(0);
    const { client: url, flags: own } = await single(`${folder}/data`);
    await start(own).waitForOutput(serves);
    expect(await ctl(url, ["get", "k"])).toBe("k\n2\n");
  });
});

const canUnshare = spawnSync("unshare", ["-rn", "true"]).status === 0;

test.runIf(canUnshare)(
  "in an image with only Node, a member serves, and keeps out a container with another network",
  async () => {
    const image = scope.dir("image");
    const libraries = execFileSync("ldd", [process.execPath], { encoding: "utf8" }).match(/\/\S+/g) ?? [];
    for (const path of [process.execPath, ...libraries]) {
      mkdirSync(dirname(join(image, path)), { recursive: true });
      cpSync(realpathSync(path), join(image, path));
    }
    const cli = dirname(dirname(realpathSync(ownBinary("quorate"))));
    for (const part of ["bin", "dist"]) cpSync(join(cli, part), join(image, "quorate", part), { recursive: true });
    mkdirSync(join(image, "dev"));
    writeFileSync(join(image, "dev/null"), "");
    const start = (namespaces: string, flags: string[]) =>
      scope.spawn({
        name: "member",
        command: "unshare",
        args: [namespaces, `--root=${image}`, process.execPath, "/quorate/bin/quorate.mjs", ...flags],
      });

    const { client, flags } = await single("/data");
    const first = start("-r", flags);
    await first.waitForOutput(serves);
    await ctl(client, ["put", "k", "v"]);
    for (const path of ["/metrics", "/debug/vars"]) expect((await fetch(client + path)).status).toBe(200);
    // The new network has no address yet.
    const second = start("-rn", [
      "--data-dir=/data",
      "--listen-peer-urls=http://0.0.0.0:2380",
      "--listen-client-urls=http://0.0.0.0:2379",
      `--advertise-client-urls=${client}`,
    ]);
    expect((await second.waitForExit()).code).toBe(1);
    expect(second.output).toContain("is in use by another process");
    await first.kill();
    await start("-r", flags).waitForOutput(serves);
    expect(await ctl(client, ["get", "k"])).toBe("k\nv\n");
  },
);

const etcd = realBinary("etcd-3.6");

test.runIf(etcd !== undefined)("a member without any command keeps etcd out of its data directory", async () => {
  const dataDir = join(scope.dir("systems"), "data");
  const a = await single(dataDir);
  const b = await single(dataDir);
  const ours = scope.spawn({
    name: "member",
    command: process.execPath,
    args: [ownBinary("quorate"), ...a.flags],
    env: { PATH: "/nothing" },
  });
  await ours.waitForOutput(serves);
  const theirs = scope.spawn({ name: "etcd", command: etcd as string, args: b.flags });
  await theirs.waitForOutput(/db file is flocked by another process/, 40_000);
  expect(theirs.output).not.toMatch(serves);
});

test.runIf(process.platform === "linux" && hasRelease(previousRelease))(
  "a member and one of the previous release keep each other out, also if that one has no command",
  { timeout: 600_000 },
  async () => {
    const [present, previous] = [ownBinary("quorate"), await buildRelease(scope, previousRelease)];
    const dataDir = join(scope.dir("systems"), "data");
    const [a, b] = [await single(dataDir), await single(dataDir)];
    for (const env of [{}, { PATH: "/nothing" }]) {
      const start = (program: string, flags: string[]) =>
        scope.spawn({ name: "member", command: process.execPath, args: [program, ...flags], env });
      for (const [one, other] of [
        [present, previous],
        [previous, present],
      ]) {
        const first = start(one, a.flags);
        await first.waitForOutput(serves);
        const second = start(other, b.flags);
        expect((await second.waitForExit()).code).toBe(1);
        expect(second.output).toContain("is in use by another process");
        await first.kill();
      }
    }
  },
);

test("of two members that start in a new data directory at the same moment, one runs and keeps its writes", async () => {
  const dataDir = join(scope.dir("systems"), "data");
  const both = [await single(dataDir), await single(dataDir)];
  const start = (flags: string[]) => scope.spawn({ name: "member", command: ownBinary("quorate"), args: flags });
  const programs = both.map(({ flags }) => start(flags));
  const refused = await waitFor("one member to end", () => programs.find(({ exit }) => exit !== undefined));
  const at = 1 - programs.indexOf(refused);
  const { client, flags } = both[at] as (typeof both)[number];
  await programs[at]?.waitForOutput(serves);
  await ctl(client, ["put", "k", "v"]);
  await programs[at]?.kill();
  await start(flags).waitForOutput(serves);
  expect(await ctl(client, ["get", "k"])).toBe("k\nv\n");
});
