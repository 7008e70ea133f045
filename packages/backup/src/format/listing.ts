import { type EventsSegment, type Timeline, isUnfinished, parseSegment, type Segment } from "./names.ts";

export interface ListingOptions {
  /** Also join neighbours. Such a segment has the right revisions and times, but cannot be read. */
  readonly isOutline?: boolean;
  /** The paths of segments that cannot be used. */
  readonly without?: Pick<ReadonlySet<string>, "has">;
  /** The listing is folded each time that it has grown by this number of segments. */
  readonly foldStep?: number;
}

/**
 * Collects the segments of one timeline. A bucket that forbids deletion keeps a small segment for each second next to the
 * merged ones. So a long listing is *folded*: it drops the segments whose revisions are all in one other segment.
 */
export class SegmentListing {
  readonly #timeline: string;
  readonly #options: ListingOptions;
  readonly #others: Segment[] = [];
  #events: EventsSegment[] = [];
  #added = 0;
  #isFolded = false;

  constructor(timeline: string, options: ListingOptions = {}) {
    this.#timeline = timeline;
    this.#options = options;
  }

  /** Ignores files with other names. */
  add(names: readonly string[]): this {
    const { without, foldStep = 10_000 } = this.#options;
    for (const name of names) {
      const segment = parseSegment(this.#timeline, name);
      if (segment === undefined || without?.has(segment.path) === true) continue;
      if (segment.kind === "snapshot" || isUnfinished(segment)) this.#others.push(segment);
      else this.#events.push(segment);
      if (++this.#added % foldStep === 0) this.#fold();
    }
    return this;
  }

  #fold(): void {
    const kept: EventsSegment[] = [];
    for (const segment of this.#events.sort((a, b) => a.first - b.first || b.last - a.last)) {
      const before = kept.at(-1);
      if (before !== undefined && segment.last <= before.last) continue;
      if (before === undefined || this.#options.isOutline !== true || segment.first > before.last + 1)
        kept.push(segment);
      else kept[kept.length - 1] = { ...segment, first: before.first, firstMs: before.firstMs };
    }
    this.#events = kept;
    this.#isFolded = true;
  }

  finish(): Pick<Timeline, "segments" | "unfinished" | "isFolded"> {
    if (this.#isFolded) this.#fold();
    const segments = [...this.#events, ...this.#others.filter((segment) => !isUnfinished(segment))];
    segments.sort((a, b) => a.last - b.last || a.lastMs - b.lastMs);
    return { segments, unfinished: this.#others.filter(isUnfinished), isFolded: this.#isFolded };
  }
}
