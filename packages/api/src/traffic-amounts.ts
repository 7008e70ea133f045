/** The arithmetic of traffic samples, which members and tools share. */
import type { TrafficRow } from "./gen/quorate.gen.ts";

export type TrafficAmounts = Omit<TrafficRow, "name">;

export const sampleMsMax = 60_000;

const columns = ["calls", "receivedBytes", "sentBytes", "timeMicros", "watches", "refused"] as const;

export const noTraffic = (): TrafficAmounts => ({
  calls: 0,
  receivedBytes: 0,
  sentBytes: 0,
  timeMicros: 0,
  watches: 0,
  refused: 0,
});

export function addTraffic(sum: TrafficAmounts, more: Partial<TrafficAmounts>): void {
  sum.calls += more.calls ?? 0;
  sum.receivedBytes += more.receivedBytes ?? 0;
  sum.sentBytes += more.sentBytes ?? 0;
  sum.timeMicros += more.timeMicros ?? 0;
  sum.watches += more.watches ?? 0;
  sum.refused += more.refused ?? 0;
}

export const isSameTraffic = (a: TrafficAmounts, b: TrafficAmounts): boolean =>
  columns.every((name) => a[name] === b[name]);

/**
 * Amounts by name, in bounded memory. A full table forgets its lighter half. So a heavy row stays, also among millions of
 * names, and lacks at most what it had before it became heavy.
 */
export class TrafficTable {
  readonly #rowsMax: number;
  readonly #total: TrafficAmounts;
  #rows: Map<string, TrafficAmounts> = new Map();

  /** @param total the caller keeps it current. */
  constructor(rowsMax: number, total: TrafficAmounts) {
    this.#rowsMax = rowsMax;
    this.#total = total;
  }

  add(name: string, amounts: Partial<TrafficAmounts>): void {
    let row = this.#rows.get(name);
    if (row === undefined) {
      if (this.#rows.size >= this.#rowsMax) this.#rows = new Map(this.heaviest(this.#rowsMax / 2));
      this.#rows.set(name, (row = noTraffic()));
    }
    addTraffic(row, amounts);
  }

  /** The weight of a row is the sum of its shares of all columns. So a leak of watches ranks next to a flood of calls. */
  heaviest(count: number): [string, TrafficAmounts][] {
    return [...this.#rows]
      .map((row) => ({ row, weight: columns.reduce((sum, name) => sum + row[1][name] / (this.#total[name] || 1), 0) }))
      .sort((a, b) => b.weight - a.weight)
      .slice(0, count)
      .map(({ row }) => row);
  }
}
