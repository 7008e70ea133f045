import type { Entry } from "./types.ts";

/** Each entry counts at least this much. An object and two views of its bytes need about 260 bytes. */
const entryBytesMin = 300;

/** Returns the estimated memory of an entry, in bytes. */
export const memoryOfEntry = ({ data }: Entry): number => Math.max(data.length, entryBytesMin);

/** Returns the estimated memory of entries, in bytes. */
export function entryMemory(entries: readonly Entry[]): number {
  let bytes = 0;
  for (const entry of entries) bytes += memoryOfEntry(entry);
  return bytes;
}
