/** The order in which test files get to find a mutant. A good order saves time, and changes no outcome. */
import { dirname } from "node:path";
import { distantTests } from "./areas.ts";

/**
 * Returns the tests in the folder of `file`, then its `distantTests`, then all others. In each group, the nearest comes
 * first. All paths start at the root.
 */
export function inOrderFor<T extends { readonly path: string }>(file: string, tests: readonly T[]): T[] {
  const distant = Object.entries(distantTests).flatMap(([start, paths]) => (file.startsWith(start) ? paths : []));
  const group = ({ path }: T): number => {
    if (dirname(path) === dirname(file)) return 0;
    return distant.includes(path) ? 1 : 2;
  };
  const nearness = ({ path }: T): number => commonLength(path, file);
  return [...tests].sort((a, b) => group(a) - group(b) || nearness(b) - nearness(a));
}

function commonLength(a: string, b: string): number {
  let length = 0;
  while (length < a.length && a[length] === b[length]) length += 1;
  return length;
}
