/** Writes the type declarations of a packed package. Its users need no other one, so they include what it imports. */
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join, relative, resolve, sep } from "node:path";
import ts from "typescript";

/** What the types need, whichever target a project has. */
const libraries = '/// <reference lib="es2022" />\n/// <reference lib="esnext.disposable" />\n';

/** Returns the source file that an import names. Users need not have any other types, not even those of Node. */
function sourceOf(specifier: string, importer: string, packages: string): string {
  if (specifier.startsWith(".")) return resolve(dirname(importer), specifier);
  const [, name, file = "index"] = /^@quorate\/([a-z]+)(?:\/([a-z]+))?$/.exec(specifier) ?? [];
  if (name === undefined) throw new Error(`${importer}: the packed types must not need ${specifier}`);
  return join(packages, name, `src/${file}.ts`);
}

function declarationOf(source: string): string {
  const { outputText, diagnostics = [] } = ts.transpileDeclaration(readFileSync(source, "utf8"), {
    fileName: source,
    reportDiagnostics: true,
    compilerOptions: { target: ts.ScriptTarget.ES2023, module: ts.ModuleKind.ESNext, strict: true },
  });
  const [problem] = diagnostics;
  if (problem !== undefined)
    throw new Error(`${source}: ${ts.flattenDiagnosticMessageText(problem.messageText, "\n")}`);
  return (
    outputText
      // Without the mark of private fields, the copies of a class in two packages have the same type.
      .replaceAll(/^ *#private;\n/gm, "")
      .replaceAll(/^import ".*";\n/gm, "")
      // One file at a time, the compiler declares a method with a symbol as its name a second time, as a property.
      .replaceAll(/^ *(\[Symbol\.\w+\]): .*\n/gm, (line, name: string) => (outputText.includes(`${name}(`) ? "" : line))
      // Before TypeScript 5.6, this type has one parameter.
      .replaceAll(/(AsyncIterableIterator<\w+), undefined>/g, "$1>")
  );
}

/**
 * Writes a declaration file for each of `entries` and for each file that their types need.
 *
 * @param packages the folder of all packages. `outdir` gets the same layout.
 */
export function writeDeclarations(entries: readonly string[], packages: string, outdir: string): void {
  rmSync(outdir, { recursive: true, force: true });
  // The loop also visits the sources that it adds.
  const sources = new Set(entries);
  for (const source of sources) {
    let text = declarationOf(source);
    for (const [, specifier = ""] of text.matchAll(/(?:^(?:import|export) .* from |import\()"([^"]+)"/gm)) {
      const imported = sourceOf(specifier, source, packages);
      sources.add(imported);
      const path = relative(dirname(source), imported).replaceAll(sep, "/").replace(/\.ts$/, ".js");
      text = text.replaceAll(`"${specifier}"`, `"${path.startsWith("../") ? "" : "./"}${path}"`);
    }
    const target = join(outdir, relative(packages, source)).replace(/\.ts$/, ".d.ts");
    mkdirSync(dirname(target), { recursive: true });
    writeFileSync(target, entries.includes(source) ? libraries + text : text);
  }
  // ES modules can import the types of CommonJS, but with older settings not the other way round.
  writeFileSync(join(outdir, "package.json"), '{ "type": "commonjs" }\n');
}
