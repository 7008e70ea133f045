// Generated from proto/membership.proto by `npm run gen`. Do not edit.
import type { MemberId } from "@quorate/base";
import { type Reader, startReader, startWriter, type Writer } from "../wire.ts";

/** `membershippb.RaftAttributes` */
export interface RaftAttributes {
  peerUrls: string[];
  isLearner: boolean;
}

/** Returns a `RaftAttributes` with every field at its default. */
export function newRaftAttributes(): RaftAttributes {
  return {
    peerUrls: [],
    isLearner: false,
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeRaftAttributes(w: Writer, m: Partial<RaftAttributes>): void {
  w.boolField(16, m.isLearner);
  if (m.peerUrls !== undefined) {
    for (let i = m.peerUrls.length - 1; i >= 0; i--) {
      w.string(m.peerUrls[i] as string);
      w.uvarint(10);
    }
  }
}

/** Returns the encoded message in a new buffer. */
export function encodeRaftAttributes(m: Partial<RaftAttributes>): Uint8Array {
  const w = startWriter();
  writeRaftAttributes(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readRaftAttributes(r: Reader, end: number): RaftAttributes {
  const m = newRaftAttributes();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 10:
        m.peerUrls.push(r.string());
        continue;
      case 16:
        m.isLearner = r.bool();
        break;
      default:
        r.skipUnknown(tag, [1, 2]);
    }
    fields += 1;
    if (fields > 1) r.countExtraField();
  }
  r.expectEnd(end);
  return m;
}

/** Decodes a message. Byte fields alias `bytes`. @throws ProtoError if the input is malformed. */
export function decodeRaftAttributes(bytes: Uint8Array): RaftAttributes {
  const r = startReader(bytes);
  try {
    return readRaftAttributes(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `membershippb.Attributes` */
export interface Attributes {
  name: string;
  clientUrls: string[];
}

/** Returns a `Attributes` with every field at its default. */
export function newAttributes(): Attributes {
  return {
    name: "",
    clientUrls: [],
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeAttributes(w: Writer, m: Partial<Attributes>): void {
  if (m.clientUrls !== undefined) {
    for (let i = m.clientUrls.length - 1; i >= 0; i--) {
      w.string(m.clientUrls[i] as string);
      w.uvarint(18);
    }
  }
  w.stringField(10, m.name);
}

/** Returns the encoded message in a new buffer. */
export function encodeAttributes(m: Partial<Attributes>): Uint8Array {
  const w = startWriter();
  writeAttributes(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readAttributes(r: Reader, end: number): Attributes {
  const m = newAttributes();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 10:
        m.name = r.string();
        break;
      case 18:
        m.clientUrls.push(r.string());
        continue;
      default:
        r.skipUnknown(tag, [1, 2]);
    }
    fields += 1;
    if (fields > 1) r.countExtraField();
  }
  r.expectEnd(end);
  return m;
}

/** Decodes a message. Byte fields alias `bytes`. @throws ProtoError if the input is malformed. */
export function decodeAttributes(bytes: Uint8Array): Attributes {
  const r = startReader(bytes);
  try {
    return readAttributes(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `membershippb.Member` */
export interface Member {
  id: MemberId;
  raftAttributes: RaftAttributes | undefined;
  memberAttributes: Attributes | undefined;
}

/** Returns a `Member` with every field at its default. */
export function newMember(): Member {
  return {
    id: 0n as MemberId,
    raftAttributes: undefined,
    memberAttributes: undefined,
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeMember(w: Writer, m: Partial<Member>): void {
  if (m.memberAttributes !== undefined) {
    const end = w.mark();
    writeAttributes(w, m.memberAttributes);
    w.uvarint(end - w.mark());
    w.uvarint(26);
  }
  if (m.raftAttributes !== undefined) {
    const end = w.mark();
    writeRaftAttributes(w, m.raftAttributes);
    w.uvarint(end - w.mark());
    w.uvarint(18);
  }
  w.bigField(8, m.id);
}

/** Returns the encoded message in a new buffer. */
export function encodeMember(m: Partial<Member>): Uint8Array {
  const w = startWriter();
  writeMember(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readMember(r: Reader, end: number): Member {
  const m = newMember();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 8:
        m.id = r.bigUint64() as MemberId;
        break;
      case 18:
        m.raftAttributes = readRaftAttributes(r, r.lengthEnd());
        break;
      case 26:
        m.memberAttributes = readAttributes(r, r.lengthEnd());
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
export function decodeMember(bytes: Uint8Array): Member {
  const r = startReader(bytes);
  try {
    return readMember(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `membershippb.ClusterVersionSetRequest` */
export interface ClusterVersionSetRequest {
  ver: string;
}

/** Returns a `ClusterVersionSetRequest` with every field at its default. */
export function newClusterVersionSetRequest(): ClusterVersionSetRequest {
  return {
    ver: "",
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeClusterVersionSetRequest(w: Writer, m: Partial<ClusterVersionSetRequest>): void {
  w.stringField(10, m.ver);
}

/** Returns the encoded message in a new buffer. */
export function encodeClusterVersionSetRequest(m: Partial<ClusterVersionSetRequest>): Uint8Array {
  const w = startWriter();
  writeClusterVersionSetRequest(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readClusterVersionSetRequest(r: Reader, end: number): ClusterVersionSetRequest {
  const m = newClusterVersionSetRequest();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 10:
        m.ver = r.string();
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
export function decodeClusterVersionSetRequest(bytes: Uint8Array): ClusterVersionSetRequest {
  const r = startReader(bytes);
  try {
    return readClusterVersionSetRequest(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `membershippb.ClusterMemberAttrSetRequest` */
export interface ClusterMemberAttrSetRequest {
  memberId: MemberId;
  memberAttributes: Attributes | undefined;
}

/** Returns a `ClusterMemberAttrSetRequest` with every field at its default. */
export function newClusterMemberAttrSetRequest(): ClusterMemberAttrSetRequest {
  return {
    memberId: 0n as MemberId,
    memberAttributes: undefined,
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeClusterMemberAttrSetRequest(w: Writer, m: Partial<ClusterMemberAttrSetRequest>): void {
  if (m.memberAttributes !== undefined) {
    const end = w.mark();
    writeAttributes(w, m.memberAttributes);
    w.uvarint(end - w.mark());
    w.uvarint(18);
  }
  w.bigField(8, m.memberId);
}

/** Returns the encoded message in a new buffer. */
export function encodeClusterMemberAttrSetRequest(m: Partial<ClusterMemberAttrSetRequest>): Uint8Array {
  const w = startWriter();
  writeClusterMemberAttrSetRequest(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readClusterMemberAttrSetRequest(r: Reader, end: number): ClusterMemberAttrSetRequest {
  const m = newClusterMemberAttrSetRequest();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 8:
        m.memberId = r.bigUint64() as MemberId;
        break;
      case 18:
        m.memberAttributes = readAttributes(r, r.lengthEnd());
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
export function decodeClusterMemberAttrSetRequest(bytes: Uint8Array): ClusterMemberAttrSetRequest {
  const r = startReader(bytes);
  try {
    return readClusterMemberAttrSetRequest(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `membershippb.DowngradeInfoSetRequest` */
export interface DowngradeInfoSetRequest {
  enabled: boolean;
  ver: string;
}

/** Returns a `DowngradeInfoSetRequest` with every field at its default. */
export function newDowngradeInfoSetRequest(): DowngradeInfoSetRequest {
  return {
    enabled: false,
    ver: "",
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeDowngradeInfoSetRequest(w: Writer, m: Partial<DowngradeInfoSetRequest>): void {
  w.stringField(18, m.ver);
  w.boolField(8, m.enabled);
}

/** Returns the encoded message in a new buffer. */
export function encodeDowngradeInfoSetRequest(m: Partial<DowngradeInfoSetRequest>): Uint8Array {
  const w = startWriter();
  writeDowngradeInfoSetRequest(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readDowngradeInfoSetRequest(r: Reader, end: number): DowngradeInfoSetRequest {
  const m = newDowngradeInfoSetRequest();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 8:
        m.enabled = r.bool();
        break;
      case 18:
        m.ver = r.string();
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
export function decodeDowngradeInfoSetRequest(bytes: Uint8Array): DowngradeInfoSetRequest {
  const r = startReader(bytes);
  try {
    return readDowngradeInfoSetRequest(r, bytes.length);
  } finally {
    r.release();
  }
}
