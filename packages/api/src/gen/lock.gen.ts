// Generated from proto/lock.proto by `npm run gen`. Do not edit.
import type { LeaseId } from "@quorate/base";
import { emptyBytes } from "@quorate/base";
import { type Reader, startReader, startWriter, type Writer } from "../wire.ts";
import { type ResponseHeader, readResponseHeader, writeResponseHeader } from "./rpc.gen.ts";

/** `v3lockpb.LockRequest` */
export interface LockRequest {
  name: Uint8Array;
  lease: LeaseId;
}

/** Returns a `LockRequest` with every field at its default. */
export function newLockRequest(): LockRequest {
  return {
    name: emptyBytes,
    lease: 0n as LeaseId,
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeLockRequest(w: Writer, m: Partial<LockRequest>): void {
  w.bigField(16, m.lease);
  w.bytesField(10, m.name);
}

/** Returns the encoded message in a new buffer. */
export function encodeLockRequest(m: Partial<LockRequest>): Uint8Array {
  const w = startWriter();
  writeLockRequest(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readLockRequest(r: Reader, end: number): LockRequest {
  const m = newLockRequest();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 10:
        m.name = r.bytes();
        break;
      case 16:
        m.lease = r.bigInt64() as LeaseId;
        break;
      default:
        r.skipUnknown(tag, [1, 2]);
    }
    fields += 1;
    if (fields > 2) r.countExtraField();
  }
  r.expectEnd(end);
  return m;
}

/** Decodes a message. Byte fields alias `bytes`. @throws ProtoError if the input is malformed. */
export function decodeLockRequest(bytes: Uint8Array): LockRequest {
  const r = startReader(bytes);
  try {
    return readLockRequest(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `v3lockpb.LockResponse` */
export interface LockResponse {
  header: ResponseHeader | undefined;
  key: Uint8Array;
}

/** Returns a `LockResponse` with every field at its default. */
export function newLockResponse(): LockResponse {
  return {
    header: undefined,
    key: emptyBytes,
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeLockResponse(w: Writer, m: Partial<LockResponse>): void {
  w.bytesField(18, m.key);
  if (m.header !== undefined) {
    const end = w.mark();
    writeResponseHeader(w, m.header);
    w.uvarint(end - w.mark());
    w.uvarint(10);
  }
}

/** Returns the encoded message in a new buffer. */
export function encodeLockResponse(m: Partial<LockResponse>): Uint8Array {
  const w = startWriter();
  writeLockResponse(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readLockResponse(r: Reader, end: number): LockResponse {
  const m = newLockResponse();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 10:
        m.header = readResponseHeader(r, r.lengthEnd());
        break;
      case 18:
        m.key = r.bytes();
        break;
      default:
        r.skipUnknown(tag, [1, 2]);
    }
    fields += 1;
    if (fields > 2) r.countExtraField();
  }
  r.expectEnd(end);
  return m;
}

/** Decodes a message. Byte fields alias `bytes`. @throws ProtoError if the input is malformed. */
export function decodeLockResponse(bytes: Uint8Array): LockResponse {
  const r = startReader(bytes);
  try {
    return readLockResponse(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `v3lockpb.UnlockRequest` */
export interface UnlockRequest {
  key: Uint8Array;
}

/** Returns a `UnlockRequest` with every field at its default. */
export function newUnlockRequest(): UnlockRequest {
  return {
    key: emptyBytes,
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeUnlockRequest(w: Writer, m: Partial<UnlockRequest>): void {
  w.bytesField(10, m.key);
}

/** Returns the encoded message in a new buffer. */
export function encodeUnlockRequest(m: Partial<UnlockRequest>): Uint8Array {
  const w = startWriter();
  writeUnlockRequest(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readUnlockRequest(r: Reader, end: number): UnlockRequest {
  const m = newUnlockRequest();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 10:
        m.key = r.bytes();
        break;
      default:
        r.skipUnknown(tag, [1]);
    }
    fields += 1;
    if (fields > 1) r.countExtraField();
  }
  r.expectEnd(end);
  return m;
}

/** Decodes a message. Byte fields alias `bytes`. @throws ProtoError if the input is malformed. */
export function decodeUnlockRequest(bytes: Uint8Array): UnlockRequest {
  const r = startReader(bytes);
  try {
    return readUnlockRequest(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `v3lockpb.UnlockResponse` */
export interface UnlockResponse {
  header: ResponseHeader | undefined;
}

/** Returns a `UnlockResponse` with every field at its default. */
export function newUnlockResponse(): UnlockResponse {
  return {
    header: undefined,
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeUnlockResponse(w: Writer, m: Partial<UnlockResponse>): void {
  if (m.header !== undefined) {
    const end = w.mark();
    writeResponseHeader(w, m.header);
    w.uvarint(end - w.mark());
    w.uvarint(10);
  }
}

/** Returns the encoded message in a new buffer. */
export function encodeUnlockResponse(m: Partial<UnlockResponse>): Uint8Array {
  const w = startWriter();
  writeUnlockResponse(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readUnlockResponse(r: Reader, end: number): UnlockResponse {
  const m = newUnlockResponse();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 10:
        m.header = readResponseHeader(r, r.lengthEnd());
        break;
      default:
        r.skipUnknown(tag, [1]);
    }
    fields += 1;
    if (fields > 1) r.countExtraField();
  }
  r.expectEnd(end);
  return m;
}

/** Decodes a message. Byte fields alias `bytes`. @throws ProtoError if the input is malformed. */
export function decodeUnlockResponse(bytes: Uint8Array): UnlockResponse {
  const r = startReader(bytes);
  try {
    return readUnlockResponse(r, bytes.length);
  } finally {
    r.release();
  }
}

/** Full method names of `v3lockpb.Lock`. */
export const LockMethods = {
  lock: "/v3lockpb.Lock/Lock",
  unlock: "/v3lockpb.Lock/Unlock",
} as const;
