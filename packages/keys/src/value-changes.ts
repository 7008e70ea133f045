/** Prints the changes of long values for a terminal, within one budget of time and lines for a whole command. */
import { isUtf8 } from "node:buffer";
import { equalBytes, goQuoteBytes } from "@quorate/base";
import { type DiffLine, diffTexts } from "./difference.ts";
import { printableText, toBuffer, valueBytesShown } from "./quoting.ts";

const valueLimits = { linesMax: 1000, timeoutMs: 1000 } as const;
const commandLimits = { rowsMax: 100_000, timeoutMs: 10_000 } as const;
/** A longer line is printed as several rows, without the middle of its equal parts. */
const rowLength = 160;
const rowPattern = new RegExp(`.{1,${rowLength}}`, "gsu");
const rowsPerLineMax = 200;
const contextLength = 32;
const signs: Record<DiffLine["kind"], string> = { same: " ", removed: "-", added: "+", note: "@" };

/** Tells whether the quoted starts of two values could hide a change. */
export const needsChangeLines = (old: Uint8Array, current: Uint8Array): boolean =>
  Math.max(old.length, current.length) > valueBytesShown && !equalBytes(old, current);

/** Returns the ends of a long line, and each change with the text around it. */
function excerptsOf({ parts }: DiffLine): string[] {
  const whole = parts.map(({ text }) => text).join("");
  if (whole.length <= rowLength) return [whole];
  const excerpts: string[] = [];
  let open = "";
  for (const { text, kind } of parts) {
    if (kind !== "equal" || text.length <= 3 * contextLength) open += text;
    else {
      // Neither cut may split a surrogate pair.
      const head = text.slice(0, contextLength).replace(/\p{Cs}$/u, "");
      const tail = text.slice(-contextLength).replace(/^\p{Cs}/u, "");
      excerpts.push(open + head);
      open = tail;
    }
  }
  return [...excerpts, open];
}

const cut = (rows: string[], rowsMax: number): string[] =>
  rows.length > rowsMax + 1 ? [...rows.slice(0, rowsMax), `@ ${rows.length - rowsMax} more lines left out`] : rows;

function rowsOf(line: DiffLine, encoding: BufferEncoding): string[] {
  const pieces = excerptsOf(line).flatMap((text) => text.replace(/\n$/, "").match(rowPattern) ?? [""]);
  const rows = pieces.map((piece, at) => {
    const isLast = at === pieces.length - 1;
    const bytes = Buffer.from(piece, encoding);
    const text = (isLast && piece.endsWith(" ") ? undefined : printableText(bytes)) ?? goQuoteBytes(bytes);
    return `${signs[line.kind]} ${at > 0 ? "..." : ""}${text}${isLast ? "" : "..."}`;
  });
  return cut(rows, rowsPerLineMax);
}

function changeRows(old: Uint8Array, current: Uint8Array): string[] {
  const encoding = isUtf8(old) && isUtf8(current) ? "utf8" : "latin1";
  const before = toBuffer(old).toString(encoding);
  const after = toBuffer(current).toString(encoding);
  const rows = diffTexts(before, after, valueLimits).flatMap((line) => rowsOf(line, encoding));
  const ending = `@ only the ${after.endsWith("\n") ? "new" : "old"} value ends with a line break`;
  return [...cut(rows, valueLimits.linesMax), ...(before.endsWith("\n") === after.endsWith("\n") ? [] : [ending])];
}

export class ValueChanges {
  #rowsLeft: number;
  #msLeft: number;

  constructor({ rowsMax, timeoutMs }: { readonly rowsMax: number; readonly timeoutMs: number } = commandLimits) {
    this.#rowsLeft = rowsMax;
    this.#msLeft = timeoutMs;
  }

  /** Returns the indented lines that follow the line of a key. A short, new or deleted value has none. */
  linesOf(old: Uint8Array | undefined, current: Uint8Array | undefined): string[] {
    if (old === undefined || current === undefined || !needsChangeLines(old, current)) return [];
    const startMs = performance.now();
    const rows =
      this.#rowsLeft > 0 && this.#msLeft > 0 ? changeRows(old, current) : ["@ changes left out: too many to show"];
    this.#rowsLeft -= rows.length;
    this.#msLeft -= performance.now() - startMs;
    return rows.map((row) => `       ${row}`.trimEnd());
  }
}
