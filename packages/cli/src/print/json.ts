/** Writes JSON like Go's `encoding/json`: fields in the order of the message, without zero values. */

/** Escapes the same characters as Go: those of JSON, and in addition <, >, & and two Unicode line separators. */
export function jsonString(text: string): string {
  return JSON.stringify(text)
    .replace(/[<>&\u2028\u2029]/g, (c) => `\\u${c.charCodeAt(0).toString(16).padStart(4, "0")}`)
    .replaceAll("\\u0008", "\\b")
    .replaceAll("\\u000c", "\\f");
}

/** Builds one object. All methods except `always` omit a field with the zero value. */
export class JsonObject {
  readonly #fields: string[] = [];

  /** Adds a field, even if it has the zero value. */
  always(name: string, json: string): this {
    this.#fields.push(`"${name}":${json}`);
    return this;
  }

  number(name: string, value: number | bigint): this {
    return value === 0 || value === 0n ? this : this.always(name, String(value));
  }

  /** Adds an unsigned 64-bit ID. */
  id(name: string, value: bigint): this {
    return this.number(name, BigInt.asUintN(64, value));
  }

  bool(name: string, value: boolean): this {
    return value ? this.always(name, "true") : this;
  }

  string(name: string, value: string): this {
    return value === "" ? this : this.always(name, jsonString(value));
  }

  bytes(name: string, value: Uint8Array): this {
    return value.length === 0 ? this : this.always(name, `"${value.toBase64()}"`);
  }

  object(name: string, value: JsonObject | undefined): this {
    return value === undefined ? this : this.always(name, value.text());
  }

  list(name: string, items: readonly string[]): this {
    return items.length === 0 ? this : this.always(name, `[${items.join(",")}]`);
  }

  text(): string {
    return `{${this.#fields.join(",")}}`;
  }
}
