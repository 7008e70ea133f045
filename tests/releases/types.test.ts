/** A program may write a literal of any public type, for example in its tests. So a new field must be optional. */
import { join } from "node:path";
import ts from "typescript";
import { afterAll, beforeAll, expect, test } from "vitest";
import { repositoryRoot, Scope } from "../support/index.ts";
import { hasRelease, unpackRelease } from "./program.ts";

const scope = new Scope();
afterAll(() => scope.close());

const libraries = [
  "client/src/index.ts",
  "client/src/testing/index.ts",
  "client/src/protocol.ts",
  "hosted/src/test-cluster/index.ts",
  "hosted/src/embed/index.ts",
];

type Fields = ReadonlyMap<string, { readonly isRequired: boolean; readonly takesUndefined: boolean }>;

/** Returns the fields of each exported interface and type alias. */
function publicTypes(root: string): Map<string, Fields> {
  const pathOf = (library: string): string => join(root, "packages", library);
  const program = ts.createProgram(libraries.map(pathOf), {
    module: ts.ModuleKind.NodeNext,
    customConditions: ["quorate-source"],
    strict: true,
    exactOptionalPropertyTypes: true,
    lib: ["lib.es2023.d.ts"],
    types: [],
  });
  const checker = program.getTypeChecker();
  const describe = (field: ts.Symbol) => {
    const type = checker.getTypeOfSymbol(field);
    return {
      isRequired: (field.flags & ts.SymbolFlags.Optional) === 0,
      takesUndefined: type.isUnion() && type.types.includes(checker.getUndefinedType()),
    };
  };
  const types = new Map<string, Fields>();
  for (const library of libraries) {
    const module = checker.getSymbolAtLocation(program.getSourceFile(pathOf(library)) as ts.SourceFile) as ts.Symbol;
    for (const exported of checker.getExportsOfModule(module)) {
      const symbol = (exported.flags & ts.SymbolFlags.Alias) === 0 ? exported : checker.getAliasedSymbol(exported);
      if ((symbol.flags & (ts.SymbolFlags.Interface | ts.SymbolFlags.TypeAlias)) === 0) continue;
      const fields = checker.getDeclaredTypeOfSymbol(symbol).getProperties();
      types.set(
        `${library} ${exported.name}`,
        new Map(fields.map((field) => [checker.symbolToString(field), describe(field)])),
      );
    }
  }
  return types;
}

function brokenFields(earlier: Fields, today: Fields = new Map()): string[] {
  const demanded = [...today].filter(([name, { isRequired }]) => isRequired && !earlier.get(name)?.isRequired);
  const refused = [...earlier].filter(
    ([name, { takesUndefined }]) => !today.has(name) || (takesUndefined && !today.get(name)?.takesUndefined),
  );
  return [...demanded, ...refused].map(([name]) => name);
}

let present: Map<string, Fields>;
beforeAll(() => {
  present = publicTypes(repositoryRoot);
}, 120_000);

const releases = ["bf08261d", "0745835f", "c88a8a48", "f03ff5d2", "2e058788"];

test.skipIf(!releases.every(hasRelease)).each(releases)(
  "the public types keep the fields of %s, and require no others",
  async (release) => {
    const earlier = publicTypes(await unpackRelease(scope, release));
    expect(earlier.get("client/src/index.ts CatchUp")?.get("done")?.isRequired).toBe(true);
    expect(
      [...earlier].flatMap(([type, fields]) =>
        brokenFields(fields, present.get(type)).map((name) => `${type}.${name}`),
      ),
    ).toEqual([]);
  },
  120_000,
);
