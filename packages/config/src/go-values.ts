/**
 * Parses values like Go's packages `flag`, `strconv` and `time`. Errors have Go's texts, because scripts
 * compare them.
 */
import { quoteSetting, scanDuration } from "@quorate/base";

/** A value that is invalid for its flag, variable or key. `message` is the text after the last colon. */
export class ValueError extends Error {
  override readonly name = "ValueError";
}

const truthy: ReadonlySet<string> = new Set(["1", "t", "T", "true", "TRUE", "True"]);
const falsy: ReadonlySet<string> = new Set(["0", "f", "F", "false", "FALSE", "False"]);

/** Returns undefined if the text is not a boolean. */
export function parseBool(text: string): boolean | undefined {
  if (truthy.has(text)) return true;
  return falsy.has(text) ? false : undefined;
}

/** Parses an integer literal with Go's prefixes and underscores. Returns undefined if it is invalid. */
export function parseInteger(text: string): bigint | undefined {
  const match = /^([+-]?)(0[xX][0-9a-fA-F_]+|0[bB][01_]+|0[oO]?[0-7_]*|[1-9][0-9_]*)$/.exec(text);
  if (match === null) return undefined;
  let digits = match[2] as string;
  if (/__|_$/.test(digits)) return undefined;
  digits = digits.replaceAll("_", "");
  if (/^0[0-7]+$/.test(digits)) digits = `0o${digits.slice(1)}`;
  if (/^0[xXbBoO]?$/.test(digits) && digits !== "0") return undefined;
  const value = BigInt(digits);
  return match[1] === "-" ? -value : value;
}

/** Inclusive bounds of an integer flag. */
export interface IntegerRange {
  readonly lo: bigint;
  readonly hi: bigint;
}

/**
 * Parses an integer flag. The value must also be a safe integer: no option needs larger ones.
 *
 * @throws ValueError `parse error` or `value out of range`.
 */
export function integerValue(text: string, range: IntegerRange): number {
  const value = parseInteger(text);
  if (value === undefined) throw new ValueError("parse error");
  if (range.lo >= 0n && text.startsWith("-")) throw new ValueError("parse error");
  if (value < range.lo || value > range.hi) throw new ValueError("value out of range");
  return Number(value);
}

const durationNsMax = 2 ** 63;

/**
 * Parses the duration of a flag, with the limits and the errors of Go's `time.ParseDuration`.
 *
 * @returns milliseconds, possibly with a fraction.
 * @throws ValueError
 */
export function parseDurationMs(text: string): number {
  // Go takes the Greek letter too, in place of the micro sign.
  const scanned = scanDuration(text.replaceAll(/(?<=[\d.])\u03bcs(?![^\d.])/g, "us"));
  if ("ns" in scanned && Math.abs(scanned.ns) < durationNsMax) return Math.trunc(scanned.ns) / 1e6;
  const unit = "wrongUnit" in scanned ? scanned.wrongUnit : undefined;
  if (unit === undefined) throw new ValueError(`time: invalid duration ${quoteSetting(text)}`);
  const why = unit === "" ? "missing unit" : `unknown unit ${quoteSetting(unit)}`;
  throw new ValueError(`time: ${why} in duration ${quoteSetting(text)}`);
}
