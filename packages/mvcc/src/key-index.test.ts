import { SeededRandom } from "@quorate/base";
import { expect, test } from "vitest";
import { KeyIndex } from "./key-index.ts";

const nothing = { drop: () => undefined };
const key = (name: string): Uint8Array => Buffer.from(name);

function compact(index: KeyIndex, revision: number): number {
  index.startCompaction();
  let steps = 1;
  while (!index.compactSome(revision, 1000, nothing)) steps += 1;
  return steps;
}

test("a search finds the same revisions as a walk through all of them, also after compactions", () => {
  const random = new SeededRandom(3);
  const index = new KeyIndex();
  const names = ["busy", "rare", "again"];
  /** The revisions of each key, oldest first. Negative for deletions. */
  const model = new Map<string, number[]>(names.map((name) => [name, []]));
  let revision = 1;
  let compacted = 0;
  for (let round = 0; round < 60; round++) {
    for (let i = 0; i < 500; i++) {
      revision += random.below(4) === 0 ? random.below(5000) : 1;
      const name = names[Math.min(2, random.below(40))] as string;
      const revisions = model.get(name) as number[];
      const isDeletion = name !== "busy" && (revisions.at(-1) ?? -1) > 0;
      if (isDeletion) index.remove(key(name), revision, 0);
      else index.put(key(name), revision, 0);
      revisions.push(isDeletion ? -revision : revision);
    }
    for (const [name, revisions] of model) {
      const slot = index.find(key(name));
      for (let i = 0; i < 100; i++) {
        const written = Math.abs(revisions[random.below(revisions.length)] ?? 0);
        const at = i % 2 === 0 && written >= compacted ? written : compacted + random.below(revision - compacted + 2);
        const expected = revisions.findLast((one) => Math.abs(one) <= at);
        const record = index.at(slot, at);
        const found = record === 0 ? undefined : index.records.main(record);
        // A compaction removes the deletions before it.
        if (expected === undefined || (expected < 0 && -expected < compacted))
          expect([undefined, -(expected ?? 0)]).toContain(found);
        else expect(found).toBe(Math.abs(expected));
      }
    }
    if (random.below(3) === 0) {
      compacted += random.below(revision - compacted + 1);
      compact(index, compacted);
    }
  }
});

test("a key with a million revisions neither makes searches slow nor a step of a compaction", () => {
  const index = new KeyIndex();
  const count = 1_000_000;
  for (let revision = 1; revision <= count; revision++) index.put(key("k"), revision, 0);
  const slot = index.find(key("k"));
  // Without the links between distant revisions, this would take minutes.
  for (let i = 0; i < 100_000; i++) {
    const revision = 1 + ((i * 7919) % count);
    if (index.records.main(index.at(slot, revision)) !== revision) throw new Error(`revision ${revision}`);
  }
  expect(compact(index, count - 10)).toBeGreaterThan(900);
  expect(index.records.size).toBe(11);
});

test.each([false, true])(
  "the compaction of a key with very many revisions takes many short steps (deleted: %s)",
  (isDeleted) => {
    const index = new KeyIndex();
    const name = key("k");
    const revisions = 10_000;
    for (let main = 2; main < revisions; main++) index.put(name, main, 0);
    if (isDeleted) index.remove(name, revisions, 0);
    else index.put(name, revisions, 0);
    index.put(key("other"), revisions + 1, 0);
    const dropped: number[] = [];
    const steps: number[] = [];
    index.startCompaction();
    for (let isDone = false; !isDone;) {
      const before = dropped.length;
      isDone = index.compactSome(revisions + 1, 100, { drop: (main) => dropped.push(main) });
      steps.push(dropped.length - before);
    }
    expect(Math.max(...steps)).toBeLessThanOrEqual(101);
    expect(dropped).toHaveLength(isDeleted ? revisions - 1 : revisions - 2);
    expect(index.records.size).toBe(isDeleted ? 1 : 2);
  },
);
