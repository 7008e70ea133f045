/** A line of a recorded history violates the format. The message names the field. */
export class HistoryFormatError extends Error {
  override readonly name = "HistoryFormatError";
  /** Line number from 1; 0 when the error is not about a single line. */
  readonly line: number;

  constructor(line: number, message: string) {
    super(line > 0 ? `line ${line}: ${message}` : message);
    this.line = line;
  }
}

/** An invalid value in a line whose number is not known yet. */
export class FieldError extends Error {
  override readonly name = "FieldError";
}

/** The fields of a JSON object, with a check of each type. `where` names the object in error messages. */
export class JsonFields {
  readonly #values: Readonly<Record<string, unknown>>;
  readonly #left: Set<string>;
  readonly #where: string;

  constructor(value: unknown, where: string) {
    if (typeof value !== "object" || value === null || Array.isArray(value)) {
      throw new FieldError(`${where === "" ? "the line" : where} is not an object`);
    }
    this.#values = value as Readonly<Record<string, unknown>>;
    this.#left = new Set(Object.keys(value));
    this.#where = where;
  }

  #path(name: string): string {
    return this.#where === "" ? name : `${this.#where}.${name}`;
  }

  has(name: string): boolean {
    return this.#values[name] !== undefined;
  }

  /** Returns the full name of a field, for error messages about its content. */
  pathOf(name: string): string {
    return this.#path(name);
  }

  take(name: string): unknown {
    this.#left.delete(name);
    const value = this.#values[name];
    if (value === undefined) throw new FieldError(`${this.#path(name)} is missing`);
    return value;
  }

  #fail(name: string, what: string): never {
    throw new FieldError(`${this.#path(name)} is not ${what}: ${JSON.stringify(this.#values[name]) ?? "nothing"}`);
  }

  text(name: string): string {
    const value = this.take(name);
    return typeof value === "string" ? value : this.#fail(name, "a string");
  }

  flag(name: string): boolean {
    const value = this.take(name);
    return typeof value === "boolean" ? value : this.#fail(name, "true or false");
  }

  /** Reads an integer that is at least `least` and that JSON can represent exactly. */
  integer(name: string, least: number): number {
    const value = this.take(name);
    if (typeof value === "number" && Number.isSafeInteger(value) && value >= least) return value;
    return this.#fail(name, `an integer from ${least} to 2^53 - 1`);
  }

  /** Reads a 64-bit ID: an integer, or a string of decimal digits when it is too large for a JSON number. */
  identity(name: string): string {
    const value = this.take(name);
    if (typeof value === "number" && Number.isSafeInteger(value)) return String(value);
    if (typeof value === "string" && /^-?\d{1,19}$/.test(value)) return String(BigInt(value));
    return this.#fail(name, "an integer, or a string of decimal digits");
  }

  oneOf<T extends string>(name: string, all: readonly T[]): T {
    const value = this.take(name);
    const found = all.find((one) => one === value);
    return found ?? this.#fail(name, `one of ${all.join(", ")}`);
  }

  list(name: string): readonly unknown[] {
    const value = this.take(name);
    return Array.isArray(value) ? value : this.#fail(name, "a list");
  }

  /** Throws when the object has fields that were not read. Otherwise a misspelt field would be ignored. */
  end(): void {
    for (const name of this.#left) throw new FieldError(`${this.#path(name)} is not a field of the format`);
  }
}
