import * as fc from "fast-check";
import { expect, test } from "vitest";
import { ObjectTexts } from "./object-texts.ts";

class Part {
  owner;
  count = 0;
}

const { value } = fc.letrec((tie) => ({
  value: fc.oneof(
    { maxDepth: 3 },
    fc.constantFrom(0, 1, 1n, "1", true, undefined, null),
    fc.uint8Array({ maxLength: 1, max: 1 }),
    fc.array(tie("value"), { maxLength: 2 }),
    fc.record({ a: tie("value"), fixed: tie("value") }, { requiredKeys: [], noNullPrototype: true }),
    fc.array(fc.tuple(fc.nat(1), tie("value")), { maxLength: 2 }).map((pairs) => new Map(pairs)),
  ),
}));

test("the text of a value gives an equal value, also among ten thousand others", async () => {
  const texts = new ObjectTexts(["fixed"]);
  for (let number = 0; number < 10_000; number++) expect(texts.read(texts.write(number + 2))).toBe(number + 2);
  await fc.assert(
    fc.property(value, (one) => {
      expect(texts.read(texts.write(one))).toStrictEqual(one);
    }),
  );
});

test("the text of a graph keeps the classes, the shared instances and the cycles", () => {
  const texts = new ObjectTexts();
  const part = new Part();
  part.owner = part;
  const [first, second] = texts.read(texts.write([part, part]));
  expect(first).toBeInstanceOf(Part);
  expect([first === part, first === second, first.owner === first]).toEqual([false, true, true]);
  expect(texts.write([new Part(), new Part()])).not.toBe(texts.write(Array(2).fill(new Part())));
});

test("a constant of a graph cannot be changed, and the written original still can", () => {
  const texts = new ObjectTexts(["fixed"]);
  const original = { fixed: [1] };
  const copy = texts.read(texts.write(original));
  expect(() => copy.fixed.push(2)).toThrow(TypeError);
  original.fixed.push(2);
  expect(texts.read(texts.write(original))).toEqual({ fixed: [1, 2] });
});

test("an object whose contents no field shows has no text", () => {
  const counters = [0, 1].map((count) => () => count);
  expect(() => new ObjectTexts().write(counters)).toThrow(/the closure .* has no text/);
  expect(() => new ObjectTexts().write({ members: new Set([1]) })).toThrow("an [object Set] has no text");
});
