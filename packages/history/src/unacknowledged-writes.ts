import type { OkResult, HistoryOperation, SeenKeyValue } from "./operation.ts";
import { eachSeen, eachStep, hasWritten } from "./requests.ts";

/** What responses tell about the revisions that no successful write has created. */
export interface WriteEvidence {
  /** The key-values that such a revision has written, as far as they are known. */
  readonly seen: ReadonlyMap<number, readonly SeenKeyValue[]>;
  /** For each key, the ranges `[from, to]` of revisions that did not change it, merged and ascending. */
  readonly untouched: ReadonlyMap<string, readonly Span[]>;
  /** For each revision from the first one on, the latest time at which it was created. */
  readonly deadlines: Float64Array;
}

interface Span {
  readonly from: number;
  to: number;
}

function merge(spans: Span[]): Span[] {
  const merged: Span[] = [];
  for (const span of spans.sort((a, b) => a.from - b.from)) {
    const before = merged.at(-1);
    if (before === undefined || span.from > before.to) merged.push(span);
    else before.to = Math.max(before.to, span.to);
  }
  return merged;
}

/** Returns the revision of the state that a response shows. */
function stateOf({ request, result }: HistoryOperation): number {
  const { revision, response } = result as OkResult;
  if (request.kind === "range" && (request.revision ?? 0) > 0) return request.revision as number;
  return hasWritten(response) ? revision - 1 : revision;
}

/** Collects what responses tell about the revisions without an owner. */
export function collectEvidence(
  operations: readonly HistoryOperation[],
  owners: Int32Array,
  first: number,
): WriteEvidence {
  const seen = new Map<number, SeenKeyValue[]>();
  const untouched = new Map<string, Span[]>();
  const deadlines = new Float64Array(owners.length).fill(Number.POSITIVE_INFINITY);
  const whole = !owners.subarray(1).includes(-1);
  for (const operation of operations) {
    if (whole || operation.result.status !== "ok") continue;
    const { response, revision } = operation.result;
    const slot = Math.min(revision - first, owners.length - 1);
    deadlines[slot] = Math.min(deadlines[slot] as number, operation.return);
    const state = stateOf(operation);
    eachSeen(operation.request, response, (kv, values) => {
      const { modRevision } = kv;
      if (modRevision === undefined) return;
      if (state > modRevision) {
        const spans = untouched.getOrInsert(kv.key, []);
        spans.push({ from: modRevision + 1, to: state });
      }
      if (modRevision <= first || owners[modRevision - first] !== -1) return;
      const seenThere = seen.getOrInsert(modRevision, []);
      if (values) seenThere.push(kv);
      else seenThere.push({ key: kv.key });
    });
  }
  for (let i = deadlines.length - 2; i >= 0; i--) {
    deadlines[i] = Math.min(deadlines[i] as number, deadlines[i + 1] as number);
  }
  return { seen, untouched: new Map([...untouched].map(([key, spans]) => [key, merge(spans)])), deadlines };
}

/** Whether some branch of a write can have written this key-value. */
function couldPut({ request }: HistoryOperation, seen: SeenKeyValue): boolean {
  let could = false;
  eachStep(request, (step) => {
    if (step.kind !== "put" || step.key !== seen.key) return;
    could ||= seen.value === undefined || step.ignoreValue === true || step.value === seen.value;
  });
  return could;
}

/** Whether a revision cannot have changed the only key of a write. */
function isUntouched({ request }: HistoryOperation, untouched: WriteEvidence["untouched"], revision: number): boolean {
  if (request.kind !== "put" && request.kind !== "delete") return false;
  if (request.kind === "delete" && request.rangeEnd !== undefined && request.rangeEnd !== "") return false;
  const spans = untouched.get(request.key) ?? [];
  let low = 0;
  let high = spans.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((spans[middle] as Span).to < revision) low = middle + 1;
    else high = middle;
  }
  return ((spans[low] as Span | undefined)?.from ?? Number.POSITIVE_INFINITY) <= revision;
}

/**
 * Finds the unknown writes that can have created each revision without an owner.
 *
 * A single candidate becomes the owner, and is removed from the candidates of other revisions.
 *
 * @returns the remaining revisions with their candidates. An empty list means that no write can have created the
 * revision.
 */
export function possibleWrites(
  operations: readonly HistoryOperation[],
  unknownWrites: readonly number[],
  evidence: WriteEvidence,
  owners: Int32Array,
  first: number,
): Map<number, number[]> {
  const candidates = new Map<number, number[]>();
  for (let slot = 1; slot < owners.length; slot++) {
    if (owners[slot] !== -1) continue;
    const revision = first + slot;
    const seen = evidence.seen.get(revision) ?? [];
    const able = unknownWrites.filter((place) => {
      const operation = operations[place] as HistoryOperation;
      if (operation.invoke > (evidence.deadlines[slot] as number)) return false;
      return seen.every((kv) => couldPut(operation, kv)) && !isUntouched(operation, evidence.untouched, revision);
    });
    candidates.set(revision, able);
    if (able.length === 0) return candidates;
  }
  const settled = [...candidates.keys()].filter((revision) => candidates.get(revision)?.length === 1);
  for (let revision = settled.pop(); revision !== undefined; revision = settled.pop()) {
    const owner = candidates.get(revision)?.[0];
    if (owner === undefined) continue; // Another revision took the only candidate. The caller notices the empty list.
    owners[revision - first] = owner;
    candidates.delete(revision);
    for (const [other, places] of candidates) {
      const at = places.indexOf(owner);
      if (at < 0) continue;
      places.splice(at, 1);
      if (places.length === 1) settled.push(other);
    }
  }
  return candidates;
}
