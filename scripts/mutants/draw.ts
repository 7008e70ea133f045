/** Chooses mutants: by a seed, or those of an earlier draw. */
import { createHash } from "node:crypto";
import { basename } from "node:path";
import type { Mutant } from "./mutations.ts";

/** Has neither file nor line, so it stays the same when code moves. */
function signature({ kind, context, original, replacement }: Mutant): string {
  return [kind, context, original, replacement].join("\0").replace(/\s+/g, " ");
}

/** Returns how many of `count` mutants the area at `index` gets. The first areas get the remainder. */
export function shareOf(count: number, index: number, areaCount: number): number {
  return Math.floor(count / areaCount) + (index < count % areaCount ? 1 : 0);
}

/** Returns `count` of the candidates, or all if there are fewer. Each one that is not excluded is equally likely. */
export function draw<T extends Mutant>(
  candidates: readonly T[],
  { count, seed, excluded }: { count: number; seed: number; excluded: readonly Mutant[] },
): T[] {
  const known = new Set(excluded.map(signature));
  const drawn = new Set(
    candidates
      .map((mutant, index) => ({
        mutant,
        lot: createHash("sha256").update(`${seed} ${index}`).digest().readUInt32BE(),
      }))
      .filter(({ mutant }) => !known.has(signature(mutant)))
      .sort((a, b) => a.lot - b.lot)
      .slice(0, count)
      .map(({ mutant }) => mutant),
  );
  return candidates.filter((mutant) => drawn.has(mutant));
}

/** Returns the candidate that is the same change as `earlier`, or undefined if this code has been rewritten. */
export function findAgain<T extends Mutant>(candidates: readonly T[], earlier: Mutant): T | undefined {
  const wanted = signature(earlier);
  const distance = ({ file, line }: Mutant): number =>
    basename(file) === basename(earlier.file) ? Math.abs(line - earlier.line) : Number.MAX_SAFE_INTEGER;
  return candidates.filter((mutant) => signature(mutant) === wanted).sort((a, b) => distance(a) - distance(b))[0];
}
