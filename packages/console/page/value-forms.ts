/** Converts a value to the text of the editor, and back. */
import { sourceLinesOf } from "@quorate/keys/difference";
import { encodeText, escapedBytes, fromBase64, hexOf, parseHex, textOf, toBase64 } from "./bytes.ts";

export type ValueForm = "Text" | "JSON" | "Hex";

export interface ValueForms {
  /** Undefined if the value does not have that form. */
  readonly texts: Record<ValueForm, (() => string) | undefined>;
  /** Its form `Text` has escapes, and cannot be edited. */
  readonly isBinary: boolean;
  readonly hasCrLf: boolean;
}

/** Returns the error of the parser, or undefined for valid JSON. */
function jsonFaultOf(text: string | undefined): string | undefined {
  if (text === undefined) return "It is not UTF-8";
  try {
    JSON.parse(text);
    return undefined;
  } catch (error) {
    return (error as Error).message;
  }
}

/** Returns why `after` is no JSON, if `before` is. Both are base64. */
export function brokenJsonFault(before: string, after: string): string | undefined {
  const faultOf = (value: string): string | undefined => jsonFaultOf(textOf(fromBase64(value)));
  return faultOf(before) === undefined ? faultOf(after) : undefined;
}

/** Indents JSON, and leaves its numbers and strings as they are. Returns undefined for another text. */
function indented(text: string): string | undefined {
  if (jsonFaultOf(text) !== undefined) return undefined;
  let depth = 0;
  const line = (): string => `\n${"  ".repeat(Math.min(depth, 40))}`;
  return text.replaceAll(/"(?:[^"\\]|\\.)*"|\{\s*\}|\[\s*\]|[{}[\],:]|\s+/g, (token) => {
    if (token === "{" || token === "[") depth += 1;
    if (token === "}" || token === "]") depth -= 1;
    if (token === "{" || token === "[" || token === ",") return token + line();
    return token === "}" || token === "]" ? line() + token : token === ":" ? ": " : token.trim();
  });
}

/** A text area has only line feeds. */
const withLineFeeds = (text: string): string => text.replaceAll("\r\n", "\n");

export function formsOf(base64: string): ValueForms {
  const bytes = fromBase64(base64);
  const stored = textOf(bytes);
  const text = stored && withLineFeeds(stored);
  const json = text && indented(text);
  const isBinary = text === undefined || /[^\P{Cc}\n\t]/u.test(text);
  return {
    texts: {
      Text: () => (isBinary ? escapedBytes(bytes) : text),
      JSON: json ? () => json : undefined,
      Hex: () => hexOf(bytes),
    },
    isBinary,
    hasCrLf: !isBinary && text !== stored,
  };
}

/** Each line keeps its end, and a new line gets the most frequent one. */
function withLineEndsOf(original: string, edited: string): string {
  const ends: string[] = original.match(/\r?\n/g) ?? [];
  const usual = 2 * ends.filter((end) => end !== "\n").length > ends.length ? "\r\n" : "\n";
  const isMixed = ends.some((end) => end !== usual);
  const sources = isMixed ? sourceLinesOf(withLineFeeds(original), edited) : [];
  let line = 0;
  return edited.replaceAll("\n", () => ends[sources[line++] ?? -1] ?? usual);
}

export const isValidIn = (form: ValueForm, text: string): boolean =>
  form === "Text" || (form === "Hex" ? parseHex(text) : indented(text)) !== undefined;

/** Returns the value of a valid text. @param original the value that was edited. Both are base64. */
export function editedValue(form: ValueForm, text: string, original: string): string {
  if (form === "Hex") return toBase64(parseHex(text) ?? new Uint8Array());
  return encodeText(withLineEndsOf(textOf(fromBase64(original)) ?? "", text));
}
