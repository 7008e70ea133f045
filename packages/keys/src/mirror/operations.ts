/** Fits the changes of one revision into one transaction, although they may be far more than its limit of operations. */
import { newDeleteRangeRequest, newPutRequest, newRequestOp, type RequestOp } from "@quorate/api";
import { textOfBytes } from "@quorate/base";
import { keyAfter } from "../ranges.ts";

/** A put, or without a value a deletion. The key is that of the destination. */
export interface MirrorWrite {
  readonly key: Uint8Array;
  readonly value?: Uint8Array | undefined;
}

const deletion = (key: Uint8Array, last?: Uint8Array): RequestOp => ({
  ...newRequestOp(),
  requestDeleteRange: { ...newDeleteRangeRequest(), key, ...(last !== undefined && { rangeEnd: keyAfter(last) }) },
});

export const toOperation = ({ key, value }: MirrorWrite): RequestOp =>
  value === undefined ? deletion(key) : { ...newRequestOp(), requestPut: { ...newPutRequest(), key, value } };

/**
 * Deletes neighbouring keys as one range. No range has a key that stays, or that a put creates.
 *
 * @param existing the keys of the destination from the first deleted key to the last one.
 */
export function withRanges(writes: readonly MirrorWrite[], existing: readonly Uint8Array[]): RequestOp[] {
  const keys = new Map<string, { readonly key: Uint8Array; readonly isDeleted: boolean }>();
  for (const key of existing) keys.set(textOfBytes(key), { key, isDeleted: false });
  for (const { key, value } of writes) keys.set(textOfBytes(key), { key, isDeleted: value === undefined });
  const runs: { readonly first: Uint8Array; last?: Uint8Array }[] = [];
  let open: (typeof runs)[number] | undefined;
  for (const [, { key, isDeleted }] of [...keys].sort(([a], [b]) => (a < b ? -1 : 1))) {
    if (!isDeleted) open = undefined;
    else if (open === undefined) runs.push((open = { first: key }));
    else open.last = key;
  }
  const puts = writes.filter(({ value }) => value !== undefined);
  return [...runs.map(({ first, last }) => deletion(first, last)), ...puts.map(toOperation)];
}

const depthMax = 4;

/** Nests transactions. A cluster adds up the widths of the levels, so 128 allows 64 times 64 operations in two levels. */
export function nested(operations: readonly RequestOp[], opsMax: number): RequestOp[] {
  let depth = 1;
  while (depth < depthMax && Math.floor(opsMax / depth) ** depth < operations.length) depth += 1;
  const width = Math.max(1, Math.floor(opsMax / depth));
  let level = [...operations];
  for (; depth > 1; depth--) {
    const inner = level;
    level = Array.from({ length: Math.ceil(inner.length / width) }, (_, at) => ({
      ...newRequestOp(),
      requestTxn: { compare: [], success: inner.slice(at * width, (at + 1) * width), failure: [] },
    }));
  }
  return level;
}
