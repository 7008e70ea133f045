/** Writes the type declarations of the packed client. Its users have no other package, so they include what it imports. */
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join, relative, resolve, sep } from "node:path";
import ts from "typescript";

/** Returns the source file that an import names. Users need not have any other types, not even those of Node. */
function sourceOf(specifier: string, importer: string, packages: string): string {
  if (specifier.startsWith(".")) return resolve(dirname(importer), specifier);
  const name = /^@quorate\/([a-z]+)$/.exec(specifier)?.[1];
  if (name === undefined) throw new Error(`${importer}: the types of the client must not need ${specifier}`);
  return join(packages, name, "src/index.ts");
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
  return outputText;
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
    writeFileSync(target, text);
  }
}
