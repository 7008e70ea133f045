// Adds counters to the branches of the production code, so that the fuzzer sees which inputs reach new code.
//
//   if (a) return b ?? c;   becomes   if (a) {branchHits[7]++;return b ?? (branchHits[8]++,c);}
//
// All changes stay within their line, so source maps and stack traces remain correct.
import { readFileSync } from "node:fs";
import { join, relative } from "node:path";
import { root } from "./run.mjs";

/**
 * A plugin for one bundle. The bundle needs a global `branchHits`, an array with a number for each of `places`.
 *
 * @returns {Promise<{ plugin: import("esbuild").Plugin, places: string[] }>} `places` gets `file:line` of each branch.
 */
export async function branchCounter() {
  const { default: ts } = await import("typescript");
  const places = [];
  const setup = (build) =>
    build.onLoad({ filter: /\.ts$/ }, ({ path }) => {
      if (!path.startsWith(join(root, "packages")) || path.includes("/testing/")) return undefined;
      const text = readFileSync(path, "utf8");
      const file = ts.createSourceFile(path, text, ts.ScriptTarget.Latest);
      const name = relative(root, path);
      const newId = (at) => places.push(`${name}:${file.getLineAndCharacterOfPosition(at).line + 1}`) - 1;
      return { contents: withCounters(ts, file, newId), loader: "ts" };
    });
  return { plugin: { name: "count-branches", setup }, places };
}

/** @param {typeof import("typescript")} ts @param {import("typescript").SourceFile} file @param {(at: number) => number} newId */
function withCounters(ts, file, newId) {
  /** @type {{ at: number, text: string }[]} */
  const insertions = [];
  const insert = (at, text) => insertions.push({ at, text });
  const count = (node) => `branchHits[${newId(node.getStart(file))}]++`;
  const around = (node, before, after) => {
    insert(node.getStart(file), before);
    visit(node);
    insert(node.end, after);
  };
  const expression = (node) => around(node, `(${count(node)},`, ")");
  const statement = (node) => {
    if (node === undefined) return;
    if (ts.isBlock(node)) visit(node);
    else around(node, `{${count(node)};`, "}");
  };

  function visit(node) {
    if (ts.isTypeNode(node)) return;
    if (ts.isIfStatement(node)) {
      visit(node.expression);
      statement(node.thenStatement);
      statement(node.elseStatement);
    } else if (ts.isConditionalExpression(node)) {
      visit(node.condition);
      expression(node.whenTrue);
      expression(node.whenFalse);
    } else if (ts.isLogicalOrCoalescingBinaryExpression(node)) {
      visit(node.left);
      expression(node.right);
    } else if (ts.isArrowFunction(node) && !ts.isBlock(node.body)) {
      expression(node.body);
    } else {
      if (ts.isBlock(node)) insert(node.getStart(file) + 1, `${count(node)};`);
      if (ts.isCaseOrDefaultClause(node)) insert(node.statements.pos, `${count(node)};`);
      ts.forEachChild(node, visit);
    }
  }
  visit(file);

  let at = 0;
  let result = "";
  // The order of the insertions at the same place stays the same.
  for (const { at: end, text } of insertions.sort((a, b) => a.at - b.at)) {
    result += file.text.slice(at, end) + text;
    at = end;
  }
  return result + file.text.slice(at);
}
