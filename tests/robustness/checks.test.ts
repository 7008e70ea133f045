/** Runs the check of the documents on small checkouts, to show that it can fail. */
import { mkdirSync, writeFileSync } from "node:fs";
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

/** Returns the complaints of the check, or "" if it succeeds. */
async function complaints(root: string): Promise<string> {
  const path = join(repositoryRoot, "scripts/documents.mjs");
  const { code, stderr } = await runProgram(process.execPath, [path, "--root", root]);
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
  expect(await complaints(await checkout({ "a.md": text }))).toBe(expected);
});
