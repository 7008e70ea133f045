import { emptyBytes } from "@quorate/base";
import fc from "fast-check";
import { describe, expect, test, vi } from "vitest";
import { scaled } from "../../../tests/support/scale.ts";
import { type Entry, EntryType, messageEntriesMax, newEntry } from "./index.ts";
import { RaftLog } from "./log.ts";
import { confOf } from "./testing/node.ts";

const noLimit = Number.POSITIVE_INFINITY;

/** Returns entries with these terms, starting at index `first`. Each has `bytes` of data. */
const entriesOf = (first: number, terms: readonly number[], bytes = 0): Entry[] =>
  terms.map((term, i) => newEntry(EntryType.normal, term, first + i, new Uint8Array(bytes)));

const logOf = (terms: readonly number[], bytesMax = noLimit): RaftLog =>
  new RaftLog(0, 0, entriesOf(1, terms), bytesMax);

const termsOf = (log: RaftLog): (number | undefined)[] =>
  Array.from({ length: log.lastIndex }, (_, i) => log.term(i + 1));

describe("log matching (§3.5)", () => {
  test("an append is refused unless its previous entry matches", () => {
    const log = logOf([1, 1, 2]);
    expect(log.maybeAppend(3, 3, entriesOf(4, [3]), 0)).toBeUndefined();
    expect(log.maybeAppend(4, 2, entriesOf(5, [3]), 0)).toBeUndefined();
    expect(log.maybeAppend(3, 2, entriesOf(4, [3]), 0)).toBe(4);
    expect(termsOf(log)).toEqual([1, 1, 2, 3]);
  });

  test("a conflicting entry and all entries after it are removed, and their replacements are not durable yet", () => {
    const log = logOf([1, 2, 2, 2]);
    expect(log.maybeAppend(1, 1, entriesOf(2, [2, 3]), 0)).toBe(3);
    expect(termsOf(log)).toEqual([1, 2, 3]);
    expect([log.stable, log.inProgress]).toEqual([2, 2]);
    expect(log.takeEntriesToAppend().map(({ index }) => index)).toEqual([3]);
  });

  test("an append with existing entries does not remove later ones", () => {
    const log = logOf([1, 1, 1]);
    expect(log.maybeAppend(0, 0, entriesOf(1, [1]), 9)).toBe(1);
    expect(log.lastIndex).toBe(3);
    expect(log.committed).toBe(1);
  });

  test("a conflict with a committed entry stops the member", () => {
    const log = logOf([1, 1]);
    log.commitTo(2);
    expect(() => log.maybeAppend(0, 0, entriesOf(1, [1, 2]), 0)).toThrow("committed");
  });

  test("logs are compared by their last term, then by their length (§3.6.1)", () => {
    const log = logOf([1, 2, 2]);
    expect(log.isUpToDate(1, 3)).toBe(true);
    expect(log.isUpToDate(3, 2)).toBe(true);
    expect(log.isUpToDate(2, 2)).toBe(false);
    expect(log.isUpToDate(9, 1)).toBe(false);
  });

  test("the search for a matching entry skips all entries with higher terms", () => {
    const log = logOf([1, 3, 3, 3, 5, 5]);
    expect(log.findConflictByTerm(6, 2)).toEqual({ index: 1, term: 1 });
    expect(log.findConflictByTerm(6, 3)).toEqual({ index: 4, term: 3 });
    expect(log.findConflictByTerm(0, 3)).toEqual({ index: 0, term: 0 });
  });

  test("the search for a matching entry gives the same result as a look at each entry, and reads few entries", () => {
    const sorted = fc
      .array(fc.integer({ min: 1, max: 9 }), { maxLength: 30 })
      .map((terms) => terms.sort((a, b) => a - b));
    fc.assert(
      fc.property(sorted, fc.nat(40), fc.nat(10), fc.nat(5), (terms, index, term, compacted) => {
        const log = new RaftLog(compacted, compacted > 0 ? 1 : 0, entriesOf(compacted + 1, terms), noLimit);
        let at = index;
        while (at > 0 && (log.term(at) ?? 0) > term) at -= 1;
        expect(log.findConflictByTerm(index, term)).toEqual({ index: at, term: log.term(at) ?? 0 });
      }),
    );
    const length = scaled(2000, 200_000);
    const long = logOf(new Array(length).fill(2));
    const reads = vi.spyOn(long, "term");
    long.findConflictByTerm(length, 1);
    expect(reads).toHaveBeenCalled();
    expect(reads.mock.calls.length).toBeLessThan(2 * Math.log2(length));
  });

  test("only entries of the leader's own term are committed by a majority (§3.6.2)", () => {
    const log = logOf([1, 2]);
    expect(log.maybeCommit(1, 2)).toBe(false);
    expect(log.maybeCommit(2, 2)).toBe(true);
    expect(log.committed).toBe(2);
  });
});

describe("durable and applied entries", () => {
  test("a batch counts as durable only if the log still has its last entry with the same term", () => {
    const log = logOf([]);
    log.append(entriesOf(1, [1, 1]));
    log.takeEntriesToAppend();
    log.maybeAppend(1, 1, entriesOf(2, [2]), 0);
    log.stableTo(2, 1);
    expect(log.stable).toBe(0);
    log.takeEntriesToAppend();
    log.stableTo(2, 2);
    expect(log.stable).toBe(2);
  });

  test("committed entries are applied only after they are durable on this member", () => {
    const log = logOf([]);
    log.append(entriesOf(1, [1, 1]));
    log.commitTo(2);
    expect(log.hasCommittedEntries()).toBe(false);
    log.takeEntriesToAppend();
    log.stableTo(1, 1);
    expect(log.takeCommittedEntries().map(({ index }) => index)).toEqual([1]);
  });

  test("the size of entries that are being applied is limited, but one entry is always allowed", () => {
    const log = new RaftLog(0, 0, entriesOf(1, [1, 1, 1], 100), 150);
    log.commitTo(3);
    expect(log.takeCommittedEntries()).toHaveLength(1);
    expect(log.hasCommittedEntries()).toBe(false);
    expect(log.appliedTo(1)).toBe(100);
    expect(log.takeCommittedEntries()).toHaveLength(1);
  });

  test("a snapshot replaces the log, and no entries are applied until it is durable", () => {
    const log = logOf([1, 1]);
    const snapshot = { data: new Uint8Array(0), metadata: { confState: confOf([1]), index: 5, term: 2 } };
    log.restore(snapshot);
    expect([log.firstIndex, log.lastIndex, log.committed]).toEqual([6, 5, 5]);
    expect(log.matchTerm(5, 2)).toBe(true);
    log.maybeAppend(5, 2, entriesOf(6, [2]), 6);
    log.takeEntriesToAppend();
    log.stableTo(6, 2);
    expect(log.hasCommittedEntries()).toBe(false);
    log.stableSnapshotTo(5);
    log.appliedTo(5);
    expect(log.takeCommittedEntries().map(({ index }) => index)).toEqual([6]);
  });

  test("compaction keeps the term of the last removed entry", () => {
    const log = logOf([1, 2, 3]);
    log.commitTo(2);
    log.takeCommittedEntries();
    log.appliedTo(2);
    log.compact(2);
    expect([log.firstIndex, log.term(2), log.term(1), log.term(3)]).toEqual([3, 2, undefined, 3]);
    log.compact(1);
    expect(log.firstIndex).toBe(3);
    expect(() => log.compact(3)).toThrow("applied");
  });

  test("the log knows how many entries to remove for a memory limit, after any changes", () => {
    const log = new RaftLog(10, 1, entriesOf(11, [1, 1], 1000), noLimit);
    expect([3000, 2000, 1999, 999].map((bytesMax) => log.excessIndex(bytesMax))).toEqual([10, 10, 11, 12]);
    log.append(entriesOf(13, [1, 1, 1], 5000));
    log.maybeAppend(12, 1, entriesOf(13, [2, 2], 200), 14);
    expect([2600, 2599, 600, 0].map((bytesMax) => log.excessIndex(bytesMax))).toEqual([10, 11, 12, 14]);
    log.stableTo(14, 2);
    log.takeCommittedEntries();
    log.appliedTo(14);
    log.compact(log.excessIndex(600));
    expect([log.firstIndex, log.excessIndex(600), log.excessIndex(599)]).toEqual([13, 12, 13]);
    log.restore({ data: new Uint8Array(0), metadata: { index: 20, term: 2, confState: confOf([1]) } });
    log.append(entriesOf(21, [2]));
    expect([log.excessIndex(300), log.excessIndex(299)]).toEqual([20, 21]);
  });

  test("tail returns as many entries as the limit allows, but at least one", () => {
    fc.assert(
      fc.property(fc.array(fc.nat(50), { minLength: 1, maxLength: 20 }), fc.nat(400), (sizes, bytesMax) => {
        const entries = sizes.map((size, i) => newEntry(EntryType.normal, 1, i + 1, new Uint8Array(size)));
        const log = new RaftLog(0, 0, entries, noLimit);
        const taken = log.tail(1, bytesMax);
        const encoded = sizes.map((size) => 6 + (size === 0 ? 0 : size + 2));
        let fits = 0;
        let total = 0;
        for (const size of encoded) {
          total += size;
          if (total > bytesMax) break;
          fits += 1;
        }
        expect(taken).toEqual(entries.slice(0, Math.max(1, fits)));
      }),
    );
  });

  test("tail returns no more entries than fit into a message", () => {
    const entries = Array.from({ length: messageEntriesMax + 5 }, (_, i) =>
      newEntry(EntryType.normal, 1, i + 1, emptyBytes),
    );
    expect(new RaftLog(0, 0, entries, noLimit).tail(2, noLimit)).toHaveLength(messageEntriesMax);
  });

  test("tail returns the current entries after appends and conflicts", () => {
    const log = logOf([1, 1]);
    expect(log.tail(2, noLimit)).toHaveLength(1);
    log.append(entriesOf(3, [1]));
    expect(log.tail(2, noLimit)).toHaveLength(2);
    log.maybeAppend(1, 1, entriesOf(2, [2]), 0);
    expect(log.tail(2, noLimit).map(({ term }) => term)).toEqual([2]);
  });
});
