/** Reads the versions of keys from one timeline. It holds only a few segments in memory at a time. */
import { equalBytes, mapAhead } from "@quorate/base";
import { copyOfVersion, isInRequestRange, type KeyPast, type PastVersion, type ReplayRequest } from "@quorate/keys";
import { LockedSegmentError, SegmentError, UnrestorableError } from "../errors.ts";
import { digestOf, noMark, snapshotsOf, type Tail, type Timeline } from "../format/names.ts";
import { type Events, lastDigestOf } from "../format/events.ts";
import { plainMarkOf } from "../format/trailer.ts";
import { routeTo, spansOf } from "../restore/coverage.ts";
import { gapText, unrestorable } from "../restore/explain.ts";
import { pointAt } from "../restore/point.ts";
import { identityAdvice, withSnapshot } from "../restore/rebuild.ts";
import type { BackupTarget } from "../target.ts";
import type { LongTask } from "../work.ts";
import { type SearchOrder, type Source, sourcesOf, versionsOfEvents, versionsOfSnapshot } from "./sources.ts";

/** Each can have 8 MiB. */
const readsMax = 4;

/** Returns false to end the search. */
type Visitor = (version: PastVersion, source: Source) => boolean;

/** The last revision of a source that was read, with its plain digest. */
type SourceEnd = Pick<Tail, "last" | "mark">;

/** @throws SegmentError if the events do not continue the source before them, as in `rebuild`. */
function checkContinuation(before: SourceEnd | undefined, { segment }: Source, { previous, revisions }: Events): void {
  if (before === undefined) return;
  const shared = revisions.find(({ revision }) => revision === before.last);
  const marks = [before.mark, shared === undefined ? previous : digestOf(shared.changes)];
  if (marks[0] !== marks[1] && !marks.includes(noMark))
    throw new SegmentError(segment.path, `continues another revision ${before.last} than the segment before it`);
}

export class BackupPast implements KeyPast {
  /** Why changes may be missing in what was read so far. Each is a clause for the user. */
  readonly warnings: Set<string> = new Set();
  /** The revision of the oldest snapshot. */
  readonly first: number;
  readonly last: number;
  readonly #target: BackupTarget;
  readonly #work: LongTask;
  readonly #failed = new Map<string, SegmentError>();
  #timeline: Timeline;

  constructor(target: BackupTarget, timeline: Timeline, work: LongTask) {
    this.#target = target;
    this.#timeline = timeline;
    this.#work = work;
    this.last = timeline.segments.at(-1)?.last ?? 0;
    this.first = snapshotsOf(timeline.segments)[0]?.last ?? this.last;
  }

  async lastDeletionOf(key: Uint8Array, last: number = this.last, first = 0): Promise<PastVersion | undefined> {
    let found: PastVersion | undefined;
    await this.newestFirst(last, (version) => {
      if (version.kv.modRevision < first) return false;
      if (version.type === "delete" && equalBytes(version.kv.key, key))
        found = { ...version, kv: copyOfVersion(version.kv) };
      return found === undefined;
    });
    return found;
  }

  async knownSince(revision: number): Promise<number> {
    const span = spansOf(this.#timeline.segments).find(({ first, last }) => first < revision && revision <= last);
    return span?.state === "restorable" ? span.first + 1 : revision;
  }

  /** @throws BackupError */
  async revisionAt(atMs: number): Promise<number> {
    const { revision, doubt } = await pointAt(this.#target, this.#timeline, atMs);
    if (doubt !== undefined) this.warnings.add(doubt);
    return revision;
  }

  /** @returns false if changes may be missing among those that it has visited. */
  async newestFirst(last: number, visit: Visitor): Promise<boolean> {
    let reached = last;
    await this.#withIntactSegments(({ segments }) =>
      this.#read(sourcesOf(segments, 0, reached).reverse(), "newestFirst", visit, ({ first }) => (reached = first - 1)),
    );
    return this.#hasAll(reached + 1, last);
  }

  async replay({ ranges, first, last, wants }: ReplayRequest, visit: (version: PastVersion) => void): Promise<boolean> {
    const visitWanted = (version: PastVersion): boolean => {
      const { key } = version.kv;
      if (ranges.some((range) => isInRequestRange(range, key)) && wants?.(key) !== false) visit(version);
      return true;
    };
    let reached = 0;
    await this.#withIntactSegments((timeline) => {
      const base = routeTo(timeline.segments, first - 1)?.snapshot;
      if (base === undefined) throw unrestorable(timeline, first - 1, this.#damage());
      const segments = timeline.segments.filter((one) => one.kind === "events" || one.last >= base.last);
      return this.#read(
        sourcesOf(segments, reached, last),
        "oldestFirst",
        visitWanted,
        (source) => (reached = source.last),
      );
    });
    return this.#hasAll(first, last) && reached >= last;
  }

  #damage(): string[] {
    return [...this.#failed.values()].filter(({ isGone }) => !isGone).map(({ message }) => message);
  }

  /** Adds a warning for each gap in these revisions. */
  #hasAll(first: number, last: number): boolean {
    const { name, segments } = this.#timeline;
    const spans = spansOf(segments);
    const gaps = spans.filter(
      (span) => span.state !== "restorable" && span.last >= Math.max(first, this.first) && span.first <= last,
    );
    const isCut = (spans.at(-1)?.last ?? 0) < Math.min(last, this.last);
    if (gaps.length === 0 && !isCut) return true;
    for (const text of [...this.#damage(), ...gaps.map((gap) => gapText(name, gap))]) this.warnings.add(text);
    return false;
  }

  /** Repeats `read` without a segment that has failed. The agent may have merged it into another one meanwhile. */
  async #withIntactSegments(read: (timeline: Timeline) => Promise<void>): Promise<void> {
    for (;;) {
      try {
        return await read(this.#timeline);
      } catch (error) {
        if (error instanceof LockedSegmentError) throw new UnrestorableError(error.message, identityAdvice);
        if (!(error instanceof SegmentError)) throw error;
        this.#failed.set(error.path, error);
        this.#timeline = await this.#target.timeline(this.#timeline, { without: this.#failed });
      }
    }
  }

  /** A segment is checked before its first version is visited. */
  async #read(
    sources: readonly Source[],
    order: SearchOrder,
    visit: Visitor,
    onDone: (source: Source) => void,
  ): Promise<void> {
    const target = this.#target;
    const work = this.#work;
    const ofEvents = sources.filter(({ segment }) => segment.kind === "events");
    const all = ofEvents.reduce((sum, one) => sum + one.last - one.first + 1, 0);
    const load = async (source: Source) => ({
      source,
      events: source.segment.kind === "events" ? await target.readEvents(source.segment) : undefined,
    });
    let done = 0;
    let before: SourceEnd | undefined;
    for await (const { source, events } of mapAhead(sources, readsMax, load)) {
      work.signal.throwIfAborted();
      const visitAll = (versions: IteratorObject<PastVersion>): boolean => versions.every((one) => visit(one, source));
      let goesOn = true;
      const { segment, last } = source;
      if (segment.kind === "snapshot") {
        goesOn = await withSnapshot(target, segment, work, async (database) => {
          before = { last, mark: await plainMarkOf(segment, database.path) };
          return visitAll(versionsOfSnapshot(database, source, order));
        });
      } else if (events !== undefined) {
        if (order === "oldestFirst") checkContinuation(before, source, events);
        before = { last, mark: lastDigestOf(events.revisions) };
        goesOn = visitAll(versionsOfEvents(events.revisions, source, order));
        done += source.last - source.first + 1;
        work.onProgress("Searching revisions:", done, all, "items");
      }
      onDone(source);
      if (!goesOn) return;
    }
  }
}
