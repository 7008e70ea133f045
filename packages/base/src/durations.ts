/** Durations as Go writes them, such as `1h30m`. */

/** The longest delay of Node's timers, 24.8 days. A longer timer fires at once. */
export const timerMsMax: number = 2 ** 31 - 1;

const unitNs: ReadonlyMap<string, number> = new Map([
  ["ns", 1],
  ["us", 1e3],
  ["µs", 1e3],
  ["ms", 1e6],
  ["s", 1e9],
  ["m", 60e9],
  ["h", 3600e9],
]);

/** `wrongUnit` is empty if a number has no unit, and undefined if the text is wrong in another way. */
export type ScannedDuration = { readonly ns: number } | { readonly wrongUnit: string | undefined };

/** Reads a Go duration. The nanoseconds may have a fraction, and have no upper limit. */
export function scanDuration(text: string): ScannedDuration {
  let rest = text.replace(/^[+-]/, "");
  if (rest === "0") return { ns: 0 };
  let ns = 0;
  do {
    const [part, count, unit] = /^(\d+\.?\d*|\.\d+)([^\d.]*)/.exec(rest) ?? [];
    const scale = unit === undefined ? undefined : unitNs.get(unit);
    if (part === undefined || scale === undefined) return { wrongUnit: unit };
    ns += Number(count) * scale;
    rest = rest.slice(part.length);
  } while (rest !== "");
  return { ns: text.startsWith("-") ? -ns : ns };
}

/** Returns the milliseconds of a Go duration. @throws Error if the text is no duration. */
export function durationMs(text: string): number {
  const scanned = scanDuration(text);
  if ("ns" in scanned) return scanned.ns / 1e6;
  const isNumber = /^[+-]?\d+(\.\d*)?$/.test(text);
  throw new Error(`time: ${isNumber ? "missing unit in" : "invalid"} duration "${text}"`);
}

/** Formats milliseconds like a Go duration: `1m0s`, `100ms`, `948.526µs`, `0s`. */
export function durationText(ms: number): string {
  const ns = Math.round(Math.abs(ms) * 1e6);
  const trim = (value: number, digits: number): string => value.toFixed(digits).replace(/\.?0+$/, "");
  if (ns === 0) return "0s";
  if (ms < 0) return `-${durationText(-ms)}`;
  if (ns < 1e3) return `${ns}ns`;
  if (ns < 1e6) return `${trim(ns / 1e3, 3)}µs`;
  if (ns < 1e9) return `${trim(ns / 1e6, 6)}ms`;
  const minutes = Math.floor(ns / 60e9);
  const seconds = `${trim((ns - minutes * 60e9) / 1e9, 9)}s`;
  if (minutes === 0) return seconds;
  return minutes < 60 ? `${minutes}m${seconds}` : `${Math.floor(minutes / 60)}h${minutes % 60}m${seconds}`;
}
