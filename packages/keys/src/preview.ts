/** Keys, values and plans as text for people. No control character is left in it. */
import { isUtf8 } from "node:buffer";
import { type KeyValue, shellWord } from "@quorate/api";
import { compareBytes, goQuoteBytes, leaseHex } from "@quorate/base";
import type { KeyDifference, KeyPlan, Skipped } from "./plan.ts";

const valueBytesShown = 40;
/** How much of the equal part stands before a difference. */
const contextBytes = 16;
/** A longer key does not widen the column of the others. */
const keyColumnsMax = 40;

export const toBuffer = (bytes: Uint8Array): Buffer => Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);

/** Returns undefined unless the bytes are text that a terminal shows as it is. */
function printable(bytes: Uint8Array): string | undefined {
  const text = toBuffer(bytes).toString();
  return isUtf8(bytes) && !/[^\p{L}\p{M}\p{N}\p{P}\p{S} ]/u.test(text) ? text : undefined;
}

/** Returns a key as it is, or in Go's quotes if it could be misread. */
export function keyText(key: Uint8Array): string {
  const text = printable(key);
  return text === undefined || /^[" ]| $/.test(text) ? goQuoteBytes(key) : text;
}

/** Like `JSON.stringify`, but it also escapes the controls above ASCII, and those that change the direction of text. */
export const jsonText = (value: unknown): string =>
  JSON.stringify(value).replace(
    /[\x7f-\x9f\u2028-\u202e\u2066-\u2069\ufeff]/g,
    (control) => `\\u${control.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );

/** Returns a key for a message. */
export const shortKeyText = (key: Uint8Array): string => goQuoteBytes(key.subarray(0, 200));

/** Returns a key as a word for a shell. Other bytes than text need the quotes of bash and zsh. */
export function keyWord(key: Uint8Array): string {
  const text = printable(key);
  return text === undefined ? `$'${toBuffer(key).toString("hex").replace(/../g, "\\x$&")}'` : shellWord(text);
}

/** Moves an offset back to the start of its UTF-8 character. */
function characterStart(bytes: Uint8Array, offset: number): number {
  let at = offset;
  while (at > 0 && at > offset - 3 && ((bytes[at] ?? 0) & 0xc0) === 0x80) at -= 1;
  return at;
}

/** Returns the offset from which two values are shown, so that their first difference is visible. */
function startOfDifference(value: Uint8Array, other: Uint8Array): number {
  if (Math.max(value.length, other.length) <= valueBytesShown || compareBytes(value, other) === 0) return 0;
  let at = 0;
  while (value[at] === other[at]) at += 1;
  return at < valueBytesShown - 10 ? 0 : characterStart(value, at - contextBytes);
}

/** Quotes a value. Of a long one, it shows the part in which it first differs from `other`. */
export function valueText(value: Uint8Array, other: Uint8Array = value): string {
  const start = startOfDifference(value, other);
  const end = characterStart(value, start + valueBytesShown);
  const text = `${start > 0 ? "..." : ""}${goQuoteBytes(value.subarray(start, end))}${end < value.length ? "..." : ""}`;
  return start > 0 || end < value.length ? `${text} (${value.length} bytes)` : text;
}

const stateText = ({ value, lease }: KeyValue, other: KeyValue | undefined): string =>
  `${valueText(value, other?.value)}${lease === 0n ? "" : ` with lease ${leaseHex(lease)}`}`;

export function skipLine({ key, wanted, why }: Skipped): string {
  const reasons: Record<Skipped["why"], string> = {
    leaseEnded: `its lease ${leaseHex(wanted?.lease ?? 0n)} has expired or was revoked`,
    createdAgain: "it was created again",
    changed: "another client has changed it",
    mayBeDeleted: "a client may have deleted it since",
    hasLease: "it has a lease",
  };
  return `skip   ${goQuoteBytes(key)}: ${reasons[why]}`;
}

/** Returns the writes of a plan in the order of their keys. */
export const changesOf = ({ transactions }: KeyPlan): KeyDifference[] =>
  transactions.flat().sort((a, b) => compareBytes(a.key, b.key));

/** Yields one line for each key of an undo. */
export function* planLines(plan: KeyPlan): Generator<string, void> {
  yield* plan.skipped.map(skipLine);
  for (const { key, wanted, now } of changesOf(plan)) {
    const action =
      wanted === undefined ? `delete ${goQuoteBytes(key)}` : `put    ${goQuoteBytes(key)} = ${stateText(wanted, now)}`;
    yield now === undefined ? action : `${action}, now ${stateText(now, wanted)}`;
  }
}

/** Yields one line for each key of an import. */
export function* importLines(plan: KeyPlan): Generator<string, void> {
  yield* plan.skipped.map(skipLine);
  const changes = changesOf(plan);
  const width = changes.reduce((most, { key }) => Math.max(most, Math.min(keyText(key).length, keyColumnsMax)), 0);
  for (const { key, wanted, now } of changes) {
    const before = now === undefined || wanted === undefined ? "" : `${stateText(now, wanted)} -> `;
    yield wanted === undefined
      ? `delete ${keyText(key)}`
      : `put    ${keyText(key).padEnd(width)}  ${before}${stateText(wanted, now)}`;
  }
}

export function planSummary({ transactions, skipped }: KeyPlan): string {
  const all = transactions.flat();
  const puts = all.filter(({ wanted }) => wanted !== undefined).length;
  const counts = `Keys: ${puts} to put, ${all.length - puts} to delete, ${skipped.length} to skip.`;
  if (transactions.length <= 1) return counts;
  return `${counts} This needs ${transactions.length} transactions, so clients can see a part of the change.`;
}
