/**
 * Packs a copy of the repository, installs the packages, and uses them as the documents say. The libraries run from ESM
 * and CommonJS, under test runners, bundled, and with their types. Packing takes a minute, so all these tests share it.
 */
import { cpSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { build } from "esbuild";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { clusterOfTest, scopeOfTest } from "../library/support.ts";
import { freePort, planDevCluster, repositoryRoot, Scope } from "../support/index.ts";
import { takeWarnings } from "../support/node-warnings.ts";
import { publishAs, startRegistry } from "./registry.ts";
import { installPacked, newProject, pack, type Packed, run, timeoutMs } from "./install.ts";

const scope = new Scope();
afterAll(() => scope.close());

let packed: Packed;
let project = "";
const write = (name: string, text: string): string => (writeFileSync(join(project, name), text), name);
const node = (...args: string[]): Promise<string> => run(project, process.execPath, ...args);
const ownTool = (path: string): string => join(repositoryRoot, "node_modules", path);

beforeAll(async () => {
  packed = await pack(scope);
  project = await installPacked(scope, packed);
  const tools = ["jest@29.7.0", "jest-environment-jsdom@29.7.0", "zod@4", "valibot@1", "arktype@2", "typescript@5.4"];
  await run(project, "npm", "install", "--ignore-scripts", "--no-audit", ...tools);
}, 2 * timeoutMs);

const documents = [
  "README.md",
  ...readdirSync(join(repositoryRoot, "docs"), { recursive: true }).map((name) => `docs/${String(name)}`),
];
const snippets = documents
  .filter((name) => name.endsWith(".md"))
  .flatMap((document) => {
    const texts = [...readFileSync(join(repositoryRoot, document), "utf8").matchAll(/^```js\n(.*?)^```/gms)].map(
      ([, text = ""]) => text,
    );
    // An example without imports runs before the last line of the first one.
    const whole = (text: string): string =>
      text.startsWith("import") ? text : (texts[0] ?? "").replace(/.*\n$/, (last) => text + last);
    return texts.map((text, at) => ({ document, number: at + 1, text: whole(text) }));
  });

test.each(snippets)("example $number of $document prints what its comments say, twice", async ({ text }) => {
  const [endpoint = ""] = (await clusterOfTest()).endpoints;
  write(
    "example.mjs",
    text.replaceAll("127.0.0.1:2379", endpoint).replaceAll("127.0.0.1:2380", `127.0.0.1:${await freePort()}`),
  );
  const promised = [...text.matchAll(/console\.log\(.*\); \/\/ (.*)/g)].map(([, line]) => line);
  expect(promised).not.toEqual([]);
  for (const run of ["first", "second"]) expect(await node("example.mjs"), run).toBe(`${promised.join("\n")}\n`);
});

const imports = {
  esm: `import assert from "node:assert"; import { CompactedError, connect, json } from "@quorate/client";
    import * as protocol from "@quorate/client/protocol";
    import { testCluster } from "quorate/testing"; import { startMember } from "quorate/embed";`,
  cjs: `const assert = require("node:assert"); const { CompactedError, connect, json } = require("@quorate/client");
    const protocol = require("@quorate/client/protocol");
    const { testCluster } = require("quorate/testing"); const { startMember } = require("quorate/embed");`,
};

const story = async (): Promise<string> => `async function story() {
  const cluster = await testCluster({ members: 3, tls: true, auth: true });
  const etcd = connect({ endpoints: cluster.endpoints, tls: cluster.tls, user: cluster.user });
  const keys = etcd.keyspace("k/", json());
  const watch = keys.watch();
  const lock = await (await etcd.session()).lock("l");
  await cluster.killLeader();
  await keys.put("a", { n: 1 });
  assert.equal((await watch.next()).value.changes[0].value.n, 1);
  await lock.close();
  await cluster.compact();
  await assert.rejects(cluster.client().keyspace("").watch({ from: 1 }).next(), (error) => error instanceof CompactedError);
  assert.equal(protocol.decodeMember(protocol.encodeMember({ name: "m" })).name, "m");
  await Promise.all([etcd.close(), cluster.close()]);
  const member = await startMember({ name: "a", dataDir: ${JSON.stringify(scope.dir())}, cluster: { a: "http://127.0.0.1:${await freePort()}" } });
  await member.client().client.auth.userAdd("hashed", "in a thread");
  await member.close();
}`;

test.each(["esm", "cjs"] as const)(
  "a program in %s works as it is and bundled, prints nothing, and ends by itself",
  async (format) => {
    const name = `program.${format === "esm" ? "mjs" : "cjs"}`;
    const text = async (): Promise<string> =>
      `${imports[format]} ${await story()} story().then(() => console.log("done"));`;
    expect(await node(write(name, await text()))).toBe("done\n");
    const elsewhere = scope.dir("bundle");
    const entryPoints = [join(project, write(name, await text()))];
    const { warnings } = await build({
      entryPoints,
      bundle: true,
      minify: true,
      platform: "node",
      format,
      outfile: join(elsewhere, name),
    });
    expect([warnings, await run(elsewhere, process.execPath, name)]).toEqual([[], "done\n"]);
    expect(readdirSync(elsewhere)).toEqual([name]);
  },
);

test("the first test cluster writes a code cache, and later ones use it", async () => {
  const folder = join(project, "node_modules/quorate/packages/hosted/dist/.cache");
  rmSync(folder, { recursive: true, force: true });
  const program = write(
    "cached.mjs",
    `${imports.esm} const cluster = await testCluster(); await cluster.client().keyspace("").put("a", ""); await cluster.close();`,
  );
  const files = (): number[] => readdirSync(folder).map((name) => statSync(join(folder, name)).ino);
  await node(program);
  const written = files();
  expect(written).toHaveLength(1);
  await node(program);
  expect(files()).toEqual(written);
});

test("the libraries work under node:test with fake timers", async () => {
  const text = `${imports.esm} import test from "node:test"; ${await story()} test("story", (t) => (t.mock.timers.enable(), story()));`;
  expect(await node("--test", "--test-reporter=tap", write("own.test.mjs", text))).toContain("# pass 1");
});

test("the libraries work under Vitest with fake timers", async () => {
  const text = `${imports.esm} ${await story()} test("story", () => (vi.useFakeTimers(), story()), 120000);`;
  expect(
    await node(ownTool("vitest/vitest.mjs"), "run", "--globals", "--no-color", write("vitest.test.mjs", text)),
  ).toContain("1 passed");
});

test("the libraries work under Jest with fake timers from the start, and leave no handle", async () => {
  const config = JSON.stringify({ fakeTimers: { enableGlobally: true }, testTimeout: 120_000 });
  const file = write("jest.test.js", `${imports.cjs} ${await story()} test("story", story);`);
  const report = JSON.parse(
    await node("node_modules/jest/bin/jest.js", "--config", config, "--json", "--detectOpenHandles", file),
  );
  expect(report).toMatchObject({ numPassedTests: 1, openHandles: [] });
});

test("the libraries load in Jest's jsdom, which has no TextEncoder", async () => {
  const text = `${imports.cjs} require("quorate/client");
    test("codec", () => expect(protocol.decodeMember(protocol.encodeMember({ name: "é" })).name).toBe("é"));`;
  const config = JSON.stringify({ testEnvironment: "jsdom", testTimeout: 120_000 });
  const report = await node("node_modules/jest/bin/jest.js", "--config", config, "--json", write("dom.test.js", text));
  expect(JSON.parse(report)).toMatchObject({ numPassedTests: 1 });
});

const typed = `import { Client, connect, decodeKeyValue, type Entry, type Etcd, json, type KeyValue, utf8Encode } from "@quorate/client";
  import * as protocol from "@quorate/client/protocol";
  import { startMember } from "quorate/embed";
  import { testCluster } from "quorate/testing";
  export async function main() {
    await using cluster = await testCluster({ members: 3 });
    const etcd: Etcd = cluster.client();
    await using member = await startMember({ name: "a", dataDir: "d", join: cluster.endpoints, log: ({ msg }) => msg.length });
    const stock = connect().keyspace("s/", json<number>());
    const names = member.client().keyspace("n/");
    await using session = await connect().session();
    await using lock = await session.lock("l");
    await cluster.expire(session);
    const result = await etcd.txn({ if: [lock.held], then: [stock.op.put("x", 4, { session }), names.op.get("a")], else: [stock.op.list()] });
    const found: Entry<string> | number | undefined = result.succeeded ? result.results[1] : result.results[0][0].value;
    for await (const { changes } of stock.watch()) for (const change of changes) if (change.type === "put") change.value.toFixed();
    // @ts-expect-error the values are numbers
    await stock.put("x", "4");
    // @ts-expect-error the values are numbers
    await etcd.atomically((t) => t.put(stock, "x", "4"));
    const client = new Client({ endpoints: [] });
    const pairs: KeyValue[] = (await client.range({ key: utf8Encode("k") })).kvs.map(decodeKeyValue);
    // @ts-expect-error a key is no number
    await client.put({ key: 1 });
    return [found, pairs, protocol.KVMethods.put];
  }`;

test.each([
  ["typed.mts", ownTool("typescript/bin/tsc"), ["--module", "nodenext"]],
  ["typed.cts", "node_modules/typescript/bin/tsc", ["--module", "node16", "--typeRoots", "none"]],
  [
    "typed.ts",
    "node_modules/typescript/bin/tsc",
    ["--module", "commonjs", "--target", "es2020", "--typeRoots", "none"],
  ],
])("the types pass tsc --strict without those of Node, and refuse wrong calls: %s", async (file, tsc, flags) => {
  expect(await node(tsc, "--strict", "--noEmit", ...flags, write(file, typed))).toBe("");
});

test("under other names in a registry, npm's aliases keep the imports, the types and the commands", {
  timeout: timeoutMs,
}, async () => {
  const registry = await startRegistry(scope);
  const [client, server] = packed.archives;
  await publishAs(scope, registry, server, "@other/server");
  await publishAs(scope, registry, client, "@other/client");
  const other = newProject(scope);
  await run(other, "npm", "install", ...registry, "quorate@npm:@other/server", "@quorate/client@npm:@other/client");
  const { packages } = JSON.parse(readFileSync(join(other, "package-lock.json"), "utf8"));
  expect(packages).toMatchObject({
    "node_modules/quorate": { name: "@other/server" },
    "node_modules/@quorate/client": { name: "@other/client" },
  });
  for (const prefix of ["@quorate/", "quorate/"]) {
    const file = (name: string, text: string): string => (
      writeFileSync(join(other, name), text.replaceAll("@quorate/", prefix)), name
    );
    for (const [name, head] of Object.entries({ "a.mjs": imports.esm, "a.cjs": imports.cjs })) {
      const text = `${head} ${await story()} story().then(() => console.log("done"));`;
      expect(await run(other, process.execPath, file(name, text))).toBe("done\n");
    }
    const tsc = [ownTool("typescript/bin/tsc"), "--strict", "--noEmit", "--module", "nodenext"];
    await run(other, process.execPath, ...tsc, file("typed.mts", typed));
  }
  for (const name of ["quorate", "quoratectl", "quorateutl"])
    expect(await run(other, join(other, "node_modules/.bin", name), "--version")).toContain("Quorate");
});

const compile = (...files: string[]): Promise<string> =>
  node(
    ownTool("typescript/bin/tsc"),
    "--strict",
    "--skipLibCheck",
    "--module",
    "nodenext",
    "--typeRoots",
    ownTool("@types"),
    "--types",
    "node",
    ...files,
  );

test("the schemas of zod, valibot and arktype give their types and their messages", async () => {
  await compile(
    write(
      "schemas.mts",
      `import { json } from "@quorate/client"; import { testCluster } from "quorate/testing";
    import { type } from "arktype"; import * as v from "valibot"; import { z } from "zod";
    const cluster = await testCluster({ seed: { good: { n: 1 }, bad: { n: "1" } } });
    const etcd = cluster.client();
    const all = [etcd.keyspace("", json(z.object({ n: z.number() }))), etcd.keyspace("", json(v.object({ n: v.number() }))), etcd.keyspace("", json(type({ n: "number" })))];
    for (const keys of all) console.log((await keys.get("good"))?.value.n.toFixed(1), await keys.get("bad").catch(String));
    await cluster.close();`,
    ),
  );
  expect(await node("schemas.mjs")).toMatch(
    /^(1\.0 InvalidValueError: cannot read the value of key "bad": n: .*number.*\n){3}$/,
  );
});

test("the programs in examples/ do what they say", { timeout: 120_000 }, async () => {
  cpSync(join(project, "node_modules/quorate/examples"), project, { recursive: true });
  await compile(...readdirSync(join(repositoryRoot, "examples")));
  const cluster = await clusterOfTest();
  const programs = scopeOfTest();
  const env = { ETCDCTL_ENDPOINTS: cluster.endpoints.join() };
  const start = (name: string) =>
    programs.spawn({ name, command: process.execPath, args: [`${name}.mjs`], cwd: project, env });

  const first = start("one-replica-job");
  await first.waitForOutput(/run 1/);
  const second = start("one-replica-job");
  await Promise.all([first.waitForOutput(/run 2/), second.waitForOutput(/waiting/)]);
  expect([second.output.includes("run"), (await first.stop()).code]).toEqual([false, 0]);
  await second.waitForOutput(/run \d/);
  expect(first.output).not.toContain(/run \d+\n/.exec(second.output)?.[0]);

  const config = start("reloading-config");
  await config.waitForOutput(/^10 requests/);
  const keys = cluster.client().keyspace("config/");
  await keys.put("limits", '{"requestsPerSecond": "fifty"}');
  await config.waitForOutput(/keeping the last valid limits.*"config\/limits"/);
  await keys.put("limits", '{"requestsPerSecond": 50}');
  await config.waitForOutput(/50 requests/);

  const one = start("service-discovery");
  const two = start("service-discovery");
  await one.waitForOutput(/2 instances/);
  await cluster.reset();
  await one.waitForOutput(/2 instances.*0 instances.*2 instances/s);
  await two.kill();
  await one.waitForOutput(/0 instances.*2 instances.*1 instances: \S+\n$/s);
  expect((await Promise.all([second, config, one].map((program) => program.stop()))).map(({ code }) => code)).toEqual([
    0, 0, 0,
  ]);
  // The reset has ended their sessions, which a client without `onError` reports as a warning.
  expect(new Set(takeWarnings().map((warning) => warning.replace(/\(node:\d+\) (\w+).*/, "$1")))).toEqual(
    new Set(["one-replica-job: SessionLostError", "service-discovery: SessionLostError"]),
  );
});

/** Returns the files below a folder with their contents. Leaves out the code cache of Node. */
function filesIn(folder: string) {
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && !entry.parentPath.includes("/.cache"))
    .map(({ parentPath, name }) => join(parentPath, name))
    .sort()
    .map((path) => [path.slice(folder.length), readFileSync(path, "utf8")]);
}

describe("a project with nothing else", () => {
  let bare = "";
  let endpoint = "";
  const bin = (name: string) => join(bare, "node_modules/.bin", name);

  beforeAll(async () => {
    bare = await installPacked(scope, packed);
    [endpoint = ""] = await planDevCluster(join(bare, ".quorate-dev"));
    const dev = scope.spawn({ name: "dev", command: bin("quorate"), args: ["dev"], cwd: bare });
    scope.defer(async () => {
      await dev.stop();
    });
    await dev.waitForOutput(/The cluster is ready/);
  }, timeoutMs);

  test("the packed packages install no other package, and run no script when they are installed", () => {
    const { packages } = JSON.parse(readFileSync(join(bare, "package-lock.json"), "utf8"));
    expect(Object.keys(packages)).toEqual(["", "node_modules/@quorate/client", "node_modules/quorate"]);
    expect(JSON.stringify(packages)).not.toContain("hasInstallScript");
    expect(
      readFileSync(join(bare, "node_modules/quorate/packages/cli/dist/THIRD-PARTY-LICENSES.txt"), "utf8"),
    ).toContain("yaml");
  });

  test.each(["quorate", "@quorate/client"])("the package %s has the changelog", (name) => {
    expect(readFileSync(join(bare, "node_modules", name, "CHANGELOG.md"), "utf8")).toMatch(/^# Changelog/);
  });

  test("the README of the installed client links only to its own headings", () => {
    const readme = readFileSync(join(bare, "node_modules/@quorate/client/README.md"), "utf8");
    expect(readme).toContain("`docs/testing.md` in the package `quorate`");
    expect(readme.match(/\]\((?!#)[^)]*\)/g)).toBeNull();
  });

  test("the three installed commands write to a cluster, save its backup and read the backup", async () => {
    const ctl = (...args: string[]) => run(bare, bin("quoratectl"), `--endpoints=${endpoint}`, ...args);
    expect(await ctl("put", "k", "v")).toBe("OK\n");
    await ctl("snapshot", "save", "backup.db");
    const status = JSON.parse(await run(bare, bin("quorateutl"), "snapshot", "status", "backup.db", "-w", "json"));
    expect(status.revision).toBeGreaterThan(1);
    const { version } = JSON.parse(readFileSync(join(repositoryRoot, "package.json"), "utf8"));
    expect(await run(bare, process.execPath, bin("quorate"), "--version")).toContain(`Quorate Version: ${version}`);
  });

  test("an installation from git has the files of the packed package, and a client with types", {
    timeout: timeoutMs,
  }, async () => {
    const other = newProject(scope);
    await run(other, "npm", "install", `git+${pathToFileURL(packed.clone).href}`);
    expect(filesIn(join(other, "node_modules/quorate"))).toEqual(filesIn(join(bare, "node_modules/quorate")));
    expect(
      await run(other, join(other, "node_modules/.bin/quoratectl"), `--endpoints=${endpoint}`, "put", "a", "b"),
    ).toBe("OK\n");

    const withOnePackage = (name, text) => (
      writeFileSync(join(other, name), text.replaceAll("@quorate/", "quorate/")), name
    );
    for (const [name, head] of [
      ["program.mjs", imports.esm],
      ["program.cjs", imports.cjs],
    ]) {
      const text = `${head} ${await story()} story().then(() => console.log("done"));`;
      // Jest cannot require an ES module either.
      expect(await run(other, process.execPath, "--no-experimental-require-module", withOnePackage(name, text))).toBe(
        "done\n",
      );
    }
    const tsc = [
      join(project, "node_modules/typescript/bin/tsc"),
      "--strict",
      "--noEmit",
      "--target",
      "es2020",
      "--module",
    ];
    await run(
      other,
      process.execPath,
      ...tsc,
      "node16",
      withOnePackage("a.mts", typed),
      withOnePackage("b.cts", typed),
    );
    await run(other, process.execPath, ...tsc, "commonjs", withOnePackage("c.ts", typed));
  });

  test("a global installation from git has working commands", { timeout: timeoutMs }, async () => {
    const prefix = scope.dir("global");
    await run(
      prefix,
      "npm",
      "install",
      "--global",
      "--prefix",
      prefix,

      `git+${pathToFileURL(packed.clone).href}`,
    );
    expect(await run(prefix, join(prefix, "bin/quorate"), "--version")).toContain("Quorate Version");
  });
});
