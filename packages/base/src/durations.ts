/** Durations as Go writes them, such as `1h30m`. */

const unitMs: Readonly<Record<string, number>> = {
  ns: 1e-6,
  us: 1e-3,
  µs: 1e-3,
  ms: 1,
  s: 1000,
  m: 60_000,
  h: 3_600_000,
};

/** Parses a Go duration. Returns milliseconds. The error has Go's text. */
export function durationMs(text: string): number {
  const match = /^([+-]?)((?:\d+\.?\d*|\.\d+)(?:ns|us|\u00b5s|ms|s|m|h))+$/.exec(text);
  if (match === null) {
    if (/^[+-]?0$/.test(text)) return 0;
    const missing = /^[+-]?\d+(\.\d*)?$/.test(text);
    throw new Error(missing ? `time: missing unit in duration "${text}"` : `time: invalid duration "${text}"`);
  }
  let total = 0;
  for (const [, count, unit] of text.matchAll(/(\d+\.?\d*|\.\d+)(ns|us|\u00b5s|ms|s|m|h)/g)) {
    total += Number(count) * (unitMs[unit as string] as number);
  }
  return match[1] === "-" ? -total : total;
}

/** Formats milliseconds like a Go duration, with a precision of nanoseconds. */
export function durationText(ms: number): string {
  const ns = Math.round(ms * 1e6);
  const trim = (value: number, digits: number): string => value.toFixed(digits).replace(/\.?0+$/, "");
  if (ns === 0) return "0s";
  if (ns < 1e3) return `${ns}ns`;
  if (ns < 1e6) return `${trim(ns / 1e3, 3)}µs`;
  if (ns < 1e9) return `${trim(ns / 1e6, 6)}ms`;
  const minutes = Math.floor(ns / 60e9);
  const seconds = `${trim((ns - minutes * 60e9) / 1e9, 9)}s`;
  if (minutes === 0) return seconds;
  return minutes < 60 ? `${minutes}m${seconds}` : `${Math.floor(minutes / 60)}h${minutes % 60}m${seconds}`;
}
