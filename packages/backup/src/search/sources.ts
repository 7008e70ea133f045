/** Which segments a search reads for some revisions, and the versions in them. */
import { decodeKeyValue } from "@quorate/api";
import type { Backend } from "@quorate/backend";
import type { PastVersion } from "@quorate/keys";
import { isTombstoneKey, mainOf, revisionBound } from "@quorate/mvcc";
import { keyBucket } from "../format/database.ts";
import { decodeChanges, type Recorded } from "../format/events.ts";
import { type Segment, snapshotsOf } from "../format/names.ts";
import { eventsAfter } from "../restore/coverage.ts";

/** The revisions that are taken from one segment. */
export interface Source {
  readonly segment: Segment;
  readonly first: number;
  readonly last: number;
}

/**
 * Returns the sources of the revisions after `after`, the oldest first. Where events are missing, the next snapshot takes
 * their place. It has the last value of each key, and only the changes that the cluster had not compacted.
 */
export function sourcesOf(segments: readonly Segment[], after: number, last: number): Source[] {
  const sources: Source[] = [];
  for (let at = after; at < last;) {
    const events = at === 0 ? [] : eventsAfter(segments, at, last);
    const next =
      events.length > 0
        ? events
        : snapshotsOf(segments)
            .filter((one) => one.last > at)
            .slice(0, 1);
    if (next.length === 0) break;
    for (const segment of next) {
      sources.push({ segment, first: at + 1, last: Math.min(last, segment.last) });
      at = segment.last;
    }
  }
  return sources;
}

export type SearchOrder = "oldestFirst" | "newestFirst";

function toVersion(row: Uint8Array, isDeletion: boolean, revision: number, atMs?: number): PastVersion {
  const kv = decodeKeyValue(row);
  return isDeletion ? { type: "delete", kv: { ...kv, modRevision: revision }, atMs } : { type: "put", kv, atMs };
}

export function* versionsOfEvents(
  revisions: readonly Recorded[],
  { first, last }: Source,
  order: SearchOrder,
): Generator<PastVersion, void> {
  for (const { revision, atMs, changes } of order === "oldestFirst" ? revisions : revisions.toReversed()) {
    if (revision < first || revision > last) continue;
    for (const { row, isDeletion } of decodeChanges(changes)) yield toVersion(row, isDeletion, revision, atMs);
  }
}

export function* versionsOfSnapshot(
  { batch }: Backend,
  { first, last }: Source,
  order: SearchOrder,
): Generator<PastVersion, void> {
  const cursor = batch.cursor(keyBucket);
  const isForward = order === "oldestFirst";
  let hasRow = cursor.seek(revisionBound(isForward ? first : last + 1));
  if (!isForward) hasRow = hasRow ? cursor.prev() : cursor.last();
  for (; hasRow; hasRow = isForward ? cursor.next() : cursor.prev()) {
    const revision = mainOf(cursor.key);
    if (revision < first || revision > last) return;
    yield toVersion(cursor.value, isTombstoneKey(cursor.key), revision);
  }
}
