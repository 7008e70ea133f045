/** Encodes a parsed request as protobuf, by the JSON mapping of proto3. It drops unknown fields. */
import { startWriter, type Writer } from "@quorate/api";
import { JsonError } from "./json-values.ts";
import type { Field, Schema } from "./schema.ts";

const ranges = {
  enum: [-(2n ** 31n), 2n ** 31n],
  int32: [-(2n ** 31n), 2n ** 31n],
  uint32: [0n, 2n ** 32n],
  int64: [-(2n ** 63n), 2n ** 63n],
  uint64: [0n, 2n ** 64n],
} as const;

/** The message names no value, because it may be a password. */
const wrong = ({ name }: Field, wanted: string): JsonError =>
  new JsonError(`invalid value for field ${name}: it must be ${wanted}`);

const isObject = (value: unknown): value is object =>
  typeof value === "object" && value !== null && !Array.isArray(value);

/** Also reads forms such as `1.5e3` and `2.0`, without rounding. Lua prints large numbers like that. */
function wholeNumberOf(text: string): bigint | undefined {
  const [, whole, fraction = "", exponent = "0"] =
    /^(-?\d{1,40})(?:\.(\d{1,40}))?(?:e([+-]?\d{1,2}))?$/i.exec(text) ?? [];
  if (whole === undefined) return undefined;
  const digits = BigInt(whole + fraction);
  const shift = Number(exponent) - fraction.length;
  const factor = 10n ** BigInt(Math.abs(shift));
  if (shift >= 0) return digits * factor;
  return digits % factor === 0n ? digits / factor : undefined;
}

function integerOf(field: Field, type: keyof typeof ranges, value: unknown): bigint {
  const { values } = field;
  if (values !== undefined && typeof value === "string" && Object.hasOwn(values, value))
    return BigInt(values[value] as number);
  // A number that a double would round is already a text.
  const integer = typeof value === "string" || typeof value === "number" ? wholeNumberOf(String(value)) : undefined;
  if (integer !== undefined && integer >= ranges[type][0] && integer < ranges[type][1]) return integer;
  throw wrong(
    field,
    values === undefined ? `a whole number of type ${type}` : `one of ${Object.keys(values).join(", ")}`,
  );
}

/** `fromBase64` would skip these. */
const spaces = [" ", "\t", "\f"];

/** Takes both alphabets, also mixed, and needs no padding. Files that `base64` has written have line breaks. */
function bytesOf(field: Field, value: unknown): Uint8Array {
  try {
    if (typeof value === "string" && !spaces.some((space) => value.includes(space)))
      return Uint8Array.fromBase64(value.replaceAll("-", "+").replaceAll("_", "/"));
  } catch {
    // Its message would not name the field.
  }
  throw wrong(field, "a text in base64");
}

function writeValue(w: Writer, field: Field, value: unknown): void {
  const { type, inner } = field;
  const isOptional = field.oneof === undefined && field.isRepeated === undefined;
  let wireType = 2;
  if (type === "message") {
    if (!isObject(value)) throw wrong(field, "an object");
    const end = w.mark();
    writeFields(w, inner as Schema, value);
    w.uvarint(end - w.mark());
  } else if (type === "bytes" || type === "string") {
    if (type === "string" && typeof value !== "string") throw wrong(field, "a text");
    const bytes = type === "bytes" ? bytesOf(field, value) : Buffer.from(value as string);
    if (bytes.length === 0 && isOptional) return;
    w.bytes(bytes);
  } else {
    wireType = 0;
    if (type !== "bool") w.bigVarint(integerOf(field, type, value));
    else if (typeof value === "boolean") w.bool(value);
    else throw wrong(field, "true or false");
  }
  w.uvarint((field.no << 3) | wireType);
}

function writeFields(w: Writer, schema: Schema, message: object): void {
  const given: Field[] = [];
  // The writer goes backwards.
  for (const [name, value] of Object.entries(message).reverse() as [string, unknown][]) {
    const field = schema.byName.get(name);
    if (field === undefined || value === null) continue;
    const conflicting = given.find(
      (other) => other === field || (field.oneof !== undefined && other.oneof === field.oneof),
    );
    if (conflicting !== undefined) throw new JsonError(`the fields ${name} and ${conflicting.name} exclude each other`);
    given.push(field);
    if (field.isRepeated === undefined) writeValue(w, field, value);
    else if (Array.isArray(value)) for (const item of value.toReversed()) writeValue(w, field, item);
    else throw wrong(field, "a list");
  }
}

/** @throws JsonError that names the field. */
export function requestFromJson(schema: Schema, message: object): Uint8Array {
  const writer = startWriter();
  writeFields(writer, schema, message);
  return writer.finish();
}
