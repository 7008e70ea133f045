/** Writes the events as rows into a copy of a snapshot. No member runs meanwhile, so no lease can end. */
import type { Backend } from "@quorate/backend";
import { BackupError, LockedPieceError, PieceError, UnrestorableError } from "../errors.ts";
import { addRevision, markExport, withDatabase, writeDatabase } from "../format/database.ts";
import {
  digestOf,
  eventsOf,
  type EventsPiece,
  type History,
  type HistoryName,
  noMark,
  type SnapshotPiece,
  snapshotsOf,
} from "../format/names.ts";
import type { Target } from "../target.ts";
import { timeText } from "../times.ts";
import { mapAhead, type Work } from "../work.ts";
import { type Route, routeTo, spansOf } from "./coverage.ts";
import { nearestText, unrestorable } from "./explain.ts";
import { type Point, pointAt, type Wish } from "./point.ts";

export interface Rebuilt {
  readonly revision: number;
  readonly warnings: readonly string[];
  readonly history: HistoryName;
  /** When the agent has received the revision. */
  readonly atMs: number;
  /** As in `Point`. It is also one of the warnings. */
  readonly doubt: string | undefined;
}

/** Number of pieces that are read at once. */
export const readsMax = 8;

async function* download(target: Target, snapshot: SnapshotPiece, work: Work): AsyncGenerator<Uint8Array, void> {
  let done = 0;
  for await (const chunk of target.read(snapshot)) {
    work.signal.throwIfAborted();
    done += chunk.length;
    work.onProgress("Reading the snapshot:", done, snapshot.bytes, "bytes");
    yield chunk;
  }
}

/** @returns the time of `goal`, and `snapshotMs` of its piece. */
async function replay(
  target: Target,
  route: Route,
  goal: number,
  database: Backend,
  work: Work,
): Promise<{ atMs: number; snapshotMs: number }> {
  const base = route.snapshot.last;
  let { last, lastMs, mark } = route.snapshot;
  let newestMs = 0;
  const read = async (piece: EventsPiece) => ({ piece, ...(await target.readEvents(piece)) });
  for await (const { piece, previous, snapshotMs, leases, revisions } of mapAhead(route.events, readsMax, read)) {
    work.signal.throwIfAborted();
    const shared = revisions[last - piece.first];
    const expected = shared === undefined ? previous : digestOf(shared.changes);
    if (mark !== expected && mark !== noMark && expected !== noMark)
      throw new PieceError(piece.path, `continues another revision ${last} than the piece before it`);
    for (const recorded of revisions.slice(last + 1 - piece.first, goal + 1 - piece.first)) {
      addRevision(database, recorded, leases);
      if (database.isFull) await database.commit();
      last = recorded.revision;
      lastMs = recorded.atMs;
    }
    mark = piece.mark;
    newestMs = snapshotMs;
    work.onProgress("Adding revisions:", last - base, goal - base, "items");
  }
  if (last > base) markExport(database, base, last);
  return { atMs: lastMs, snapshotMs: newestMs };
}

export const identityAdvice = "Name the file with the secret key that belongs to the agent's --encrypt-to.";

function wrongKey(failed: ReadonlyMap<string, PieceError>): UnrestorableError | undefined {
  const locked = [...failed.values()].find((error) => error instanceof LockedPieceError);
  return locked && new UnrestorableError(locked.message, identityAdvice);
}

/** Damage never changes the result: other pieces give the same state, or the rebuild fails. */
export async function rebuild(target: Target, listed: History, wish: Wish, path: string, work: Work): Promise<Rebuilt> {
  const failed = new Map<string, PieceError>();
  const damage = (): string[] => [...failed.values()].filter(({ isGone }) => !isGone).map(({ message }) => message);
  const named = { revision: wish.revision ?? listed.pieces.at(-1)?.last ?? 0, doubt: undefined };
  let point: Point | undefined;
  for (let history = listed; ; ) {
    try {
      point ??= wish.atMs === undefined ? named : await pointAt(target, history, wish.atMs);
      const { revision } = point;
      const route = routeTo(history.pieces, revision, wish.atMs);
      if (route === undefined) throw wrongKey(failed) ?? unrestorable(history, revision, damage());
      const warnings = [
        ...(point.doubt === undefined ? [] : [point.doubt]),
        ...damage().map((text) => `${text}; other pieces were used`),
      ];
      if (route.snapshot.setup !== routeTo(listed.pieces, revision, wish.atMs)?.snapshot.setup)
        warnings.push(`the users and roles are those of revision ${route.snapshot.last}, and may have changed since`);
      await writeDatabase(path, download(target, route.snapshot, work));
      const { atMs, snapshotMs } = await withDatabase(path, "write", (database) =>
        replay(target, route, revision, database, work),
      );
      if (
        snapshotMs > route.snapshot.lastMs &&
        !snapshotsOf(history.pieces).some(({ lastMs }) => lastMs === snapshotMs)
      )
        warnings.push(`the snapshot of ${timeText(snapshotMs)} is lost, so users and roles may be older than the keys`);
      return { history, revision, atMs, warnings, doubt: point.doubt };
    } catch (error) {
      if (!(error instanceof PieceError)) throw error;
      failed.set(error.path, error);
      const lost = history.pieces.find((piece) => piece.path === error.path)?.last ?? 0;
      if (error.isGone || (history.isFolded && !(error instanceof LockedPieceError)))
        history = await target.history(history, { without: failed });
      history = { ...history, pieces: history.pieces.filter((piece) => !failed.has(piece.path)) };
      // Without the times in this piece, an earlier revision would seem to be the wanted one.
      if (point === undefined && !eventsOf(history.pieces).some(({ first, last }) => first <= lost && lost <= last))
        throw wrongKey(failed) ?? new BackupError(error.message, nearestText(spansOf(history.pieces), lost));
    }
  }
}
