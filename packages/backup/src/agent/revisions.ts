/** The revisions of a cluster, complete and without gaps, from one watch of all keys. */
import { encodeKeyValue } from "@quorate/api";
import { hexId } from "@quorate/base";
import { type Client, ClientError, CompactedError, isTemporary, Status, type WatchEvent } from "@quorate/client";
import { allKeys, isCompacted, isCompactedError } from "@quorate/keys";
import { type RowChange, encodeChanges, type Recorded } from "../format/events.ts";
import { jumpMark } from "../format/marks.ts";
import { digestOf, noMark, type Tail } from "../format/names.ts";
import type { AgentContext } from "./context.ts";
import type { Overlap } from "./decisions.ts";

export type Revision = Pick<Recorded, "revision" | "changes">;

function toRevisions(events: readonly WatchEvent[]): Revision[] {
  const revisions: Revision[] = [];
  let changes: RowChange[] = [];
  for (const [at, { type, kv }] of events.entries()) {
    const isDeletion = type === "delete";
    changes.push({ isDeletion, row: encodeKeyValue(isDeletion ? { key: kv.key } : kv) });
    if (events[at + 1]?.kv.modRevision === kv.modRevision) continue;
    revisions.push({ revision: kv.modRevision, changes: encodeChanges(changes) });
    changes = [];
  }
  return revisions;
}

/**
 * Yields the revisions from `first` on. It fails when its stream is lost, because the next member could belong to a
 * restored cluster.
 *
 * @throws CompactedError, also where a member would skip compacted events in silence.
 */
async function* watchRevisions(
  client: Client,
  clusterId: string,
  first: number,
  signal: AbortSignal,
): AsyncGenerator<Revision[], void> {
  const lost = new AbortController();
  let hasStarted = false;
  const onInterrupted = (error: unknown): void => {
    // Before the start, the client may only have to renew its token.
    if (hasStarted || isTemporary(error)) lost.abort(error);
  };
  const options = { signal: AbortSignal.any([signal, lost.signal]), announcesStarts: true, onInterrupted };
  // The status comes only from the given endpoints, which may be down.
  const status = await client.status({ signal, timeoutMs: 1000 }).catch(() => undefined);
  const dropsDeletions = status === undefined || /^3\.[0-5]\./.test(status.version);
  let next = first;
  try {
    for await (const { header, events, isStart } of client.watch({ ...allKeys, startRevision: first }, options)) {
      if (isStart === true && (hasStarted || ![clusterId, "0"].includes(hexId(header.clusterId))))
        throw new ClientError(Status.unavailable, "the watch has moved to another member", "");
      hasStarted = true;
      if (events.length === 0) continue;
      // Older versions of etcd drop the deletions of the revision at which they compact, and still serve its puts.
      const mayLackDeletions = dropsDeletions && (next === first || next < header.revision);
      if (mayLackDeletions && (await isCompacted(client, next - 1, signal))) throw new CompactedError(next);
      const revisions = toRevisions(events);
      for (const { revision } of revisions) if (revision !== next++) throw new CompactedError(revision);
      yield revisions;
    }
  } catch (error) {
    throw lost.signal.aborted ? lost.signal.reason : error;
  }
}

/** Like `watchRevisions`. The stream first repeats the tail, which proves that it continues the same timeline. */
export async function* revisionsAfter(
  { client, target, signal }: AgentContext,
  clusterId: string,
  { last, mark }: Tail,
  onRepeated: (digest: string) => void,
): AsyncGenerator<Revision[], void> {
  const first = mark === noMark || mark === jumpMark ? last + 1 : last;
  for await (const revisions of watchRevisions(client, clusterId, first, signal)) {
    const repeated = revisions[0]?.revision === last ? revisions.shift() : undefined;
    if (repeated !== undefined) {
      if (target.marks.compare(mark, last, repeated.changes) === "different")
        throw new Error("the cluster was replaced");
      onRepeated(digestOf(repeated.changes));
    }
    yield revisions;
  }
}

/** Reads the last revision of the target from the cluster again. */
export async function findOverlap(
  { client, target, signal, stallMs }: AgentContext,
  clusterId: string,
  tail: Tail,
): Promise<Overlap> {
  if (tail.mark === jumpMark || (await isCompacted(client, Math.max(1, tail.last - 1), signal))) return "unknown";
  // Every timeline begins without keys.
  if (tail.last === 1) return "same";
  if (tail.mark === noMark) return "different";
  const late = new AbortController();
  const timer = setTimeout(() => late.abort(), stallMs);
  try {
    for await (const [found] of watchRevisions(client, clusterId, tail.last, AbortSignal.any([signal, late.signal])))
      return found === undefined ? "different" : target.marks.compare(tail.mark, tail.last, found.changes);
  } catch (error) {
    if (!isCompactedError(error) && !late.signal.aborted) throw error;
  } finally {
    clearTimeout(timer);
  }
  return "unknown";
}
