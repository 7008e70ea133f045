/** The results of a draw, and how they are printed. */
import type { Mutant } from "./mutations.ts";
import type { Verdict } from "./trial.ts";

export type Result = Mutant & Verdict & { readonly area: string };

const textLengthMax = 160;

function oneLine(code: string): string {
  const text = code.replace(/\s+/g, " ");
  return text.length > textLengthMax ? `${text.slice(0, textLengthMax)}…` : text;
}

export function describeMutant({ file, line, original, replacement }: Mutant): string {
  return `${file}:${line}\n    - ${oneLine(original)}\n    + ${oneLine(replacement)}`;
}

/** Returns a line for each area and one for all. A mutant that no test reaches counts as a survivor. */
export function shares(results: readonly Result[]): string[] {
  const share = (name: string, part: readonly Result[]): string => {
    const found = part.filter(({ outcome }) => outcome === "found").length;
    return `${name.padEnd(16)}${found} of ${part.length} found (${Math.floor((100 * found) / part.length)} %)`;
  };
  const inArea = (name: string): Result[] => results.filter(({ area }) => area === name);
  const names = [...new Set(results.map(({ area }) => area))];
  return [...names.map((name) => share(name, inArea(name))), share("all", results)];
}
