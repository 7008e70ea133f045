/** Chooses voters so that they are spread over zones. */

interface Zoned {
  /** The member's zone. If it is empty, the member counts as a zone of its own. */
  readonly zone: string;
}

export const largestOdd = (count: number): number => Math.max(0, count - 1 + (count % 2));

/** Returns how many other voters are in the zone of `one`. */
export const votersInZoneOf = (one: Zoned, voters: readonly Zoned[]): number =>
  voters.filter((other) => other !== one && one.zone !== "" && other.zone === one.zone).length;

/** Returns up to `count` candidates, each from the zone with the fewest voters. Of equal ones, the earlier is taken. */
export function spread<One extends Zoned>(voters: readonly Zoned[], candidates: readonly One[], count: number): One[] {
  const chosen: One[] = [];
  while (chosen.length < count) {
    const all = [...voters, ...chosen];
    const [best] = candidates
      .filter((one) => !chosen.includes(one))
      .sort((a, b) => votersInZoneOf(a, all) - votersInZoneOf(b, all));
    if (best === undefined) break;
    chosen.push(best);
  }
  return chosen;
}
