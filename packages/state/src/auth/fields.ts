/**
 * Codecs for the messages about users and roles. The generated codecs refuse names that are not UTF-8, but etcd up to 3.6
 * commits them. So a name is a *byte text* here: one character for each byte.
 */
import { decodeCommitted, startWriter } from "@quorate/api";
import { bytesOfText, copyBytes, emptyBytes, textOfBytes } from "@quorate/base";

/** One occurrence of a field in a message: a varint, or bytes with a length. */
type WireValue = Uint8Array | number;

/** A field of a message. It ignores occurrences with another wire type. */
export interface ProtoField<T> {
  readonly no: number;
  read(values: readonly WireValue[]): T;
  write(value: T): readonly WireValue[];
}

export interface ProtoCodec<T> {
  /** The result shares no memory with `message`. @throws ProtoError if the message is malformed. */
  decode(message: Uint8Array): T;
  encode(value: T): Uint8Array;
}

const isBytes = (value: WireValue): value is Uint8Array => typeof value !== "number";

export const int32 = (no: number): ProtoField<number> => ({
  no,
  read: (values) => values.findLast((value) => typeof value === "number") ?? 0,
  write: (value) => (value === 0 ? [] : [value]),
});

export const bytesField = (no: number): ProtoField<Uint8Array> => ({
  no,
  read: (values) => copyBytes(values.findLast(isBytes) ?? emptyBytes),
  write: (value) => (value.length === 0 ? [] : [value]),
});

/** A field with a value that has a codec of its own. Undefined if it is absent. */
export const optional = <T>(no: number, codec: ProtoCodec<T>): ProtoField<T | undefined> => ({
  no,
  read: (values) => {
    const last = values.findLast(isBytes);
    return last && codec.decode(last);
  },
  write: (value) => (value === undefined ? [] : [codec.encode(value)]),
});

/** Empty items are written too. */
export const repeated = <T>(no: number, codec: ProtoCodec<T>): ProtoField<readonly T[]> => ({
  no,
  read: (values) => values.filter(isBytes).map((value) => codec.decode(value)),
  write: (items) => items.map((item) => codec.encode(item)),
});

/** Gives the value of a field another form. */
export const converted = <Wire, T>(
  field: ProtoField<Wire>,
  from: (value: Wire) => T,
  to: (value: T) => Wire,
): ProtoField<T> => ({
  no: field.no,
  read: (values) => from(field.read(values)),
  write: (value) => field.write(to(value)),
});

export const byteText: ProtoCodec<string> = { decode: textOfBytes, encode: bytesOfText };

export const textField = (no: number): ProtoField<string> => converted(bytesField(no), textOfBytes, bytesOfText);

const noValues: readonly WireValue[] = [];

/** Returns the values of a message by field number, up to `noMax`. */
function wireValues(message: Uint8Array, noMax: number): (WireValue[] | undefined)[] {
  const found = new Array<WireValue[] | undefined>(noMax + 1);
  decodeCommitted((reader, end) => {
    while (reader.at < end) {
      const tag = reader.tag(end);
      const value = (tag & 7) === 2 ? reader.bytes() : (tag & 7) === 0 ? reader.int32() : undefined;
      if (value === undefined) reader.skip(tag);
      else if (tag >>> 3 <= noMax) (found[tag >>> 3] ??= []).push(value);
    }
  }, message);
  return found;
}

/**
 * A role can have thousands of permissions, and each is a message. So both directions use plain loops.
 *
 * @param fields in the order of their numbers.
 */
export function messageCodec<T>(fields: { readonly [Name in keyof T]: ProtoField<T[Name]> }): ProtoCodec<T> {
  const names = Object.keys(fields) as (keyof T)[];
  const noMax = Math.max(...names.map((name) => fields[name].no));
  return {
    decode: (message) => {
      const values = wireValues(message, noMax);
      const decoded = {} as T;
      for (const name of names) decoded[name] = fields[name].read(values[fields[name].no] ?? noValues);
      return decoded;
    },
    encode: (message) => {
      // Nested messages use the shared writer too, so they are encoded first.
      const all = names.map((name) => fields[name].write(message[name]));
      const writer = startWriter();
      for (let at = names.length - 1; at >= 0; at--) {
        const { no } = fields[names[at] as keyof T];
        for (const value of (all[at] as readonly WireValue[]).toReversed()) {
          if (isBytes(value)) writer.bytes(value);
          else writer.varint(value);
          writer.uvarint((no << 3) | (isBytes(value) ? 2 : 0));
        }
      }
      return writer.finish();
    },
  };
}
