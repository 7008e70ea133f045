/** Converts the values of a keyspace to bytes and back. */
import { isUtf8 } from "node:buffer";
import { types } from "node:util";
import { copyBytes } from "@quorate/base";
import { checkFunction, checkNames, checkText, demand } from "./input.ts";
import { drifts, driftText } from "./schema-drift.ts";

/** The methods throw an error that says what is wrong. The keyspace adds the key. */
export interface Codec<Value, Input = Value> {
  encode(value: Input): Uint8Array | Promise<Uint8Array>;
  /** @param bytes part of a larger buffer. Copy them if you keep them. */
  decode(bytes: Uint8Array): Value | Promise<Value>;
  /** `replace` and `atomically` call this instead of `encode` for a key whose value the program has `read`. */
  encodeAfter?(read: unknown, value: Input): Uint8Array | Promise<Uint8Array>;
}

/** For a schema that transforms values. */
export interface JsonOptions<Input, Value> {
  /** The inverse of the schema. It converts a value of the program to the form that is stored. */
  readonly encode: (value: Value) => Input | Promise<Input>;
}

export interface SchemaIssue {
  readonly message: string;
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}

export type SchemaResult<Value> =
  { readonly value: Value; readonly issues?: undefined } | { readonly issues: readonly SchemaIssue[] };

/** The part of Standard Schema (standardschema.dev) that `json` uses. zod, valibot and arktype implement it. */
export interface StandardSchema<Input, Value> {
  readonly "~standard": {
    readonly validate: (value: unknown) => SchemaResult<Value> | Promise<SchemaResult<Value>>;
    readonly types?: { readonly input: Input; readonly output: Value } | undefined;
  };
}

/** Also knows the promises of another realm, as under Jest. The first test avoids a call into C++ for most values. */
export const isPromise = <T>(result: T | Promise<T>): result is Promise<T> =>
  typeof (result as Promise<T> | undefined)?.then === "function" && types.isPromise(result);

/** Calls `next` with a result, at once if it is not a promise. */
export function andThen<A, B>(result: A | Promise<A>, next: (value: A) => B): B | Promise<B> {
  return isPromise(result) ? result.then(next) : next(result);
}

export const toText = (bytes: Uint8Array): string =>
  (Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)).toString();

function decodeText(bytes: Uint8Array): string {
  const decoded = toText(bytes);
  if (!decoded.includes("\ufffd") || isUtf8(bytes)) return decoded;
  throw new Error("it is not UTF-8; the codec bytes() reads any value");
}

/** Strings, as UTF-8. This is the default. */
export function text(): Codec<string> {
  return {
    encode: (value) => {
      demand(typeof value === "string", "without a codec such as json(), it", "a string", value);
      checkText("it", value);
      return Buffer.from(value);
    },
    decode: decodeText,
  };
}

/** Values as they are. */
export function bytes(): Codec<Uint8Array> {
  return {
    encode: (value) => {
      demand(types.isUint8Array(value), "it", "a Uint8Array", value);
      // The program may reuse its array before the request has left.
      return copyBytes(value);
    },
    decode: copyBytes,
  };
}

/** `JSON.stringify` would write these as `null` or `{}`. */
function refuseLoss(_name: string, value: unknown): unknown {
  if (typeof value === "number" && !Number.isFinite(value)) throw new Error(`JSON has no ${value}`);
  if (types.isMap(value) || types.isSet(value)) throw new Error("JSON has no Map and no Set");
  if (types.isPromise(value)) throw new Error("it contains a promise; await it first");
  return value;
}

function toJson(value: unknown): string {
  const written = JSON.stringify(value) as string | undefined;
  if (written === undefined) throw new Error(`JSON has no ${typeof value}`);
  return written.includes("null") || written.includes("{}") ? JSON.stringify(value, refuseLoss) : written;
}

function issueText({ message, path = [] }: SchemaIssue): string {
  const where = Array.from(path, (step) => String(typeof step === "object" ? step.key : step)).join(".");
  return where === "" ? message : `${where}: ${message}`;
}

function valueOf<Value>(result: SchemaResult<Value>): Value {
  if (result.issues === undefined) return result.value;
  throw new Error(Array.from(result.issues, issueText).join("; "), { cause: result.issues });
}

/** Editors on Windows begin a file with a byte order mark, and `etcdctl put KEY < FILE` stores it. */
const jsonIn = (stored: Uint8Array): string => decodeText(stored).replace(/^\ufeff/, "");

/** Applies a schema to a JSON text. */
type Read = (written: string) => unknown;

function withInverse(read: Read, options: JsonOptions<unknown, unknown>): Codec<unknown> {
  checkNames("json", options, ["encode"]);
  checkFunction("encode", options.encode, true);
  return {
    encode: async (value) => {
      const written = await andThen(options.encode(value), toJson);
      await read(written);
      return Buffer.from(written);
    },
    decode: (stored) => read(jsonIn(stored)),
  };
}

function withoutInverse(read: Read): Codec<unknown> {
  // A plain write may or may not come from a read, so it only causes a warning. Only the first one is examined.
  let stage: "unread" | "read" | "examined" = "unread";
  const examine = async (result: unknown): Promise<void> => {
    stage = "examined";
    if (await drifts(result, read)) process.emitWarning(driftText);
  };
  return {
    encode: (value) => {
      const written = toJson(value);
      const checked = andThen(read(written), (result) => (stage === "read" ? examine(result) : undefined));
      return andThen<unknown, Uint8Array>(checked, () => Buffer.from(written));
    },
    encodeAfter: async (before, value) => {
      const written = toJson(value);
      if ((await drifts(await read(written), read)) || (await drifts(before, read))) throw new Error(driftText);
      return Buffer.from(written);
    },
    decode: (stored) => {
      if (stage === "unread") stage = "read";
      return read(jsonIn(stored));
    },
  };
}

/** JSON values, unchecked. */
export function json<Value = unknown>(): Codec<Value>;
/** JSON values that the schema checks when they are read. A write is refused if it could not be read again. */
export function json<Input, Value>(schema: StandardSchema<Input, Value>): Codec<Value, Input | Value>;
/** JSON values that the schema transforms when they are read. Writes take the same form that reads return. */
export function json<Input, Value>(
  schema: StandardSchema<Input, Value>,
  options: JsonOptions<NoInfer<Input>, NoInfer<Value>>,
): Codec<Value>;
export function json(...given: [StandardSchema<unknown, unknown>?, JsonOptions<unknown, unknown>?]): Codec<unknown> {
  if (given.length === 0)
    return { encode: (value) => Buffer.from(toJson(value)), decode: (stored): unknown => JSON.parse(jsonIn(stored)) };
  const [schema, options] = given;
  const standard = schema?.["~standard"];
  demand(typeof standard?.validate === "function", "the argument of json()", "a Standard Schema", schema);
  const read: Read = (written) => andThen(standard.validate(JSON.parse(written)), valueOf);
  // `schemas.map(json)` passes an index.
  return options === undefined || typeof options === "number" ? withoutInverse(read) : withInverse(read, options);
}
