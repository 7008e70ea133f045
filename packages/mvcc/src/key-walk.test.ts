import { SeededRandom } from "@quorate/base";
import { expect, test } from "vitest";
import { seeds } from "../../../tests/support/scale.ts";
import { KeyIndex } from "./key-index.ts";
import { KeyWalk } from "./key-walk.ts";
import { bytes, text } from "./testing/naive-store.ts";

const keyOf = (number) => bytes(`k${String(number).padStart(6, "0")}`);

function run(walk, perStep = 1e9) {
  const keys = [];
  let work = 0;
  while (!walk.ended) {
    walk.left = perStep;
    while (walk.next()) keys.push(Number(text(walk.key).slice(1)));
    work += perStep - walk.left;
    walk.pause();
  }
  return { keys, work };
}

test.each([1, 2 ** 32 - 50_000])("a walk skips 50,000 deleted keys, with revisions from %i on", (first) => {
  const index = new KeyIndex();
  let revision = first;
  for (let i = 0; i < 50_000; i++) {
    const key = keyOf((i * 7919) % 50_000);
    index.put(key, ++revision, 0);
    index.remove(key, ++revision, 0);
  }
  for (const number of [10_000, 30_000]) index.put(keyOf(number), ++revision, 0);
  const recent = revision;
  index.remove(keyOf(10_000), ++revision, 0);
  index.put(keyOf(40_000), ++revision, 0);
  for (const [at, kind, keys] of [
    [revision, "ascending", [30_000, 40_000]],
    [revision, "descending", [40_000, 30_000]],
    [recent, "ascending", [10_000, 30_000]],
    [recent, "descending", [30_000, 10_000]],
    [recent, "changed", [10_000, 40_000]],
  ]) {
    const found = run(new KeyWalk(index, bytes("k"), bytes("l"), at, kind));
    expect(found.keys).toEqual(keys);
    // The first leaf and three others. A search for an old revision counts four times.
    expect(found.work).toBeLessThanOrEqual(4 * 64 * 4);
  }
});

/** Builds the index as a start does, from the rows that a compaction to `compacted` leaves. */
function restored(histories, compacted) {
  const rows = histories.flatMap((history, number) =>
    history
      .filter(
        ({ revision, exists }, at) => revision >= compacted || (exists && !(history[at + 1]?.revision <= compacted)),
      )
      .map((row) => ({ ...row, number })),
  );
  const index = new KeyIndex();
  for (const { revision, number, exists } of rows.sort((a, b) => a.revision - b.revision))
    index.restore(keyOf(number), revision, number, revision, 1, !exists);
  return index;
}

test.each(seeds(2, 40))(
  "walks at any revision find the keys of a model while the tree grows, shrinks and is restored, seed %i",
  (seed) => {
    const random = new SeededRandom(seed);
    let index = new KeyIndex();
    const histories = Array.from({ length: 12_000 }, () => []);
    let compacted = 1;
    for (let revision = 2; revision < 120; revision++) {
      const first = random.below(histories.length);
      const end = Math.min(histories.length, first + 1 + random.below([3, 200, 8000][random.below(3)]));
      const exists = random.below(2) === 0;
      for (let number = first, gap = 1 + random.below(exists ? 4 : 1); number < end; number += gap) {
        if (exists) index.put(keyOf(number), revision, number);
        else if (histories[number].at(-1)?.exists) index.remove(keyOf(number), revision, number);
        else continue;
        histories[number].push({ revision, exists });
      }
      if (random.below(10) === 0) {
        compacted += random.below(revision - compacted);
        index.startCompaction();
        while (!index.compactSome(compacted, 1000, { drop: () => undefined }));
      }
      if (revision % 15 === 0) index = restored(histories, compacted);
      const at = compacted + random.below(revision - compacted + 1);
      const [from, to] = [random.below(5000), 7000 + random.below(6000)];
      const kind = ["ascending", "descending", "changed"][random.below(3)];
      const isWanted = (history) =>
        kind === "changed" ? history.at(-1)?.revision > at : history.findLast((one) => one.revision <= at)?.exists;
      const wanted = [...histories.keys()].slice(from, to).filter((number) => isWanted(histories[number]));
      const { keys } = run(new KeyWalk(index, keyOf(from), keyOf(to), at, kind), 1 + random.below(500));
      expect(keys.join()).toBe((kind === "descending" ? wanted.toReversed() : wanted).join());
    }
  },
);
