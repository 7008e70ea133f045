/** Reads of a running cluster, with etcd's API only. */
import { decodeKeyValue, type KeyValue, KvError } from "@quorate/api";
import { compareBytes, concatBytes, equalBytes, hexId } from "@quorate/base";
import { type Client, ClientError, prefixEnd, Status } from "@quorate/client";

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

/** Returns the ranges of prefixes in order, without those inside another one. */
export function rangesOfPrefixes(prefixes: readonly Uint8Array[]): RequestRange[] {
  const ranges = prefixes.toSorted(compareBytes).map((key) => ({ key, rangeEnd: prefixEnd(key) }));
  return ranges.filter(({ key }, at) => !ranges.slice(0, at).some((range) => isInRequestRange(range, key)));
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

const pageBytes = 4 * 1024 * 1024;
const pageKeysMax = 4096;

/** Yields the keys of a range at one revision, in order. The pages adapt to the size of the values. */
export async function* readKeys(
  client: Client,
  range: RequestRange,
  revision: number,
  signal?: AbortSignal,
): AsyncGenerator<KeyValue, void> {
  for (let { key } = range, limit = 32; ; ) {
    const { kvs, more } = await client.range({ ...range, key, revision, limit }, { signal });
    const page = kvs.map((row) => decodeKeyValue(row));
    yield* page;
    const last = page.at(-1);
    if (!more || last === undefined) return;
    key = concatBytes([last.key, zero]);
    const bytes = kvs.reduce((sum, row) => sum + row.length, 0);
    limit = Math.min(4 * limit, pageKeysMax, Math.ceil((limit * pageBytes) / bytes));
  }
}
