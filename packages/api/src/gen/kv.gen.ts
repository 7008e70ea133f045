// Generated from proto/kv.proto by `npm run gen`. Do not edit.
import type { LeaseId } from "@quorate/base";
import { emptyBytes } from "@quorate/base";
import { type Reader, startReader, startWriter, type Writer } from "../wire.ts";

/** `mvccpb.KeyValue` */
export interface KeyValue {
  key: Uint8Array;
  createRevision: number;
  modRevision: number;
  version: number;
  value: Uint8Array;
  lease: LeaseId;
}

/** Returns a `KeyValue` with every field at its default. */
export function newKeyValue(): KeyValue {
  return {
    key: emptyBytes,
    createRevision: 0,
    modRevision: 0,
    version: 0,
    value: emptyBytes,
    lease: 0n as LeaseId,
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeKeyValue(w: Writer, m: Partial<KeyValue>): void {
  w.bigField(48, m.lease);
  w.bytesField(42, m.value);
  w.numberField(32, m.version);
  w.numberField(24, m.modRevision);
  w.numberField(16, m.createRevision);
  w.bytesField(10, m.key);
}

/** Returns the encoded message in a new buffer. */
export function encodeKeyValue(m: Partial<KeyValue>): Uint8Array {
  const w = startWriter();
  writeKeyValue(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readKeyValue(r: Reader, end: number): KeyValue {
  const m = newKeyValue();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 10:
        m.key = r.bytes();
        break;
      case 16:
        m.createRevision = r.int64();
        break;
      case 24:
        m.modRevision = r.int64();
        break;
      case 32:
        m.version = r.int64();
        break;
      case 42:
        m.value = r.bytes();
        break;
      case 48:
        m.lease = r.bigInt64() as LeaseId;
        break;
      default:
        r.skipUnknown(tag, [1, 2, 3, 4, 5, 6]);
    }
    fields += 1;
    if (fields > 6) r.countExtraField();
  }
  r.expectEnd(end);
  return m;
}

/** Decodes a message. Byte fields alias `bytes`. @throws ProtoError if the input is malformed. */
export function decodeKeyValue(bytes: Uint8Array): KeyValue {
  const r = startReader(bytes);
  try {
    return readKeyValue(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `mvccpb.Event` */
export interface Event {
  type: number;
  kv: Uint8Array | undefined;
  prevKv: Uint8Array | undefined;
}

/** Returns a `Event` with every field at its default. */
export function newEvent(): Event {
  return {
    type: 0,
    kv: undefined,
    prevKv: undefined,
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeEvent(w: Writer, m: Partial<Event>): void {
  if (m.prevKv !== undefined) {
    w.bytes(m.prevKv);
    w.uvarint(26);
  }
  if (m.kv !== undefined) {
    w.bytes(m.kv);
    w.uvarint(18);
  }
  w.numberField(8, m.type);
}

/** Returns the encoded message in a new buffer. */
export function encodeEvent(m: Partial<Event>): Uint8Array {
  const w = startWriter();
  writeEvent(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readEvent(r: Reader, end: number): Event {
  const m = newEvent();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 8:
        m.type = r.int32();
        break;
      case 18:
        m.kv = r.bytes();
        break;
      case 26:
        m.prevKv = r.bytes();
        break;
      default:
        r.skipUnknown(tag, [1, 2, 3]);
    }
    fields += 1;
    if (fields > 3) r.countExtraField();
  }
  r.expectEnd(end);
  return m;
}

/** Decodes a message. Byte fields alias `bytes`. @throws ProtoError if the input is malformed. */
export function decodeEvent(bytes: Uint8Array): Event {
  const r = startReader(bytes);
  try {
    return readEvent(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `mvccpb.Event.EventType` */
export const EventType = {
  PUT: 0,
  DELETE: 1,
} as const;
