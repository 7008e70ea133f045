/** Converts between the keys and values of a program and those of the store. */
import { isUtf8 } from "node:buffer";
import { types } from "node:util";
import type { KeyValue } from "@quorate/api";
import { errorText, hexId, type LeaseId, utf8Encode } from "@quorate/base";
import { prefixEnd } from "../client.ts";
import { andThen, type Codec, isPromise, toText } from "./codecs.ts";
import { InputError, InvalidValueError } from "./errors.ts";
import { checkText, demand } from "./input.ts";

/** A key with its value. */
export interface Entry<Value> {
  /** Without the prefix of the keyspace. A key that is not UTF-8 has U+DC00 added to each byte above 127. */
  readonly key: string;
  readonly value: Value;
  /** The revision of the last write. */
  readonly modRevision: number;
  readonly createRevision: number;
  /** The number of writes since the key was created. */
  readonly version: number;
  /** Only for a key that ends with a lease. `JSON.stringify` writes it in hexadecimal. */
  readonly leaseId?: LeaseId;
}

/** A prefix with a codec. */
export interface Space<Value = unknown, Input = never> {
  readonly prefix: string;
  readonly codec: Codec<Value, Input>;
}

export interface KeyRange {
  readonly key: Uint8Array;
  readonly rangeEnd?: Uint8Array;
}

export function keyIn({ prefix }: Pick<Space, "prefix">, key: string): Uint8Array {
  checkText("the key", key);
  if (prefix === "" && key === "") throw new InputError("the key is empty");
  return utf8Encode(prefix + key);
}

/** Returns the range of the keys of a keyspace that begin with `start`. */
export function rangeIn({ prefix }: Pick<Space, "prefix">, start = ""): Required<KeyRange> {
  checkText("the prefix", start);
  const key = utf8Encode(prefix + start);
  return { key: key.length === 0 ? Uint8Array.of(0) : key, rangeEnd: prefixEnd(key) };
}

export function keyOf({ prefix }: Pick<Space, "prefix">, { key }: KeyValue): string {
  if (isUtf8(key)) return toText(key).slice(prefix.length);
  // Different keys must stay different. Python's "surrogateescape" uses the same characters.
  let text = "";
  for (let at = Buffer.byteLength(prefix); at < key.length; at++) {
    const byte = key[at] as number;
    text += String.fromCharCode(byte < 0x80 ? byte : 0xdc00 + byte);
  }
  return text;
}

/** Runs a method of a codec, and converts its error. */
function guarded<T>(run: () => T | Promise<T>, key: () => string, revision?: number): T | Promise<T> {
  const fail = (cause: unknown): never => {
    throw new InvalidValueError(key(), revision, errorText(cause), cause);
  };
  try {
    const result = run();
    return isPromise(result) ? result.catch(fail) : result;
  } catch (cause) {
    return fail(cause);
  }
}

/**
 * @param read the entry that the value replaces, if the program has read it.
 * @throws InvalidValueError
 */
export function encodeIn<Input>(
  space: Space<unknown, Input>,
  key: string,
  value: Input,
  read?: { readonly value: unknown },
): Uint8Array | Promise<Uint8Array> {
  const checked = (encoded: Uint8Array): Uint8Array => {
    demand(types.isUint8Array(encoded), "the result of encode", "a Uint8Array", encoded);
    return encoded;
  };
  return guarded(
    () => andThen((read && space.codec.encodeAfter?.(read.value, value)) ?? space.codec.encode(value), checked),
    () => space.prefix + key,
  );
}

const hiddenToJson: PropertyDescriptor = {
  value(this: { readonly leaseId: LeaseId }): object {
    return { ...this, leaseId: hexId(this.leaseId) };
  },
};

/** Lets `JSON.stringify` write an object that has a `leaseId`, which is a bigint. */
export function printable<T extends object>(result: T): T {
  return "leaseId" in result ? Object.defineProperty(result, "toJSON", hiddenToJson) : result;
}

/** @throws InvalidValueError */
export function entryIn<Value>(space: Space<Value>, kv: KeyValue): Entry<Value> | Promise<Entry<Value>> {
  const { modRevision, createRevision, version, lease } = kv;
  const key = keyOf(space, kv);
  const decoded = guarded(
    () => space.codec.decode(kv.value),
    () => space.prefix + key,
    modRevision,
  );
  return andThen(decoded, (value) =>
    lease === 0n
      ? { key, value, modRevision, createRevision, version }
      : printable({ key, value, modRevision, createRevision, version, leaseId: lease }),
  );
}

export type OnInvalid = (error: InvalidValueError) => void;

/** Like `entryIn`, but returns the error. */
export async function entryOrError<Value>(
  space: Space<Value>,
  kv: KeyValue,
): Promise<Entry<Value> | InvalidValueError> {
  try {
    return await entryIn(space, kv);
  } catch (error) {
    if (error instanceof InvalidValueError) return error;
    throw error;
  }
}

/** With `onInvalid`, reports an invalid value there and returns undefined. */
export function entryOrSkip<Value>(
  space: Space<Value>,
  kv: KeyValue,
  onInvalid: OnInvalid | undefined,
): Entry<Value> | Promise<Entry<Value> | undefined> {
  if (onInvalid === undefined) return entryIn(space, kv);
  return entryOrError(space, kv).then((entry) => {
    if (!(entry instanceof InvalidValueError)) return entry;
    onInvalid(entry);
    return undefined;
  });
}
