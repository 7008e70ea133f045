import * as fc from "fast-check";
import { expect, test } from "vitest";
import { hasQuorum, isLopsided, toleranceOf, type Voter } from "./tolerance.ts";

/** One letter is one voter in that zone. `-` has no zone, and a capital letter is not healthy. */
const votersOf = (text: string): Voter[] =>
  text.split("").map((letter) => ({
    zone: letter === "-" ? "" : letter.toLowerCase(),
    isHealthy: letter === letter.toLowerCase(),
  }));

test.each([
  [["-"], 0, 0],
  [["---"], 1, 1],
  [["aab"], 1, 0],
  [["abC"], 0, 0],
  [["aBC"], 0, 0],
  [["aabbc"], 2, 1],
  [["aaBbc"], 1, 0],
  [["abcc"], 1, 0],
  [["abc", "abc"], 1, 1],
  [["abc", "abC"], 0, 0],
  [["abc", ""], 1, 1],
  [[], 0, 0],
])("the voters %j can lose %i members and %i zones", (sets, members, zones) => {
  expect(toleranceOf(sets.map(votersOf))).toEqual({ members, zones });
});

test("the tolerance equals the result of trying every combination of failures", async () => {
  const anyVoter = fc.record({
    zone: fc.constantFrom("", "a", "b", "c", "d"),
    isHealthy: fc.nat(6).map((n) => n > 0),
    halves: fc.constantFrom([0], [1], [0, 1], [0, 1]),
  });
  await fc.assert(
    fc.property(fc.array(anyVoter, { minLength: 1, maxLength: 9, size: "max" }), (all) => {
      const sets = [0, 1].map((half) => all.filter(({ halves }) => halves.some((one) => one === half)));
      const survives = (lost: readonly Voter[]): boolean =>
        sets.every(
          (set) => set.length === 0 || 2 * set.filter((v) => v.isHealthy && !lost.includes(v)).length > set.length,
        );
      const mostLost = (groups: readonly (readonly Voter[])[]): number => {
        let fewestFatal = groups.length;
        for (let mask = 0; mask < 2 ** groups.length; mask++) {
          const lost = groups.filter((_, at) => (mask >> at) & 1);
          if (!survives(lost.flat())) fewestFatal = Math.min(fewestFatal, lost.length);
        }
        return Math.max(0, fewestFatal - 1);
      };
      const named = ["a", "b", "c", "d"].map((name) => all.filter(({ zone }) => zone === name));
      const zones = [...named, ...all.filter(({ zone }) => zone === "").map((voter) => [voter])];
      expect(hasQuorum(sets)).toBe(survives([]));
      expect(toleranceOf(sets)).toEqual({ members: mostLost(all.map((voter) => [voter])), zones: mostLost(zones) });
    }),
    { numRuns: 1000 },
  );
});

test("voters are lopsided if one zone can take the quorum or has two voters more than another", () => {
  const layouts = ["a", "ab", "---", "abc", "aabbc", "aab", "aa-", "aaa", "aabb", "aaabc", "aaabbbc"];
  expect(layouts.filter((text) => isLopsided(votersOf(text)))).toEqual(layouts.slice(5));
});

test.each([
  ["abc", "12", true, 0, 0],
  ["Abc", "12", false, 0, 0],
  ["abcdE", "14", true, 1, 1],
  ["abcde", "12", true, 1, 1],
  ["abcde", "12 13 14", true, 1, 1],
  ["aabbc", "12", true, 1, 0],
  ["abcde", "12 13 14 23 24 34", true, 0, 0],
])(
  "the voters %s with the cut links %s have a quorum: %s, and can lose %i members or %i zones",
  (text, cuts, isQuorate, members, zones) => {
    const cutFrom = (at: number) => cuts.split(" ").flatMap((pair) => (pair.startsWith(`${at}`) ? pair.slice(1) : []));
    const sets = [votersOf(text).map((one, at) => ({ ...one, id: `${at}`, cutFrom: cutFrom(at) }))];
    expect([hasQuorum(sets), toleranceOf(sets)]).toEqual([isQuorate, { members, zones }]);
  },
);
