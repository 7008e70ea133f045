/** Sets of revisions, as `undo --revisions` takes them: `98,100-103`. */

/** Both ends belong to it. Lists of spans are sorted, and have a gap between neighbours. */
export interface UndoSpan {
  readonly first: number;
  readonly last: number;
}

function joined(spans: readonly UndoSpan[]): UndoSpan[] {
  const result: { first: number; last: number }[] = [];
  for (const span of spans.toSorted((a, b) => a.first - b.first)) {
    const open = result.at(-1);
    if (open !== undefined && span.first <= open.last + 1) open.last = Math.max(open.last, span.last);
    else result.push({ ...span });
  }
  return result;
}

/** Returns undefined if the text is invalid. */
export function parseRevisionSpans(text: string): UndoSpan[] | undefined {
  const spans = text.split(",").map((item) => {
    const [, first, last = first] = /^(\d+)(?:-(\d+))?$/.exec(item.trim()) ?? [];
    return { first: Number(first), last: Number(last) };
  });
  const isValid = spans.every(({ first, last }) => first >= 1 && first <= last && Number.isSafeInteger(last));
  return isValid ? joined(spans) : undefined;
}

export const revisionSpansText = (revisions: readonly number[]): string =>
  joined(revisions.map((first) => ({ first, last: first })))
    .map(({ first, last }) => (first === last ? first : `${first}-${last}`))
    .join();

/** Returns the span that has a revision. */
export function spanWith(spans: readonly UndoSpan[], revision: number): UndoSpan | undefined {
  for (let lo = 0, hi = spans.length; lo < hi;) {
    const middle = (lo + hi) >> 1;
    const { first, last } = spans[middle] as UndoSpan;
    if (revision < first) hi = middle;
    else if (revision > last) lo = middle + 1;
    else return spans[middle];
  }
  return undefined;
}
