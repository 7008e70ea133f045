import { crc32cUpdate, type LogIndex, type Term } from "@quorate/base";
import type { Entry } from "@quorate/raft";

/** Entries of one term, from `from` up to and including `to`. */
export interface Span {
  readonly term: Term;
  readonly from: LogIndex;
  to: LogIndex;
  /** Whether `from` is known to be the first entry of the term. Only then the span can have a mark. */
  readonly isWhole: boolean;
  /** The first entry with data. 0 while there is none. */
  markIndex: LogIndex;
  /** A checksum of this entry. It contains the ID of a request, which no other leader gets. */
  mark: number;
  /** The revision of the keys before `from`. 0 if it is unknown. */
  readonly revision: number;
  /**
   * For a restore: a checksum of the users, roles and alarms, which change without a new revision. Releases up to 0.11.0
   * do not know it, so it is no part of the mark.
   */
  readonly setup?: number;
}

/** The checksums of a restored backup. */
export type RestoreOrigin = Required<Pick<Span, "mark" | "setup">>;

/** A leader begins its term with an empty entry. A first start, a restore and a recovery do not. */
export const isByOperator = ({ from, markIndex }: Span): boolean => markIndex === from;

/** The oldest spans tell two first starts apart for ever. The newest ones find forks. */
const kept = { oldest: 8, all: 128 } as const;
/** Requests have their ID at one of their ends. */
const markedBytes = 256;

/** Returns the checksum that `Span.mark` has for this entry. */
export function markOfEntry({ term, data }: Entry): number {
  // The first entries contain the names of the members, and members may differ in those.
  if (term === 1) return 0;
  const head = crc32cUpdate(0, data, 0, Math.min(data.length, markedBytes));
  return crc32cUpdate(head, data, Math.max(0, data.length - markedBytes));
}

/**
 * A summary of a log that outlives its compaction: one span for each term.
 *
 * Raft assumes that equal index and term mean an equal entry. A second first start, a restore, a forced new cluster and
 * a disk that forgot a vote all break this. The marks tell such logs apart:
 *
 * ```
 *   index   1 2 3 │ 4  5  6  7 │ 8  9
 *   term    1 1 1 │ 2  2  2  2 │ 3  3       spans (1, 1–3, origin)  (2, 4–7, mark of 5)  (3, 8–9, mark of 9)
 *   data    members ·  a  b  c │ ·  d
 * ```
 *
 * The mark of term 1 is the origin: 0 for a first start, and a checksum of the content for a restored backup.
 */
export class Lineage {
  readonly spans: Span[];
  /** Set when a span begins or gets its mark. */
  isChanged = false;

  constructor(spans: readonly Span[] = []) {
    this.spans = spans.map((span) => ({ ...span }));
  }

  /** Continues after an entry whose predecessors are unknown, such as the last one of a snapshot. */
  skipTo(index: LogIndex, term: Term): void {
    const last = this.spans.at(-1);
    if (index === 0 || (last !== undefined && last.to >= index)) return;
    this.#begin({ term, from: index, to: index, isWhole: false, markIndex: 0, mark: 0, revision: 0 });
  }

  /** Begins with the entries up to `index` that a restore has written. */
  beginRestored(index: LogIndex, origin: RestoreOrigin): void {
    this.#begin({ term: 1, from: 1, to: index, isWhole: true, markIndex: 1, revision: 0, ...origin });
  }

  /** Adds the next entry. @param revision before this entry, or 0. It is used only for the first entry of a term. */
  add(entry: Entry, revision: number): void {
    const { index, term } = entry;
    let span = this.spans[this.spans.length - 1];
    if (span === undefined || span.term !== term) {
      const isWhole = (span?.to ?? 0) === index - 1;
      span = { term, from: index, to: index, isWhole, markIndex: 0, mark: 0, revision };
      this.#begin(span);
    }
    span.to = index;
    if (span.markIndex > 0 || !span.isWhole || entry.data.length === 0) return;
    span.markIndex = index;
    span.mark = markOfEntry(entry);
    this.isChanged = true;
  }

  #begin(span: Span): void {
    if (this.spans.push(span) > kept.all) this.spans.splice(kept.oldest, 1);
    this.isChanged = true;
  }
}

/** Returns the form of spans in JSON. */
export const spansToJson = (spans: readonly Span[]): number[][] =>
  spans.map(({ term, from, to, isWhole, markIndex, mark, revision, setup }) => {
    const numbers = [term, from, to, Number(isWhole), markIndex, mark, revision];
    return setup === undefined ? numbers : [...numbers, setup];
  });

/** @throws TypeError if `json` does not come from `spansToJson`. */
export function spansFromJson(json: unknown): Span[] {
  const spans = json as readonly (readonly number[])[];
  if (spans.length > kept.all) throw new TypeError("a lineage is too long");
  return spans.map((numbers) => {
    if (!numbers.every((number) => Number.isSafeInteger(number))) throw new TypeError("a span is malformed");
    const [term = 0, from = 0, to = 0, whole, markIndex = 0, mark = 0, revision = 0, setup] = numbers;
    return { term, from, to, isWhole: whole === 1, markIndex, mark, revision, ...(setup !== undefined && { setup }) };
  });
}
