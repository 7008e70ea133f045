/** Packs a copy of the repository, installs the packages in an empty folder, and uses them as the documents say. */
import { cpSync, existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { afterAll, beforeAll, expect, test } from "vitest";
import { planDevCluster, repositoryRoot, runProgram, Scope } from "../support/index.ts";

const scope = new Scope();
afterAll(() => scope.close());

const timeoutMs = 240_000;

async function run(cwd: string, command: string, ...args: string[]) {
  const { code, stdout, stderr } = await runProgram(command, args, { cwd, timeoutMs });
  expect(code, `${command} ${args.join(" ")}\n${stdout}${stderr}`).toBe(0);
  return stdout;
}

function newProject() {
  const folder = scope.dir("project");
  writeFileSync(join(folder, "package.json"), "{}");
  return folder;
}

/** Returns the files below a folder with their contents. Leaves out the code cache of Node. */
function filesIn(folder: string) {
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && !entry.parentPath.includes("/.cache"))
    .map(({ parentPath, name }) => join(parentPath, name))
    .sort()
    .map((path) => [path.slice(folder.length), readFileSync(path, "utf8")]);
}

let clone = "";
let project = "";
let endpoint = "";
const bin = (name: string) => join(project, "node_modules/.bin", name);

beforeAll(async () => {
  clone = scope.dir("clone");
  const listed = await run(repositoryRoot, "git", "ls-files", "-z", "--cached", "--others", "--exclude-standard");
  for (const file of listed.split("\0").filter((name) => name !== "" && existsSync(join(repositoryRoot, name)))) {
    cpSync(join(repositoryRoot, file), join(clone, file));
  }
  await run(clone, "git", "init", "-q");
  await run(clone, "git", "add", "-A");
  await run(clone, "git", "-c", "user.name=test", "-c", "user.email=test@example.invalid", "commit", "-qm", "copy");
  // The copy has no node_modules yet.
  const packed = [await run(clone, "npm", "pack", "-w", "@quorate/client"), await run(clone, "npm", "pack")];
  project = newProject();
  await run(
    project,
    "npm",
    "install",
    "--offline",
    "--ignore-scripts",
    ...packed.map((name) => join(clone, name.trim())),
  );

  [endpoint = ""] = await planDevCluster(join(project, ".quorate-dev"));
  const dev = scope.spawn({ name: "dev", command: bin("quorate"), args: ["dev"], cwd: project });
  scope.defer(async () => void (await dev.stop()));
  await dev.waitForOutput(/The cluster is ready/);
}, timeoutMs);

test("the packed packages install no other package, and run no script when they are installed", () => {
  const { packages } = JSON.parse(readFileSync(join(project, "package-lock.json"), "utf8"));
  expect(Object.keys(packages)).toEqual(["", "node_modules/@quorate/client", "node_modules/quorate"]);
  expect(JSON.stringify(packages)).not.toContain("hasInstallScript");
  expect(
    readFileSync(join(project, "node_modules/quorate/packages/cli/dist/THIRD-PARTY-LICENSES.txt"), "utf8"),
  ).toContain("yaml");
});

test("the three installed commands write to a cluster, save its backup and read the backup", async () => {
  const ctl = (...args: string[]) => run(project, bin("quoratectl"), `--endpoints=${endpoint}`, ...args);
  expect(await ctl("put", "k", "v")).toBe("OK\n");
  await ctl("snapshot", "save", "backup.db");
  const status = JSON.parse(await run(project, bin("quorateutl"), "snapshot", "status", "backup.db", "-w", "json"));
  expect(status.revision).toBeGreaterThan(1);
  const { version } = JSON.parse(readFileSync(join(repositoryRoot, "package.json"), "utf8"));
  expect(await run(project, process.execPath, bin("quorate"), "--version")).toContain(`Quorate Version: ${version}`);
});

const documents = [
  "README.md",
  ...readdirSync(join(repositoryRoot, "docs"), { recursive: true }).map((name) => `docs/${String(name)}`),
];
const examples = documents
  .filter((name) => name.endsWith(".md"))
  .flatMap((document) =>
    [...readFileSync(join(repositoryRoot, document), "utf8").matchAll(/^```js\n(.*?)^```/gms)].map(
      ([, text = ""], at) => ({ document, number: at + 1, text }),
    ),
  );

test.each(examples)("example $number of $document prints what its comments say", async ({ text }) => {
  writeFileSync(join(project, "example.mjs"), text.replaceAll("127.0.0.1:2379", endpoint));
  const promised = [...text.matchAll(/console\.log\(.*\); \/\/ (.*)/g)].map(([, line]) => line);
  expect(promised).not.toEqual([]);
  expect((await run(project, process.execPath, "example.mjs")).split("\n")).toEqual(expect.arrayContaining(promised));
});

test("the installed client can be required from CommonJS", async () => {
  expect(await run(project, process.execPath, "-p", 'typeof require("@quorate/client").decodeKeyValue')).toBe(
    "function\n",
  );
});

test("the types of the installed client are complete without those of Node, and refuse wrong calls", async () => {
  const program = `import { Client, decodeKeyValue, type KeyValue, utf8Encode } from "@quorate/client";
    export { fakeConnect } from "@quorate/client/testing";
    const client = new Client({ endpoints: [] });
    export const found: KeyValue[] = (await client.range({ key: utf8Encode("k") })).kvs.map(decodeKeyValue);
    // @ts-expect-error a key is no number
    await client.put({ key: 1 });`;
  writeFileSync(join(project, "typed.mts"), program);
  const tsc = join(repositoryRoot, "node_modules/typescript/bin/tsc");
  expect(await run(project, process.execPath, tsc, "--strict", "--noEmit", "--module", "nodenext", "typed.mts")).toBe(
    "",
  );
});

test("an installation from git has the same files as the packed package", { timeout: timeoutMs }, async () => {
  const other = newProject();
  await run(other, "npm", "install", "--prefer-offline", `git+${pathToFileURL(clone).href}`);
  expect(filesIn(join(other, "node_modules/quorate"))).toEqual(filesIn(join(project, "node_modules/quorate")));
  expect(
    await run(other, join(other, "node_modules/.bin/quoratectl"), `--endpoints=${endpoint}`, "put", "a", "b"),
  ).toBe("OK\n");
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
    "--prefer-offline",
    `git+${pathToFileURL(clone).href}`,
  );
  expect(await run(prefix, join(prefix, "bin/quorate"), "--version")).toContain("Quorate Version");
});
