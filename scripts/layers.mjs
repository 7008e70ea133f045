// Checks the layers with the rules in .dependency-cruiser.cjs, and checks that the rules still work:
// - dependency-cruiser must have read every source file, and found about as many imports as a text search.
// - In a small example with one violation per rule, it must report each violation.
// - Packages must declare their dependencies in package.json.
// Without these checks, a tool that cannot read the sources would report success.
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { root, run, tools } from "./lib/run.mjs";

const config = join(root, ".dependency-cruiser.cjs");
const problems = [];
const testCode = /\.test\.ts$|\/(testing|conformance)\//;

/** @param {string} cwd @param {readonly string[]} folders */
async function cruise(cwd, folders) {
  const args = [tools.depcruise, "--config", config, "--output-type", "json", ...folders];
  const { stdout, output } = await run(process.execPath, args, { cwd, capture: true, timeoutMs: 180_000 });
  try {
    return JSON.parse(stdout);
  } catch {
    process.stderr.write(`${output}\n`);
    throw new Error("dependency-cruiser printed no JSON");
  }
}

/** @param {string} folder @returns {string[]} the TypeScript sources below it, as paths from the root */
function sourcesBelow(folder) {
  return readdirSync(join(root, folder), { recursive: true, encoding: "utf8" })
    .map((path) => `${folder}/${path}`)
    .filter((path) => path.endsWith(".ts") && !/(^|\/)(node_modules|dist|fixtures|testdata|peers)\//.test(path));
}

/** @param {string} path @returns {number} imports and re-exports of our own modules, by a plain text search */
function countImports(path) {
  return readFileSync(join(root, path), "utf8").match(/^(import|export|\}) [^;]*?from "(\.|@quorate\/)/gm)?.length ?? 0;
}

function checkCoverage(modules, sources) {
  const seen = new Map(modules.map((module) => [module.source, module]));
  for (const path of sources.filter((source) => !seen.has(source)))
    problems.push(`the layer check did not read ${path}`);
  const expected = sources.reduce((sum, path) => sum + countImports(path), 0);
  const found = sources.reduce((sum, path) => sum + (seen.get(path)?.dependencies ?? []).filter(isOwn).length, 0);
  if (sources.length < 10 || found < 0.8 * expected || expected < sources.length / 2) {
    problems.push(
      `the layer check found ${found} imports in ${sources.length} sources; a text search finds ${expected}`,
    );
  }
  return found;
}

function isOwn(dependency) {
  return /^(packages|tests|scripts)\//.test(dependency.resolved);
}

/** Only production code must declare its dependencies. Tests use the links of the root package. */
function checkDeclared(modules) {
  const used = new Map();
  for (const { source, dependencies } of modules) {
    const from = /^packages\/([^/]+)\/src\//.exec(source)?.[1];
    if (from === undefined || testCode.test(source)) continue;
    for (const { resolved } of dependencies) {
      const to = /^packages\/([^/]+)\//.exec(resolved)?.[1] ?? from;
      if (to !== from) used.set(from, (used.get(from) ?? new Set()).add(to));
    }
  }
  for (const [from, names] of used) {
    const manifest = JSON.parse(readFileSync(join(root, `packages/${from}/package.json`), "utf8"));
    // The packed client contains the packages that it imports.
    const dependencies = (manifest.private ? manifest.dependencies : manifest.devDependencies) ?? {};
    for (const to of names) {
      if (dependencies[`@quorate/${to}`] !== undefined) continue;
      problems.push(`packages/${from}/package.json has no dependency on @quorate/${to}, but its sources import it`);
    }
  }
}

/** Rules that imports do not show. `within` has the only files that may match, and one of them must. */
const confined = [
  {
    text: /\b\w*[dD]isk\.(remove\w*|rename)\b|\b(rm|rmdir|rename|unlink)(Sync)?\(|\bremove(Tree|Large)\b/,
    among: /^packages\/(datadir|member|machine|config|server|daemon|hosted|cli\/src\/(lifecycle|utl))\//,
    within: /\/datadir\/src\/files\/removing\.ts$/,
    comment: "only datadir/src/files/removing.ts removes and renames the files of a member",
  },
  {
    text: /\bpeerRpc\.(identity|members|versions|runsAs)\(/,
    among: /^packages\/(?!sim\/)/,
    within: /\/member\/src\/peer-rpc\/client\.ts$/,
    comment: "call other machines through PeerRpcClient, whose timeouts grow",
  },
];

function checkConfined(paths) {
  for (const { text, among, within, comment } of confined) {
    const found = paths.filter(
      (path) => among.test(path) && !testCode.test(path) && text.test(readFileSync(join(root, path), "utf8")),
    );
    for (const path of found.filter((one) => !within.test(one))) problems.push(`${path}: ${comment}`);
    if (!found.some((path) => within.test(path))) problems.push(`the search for this rule finds nothing: ${comment}`);
  }
}

/** One violation per rule: file, content, and the rule that must report it. */
const violations = [
  ["packages/raft/src/up.ts", 'export { top } from "@quorate/member";', "raft-imports-down"],
  [
    "packages/raft/src/up-type.ts",
    'import type { Top } from "@quorate/member";\nexport type T = Top;',
    "raft-imports-down",
  ],
  ["packages/raft/src/aside.ts", 'export { side } from "@quorate/mvcc";', "raft-imports-down"],
  ["packages/member/src/up.ts", 'export { out } from "@quorate/server";', "member-imports-down"],
  ["packages/member/src/back-door.ts", 'export { inner } from "../../raft/src/inner.ts";', "import-index"],
  ["packages/member/src/proof.ts", 'export { fake } from "@quorate/raft/testing";', "no-test-code"],
  ["packages/raft/src/node.ts", 'export { readFileSync } from "node:fs";', "core-without-node"],
  ["packages/server/src/foreign.ts", 'export { default } from "typescript";', "no-library"],
  ["packages/raft/src/lost.ts", 'export { gone } from "./gone.ts";', "resolvable"],
  ["packages/raft/src/circle-a.ts", 'import { b } from "./circle-b.ts";\nexport const a = () => b;', "no-circle"],
  [
    "packages/mvcc/src/type-circle-a.ts",
    'import type { B } from "./type-circle-b.ts";\nexport type A = B | 1;',
    "no-circle",
  ],
  ["packages/member/src/peer-rpc/up.ts", 'export { loop } from "../loop/loop.ts";', "room-peer-rpc-imports-down"],
  ["packages/member/src/identity/identity.ts", 'export { loop } from "../loop/loop.ts";', "room-identity-imports-down"],
  ["packages/server/src/network/up.ts", 'export { out } from "../index.ts";', "room-network-imports-down"],
  ["packages/server/src/loose.ts", 'export { low } from "@quorate/base";', "known-room"],
  [
    "packages/member/src/identity/fencing/up.ts",
    'export { decide } from "../split-brain/decide.ts";',
    "room-fencing-imports-down",
  ],
  [
    "packages/member/src/elections/back-door.ts",
    'export { rule } from "../identity/split-brain/some-rules.ts";',
    "one-door",
  ],
  ["packages/member/src/cellar/x.ts", 'export { low } from "@quorate/base";', "known-room"],
  ["packages/attic/src/x.ts", 'export { y } from "./y.ts";', "known-package"],
  [
    "tests/e2e/back-door.test.ts",
    'import { inner } from "../../packages/raft/src/inner.ts";\ninner;',
    "tests-import-index",
  ],
];

/** Files that the violations import. They must not be reported. */
const allowedFiles = {
  "packages/raft/src/circle-b.ts": 'import { a } from "./circle-a.ts";\nexport const b = () => a;',
  "packages/mvcc/src/type-circle-b.ts": 'import type { A } from "./type-circle-a.ts";\nexport type B = A | 2;',
  "package.json": '{ "name": "example", "type": "module" }',
  "packages/raft/src/index.ts": 'export { inner } from "./inner.ts";\nexport { low } from "@quorate/base";',
  "packages/raft/src/inner.ts": "export const inner = 1;",
  "packages/raft/src/testing/index.ts": "export const fake = 1;",
  "packages/raft/src/inner.test.ts": 'import { fake } from "./testing/index.ts";\nfake;',
  "packages/member/src/loop/loop.ts": "export const loop = 1;",
  "packages/member/src/identity/split-brain/decide.ts": 'export { rule as decide } from "./some-rules.ts";',
  "packages/member/src/identity/split-brain/some-rules.ts": "export const rule = 1;",
  "packages/attic/src/y.ts": "export const y = 1;",
  "packages/base/src/index.ts": "export const low = 1;",
  "packages/mvcc/src/index.ts": "export const side = 1;",
  "packages/member/src/index.ts": "export type Top = 1;\nexport const top: Top = 1;",
  "packages/server/src/index.ts": "export const out = 1;",
};

async function checkRules() {
  const dir = mkdtempSync(join(realpathSync(tmpdir()), "quorate-layers-"));
  try {
    const write = (path, text) => {
      mkdirSync(dirname(join(dir, path)), { recursive: true });
      writeFileSync(join(dir, path), text);
    };
    for (const [path, text] of [...Object.entries(allowedFiles), ...violations]) write(path, text);
    mkdirSync(join(dir, "node_modules/@quorate"), { recursive: true });
    for (const name of ["raft", "base", "mvcc", "member", "server"]) {
      const exports = { ".": "./src/index.ts", "./testing": "./src/testing/index.ts" };
      write(`packages/${name}/package.json`, JSON.stringify({ name: `@quorate/${name}`, type: "module", exports }));
      symlinkSync(`../../packages/${name}`, join(dir, "node_modules/@quorate", name));
    }
    symlinkSync(join(root, "node_modules/typescript"), join(dir, "node_modules/typescript"));
    const { summary } = await cruise(dir, ["packages", "tests"]);
    const seen = summary.violations.map((violation) => `${violation.from} ${violation.rule.name}`);
    for (const [path, , rule] of violations) {
      if (!seen.includes(`${path} ${rule}`))
        problems.push(`the layer check does not report the example for the rule ${rule} (${path})`);
    }
    for (const { from, to, rule } of summary.violations) {
      if (violations.some(([path]) => path === from)) continue;
      problems.push(`the layer check reports an allowed import: ${from} → ${to} (${rule.name})`);
    }
  } finally {
    rmSync(dir, { recursive: true, force: true });
  }
}

const sources = ["packages", "tests"].flatMap(sourcesBelow);
const [{ modules, summary }] = await Promise.all([cruise(root, ["packages", "tests"]), checkRules()]);
for (const { from, to, rule } of summary.violations) {
  const comment = summary.ruleSetUsed.forbidden.find((forbidden) => forbidden.name === rule.name)?.comment ?? "";
  problems.push(`${from} → ${to}: ${rule.name}: ${comment}`);
}
const imports = checkCoverage(modules, sources);
checkDeclared(modules);
checkConfined(sources);
for (const problem of problems) console.error(problem);
if (problems.length === 0) {
  console.log(`${sources.length} sources, ${imports} imports, ${violations.length} example violations found`);
}
process.exitCode = problems.length > 0 ? 1 : 0;
