/** Packs a copy of the repository, installs the packages in an empty folder, and uses them as the documents say. */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { afterAll, beforeAll, expect, test } from "vitest";
import { installPacked, newProject, run, timeoutMs } from "./install.ts";
import { planDevCluster, repositoryRoot, Scope } from "../support/index.ts";

const scope = new Scope();
afterAll(() => scope.close());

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
  ({ clone, project } = await installPacked(scope));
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

test("the README of the installed client links only to its own headings", () => {
  const readme = readFileSync(join(project, "node_modules/@quorate/client/README.md"), "utf8");
  expect(readme).toContain("`docs/testing.md` in the package `quorate`");
  expect(readme.match(/\]\((?!#)[^)]*\)/g)).toBeNull();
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

test("an installation from git has the same files as the packed package", { timeout: timeoutMs }, async () => {
  const other = newProject(scope);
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
