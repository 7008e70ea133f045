/** Decides whether the second half of a run is level. It compares the last quarter with the third one. */

/** The values of one moment by their names, and its `minute`. A value may be missing, as during a fault. */
export type Sample = Readonly<Record<string, number>> & { readonly minute: number };

export interface Trend {
  readonly name: string;
  readonly before: number;
  readonly after: number;
  readonly isLevel: boolean;
}

/** In the first hour, the workload still replaces the history of the ageing, and the backup fills its period. */
export const levelMinutesMin = 120;

/** A value may rise by `share` of itself, or by `amount` if that is more. */
interface Bound {
  readonly names: readonly string[];
  /** Of the samples of a quarter. 0.5 is the median. */
  readonly quantile: number;
  readonly share: number;
  readonly amount: number;
  readonly earlier?: readonly number[];
}

/** The processes of m2 and m3 never get old. */
const bounds: readonly Bound[] = [
  { names: ["m1 memory", "agent memory"], quantile: 0.5, share: 0.05, amount: 0 },
  { names: ["m1 heap", "agent heap"], quantile: 0.5, share: 0, amount: 1 },
  { names: ["m1 buffers", "agent buffers"], quantile: 0.5, share: 0.05, amount: 4 },
  { names: ["m1 descriptors", "agent descriptors"], quantile: 0.5, share: 0, amount: 3 },
  // A wipe, a defragmentation and each purged file of the WAL lower these for a while.
  { names: ["m1 disk", "m2 disk", "m3 disk"], quantile: 0.75, share: 0.05, amount: 0 },
  // It falls only at a pruning, and faults shift these. So its peak is compared with that of all earlier quarters.
  { names: ["backup size"], quantile: 1, share: 0.2, amount: 0, earlier: [1, 2, 3] },
  // Snapshots, compactions and a shared host slow some minutes down. A drift also slows the fast ones.
  {
    names: ["write p50", "write p99", "lock p50", "list p50", "connection p50"],
    quantile: 0.25,
    share: 0.5,
    amount: 0,
  },
];

/** A value without samples is not level. */
export function trendsOf(samples: readonly Sample[], minutes: number): Trend[] {
  return bounds.flatMap(({ names, quantile, share, amount, earlier = [3] }) =>
    names.map((name) => {
      const [before, after] = [earlier, [4]].map((quarters) => {
        const chosen = samples.filter(({ minute }) => quarters.includes(Math.ceil((4 * minute) / minutes)));
        const values = chosen.flatMap((sample) => sample[name] ?? []).sort((a, b) => a - b);
        return values[Math.round(quantile * (values.length - 1))] ?? Number.NaN;
      }) as [number, number];
      return { name, before, after, isLevel: after - before <= Math.max(share * before, amount) };
    }),
  );
}
