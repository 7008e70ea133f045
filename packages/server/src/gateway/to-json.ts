/** Converts an encoded response to JSON: the names of the definition, no zero values, and 64-bit numbers as texts. */
import { Reader } from "@quorate/api";
import type { Steps } from "@quorate/base";
import type { Field, Schema } from "./schema.ts";

/** A longer message is converted in parts of about this size. */
export const partBytes: number = 32 * 1024;

const asBuffer = (bytes: Uint8Array): Buffer => Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);

function valueOf(reader: Reader, field: Field): string {
  switch (field.type) {
    case "message":
      return messageOf(reader, field.inner as Schema, reader.lengthEnd());
    case "bytes":
      return `"${asBuffer(reader.bytes()).toString("base64")}"`;
    case "string":
      return JSON.stringify(asBuffer(reader.bytes()).toString());
    case "bool":
      return String(reader.bool());
    case "int64":
      return `"${reader.bigInt64()}"`;
    case "uint64":
      return `"${reader.bigUint64()}"`;
    case "uint32":
      return String(reader.uint32());
    case "int32":
    case "enum": {
      const value = reader.int32();
      const label = field.labels.get(value);
      return label === undefined ? String(value) : `"${label}"`;
    }
  }
}

/** Returns the text before a value. Our encoders write the fields of a list one after the other, and no zero values. */
function before(field: Field, last: Field | undefined): string {
  if (field === last) return ",";
  return `${last === undefined ? "" : last.isRepeated ? "]," : ","}"${field.name}":${field.isRepeated ? "[" : ""}`;
}

const after = (last: Field | undefined): string => (last?.isRepeated ? "]}" : "}");

/** Returns undefined after it has skipped an unknown field. */
function nextField(reader: Reader, schema: Schema, end: number): Field | undefined {
  const tag = reader.tag(end);
  const field = schema.byNumber[tag >>> 3];
  if (field === undefined) reader.skip(tag);
  return field;
}

function messageOf(reader: Reader, schema: Schema, end: number): string {
  let text = "{";
  let last: Field | undefined;
  while (reader.at < end) {
    const field = nextField(reader, schema, end);
    if (field === undefined) continue;
    text += before(field, last) + valueOf(reader, field);
    last = field;
  }
  return text + after(last);
}

export const responseToJson = (schema: Schema, message: Uint8Array): string =>
  messageOf(new Reader(message), schema, message.length);

/** Like `toJson`, for a long message. Returns the bytes of the text, because it may not fit into one string. */
export function* toJsonInParts(schema: Schema, message: Uint8Array): Steps<Buffer[]> {
  const reader = new Reader(message);
  const parts: Buffer[] = [];
  let text = "";
  function* add(inner: Schema, end: number): Steps<void> {
    text += "{";
    let last: Field | undefined;
    while (reader.at < end) {
      const field = nextField(reader, inner, end);
      if (field === undefined) continue;
      text += before(field, last);
      last = field;
      if (field.inner === undefined) text += valueOf(reader, field);
      else {
        const innerEnd = reader.lengthEnd();
        if (innerEnd - reader.at > partBytes) yield* add(field.inner, innerEnd);
        else text += messageOf(reader, field.inner, innerEnd);
      }
      if (text.length < partBytes) continue;
      parts.push(Buffer.from(text));
      text = "";
      yield;
    }
    text += after(last);
  }
  yield* add(schema, message.length);
  return [...parts, Buffer.from(text)];
}
