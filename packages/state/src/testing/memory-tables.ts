import { compareBytes } from "@quorate/base";
import { type BucketName, bucketNames, type StateTable, type Tables } from "../ports.ts";

/** A table in memory. Sorts its rows at each scan. */
class MemoryTable implements StateTable {
  readonly #rows: Map<string, readonly [Uint8Array, Uint8Array]> = new Map();

  get(key: Uint8Array): Uint8Array | undefined {
    return this.#rows.get(key.toHex())?.[1];
  }

  put(key: Uint8Array, value: Uint8Array): void {
    this.#rows.set(key.toHex(), [key, value]);
  }

  delete(key: Uint8Array): void {
    this.#rows.delete(key.toHex());
  }

  range(
    from: Uint8Array,
    to: Uint8Array | undefined,
    visit: (key: Uint8Array, value: Uint8Array) => boolean | undefined,
  ): void {
    const rows = [...this.#rows.values()].sort((a, b) => compareBytes(a[0], b[0]));
    for (const [key, value] of rows) {
      if (compareBytes(key, from) < 0 || (to !== undefined && compareBytes(key, to) >= 0)) continue;
      if (visit(key, value) === false) return;
    }
  }
}

/** Returns empty tables. */
export function memoryTables(): Tables {
  const tables: Partial<Record<BucketName, StateTable>> = {};
  for (const name of bucketNames) tables[name] = new MemoryTable();
  return tables as Tables;
}
