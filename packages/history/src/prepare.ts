import { collectEvidence, possibleWrites } from "./unacknowledged-writes.ts";
import type { ClientHistory, HistoryStart, OkResult, HistoryOperation, RangeRequest } from "./operation.ts";
import { canWrite, hasWritten, isSerializable } from "./requests.ts";
import type { HistoryViolation, ViolationKind } from "./verdict.ts";

const emptyStart: HistoryStart = { revision: 1, compactRevision: -1, kvs: [] };

/**
 * A history, classified by what is known about each operation. Operations are identified by their position.
 *
 * Each write creates one revision. So when a response has revision n, all revisions up to n exist, and each was created
 * by a successful write or by one with an unknown result. An unknown write or compaction beyond the highest known
 * revision makes no difference, so it counts as never executed.
 */
export interface Prepared {
  readonly start: HistoryStart;
  readonly operations: readonly HistoryOperation[];
  /** The highest revision in any response. */
  readonly last: number;
  /** The write that created revision `start.revision + i`; -1 when there are several candidates. */
  readonly owners: Int32Array;
  /** For each revision without an owner, the unknown writes that can have created it. There are at least two. */
  readonly candidates: ReadonlyMap<number, readonly number[]>;
  /** Successful operations that wrote nothing, by revision and time, without compactions. */
  readonly reads: readonly number[];
  /** Successful compactions by compacted revision. */
  readonly compactions: readonly number[];
  /** Compactions with an unknown result that may have happened. */
  readonly unknownCompactions: readonly number[];
  /** Ranges and compactions with a "compacted" or "future" error. */
  readonly refused: readonly number[];
  /** Whether any operation reads an earlier revision. */
  readonly readsPast: boolean;
}

/** Returns the earliest time at which an operation can take effect. A serializable read may show any earlier state. */
export function earliest(operation: HistoryOperation): number {
  return isSerializable(operation.request) ? Number.NEGATIVE_INFINITY : operation.invoke;
}

/** Returns the latest time at which an operation can take effect. */
export function latest(operation: HistoryOperation): number {
  return operation.result.status === "unknown" ? Number.POSITIVE_INFINITY : operation.return;
}

/** Returns the revision in the header of a successful operation. */
export function headerRevisionOf(operation: HistoryOperation): number {
  return (operation.result as OkResult).revision;
}

/** Returns the earlier revision that a range requests; 0 for the newest state. */
export function pastOf(operation: HistoryOperation): number {
  return operation.request.kind === "range" ? (operation.request.revision ?? 0) : 0;
}

export function violation(kind: ViolationKind, operations: readonly number[], reason: string): HistoryViolation {
  const places = [...new Set(operations.filter((place) => place >= 0))].sort((a, b) => a - b);
  return { kind, operations: places, reason };
}

interface Classified {
  readonly writes: number[];
  readonly reads: number[];
  readonly compactions: number[];
  readonly refused: number[];
  readonly unknownWrites: number[];
  readonly unknownCompactions: number[];
}

function classify(operations: readonly HistoryOperation[]): Classified {
  const classified: Classified = {
    writes: [],
    reads: [],
    compactions: [],
    refused: [],
    unknownWrites: [],
    unknownCompactions: [],
  };
  for (const [place, { request, result }] of operations.entries()) {
    if (result.status === "ok") {
      if (request.kind === "compact") classified.compactions.push(place);
      else (hasWritten(result.response) ? classified.writes : classified.reads).push(place);
    } else if (result.status === "failed") {
      const judged = result.error === "compacted" || result.error === "future";
      if (judged && (request.kind === "range" || request.kind === "compact")) classified.refused.push(place);
    } else if (request.kind === "compact") {
      classified.unknownCompactions.push(place);
    } else if (canWrite(request)) {
      classified.unknownWrites.push(place);
    }
  }
  return classified;
}

/** Assigns each successful write to the revision in its response. */
function ownersOf(
  operations: readonly HistoryOperation[],
  classified: Classified,
  first: number,
  last: number,
): Int32Array | HistoryViolation {
  const most = classified.writes.length + classified.unknownWrites.length;
  if (last - first > most) {
    const reason = `revision ${last} was seen, but there are only ${most} writes that can have made any since ${first}`;
    return violation("missing-revision", [firstAnswerShowing(operations, last)], reason);
  }
  const owners = new Int32Array(last - first + 1).fill(-1);
  for (const place of classified.writes) {
    const revision = headerRevisionOf(operations[place] as HistoryOperation);
    const other = owners[revision - first] as number;
    if (other >= 0 || revision === first) {
      const reason = other >= 0 ? "two writes were answered with" : "a write was answered with the first of all,";
      return violation("duplicate-revision", [other, place], `${reason} revision ${revision}`);
    }
    owners[revision - first] = place;
  }
  return owners;
}

/** Returns the operation that ended first among those whose response has `revision` or a later one. */
function firstAnswerShowing(operations: readonly HistoryOperation[], revision: number): number {
  let first = -1;
  for (const [place, operation] of operations.entries()) {
    if (operation.result.status !== "ok" || headerRevisionOf(operation) < revision) continue;
    if (first < 0 || operation.return < (operations[first] as HistoryOperation).return) first = place;
  }
  return first;
}

function byRevision(operations: readonly HistoryOperation[], places: number[]): number[] {
  const at = (place: number): HistoryOperation => operations[place] as HistoryOperation;
  return places.sort(
    (a, b) => headerRevisionOf(at(a)) - headerRevisionOf(at(b)) || at(a).invoke - at(b).invoke || a - b,
  );
}

/**
 * Finds violations that no order can explain, and assigns revisions to unknown writes when there is only one candidate.
 */
export function prepareHistory(history: ClientHistory): Prepared | HistoryViolation {
  const { operations, start = emptyStart } = history;
  const classified = classify(operations);
  const first = start.revision;
  let last = first;
  for (const [place, { result, request }] of operations.entries()) {
    if (result.status !== "ok") continue;
    if (result.revision < first) {
      return violation("wrong-answer", [place], `revision ${result.revision} is older than the history, from ${first}`);
    }
    const past = request.kind === "range" ? (request.revision ?? 0) : 0;
    if (past > result.revision) {
      return violation("wrong-answer", [place], `revision ${past} was read from a store at ${result.revision}`);
    }
    last = Math.max(last, result.revision);
  }
  for (const place of classified.refused) {
    const { request } = operations[place] as HistoryOperation;
    if (request.kind === "range" && (request.revision ?? 0) === 0) {
      return violation("wrong-answer", [place], "the newest state was refused as compacted or future");
    }
  }
  const owners = ownersOf(operations, classified, first, last);
  if ("kind" in owners) return owners;
  const candidates = possibleWrites(
    operations,
    classified.unknownWrites,
    collectEvidence(operations, owners, first),
    owners,
    first,
  );
  const unexplained = [...candidates].find(([, places]) => places.length === 0)?.[0];
  if (unexplained !== undefined) {
    const around = [owners[unexplained - 1 - first] ?? -1, firstAnswerShowing(operations, unexplained)];
    return violation("missing-revision", around, `revision ${unexplained} was seen, but no write can have made it`);
  }
  return {
    start,
    operations,
    last,
    owners,
    candidates,
    reads: byRevision(operations, classified.reads),
    compactions: classified.compactions.sort((a, b) => compacted(operations, a) - compacted(operations, b)),
    unknownCompactions: classified.unknownCompactions.filter((place) => compacted(operations, place) <= last),
    refused: classified.refused,
    readsPast: operations.some((operation) => pastOf(operation) > 0),
  };
}

/** Returns the revision that a compaction or a refused range names. */
export function compacted(operations: readonly HistoryOperation[], place: number): number {
  const { request } = operations[place] as HistoryOperation;
  if (request.kind === "compact") return request.revision;
  return (request as RangeRequest).revision ?? 0;
}
