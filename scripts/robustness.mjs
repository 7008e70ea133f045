// npm run robustness: writes docs/robustness.md from the titles of the tests. A title with the ID of a scenario belongs
// to it, such as "M24 a wiped voter …" or "… (D09)". With --check, only tells whether the page is up to date.
//
// tests/robustness/scenarios.json defines the scenarios. tests/robustness/findings.json describes the bugs that were
// found.
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { basename, join, relative } from "node:path";
import { fail, localBin, root, run } from "./lib/run.mjs";

const page = join(root, "docs/robustness.md");
const read = (name) => JSON.parse(readFileSync(join(root, "tests/robustness", name), "utf8"));

/**
 * @returns {Promise<readonly { name: string, file: string }[]>} all tests. Names begin with the titles of their groups.
 */
async function allTests() {
  // Loading all files in the same context takes a tenth of the time.
  const { code, stdout, output } = await run(join(localBin, "vitest"), ["list", "--json", "--no-isolate"], {
    capture: true,
    env: { ...process.env, QUORATE_LONG_TESTS: "true" },
  });
  const start = stdout.indexOf("[");
  if (code !== 0 || start < 0) fail(`vitest cannot list the tests\n${output}`);
  const tests = JSON.parse(stdout.slice(start)).map(({ name, file }) => ({ name, file: relative(root, file) }));
  // vitest lists the files in the order of the last run.
  return tests.sort((a, b) => (a.file < b.file ? -1 : a.file > b.file ? 1 : 0));
}

/** Returns the IDs in the title of a test or of its groups. */
const idsIn = (name) => new Set(name.match(/\b[MDNTP]\d\d\b/g) ?? []);

const escaped = (text) => text.replaceAll("|", "\\|").replaceAll("<", "\\<");

/** Returns one table row for each scenario, with links to the files that test it. */
function rowsOf(scenarios, tests) {
  return scenarios.map(({ id, property, fault, result, later }) => {
    const files = [...new Set(tests.filter(({ name }) => idsIn(name).has(id)).map(({ file }) => file))];
    const links = files.map((file) => `[${basename(file, ".test.ts")}](../${file})`).join(", ");
    const missing = later === undefined ? "**no test yet**" : `not tested yet (${later})`;
    const cells = [id, property, fault, result ?? "–"].map(escaped);
    return `| ${cells.join(" | ")} | ${links === "" ? missing : links} |`;
  });
}

const groups = [
  ["M", "Consensus and membership"],
  ["D", "Disk"],
  ["N", "Network"],
  ["T", "Time"],
  ["P", "Process"],
];

function written(scenarios, tests, findings) {
  const known = new Set(scenarios.map(({ id }) => id));
  for (const { name, file } of tests) {
    for (const id of idsIn(name))
      if (!known.has(id)) fail(`${file}: "${name}" has the ID ${id}, but there is no such scenario`);
  }
  const titles = new Set(tests.map(({ name }) => name.split(" > ").at(-1)));
  const lines = ["# Robustness", ""];
  lines.push("What can go wrong, and what happens then. The linked tests run in CI.", "");
  lines.push("`npm run robustness` writes this page. A test belongs to a scenario if its title has the ID.", "");
  for (const [letter, title] of groups) {
    lines.push(`## ${title}`, "", "| | property | fault | result | tests |", "| --- | --- | --- | --- | --- |");
    lines.push(
      ...rowsOf(
        scenarios.filter(({ id }) => id.startsWith(letter)),
        tests,
      ),
      "",
    );
  }
  lines.push("## Bugs that were found", "", "| found by | problem | solution | test |", "| --- | --- | --- | --- |");
  for (const { by, wrong, mended, test } of findings) {
    if (!titles.has(test)) fail(`findings.json names a test that does not exist: ${test}`);
    lines.push(`| ${by} | ${escaped(wrong)} | ${escaped(mended)} | ${escaped(test)} |`);
  }
  return `${lines.join("\n")}\n`;
}

const checks = process.argv.includes("--check");

/** Ends the program, because vitest does not list tests that skip themselves. */
function giveUp(reason) {
  if (!checks || process.env["CI"] === "true") fail(reason);
  console.log(`not checked: ${reason}`);
  process.exit(0);
}

const absent = ["etcd-3.5", "etcd-3.6", "etcd-3.7"].filter((name) => !existsSync(join(root, ".peers/bin", name)));
if (absent.length > 0) {
  giveUp(`${absent.join(", ")} missing, so vitest cannot list the tests that need them; run "npm run peers"`);
}
const golden = "../shared/golden";
if (!existsSync(join(root, golden)))
  giveUp(`${golden} is missing, so vitest cannot list the tests that need this data`);

const text = written(read("scenarios.json"), await allTests(), read("findings.json"));
if (checks) {
  const current = existsSync(page) ? readFileSync(page, "utf8") : "";
  if (current !== text) fail("docs/robustness.md is outdated; run `npm run robustness`");
  console.log("docs/robustness.md is up to date");
} else {
  writeFileSync(page, text);
  console.log(
    `wrote ${relative(root, page)}: ${text.match(/\*\*no test yet\*\*/g)?.length ?? 0} scenarios have no test yet`,
  );
}
