// npm run robustness: writes docs/robustness.md from tests/robustness/scenarios.json and the titles of the tests. A test
// belongs to a scenario if its title has the ID, such as "M24 a wiped voter …" or "… (D09)".
//
//   npm run robustness -- --check    only tells whether the page is up to date
//   npm run robustness -- M24 D      prints these scenarios or groups with their tests
//   npm run robustness -- --root DIR works on another checkout
//
// A scenario has either a `result` and a test, or the reason why it is `untested`. The page has those that are `shown`.
// The titles are read from the source, because vitest does not list tests that skip themselves without real etcd.
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import ts from "typescript";
import { filesOf } from "./lib/files.mjs";
import { fail, parseArgs, root as ownRoot } from "./lib/run.mjs";

const { options, rest: asked } = parseArgs(process.argv.slice(2), ["root"], ["check"]);
const root = typeof options["root"] === "string" ? options["root"] : ownRoot;
const read = (file) => readFileSync(join(root, file), "utf8");
const page = "docs/robustness.md";

/** These tests take their titles from a property of objects in other files. */
const generatedTitles = [
  { test: "packages/sim/src/scenarios/scenarios.test.ts", files: /^packages\/sim\/src\/scenarios\//, property: "id" },
  { test: "packages/crash/src/crash.test.ts", files: /^packages\/crash\/src\/[\w-]*runs\.ts$/, property: "scenarios" },
];

const groups = [
  ["M", "consensus and membership"],
  ["D", "disk"],
  ["N", "network"],
  ["T", "time"],
  ["P", "process"],
];

const idsIn = (text) => text.match(/\b[MDNTP]\d\d\b/g) ?? [];

/** Returns the names in a chain of calls: `test.skipIf(a).each(b)` has "test", "skipIf" and "each". */
function namesOf(node) {
  if (ts.isIdentifier(node)) return [node.text];
  if (ts.isPropertyAccessExpression(node)) return [...namesOf(node.expression), node.name.text];
  return ts.isCallExpression(node) ? namesOf(node.expression) : [];
}

const isText = (node) => node !== undefined && (ts.isStringLiteralLike(node) || ts.isTemplateExpression(node));

/** Returns the titles of the tests and groups in a file, and the texts of `property`. Skipped tests do not count. */
function titlesIn(file, property) {
  const text = read(file);
  if (idsIn(text).length === 0) return [];
  const source = ts.createSourceFile(file, text, ts.ScriptTarget.Latest);
  const titles = [];
  const visit = (node) => {
    const [first, ...modifiers] = ts.isCallExpression(node) ? namesOf(node) : [];
    if (first === "test" || first === "describe") {
      if (modifiers.includes("skip") || modifiers.includes("todo")) return;
      if (isText(node.arguments[0])) titles.push(node.arguments[0].getText(source));
    } else if (ts.isPropertyAssignment(node) && node.name.getText(source) === property && isText(node.initializer)) {
      titles.push(node.initializer.getText(source));
    }
    ts.forEachChild(node, visit);
  };
  visit(source);
  return titles;
}

/** @returns {Map<string, Set<string>>} the files with tests, by the ID of their scenario. */
function testsById(files) {
  const tests = new Map();
  for (const file of files.filter((name) => name.endsWith(".ts"))) {
    const generated = generatedTitles.find((one) => one.files.test(file) && files.includes(one.test));
    if (generated === undefined && !file.endsWith(".test.ts")) continue;
    for (const id of titlesIn(file, generated?.property).flatMap(idsIn)) {
      tests.set(id, (tests.get(id) ?? new Set()).add(file));
    }
  }
  return tests;
}

function* problemsOf(scenarios, tests) {
  for (const [id, [file]] of tests) {
    if (!scenarios.some((one) => one.id === id)) yield `${file} has a test for ${id}, but there is no such scenario`;
  }
  for (const { id, result, untested } of scenarios) {
    const [file] = tests.get(id) ?? [];
    if (file === undefined && untested === undefined) yield `${id} has no test; add one, or say why in "untested"`;
    if (file !== undefined && untested !== undefined) yield `${id} is listed as untested, but ${file} tests it`;
    if (file !== undefined && result === undefined) yield `${id} has a test, but no "result"`;
  }
}

const row = (cells) => `| ${cells.map((cell) => cell.replaceAll("|", "\\|").replaceAll("<", "\\<")).join(" | ")} |`;
const table = (head, rows) => [head, head.map(() => "---"), ...rows].map(row).join("\n");

function pageOf(scenarios) {
  const untested = scenarios.filter((one) => one.untested !== undefined);
  const shown = scenarios.filter((one) => one.shown === true && one.untested === undefined);
  const topics = groups.map(([letter, topic]) => `${topic} (${letter})`).join(", ");
  const parts = [
    "# Robustness",
    `[The list of scenarios](../tests/robustness/scenarios.json) has ${scenarios.length} faults with their expected ` +
      `results. ${scenarios.length - untested.length} of them have tests. The groups are: ${topics}.`,
    "`npm run robustness -- M24 D` prints scenarios or groups with their tests. Without arguments, it writes this page. " +
      "A test belongs to a scenario if its title has the ID.",
    "## The most important faults",
    table(
      ["ID", "fault", "result"],
      shown.map(({ id, fault, result }) => [id, fault, result]),
    ),
    "## Not tested",
    table(
      ["ID", "fault", "state"],
      untested.map(({ id, fault, untested: reason }) => [id, fault, reason]),
    ),
  ];
  return `${parts.join("\n\n")}\n`;
}

function print(scenarios, tests, prefix) {
  const chosen = scenarios.filter(({ id }) => id.startsWith(prefix.toUpperCase()));
  if (chosen.length === 0) fail(`there is no scenario or group ${prefix}`);
  for (const { id, property, fault, result, untested } of chosen) {
    const details = untested === undefined ? [`Result: ${result}`, ...tests.get(id)] : [`Not tested: ${untested}`];
    console.log([`${id} (${property}): ${fault}`, ...details].join("\n    "));
  }
}

const scenarios = JSON.parse(read("tests/robustness/scenarios.json"));
const tests = testsById(await filesOf(root));
const problems = [...problemsOf(scenarios, tests)];
if (problems.length > 0) fail(`tests/robustness/scenarios.json does not match the tests:\n${problems.join("\n")}`);

if (asked.length > 0) {
  for (const prefix of asked) print(scenarios, tests, prefix);
} else if (options["check"] === true) {
  const current = existsSync(join(root, page)) ? read(page).replaceAll("\r\n", "\n") : "";
  if (current !== pageOf(scenarios)) fail(`${page} is outdated; run \`npm run robustness\``);
  console.log(`${page} is up to date`);
} else {
  writeFileSync(join(root, page), pageOf(scenarios));
  console.log(`wrote ${page}`);
}
