import { type Client, CompactedError, FilterType } from "@quorate/client";
import { type KeyRange, readHead } from "../cluster.ts";

const revisionsMax = 100_000;
/** A watch of a range does not tell when it has caught up. */
const searchMs = 2000;

/** Helps to find the revision of a mistake. @returns the number of deleted keys by revision, the oldest first. */
export async function lastDeletions(client: Client, range: KeyRange): Promise<Map<number, number>> {
  const { revision } = await readHead(client, undefined, range.key);
  const counts = new Map<number, number>();
  const signal = AbortSignal.timeout(searchMs);
  for (let startRevision = Math.max(1, revision - revisionsMax); !signal.aborted && !counts.has(revision); ) {
    try {
      for await (const { events } of client.watch(
        { ...range, startRevision, filters: [FilterType.NOPUT] },
        { signal },
      )) {
        for (const { kv } of events) counts.set(kv.modRevision, (counts.get(kv.modRevision) ?? 0) + 1);
        if (counts.has(revision)) break;
      }
    } catch (error) {
      if (error instanceof CompactedError) startRevision = error.compactRevision;
      else if (!signal.aborted) throw error;
    }
  }
  return counts;
}
