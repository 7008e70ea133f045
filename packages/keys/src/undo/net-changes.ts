/** Finds what some revisions have changed. All ways give the same plan, and differ only in their cost. */
import type { KeyValue } from "@quorate/api";
import { textOfBytes } from "@quorate/base";
import type { Client, WatchEvent } from "@quorate/client";
import { KeysError } from "../errors.ts";
import { copyOfVersion, type KeyPast } from "../past.ts";
import { differencesOf } from "../plan.ts";
import { isCompacted, readRanges, type RequestRange } from "../ranges.ts";
import { searchRange } from "../search.ts";
import { spanWith, type UndoSpan } from "./revision-spans.ts";

/** The states of a key before its first change by the revisions, and after its last one. */
export interface NetChange {
  readonly key: Uint8Array;
  readonly before: KeyValue | undefined;
  readonly after: KeyValue | undefined;
  /** Another revision has changed the key between the two. */
  readonly isInterleaved: boolean;
}

export const isSameVersion = (a: KeyValue | undefined, b: KeyValue | undefined): boolean =>
  a?.modRevision === b?.modRevision;

function addChange(changes: Map<string, NetChange>, change: Omit<NetChange, "isInterleaved">): void {
  const name = textOfBytes(change.key);
  const earlier = changes.get(name);
  const isInterleaved =
    earlier !== undefined && (earlier.isInterleaved || !isSameVersion(earlier.after, change.before));
  const { before } = earlier ?? change;
  if (before === undefined && change.after === undefined && !isInterleaved) changes.delete(name);
  else changes.set(name, { ...change, before, isInterleaved });
}

/** Reads all keys of the ranges before and after each span. */
export async function changesByReads(
  client: Client,
  ranges: readonly RequestRange[],
  spans: readonly UndoSpan[],
): Promise<NetChange[]> {
  const changes = new Map<string, NetChange>();
  for (const { first, last } of spans) {
    // Revision 1 is the empty store, and a read of revision 0 would get the newest one.
    const earlier = readRanges(client, ranges, Math.max(1, first - 1));
    const found = await differencesOf(earlier, readRanges(client, ranges, last), undefined, isSameVersion);
    for (const { key, wanted, now } of found) addChange(changes, { key, before: wanted, after: now });
  }
  return [...changes.values()];
}

/** Reads all events of the ranges from the first span to the last one. Returns undefined if some may be missing. */
export async function changesByWatch(
  client: Client,
  ranges: readonly RequestRange[],
  spans: readonly UndoSpan[],
  silenceMs: number,
): Promise<NetChange[] | undefined> {
  const bySpan = new Map(spans.map((span) => [span, new Map<string, NetChange>()]));
  const onEvents = (events: readonly WatchEvent[]): void => {
    for (const { type, kv, prevKv } of events) {
      const span = spanWith(spans, kv.modRevision);
      const ofSpan = span && bySpan.get(span);
      if (ofSpan !== undefined)
        addChange(ofSpan, { key: kv.key, before: prevKv, after: type === "put" ? kv : undefined });
    }
  };
  const search = { first: spans[0]?.first ?? 1, last: spans.at(-1)?.last ?? 0, silenceMs, onEvents };
  const ends = await Promise.all(ranges.map((range) => searchRange(client, { ...range, prevKv: true }, search)));
  // After a compaction, an event lacks its previous value, and looks like the creation of its key.
  if (await isCompacted(client, Math.max(1, search.first - 1), undefined, ranges[0]?.key)) return undefined;
  const changes = new Map<string, NetChange>();
  for (const ofSpan of bySpan.values()) for (const change of ofSpan.values()) addChange(changes, change);
  return ends.every(({ isComplete }) => isComplete) ? [...changes.values()] : undefined;
}

export interface ReplayedChanges {
  readonly changes: NetChange[];
  /** The keys that other revisions have written after their first change, by `textOfBytes`. */
  readonly writtenAgain: ReadonlySet<string>;
}

/** Replays the ranges from the first span up to the revision `last`. @throws KeysError */
export async function changesByReplay(
  past: KeyPast,
  ranges: readonly RequestRange[],
  spans: readonly UndoSpan[],
  last: number,
): Promise<ReplayedChanges> {
  const first = spans[0]?.first ?? 1;
  const end = spans.at(-1)?.last ?? 0;
  const states = new Map<string, KeyValue | undefined>();
  const changes = new Map<string, NetChange>();
  const writtenAgain = new Set<string>();
  const isComplete = await past.replay({ ranges, first, last }, ({ type, kv }) => {
    const name = textOfBytes(kv.key);
    const isUndone = spanWith(spans, kv.modRevision) !== undefined;
    if (!isUndone && changes.has(name)) writtenAgain.add(name);
    if (kv.modRevision > end) return;
    const own = copyOfVersion(kv);
    const after = type === "put" ? own : undefined;
    if (isUndone) addChange(changes, { key: own.key, before: states.get(name), after });
    if (after === undefined) states.delete(name);
    else states.set(name, after);
  });
  if (isComplete) return { changes: [...changes.values()], writtenAgain };
  throw new KeysError(
    `the backup lacks some revisions from ${first} on`,
    `Nothing was changed. Replace --revisions with \`--to-revision ${first - 1} --deleted-only\`, and choose a narrow prefix.`,
  );
}
