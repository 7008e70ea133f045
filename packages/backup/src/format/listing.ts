import { type EventsPiece, type History, isUnfinished, parsePiece, type Piece } from "./names.ts";

export interface ListingOptions {
  /** Also join neighbours. Such a piece has the right revisions and times, but cannot be read. */
  readonly isOutline?: boolean;
  /** The paths of pieces that cannot be used. */
  readonly without?: Pick<ReadonlySet<string>, "has">;
  /** The listing is folded each time that it has grown by this number of pieces. */
  readonly foldStep?: number;
}

/**
 * Collects the pieces of one history. A bucket that forbids deletion keeps a small piece for each second next to the
 * merged ones. So a long listing is *folded*: it drops the pieces whose revisions are all in one other piece.
 */
export class Listing {
  readonly #history: string;
  readonly #options: ListingOptions;
  readonly #others: Piece[] = [];
  #events: EventsPiece[] = [];
  #added = 0;
  #isFolded = false;

  constructor(history: string, options: ListingOptions = {}) {
    this.#history = history;
    this.#options = options;
  }

  /** Ignores files with other names. */
  add(names: readonly string[]): this {
    const { without, foldStep = 10_000 } = this.#options;
    for (const name of names) {
      const piece = parsePiece(this.#history, name);
      if (piece === undefined || without?.has(piece.path) === true) continue;
      if (piece.kind === "snapshot" || isUnfinished(piece)) this.#others.push(piece);
      else this.#events.push(piece);
      if (++this.#added % foldStep === 0) this.#fold();
    }
    return this;
  }

  #fold(): void {
    const kept: EventsPiece[] = [];
    for (const piece of this.#events.sort((a, b) => a.first - b.first || b.last - a.last)) {
      const before = kept.at(-1);
      if (before !== undefined && piece.last <= before.last) continue;
      if (before === undefined || this.#options.isOutline !== true || piece.first > before.last + 1) kept.push(piece);
      else kept[kept.length - 1] = { ...piece, first: before.first, firstMs: before.firstMs };
    }
    this.#events = kept;
    this.#isFolded = true;
  }

  finish(): Pick<History, "pieces" | "unfinished" | "isFolded"> {
    if (this.#isFolded) this.#fold();
    const pieces = [...this.#events, ...this.#others.filter((piece) => !isUnfinished(piece))];
    pieces.sort((a, b) => a.last - b.last || a.lastMs - b.lastMs);
    return { pieces, unfinished: this.#others.filter(isUnfinished), isFolded: this.#isFolded };
  }
}
