/** Finds rows that a rebuilt database lacks, because its snapshot is compacted. */
import { mapAhead } from "@quorate/base";
import type { Client } from "@quorate/client";
import { readKeys, type RequestRange } from "@quorate/keys";
import { SegmentError } from "../errors.ts";
import { decodeChanges, type Recorded } from "../format/events.ts";
import { digestOf, type EventsSegment, eventsOf, type Timeline } from "../format/names.ts";
import type { BackupTarget } from "../target.ts";
import { readsMax } from "./rebuild.ts";

/** Returns the revisions in `(after, last]` that have written the state which keys have in the cluster at `revision`. */
export async function revisionsInUse(
  client: Client,
  ranges: readonly RequestRange[],
  { after, last, revision }: Readonly<Record<"after" | "last" | "revision", number>>,
  signal: AbortSignal,
): Promise<Set<number>> {
  const revisions = new Set<number>();
  for (const range of after < last ? ranges : []) {
    for await (const { modRevision } of readKeys(client, range, revision, { signal }))
      if (modRevision > after && modRevision <= last) revisions.add(modRevision);
  }
  return revisions;
}

function hasAny({ first, last }: EventsSegment, revisions: ReadonlySet<number>): boolean {
  for (let revision = first; revision <= last; revision++) if (revisions.has(revision)) return true;
  return false;
}

/** Returns the digests of the rows of some revisions. It leaves out those of segments that cannot be read. */
export async function recordedRows(
  target: BackupTarget,
  timeline: Timeline,
  revisions: ReadonlySet<number>,
  signal: AbortSignal,
): Promise<Set<string>> {
  const read = async (segment: EventsSegment): Promise<readonly Recorded[]> => {
    try {
      return (await target.readEvents(segment)).revisions.filter(({ revision }) => revisions.has(revision));
    } catch (error) {
      if (error instanceof SegmentError) return [];
      throw error;
    }
  };
  const digests = new Set<string>();
  if (revisions.size === 0) return digests;
  const segments = eventsOf(timeline.segments).filter((segment) => hasAny(segment, revisions));
  for await (const recorded of mapAhead(segments, readsMax, read)) {
    signal.throwIfAborted();
    for (const { changes } of recorded) for (const { row } of decodeChanges(changes)) digests.add(digestOf(row));
  }
  return digests;
}
