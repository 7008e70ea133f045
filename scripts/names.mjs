// Checks that only one source file of the packages declares each exported name. So a search for a name finds one thing.
// Tests, their helpers and the code that is generated from etcd's protobuf files do not count.
//
//   node scripts/names.mjs [--root CHECKOUT]
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { filesOf } from "./lib/files.mjs";
import { readArgs, root } from "./lib/run.mjs";

/** Raft's own words, which the published client uses for something else. Neither can change. */
const exceptions = new Map([
  ["Entry", ["packages/client/src/typed/entries.ts", "packages/raft/src/types.ts"]],
  ["Term", ["packages/base/src/ids.ts", "packages/client/src/typed/term.ts"]],
]);

const isSource = (path) =>
  /^packages\/[^/]+\/(src|page)\/.*\.tsx?$/.test(path) && !/\.test\.tsx?$|\/(testing|conformance|gen)\//.test(path);

/** The formatter starts each declaration at the top level in the first column. */
const declaration = /^export (?:(?:declare|abstract|async) )*(?:function\*?|class|interface|type|const|let) ([\w$]+)/gm;
const imports = /^import [^;]*? from/gm;
const list = /^export (?:type )?\{([^}]*)\}( from)?/gm;

/** @param {string} text @returns {string[]} its exported names, without those that it only passes on from another file */
function namesIn(text) {
  const listed = [...text.matchAll(list)].flatMap(([, items, from]) => [
    ...items.matchAll(from === undefined ? /([\w$]+)\s*(?:,|$)/g : / as ([\w$]+)/g),
  ]);
  const imported = (text.match(imports) ?? []).join().split(/[^\w$]+/);
  const own = listed.filter(([, name]) => !imported.includes(name));
  return [...text.matchAll(declaration), ...own].map(([, name]) => name);
}

const { options } = readArgs(process.argv.slice(2), ["root"]);
const checkout = typeof options["root"] === "string" ? options["root"] : root;

/** @type {Map<string, Set<string>>} */
const filesByName = new Map();
for (const path of (await filesOf(checkout)).filter(isSource).sort()) {
  for (const name of namesIn(readFileSync(join(checkout, path), "utf8")))
    filesByName.set(name, (filesByName.get(name) ?? new Set()).add(path));
}

const problems = [...filesByName]
  .filter(([name, files]) => files.size > 1 && [...files].join() !== exceptions.get(name)?.join())
  .map(([name, files]) => `${name} is exported by ${[...files].join(" and ")}`);
if (problems.length > 0) problems.push("Merge them if they mean the same. Otherwise give one a more specific name.");
if (filesByName.size === 0) problems.push("the check of the names found no export");
for (const problem of problems) console.error(problem);
process.exitCode = problems.length === 0 ? 0 : 1;
