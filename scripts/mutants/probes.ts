/**
 * Loaded before each test file of a draw. It writes the file `QUORATE_PROBES`: the ID of this process in the first
 * line, then the number of each mutant that the tests reach.
 */
import { appendFileSync, writeFileSync } from "node:fs";

const path = process.env["QUORATE_PROBES"] ?? "";
const reported = new Set<number>();

function reached(id: number): void {
  if (reported.has(id)) return;
  reported.add(id);
  appendFileSync(path, `\n${id}`);
}

/** A mutant of a value counts as reached only if it gives another value. Otherwise no test could notice it. */
function compare<T>(id: number, mutated: () => unknown, original: T): T {
  try {
    if (!reported.has(id) && !Object.is(mutated(), original)) reached(id);
  } catch {
    reached(id);
  }
  return original;
}

writeFileSync(path, String(process.pid));
Object.assign(globalThis, { mutantProbes: { reached, compare } });
