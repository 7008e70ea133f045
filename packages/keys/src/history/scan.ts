/**
 * Finds the newest versions of a range with watches, which can only read forwards.
 *
 * Usually one watch reads all revisions. If its events come so densely that they will not fit, it stops. The remaining
 * revisions are then bisected, and the newer half is read first. So the cost follows the size of the result.
 */
import { type Client, FilterType, type WatchEvent } from "@quorate/client";
import { readKey, type ReadOptions, type RequestRange } from "../ranges.ts";
import { type SearchEnd, searchRange, shortBatchRule } from "../search.ts";
import { type KeyVersion, type NewestVersions, versionBytesOf } from "./newest-versions.ts";

/** A watch reads at least this much before its density counts. */
const sampleBytes = 400_000;

/** `onProgress` counts revisions. */
interface ScanOptions extends ReadOptions {
  readonly silenceMs: number;
  /** The oldest revision to read. */
  readonly since: number;
  readonly isDeletedOnly: boolean;
  /** The range is one key, and a request for each version costs less than further watches. */
  readonly prefersReads: boolean;
  /** Also reads the versions that do not fit, so that they are counted. */
  readonly countsAll: boolean;
}

interface ScanEnd extends SearchEnd {
  /** A compaction has dropped revisions between those that the scan has read. */
  readonly isOvertaken: boolean;
}

/** Adds the versions up to the revision `newest`. */
export async function scanVersions(
  client: Client,
  range: RequestRange,
  newest: number,
  versions: NewestVersions,
  { silenceMs, since, isDeletedOnly, signal, onProgress, prefersReads, countsAll }: ScanOptions,
): Promise<ScanEnd> {
  const end = { first: 1, isComplete: true };
  let oldestRead = Infinity;

  async function scan(first: number, last: number): Promise<void> {
    if (versions.isFull && !countsAll) return;
    const found: KeyVersion[] = [];
    let bytes = 0;
    let stoppedAt: number | undefined;
    const onEvents = (events: readonly WatchEvent[]): void => {
      for (const event of events) {
        if (event.kv.modRevision > last) return;
        oldestRead = Math.min(oldestRead, event.kv.modRevision);
        if (versions.isFull) versions.add(event);
        else {
          found.push(event);
          bytes += versionBytesOf(event);
        }
      }
      const from = found[0]?.kv.modRevision ?? first;
      const reached = events.at(-1)?.kv.modRevision ?? first;
      onProgress?.(newest - last + reached - first, newest);
      const factor = (last - from + 1) / (reached - from + 1);
      if (bytes >= sampleBytes && !versions.hasRoomFor(factor * found.length, factor * bytes)) stoppedAt = reached;
    };
    // A filter makes each batch look short.
    const isShort = isDeletedOnly ? undefined : shortBatchRule(client, last);
    const searched = await searchRange(
      client,
      { ...range, fragment: false, filters: isDeletedOnly ? [FilterType.NOPUT] : [] },
      {
        first,
        last,
        silenceMs,
        signal,
        onEvents,
        isLastBatch: async (batch) => {
          if ((await isShort?.(batch)) !== true) return stoppedAt !== undefined;
          stoppedAt = undefined;
          return true;
        },
      },
    );
    if (searched.first > first) end.first = Math.max(end.first, searched.first);
    end.isComplete &&= searched.isComplete;
    if (stoppedAt !== undefined) {
      const middle = Math.floor((stoppedAt + last) / 2);
      await readHalf(middle + 1, last);
      await readHalf(stoppedAt + 1, middle);
    }
    // A compaction may have overtaken the search. The caller reads the values at the compacted revision instead.
    for (const version of found.reverse()) if (version.kv.modRevision >= end.first) versions.add(version);
  }

  async function readHalf(first: number, last: number): Promise<void> {
    if (!prefersReads) return await scan(first, last);
    for (let revision = last; revision >= first && !versions.isFull;) {
      const kv = await readKey(client, range.key, revision, signal);
      if (kv === undefined) return await scan(first, revision);
      if (kv.modRevision >= first) versions.add({ type: "put", kv });
      revision = kv.modRevision - 1;
    }
  }

  await scan(since, newest);
  return { ...end, isOvertaken: oldestRead < end.first };
}
