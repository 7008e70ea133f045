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

/** Tells whether a file replaces a module or the timers of one, or sets a flag of V8 to measure the heap. */
export function needsOwnProcess(root: string, path: string): boolean {
  const changes = /vi\.(mock|doMock|resetModules)\(|syncBuiltinESMExports|assign\(realTimers|setFlagsFromString/;
  return changes.test(readFileSync(join(root, path), "utf8"));
}
