import type { OkResult, HistoryOperation } from "./operation.ts";
import { compacted, earliest, headerRevisionOf, latest, type Prepared, pastOf, violation } from "./prepare.ts";
import type { HistoryViolation } from "./verdict.ts";

/**
 * Finds out when the compactions of a history can have happened.
 *
 * Successful compactions are ordered by their revision, because each one must name a later revision than the last. A
 * compaction with an unknown result is assumed to happen as early as possible: right after the reads and compactions
 * that it would have broken. This assumption is exact, because such a compaction has no response to match, and can only
 * explain "compacted" errors.
 */
export class Compactions {
  readonly #history: Prepared;
  /** Reads of earlier revisions, ordered by the requested revision. */
  readonly #pasts: readonly number[];
  /** For each of them, the read with the latest start among those up to it. */
  readonly #begins: readonly number[];

  constructor(history: Prepared) {
    this.#history = history;
    const { operations } = history;
    this.#pasts = history.reads
      .filter((place) => pastOf(operations[place] as HistoryOperation) > 0)
      .sort((a, b) => pastOf(operations[a] as HistoryOperation) - pastOf(operations[b] as HistoryOperation));
    let latestBegin = -1;
    this.#begins = this.#pasts.map((place) => {
      const begin = earliest(operations[place] as HistoryOperation);
      if (latestBegin < 0 || begin > earliest(operations[latestBegin] as HistoryOperation)) latestBegin = place;
      return latestBegin;
    });
  }

  /** Returns how many of these reads request a revision below `revision`. */
  #countBelow(revision: number): number {
    const { operations } = this.#history;
    let low = 0;
    let high = this.#pasts.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (pastOf(operations[this.#pasts[middle] as number] as HistoryOperation) < revision) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Returns the read with the latest start that a compaction of `revision` would refuse; -1 for none. */
  lastReadBefore(revision: number): number {
    return this.#begins[this.#countBelow(revision) - 1] ?? -1;
  }

  /** Looks for violations that do not depend on time: compactions out of order, and reads of compacted revisions. */
  checkOrder(): HistoryViolation | undefined {
    const { operations, compactions, start } = this.#history;
    let before = -1;
    for (const place of compactions) {
      const revision = compacted(operations, place);
      const header = headerRevisionOf(operations[place] as HistoryOperation);
      const floor = before < 0 ? start.compactRevision : compacted(operations, before);
      if (
        ((operations[place] as HistoryOperation).result as OkResult).response.kind !== "compact" ||
        revision > header
      ) {
        return violation("wrong-answer", [place], `revision ${revision} was compacted in a store at ${header}`);
      }
      if (revision <= floor) {
        const reason = `revision ${revision} was compacted although ${floor} was compacted before`;
        return violation("compaction", [before, place], reason);
      }
      if (before >= 0 && header < headerRevisionOf(operations[before] as HistoryOperation)) {
        const reason = `revision ${revision} was compacted at ${header}, but ${floor} later`;
        return violation("compaction", [before, place], reason);
      }
      before = place;
    }
    return this.#checkPasts();
  }

  #checkPasts(): HistoryViolation | undefined {
    const { operations, compactions, start } = this.#history;
    let next = 0;
    for (const place of this.#pasts) {
      const operation = operations[place] as HistoryOperation;
      const past = pastOf(operation);
      if (past < start.compactRevision) {
        return violation("compaction", [place], `revision ${past} was read, but it was compacted before the history`);
      }
      while (next < compactions.length && compacted(operations, compactions[next] as number) <= past) next += 1;
      const conflicting = compactions[next];
      if (
        conflicting !== undefined &&
        headerRevisionOf(operation) > headerRevisionOf(operations[conflicting] as HistoryOperation)
      ) {
        const reason = `revision ${past} was read in a store at ${headerRevisionOf(operation)}, compacted before`;
        return violation("compaction", [conflicting, place], reason);
      }
    }
    return undefined;
  }

  /**
   * Looks for a compaction that explains each "compacted" error in time.
   *
   * @param writeTimes earliest possible time of each revision, from the first one on.
   * @param times earliest possible time of each successful compaction, in order.
   */
  checkRefusals(writeTimes: Float64Array, times: Float64Array): HistoryViolation | undefined {
    const { operations, refused, compactions, unknownCompactions, start } = this.#history;
    let unknownTimes: readonly { readonly revision: number; readonly time: number }[] | undefined;
    for (const place of refused) {
      const operation = operations[place] as HistoryOperation;
      if (operation.result.status !== "failed" || operation.result.error !== "compacted") continue;
      // A compaction is also refused when it names the revision that was compacted last.
      const least = compacted(operations, place) + (operation.request.kind === "compact" ? 0 : 1);
      if (least <= start.compactRevision) continue;
      const known = compactions.findIndex((other) => compacted(operations, other) >= least);
      let time = known < 0 ? Number.POSITIVE_INFINITY : (times[known] as number);
      unknownTimes ??= unknownCompactions.map((other) => this.#unknownTime(other, writeTimes, times));
      for (const other of unknownTimes) if (other.revision >= least) time = Math.min(time, other.time);
      if (time > latest(operation)) {
        const conflicting = known < 0 ? -1 : (compactions[known] as number);
        const reason = "the answer says compacted, but no such compaction can have happened before";
        return violation("compaction", [conflicting, place], reason);
      }
    }
    return undefined;
  }

  #unknownTime(
    place: number,
    writeTimes: Float64Array,
    times: Float64Array,
  ): { readonly revision: number; readonly time: number } {
    const { operations, compactions, start } = this.#history;
    const revision = compacted(operations, place);
    let time = Math.max((operations[place] as HistoryOperation).invoke, writeTimes[revision - start.revision] ?? 0);
    const conflictingReads = this.#countBelow(revision);
    for (let i = 0; i < conflictingReads; i++) {
      const read = operations[this.#pasts[i] as number] as HistoryOperation;
      time = Math.max(time, earliest(read), writeTimes[headerRevisionOf(read) - start.revision] as number);
    }
    for (const [i, other] of compactions.entries()) {
      if (compacted(operations, other) <= revision) time = Math.max(time, times[i] as number);
    }
    return { revision, time };
  }
}
