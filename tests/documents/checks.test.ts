/** Runs the checks of the documents and of the names on small checkouts, to show that they can fail. */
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
async function complaints(root: string, script = "documents.mjs"): Promise<string> {
  const path = join(repositoryRoot, "scripts", script);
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

const a = "packages/a/src/a.ts";
const b = "packages/b/src/b.ts";
const place = "export interface Place {}\n";
const entry = "export interface Entry {}\n";
const entries = { "packages/client/src/typed/entries.ts": entry, "packages/raft/src/types.ts": entry };
const twice = `Place is exported by ${a} and ${b}`;

test.each([
  ["reports a name in two packages", { [a]: place, [b]: "export abstract class Place {}\n" }, twice],
  ["reports a name in a list of exports", { [a]: place, [b]: "export { type Place, other };\n" }, twice],
  ["reports a name that an export gives", { [a]: place, [b]: 'export { Spot as Place } from "./c.ts";\n' }, twice],
  ["reports a third file with an excepted name", { ...entries, [a]: entry }, `Entry is exported by ${a} and `],
  ["fails if it sees no export", { "a.ts": place }, "found no export"],
  ["accepts an entry point", { [a]: place, [b]: 'export type { Place } from "@quorate/a";\n' }, ""],
  ["accepts an import that is passed on", { [a]: place, [b]: 'import { Place } from "a";\nexport { Place };\n' }, ""],
  ["accepts a type and a value in one file", { [a]: `${place}export const Place = {};\n` }, ""],
  ["accepts a helper for tests", { [a]: place, "packages/a/src/testing/b.ts": place }, ""],
  ["accepts the exceptions", entries, ""],
])("the check of the exported names %s", async (_what, files, expected) => {
  const said = await complaints(await checkout(files), "names.mjs");
  expect([said.includes(expected), said === ""], said).toEqual([true, expected === ""]);
});
