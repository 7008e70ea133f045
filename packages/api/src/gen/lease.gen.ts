// Generated from proto/lease.proto by `npm run gen`. Do not edit.
import type { LeaseId } from "@quorate/base";
import { type Reader, startReader, startWriter, type Writer } from "../wire.ts";
import { type LeaseTimeToLiveRequest, readLeaseTimeToLiveRequest, writeLeaseTimeToLiveRequest, type LeaseTimeToLiveResponse, readLeaseTimeToLiveResponse, writeLeaseTimeToLiveResponse } from "./rpc.gen.ts";

/** `leasepb.Lease` */
export interface Lease {
  id: LeaseId;
  ttl: number;
  remainingTtl: number;
}

/** Returns a `Lease` with every field at its default. */
export function newLease(): Lease {
  return {
    id: 0n as LeaseId,
    ttl: 0,
    remainingTtl: 0,
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeLease(w: Writer, m: Partial<Lease>): void {
  w.numberField(24, m.remainingTtl);
  w.numberField(16, m.ttl);
  w.bigField(8, m.id);
}

/** Returns the encoded message in a new buffer. */
export function encodeLease(m: Partial<Lease>): Uint8Array {
  const w = startWriter();
  writeLease(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readLease(r: Reader, end: number): Lease {
  const m = newLease();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 8:
        m.id = r.bigInt64() as LeaseId;
        break;
      case 16:
        m.ttl = r.int64();
        break;
      case 24:
        m.remainingTtl = r.int64();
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
export function decodeLease(bytes: Uint8Array): Lease {
  const r = startReader(bytes);
  try {
    return readLease(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `leasepb.LeaseGrantMarks` */
export interface LeaseGrantMarks {
  isTtlFinal: boolean;
}

/** Returns a `LeaseGrantMarks` with every field at its default. */
export function newLeaseGrantMarks(): LeaseGrantMarks {
  return {
    isTtlFinal: false,
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeLeaseGrantMarks(w: Writer, m: Partial<LeaseGrantMarks>): void {
  w.boolField(160000, m.isTtlFinal);
}

/** Returns the encoded message in a new buffer. */
export function encodeLeaseGrantMarks(m: Partial<LeaseGrantMarks>): Uint8Array {
  const w = startWriter();
  writeLeaseGrantMarks(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readLeaseGrantMarks(r: Reader, end: number): LeaseGrantMarks {
  const m = newLeaseGrantMarks();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 160000:
        m.isTtlFinal = r.bool();
        break;
      default:
        r.skipUnknown(tag, [20000]);
    }
    fields += 1;
    if (fields > 1) r.countExtraField();
  }
  r.expectEnd(end);
  return m;
}

/** Decodes a message. Byte fields alias `bytes`. @throws ProtoError if the input is malformed. */
export function decodeLeaseGrantMarks(bytes: Uint8Array): LeaseGrantMarks {
  const r = startReader(bytes);
  try {
    return readLeaseGrantMarks(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `leasepb.LeaseInternalRequest` */
export interface LeaseInternalRequest {
  leaseTimeToLiveRequest: LeaseTimeToLiveRequest | undefined;
}

/** Returns a `LeaseInternalRequest` with every field at its default. */
export function newLeaseInternalRequest(): LeaseInternalRequest {
  return {
    leaseTimeToLiveRequest: undefined,
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeLeaseInternalRequest(w: Writer, m: Partial<LeaseInternalRequest>): void {
  if (m.leaseTimeToLiveRequest !== undefined) {
    const end = w.mark();
    writeLeaseTimeToLiveRequest(w, m.leaseTimeToLiveRequest);
    w.uvarint(end - w.mark());
    w.uvarint(10);
  }
}

/** Returns the encoded message in a new buffer. */
export function encodeLeaseInternalRequest(m: Partial<LeaseInternalRequest>): Uint8Array {
  const w = startWriter();
  writeLeaseInternalRequest(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readLeaseInternalRequest(r: Reader, end: number): LeaseInternalRequest {
  const m = newLeaseInternalRequest();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 10:
        m.leaseTimeToLiveRequest = readLeaseTimeToLiveRequest(r, r.lengthEnd());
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
export function decodeLeaseInternalRequest(bytes: Uint8Array): LeaseInternalRequest {
  const r = startReader(bytes);
  try {
    return readLeaseInternalRequest(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `leasepb.LeaseInternalResponse` */
export interface LeaseInternalResponse {
  leaseTimeToLiveResponse: LeaseTimeToLiveResponse | undefined;
}

/** Returns a `LeaseInternalResponse` with every field at its default. */
export function newLeaseInternalResponse(): LeaseInternalResponse {
  return {
    leaseTimeToLiveResponse: undefined,
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeLeaseInternalResponse(w: Writer, m: Partial<LeaseInternalResponse>): void {
  if (m.leaseTimeToLiveResponse !== undefined) {
    const end = w.mark();
    writeLeaseTimeToLiveResponse(w, m.leaseTimeToLiveResponse);
    w.uvarint(end - w.mark());
    w.uvarint(10);
  }
}

/** Returns the encoded message in a new buffer. */
export function encodeLeaseInternalResponse(m: Partial<LeaseInternalResponse>): Uint8Array {
  const w = startWriter();
  writeLeaseInternalResponse(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readLeaseInternalResponse(r: Reader, end: number): LeaseInternalResponse {
  const m = newLeaseInternalResponse();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 10:
        m.leaseTimeToLiveResponse = readLeaseTimeToLiveResponse(r, r.lengthEnd());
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
export function decodeLeaseInternalResponse(bytes: Uint8Array): LeaseInternalResponse {
  const r = startReader(bytes);
  try {
    return readLeaseInternalResponse(r, bytes.length);
  } finally {
    r.release();
  }
}
