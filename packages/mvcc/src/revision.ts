/**
 * Revision keys, which are the keys of the rows in the database:
 *
 * ```
 *  0        8    9        17   18
 *  +--------+----+--------+----+
 *  | main   | _  | sub    | t  |     both numbers u64 big endian; `t` only for a tombstone
 *  +--------+----+--------+----+
 * ```
 *
 * Their byte order is the order of the revisions. Example: if the second change of revision 7 is a deletion, its key is
 * `0000000000000007 5f 0000000000000001 74`.
 *
 * Source: etcd's mvcc schema, bucket `key`.
 */

import { CorruptRowError, expectCounter } from "@quorate/base";

/** Length of the revision key of a put. */
export const revisionBytes = 17;
/** Length of the revision key of a tombstone. */
export const tombstoneBytes = 18;

const separator = 0x5f;
const tombstoneMark = 0x74;

function writeU64(target: Uint8Array, at: number, value: number): void {
  expectCounter(value);
  const high = Math.floor(value / 0x100000000);
  const low = value >>> 0;
  target[at] = high >>> 24;
  target[at + 1] = high >>> 16;
  target[at + 2] = high >>> 8;
  target[at + 3] = high;
  target[at + 4] = low >>> 24;
  target[at + 5] = low >>> 16;
  target[at + 6] = low >>> 8;
  target[at + 7] = low;
}

function readU64(bytes: Uint8Array, at: number): number {
  const high =
    (bytes[at] as number) * 0x1000000 +
    (((bytes[at + 1] as number) << 16) | ((bytes[at + 2] as number) << 8) | (bytes[at + 3] as number));
  const low =
    (bytes[at + 4] as number) * 0x1000000 +
    (((bytes[at + 5] as number) << 16) | ((bytes[at + 6] as number) << 8) | (bytes[at + 7] as number));
  return high * 0x100000000 + low;
}

/** Writes the 17 bytes of a revision key to the start of `target`. */
export function writeRevision(target: Uint8Array, main: number, sub: number): void {
  writeU64(target, 0, main);
  target[8] = separator;
  writeU64(target, 9, sub);
}

/** Returns the revision key of a change: 17 bytes, or 18 for a tombstone. */
export function revisionKey(main: number, sub: number, tombstone: boolean): Uint8Array {
  const key = new Uint8Array(tombstone ? tombstoneBytes : revisionBytes);
  writeRevision(key, main, sub);
  if (tombstone) key[revisionBytes] = tombstoneMark;
  return key;
}

/** Returns a bound of 8 bytes: it sorts before all rows of revision `main`, and after all earlier rows. */
export function revisionBound(main: number): Uint8Array {
  const bound = new Uint8Array(8);
  writeU64(bound, 0, main);
  return bound;
}

/** Returns the main revision of a valid revision key. */
export const mainOf = (key: Uint8Array): number => readU64(key, 0);

/** Returns the number of the change in its transaction. */
export const subOf = (key: Uint8Array): number => readU64(key, 9);

/** Returns whether a revision key belongs to a tombstone. */
export const isTombstoneKey = (key: Uint8Array): boolean => key.length === tombstoneBytes;

/** Throws `CorruptError` if a revision key is malformed, or if its numbers are too large for this store. */
export function checkRevisionKey(key: Uint8Array): void {
  const isValidLength =
    key.length === revisionBytes || (key.length === tombstoneBytes && key[revisionBytes] === tombstoneMark);
  if (!isValidLength || key[8] !== separator)
    throw new CorruptRowError("key", `row key of ${key.length} bytes is malformed`);
  if (!Number.isSafeInteger(mainOf(key)) || subOf(key) > 0x1fffffff) {
    throw new CorruptRowError("key", "a row key has a number that is too large");
  }
}
