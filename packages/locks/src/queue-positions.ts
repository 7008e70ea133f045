import { PartMeter, type Steps } from "@quorate/base";
import type { Member } from "@quorate/member";
import type { MvccStore } from "@quorate/mvcc";
import { SharedReadings } from "./shared-readings.ts";

/** The time budget is checked after this number of keys. */
const keysPerStep = 1000;

/** The position of a client in its queue, at one revision. */
export interface QueuePosition {
  readonly revision: number;
  /** Whether the client's own key exists. */
  readonly exists: boolean;
  /** The newest key that was created before the client's. Undefined if the client is first. */
  readonly older: OlderKey | undefined;
}

export interface OlderKey {
  readonly key: Uint8Array;
  readonly createRevision: number;
}

/** Returns the end of the range of all keys with this prefix, which must end with a slash. */
export function queueRangeEnd(prefix: Uint8Array): Uint8Array {
  const end = prefix.slice();
  end[end.length - 1] = (end[end.length - 1] as number) + 1;
  return end;
}

/** Finds the positions of clients that wait for a lock or in an election, by the create revisions of their keys. */
export type QueuePositions = SharedReadings<number, QueuePosition>;

export function newQueuePositions(member: Member): QueuePositions {
  return new SharedReadings(member, function* (prefix, createRevisions) {
    const positions = yield* positionsOf(member.stateMachine.store, prefix, createRevisions);
    return (createRevision) => positions.get(createRevision) as QueuePosition;
  });
}

/**
 * Reads a queue once, at the newest revision. Returns the positions by the create revisions of their keys.
 *
 * Each key is the older one for the first position after it, unless a newer key lies between them. Positions without such a key
 * have the same older key as the position before them.
 */
function* positionsOf(
  store: MvccStore,
  prefix: Uint8Array,
  createRevisions: readonly number[],
): Steps<ReadonlyMap<number, QueuePosition>> {
  const { revision } = store;
  const sorted = Float64Array.from(new Set(createRevisions)).sort();
  const existing: Set<number> = new Set();
  const between: (OlderKey | undefined)[] = Array.from({ length: sorted.length });
  const meter = new PartMeter(keysPerStep);
  const release = store.pinNewest();
  try {
    const walk = store.stateWalk(prefix, queueRangeEnd(prefix), revision);
    while (!walk.ended) {
      const state = walk.next();
      if (state !== undefined) {
        const { createRevision } = state;
        const at = firstAfter(sorted, createRevision);
        if (sorted[at - 1] === createRevision) existing.add(createRevision);
        const isOlder = at < sorted.length && createRevision > (between[at]?.createRevision ?? 0);
        if (isOlder) between[at] = { key: walk.key, createRevision };
      }
      if (!meter.add(walk.visited)) continue;
      walk.pause();
      yield;
    }
  } finally {
    release();
  }
  const positions: Map<number, QueuePosition> = new Map();
  let older: OlderKey | undefined;
  for (const [at, createRevision] of sorted.entries()) {
    older = between[at] ?? older;
    positions.set(createRevision, { revision, exists: existing.has(createRevision), older });
    if (meter.add()) yield;
  }
  return positions;
}

/** Returns the index of the first number above `value`. */
function firstAfter(sorted: Float64Array, value: number): number {
  let from = 0;
  let to = sorted.length;
  while (from < to) {
    const middle = (from + to) >> 1;
    if ((sorted[middle] as number) > value) to = middle;
    else from = middle + 1;
  }
  return from;
}
