/** Draws a run as SVG text. Each value has a linear panel of its own, because a logarithmic axis would hide slow growth. */
import type { Report } from "./report.ts";

const panels: Readonly<Record<string, string>> = {
  "m1 memory": "Resident memory of the member that never restarts, MiB",
  "m1 heap": "Its heap after a full garbage collection, MiB",
  "m1 descriptors": "Its open descriptors",
  "m1 disk": "Its data directory, MiB",
  "write p50": "Median write outside of faults, ms",
};
const left = 60;
const right = 680;
const top = 70;
const panelHeight = 80;
const gap = 40;

const xAt = (share: number): string => (left + share * (right - left)).toFixed(1);

function panel({ samples, minutes }: Report, name: string, bottom: number): string[] {
  const points = samples.flatMap(({ minute, [name]: value }) => (value === undefined ? [] : [{ minute, value }]));
  const peak = Math.max(1, ...points.map(({ value }) => value));
  const step = 10 ** Math.floor(Math.log10(peak));
  const end = Math.ceil(peak / step) * step;
  const yAt = (value: number): string => (bottom - (value / end) * panelHeight).toFixed(1);
  const line = points.map(({ minute, value }) => `${xAt(minute / minutes)},${yAt(value)}`).join(" ");
  return [
    `<text x="${left}" y="${yAt(end)}" dy="-8">${panels[name]}</text>`,
    ...[0, end / 2, end].flatMap((tick) => [
      `<path d="M${left} ${yAt(tick)}H${right}" stroke="#ddd"/>`,
      `<text x="${left - 8}" y="${yAt(tick)}" dy="4" text-anchor="end">${tick}</text>`,
    ]),
    `<polyline points="${line}" fill="none" stroke="#1f77b4" stroke-width="2"/>`,
  ];
}

export function endurancePlot(report: Report): string {
  const names = Object.keys(panels);
  const height = top + names.length * (panelHeight + gap);
  const counts = (["write", "lock", "connection"] as const).map(
    (kind) => `${(report.succeeded[kind] ?? 0).toLocaleString("en")} ${kind}s`,
  );
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${right + gap}" height="${height}" font-family="sans-serif" font-size="12">`,
    `<rect width="100%" height="100%" fill="white"/>`,
    `<text x="${left}" y="26" font-size="15">${counts.join(", ")}</text>`,
    ...names.flatMap((name, at) => panel(report, name, top + panelHeight + at * (panelHeight + gap))),
    ...[0, 0.25, 0.5, 0.75, 1].map(
      (share) => `<text x="${xAt(share)}" y="${height - 18}" text-anchor="middle">${share * report.minutes} min</text>`,
    ),
    "</svg>\n",
  ].join("\n");
}
