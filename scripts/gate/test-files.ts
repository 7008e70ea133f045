/** Finds the test files. */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

function testFilesIn(root: string, folder: string): string[] {
  return readdirSync(join(root, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = `${folder}/${entry.name}`;
    if (!entry.isDirectory()) return path.endsWith(".test.ts") ? [path] : [];
    return entry.name === "node_modules" || entry.name === "dist" ? [] : testFilesIn(root, path);
  });
}

/** Returns the sorted paths of all test files, from the root of the repository. */
export function testFiles(root: string): string[] {
  return ["packages", "tests"].flatMap((folder) => testFilesIn(root, folder)).sort();
}

/** Tells whether a file replaces a module, so that it cannot share its modules with other files. */
export function mocksModules(root: string, path: string): boolean {
  return /^\s*vi\.(mock|doMock|resetModules)\(/m.test(readFileSync(join(root, path), "utf8"));
}
