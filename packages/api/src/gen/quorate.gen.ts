// Generated from proto/quorate.proto by `npm run gen`. Do not edit.
import type { MemberId } from "@quorate/base";
import { type Reader, startReader, startWriter, type Writer } from "../wire.ts";
import { type ResponseHeader, readResponseHeader, writeResponseHeader } from "./rpc.gen.ts";

/** `quoratepb.ClusterStatusRequest` */
export interface ClusterStatusRequest {
}

/** Returns a `ClusterStatusRequest` with every field at its default. */
export function newClusterStatusRequest(): ClusterStatusRequest {
  return {};
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeClusterStatusRequest(_w: Writer, _m: Partial<ClusterStatusRequest>): void {
}

/** Returns the encoded message in a new buffer. */
export function encodeClusterStatusRequest(m: Partial<ClusterStatusRequest>): Uint8Array {
  const w = startWriter();
  writeClusterStatusRequest(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readClusterStatusRequest(r: Reader, end: number): ClusterStatusRequest {
  const m = newClusterStatusRequest();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    r.skip(tag);
    fields += 1;
    if (fields > 0) r.countExtraField();
  }
  r.expectEnd(end);
  return m;
}

/** Decodes a message. Byte fields alias `bytes`. @throws ProtoError if the input is malformed. */
export function decodeClusterStatusRequest(bytes: Uint8Array): ClusterStatusRequest {
  const r = startReader(bytes);
  try {
    return readClusterStatusRequest(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `quoratepb.CanLose` */
export interface CanLose {
  members: number;
  zones: number;
}

/** Returns a `CanLose` with every field at its default. */
export function newCanLose(): CanLose {
  return {
    members: 0,
    zones: 0,
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeCanLose(w: Writer, m: Partial<CanLose>): void {
  if (m.zones !== undefined && m.zones !== 0) {
    w.varint(m.zones);
    w.uvarint(16);
  }
  if (m.members !== undefined && m.members !== 0) {
    w.varint(m.members);
    w.uvarint(8);
  }
}

/** Returns the encoded message in a new buffer. */
export function encodeCanLose(m: Partial<CanLose>): Uint8Array {
  const w = startWriter();
  writeCanLose(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readCanLose(r: Reader, end: number): CanLose {
  const m = newCanLose();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 8:
        m.members = r.uint32();
        break;
      case 16:
        m.zones = r.uint32();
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
export function decodeCanLose(bytes: Uint8Array): CanLose {
  const r = startReader(bytes);
  try {
    return readCanLose(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `quoratepb.MemberHealth` */
export interface MemberHealth {
  id: MemberId;
  name: string;
  role: string;
  zone: string;
  state: string;
  reason: string;
  lagEntries: number;
  isLagUnknown: boolean;
  lastContactMs: number;
  reconnections: number;
  peerUrls: string[];
  clientUrls: string[];
  isForeign: boolean;
}

/** Returns a `MemberHealth` with every field at its default. */
export function newMemberHealth(): MemberHealth {
  return {
    id: 0n as MemberId,
    name: "",
    role: "",
    zone: "",
    state: "",
    reason: "",
    lagEntries: 0,
    isLagUnknown: false,
    lastContactMs: 0,
    reconnections: 0,
    peerUrls: [],
    clientUrls: [],
    isForeign: false,
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeMemberHealth(w: Writer, m: Partial<MemberHealth>): void {
  if (m.isForeign === true) {
    w.bool(m.isForeign);
    w.uvarint(104);
  }
  if (m.clientUrls !== undefined) {
    for (let i = m.clientUrls.length - 1; i >= 0; i--) {
      w.string(m.clientUrls[i] as string);
      w.uvarint(98);
    }
  }
  if (m.peerUrls !== undefined) {
    for (let i = m.peerUrls.length - 1; i >= 0; i--) {
      w.string(m.peerUrls[i] as string);
      w.uvarint(90);
    }
  }
  if (m.reconnections !== undefined && m.reconnections !== 0) {
    w.varint(m.reconnections);
    w.uvarint(80);
  }
  if (m.lastContactMs !== undefined && m.lastContactMs !== 0) {
    w.varint(m.lastContactMs);
    w.uvarint(72);
  }
  if (m.isLagUnknown === true) {
    w.bool(m.isLagUnknown);
    w.uvarint(64);
  }
  if (m.lagEntries !== undefined && m.lagEntries !== 0) {
    w.varint(m.lagEntries);
    w.uvarint(56);
  }
  if (m.reason !== undefined && m.reason.length > 0) {
    w.string(m.reason);
    w.uvarint(50);
  }
  if (m.state !== undefined && m.state.length > 0) {
    w.string(m.state);
    w.uvarint(42);
  }
  if (m.zone !== undefined && m.zone.length > 0) {
    w.string(m.zone);
    w.uvarint(34);
  }
  if (m.role !== undefined && m.role.length > 0) {
    w.string(m.role);
    w.uvarint(26);
  }
  if (m.name !== undefined && m.name.length > 0) {
    w.string(m.name);
    w.uvarint(18);
  }
  if (m.id !== undefined && m.id !== 0n) {
    w.bigVarint(m.id);
    w.uvarint(8);
  }
}

/** Returns the encoded message in a new buffer. */
export function encodeMemberHealth(m: Partial<MemberHealth>): Uint8Array {
  const w = startWriter();
  writeMemberHealth(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readMemberHealth(r: Reader, end: number): MemberHealth {
  const m = newMemberHealth();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 8:
        m.id = r.bigUint64() as MemberId;
        break;
      case 18:
        m.name = r.string();
        break;
      case 26:
        m.role = r.string();
        break;
      case 34:
        m.zone = r.string();
        break;
      case 42:
        m.state = r.string();
        break;
      case 50:
        m.reason = r.string();
        break;
      case 56:
        m.lagEntries = r.uint64();
        break;
      case 64:
        m.isLagUnknown = r.bool();
        break;
      case 72:
        m.lastContactMs = r.int64();
        break;
      case 80:
        m.reconnections = r.uint32();
        break;
      case 90:
        m.peerUrls.push(r.string());
        continue;
      case 98:
        m.clientUrls.push(r.string());
        continue;
      case 104:
        m.isForeign = r.bool();
        break;
      default:
        r.skipUnknown(tag, [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13]);
    }
    fields += 1;
    if (fields > 11) r.countExtraField();
  }
  r.expectEnd(end);
  return m;
}

/** Decodes a message. Byte fields alias `bytes`. @throws ProtoError if the input is malformed. */
export function decodeMemberHealth(bytes: Uint8Array): MemberHealth {
  const r = startReader(bytes);
  try {
    return readMemberHealth(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `quoratepb.ClusterStatusResponse` */
export interface ClusterStatusResponse {
  header: ResponseHeader | undefined;
  leader: MemberId;
  hasQuorum: boolean;
  voters: number;
  quorum: number;
  canLose: CanLose | undefined;
  members: MemberHealth[];
  commitIndex: number;
  missingGuarantees: string[];
}

/** Returns a `ClusterStatusResponse` with every field at its default. */
export function newClusterStatusResponse(): ClusterStatusResponse {
  return {
    header: undefined,
    leader: 0n as MemberId,
    hasQuorum: false,
    voters: 0,
    quorum: 0,
    canLose: undefined,
    members: [],
    commitIndex: 0,
    missingGuarantees: [],
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeClusterStatusResponse(w: Writer, m: Partial<ClusterStatusResponse>): void {
  if (m.missingGuarantees !== undefined) {
    for (let i = m.missingGuarantees.length - 1; i >= 0; i--) {
      w.string(m.missingGuarantees[i] as string);
      w.uvarint(74);
    }
  }
  if (m.commitIndex !== undefined && m.commitIndex !== 0) {
    w.varint(m.commitIndex);
    w.uvarint(64);
  }
  if (m.members !== undefined) {
    for (let i = m.members.length - 1; i >= 0; i--) {
      const end = w.mark();
      writeMemberHealth(w, m.members[i] as MemberHealth);
      w.uvarint(end - w.mark());
      w.uvarint(58);
    }
  }
  if (m.canLose !== undefined) {
    const end = w.mark();
    writeCanLose(w, m.canLose);
    w.uvarint(end - w.mark());
    w.uvarint(50);
  }
  if (m.quorum !== undefined && m.quorum !== 0) {
    w.varint(m.quorum);
    w.uvarint(40);
  }
  if (m.voters !== undefined && m.voters !== 0) {
    w.varint(m.voters);
    w.uvarint(32);
  }
  if (m.hasQuorum === true) {
    w.bool(m.hasQuorum);
    w.uvarint(24);
  }
  if (m.leader !== undefined && m.leader !== 0n) {
    w.bigVarint(m.leader);
    w.uvarint(16);
  }
  if (m.header !== undefined) {
    const end = w.mark();
    writeResponseHeader(w, m.header);
    w.uvarint(end - w.mark());
    w.uvarint(10);
  }
}

/** Returns the encoded message in a new buffer. */
export function encodeClusterStatusResponse(m: Partial<ClusterStatusResponse>): Uint8Array {
  const w = startWriter();
  writeClusterStatusResponse(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readClusterStatusResponse(r: Reader, end: number): ClusterStatusResponse {
  const m = newClusterStatusResponse();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 10:
        m.header = readResponseHeader(r, r.lengthEnd());
        break;
      case 16:
        m.leader = r.bigUint64() as MemberId;
        break;
      case 24:
        m.hasQuorum = r.bool();
        break;
      case 32:
        m.voters = r.uint32();
        break;
      case 40:
        m.quorum = r.uint32();
        break;
      case 50:
        m.canLose = readCanLose(r, r.lengthEnd());
        break;
      case 58:
        m.members.push(readMemberHealth(r, r.lengthEnd()));
        continue;
      case 64:
        m.commitIndex = r.uint64();
        break;
      case 74:
        m.missingGuarantees.push(r.string());
        continue;
      default:
        r.skipUnknown(tag, [1, 2, 3, 4, 5, 6, 7, 8, 9]);
    }
    fields += 1;
    if (fields > 7) r.countExtraField();
  }
  r.expectEnd(end);
  return m;
}

/** Decodes a message. Byte fields alias `bytes`. @throws ProtoError if the input is malformed. */
export function decodeClusterStatusResponse(bytes: Uint8Array): ClusterStatusResponse {
  const r = startReader(bytes);
  try {
    return readClusterStatusResponse(r, bytes.length);
  } finally {
    r.release();
  }
}

/** Full method names of `quoratepb.Membership`. */
export const MembershipMethods = {
  status: "/quoratepb.Membership/Status",
} as const;
