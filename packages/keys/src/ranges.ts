/** Ranges of keys, and how to read them from a running cluster. */
import { decodeKeyValue, type KeyValue, KvError, type RangeResponse } from "@quorate/api";
import { compareBytes, concatBytes, equalBytes, hexId } from "@quorate/base";
import { type Client, ClientError, prefixEnd, type RequestOptions, Status } from "@quorate/client";

/** As in etcd's requests. Without `rangeEnd`, it is one key. */
export interface RequestRange {
  readonly key: Uint8Array;
  readonly rangeEnd?: Uint8Array;
}

const zero = Uint8Array.of(0);
export const allKeys: RequestRange = { key: zero, rangeEnd: zero };

export function isInRequestRange({ key: start, rangeEnd }: RequestRange, key: Uint8Array): boolean {
  if (rangeEnd === undefined) return equalBytes(start, key);
  return compareBytes(start, key) <= 0 && (equalBytes(rangeEnd, zero) || compareBytes(key, rangeEnd) < 0);
}

/** Returns the keys that begin with a prefix. The empty prefix has all keys. */
export const rangeOfPrefix = (prefix: Uint8Array): Required<RequestRange> => ({
  key: prefix.length === 0 ? zero : prefix,
  rangeEnd: prefixEnd(prefix),
});

/** Returns the lowest key that is greater than `key`. */
export const keyAfter = (key: Uint8Array): Uint8Array => concatBytes([key, zero]);

/** Returns the ranges of prefixes in order, without those inside another one. */
export function rangesOfPrefixes(prefixes: readonly Uint8Array[]): RequestRange[] {
  const ranges = prefixes.toSorted(compareBytes).map(rangeOfPrefix);
  return ranges.filter(({ key }, at) => !ranges.slice(0, at).some((range) => isInRequestRange(range, key)));
}

/** Returns the same keys as ranges in order, and without overlaps. */
export function joinRanges(ranges: readonly RequestRange[]): RequestRange[] {
  const joined: Required<RequestRange>[] = [];
  for (const { key, rangeEnd = keyAfter(key) } of ranges.toSorted((a, b) => compareBytes(a.key, b.key))) {
    const open = joined.at(-1);
    if (open === undefined || !isInRequestRange(open, key)) joined.push({ key, rangeEnd });
    else if (equalBytes(rangeEnd, zero) || !isInRequestRange(open, rangeEnd))
      joined.splice(-1, 1, { key: open.key, rangeEnd });
  }
  return joined.map((range) => (equalBytes(range.rangeEnd, keyAfter(range.key)) ? { key: range.key } : range));
}

const singleKeysMax = 32;

/** Returns a few narrow ranges inside `ranges` that have all these keys. @param keys in order. */
export function rangesAround(keys: readonly Uint8Array[], ranges: readonly RequestRange[]): RequestRange[] {
  if (keys.length <= singleKeysMax) return keys.map((key) => ({ key }));
  return ranges.flatMap((range): RequestRange[] => {
    const key = keys.find((one) => isInRequestRange(range, one));
    const last = keys.findLast((one) => isInRequestRange(range, one));
    if (key === undefined || last === undefined) return [];
    return [key === last ? { key } : { key, rangeEnd: keyAfter(last) }];
  });
}

export interface ClusterHead {
  /** Hexadecimal. */
  readonly clusterId: string;
  readonly revision: number;
}

/** The read is linearizable. @param key one that the user may read. */
export async function readHead(client: Client, signal?: AbortSignal, key: Uint8Array = zero): Promise<ClusterHead> {
  const { header } = await client.range({ key, countOnly: true }, { signal });
  return { clusterId: hexId(header?.clusterId ?? 0n), revision: header?.revision ?? 0 };
}

export const isCompactedError = (error: unknown): boolean => error instanceof KvError && error.code === "compacted";

const attemptsMax = 3;

/** Repeats a read of the newest revision if a compaction removes that revision meanwhile. */
export async function againAfterCompaction<Result>(read: () => Promise<Result>): Promise<Result> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await read();
    } catch (error) {
      if (!isCompactedError(error) || attempt === attemptsMax) throw error;
    }
  }
}

/** Tells whether the cluster has compacted at a higher revision. @param key one that the user may read. */
export async function isCompacted(
  client: Client,
  revision: number,
  signal?: AbortSignal,
  key: Uint8Array = zero,
): Promise<boolean> {
  try {
    await client.range({ key, countOnly: true, revision }, { signal });
    return false;
  } catch (error) {
    if (isCompactedError(error)) return true;
    if (error instanceof KvError && error.code === "futureRev")
      throw new ClientError(Status.unavailable, "the cluster has just gone back to a lower revision", "");
    throw error;
  }
}

/** Returns the revision of the last compaction, or 0. It bisects with reads, so it needs no watch. */
export async function compactRevisionOf(
  client: Client,
  key: Uint8Array,
  newest: number,
  signal?: AbortSignal,
): Promise<number> {
  if (!(await isCompacted(client, 1, signal, key))) return 0;
  let readable = newest;
  for (let gone = 1; gone + 1 < readable;) {
    const middle = Math.floor((gone + readable) / 2);
    if (await isCompacted(client, middle, signal, key)) gone = middle;
    else readable = middle;
  }
  return readable;
}

/** Returns undefined if the key did not exist at that revision. */
export async function readKey(
  client: Client,
  key: Uint8Array,
  revision: number,
  signal?: AbortSignal,
): Promise<KeyValue | undefined> {
  const [row] = (await client.range({ key, revision }, { signal })).kvs;
  return row && decodeKeyValue(row);
}

const pageBytes = 4 * 1024 * 1024;
const pageKeysMax = 4096;

export interface ReadOptions {
  readonly signal?: AbortSignal | undefined;
  /** Receives the number of finished items, and of all items. */
  readonly onProgress?: ((done: number, all: number) => void) | undefined;
}

/** Yields the keys of a range at one revision, in order. The pages adapt to the size of the values. */
export async function* readKeys(
  client: Client,
  range: RequestRange & { readonly keysOnly?: boolean },
  revision: number,
  { signal, onProgress, timeoutMs }: ReadOptions & Pick<RequestOptions, "timeoutMs"> = {},
): AsyncGenerator<KeyValue, void> {
  let limit = 32;
  let done = 0;
  const ask = (key: Uint8Array): Promise<RangeResponse> =>
    client.range({ ...range, key, revision, limit }, { signal, timeoutMs });
  for (let next: Promise<RangeResponse> | undefined = ask(range.key); next !== undefined;) {
    const { kvs, more, count }: RangeResponse = await next;
    const page = kvs.map((row) => decodeKeyValue(row));
    const last = page.at(-1);
    const bytes = kvs.reduce((sum, row) => sum + row.length, 0);
    limit = Math.min(4 * limit, pageKeysMax, Math.ceil((limit * pageBytes) / bytes));
    // The member reads the next page while the caller works on this one. The caller gets its error with the next key.
    next = more && last !== undefined ? ask(keyAfter(last.key)) : undefined;
    next?.catch(() => undefined);
    onProgress?.(done + page.length, done + count);
    done += page.length;
    yield* page;
  }
}

/** Like `readKeys`, without the values. */
export async function* readKeyNames(
  client: Client,
  range: RequestRange,
  revision: number,
): AsyncGenerator<Uint8Array, void> {
  for await (const { key } of readKeys(client, { ...range, keysOnly: true }, revision)) yield key;
}

/** Like `readKeys`, for several ranges. */
export async function* readRanges(
  client: Client,
  ranges: readonly RequestRange[],
  revision: number,
): AsyncGenerator<KeyValue, void> {
  for (const range of ranges) yield* readKeys(client, range, revision);
}
