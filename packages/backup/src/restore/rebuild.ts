/** Writes the events as rows into a copy of a snapshot. No member runs meanwhile, so no lease can end. */
import type { Backend } from "@quorate/backend";
import { mapAhead } from "@quorate/base";
import { BackupError, LockedSegmentError, SegmentError, UnrestorableError } from "../errors.ts";
import { addRevision, authStateOf, markExport, withDatabase, writeDatabase } from "../format/database.ts";
import { fitsSnapshot, lastDigestOf } from "../format/events.ts";
import {
  digestOf,
  eventsOf,
  type EventsSegment,
  type Timeline,
  type TimelineName,
  noMark,
  type SnapshotSegment,
  snapshotsOf,
} from "../format/names.ts";
import { haveSameUsers } from "../format/setup.ts";
import { plainMarkOf } from "../format/trailer.ts";
import { withScratchFile } from "../scratch.ts";
import type { BackupTarget } from "../target.ts";
import { timeText } from "../times.ts";
import type { LongTask } from "../work.ts";
import { type RestoreRoute, routeTo, spansOf } from "./coverage.ts";
import { nearestText, unrestorable } from "./explain.ts";
import { type RestorePoint, pointAt, type RestoreRequest } from "./point.ts";

export interface Rebuilt {
  readonly revision: number;
  /** The last revision up to `revision` for which the users in the database are known to be right. */
  readonly usersRevision: number;
  /** The snapshot from which the database has its users. */
  readonly base: SnapshotSegment;
  readonly warnings: readonly string[];
  readonly timeline: TimelineName;
  /** When the agent has received the revision. */
  readonly atMs: number;
  /** As in `Point`. It is also one of the warnings. */
  readonly doubt: string | undefined;
}

/** Number of segments that are read at once. */
export const readsMax = 8;

async function* download(
  target: BackupTarget,
  snapshot: SnapshotSegment,
  work: LongTask,
): AsyncGenerator<Uint8Array, void> {
  let done = 0;
  for await (const chunk of target.read(snapshot)) {
    work.signal.throwIfAborted();
    done += chunk.length;
    work.onProgress("Reading the snapshot:", done, snapshot.bytes, "bytes");
    yield chunk;
  }
}

/** Reads a snapshot in a temporary file. @throws SegmentError */
export function withSnapshot<Result>(
  target: BackupTarget,
  snapshot: SnapshotSegment,
  work: LongTask,
  use: (database: Backend) => Result | Promise<Result>,
): Promise<Result> {
  return withScratchFile(async (path) => {
    await writeDatabase(path, download(target, snapshot, work));
    return await withDatabase(path, "read", use);
  });
}

/** @returns the time of `goal`, `snapshotMs` of its segment, and `usersRevision`, unless the segments have no `users`. */
async function replay(
  target: BackupTarget,
  route: RestoreRoute,
  goal: number,
  database: Backend,
  work: LongTask,
): Promise<{ atMs: number; snapshotMs: number; usersRevision: number | undefined }> {
  const base = route.snapshot.last;
  let { last, lastMs } = route.snapshot;
  let mark = await plainMarkOf(route.snapshot, database.path);
  let newestMs = 0;
  const auth = authStateOf(database);
  let usersRevision = base;
  let tellsUsers = true;
  const read = async (segment: EventsSegment) => ({ segment, ...(await target.readEvents(segment)) });
  for await (const { segment, previous, snapshotMs, leases, revisions } of mapAhead(route.events, readsMax, read)) {
    work.signal.throwIfAborted();
    const shared = revisions[last - segment.first];
    const expected = shared === undefined ? previous : digestOf(shared.changes);
    if (mark !== expected && mark !== noMark && expected !== noMark)
      throw new SegmentError(segment.path, `continues another revision ${last} than the segment before it`);
    for (const recorded of revisions.slice(last + 1 - segment.first, goal + 1 - segment.first)) {
      addRevision(database, recorded, leases);
      if (database.isFull) await database.commit();
      last = recorded.revision;
      lastMs = recorded.atMs;
      tellsUsers = recorded.users !== undefined;
      if (recorded.users !== undefined && fitsSnapshot(recorded.users, route.snapshot, auth)) usersRevision = last;
    }
    mark = lastDigestOf(revisions);
    newestMs = snapshotMs;
    work.onProgress("Adding revisions:", last - base, goal - base, "items");
  }
  if (last > base) markExport(database, base, last);
  return { atMs: lastMs, snapshotMs: newestMs, usersRevision: tellsUsers ? usersRevision : undefined };
}

/** Tells whether a snapshot after `base` has other users, up to the first one that contains `revision`. */
export function changesSetup({ segments }: Timeline, base: SnapshotSegment, revision: number): boolean {
  const later = snapshotsOf(segments).filter(({ last }) => last > base.last);
  const end = later.find(({ last }) => last >= revision)?.last ?? revision;
  return later.some(({ last, setup }) => last <= end && !haveSameUsers(setup, base.setup));
}

export const identityAdvice = "Name the file with the secret key that belongs to the agent's --encrypt-to.";

function wrongKey(failed: ReadonlyMap<string, SegmentError>): UnrestorableError | undefined {
  const locked = [...failed.values()].find((error) => error instanceof LockedSegmentError);
  return locked && new UnrestorableError(locked.message, identityAdvice);
}

/** Damage never changes the result: other segments give the same state, or the rebuild fails. */
export async function rebuild(
  target: BackupTarget,
  listed: Timeline,
  request: RestoreRequest,
  path: string,
  work: LongTask,
): Promise<Rebuilt> {
  const failed = new Map<string, SegmentError>();
  const damage = (): string[] => [...failed.values()].filter(({ isGone }) => !isGone).map(({ message }) => message);
  const named = { revision: request.revision ?? listed.segments.at(-1)?.last ?? 0, doubt: undefined };
  let point: RestorePoint | undefined;
  for (let timeline = listed; ;) {
    try {
      point ??= request.atMs === undefined ? named : await pointAt(target, timeline, request.atMs);
      const { revision } = point;
      const route = routeTo(timeline.segments, revision, request.atMs);
      if (route === undefined) throw wrongKey(failed) ?? unrestorable(timeline, revision, damage());
      const warnings = [
        ...(point.doubt === undefined ? [] : [point.doubt]),
        ...damage().map((text) => `${text}; other segments were used`),
      ];
      await writeDatabase(path, download(target, route.snapshot, work));
      const { atMs, snapshotMs, usersRevision } = await withDatabase(path, "write", (database) =>
        replay(target, route, revision, database, work),
      );
      const isLost =
        snapshotMs > route.snapshot.lastMs &&
        !snapshotsOf(timeline.segments).some(({ lastMs }) => lastMs === snapshotMs);
      if (isLost) warnings.push(`the snapshot of ${timeText(snapshotMs)} is lost`);
      const bySnapshots = isLost || changesSetup(listed, route.snapshot, revision) ? route.snapshot.last : revision;
      const users = { base: route.snapshot, usersRevision: usersRevision ?? bySnapshots };
      return { timeline, revision, ...users, atMs, warnings, doubt: point.doubt };
    } catch (error) {
      if (!(error instanceof SegmentError)) throw error;
      failed.set(error.path, error);
      const lost = timeline.segments.find((segment) => segment.path === error.path)?.last ?? 0;
      if (error.isGone || (timeline.isFolded && !(error instanceof LockedSegmentError)))
        timeline = await target.timeline(timeline, { without: failed });
      timeline = { ...timeline, segments: timeline.segments.filter((segment) => !failed.has(segment.path)) };
      // Without the times in this segment, an earlier revision would seem to be the wanted one.
      if (point === undefined && !eventsOf(timeline.segments).some(({ first, last }) => first <= lost && lost <= last))
        throw wrongKey(failed) ?? new BackupError(error.message, nearestText(spansOf(timeline.segments), lost));
    }
  }
}
