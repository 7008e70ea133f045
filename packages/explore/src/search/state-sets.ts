/**
 * Sets of states as multi-valued decision diagrams. A state is a row of numbers, and each path of a diagram is one row.
 *
 * ```
 *   m1     4 ───┐   7 ─┐
 *   m2     1  2 ┘   2 ─┘        four rows: (4 1 5)  (4 1 6)  (4 2 5)  (7 2 5)
 *          │  └─────┤
 *   m3     5 6      5
 * ```
 *
 * Equal sets are one object. Members are mostly independent of each other, so many rows share their ends, and a step is
 * computed once for all of them. A set holds its rows exactly: it never confuses two of them.
 */

/** A set of the ends of rows, from the position `level` on. It is never empty. */
export interface StateSet {
  readonly id: number;
  readonly level: number;
  /** The first numbers of the rows, in ascending order. */
  readonly values: readonly number[];
  /** For each value, the set of what follows it. */
  readonly rests: readonly StateSet[];
}

interface SetNode extends StateSet {
  /** The next set with the same hash. */
  readonly collision: SetNode | undefined;
  unions: Map<StateSet, StateSet> | undefined;
  splits: Map<SetChange<unknown>, ReadonlyMap<unknown, StateSet>> | undefined;
}

/** Changes rows from one level on, and sorts the results into classes. `split` remembers the results for each object. */
export interface SetChange<Class> {
  readonly level: number;
  apply(value: number, rest: StateSet, emit: (into: Class, value: number, rest: StateSet) => void): void;
}

export class StateSets {
  /** The set that has only the empty row. */
  readonly end: StateSet;
  readonly #byHash: Map<number, SetNode> = new Map();
  #count = 0;

  /** @param width the length of a row. */
  constructor(width: number) {
    this.end = this.#set(width, [], []);
  }

  #set(level: number, values: number[], rests: StateSet[]): StateSet {
    let hash = level;
    for (let at = 0; at < values.length; at++) {
      hash = Math.imul(hash ^ (values[at] as number), 0x9e37_79b1);
      hash = Math.imul(hash ^ (hash >>> 15) ^ (rests[at] as StateSet).id, 0x85eb_ca6b);
    }
    hash >>>= 2;
    const collision = this.#byHash.get(hash);
    for (let known = collision; known !== undefined; known = known.collision) {
      const { values: knownValues, rests: knownRests } = known;
      const fits = known.level === level && knownValues.length === values.length;
      if (fits && values.every((value, at) => value === knownValues[at] && rests[at] === knownRests[at])) return known;
    }
    const set = {
      id: this.#count++,
      level,
      values: values.slice(),
      rests: rests.slice(),
      collision,
      unions: undefined,
      splits: undefined,
    };
    this.#byHash.set(hash, set);
    return set;
  }

  /** Returns the set with one row. */
  of(row: readonly number[]): StateSet {
    const level = this.end.level - row.length;
    return row.reduceRight((rest, value, at) => this.#set(level + at, [value], [rest]), this.end);
  }

  /** Returns the set with these first numbers and their rests. */
  from(level: number, rests: ReadonlyMap<number, StateSet>): StateSet {
    const values = [...rests.keys()];
    if (values.some((value, at) => value < (values[at - 1] ?? 0))) values.sort((a, b) => a - b);
    return this.#set(
      level,
      values,
      values.map((value) => rests.get(value) as StateSet),
    );
  }

  /** Adds rows to the argument of a later `from`. */
  add(rests: Map<number, StateSet>, value: number, rest: StateSet): void {
    const known = rests.get(value);
    rests.set(value, known === undefined ? rest : this.union(known, rest));
  }

  union(a: StateSet, b: StateSet): StateSet {
    if (a === b) return a;
    if (a.id < b.id) return this.union(b, a);
    const unions = ((a as SetNode).unions ??= new Map<StateSet, StateSet>());
    let union = unions.get(b);
    if (union === undefined) unions.set(b, (union = this.#merge(a, b)));
    return union;
  }

  #merge(a: StateSet, b: StateSet): StateSet {
    const values: number[] = [];
    const rests: StateSet[] = [];
    for (let i = 0, j = 0; i < a.values.length || j < b.values.length;) {
      const ofA = i < a.values.length ? (a.values[i] as number) : valueEnd;
      const ofB = j < b.values.length ? (b.values[j] as number) : valueEnd;
      values.push(Math.min(ofA, ofB));
      if (ofA === ofB) rests.push(this.union(a.rests[i++] as StateSet, b.rests[j++] as StateSet));
      else rests.push((ofA < ofB ? a.rests[i++] : b.rests[j++]) as StateSet);
    }
    return this.#set(a.level, values, rests);
  }

  /** Applies a change to each row. The levels before that of the change stay as they are. */
  split<Class>(set: StateSet, change: SetChange<Class>): ReadonlyMap<Class, StateSet> {
    const splits = ((set as SetNode).splits ??= new Map());
    const known = splits.get(change) as ReadonlyMap<Class, StateSet> | undefined;
    if (known !== undefined) return known;
    const classes = new Map<Class, Map<number, StateSet>>();
    const emit = (into: Class, value: number, rest: StateSet): void =>
      this.add(
        classes.getOrInsertComputed(into, () => new Map()),
        value,
        rest,
      );
    set.values.forEach((value, at) => {
      const rest = set.rests[at] as StateSet;
      if (set.level === change.level) change.apply(value, rest, emit);
      else for (const [into, changed] of this.split(rest, change)) emit(into, value, changed);
    });
    const result = new Map<Class, StateSet>();
    for (const [into, rests] of classes) result.set(into, this.from(set.level, rests));
    splits.set(change, result);
    return result;
  }
}

const valueEnd = 2 ** 30 - 1;

const rowCounts: WeakMap<StateSet, number> = new WeakMap();

export function rowCountOf(set: StateSet): number {
  return rowCounts.getOrInsertComputed(set, () => set.rests.reduce((sum, rest) => sum + rowCountOf(rest), 0) || 1);
}

/** Returns the row with this rank, from 0 on. */
export function rowAt(set: StateSet, rank: number): number[] {
  let left = rank;
  for (const [at, rest] of set.rests.entries()) {
    if (left < rowCountOf(rest)) return [set.values[at] as number, ...rowAt(rest, left)];
    left -= rowCountOf(rest);
  }
  return [];
}

/** Lists the rows in which each number fits. */
export function* rowsIn(
  set: StateSet,
  fits: (level: number, value: number) => boolean,
): Generator<number[], undefined> {
  const barren = new Set<StateSet>();
  function* ends(from: StateSet): Generator<number[], undefined> {
    if (from.values.length === 0) yield [];
    if (from.values.length === 0 || barren.has(from)) return;
    let isBarren = true;
    for (const [at, value] of from.values.entries()) {
      if (!fits(from.level, value)) continue;
      for (const end of ends(from.rests[at] as StateSet)) {
        isBarren = false;
        yield [value, ...end];
      }
    }
    if (isBarren) barren.add(from);
  }
  yield* ends(set);
}
