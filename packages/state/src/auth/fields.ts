/**
 * Reads and writes the messages about users and roles as lists of fields. The generated codecs refuse names that are not
 * UTF-8, but etcd up to 3.6 commits them. So a name is a *byte text* here: one character for each byte.
 */
import { decodeCommitted, startWriter } from "@quorate/api";
import { bytesOfText, emptyBytes, textOfBytes } from "@quorate/base";

type Value = Uint8Array | number;

export class Fields {
  readonly #fields: (readonly [number, Value])[] = [];

  /** @throws ProtoError if the message is malformed. */
  constructor(message: Uint8Array) {
    decodeCommitted((reader, end) => {
      while (reader.at < end) {
        const tag = reader.tag(end);
        if ((tag & 7) === 2) this.#fields.push([tag >>> 3, reader.bytes()]);
        else if ((tag & 7) === 0) this.#fields.push([tag >>> 3, reader.int32()]);
        else reader.skip(tag);
      }
    }, message);
  }

  /** Returns all values of a field with bytes, a text or a message. */
  all(field: number): Uint8Array[] {
    return this.#fields.flatMap(([number, value]) => (number === field && typeof value !== "number" ? [value] : []));
  }

  bytes(field: number): Uint8Array {
    return this.all(field).at(-1) ?? emptyBytes;
  }

  text(field: number): string {
    return textOfBytes(this.bytes(field));
  }

  number(field: number): number {
    const found = this.#fields.findLast(([number, value]) => number === field && typeof value === "number");
    return (found?.[1] as number | undefined) ?? 0;
  }
}

/** A byte text, bytes or a number. A list is a repeated field, whose empty items are written too. */
export type FieldValue = string | Value | readonly (string | Uint8Array)[];

/** Encodes the fields 1, 2, 3 and so on. */
export function encodeFields(...fields: readonly FieldValue[]): Uint8Array {
  const writer = startWriter();
  for (const [at, value] of [...fields.entries()].reverse()) {
    const tag = (at + 1) << 3;
    if (typeof value === "number") {
      if (value === 0) continue;
      writer.varint(value);
      writer.uvarint(tag);
      continue;
    }
    const isOne = typeof value === "string" || value instanceof Uint8Array;
    for (const item of isOne ? (value.length > 0 ? [value] : []) : value.toReversed()) {
      writer.bytes(typeof item === "string" ? bytesOfText(item) : item);
      writer.uvarint(tag | 2);
    }
  }
  return writer.finish();
}

const base64Digits = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

/** Decodes base64 with padding to a byte text. As in Go, line breaks are ignored. Undefined if it is malformed. */
export function fromBase64(given: string): string | undefined {
  const text = given.replace(/[\r\n]/g, "");
  if (text.length % 4 !== 0 || !/^[A-Za-z0-9+/]*={0,2}$/.test(text)) return undefined;
  const bytes: number[] = [];
  let [bits, count] = [0, 0];
  for (const digit of text.replace(/=+$/, "")) {
    bits = ((bits << 6) | base64Digits.indexOf(digit)) & 0xffff;
    count += 6;
    if (count >= 8) bytes.push((bits >> (count -= 8)) & 0xff);
  }
  return textOfBytes(Uint8Array.from(bytes));
}
