/** Metrics in Prometheus' text format 0.0.4, formatted like Go's library. Values are read at each scrape. */
import { invariant } from "@quorate/base";
import { type OwnMetricName, ownMetrics } from "./own-metrics.ts";

export type Labels = Readonly<Record<string, string>>;

const escapeLabel = (text: string): string => text.replace(/\\/g, "\\\\").replace(/\n/g, "\\n").replace(/"/g, '\\"');

/** Formats labels sorted by name, with the bound of a bucket last. Scripts compare whole lines. */
function labelText(labels: Labels, bound?: string): string {
  const pairs = Object.keys(labels)
    .sort()
    .map((name) => `${name}="${escapeLabel(labels[name] as string)}"`);
  if (bound !== undefined) pairs.push(`le="${bound}"`);
  return pairs.length === 0 ? "" : `{${pairs.join(",")}}`;
}

/** A histogram with fixed upper bounds. */
export class Histogram {
  readonly bounds: readonly number[];
  /** Number of values between each bound and the previous one. The last element counts values above all bounds. */
  readonly counts: number[];
  sum = 0;
  count = 0;

  constructor(bounds: readonly number[]) {
    this.bounds = bounds;
    this.counts = [...bounds.map(() => 0), 0];
  }

  /** @param times number of equal values. */
  observe(value: number, times = 1): void {
    const { bounds } = this;
    let at = 0;
    while (at < bounds.length && value > (bounds[at] as number)) at += 1;
    this.counts[at] = (this.counts[at] as number) + times;
    this.sum += value * times;
    this.count += times;
  }
}

/** Returns `count` bounds that begin with `start` and grow by `factor`. */
export function exponentialBounds(start: number, factor: number, count: number): number[] {
  return Array.from({ length: count }, (_unused, i) => start * factor ** i);
}

/** A value with its labels. */
export type Sample<Value = number> = readonly [labels: Labels, value: Value];

/** Collects the metrics of one scrape. */
export class MetricsWriter {
  readonly #families: { readonly name: string; readonly lines: readonly string[] }[] = [];

  /** Adds a metric. Without samples it is omitted. */
  metric(name: string, type: "counter" | "gauge", help: string, samples: readonly Sample[]): void {
    const lines = samples.map(([labels, value]) => `${name}${labelText(labels)} ${numberText(value)}`);
    this.#add(name, type, help, lines);
  }

  counter(name: string, help: string, value: number): void {
    this.metric(name, "counter", help, [[{}, value]]);
  }

  gauge(name: string, help: string, value: number): void {
    this.metric(name, "gauge", help, [[{}, value]]);
  }

  /** Adds one of Quorate's own counters or gauges, with the type and the help text of its row in `ownMetrics`. */
  own(name: OwnMetricName, values: number | readonly Sample[]): void {
    const { type, help } = ownMetrics[name];
    invariant(type !== "histogram", "a histogram needs buckets", () => ({ name }));
    this.metric(name, type, help, typeof values === "number" ? [[{}, values]] : values);
  }

  histogram(name: string, help: string, samples: readonly Sample<Histogram>[]): void {
    const lines: string[] = [];
    for (const [labels, histogram] of samples) {
      let below = 0;
      for (const [i, bound] of histogram.bounds.entries()) {
        below += histogram.counts[i] as number;
        lines.push(`${name}_bucket${labelText(labels, numberText(bound))} ${numberText(below)}`);
      }
      lines.push(`${name}_bucket${labelText(labels, "+Inf")} ${numberText(histogram.count)}`);
      lines.push(`${name}_sum${labelText(labels)} ${numberText(histogram.sum)}`);
      lines.push(`${name}_count${labelText(labels)} ${numberText(histogram.count)}`);
    }
    this.#add(name, "histogram", help, lines);
  }

  #add(name: string, type: string, help: string, lines: readonly string[]): void {
    if (lines.length === 0) return;
    this.#families.push({ name, lines: [`# HELP ${name} ${help}`, `# TYPE ${name} ${type}`, ...lines] });
  }

  /** Returns all metrics, sorted by name. */
  text(): string {
    const sorted = this.#families.sort((a, b) => (a.name < b.name ? -1 : 1));
    return `${sorted.flatMap(({ lines }) => lines).join("\n")}\n`;
  }
}

/** Formats a number like Go's shortest form: with an exponent from a million on, and below 0.0001. */
export function numberText(value: number): string {
  if (value === Number.POSITIVE_INFINITY) return "+Inf";
  const [digits = "", exponent = "0"] = value.toExponential().split("e");
  const power = Number(exponent);
  if (power >= -4 && power < 6) return String(value);
  return `${digits}e${power < 0 ? "-" : "+"}${String(Math.abs(power)).padStart(2, "0")}`;
}

/** Converts a condition to a metric value: 1 or 0. */
export const zeroOrOne = (condition: boolean): number => (condition ? 1 : 0);
