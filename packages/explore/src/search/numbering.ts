/** Gives each distinct key the next number, and keeps a value for it. */
export class Numbering<Key, Value> {
  readonly #numbers: Map<Key, number> = new Map();
  readonly #values: Value[] = [];

  get size(): number {
    return this.#values.length;
  }

  get values(): readonly Value[] {
    return this.#values;
  }

  find(key: Key): number | undefined {
    return this.#numbers.get(key);
  }

  /** @param value is kept only if the key is new. */
  numberOf(key: Key, value: Value): number {
    const known = this.#numbers.get(key);
    if (known !== undefined) return known;
    this.#numbers.set(key, this.#values.length);
    return this.#values.push(value) - 1;
  }

  at(number: number): Value {
    return this.#values[number] as Value;
  }
}
