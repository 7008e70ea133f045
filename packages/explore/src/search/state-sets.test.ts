import * as fc from "fast-check";
import { expect, test } from "vitest";
import { rowAt, rowCountOf, rowsIn, StateSets } from "./state-sets.ts";

const rows = fc.array(fc.array(fc.nat(3), { minLength: 3, maxLength: 3 }), { minLength: 1, maxLength: 30 });
const setOf = (sets, list) => list.map((row) => sets.of(row)).reduce((a, b) => sets.union(a, b));
const textsOf = (list) => [...new Set(list.map(String))].toSorted((a, b) => a.localeCompare(b));
const allIn = (set) => [...rowsIn(set, () => true)].map(String);

test("a set of states has each of its rows once, and equal sets are one object", async () => {
  await fc.assert(
    fc.property(rows, (list) => {
      const sets = new StateSets(3);
      const set = setOf(sets, list);
      expect(allIn(set)).toEqual(textsOf(list));
      expect(Array.from({ length: rowCountOf(set) }, (_, rank) => String(rowAt(set, rank)))).toEqual(textsOf(list));
      expect(setOf(sets, list.toReversed())).toBe(set);
    }),
  );
});

test("a set of states lists exactly the rows in which each number fits", async () => {
  const fits = (level, value) => value !== level;
  await fc.assert(
    fc.property(rows, (list) => {
      const wanted = list.filter((row) => row.every((value, level) => fits(level, value)));
      expect([...rowsIn(setOf(new StateSets(3), list), fits)].map(String)).toEqual(textsOf(wanted));
    }),
  );
});

test("a change of a set of states gives the rows and classes that it gives for each single row", async () => {
  await fc.assert(
    fc.property(rows, fc.nat(2), (list, level) => {
      const sets = new StateSets(3);
      const change = { level, apply: (value, rest, emit) => value > 0 && emit(value % 2, value >> 1, rest) };
      const classes = sets.split(setOf(sets, list), change);
      for (const parity of [0, 1]) {
        const chosen = list.filter((row) => row[level] > 0 && row[level] % 2 === parity);
        const wanted = textsOf(chosen.map((row) => row.with(level, row[level] >> 1)));
        expect(classes.has(parity) ? allIn(classes.get(parity)) : []).toEqual(wanted);
      }
    }),
  );
});
