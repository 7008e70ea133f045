/** The difference between two values: changed lines, and in them the changed words. */
import { counted } from "@quorate/doctor/finding";
import { diffLines, diffWordsWithSpace } from "diff";
import type { JSX } from "preact";
import { useMemo } from "preact/hooks";
import { escaped, fromBase64, hexOf, textOf } from "./bytes.ts";

const contextLines = 2;
const linesMax = 400;
/** An unchanged part of a line keeps this many characters at each end, and a changed part ten times as many. */
const contextLength = 120;
/** A comparison that needs more time shows both texts as replaced. */
const timeoutMs = 300;

interface Part {
  readonly text: string;
  readonly isChanged: boolean;
}

interface Line {
  readonly kind: "same" | "removed" | "added" | "note";
  readonly parts: Part[];
}

const note = (text: string): Line => ({ kind: "note", parts: [{ text, isChanged: false }] });

function toLines(kind: Line["kind"], parts: readonly Part[]): Line[] {
  const lines: Line[] = [];
  let isOpen = false;
  for (const { text, isChanged } of parts) {
    for (const piece of text.match(/[^\n]*\n|[^\n]+/g) ?? []) {
      if (!isOpen) lines.push({ kind, parts: [] });
      lines.at(-1)?.parts.push({ text: piece, isChanged });
      isOpen = !piece.endsWith("\n");
    }
  }
  return lines;
}

function sameLines(text: string, isFirst: boolean, isLast: boolean): Line[] {
  const lines = toLines("same", [{ text, isChanged: false }]);
  const head = isFirst ? 0 : contextLines;
  const tail = isLast ? 0 : contextLines;
  const hidden = lines.length - head - tail;
  if (hidden <= 1) return lines;
  return [...lines.slice(0, head), note(counted(hidden, "equal line")), ...lines.slice(head + hidden)];
}

function changedLines(removed: string, added: string, endMs: number): Line[] {
  const timeout = endMs - performance.now();
  const words =
    removed === "" || added === "" || timeout <= 0 ? undefined : diffWordsWithSpace(removed, added, { timeout });
  const linesOf = (kind: "removed" | "added", whole: string): Line[] => {
    const own = words?.filter((word) => word[kind] || !(word.added || word.removed));
    const parts = own?.map((word) => ({ text: word.value, isChanged: word[kind] }));
    const lines = toLines(kind, parts ?? [{ text: whole, isChanged: false }]);
    const hidden = lines.length - linesMax / 4;
    return hidden > 1 ? [...lines.slice(0, -hidden), note(counted(hidden, `more ${kind} line`))] : lines;
  };
  return [...linesOf("removed", removed), ...linesOf("added", added)];
}

/** Both values are base64. If one of them is not UTF-8, both are compared in hexadecimal. */
function differenceOf(before: string, after: string): Line[] {
  const values = [before, after].map(fromBase64);
  const texts = values.map(textOf);
  const [old = "", current = ""] = texts.includes(undefined) ? values.map(hexOf) : texts;
  const endMs = performance.now() + 2 * timeoutMs;
  const blocks = diffLines(old, current, { timeout: timeoutMs });
  if (blocks === undefined) return changedLines(old, current, endMs);
  const lines = blocks.flatMap(({ value, added, removed }, at) => {
    const next = blocks[at + 1];
    if (removed) return changedLines(value, next?.added === true ? next.value : "", endMs);
    if (added) return blocks[at - 1]?.removed === true ? [] : changedLines("", value, endMs);
    return sameLines(value, at === 0, next === undefined);
  });
  const hidden = lines.length - linesMax;
  return hidden > 0 ? [...lines.slice(0, linesMax), note(counted(hidden, "more line"))] : lines;
}

function partText({ text, isChanged }: Part): string {
  const kept = isChanged ? 10 * contextLength : contextLength;
  const short = text.length > 3 * kept ? `${text.slice(0, kept)} … ${text.slice(-kept)}` : text;
  // A line break may be the only change.
  return short.replace("\n", isChanged ? "↵" : "").replaceAll(/[^\t]+/g, escaped);
}

/** @param before base64, like `after`. Empty also for a key that does not exist. */
export function ValueDiff({ before, after }: { before: string; after: string }): JSX.Element {
  const lines = useMemo(() => (before === after ? [] : differenceOf(before, after)), [before, after]);
  if (before === after) return <p class="quiet">{after === "" ? "The value is empty." : "The value is the same."}</p>;
  return (
    <div class="changes" role="group" aria-label="Difference" tabIndex={0}>
      {lines.map(({ kind, parts }) => {
        const Tag = kind === "removed" ? "del" : kind === "added" ? "ins" : "div";
        return (
          <Tag class={kind}>
            {parts.map((part) => (part.isChanged ? <mark>{partText(part)}</mark> : partText(part)))}
          </Tag>
        );
      })}
    </div>
  );
}
