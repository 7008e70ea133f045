/** Times and periods as people type them. */
import { plural } from "@quorate/base";
import { BackupError } from "./errors.ts";

/** The tolerance for times: between two clocks, and between a write and its arrival at an agent that follows. */
export const skewMsMax = 5000;

const minuteMs = 60_000;
export const dayMs: number = 1440 * minuteMs;
const units: readonly (readonly [RegExp, number])[] = [
  [/^(s|secs?|seconds?)$/i, 1000],
  // "M" could mean months.
  [/^m$/, minuteMs],
  [/^(mins?|minutes?)$/i, minuteMs],
  [/^(h|hrs?|hours?)$/i, 60 * minuteMs],
  [/^(d|days?)$/i, dayMs],
  [/^(w|weeks?)$/i, 7 * dayMs],
];

/** Parses `14d`, `1h30m` or `10 minutes`. @returns milliseconds, or undefined for another text. */
export function periodMs(text: string): number | undefined {
  let total = 0;
  const rest = text.replace(/(\d+(?:\.\d+)?)\s*([a-z]+)\s*/gi, (_all, count: string, unit: string) => {
    total += Number(count) * (units.find(([names]) => names.test(unit))?.[1] ?? Number.NaN);
    return "";
  });
  return text === "" || rest !== "" || Number.isNaN(total) ? undefined : Math.round(total);
}

const unitNames = [
  [dayMs, "day"],
  [60 * minuteMs, "hour"],
  [minuteMs, "minute"],
  [1000, "second"],
] as const;

function countsOf(ms: number): [count: number, unit: string][] {
  let restMs = ms;
  return unitNames.flatMap(([unitMs, unit]): [number, string][] => {
    const count = unit === "second" ? restMs / unitMs : Math.floor(restMs / unitMs);
    restMs %= unitMs;
    return count === 0 ? [] : [[count, unit]];
  });
}

/** Formats a period for a sentence, as in `1 hour 30 minutes`. */
export function periodText(ms: number): string {
  const words = ms === Infinity ? ["forever"] : countsOf(ms).flatMap(([count, unit]) => [count, plural(count, unit)]);
  return words.join(" ");
}

/** Formats a period for a flag, as in `1h30m`. */
export function periodWord(ms: number): string {
  const words = ms === Infinity ? ["forever"] : countsOf(ms).flatMap(([count, unit]) => [count, unit.charAt(0)]);
  return words.join("");
}

/** Returns the minutes by which the local time is ahead of UTC at a moment. */
export type Zone = (atMs: number) => number;

const localZone: Zone = (atMs) => -new Date(atMs).getTimezoneOffset();

/** Formats a moment as RFC 3339, in the local zone. `parseTime` gives the same moment back. */
export function timeText(atMs: number, zone: Zone = localZone): string {
  const offset = zone(atMs);
  const local = new Date(atMs + offset * minuteMs).toISOString().replace(/(\.000)?Z$/, "");
  return `${local}${offset < 0 ? "-" : "+"}${new Date(Math.abs(offset) * minuteMs).toISOString().slice(11, 16)}`;
}

const dateAndTime =
  /^(?:(\d{4}-\d\d-\d\d|today|yesterday)(?:t|\s+))?(\d\d?):(\d\d)(?::(\d\d)(?:[.,](\d+))?)?\s*(z|utc|gmt|[+-][01]\d(?::?[0-5]\d)?)?$/;

function fixedZone(text: string): Zone {
  const [, sign, hours = 0, minutes = 0] = /^([+-])(\d\d):?(\d\d)?$/.exec(text) ?? [];
  return () => (sign === "-" ? -1 : 1) * (Number(hours) * 60 + Number(minutes));
}

/** Returns all moments that the text can mean. A local time has none or two when the clocks change. */
function meaningsOf(text: string, nowMs: number, local: Zone): number[] {
  if (/^now$/i.test(text)) return [nowMs];
  const agoMs = periodMs(/^(.*)\sago$/i.exec(text)?.[1] ?? "");
  if (agoMs !== undefined) return agoMs > nowMs ? [] : [nowMs - agoMs];
  const [, day = "today", hour, minute, second = "00", fraction = "", named] =
    dateAndTime.exec(text.toLowerCase()) ?? [];
  if (hour === undefined) return [];
  const zone = named === undefined ? local : fixedZone(named);
  const relative = new Date(nowMs + zone(nowMs) * minuteMs - (day === "yesterday" ? dayMs : 0));
  const date = /^\d/.test(day) ? day : relative.toISOString().slice(0, 10);
  const iso = `${date}T${hour.padStart(2, "0")}:${minute}:${second}.${fraction.padEnd(3, "0").slice(0, 3)}Z`;
  const wallMs = Date.parse(iso);
  if (Number.isNaN(wallMs) || new Date(wallMs).toISOString() !== iso) return [];
  return [...new Set([zone(wallMs - dayMs), zone(wallMs + dayMs)])]
    .filter((offset) => zone(wallMs - offset * minuteMs) === offset)
    .map((offset) => wallMs - offset * minuteMs);
}

/** Parses a moment of the past. @throws BackupError */
export function parseTime(text: string, nowMs: number, zone: Zone = localZone): number {
  const [atMs, otherMs] = meaningsOf(text, nowMs, zone);
  if (atMs === undefined) {
    throw new BackupError(
      `${JSON.stringify(text)} is not a valid time`,
      'Write "10m ago", a local time such as 14:05 or "2026-03-01 14:05:30", or 2026-03-01T14:05:30+01:00.',
    );
  }
  if (otherMs !== undefined) {
    throw new BackupError(
      `${JSON.stringify(text)} has happened twice, because the clocks were set back`,
      `Write ${timeText(atMs, zone)} or ${timeText(otherMs, zone)}.`,
    );
  }
  if (atMs <= nowMs) return atMs;
  throw new BackupError(
    `${timeText(atMs, zone)} is in the future`,
    `On this machine, it is ${timeText(nowMs, zone)}. Add the date or the zone.`,
  );
}
