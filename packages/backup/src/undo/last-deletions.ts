/** Searches the old revisions of a cluster for deletions, above all to find the revision of a mistake. */
import { decodeKeyValue } from "@quorate/api";
import { copyBytes, textOfBytes } from "@quorate/base";
import { type Client, CompactedError, FilterType, type WatchEvent } from "@quorate/client";
import { isCompacted, isCompactedError, type RequestRange, readHead } from "../cluster.ts";
import { mapAhead } from "../work.ts";
import { type Burst, burstsOf, type Deletion } from "./bursts.ts";
import { isMarkedForDeletion } from "./kubernetes.ts";

const revisionsMax = 100_000;
const progressMs = 200;
const burstsMax = 5;
const readsMax = 32;

export interface Search {
  readonly bursts: readonly Burst[];
  /** The search began with this revision. */
  readonly first: number;
  /** False if the member fell silent, and has not confirmed the end. Old versions of etcd cannot confirm it. */
  readonly isComplete: boolean;
}

/** `key` is set only if the last value of the key was marked for deletion. */
type Found = Deletion & { readonly key?: Uint8Array };

function toFound({ kv: { key, modRevision: deleted }, prevKv }: WatchEvent): Found {
  const created = prevKv?.createRevision ?? 0;
  const written = prevKv?.modRevision ?? 0;
  const isMarked = prevKv !== undefined && isMarkedForDeletion(prevKv.value);
  return { created, written, begun: deleted, deleted, ...(isMarked && { key: copyBytes(key) }) };
}

/** Goes back to the last value without a mark. If that is compacted, only a backup has it. */
async function beforeMark(client: Client, { key, ...deletion }: Found): Promise<Deletion> {
  if (key === undefined) return deletion;
  const revision = deletion.written - 1;
  const { kvs } = await client.range({ key, revision }).catch((error: unknown) => {
    if (isCompactedError(error)) return { kvs: [] };
    throw error;
  });
  const earlier = kvs[0] && decodeKeyValue(kvs[0]);
  const found = { ...deletion, written: earlier?.modRevision ?? revision, begun: deletion.written };
  return earlier !== undefined && isMarkedForDeletion(earlier.value)
    ? await beforeMark(client, { ...found, key })
    : found;
}

type Findings<Item> = Omit<Search, "bursts"> & { readonly found: Item[] };

async function searchRange<Item>(
  client: Client,
  range: RequestRange,
  revisions: { readonly first: number; readonly last: number },
  silenceMs: number,
  toItem: (event: WatchEvent) => Item,
): Promise<Findings<Item>> {
  const { first, last } = revisions;
  const found: Item[] = [];
  const silence = new AbortController();
  const timer = setTimeout(() => silence.abort(), silenceMs);
  try {
    const request = { ...range, startRevision: first, prevKv: true, filters: [FilterType.NOPUT] };
    for await (const { header, events } of client.watch(request, { signal: silence.signal })) {
      for (const event of events) found.push(toItem(event));
      if ((events.at(-1)?.kv.modRevision ?? header.revision) >= last) return { found, first, isComplete: true };
      if (events.length > 0) timer.refresh();
    }
  } catch (error) {
    if (error instanceof CompactedError)
      return await searchRange(client, range, { first: error.compactRevision, last }, silenceMs, toItem);
    if (!silence.signal.aborted) throw error;
  } finally {
    clearTimeout(timer);
  }
  return { found, first, isComplete: false };
}

function withProgress<Result>(client: Client, searches: readonly Promise<Result>[]): Promise<Result[]> {
  const asking = setInterval(() => client.requestProgress(), progressMs);
  return Promise.all(searches).finally(() => clearInterval(asking));
}

/** Returns the keys that were deleted after a revision, by `textOfBytes`. After a compaction, the result is not complete. */
export async function keysDeletedAfter(
  client: Client,
  ranges: readonly RequestRange[],
  revision: number,
  silenceMs: number,
): Promise<Pick<Search, "isComplete"> & { readonly keys: Set<string>; readonly wasCompacted: boolean }> {
  const { revision: last } = await readHead(client, undefined, ranges[0]?.key);
  if (last <= revision) return { keys: new Set(), isComplete: true, wasCompacted: false };
  const search = (range: RequestRange): Promise<Findings<string>> =>
    searchRange(client, range, { first: revision + 1, last }, silenceMs, ({ kv }) => textOfBytes(kv.key));
  const searches = await withProgress(client, ranges.map(search));
  const wasCompacted = await isCompacted(client, revision, undefined, ranges[0]?.key);
  return {
    keys: new Set(searches.flatMap(({ found }) => found)),
    wasCompacted,
    isComplete: !wasCompacted && searches.every(({ isComplete }) => isComplete),
  };
}

/** @param silenceMs how long to wait for the next deletion. */
export async function lastDeletions(
  client: Client,
  ranges: readonly RequestRange[],
  silenceMs: number,
): Promise<Search> {
  const { revision: last } = await readHead(client, undefined, ranges[0]?.key);
  const revisions = { first: Math.max(1, last - revisionsMax), last };
  const searches = await withProgress(
    client,
    ranges.map((range) => searchRange(client, range, revisions, silenceMs, toFound)),
  );
  const deletions: Deletion[] = [];
  const found = searches.flatMap((search) => search.found);
  for await (const deletion of mapAhead(found, readsMax, (one) => beforeMark(client, one))) deletions.push(deletion);
  return {
    bursts: burstsOf(deletions, burstsMax),
    first: Math.max(...searches.map(({ first }) => first)),
    isComplete: searches.every(({ isComplete }) => isComplete),
  };
}
