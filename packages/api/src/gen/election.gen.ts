// Generated from proto/election.proto by `npm run gen`. Do not edit.
import type { LeaseId } from "@quorate/base";
import { emptyBytes } from "@quorate/base";
import { type Reader, startReader, startWriter, type Writer } from "../wire.ts";
import { type ResponseHeader, readResponseHeader, writeResponseHeader } from "./rpc.gen.ts";

/** `v3electionpb.LeaderKey` */
export interface LeaderKey {
  name: Uint8Array;
  key: Uint8Array;
  rev: number;
  lease: LeaseId;
}

/** Returns a `LeaderKey` with every field at its default. */
export function newLeaderKey(): LeaderKey {
  return {
    name: emptyBytes,
    key: emptyBytes,
    rev: 0,
    lease: 0n as LeaseId,
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeLeaderKey(w: Writer, m: Partial<LeaderKey>): void {
  w.bigField(32, m.lease);
  w.numberField(24, m.rev);
  w.bytesField(18, m.key);
  w.bytesField(10, m.name);
}

/** Returns the encoded message in a new buffer. */
export function encodeLeaderKey(m: Partial<LeaderKey>): Uint8Array {
  const w = startWriter();
  writeLeaderKey(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readLeaderKey(r: Reader, end: number): LeaderKey {
  const m = newLeaderKey();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 10:
        m.name = r.bytes();
        break;
      case 18:
        m.key = r.bytes();
        break;
      case 24:
        m.rev = r.int64();
        break;
      case 32:
        m.lease = r.bigInt64() as LeaseId;
        break;
      default:
        r.skipUnknown(tag, [1, 2, 3, 4]);
    }
    fields += 1;
    if (fields > 4) r.countExtraField();
  }
  r.expectEnd(end);
  return m;
}

/** Decodes a message. Byte fields alias `bytes`. @throws ProtoError if the input is malformed. */
export function decodeLeaderKey(bytes: Uint8Array): LeaderKey {
  const r = startReader(bytes);
  try {
    return readLeaderKey(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `v3electionpb.CampaignRequest` */
export interface CampaignRequest {
  name: Uint8Array;
  lease: LeaseId;
  value: Uint8Array;
}

/** Returns a `CampaignRequest` with every field at its default. */
export function newCampaignRequest(): CampaignRequest {
  return {
    name: emptyBytes,
    lease: 0n as LeaseId,
    value: emptyBytes,
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeCampaignRequest(w: Writer, m: Partial<CampaignRequest>): void {
  w.bytesField(26, m.value);
  w.bigField(16, m.lease);
  w.bytesField(10, m.name);
}

/** Returns the encoded message in a new buffer. */
export function encodeCampaignRequest(m: Partial<CampaignRequest>): Uint8Array {
  const w = startWriter();
  writeCampaignRequest(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readCampaignRequest(r: Reader, end: number): CampaignRequest {
  const m = newCampaignRequest();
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
      case 26:
        m.value = r.bytes();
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
export function decodeCampaignRequest(bytes: Uint8Array): CampaignRequest {
  const r = startReader(bytes);
  try {
    return readCampaignRequest(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `v3electionpb.CampaignResponse` */
export interface CampaignResponse {
  header: ResponseHeader | undefined;
  leader: LeaderKey | undefined;
}

/** Returns a `CampaignResponse` with every field at its default. */
export function newCampaignResponse(): CampaignResponse {
  return {
    header: undefined,
    leader: undefined,
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeCampaignResponse(w: Writer, m: Partial<CampaignResponse>): void {
  if (m.leader !== undefined) {
    const end = w.mark();
    writeLeaderKey(w, m.leader);
    w.uvarint(end - w.mark());
    w.uvarint(18);
  }
  if (m.header !== undefined) {
    const end = w.mark();
    writeResponseHeader(w, m.header);
    w.uvarint(end - w.mark());
    w.uvarint(10);
  }
}

/** Returns the encoded message in a new buffer. */
export function encodeCampaignResponse(m: Partial<CampaignResponse>): Uint8Array {
  const w = startWriter();
  writeCampaignResponse(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readCampaignResponse(r: Reader, end: number): CampaignResponse {
  const m = newCampaignResponse();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 10:
        m.header = readResponseHeader(r, r.lengthEnd());
        break;
      case 18:
        m.leader = readLeaderKey(r, r.lengthEnd());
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
export function decodeCampaignResponse(bytes: Uint8Array): CampaignResponse {
  const r = startReader(bytes);
  try {
    return readCampaignResponse(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `v3electionpb.ProclaimRequest` */
export interface ProclaimRequest {
  leader: LeaderKey | undefined;
  value: Uint8Array;
}

/** Returns a `ProclaimRequest` with every field at its default. */
export function newProclaimRequest(): ProclaimRequest {
  return {
    leader: undefined,
    value: emptyBytes,
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeProclaimRequest(w: Writer, m: Partial<ProclaimRequest>): void {
  w.bytesField(18, m.value);
  if (m.leader !== undefined) {
    const end = w.mark();
    writeLeaderKey(w, m.leader);
    w.uvarint(end - w.mark());
    w.uvarint(10);
  }
}

/** Returns the encoded message in a new buffer. */
export function encodeProclaimRequest(m: Partial<ProclaimRequest>): Uint8Array {
  const w = startWriter();
  writeProclaimRequest(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readProclaimRequest(r: Reader, end: number): ProclaimRequest {
  const m = newProclaimRequest();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 10:
        m.leader = readLeaderKey(r, r.lengthEnd());
        break;
      case 18:
        m.value = r.bytes();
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
export function decodeProclaimRequest(bytes: Uint8Array): ProclaimRequest {
  const r = startReader(bytes);
  try {
    return readProclaimRequest(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `v3electionpb.ProclaimResponse` */
export interface ProclaimResponse {
  header: ResponseHeader | undefined;
}

/** Returns a `ProclaimResponse` with every field at its default. */
export function newProclaimResponse(): ProclaimResponse {
  return {
    header: undefined,
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeProclaimResponse(w: Writer, m: Partial<ProclaimResponse>): void {
  if (m.header !== undefined) {
    const end = w.mark();
    writeResponseHeader(w, m.header);
    w.uvarint(end - w.mark());
    w.uvarint(10);
  }
}

/** Returns the encoded message in a new buffer. */
export function encodeProclaimResponse(m: Partial<ProclaimResponse>): Uint8Array {
  const w = startWriter();
  writeProclaimResponse(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readProclaimResponse(r: Reader, end: number): ProclaimResponse {
  const m = newProclaimResponse();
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
export function decodeProclaimResponse(bytes: Uint8Array): ProclaimResponse {
  const r = startReader(bytes);
  try {
    return readProclaimResponse(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `v3electionpb.LeaderRequest` */
export interface LeaderRequest {
  name: Uint8Array;
}

/** Returns a `LeaderRequest` with every field at its default. */
export function newLeaderRequest(): LeaderRequest {
  return {
    name: emptyBytes,
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeLeaderRequest(w: Writer, m: Partial<LeaderRequest>): void {
  w.bytesField(10, m.name);
}

/** Returns the encoded message in a new buffer. */
export function encodeLeaderRequest(m: Partial<LeaderRequest>): Uint8Array {
  const w = startWriter();
  writeLeaderRequest(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readLeaderRequest(r: Reader, end: number): LeaderRequest {
  const m = newLeaderRequest();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 10:
        m.name = r.bytes();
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
export function decodeLeaderRequest(bytes: Uint8Array): LeaderRequest {
  const r = startReader(bytes);
  try {
    return readLeaderRequest(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `v3electionpb.LeaderResponse` */
export interface LeaderResponse {
  header: ResponseHeader | undefined;
  kv: Uint8Array | undefined;
}

/** Returns a `LeaderResponse` with every field at its default. */
export function newLeaderResponse(): LeaderResponse {
  return {
    header: undefined,
    kv: undefined,
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeLeaderResponse(w: Writer, m: Partial<LeaderResponse>): void {
  if (m.kv !== undefined) {
    w.bytes(m.kv);
    w.uvarint(18);
  }
  if (m.header !== undefined) {
    const end = w.mark();
    writeResponseHeader(w, m.header);
    w.uvarint(end - w.mark());
    w.uvarint(10);
  }
}

/** Returns the encoded message in a new buffer. */
export function encodeLeaderResponse(m: Partial<LeaderResponse>): Uint8Array {
  const w = startWriter();
  writeLeaderResponse(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readLeaderResponse(r: Reader, end: number): LeaderResponse {
  const m = newLeaderResponse();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 10:
        m.header = readResponseHeader(r, r.lengthEnd());
        break;
      case 18:
        m.kv = r.bytes();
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
export function decodeLeaderResponse(bytes: Uint8Array): LeaderResponse {
  const r = startReader(bytes);
  try {
    return readLeaderResponse(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `v3electionpb.ResignRequest` */
export interface ResignRequest {
  leader: LeaderKey | undefined;
}

/** Returns a `ResignRequest` with every field at its default. */
export function newResignRequest(): ResignRequest {
  return {
    leader: undefined,
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeResignRequest(w: Writer, m: Partial<ResignRequest>): void {
  if (m.leader !== undefined) {
    const end = w.mark();
    writeLeaderKey(w, m.leader);
    w.uvarint(end - w.mark());
    w.uvarint(10);
  }
}

/** Returns the encoded message in a new buffer. */
export function encodeResignRequest(m: Partial<ResignRequest>): Uint8Array {
  const w = startWriter();
  writeResignRequest(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readResignRequest(r: Reader, end: number): ResignRequest {
  const m = newResignRequest();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 10:
        m.leader = readLeaderKey(r, r.lengthEnd());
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
export function decodeResignRequest(bytes: Uint8Array): ResignRequest {
  const r = startReader(bytes);
  try {
    return readResignRequest(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `v3electionpb.ResignResponse` */
export interface ResignResponse {
  header: ResponseHeader | undefined;
}

/** Returns a `ResignResponse` with every field at its default. */
export function newResignResponse(): ResignResponse {
  return {
    header: undefined,
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeResignResponse(w: Writer, m: Partial<ResignResponse>): void {
  if (m.header !== undefined) {
    const end = w.mark();
    writeResponseHeader(w, m.header);
    w.uvarint(end - w.mark());
    w.uvarint(10);
  }
}

/** Returns the encoded message in a new buffer. */
export function encodeResignResponse(m: Partial<ResignResponse>): Uint8Array {
  const w = startWriter();
  writeResignResponse(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readResignResponse(r: Reader, end: number): ResignResponse {
  const m = newResignResponse();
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
export function decodeResignResponse(bytes: Uint8Array): ResignResponse {
  const r = startReader(bytes);
  try {
    return readResignResponse(r, bytes.length);
  } finally {
    r.release();
  }
}

/** Full method names of `v3electionpb.Election`. */
export const ElectionMethods = {
  campaign: "/v3electionpb.Election/Campaign",
  proclaim: "/v3electionpb.Election/Proclaim",
  leader: "/v3electionpb.Election/Leader",
  observe: "/v3electionpb.Election/Observe",
  resign: "/v3electionpb.Election/Resign",
} as const;
