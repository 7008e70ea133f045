/** Turns what the watches of the plain client have received into failures. */
import type { PlainResponse } from "../../support/plain-watch.ts";
import type { Failure } from "./verdict.ts";

export interface PlainRecord {
  /** The role of its member before the fault. */
  readonly endpoint: string;
  /** Such as `JSON, quiet`. */
  readonly name: string;
  readonly responses: readonly PlainResponse[];
  /** It is open, but lacks the write after the fault. */
  readonly isWaiting: boolean;
}

/** A watch was silent if an event reaches it this much later than the first other watch. */
const silenceMs = 10_000;

export function plainFailures(records: readonly PlainRecord[]): Failure[] {
  const firstMs = new Map<number, number>();
  for (const { revisions, atMs } of records.flatMap(({ responses }) => responses)) {
    for (const revision of revisions) firstMs.set(revision, Math.min(atMs, firstMs.get(revision) ?? atMs));
  }
  const delaysOf = ({ revisions, atMs }: PlainResponse): number[] =>
    revisions.map((revision) => atMs - (firstMs.get(revision) ?? atMs));
  return records.flatMap(({ endpoint, name, responses, isWaiting }) => {
    const found: [what: string, error: string][] = responses
      .filter(({ kind }) => kind !== "created" && kind !== "events")
      .map(({ kind, text }) => [kind, text || "no reason"]);
    const delayMs = Math.max(0, ...responses.flatMap(delaysOf));
    if (delayMs > silenceMs) found.push(["silent", `an event was ${Math.round(delayMs / 1000)} s late`]);
    if (isWaiting) found.push(["no event", "it is open, but lacks the write after the fault"]);
    return found.map(([what, error]) => ({ endpoint, kind: `plain watch, ${name}, ${what}`, error }));
  });
}
