/** Shows the difference between two values. */
import { type DiffLine, type DiffPart, diffTexts } from "@quorate/keys/difference";
import type { JSX } from "preact";
import { useMemo } from "preact/hooks";
import { escaped, fromBase64, hexOf, textOf } from "./bytes.ts";

const limits = { linesMax: 400, timeoutMs: 300 };
/** An unchanged part of a line keeps this many characters at each end, and a changed part ten times as many. */
const contextLength = 120;

/** Both values are base64. If one of them is not UTF-8, both are compared in hexadecimal. */
function differenceOf(before: string, after: string): DiffLine[] {
  const values = [before, after].map(fromBase64);
  const texts = values.map(textOf);
  const [old = "", current = ""] = texts.includes(undefined) ? values.map(hexOf) : texts;
  return diffTexts(old, current, limits);
}

function partText({ text, kind }: DiffPart): string {
  const kept = kind === "equal" ? contextLength : 10 * contextLength;
  const gap = kind === "equal" ? " … " : ` … ${text.length - 2 * kept} characters left out … `;
  const short = text.length > 3 * kept ? text.slice(0, kept) + gap + text.slice(-kept) : text;
  // A line break may be the only change.
  return (kind === "changed" ? short.replace("\n", "↵") : short.replace(/\r?\n/, "")).replaceAll(/[^\t]+/g, escaped);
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
            {parts.map((part) => (part.kind === "changed" ? <mark>{partText(part)}</mark> : partText(part)))}
          </Tag>
        );
      })}
    </div>
  );
}
