import { concatBytes, emptyBytes, type Steps } from "@quorate/base";
import type { StateTable } from "./ports.ts";

/** A part ends after this number of rows, or after rows of this size. */
const rowsPerPart = 500;
const bytesPerPart = 256 * 1024;

/**
 * Visits all rows of a table in parts, because a table can have millions of rows. It must not change meanwhile.
 *
 * @param visit returns false to stop.
 */
export function* eachRow(
  table: Pick<StateTable, "range">,
  visit: (key: Uint8Array, value: Uint8Array) => boolean,
): Steps<void> {
  let next: Uint8Array | undefined = emptyBytes;
  while (next !== undefined) {
    const from: Uint8Array = next;
    next = undefined;
    let rows = 0;
    let bytes = 0;
    table.range(from, undefined, (key, value) => {
      if (!visit(key, value)) return false;
      rows += 1;
      bytes += key.length + value.length;
      if (rows < rowsPerPart && bytes < bytesPerPart) return true;
      next = concatBytes([key, Uint8Array.of(0)]); // The lowest key after this one.
      return false;
    });
    if (next !== undefined) yield;
  }
}
