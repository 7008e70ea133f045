/** The difference between two texts: changed lines, and in them the changed words. The console's page imports it too. */
import { type Change, diffChars, diffLines, diffWordsWithSpace } from "diff";

const contextLines = 2;
/** In a longer word, such as base64, a few changed characters are marked by themselves. */
const wordLengthMax = 80;
const characterEditsMax = 64;

export interface DiffPart {
  readonly text: string;
  /** A `whole` part was not compared word by word, so any of it may have changed. */
  readonly kind: "equal" | "changed" | "whole";
}

/** Its last part ends with the line feed, if the line has one. */
export interface DiffLine {
  readonly kind: "same" | "removed" | "added" | "note";
  readonly parts: DiffPart[];
}

export interface DiffLimits {
  readonly linesMax: number;
  /** For the lines, and again for their words. A comparison that needs more time shows both texts as replaced. */
  readonly timeoutMs: number;
}

const note = (text: string): DiffLine => ({ kind: "note", parts: [{ text, kind: "whole" }] });

function cut(lines: DiffLine[], linesMax: number, noun: string): DiffLine[] {
  const hidden = lines.length - linesMax;
  return hidden > 1 ? [...lines.slice(0, linesMax), note(`${hidden} more ${noun} left out`)] : lines;
}

function toLines(kind: DiffLine["kind"], parts: readonly DiffPart[]): DiffLine[] {
  const lines: DiffLine[] = [];
  let isOpen = false;
  for (const part of parts) {
    for (const text of part.text.match(/[^\n]*\n|[^\n]+/g) ?? []) {
      if (!isOpen) lines.push({ kind, parts: [] });
      lines.at(-1)?.parts.push({ text, kind: part.kind });
      isOpen = !text.endsWith("\n");
    }
  }
  return lines;
}

function sameLines(text: string, isFirst: boolean, isLast: boolean): DiffLine[] {
  const lines = toLines("same", [{ text, kind: "equal" }]);
  const head = isFirst ? 0 : contextLines;
  const tail = isLast ? 0 : contextLines;
  const hidden = lines.length - head - tail;
  if (hidden <= 1) return lines;
  return [...lines.slice(0, head), note(`${hidden} equal lines`), ...lines.slice(head + hidden)];
}

/** Returns undefined if the time is over. */
function changedWords(removed: string, added: string, endMs: number): Change[] | undefined {
  const timeout = endMs - performance.now();
  const words = timeout > 0 ? diffWordsWithSpace(removed, added, { timeout }) : undefined;
  if (words === undefined) return undefined;
  const refined: Change[] = [];
  for (const word of words) {
    const old = refined.at(-1);
    const limits = { maxEditLength: characterEditsMax, timeout: endMs - performance.now() };
    const isLong = word.added && old?.removed === true && word.value.length > wordLengthMax;
    const characters = isLong && limits.timeout > 0 ? diffChars(old.value, word.value, limits) : undefined;
    if (characters === undefined) refined.push(word);
    else refined.splice(-1, 1, ...characters);
  }
  return refined;
}

function changedLines(removed: string, added: string, endMs: number, linesMax: number): DiffLine[] {
  const words = removed === "" || added === "" ? undefined : changedWords(removed, added, endMs);
  const linesOf = (kind: "removed" | "added", text: string): DiffLine[] => {
    const own = words?.filter((word) => word[kind] || !(word.added || word.removed));
    const parts = own?.map((word): DiffPart => ({ text: word.value, kind: word[kind] ? "changed" : "equal" }));
    return cut(toLines(kind, parts ?? [{ text, kind: "whole" }]), linesMax / 4, `${kind} lines`);
  };
  return [...linesOf("removed", removed), ...linesOf("added", added)];
}

/** A line of the kind `note` says what is left out. */
export function diffTexts(old: string, current: string, { linesMax, timeoutMs }: DiffLimits): DiffLine[] {
  const endMs = performance.now() + 2 * timeoutMs;
  const blocks = diffLines(old, current, { timeout: timeoutMs });
  if (blocks === undefined)
    return [note("too many changes to compare in time"), ...changedLines(old, current, 0, linesMax)];
  const lines = blocks.flatMap(({ value, added, removed }, at) => {
    const next = blocks[at + 1];
    if (removed) return changedLines(value, next?.added === true ? next.value : "", endMs, linesMax);
    if (added) return blocks[at - 1]?.removed === true ? [] : changedLines("", value, endMs, linesMax);
    return sameLines(value, at === 0, next === undefined);
  });
  return cut(lines, linesMax, "lines");
}

/** Returns for each line of `current` the index of the line of `old` that it equals or replaces. Empty after a second. */
export function sourceLinesOf(old: string, current: string): (number | undefined)[] {
  let next = 0;
  const blocks = diffLines(old, current, { timeout: 1000 }) ?? [];
  return blocks.flatMap(({ count, added, removed }, at) => {
    const previous = blocks[at - 1];
    const sources = added ? (previous?.removed === true ? previous.count : 0) : count;
    if (!added) next += count;
    return removed
      ? []
      : Array.from({ length: count }, (_, line) => (line < sources ? next - sources + line : undefined));
  });
}
