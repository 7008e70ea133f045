import * as fc from "fast-check";
import { expect, test } from "vitest";
import { TermStarts } from "./term-starts.ts";

test("the starts of terms answer like a list with the term of each entry, also after cuts", async () => {
  const steps = fc.array(fc.integer({ min: -2, max: 2 }), { maxLength: 30 });
  await fc.assert(
    fc.property(steps, fc.nat(8), (changes, term) => {
      const starts = new TermStarts(0, 0);
      const terms = [0];
      for (const rise of changes) {
        if (rise === -2 && terms.length > 1) starts.cutAfter(--terms.length - 1);
        else starts.add(terms.push(terms.at(-1) + Math.max(0, rise)) - 1, terms.at(-1));
      }
      expect(terms.map((_, i) => [starts.at(i), starts.lastAtMost(i, term)])).toEqual(
        terms.map((own, i) => [own, terms.slice(0, i + 1).findLastIndex((other) => other <= term)]),
      );
    }),
  );
});

test("a search for a conflict walks terms, so it ends even in a log of 2^50 entries", () => {
  const starts = new TermStarts(5, 2);
  starts.add(10, 4);
  expect([4, 3, 1].map((term) => starts.lastAtMost(2 ** 50, term))).toEqual([2 ** 50, 9, 4]);
});

test("the log remembers a limited number of compacted terms", () => {
  const starts = new TermStarts(0, 0);
  for (let i = 1; i <= 5000; i++) starts.add(i, i);
  starts.onCompacted(2000);
  expect([975, 976, 2000, 5000].map((index) => starts.at(index))).toEqual([undefined, 976, 2000, 5000]);
});
