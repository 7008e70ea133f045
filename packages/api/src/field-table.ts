/**
 * The codec of rare messages. It follows a table of their fields, which takes a third of the code of a generated codec.
 * Both give the same bytes, values and errors.
 */
import { emptyBytes } from "@quorate/base";
import { type Reader, startReader, startWriter, type Writer } from "./wire.ts";

/** The method of `Reader` for a value. */
type Scalar = "bool" | "string" | "bytes" | "int32" | "uint32" | "int64" | "uint64" | "bigInt64" | "bigUint64";
/** A nested message has a table, which may be defined later, or functions of its own. */
type Nested =
  | (() => FieldTable)
  | readonly [read: (r: Reader, end: number) => unknown, write: (w: Writer, m: never) => void];

/** Sorted by number. Only strings, bytes and messages are repeated. */
export type FieldTable = readonly (readonly [number: number, name: string, type: Scalar | Nested, isRepeated?: true])[];

const defaults: Partial<Record<Scalar, unknown>> = {
  bool: false,
  string: "",
  bytes: emptyBytes,
  bigInt64: 0n,
  bigUint64: 0n,
};

const hasLength = (type: Scalar | Nested): boolean => typeof type !== "string" || type === "string" || type === "bytes";
const tagOf = ([number, , type]: FieldTable[number]): number => (number << 3) | (hasLength(type) ? 2 : 0);

export function newByTable<Message>(table: FieldTable): Message {
  const m: Record<string, unknown> = {};
  for (const [, name, type, isRepeated] of table) {
    m[name] = isRepeated ? [] : typeof type === "string" ? (defaults[type] ?? 0) : undefined;
  }
  return m as Message;
}

function isSet(type: Scalar | Nested, value: unknown): boolean {
  if (value === undefined || typeof type !== "string") return value !== undefined;
  if (type === "bool") return value === true;
  return hasLength(type) ? (value as ArrayLike<unknown>).length > 0 : value !== (defaults[type] ?? 0);
}

function writeValue(w: Writer, type: Scalar | Nested, value: never): void {
  if (typeof type !== "string") {
    const end = w.mark();
    if (typeof type === "function") writeByTable(type(), w, value);
    else type[1](w, value);
    w.uvarint(end - w.mark());
  } else if (type === "bool" || type === "string" || type === "bytes") w[type](value);
  else w[type.startsWith("big") ? "bigVarint" : "varint"](value);
}

export function writeByTable(table: FieldTable, w: Writer, m: object): void {
  for (const field of table.toReversed()) {
    const [, name, type, isRepeated] = field;
    const given = (m as Record<string, unknown>)[name];
    const values = isRepeated ? ((given ?? []) as unknown[]) : isSet(type, given) ? [given] : [];
    for (let at = values.length - 1; at >= 0; at--) {
      writeValue(w, type, values[at] as never);
      w.uvarint(tagOf(field));
    }
  }
}

export function encodeByTable(table: FieldTable, m: object): Uint8Array {
  const w = startWriter();
  writeByTable(table, w, m);
  return w.finish();
}

function readValue(r: Reader, type: Scalar | Nested): unknown {
  if (typeof type === "string") return r[type]();
  return typeof type === "function" ? readByTable(type(), r, r.lengthEnd()) : type[0](r, r.lengthEnd());
}

export function readByTable<Message>(table: FieldTable, r: Reader, end: number): Message {
  const m = newByTable<Record<string, unknown>>(table);
  let singlesLeft = 0;
  for (const field of table) if (field[3] === undefined) singlesLeft += 1;
  while (r.at < end) {
    const tag = r.tag(end);
    const field = table.find((one) => one[0] === tag >>> 3);
    if (field === undefined) r.skip(tag);
    else if (tag !== tagOf(field)) r.skipUnknown(tag, [field[0]]);
    else {
      const [, name, type, isRepeated] = field;
      const value = readValue(r, type);
      if (isRepeated) {
        (m[name] as unknown[]).push(value);
        continue;
      }
      m[name] = value;
    }
    if (--singlesLeft < 0) r.countExtraField();
  }
  r.expectEnd(end);
  return m as Message;
}

export function decodeByTable<Message>(table: FieldTable, bytes: Uint8Array): Message {
  const r = startReader(bytes);
  try {
    return readByTable(table, r, bytes.length);
  } finally {
    r.release();
  }
}
