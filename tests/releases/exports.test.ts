/** Users of the packed client have no other package of this repository. */
import { join } from "node:path";
import ts from "typescript";
import { expect, test } from "vitest";
import { repositoryRoot } from "../support/index.ts";

/** `WatchStream` has public methods that only its own watchers call. */
const internal = new Set(["Watcher", "WatchOwner"]);

const isPrivate = (node: ts.Node): boolean =>
  ts.isClassElement(node) &&
  ((node.name !== undefined && ts.isPrivateIdentifier(node.name)) ||
    (ts.getCombinedModifierFlags(node) & ts.ModifierFlags.Private) !== 0);

test("the client exports every type of this repository that its public signatures name", () => {
  const entry = join(repositoryRoot, "packages/client/src/index.ts");
  const options = { module: ts.ModuleKind.NodeNext, allowImportingTsExtensions: true, noLib: true, types: [] };
  const program = ts.createProgram([entry], options);
  const checker = program.getTypeChecker();
  const resolve = (symbol: ts.Symbol): ts.Symbol =>
    (symbol.flags & ts.SymbolFlags.Alias) === 0 ? symbol : checker.getAliasedSymbol(symbol);
  const module = checker.getSymbolAtLocation(program.getSourceFile(entry) as ts.SourceFile) as ts.Symbol;
  const exported = new Set(checker.getExportsOfModule(module).map(resolve));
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
