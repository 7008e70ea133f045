import type { RangeRequest } from "@quorate/api";
import { concatBytes, textOfBytes } from "@quorate/base";
import { type EncodedRange, overlaps } from "./key-range.ts";
import type { ProxyMetrics } from "./metrics.ts";

const entriesMax = 2048;
/** A write compares its key with all of these. */
const rangesMax = 256;
/** After a larger transaction, the cache is empty. Otherwise the comparisons would delay all clients. */
const writesMax = 128;
/** The cache has room for at least this number of answers. Larger ones are not kept. */
const answersMin = 64;
/** Answers to longer requests are not kept. */
const idLengthMax = 4096;
/** Another proxy may have changed a key. So an answer is used for this time at most. */
const ageMsMax = 10_000;

interface Entry extends EncodedRange {
  answer: Uint8Array;
  /** Time of the answer. */
  atMs: number;
  isUsed: boolean;
}

/** The memory of an entry without its answer. The request is in the ID, in the entry and in the index. */
const requestBytes = (id: string): number => 3 * id.length;

/**
 * The latest answers to range requests. They answer serializable requests, which may be outdated. Writes through this
 * proxy remove the answers that they change.
 */
export class RangeCache {
  readonly #metrics: ProxyMetrics;
  readonly #nowMs: () => number;
  readonly #bytesMax: () => number;
  /** In the order in which `#evict` looks at them. */
  readonly #entries: Map<string, Entry> = new Map();
  /** The requests for ranges. */
  readonly #ranges: Set<string> = new Set();
  /** The requests for each single key. */
  readonly #single: Map<string, Set<string>> = new Map();
  #bytes = 0;
  #writes = 0;
  #compactRevision = 0;

  constructor(metrics: ProxyMetrics, nowMs: () => number, bytesMax: () => number) {
    this.#bytesMax = bytesMax;
    this.#metrics = metrics;
    this.#nowMs = nowMs;
  }

  /** Number of writes so far. Take it before you send a request, and pass it to `add`. */
  get writes(): number {
    return this.#writes;
  }

  /** @param user the credentials of the caller. Answers are not shared between users. */
  static idOf(request: RangeRequest, user: string): string {
    const { key, rangeEnd, limit, revision, sortOrder, sortTarget, keysOnly, countOnly } = request;
    const { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = request;
    const bounds = `${minModRevision},${maxModRevision},${minCreateRevision},${maxCreateRevision}`;
    const options = `${limit},${revision},${sortOrder},${sortTarget},${keysOnly},${countOnly},${bounds}`;
    return `${key.length},${options},${user.length},${user}${textOfBytes(key)}${textOfBytes(rangeEnd)}`;
  }

  /** Returns undefined for a compacted revision, so that a member refuses the request and explains why. */
  get(id: string, { revision }: RangeRequest): Uint8Array | undefined {
    if (revision > 0 && revision < this.#compactRevision) return undefined;
    const entry = this.#entries.get(id);
    if (entry === undefined || this.#nowMs() - entry.atMs > ageMsMax) {
      this.#metrics.cacheMisses += 1;
      return undefined;
    }
    this.#metrics.cacheHits += 1;
    entry.isUsed = true;
    return entry.answer;
  }

  /** @param writes the number of writes before the request was sent. The answer may miss later ones. */
  add(id: string, { key, rangeEnd }: RangeRequest, answer: Uint8Array | readonly Uint8Array[], writes: number): void {
    const parts = answer instanceof Uint8Array ? [answer] : answer;
    let bytes = 0;
    for (const part of parts) bytes += part.length;
    if (writes !== this.#writes || bytes > this.#bytesMax() / answersMin || id.length > idLengthMax) return;
    // A copy, because the message may be a small part of a large chunk of memory.
    const copy = concatBytes(parts);
    const atMs = this.#nowMs();
    const known = this.#entries.get(id);
    this.#bytes += copy.length - (known?.answer.length ?? 0);
    if (known === undefined) {
      const entry = { key: key.slice(), rangeEnd: rangeEnd.slice(), answer: copy, atMs, isUsed: false };
      this.#bytes += requestBytes(id);
      this.#entries.set(id, entry);
      this.#index(id, entry);
    } else {
      known.answer = copy;
      known.atMs = atMs;
    }
    while (this.#entries.size > entriesMax || this.#bytes > this.#bytesMax()) this.#evict();
    this.#metrics.cacheKeys = this.#entries.size;
  }

  /** CLOCK eviction: removes the first entry that was not used since the last time that it was first. */
  #evict(): void {
    for (const [id, entry] of this.#entries) {
      if (!entry.isUsed) {
        this.#remove(id);
        return;
      }
      entry.isUsed = false;
      this.#entries.delete(id);
      this.#entries.set(id, entry);
    }
  }

  #index(id: string, { key, rangeEnd }: Entry): void {
    if (rangeEnd.length > 0) {
      this.#ranges.add(id);
      if (this.#ranges.size > rangesMax) this.#remove(this.#ranges.values().next().value as string);
      return;
    }
    const name = textOfBytes(key);
    const ids = this.#single.get(name);
    if (ids === undefined) this.#single.set(name, new Set([id]));
    else ids.add(id);
  }

  #remove(id: string): void {
    const entry = this.#entries.get(id);
    if (entry === undefined) return;
    this.#entries.delete(id);
    this.#bytes -= requestBytes(id) + entry.answer.length;
    if (!this.#ranges.delete(id)) {
      const name = textOfBytes(entry.key);
      const ids = this.#single.get(name);
      ids?.delete(id);
      if (ids?.size === 0) this.#single.delete(name);
    }
    this.#metrics.cacheKeys = this.#entries.size;
  }

  /** Removes the answers that a write to these keys changes. Call it before and after the write. */
  invalidate(writes: readonly EncodedRange[]): void {
    if (writes.length === 0) return;
    this.#writes += 1;
    if (writes.length > writesMax) this.#clear();
    else for (const range of writes) this.#invalidate(range);
  }

  #invalidate(range: EncodedRange): void {
    const { key, rangeEnd } = range;
    if (this.#entries.size === 0) return;
    const ids =
      rangeEnd.length > 0 ? this.#entries.keys() : [...(this.#single.get(textOfBytes(key)) ?? []), ...this.#ranges];
    for (const id of ids) if (overlaps(this.#entries.get(id) as Entry, range)) this.#remove(id);
  }

  /** Removes all answers for revisions that were compacted. */
  compact(revision: number): void {
    this.#writes += 1;
    if (revision <= this.#compactRevision) return;
    this.#compactRevision = revision;
    this.#clear();
  }

  #clear(): void {
    for (const id of [...this.#entries.keys()]) this.#remove(id);
  }
}
