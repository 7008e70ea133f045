/** Finds the history and the revision that a user means. */
import { invariant } from "@quorate/base";
import { BackupError } from "../errors.ts";
import type { Recorded } from "../format/events.ts";
import { eventsOf, type History, type Piece } from "../format/names.ts";
import type { Target } from "../target.ts";
import { skewMsMax, timeText } from "../times.ts";
import { spansOf } from "./coverage.ts";
import { holeText, nearestText } from "./explain.ts";

/** Without a revision and a time, it means the newest state. */
export interface Wish {
  readonly revision?: number | undefined;
  readonly atMs?: number | undefined;
  /** The name or the number of a history. */
  readonly history?: string | undefined;
}

function fitting(histories: readonly History[], { revision, atMs, history }: Wish): History[] {
  if (history !== undefined)
    return histories.filter(({ name, number }) => name === history || number === Number(history));
  const begun = histories.filter(({ pieces }) => {
    const { first = 0, firstMs = 0 } = spansOf(pieces)[0] ?? {};
    return first <= (revision ?? first) && firstMs <= (atMs ?? firstMs);
  });
  const having = begun.filter(({ pieces }) => revision !== undefined && revision <= (pieces.at(-1)?.last ?? 0));
  if (having.length > 0) return having;
  return begun.length > 0 ? begun.slice(-1) : histories.slice(0, 1);
}

/** If no history has the point, it returns the nearest one. @throws BackupError */
export function chooseHistory(histories: readonly History[], wish: Wish): History {
  const found = fitting(histories, wish);
  if (found[0] !== undefined && found.length === 1) return found[0];
  const names = (found.length === 0 ? histories : found).map(({ name }) => name).join(", ");
  throw new BackupError(
    found.length === 0
      ? `the backup has no history ${JSON.stringify(wish.history)}`
      : "several histories fit, because a restored cluster has repeated revisions",
    `Choose one of ${names} with --history. \`quoratectl backup list\` shows their times.`,
  );
}

export interface Point {
  readonly revision: number;
  /** Why later revisions may be from before the time too. */
  readonly doubt: string | undefined;
}

/**
 * Finds a revision up to `revision` that was received after the time. Then one of the two has a wrong time. A time that
 * is still in the future is known to be the wrong one.
 */
async function findLater(
  target: Target,
  pieces: readonly Piece[],
  revision: number,
  atMs: number,
): Promise<Recorded | undefined> {
  const fromMs = atMs + skewMsMax;
  const toMs = Date.now() + skewMsMax;
  for (const piece of eventsOf(pieces)) {
    if (piece.first > revision || piece.lastMs <= fromMs || piece.firstMs > toMs) continue;
    const { revisions } = await target.readEvents(piece);
    const later = revisions.find((one) => one.revision <= revision && !one.isLate && one.atMs > fromMs);
    if (later !== undefined) return later;
  }
  return undefined;
}

/** Tells whether the time of a revision is after that of a later revision, or in the future. */
const isAhead = ({ revision, atMs }: Recorded, pieces: readonly Piece[]): boolean =>
  atMs - skewMsMax > Date.now() || pieces.some(({ last, lastMs }) => last >= revision && atMs - skewMsMax > lastMs);

/** Returns the highest revision that an agent had received at a time. @throws BackupError, PieceError */
export async function pointAt(target: Target, { name, pieces }: History, atMs: number): Promise<Point> {
  let revision = pieces.findLast(({ lastMs }) => lastMs <= atMs)?.last ?? 0;
  const punctual = new Map<number, Recorded>();
  for (const piece of eventsOf(pieces)) {
    if (piece.last <= revision || (piece.firstMs > atMs && piece.first > revision + 1)) continue;
    for (const recorded of (await target.readEvents(piece)).revisions) {
      if (recorded.atMs <= atMs) revision = Math.max(revision, recorded.revision);
      else if (!recorded.isLate) punctual.set(recorded.revision, recorded);
    }
  }
  const spans = spansOf(pieces);
  const start = spans[0];
  const end = spans.at(-1);
  invariant(start !== undefined && end !== undefined, "a history has pieces");
  const time = timeText(atMs);
  if (revision < start.first) throw new BackupError(`the backup begins after ${time}`, nearestText(spans, 0));
  const hole = spans.find(({ state, first }) => state !== "restorable" && first === revision + 1);
  if (hole !== undefined && atMs > hole.firstMs)
    throw new BackupError(`the state of ${time} is unknown: ${holeText(name, hole)}`, nearestText(spans, hole.first));
  const next = punctual.get(revision + 1);
  const odd = next !== undefined && isAhead(next, pieces) ? next : await findLater(target, pieces, revision, atMs);
  if (odd !== undefined) {
    throw new BackupError(
      `the state of ${time} is unknown, because a clock was wrong: revision ${odd.revision} has the time ${timeText(odd.atMs)}`,
      `Name the state with --to-revision. The last revision with an earlier time than yours is ${revision}.`,
    );
  }
  if (next !== undefined) return { revision, doubt: undefined };
  const doubt =
    revision === end.last
      ? `this history has no write after ${timeText(end.lastMs)}. If no agent ran after that, later writes are missing`
      : `no agent was following when revision ${revision + 1} was written, or its clock had jumped, so that may have been before ${time}`;
  return { revision, doubt };
}
