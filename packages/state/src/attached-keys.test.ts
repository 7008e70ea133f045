import * as fc from "fast-check";
import { expect, test } from "vitest";
import { AttachedKeys, noSlots } from "./attached-keys.ts";

test("each key belongs to the owner to which it was attached last", async () => {
  const slot = fc.constantFrom(1, 2, 3, 63, 64, 65, 1000, 100_000);
  const step = fc.tuple(slot, fc.integer({ min: 0, max: 3 }));
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 60 }), (steps) => {
      const owners = Array.from({ length: 4 }, (_, id) => ({ id, slots: noSlots }));
      const attached = new AttachedKeys<{ id: number; slots: number[] }>();
      const model = new Map<number, number>();
      for (const [key, id] of steps) {
        attached.detach(key);
        model.delete(key);
        if (id === 0) continue;
        attached.attach(key, owners[id] as (typeof owners)[0]);
        model.set(key, id);
      }
      for (const [key] of steps) expect(attached.ownerOf(key)?.id).toBe(model.get(key));
      for (const { id, slots } of owners) {
        const expected = [...model].filter(([, owner]) => owner === id).map(([key]) => key);
        expect(slots.toSorted((a, b) => a - b)).toEqual(expected.sort((a, b) => a - b));
      }
      expect(noSlots).toEqual([]);
    }),
  );
});
