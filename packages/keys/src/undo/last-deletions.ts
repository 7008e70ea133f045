/** Searches the old revisions of a cluster for deletions, above all to find the revision of a mistake. */
import { decodeKeyValue } from "@quorate/api";
import { bytesOfText, mapAhead, textOfBytes } from "@quorate/base";
import { type Client, FilterType, type WatchEvent } from "@quorate/client";
import { isMarkedForDeletion } from "../kubernetes/objects.ts";
import { isCompacted, isCompactedError, type RequestRange, readHead } from "../ranges.ts";
import { type SearchEnd, searchRange } from "../search.ts";
import type { Deletion } from "./bursts.ts";

const revisionsMax = 100_000;
const readsMax = 32;

export interface Search extends SearchEnd {
  readonly deletions: readonly Deletion[];
}

type Found = Deletion & { readonly isMarked: boolean };

function toFound({ kv: { key, modRevision: deleted }, prevKv }: WatchEvent): Found {
  const created = prevKv?.createRevision ?? 0;
  const written = prevKv?.modRevision ?? 0;
  const isMarked = prevKv !== undefined && isMarkedForDeletion(prevKv);
  return { key: textOfBytes(key), created, written, begun: deleted, marks: [], deleted, isMarked };
}

/** Goes back to the last value without a mark. If that is compacted, only a backup has it. */
async function beforeMark(client: Client, { isMarked, ...deletion }: Found): Promise<Deletion> {
  if (!isMarked) return deletion;
  const key = bytesOfText(deletion.key);
  const revision = deletion.written - 1;
  const { kvs } = await client.range({ key, revision }).catch((error: unknown) => {
    if (isCompactedError(error)) return { kvs: [] };
    throw error;
  });
  const earlier = kvs[0] && decodeKeyValue(kvs[0]);
  return await beforeMark(client, {
    ...deletion,
    written: earlier?.modRevision ?? revision,
    begun: deletion.written,
    marks: [deletion.written, ...deletion.marks],
    isMarked: earlier !== undefined && isMarkedForDeletion(earlier),
  });
}

/** Returns an item for each deletion in the ranges, with the highest first revision of the searches. */
async function findDeletions<Item>(
  client: Client,
  ranges: readonly RequestRange[],
  limits: { readonly first: number; readonly last: number; readonly silenceMs: number },
  toItem: (event: WatchEvent) => Item,
): Promise<SearchEnd & { readonly found: Item[] }> {
  const found: Item[] = [];
  const onEvents = (events: readonly WatchEvent[]): void => {
    for (const event of events) found.push(toItem(event));
  };
  const deletions = { prevKv: true, filters: [FilterType.NOPUT] };
  const ends = await Promise.all(
    ranges.map((range) => searchRange(client, { ...range, ...deletions }, { ...limits, onEvents })),
  );
  return {
    found,
    first: Math.max(...ends.map(({ first }) => first)),
    isComplete: ends.every(({ isComplete }) => isComplete),
  };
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
  const limits = { first: revision + 1, last, silenceMs };
  const { found, isComplete } = await findDeletions(client, ranges, limits, ({ kv }) => textOfBytes(kv.key));
  const wasCompacted = await isCompacted(client, revision, undefined, ranges[0]?.key);
  return { keys: new Set(found), wasCompacted, isComplete: isComplete && !wasCompacted };
}

/** @param silenceMs how long to wait for the next deletion. */
export async function lastDeletions(
  client: Client,
  ranges: readonly RequestRange[],
  silenceMs: number,
): Promise<Search> {
  const { revision: last } = await readHead(client, undefined, ranges[0]?.key);
  const limits = { first: Math.max(1, last - revisionsMax), last, silenceMs };
  const { found, ...end } = await findDeletions(client, ranges, limits, toFound);
  const deletions: Deletion[] = [];
  for await (const deletion of mapAhead(found, readsMax, (one) => beforeMark(client, one))) deletions.push(deletion);
  return { ...end, deletions };
}
