/** Reads Prometheus' text format, as far as etcd and Quorate use it. */

export interface ScrapedSample {
  readonly labels: Readonly<Record<string, string>>;
  readonly value: number;
}

/** The number of observations up to each bound, with ascending bounds. */
export type Buckets = readonly (readonly [bound: number, count: number])[];

const toNumber = (text: string): number => (text === "+Inf" ? Number.POSITIVE_INFINITY : Number(text));

export class Metrics {
  readonly #text: string;

  constructor(text: string) {
    this.#text = text;
  }

  samples(name: string): ScrapedSample[] {
    return [...this.#text.matchAll(new RegExp(`^${name}(?:\\{(.*)\\})? (\\S+)$`, "gm"))].map(
      ([, labels = "", value = ""]) => ({
        labels: Object.fromEntries(
          [...labels.matchAll(/(\w+)="((?:[^"\\]|\\.)*)"/g)].map(([, label = "", text = ""]) => [
            label,
            text.replaceAll(/\\(.)/g, "$1"),
          ]),
        ),
        value: toNumber(value),
      }),
    );
  }

  #matching(name: string, labels: ScrapedSample["labels"]): ScrapedSample[] {
    return this.samples(name).filter((sample) =>
      Object.entries(labels).every(([label, text]) => sample.labels[label] === text),
    );
  }

  /** Returns the sum of the samples that have these labels. Undefined if there is none. */
  value(name: string, labels: ScrapedSample["labels"] = {}): number | undefined {
    const found = this.#matching(name, labels);
    return found.length === 0 ? undefined : found.reduce((sum, { value }) => sum + value, 0);
  }

  /** @param before an earlier scrape of the same process. Then only the observations since it count. */
  buckets(name: string, before?: Metrics, only: ScrapedSample["labels"] = {}): Buckets {
    const earlier = new Map(before?.buckets(name, undefined, only));
    return this.#matching(`${name}_bucket`, only).map(({ labels, value }) => {
      const bound = toNumber(labels["le"] ?? "");
      return [bound, value - (earlier.get(bound) ?? 0)];
    });
  }
}

export const countOf = (buckets: Buckets): number => buckets.at(-1)?.[1] ?? 0;

/** Returns the bounds of the bucket that has a quantile. Undefined without observations. */
export function quantileOf(
  buckets: Buckets,
  quantile: number,
): { readonly above: number; readonly atMost: number } | undefined {
  const at = buckets.findIndex(([, count]) => count > 0 && count >= quantile * countOf(buckets));
  return at < 0 ? undefined : { above: buckets[at - 1]?.[0] ?? 0, atMost: buckets[at]?.[0] ?? 0 };
}
