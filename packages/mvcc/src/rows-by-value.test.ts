import { compareBytes } from "@quorate/base";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { encodeKeyValue, noLease } from "./key-value.ts";
import { RowsByValue } from "./rows-by-value.ts";

const values = fc
  .tuple(fc.nat(40), fc.uint8Array({ max: 2, maxLength: 3 }))
  .map(([equalBytes, rest]) => Buffer.concat([Buffer.alloc(equalBytes, 1), rest]));

test("rows compare like their values after each addition, also while the common prefix shrinks", async () => {
  await fc.assert(
    fc.property(fc.array(values, { maxLength: 8 }), (all) => {
      const rows = new RowsByValue();
      for (const [last, value] of all.entries()) {
        rows.add(encodeKeyValue(Buffer.alloc(last + 1), 1, 1, 1, value, noLease));
        const earlier = all.slice(0, last + 1);
        expect(earlier.map((_, at) => Math.sign(rows.compare(at, last)))).toEqual(
          earlier.map((other) => Math.sign(compareBytes(other, value))),
        );
      }
    }),
  );
});
