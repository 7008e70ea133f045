/** Users of the packed client have no other package of this repository. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import ts from "typescript";
import { expect, test } from "vitest";
import { repositoryRoot } from "../support/index.ts";

/** `WatchStream` has public methods that only its own watchers call. */
const internal = new Set(["ClientWatcher", "WatchOwner"]);

const isPrivate = (node: ts.Node): boolean =>
  ts.isClassElement(node) &&
  ((node.name !== undefined && ts.isPrivateIdentifier(node.name)) ||
    (ts.getCombinedModifierFlags(node) & ts.ModifierFlags.Private) !== 0);

/** Reads the sources of libraries. `exportsOf` returns the values and types that one of them exports. */
function compile(files: readonly string[], more: ts.CompilerOptions = {}) {
  const pathOf = (file: string): string => join(repositoryRoot, "packages", file);
  const options = { module: ts.ModuleKind.NodeNext, allowImportingTsExtensions: true, noLib: true, types: [], ...more };
  const program = ts.createProgram(files.map(pathOf), options);
  const checker = program.getTypeChecker();
  const exportsOf = (file: string): ts.Symbol[] =>
    checker.getExportsOfModule(
      checker.getSymbolAtLocation(program.getSourceFile(pathOf(file)) as ts.SourceFile) as ts.Symbol,
    );
  return { checker, exportsOf };
}

const ofClient = {
  "@quorate/client": "client/src/index.ts",
  "@quorate/client/protocol": "client/src/protocol.ts",
};
const ofServer = {
  "quorate/testing": "hosted/src/test-cluster/index.ts",
  "quorate/embed": "hosted/src/embed/index.ts",
};
const client = compile(Object.values(ofClient));
// These two files list their exports by name. Their imports would lead through the whole server.
const server = compile(Object.values(ofServer), { noResolve: true });

/** Each paragraph has the name of a library, and then its exports that the manual of the previous release shows. */
const paragraphs = readFileSync(join(import.meta.dirname, "exports.txt"), "utf8")
  .split("\n\n")
  .map((paragraph) => paragraph.trim().split(/\s+/));

test.each([
  ...Object.entries(ofClient).map(([library, file]) => [library, client.exportsOf(file)] as const),
  ...Object.entries(ofServer).map(([library, file]) => [library, server.exportsOf(file)] as const),
])("%s exports every value and type that the manual of the previous release shows", (library, symbols) => {
  const earlier = paragraphs.flatMap(([name, ...exported]) => (name === library ? exported : []));
  const present = new Set(symbols.map(({ name }) => name));
  expect(earlier).not.toEqual([]);
  expect(earlier.filter((name) => !present.has(name))).toEqual([]);
});

test("the client exports every type of this repository that its public signatures name", () => {
  const { checker, exportsOf } = client;
  const resolve = (symbol: ts.Symbol): ts.Symbol =>
    (symbol.flags & ts.SymbolFlags.Alias) === 0 ? symbol : checker.getAliasedSymbol(symbol);
  const exported = new Set(exportsOf(ofClient["@quorate/client"]).map(resolve));
  const named = new Set<ts.Symbol>();
  const visit = (node: ts.Node): void => {
    if (ts.isBlock(node) || isPrivate(node) || ts.isSourceFile(node)) return;
    const symbol = ts.isTypeReferenceNode(node) ? checker.getSymbolAtLocation(node.typeName) : undefined;
    if (symbol !== undefined) named.add(resolve(symbol));
    ts.forEachChild(node, visit);
  };
  for (const symbol of exported) symbol.declarations?.forEach(visit);

  const isOwn = (symbol: ts.Symbol): boolean =>
    (symbol.flags & ts.SymbolFlags.TypeParameter) === 0 && (symbol.declarations ?? []).length > 0;
  const own = [...named].filter(isOwn);
  expect(own.map(({ name }) => name)).toEqual(expect.arrayContaining(["RangeResponse", "LeaseId", "Transport"]));
  expect(own.filter((symbol) => !exported.has(symbol) && !internal.has(symbol.name)).map(({ name }) => name)).toEqual(
    [],
  );
});
