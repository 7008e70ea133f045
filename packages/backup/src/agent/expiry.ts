/**
 * What may be pruned. No wall clock decides this, because one wrong start would delete the past for good. The age of a
 * piece is the time that agents have measured with monotonic clocks since they first saw it. It is never above the true age.
 */
import { type History, isUnfinished, type Piece, snapshotsOf } from "../format/names.ts";
import type { Numbers } from "../format/records.ts";
import { heldHistories } from "../restore/held.ts";
import { dayMs } from "../times.ts";

const checksumOf = ({ path }: Piece): string => path.slice(path.lastIndexOf("-") + 1);

/** Each stored age is a lower bound by itself, so agents may overwrite each other's file. */
export class Ages {
  /** By the monotonic clock. */
  #bornMs: ReadonlyMap<string, number> = new Map();

  /** @param nowMs a time after `histories` and `stored` were read. */
  see(histories: readonly History[], stored: Numbers, nowMs: number): void {
    const aged = histories.flatMap(({ pieces, unfinished }) => [
      ...snapshotsOf(pieces),
      ...pieces.slice(-1),
      ...unfinished,
    ]);
    const bornMs = (key: string): number => Math.min(this.#bornMs.get(key) ?? nowMs, nowMs - (stored[key] ?? 0));
    this.#bornMs = new Map(aged.map(checksumOf).map((key) => [key, bornMs(key)]));
  }

  of(piece: Piece, nowMs: number): number {
    return nowMs - (this.#bornMs.get(checksumOf(piece)) ?? nowMs);
  }

  toRecord(nowMs: number): Numbers {
    return Object.fromEntries([...this.#bornMs].map(([key, bornMs]) => [key, Math.floor(nowMs - bornMs)]));
  }
}

/** Returns the test for the pieces of `history` that no state of the last `keepMs` needs. */
export function expiryOf(
  history: History,
  histories: readonly History[],
  ageOf: (piece: Piece) => number,
  keepMs: number,
): (piece: Piece) => boolean {
  if (heldHistories(histories).some(({ name }) => name === history.name)) return () => false;
  const isOld = (piece: Piece): boolean => ageOf(piece) >= keepMs;
  const end = history.pieces.at(-1);
  const isReplaced = histories.some(({ number, pieces }) => number > history.number && snapshotsOf(pieces).some(isOld));
  const isOver = isReplaced && end !== undefined && isOld(end);
  const base = isOver ? undefined : snapshotsOf(history.pieces).findLast(isOld);
  const upTo = (isOver ? end : base)?.last ?? 0;
  return (piece) => {
    if (isUnfinished(piece)) return isOver || ageOf(piece) >= dayMs;
    return piece.last <= upTo && (piece.kind === "events" || (piece.path !== base?.path && isOld(piece)));
  };
}

const keepMsDefault = 14 * dayMs;

/** For a target that has no stored period. Undefined if an earlier agent must have had a longer one than the default. */
export function defaultKeepMs(histories: readonly History[]): number | undefined {
  const pieces = histories.flatMap((one) => one.pieces);
  const second = snapshotsOf(pieces)[1];
  const end = pieces.at(-1);
  const isLonger = second !== undefined && end !== undefined && end.lastMs - second.lastMs > keepMsDefault + dayMs;
  return isLonger ? undefined : keepMsDefault;
}
