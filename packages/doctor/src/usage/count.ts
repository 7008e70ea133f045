/**
 * Counts what fills a database, in memory that does not grow with it.
 *
 * The first pass sums the bytes by the hashes of their prefixes (a count-min sketch with one row). A sum is never too
 * low, so it finds every large prefix. The second pass counts these prefixes exactly. If the keys may not fit into one
 * table, this pass runs once for each partition of their hashes.
 */
import type { Amounts, Usage } from "../finding.ts";
import { keyHashOf, hashWith, KeyTable } from "./key-table.ts";

export interface UsageQuery {
  /** Only keys with this prefix count. */
  readonly prefix?: Uint8Array;
  /** The byte that ends a prefix. Default: a slash. */
  readonly separator?: number;
  /** Counts the keys by groups, and not by prefixes. */
  readonly grouping?: Grouping | undefined;
}

/** Keys have one character for each byte. */
export interface Grouping {
  /** Receives all keys before the first call of `groupOf`. */
  see(key: string): void;
  groupOf(key: string): string;
}

type Visitor = (key: Uint8Array, bytes: number, isDeletion: boolean) => void;
/** Visits all rows, oldest first. Each call visits the same rows. */
export type Rows = (visit: Visitor) => Promise<void>;

const shownShareMin = 0.01;
const depthMax = 8;
const shownKeysMax = 10;
const sketchBits = 20;

export const bytesIn = ({ liveBytes, historyBytes }: Amounts): number => liveBytes + historyBytes;
const noAmounts = (): Amounts => ({ keys: 0, revisions: 0, liveBytes: 0, historyBytes: 0 });
/** Returns one character for each byte. */
const nameOf = (key: Uint8Array, length = key.length): string =>
  Buffer.from(key.buffer, key.byteOffset, length).toString("latin1");

const amountsOf = (all: Map<string, Amounts>, name: string): Amounts => all.getOrInsertComputed(name, noAmounts);

function addTo(sum: Amounts, amounts: Amounts): Amounts {
  for (const field of ["keys", "revisions", "liveBytes", "historyBytes"] as const) sum[field] += amounts[field];
  return sum;
}

class PrefixSketch {
  readonly #sums: Float64Array = new Float64Array(2 ** sketchBits);
  readonly #from: number;
  readonly #separator: number;

  /** @param from the position of the first byte that can end a prefix. */
  constructor(from: number, separator: number) {
    this.#from = from;
    this.#separator = separator;
  }

  /** Adds bytes to the prefixes of a key. Returns the length of the longest prefix that may have `bytesMin`, or 0. */
  walk(key: Uint8Array, addedBytes: number, bytesMin: number): number {
    let length = 0;
    for (let at = 0, depth = 0, hash = 0; at < key.length && depth < depthMax; at++) {
      hash = hashWith(hash, key[at] as number);
      if (at < this.#from || key[at] !== this.#separator) continue;
      if (((this.#sums[hash >>> (32 - sketchBits)] as number) += addedBytes) < bytesMin) break;
      length = at + 1;
      depth += 1;
    }
    return length;
  }

  /** Returns the empty prefix, and all prefixes of a name. */
  prefixesOf(name: string): string[] {
    const prefixes = [""];
    for (let at = this.#from; at < name.length; at++)
      if (name.charCodeAt(at) === this.#separator) prefixes.push(name.slice(0, at + 1));
    return prefixes;
  }
}

/** Keeps the keys with the most revisions, while their counts grow. */
class Ranking {
  readonly keys: { key: string; revisions: number; bytes: number }[] = [];

  offer(keyBytes: Uint8Array, revisions: number, bytes: number): void {
    const { keys } = this;
    if (revisions <= (keys[shownKeysMax - 1]?.revisions ?? 1)) return;
    const key = keyBytes.toBase64();
    const at = keys.findIndex((known) => known.key === key);
    keys[at < 0 ? Math.min(keys.length, shownKeysMax - 1) : at] = { key, revisions, bytes };
    keys.sort((a, b) => b.revisions - a.revisions);
  }
}

/** @param direct has each row only under its longest prefix. */
function treeOf(direct: Map<string, Amounts>, sketch: PrefixSketch): Pick<Usage, "total" | "prefixes"> {
  const sums = new Map<string, Amounts>();
  for (const [name, amounts] of direct) {
    for (const prefix of sketch.prefixesOf(name)) addTo(amountsOf(sums, prefix), amounts);
  }
  const total = amountsOf(sums, "");
  const large = [...sums]
    .filter(([, amounts]) => bytesIn(amounts) >= shownShareMin * bytesIn(total))
    .map(([name, amounts]) => ({ name, amounts, parent: sketch.prefixesOf(name).at(-2) }))
    .sort((a, b) => bytesIn(b.amounts) - bytesIn(a.amounts) || (a.name < b.name ? -1 : 1));
  const childrenOf = (name: string): typeof large => large.filter(({ parent }) => parent === name);
  const below = (parent: string, depth: number): Usage["prefixes"] =>
    childrenOf(parent).flatMap(({ name, amounts }) =>
      // A child with all the rows of its parent takes its place.
      childrenOf(name)[0]?.amounts.revisions === amounts.revisions
        ? below(name, depth)
        : [{ prefix: btoa(name), depth, ...amounts }, ...below(name, depth + 1)],
    );
  return { total, prefixes: below("", 0) };
}

function groupsOf(direct: Map<string, Amounts>): Omit<Usage, "mostRevisions"> {
  const groups = [...direct].map(([name, amounts]) => ({ name, ...amounts }));
  groups.sort((a, b) => bytesIn(b) - bytesIn(a) || (a.name < b.name ? -1 : 1));
  return { total: direct.values().reduce(addTo, noAmounts()), prefixes: [], groups };
}

/** @param keysPerPassMax each takes 30 bytes of memory. */
export async function countUsage(allRows: Rows, query: UsageQuery, keysPerPassMax = 3_000_000): Promise<Usage> {
  const { prefix = new Uint8Array(), separator = 0x2f, grouping } = query;
  const rows: Rows = (visit) =>
    allRows((key, bytes, isDeletion) => {
      if (prefix.every((byte, at) => key[at] === byte)) visit(key, bytes, isDeletion);
    });
  // A leading slash alone is no useful prefix.
  const sketch = new PrefixSketch(Math.max(1, prefix.length), separator);
  const all = { rows: 0, bytes: 0 };
  await rows((key, bytes) => {
    all.rows += 1;
    all.bytes += bytes;
    if (grouping === undefined) sketch.walk(key, bytes, 0);
    else grouping.see(nameOf(key));
  });

  const passes = Math.ceil(all.rows / keysPerPassMax);
  const table = new KeyTable(all.rows / Math.max(passes, 1));
  const direct = new Map<string, Amounts>();
  const ranking = new Ranking();
  for (let pass = 0; pass < passes; pass++) {
    if (pass > 0) table.clear();
    await rows((key, bytes, isDeletion) => {
      const hash = keyHashOf(key);
      if (hash % passes !== pass) return;
      const slot = table.add(key, hash, bytes);
      const before = table.liveBytes[slot] as number;
      const after = isDeletion ? 0 : bytes;
      table.liveBytes[slot] = after;
      const name = grouping?.groupOf(nameOf(key)) ?? nameOf(key, sketch.walk(key, 0, shownShareMin * all.bytes));
      const amounts = amountsOf(direct, name);
      amounts.keys += Math.sign(after) - Math.sign(before);
      amounts.revisions += 1;
      amounts.liveBytes += after - before;
      amounts.historyBytes += bytes - (after - before);
      ranking.offer(key, table.revisions[slot] as number, table.bytes[slot] as number);
    });
  }
  return { ...(grouping === undefined ? treeOf(direct, sketch) : groupsOf(direct)), mostRevisions: ranking.keys };
}
