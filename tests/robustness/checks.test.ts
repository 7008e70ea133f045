/** Runs the checks of the documents on small checkouts, to show that they can fail. */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { repositoryRoot, runProgram, Scope } from "../support/index.ts";

const scope = new Scope();
afterAll(() => scope.close());

type Files = Readonly<Record<string, string>>;

function write(root: string, files: Files): void {
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, name)), { recursive: true });
    writeFileSync(join(root, name), text);
  }
}

async function checkout(files: Files): Promise<string> {
  const root = scope.dir("checkout");
  write(root, { "package.json": '{"scripts":{}}', ...files });
  expect((await runProgram("git", ["init", root])).code).toBe(0);
  return root;
}

/** Returns the complaints of a script, or "" if it succeeds. */
async function complaints(script: string, root: string, ...args: string[]): Promise<string> {
  const path = join(repositoryRoot, "scripts", `${script}.mjs`);
  const { code, stderr } = await runProgram(process.execPath, [path, "--root", root, ...args]);
  expect(code === 0, stderr).toBe(stderr === "");
  return stderr;
}

const head = "| a | b |\n| --- | --- |\n";

test.each([
  ["a row with too many cells", `${head}| 1 | \`2|3\` |\n`, "a.md has 3 cells in line 3, but the header has 2\n"],
  ["a row with too few cells", `${head}| 1 |\n`, "a.md has 1 cells in line 3, but the header has 2\n"],
  ["rows after an empty line", `${head}\n| 1 | 2 |\n| 3 | 4 |\n`, "a.md has rows without a header in line 4\n"],
  ["no empty cell, escaped bar or code block", `${head}| | 1 \\| 2 |\n\n\`\`\`\n| x\n\`\`\`\n`, ""],
])("the check of the documents reports %s", async (_what, text, expected) => {
  expect(await complaints("documents", await checkout({ "a.md": text }))).toBe(expected);
});

const tested = { id: "M01", property: "p", fault: "first fault", result: "its result", shown: true };
const untested = { id: "D01", property: "p", fault: "second fault", untested: "its reason" };
const scenarios = "tests/robustness/scenarios.json";
const catalogue: Files = {
  [scenarios]: JSON.stringify([tested, untested]),
  "docs/robustness.md": "",
  "a.test.ts": 'test.skipIf(noEtcd).each([1])(\n"it works (M01)", () => {});',
};

test("the page on robustness is outdated by a changed scenario, but not by another test file", async () => {
  const root = await checkout(catalogue);
  expect(await complaints("robustness", root)).toBe("");
  const page = readFileSync(join(root, "docs/robustness.md"), "utf8");
  expect(page).toMatch(/M01 \| first fault \| its result.*Not tested.*D01 \| second fault \| its reason/s);
  write(root, { "b.test.ts": 'test("M01 again", () => {});' });
  expect(await complaints("robustness", root, "--check")).toBe("");
  write(root, { [scenarios]: JSON.stringify([{ ...tested, result: "another result" }, untested]) });
  expect(await complaints("robustness", root, "--check")).toContain("docs/robustness.md is outdated");
});

test("the check of the scenarios reports a missing test, an unknown ID, and a tested scenario that is called untested", async () => {
  const source = `// M01
    describe.skip("group", () => { test("M01", () => {}); });
    test("D01 and N99", () => { use("M01"); });`;
  const output = await complaints("robustness", await checkout({ ...catalogue, "a.test.ts": source }), "--check");
  expect(output).toContain("M01 has no test");
  expect(output).toContain("a.test.ts has a test for N99, but there is no such scenario");
  expect(output).toContain("D01 is listed as untested, but a.test.ts tests it");
});
