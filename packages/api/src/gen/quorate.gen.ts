// Generated from proto/quorate.proto by `npm run gen`. Do not edit.
import type { MemberId } from "@quorate/base";
import { emptyBytes } from "@quorate/base";
import type { StatusWord } from "../status-words.ts";
import { numbersMax, type Reader, startReader, startWriter, type Writer } from "../wire.ts";
import { type ResponseHeader, readResponseHeader, writeResponseHeader, type AlarmMember, readAlarmMember, writeAlarmMember } from "./rpc.gen.ts";

/** `quoratepb.ClusterStatusRequest` */
export interface ClusterStatusRequest {
  checkConnections: boolean;
}

/** Returns a `ClusterStatusRequest` with every field at its default. */
export function newClusterStatusRequest(): ClusterStatusRequest {
  return {
    checkConnections: false,
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeClusterStatusRequest(w: Writer, m: Partial<ClusterStatusRequest>): void {
  w.boolField(8, m.checkConnections);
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
    switch (tag) {
      case 8:
        m.checkConnections = r.bool();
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
export function decodeClusterStatusRequest(bytes: Uint8Array): ClusterStatusRequest {
  const r = startReader(bytes);
  try {
    return readClusterStatusRequest(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `quoratepb.ConnectionCheck` */
export interface ConnectionCheck {
  peerUrl: string;
  error: string;
}

/** Returns a `ConnectionCheck` with every field at its default. */
export function newConnectionCheck(): ConnectionCheck {
  return {
    peerUrl: "",
    error: "",
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeConnectionCheck(w: Writer, m: Partial<ConnectionCheck>): void {
  w.stringField(18, m.error);
  w.stringField(10, m.peerUrl);
}

/** Returns the encoded message in a new buffer. */
export function encodeConnectionCheck(m: Partial<ConnectionCheck>): Uint8Array {
  const w = startWriter();
  writeConnectionCheck(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readConnectionCheck(r: Reader, end: number): ConnectionCheck {
  const m = newConnectionCheck();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 10:
        m.peerUrl = r.string();
        break;
      case 18:
        m.error = r.string();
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
export function decodeConnectionCheck(bytes: Uint8Array): ConnectionCheck {
  const r = startReader(bytes);
  try {
    return readConnectionCheck(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `quoratepb.KeyUse` */
export interface KeyUse {
  fingerprint: string;
  user: string;
  address: string;
  connections: number;
  agoMs: number;
  isRoot: boolean;
}

/** Returns a `KeyUse` with every field at its default. */
export function newKeyUse(): KeyUse {
  return {
    fingerprint: "",
    user: "",
    address: "",
    connections: 0,
    agoMs: 0,
    isRoot: false,
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeKeyUse(w: Writer, m: Partial<KeyUse>): void {
  w.boolField(48, m.isRoot);
  w.numberField(40, m.agoMs);
  w.numberField(32, m.connections);
  w.stringField(26, m.address);
  w.stringField(18, m.user);
  w.stringField(10, m.fingerprint);
}

/** Returns the encoded message in a new buffer. */
export function encodeKeyUse(m: Partial<KeyUse>): Uint8Array {
  const w = startWriter();
  writeKeyUse(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readKeyUse(r: Reader, end: number): KeyUse {
  const m = newKeyUse();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 10:
        m.fingerprint = r.string();
        break;
      case 18:
        m.user = r.string();
        break;
      case 26:
        m.address = r.string();
        break;
      case 32:
        m.connections = r.uint32();
        break;
      case 40:
        m.agoMs = r.uint64();
        break;
      case 48:
        m.isRoot = r.bool();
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
export function decodeKeyUse(bytes: Uint8Array): KeyUse {
  const r = startReader(bytes);
  try {
    return readKeyUse(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `quoratepb.KeyStatus` */
export interface KeyStatus {
  revocations: string[];
  uses: KeyUse[];
  watchedMs: number;
  isAuthEnabled: boolean;
  generations: KeyGeneration[];
  isFileRefused: boolean;
  crossCertificates: number;
  crossCertificatesMax: number;
}

/** Returns a `KeyStatus` with every field at its default. */
export function newKeyStatus(): KeyStatus {
  return {
    revocations: [],
    uses: [],
    watchedMs: 0,
    isAuthEnabled: false,
    generations: [],
    isFileRefused: false,
    crossCertificates: 0,
    crossCertificatesMax: 0,
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeKeyStatus(w: Writer, m: Partial<KeyStatus>): void {
  w.numberField(64, m.crossCertificatesMax);
  w.numberField(56, m.crossCertificates);
  w.boolField(48, m.isFileRefused);
  if (m.generations !== undefined) {
    for (let i = m.generations.length - 1; i >= 0; i--) {
      const end = w.mark();
      writeKeyGeneration(w, m.generations[i] as KeyGeneration);
      w.uvarint(end - w.mark());
      w.uvarint(42);
    }
  }
  w.boolField(32, m.isAuthEnabled);
  w.numberField(24, m.watchedMs);
  if (m.uses !== undefined) {
    for (let i = m.uses.length - 1; i >= 0; i--) {
      const end = w.mark();
      writeKeyUse(w, m.uses[i] as KeyUse);
      w.uvarint(end - w.mark());
      w.uvarint(18);
    }
  }
  if (m.revocations !== undefined) {
    for (let i = m.revocations.length - 1; i >= 0; i--) {
      w.string(m.revocations[i] as string);
      w.uvarint(10);
    }
  }
}

/** Returns the encoded message in a new buffer. */
export function encodeKeyStatus(m: Partial<KeyStatus>): Uint8Array {
  const w = startWriter();
  writeKeyStatus(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readKeyStatus(r: Reader, end: number): KeyStatus {
  const m = newKeyStatus();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 10:
        m.revocations.push(r.string());
        continue;
      case 18:
        m.uses.push(readKeyUse(r, r.lengthEnd()));
        continue;
      case 24:
        m.watchedMs = r.uint64();
        break;
      case 32:
        m.isAuthEnabled = r.bool();
        break;
      case 42:
        m.generations.push(readKeyGeneration(r, r.lengthEnd()));
        continue;
      case 48:
        m.isFileRefused = r.bool();
        break;
      case 56:
        m.crossCertificates = r.uint32();
        break;
      case 64:
        m.crossCertificatesMax = r.uint32();
        break;
      default:
        r.skipUnknown(tag, [1, 2, 3, 4, 5, 6, 7, 8]);
    }
    fields += 1;
    if (fields > 5) r.countExtraField();
  }
  r.expectEnd(end);
  return m;
}

/** Decodes a message. Byte fields alias `bytes`. @throws ProtoError if the input is malformed. */
export function decodeKeyStatus(bytes: Uint8Array): KeyStatus {
  const r = startReader(bytes);
  try {
    return readKeyStatus(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `quoratepb.KeyGeneration` */
export interface KeyGeneration {
  number: number;
  fingerprint: string;
  signs: boolean;
  clients: number;
}

/** Returns a `KeyGeneration` with every field at its default. */
export function newKeyGeneration(): KeyGeneration {
  return {
    number: 0,
    fingerprint: "",
    signs: false,
    clients: 0,
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeKeyGeneration(w: Writer, m: Partial<KeyGeneration>): void {
  w.numberField(32, m.clients);
  w.boolField(24, m.signs);
  w.stringField(18, m.fingerprint);
  w.numberField(8, m.number);
}

/** Returns the encoded message in a new buffer. */
export function encodeKeyGeneration(m: Partial<KeyGeneration>): Uint8Array {
  const w = startWriter();
  writeKeyGeneration(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readKeyGeneration(r: Reader, end: number): KeyGeneration {
  const m = newKeyGeneration();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 8:
        m.number = r.uint32();
        break;
      case 18:
        m.fingerprint = r.string();
        break;
      case 24:
        m.signs = r.bool();
        break;
      case 32:
        m.clients = r.uint32();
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
export function decodeKeyGeneration(bytes: Uint8Array): KeyGeneration {
  const r = startReader(bytes);
  try {
    return readKeyGeneration(r, bytes.length);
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
  w.numberField(16, m.zones);
  w.numberField(8, m.members);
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
  role: StatusWord<"role">;
  zone: string;
  state: StatusWord<"state">;
  reason: string;
  lagEntries: number;
  isLagUnknown: boolean;
  lastContactMs: number;
  reconnections: number;
  peerUrls: string[];
  clientUrls: string[];
  isForeign: boolean;
  half: string;
  lastTerm: number;
  lastIndex: number;
  revision: number;
  isDiskSlow: boolean;
  accessFlags: string[];
  contacts: string;
  isSpare: boolean;
  isStandby: boolean;
  lagMs: number;
  startFlags: string[];
  cutFrom: MemberId[];
  outdatedKey: string;
  dataDir: string;
  transfer: Transfer | undefined;
  slowness: Slowness[];
  starts: number;
  fenceKind: string;
  isUnderUnit: boolean;
  callError: string;
  successor: Successor | undefined;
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
    half: "",
    lastTerm: 0,
    lastIndex: 0,
    revision: 0,
    isDiskSlow: false,
    accessFlags: [],
    contacts: "",
    isSpare: false,
    isStandby: false,
    lagMs: 0,
    startFlags: [],
    cutFrom: [],
    outdatedKey: "",
    dataDir: "",
    transfer: undefined,
    slowness: [],
    starts: 0,
    fenceKind: "",
    isUnderUnit: false,
    callError: "",
    successor: undefined,
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeMemberHealth(w: Writer, m: Partial<MemberHealth>): void {
  if (m.successor !== undefined) {
    const end = w.mark();
    writeSuccessor(w, m.successor);
    w.uvarint(end - w.mark());
    w.uvarint(346);
  }
  w.stringField(338, m.callError);
  w.boolField(328, m.isUnderUnit);
  w.stringField(322, m.fenceKind);
  w.numberField(240, m.starts);
  if (m.slowness !== undefined) {
    for (let i = m.slowness.length - 1; i >= 0; i--) {
      const end = w.mark();
      writeSlowness(w, m.slowness[i] as Slowness);
      w.uvarint(end - w.mark());
      w.uvarint(234);
    }
  }
  if (m.transfer !== undefined) {
    const end = w.mark();
    writeTransfer(w, m.transfer);
    w.uvarint(end - w.mark());
    w.uvarint(226);
  }
  w.stringField(218, m.dataDir);
  w.stringField(210, m.outdatedKey);
  if (m.cutFrom !== undefined && m.cutFrom.length > 0) {
    const end = w.mark();
    for (let i = m.cutFrom.length - 1; i >= 0; i--) w.bigVarint(m.cutFrom[i] as bigint);
    w.uvarint(end - w.mark());
    w.uvarint(202);
  }
  if (m.startFlags !== undefined) {
    for (let i = m.startFlags.length - 1; i >= 0; i--) {
      w.string(m.startFlags[i] as string);
      w.uvarint(194);
    }
  }
  w.numberField(184, m.lagMs);
  w.boolField(176, m.isStandby);
  w.boolField(168, m.isSpare);
  w.stringField(162, m.contacts);
  if (m.accessFlags !== undefined) {
    for (let i = m.accessFlags.length - 1; i >= 0; i--) {
      w.string(m.accessFlags[i] as string);
      w.uvarint(154);
    }
  }
  w.boolField(144, m.isDiskSlow);
  w.numberField(136, m.revision);
  w.numberField(128, m.lastIndex);
  w.numberField(120, m.lastTerm);
  w.stringField(114, m.half);
  w.boolField(104, m.isForeign);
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
  w.numberField(80, m.reconnections);
  w.numberField(72, m.lastContactMs);
  w.boolField(64, m.isLagUnknown);
  w.numberField(56, m.lagEntries);
  w.stringField(50, m.reason);
  w.stringField(42, m.state);
  w.stringField(34, m.zone);
  w.stringField(26, m.role);
  w.stringField(18, m.name);
  w.bigField(8, m.id);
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
        m.role = r.string() as StatusWord<"role">;
        break;
      case 34:
        m.zone = r.string();
        break;
      case 42:
        m.state = r.string() as StatusWord<"state">;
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
      case 114:
        m.half = r.string();
        break;
      case 120:
        m.lastTerm = r.uint64();
        break;
      case 128:
        m.lastIndex = r.uint64();
        break;
      case 136:
        m.revision = r.int64();
        break;
      case 144:
        m.isDiskSlow = r.bool();
        break;
      case 154:
        m.accessFlags.push(r.string());
        continue;
      case 162:
        m.contacts = r.string();
        break;
      case 168:
        m.isSpare = r.bool();
        break;
      case 176:
        m.isStandby = r.bool();
        break;
      case 184:
        m.lagMs = r.uint64();
        break;
      case 194:
        m.startFlags.push(r.string());
        continue;
      case 202: {
        const packedEnd = r.lengthEnd();
        while (r.at < packedEnd) if (m.cutFrom.push(r.bigUint64() as MemberId) > numbersMax) r.countExtraField();
        break;
      }
      case 200:
        m.cutFrom.push(r.bigUint64() as MemberId);
        break;
      case 210:
        m.outdatedKey = r.string();
        break;
      case 218:
        m.dataDir = r.string();
        break;
      case 226:
        m.transfer = readTransfer(r, r.lengthEnd());
        break;
      case 234:
        m.slowness.push(readSlowness(r, r.lengthEnd()));
        continue;
      case 240:
        m.starts = r.uint32();
        break;
      case 322:
        m.fenceKind = r.string();
        break;
      case 328:
        m.isUnderUnit = r.bool();
        break;
      case 338:
        m.callError = r.string();
        break;
      case 346:
        m.successor = readSuccessor(r, r.lengthEnd());
        break;
      default:
        r.skipUnknown(tag, [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 20, 21, 22, 23, 24, 25, 26, 27, 28, 29, 30, 40, 41, 42, 43]);
    }
    fields += 1;
    if (fields > 28) r.countExtraField();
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

/** `quoratepb.Successor` */
export interface Successor {
  peerUrls: string[];
  replaceAfterMs: number;
}

/** Returns a `Successor` with every field at its default. */
export function newSuccessor(): Successor {
  return {
    peerUrls: [],
    replaceAfterMs: 0,
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeSuccessor(w: Writer, m: Partial<Successor>): void {
  w.numberField(16, m.replaceAfterMs);
  if (m.peerUrls !== undefined) {
    for (let i = m.peerUrls.length - 1; i >= 0; i--) {
      w.string(m.peerUrls[i] as string);
      w.uvarint(10);
    }
  }
}

/** Returns the encoded message in a new buffer. */
export function encodeSuccessor(m: Partial<Successor>): Uint8Array {
  const w = startWriter();
  writeSuccessor(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readSuccessor(r: Reader, end: number): Successor {
  const m = newSuccessor();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 10:
        m.peerUrls.push(r.string());
        continue;
      case 16:
        m.replaceAfterMs = r.uint64();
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
export function decodeSuccessor(bytes: Uint8Array): Successor {
  const r = startReader(bytes);
  try {
    return readSuccessor(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `quoratepb.Slowness` */
export interface Slowness {
  cause: string;
  evidence: string;
}

/** Returns a `Slowness` with every field at its default. */
export function newSlowness(): Slowness {
  return {
    cause: "",
    evidence: "",
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeSlowness(w: Writer, m: Partial<Slowness>): void {
  w.stringField(18, m.evidence);
  w.stringField(10, m.cause);
}

/** Returns the encoded message in a new buffer. */
export function encodeSlowness(m: Partial<Slowness>): Uint8Array {
  const w = startWriter();
  writeSlowness(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readSlowness(r: Reader, end: number): Slowness {
  const m = newSlowness();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 10:
        m.cause = r.string();
        break;
      case 18:
        m.evidence = r.string();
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
export function decodeSlowness(bytes: Uint8Array): Slowness {
  const r = startReader(bytes);
  try {
    return readSlowness(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `quoratepb.LeaderLoss` */
export interface LeaderLoss {
  leader: MemberId;
  isElection: boolean;
  leaderlessMs: number;
  agoMs: number;
}

/** Returns a `LeaderLoss` with every field at its default. */
export function newLeaderLoss(): LeaderLoss {
  return {
    leader: 0n as MemberId,
    isElection: false,
    leaderlessMs: 0,
    agoMs: 0,
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeLeaderLoss(w: Writer, m: Partial<LeaderLoss>): void {
  w.numberField(32, m.agoMs);
  w.numberField(24, m.leaderlessMs);
  w.boolField(16, m.isElection);
  w.bigField(8, m.leader);
}

/** Returns the encoded message in a new buffer. */
export function encodeLeaderLoss(m: Partial<LeaderLoss>): Uint8Array {
  const w = startWriter();
  writeLeaderLoss(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readLeaderLoss(r: Reader, end: number): LeaderLoss {
  const m = newLeaderLoss();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 8:
        m.leader = r.bigUint64() as MemberId;
        break;
      case 16:
        m.isElection = r.bool();
        break;
      case 24:
        m.leaderlessMs = r.uint64();
        break;
      case 32:
        m.agoMs = r.uint64();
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
export function decodeLeaderLoss(bytes: Uint8Array): LeaderLoss {
  const r = startReader(bytes);
  try {
    return readLeaderLoss(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `quoratepb.Transfer` */
export interface Transfer {
  sentBytes: number;
  totalBytes: number;
  leftMs: number;
  failures: number;
  lastFailure: string;
  obstacle: string;
}

/** Returns a `Transfer` with every field at its default. */
export function newTransfer(): Transfer {
  return {
    sentBytes: 0,
    totalBytes: 0,
    leftMs: 0,
    failures: 0,
    lastFailure: "",
    obstacle: "",
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeTransfer(w: Writer, m: Partial<Transfer>): void {
  w.stringField(50, m.obstacle);
  w.stringField(42, m.lastFailure);
  w.numberField(32, m.failures);
  w.numberField(24, m.leftMs);
  w.numberField(16, m.totalBytes);
  w.numberField(8, m.sentBytes);
}

/** Returns the encoded message in a new buffer. */
export function encodeTransfer(m: Partial<Transfer>): Uint8Array {
  const w = startWriter();
  writeTransfer(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readTransfer(r: Reader, end: number): Transfer {
  const m = newTransfer();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 8:
        m.sentBytes = r.uint64();
        break;
      case 16:
        m.totalBytes = r.uint64();
        break;
      case 24:
        m.leftMs = r.uint64();
        break;
      case 32:
        m.failures = r.uint32();
        break;
      case 42:
        m.lastFailure = r.string();
        break;
      case 50:
        m.obstacle = r.string();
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
export function decodeTransfer(bytes: Uint8Array): Transfer {
  const r = startReader(bytes);
  try {
    return readTransfer(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `quoratepb.PolicyStatus` */
export interface PolicyStatus {
  next: string;
  reason: string;
  inMs: number;
  notes: string[];
}

/** Returns a `PolicyStatus` with every field at its default. */
export function newPolicyStatus(): PolicyStatus {
  return {
    next: "",
    reason: "",
    inMs: 0,
    notes: [],
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writePolicyStatus(w: Writer, m: Partial<PolicyStatus>): void {
  if (m.notes !== undefined) {
    for (let i = m.notes.length - 1; i >= 0; i--) {
      w.string(m.notes[i] as string);
      w.uvarint(34);
    }
  }
  w.numberField(24, m.inMs);
  w.stringField(18, m.reason);
  w.stringField(10, m.next);
}

/** Returns the encoded message in a new buffer. */
export function encodePolicyStatus(m: Partial<PolicyStatus>): Uint8Array {
  const w = startWriter();
  writePolicyStatus(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readPolicyStatus(r: Reader, end: number): PolicyStatus {
  const m = newPolicyStatus();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 10:
        m.next = r.string();
        break;
      case 18:
        m.reason = r.string();
        break;
      case 24:
        m.inMs = r.uint64();
        break;
      case 34:
        m.notes.push(r.string());
        continue;
      default:
        r.skipUnknown(tag, [1, 2, 3, 4]);
    }
    fields += 1;
    if (fields > 3) r.countExtraField();
  }
  r.expectEnd(end);
  return m;
}

/** Decodes a message. Byte fields alias `bytes`. @throws ProtoError if the input is malformed. */
export function decodePolicyStatus(bytes: Uint8Array): PolicyStatus {
  const r = startReader(bytes);
  try {
    return readPolicyStatus(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `quoratepb.RefusedClient` */
export interface RefusedClient {
  client: string;
  user: string;
  address: string;
  kind: string;
  cause: string;
  count: number;
  agoMs: number;
}

/** Returns a `RefusedClient` with every field at its default. */
export function newRefusedClient(): RefusedClient {
  return {
    client: "",
    user: "",
    address: "",
    kind: "",
    cause: "",
    count: 0,
    agoMs: 0,
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeRefusedClient(w: Writer, m: Partial<RefusedClient>): void {
  w.numberField(56, m.agoMs);
  w.numberField(48, m.count);
  w.stringField(42, m.cause);
  w.stringField(34, m.kind);
  w.stringField(26, m.address);
  w.stringField(18, m.user);
  w.stringField(10, m.client);
}

/** Returns the encoded message in a new buffer. */
export function encodeRefusedClient(m: Partial<RefusedClient>): Uint8Array {
  const w = startWriter();
  writeRefusedClient(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readRefusedClient(r: Reader, end: number): RefusedClient {
  const m = newRefusedClient();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 10:
        m.client = r.string();
        break;
      case 18:
        m.user = r.string();
        break;
      case 26:
        m.address = r.string();
        break;
      case 34:
        m.kind = r.string();
        break;
      case 42:
        m.cause = r.string();
        break;
      case 48:
        m.count = r.uint64();
        break;
      case 56:
        m.agoMs = r.uint64();
        break;
      default:
        r.skipUnknown(tag, [1, 2, 3, 4, 5, 6, 7]);
    }
    fields += 1;
    if (fields > 7) r.countExtraField();
  }
  r.expectEnd(end);
  return m;
}

/** Decodes a message. Byte fields alias `bytes`. @throws ProtoError if the input is malformed. */
export function decodeRefusedClient(bytes: Uint8Array): RefusedClient {
  const r = startReader(bytes);
  try {
    return readRefusedClient(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `quoratepb.ExpiringCertificate` */
export interface ExpiringCertificate {
  user: string;
  address: string;
  endMs: number;
}

/** Returns a `ExpiringCertificate` with every field at its default. */
export function newExpiringCertificate(): ExpiringCertificate {
  return {
    user: "",
    address: "",
    endMs: 0,
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeExpiringCertificate(w: Writer, m: Partial<ExpiringCertificate>): void {
  w.numberField(24, m.endMs);
  w.stringField(18, m.address);
  w.stringField(10, m.user);
}

/** Returns the encoded message in a new buffer. */
export function encodeExpiringCertificate(m: Partial<ExpiringCertificate>): Uint8Array {
  const w = startWriter();
  writeExpiringCertificate(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readExpiringCertificate(r: Reader, end: number): ExpiringCertificate {
  const m = newExpiringCertificate();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 10:
        m.user = r.string();
        break;
      case 18:
        m.address = r.string();
        break;
      case 24:
        m.endMs = r.uint64();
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
export function decodeExpiringCertificate(bytes: Uint8Array): ExpiringCertificate {
  const r = startReader(bytes);
  try {
    return readExpiringCertificate(r, bytes.length);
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
  operation: string;
  connections: ConnectionCheck[];
  policy: PolicyStatus | undefined;
  quorumDoubt: string;
  choice: string;
  clusterKey: KeyStatus | undefined;
  alarms: AlarmMember[];
  listsAlarms: boolean;
  writeStall: string;
  leaderLosses: LeaderLoss[];
  refusedClients: RefusedClient[];
  expiringCertificates: ExpiringCertificate[];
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
    operation: "",
    connections: [],
    policy: undefined,
    quorumDoubt: "",
    choice: "",
    clusterKey: undefined,
    alarms: [],
    listsAlarms: false,
    writeStall: "",
    leaderLosses: [],
    refusedClients: [],
    expiringCertificates: [],
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeClusterStatusResponse(w: Writer, m: Partial<ClusterStatusResponse>): void {
  if (m.expiringCertificates !== undefined) {
    for (let i = m.expiringCertificates.length - 1; i >= 0; i--) {
      const end = w.mark();
      writeExpiringCertificate(w, m.expiringCertificates[i] as ExpiringCertificate);
      w.uvarint(end - w.mark());
      w.uvarint(250);
    }
  }
  if (m.refusedClients !== undefined) {
    for (let i = m.refusedClients.length - 1; i >= 0; i--) {
      const end = w.mark();
      writeRefusedClient(w, m.refusedClients[i] as RefusedClient);
      w.uvarint(end - w.mark());
      w.uvarint(242);
    }
  }
  if (m.leaderLosses !== undefined) {
    for (let i = m.leaderLosses.length - 1; i >= 0; i--) {
      const end = w.mark();
      writeLeaderLoss(w, m.leaderLosses[i] as LeaderLoss);
      w.uvarint(end - w.mark());
      w.uvarint(154);
    }
  }
  w.stringField(146, m.writeStall);
  w.boolField(136, m.listsAlarms);
  if (m.alarms !== undefined) {
    for (let i = m.alarms.length - 1; i >= 0; i--) {
      const end = w.mark();
      writeAlarmMember(w, m.alarms[i] as AlarmMember);
      w.uvarint(end - w.mark());
      w.uvarint(130);
    }
  }
  if (m.clusterKey !== undefined) {
    const end = w.mark();
    writeKeyStatus(w, m.clusterKey);
    w.uvarint(end - w.mark());
    w.uvarint(122);
  }
  w.stringField(114, m.choice);
  w.stringField(106, m.quorumDoubt);
  if (m.policy !== undefined) {
    const end = w.mark();
    writePolicyStatus(w, m.policy);
    w.uvarint(end - w.mark());
    w.uvarint(98);
  }
  if (m.connections !== undefined) {
    for (let i = m.connections.length - 1; i >= 0; i--) {
      const end = w.mark();
      writeConnectionCheck(w, m.connections[i] as ConnectionCheck);
      w.uvarint(end - w.mark());
      w.uvarint(90);
    }
  }
  w.stringField(82, m.operation);
  if (m.missingGuarantees !== undefined) {
    for (let i = m.missingGuarantees.length - 1; i >= 0; i--) {
      w.string(m.missingGuarantees[i] as string);
      w.uvarint(74);
    }
  }
  w.numberField(64, m.commitIndex);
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
  w.numberField(40, m.quorum);
  w.numberField(32, m.voters);
  w.boolField(24, m.hasQuorum);
  w.bigField(16, m.leader);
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
      case 82:
        m.operation = r.string();
        break;
      case 90:
        m.connections.push(readConnectionCheck(r, r.lengthEnd()));
        continue;
      case 98:
        m.policy = readPolicyStatus(r, r.lengthEnd());
        break;
      case 106:
        m.quorumDoubt = r.string();
        break;
      case 114:
        m.choice = r.string();
        break;
      case 122:
        m.clusterKey = readKeyStatus(r, r.lengthEnd());
        break;
      case 130:
        m.alarms.push(readAlarmMember(r, r.lengthEnd()));
        continue;
      case 136:
        m.listsAlarms = r.bool();
        break;
      case 146:
        m.writeStall = r.string();
        break;
      case 154:
        m.leaderLosses.push(readLeaderLoss(r, r.lengthEnd()));
        continue;
      case 242:
        m.refusedClients.push(readRefusedClient(r, r.lengthEnd()));
        continue;
      case 250:
        m.expiringCertificates.push(readExpiringCertificate(r, r.lengthEnd()));
        continue;
      default:
        r.skipUnknown(tag, [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 30, 31]);
    }
    fields += 1;
    if (fields > 14) r.countExtraField();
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

/** `quoratepb.MemberEdit` */
export interface MemberEdit {
  action: string;
  member: string;
  peerUrls: string[];
  zone: string;
  id: MemberId;
}

/** Returns a `MemberEdit` with every field at its default. */
export function newMemberEdit(): MemberEdit {
  return {
    action: "",
    member: "",
    peerUrls: [],
    zone: "",
    id: 0n as MemberId,
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeMemberEdit(w: Writer, m: Partial<MemberEdit>): void {
  w.bigField(40, m.id);
  w.stringField(34, m.zone);
  if (m.peerUrls !== undefined) {
    for (let i = m.peerUrls.length - 1; i >= 0; i--) {
      w.string(m.peerUrls[i] as string);
      w.uvarint(26);
    }
  }
  w.stringField(18, m.member);
  w.stringField(10, m.action);
}

/** Returns the encoded message in a new buffer. */
export function encodeMemberEdit(m: Partial<MemberEdit>): Uint8Array {
  const w = startWriter();
  writeMemberEdit(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readMemberEdit(r: Reader, end: number): MemberEdit {
  const m = newMemberEdit();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 10:
        m.action = r.string();
        break;
      case 18:
        m.member = r.string();
        break;
      case 26:
        m.peerUrls.push(r.string());
        continue;
      case 34:
        m.zone = r.string();
        break;
      case 40:
        m.id = r.bigUint64() as MemberId;
        break;
      default:
        r.skipUnknown(tag, [1, 2, 3, 4, 5]);
    }
    fields += 1;
    if (fields > 4) r.countExtraField();
  }
  r.expectEnd(end);
  return m;
}

/** Decodes a message. Byte fields alias `bytes`. @throws ProtoError if the input is malformed. */
export function decodeMemberEdit(bytes: Uint8Array): MemberEdit {
  const r = startReader(bytes);
  try {
    return readMemberEdit(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `quoratepb.PlanStep` */
export interface PlanStep {
  action: string;
  description: string;
  voters: string[];
  outgoing: string[];
  canLose: CanLose | undefined;
  mustBeUp: string[];
  reversible: boolean;
}

/** Returns a `PlanStep` with every field at its default. */
export function newPlanStep(): PlanStep {
  return {
    action: "",
    description: "",
    voters: [],
    outgoing: [],
    canLose: undefined,
    mustBeUp: [],
    reversible: false,
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writePlanStep(w: Writer, m: Partial<PlanStep>): void {
  w.boolField(56, m.reversible);
  if (m.mustBeUp !== undefined) {
    for (let i = m.mustBeUp.length - 1; i >= 0; i--) {
      w.string(m.mustBeUp[i] as string);
      w.uvarint(50);
    }
  }
  if (m.canLose !== undefined) {
    const end = w.mark();
    writeCanLose(w, m.canLose);
    w.uvarint(end - w.mark());
    w.uvarint(42);
  }
  if (m.outgoing !== undefined) {
    for (let i = m.outgoing.length - 1; i >= 0; i--) {
      w.string(m.outgoing[i] as string);
      w.uvarint(34);
    }
  }
  if (m.voters !== undefined) {
    for (let i = m.voters.length - 1; i >= 0; i--) {
      w.string(m.voters[i] as string);
      w.uvarint(26);
    }
  }
  w.stringField(18, m.description);
  w.stringField(10, m.action);
}

/** Returns the encoded message in a new buffer. */
export function encodePlanStep(m: Partial<PlanStep>): Uint8Array {
  const w = startWriter();
  writePlanStep(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readPlanStep(r: Reader, end: number): PlanStep {
  const m = newPlanStep();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 10:
        m.action = r.string();
        break;
      case 18:
        m.description = r.string();
        break;
      case 26:
        m.voters.push(r.string());
        continue;
      case 34:
        m.outgoing.push(r.string());
        continue;
      case 42:
        m.canLose = readCanLose(r, r.lengthEnd());
        break;
      case 50:
        m.mustBeUp.push(r.string());
        continue;
      case 56:
        m.reversible = r.bool();
        break;
      default:
        r.skipUnknown(tag, [1, 2, 3, 4, 5, 6, 7]);
    }
    fields += 1;
    if (fields > 4) r.countExtraField();
  }
  r.expectEnd(end);
  return m;
}

/** Decodes a message. Byte fields alias `bytes`. @throws ProtoError if the input is malformed. */
export function decodePlanStep(bytes: Uint8Array): PlanStep {
  const r = startReader(bytes);
  try {
    return readPlanStep(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `quoratepb.Plan` */
export interface Plan {
  edits: MemberEdit[];
  before: PlanStep | undefined;
  steps: PlanStep[];
  after: PlanStep | undefined;
  configuration: string;
  isSingleSteps: boolean;
  missingGuarantees: string[];
}

/** Returns a `Plan` with every field at its default. */
export function newPlan(): Plan {
  return {
    edits: [],
    before: undefined,
    steps: [],
    after: undefined,
    configuration: "",
    isSingleSteps: false,
    missingGuarantees: [],
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writePlan(w: Writer, m: Partial<Plan>): void {
  if (m.missingGuarantees !== undefined) {
    for (let i = m.missingGuarantees.length - 1; i >= 0; i--) {
      w.string(m.missingGuarantees[i] as string);
      w.uvarint(58);
    }
  }
  w.boolField(48, m.isSingleSteps);
  w.stringField(42, m.configuration);
  if (m.after !== undefined) {
    const end = w.mark();
    writePlanStep(w, m.after);
    w.uvarint(end - w.mark());
    w.uvarint(34);
  }
  if (m.steps !== undefined) {
    for (let i = m.steps.length - 1; i >= 0; i--) {
      const end = w.mark();
      writePlanStep(w, m.steps[i] as PlanStep);
      w.uvarint(end - w.mark());
      w.uvarint(26);
    }
  }
  if (m.before !== undefined) {
    const end = w.mark();
    writePlanStep(w, m.before);
    w.uvarint(end - w.mark());
    w.uvarint(18);
  }
  if (m.edits !== undefined) {
    for (let i = m.edits.length - 1; i >= 0; i--) {
      const end = w.mark();
      writeMemberEdit(w, m.edits[i] as MemberEdit);
      w.uvarint(end - w.mark());
      w.uvarint(10);
    }
  }
}

/** Returns the encoded message in a new buffer. */
export function encodePlan(m: Partial<Plan>): Uint8Array {
  const w = startWriter();
  writePlan(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readPlan(r: Reader, end: number): Plan {
  const m = newPlan();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 10:
        m.edits.push(readMemberEdit(r, r.lengthEnd()));
        continue;
      case 18:
        m.before = readPlanStep(r, r.lengthEnd());
        break;
      case 26:
        m.steps.push(readPlanStep(r, r.lengthEnd()));
        continue;
      case 34:
        m.after = readPlanStep(r, r.lengthEnd());
        break;
      case 42:
        m.configuration = r.string();
        break;
      case 48:
        m.isSingleSteps = r.bool();
        break;
      case 58:
        m.missingGuarantees.push(r.string());
        continue;
      default:
        r.skipUnknown(tag, [1, 2, 3, 4, 5, 6, 7]);
    }
    fields += 1;
    if (fields > 4) r.countExtraField();
  }
  r.expectEnd(end);
  return m;
}

/** Decodes a message. Byte fields alias `bytes`. @throws ProtoError if the input is malformed. */
export function decodePlan(bytes: Uint8Array): Plan {
  const r = startReader(bytes);
  try {
    return readPlan(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `quoratepb.PlanRequest` */
export interface PlanRequest {
  edits: MemberEdit[];
}

/** Returns a `PlanRequest` with every field at its default. */
export function newPlanRequest(): PlanRequest {
  return {
    edits: [],
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writePlanRequest(w: Writer, m: Partial<PlanRequest>): void {
  if (m.edits !== undefined) {
    for (let i = m.edits.length - 1; i >= 0; i--) {
      const end = w.mark();
      writeMemberEdit(w, m.edits[i] as MemberEdit);
      w.uvarint(end - w.mark());
      w.uvarint(10);
    }
  }
}

/** Returns the encoded message in a new buffer. */
export function encodePlanRequest(m: Partial<PlanRequest>): Uint8Array {
  const w = startWriter();
  writePlanRequest(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readPlanRequest(r: Reader, end: number): PlanRequest {
  const m = newPlanRequest();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 10:
        m.edits.push(readMemberEdit(r, r.lengthEnd()));
        continue;
      default:
        r.skipUnknown(tag, [1]);
    }
    fields += 1;
    if (fields > 0) r.countExtraField();
  }
  r.expectEnd(end);
  return m;
}

/** Decodes a message. Byte fields alias `bytes`. @throws ProtoError if the input is malformed. */
export function decodePlanRequest(bytes: Uint8Array): PlanRequest {
  const r = startReader(bytes);
  try {
    return readPlanRequest(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `quoratepb.ApplyRequest` */
export interface ApplyRequest {
  edits: MemberEdit[];
  id: string;
  configuration: string;
  allowLowerTolerance: boolean;
  waitTimeoutMs: number;
  requestedBy: string;
}

/** Returns a `ApplyRequest` with every field at its default. */
export function newApplyRequest(): ApplyRequest {
  return {
    edits: [],
    id: "",
    configuration: "",
    allowLowerTolerance: false,
    waitTimeoutMs: 0,
    requestedBy: "",
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeApplyRequest(w: Writer, m: Partial<ApplyRequest>): void {
  w.stringField(50, m.requestedBy);
  w.numberField(40, m.waitTimeoutMs);
  w.boolField(32, m.allowLowerTolerance);
  w.stringField(26, m.configuration);
  w.stringField(18, m.id);
  if (m.edits !== undefined) {
    for (let i = m.edits.length - 1; i >= 0; i--) {
      const end = w.mark();
      writeMemberEdit(w, m.edits[i] as MemberEdit);
      w.uvarint(end - w.mark());
      w.uvarint(10);
    }
  }
}

/** Returns the encoded message in a new buffer. */
export function encodeApplyRequest(m: Partial<ApplyRequest>): Uint8Array {
  const w = startWriter();
  writeApplyRequest(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readApplyRequest(r: Reader, end: number): ApplyRequest {
  const m = newApplyRequest();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 10:
        m.edits.push(readMemberEdit(r, r.lengthEnd()));
        continue;
      case 18:
        m.id = r.string();
        break;
      case 26:
        m.configuration = r.string();
        break;
      case 32:
        m.allowLowerTolerance = r.bool();
        break;
      case 40:
        m.waitTimeoutMs = r.uint64();
        break;
      case 50:
        m.requestedBy = r.string();
        break;
      default:
        r.skipUnknown(tag, [1, 2, 3, 4, 5, 6]);
    }
    fields += 1;
    if (fields > 5) r.countExtraField();
  }
  r.expectEnd(end);
  return m;
}

/** Decodes a message. Byte fields alias `bytes`. @throws ProtoError if the input is malformed. */
export function decodeApplyRequest(bytes: Uint8Array): ApplyRequest {
  const r = startReader(bytes);
  try {
    return readApplyRequest(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `quoratepb.OperationRequest` */
export interface OperationRequest {
  id: string;
}

/** Returns a `OperationRequest` with every field at its default. */
export function newOperationRequest(): OperationRequest {
  return {
    id: "",
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeOperationRequest(w: Writer, m: Partial<OperationRequest>): void {
  w.stringField(10, m.id);
}

/** Returns the encoded message in a new buffer. */
export function encodeOperationRequest(m: Partial<OperationRequest>): Uint8Array {
  const w = startWriter();
  writeOperationRequest(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readOperationRequest(r: Reader, end: number): OperationRequest {
  const m = newOperationRequest();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 10:
        m.id = r.string();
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
export function decodeOperationRequest(bytes: Uint8Array): OperationRequest {
  const r = startReader(bytes);
  try {
    return readOperationRequest(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `quoratepb.CatchUp` */
export interface CatchUp {
  member: string;
  unit: string;
  done: number;
  total: number;
  transfer: Transfer | undefined;
}

/** Returns a `CatchUp` with every field at its default. */
export function newCatchUp(): CatchUp {
  return {
    member: "",
    unit: "",
    done: 0,
    total: 0,
    transfer: undefined,
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeCatchUp(w: Writer, m: Partial<CatchUp>): void {
  if (m.transfer !== undefined) {
    const end = w.mark();
    writeTransfer(w, m.transfer);
    w.uvarint(end - w.mark());
    w.uvarint(42);
  }
  w.numberField(32, m.total);
  w.numberField(24, m.done);
  w.stringField(18, m.unit);
  w.stringField(10, m.member);
}

/** Returns the encoded message in a new buffer. */
export function encodeCatchUp(m: Partial<CatchUp>): Uint8Array {
  const w = startWriter();
  writeCatchUp(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readCatchUp(r: Reader, end: number): CatchUp {
  const m = newCatchUp();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 10:
        m.member = r.string();
        break;
      case 18:
        m.unit = r.string();
        break;
      case 24:
        m.done = r.uint64();
        break;
      case 32:
        m.total = r.uint64();
        break;
      case 42:
        m.transfer = readTransfer(r, r.lengthEnd());
        break;
      default:
        r.skipUnknown(tag, [1, 2, 3, 4, 5]);
    }
    fields += 1;
    if (fields > 5) r.countExtraField();
  }
  r.expectEnd(end);
  return m;
}

/** Decodes a message. Byte fields alias `bytes`. @throws ProtoError if the input is malformed. */
export function decodeCatchUp(bytes: Uint8Array): CatchUp {
  const r = startReader(bytes);
  try {
    return readCatchUp(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `quoratepb.Operation` */
export interface Operation {
  id: string;
  state: string;
  reason: string;
  plan: Plan | undefined;
  requestedBy: string;
  startedAtMs: number;
  endedAtMs: number;
  index: number;
  allowLowerTolerance: boolean;
  waitTimeoutMs: number;
  ending: string;
  stepsDone: number;
  waitingFor: string;
  catchUps: CatchUp[];
}

/** Returns a `Operation` with every field at its default. */
export function newOperation(): Operation {
  return {
    id: "",
    state: "",
    reason: "",
    plan: undefined,
    requestedBy: "",
    startedAtMs: 0,
    endedAtMs: 0,
    index: 0,
    allowLowerTolerance: false,
    waitTimeoutMs: 0,
    ending: "",
    stepsDone: 0,
    waitingFor: "",
    catchUps: [],
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeOperation(w: Writer, m: Partial<Operation>): void {
  if (m.catchUps !== undefined) {
    for (let i = m.catchUps.length - 1; i >= 0; i--) {
      const end = w.mark();
      writeCatchUp(w, m.catchUps[i] as CatchUp);
      w.uvarint(end - w.mark());
      w.uvarint(114);
    }
  }
  w.stringField(106, m.waitingFor);
  w.numberField(96, m.stepsDone);
  w.stringField(90, m.ending);
  w.numberField(80, m.waitTimeoutMs);
  w.boolField(72, m.allowLowerTolerance);
  w.numberField(64, m.index);
  w.numberField(56, m.endedAtMs);
  w.numberField(48, m.startedAtMs);
  w.stringField(42, m.requestedBy);
  if (m.plan !== undefined) {
    const end = w.mark();
    writePlan(w, m.plan);
    w.uvarint(end - w.mark());
    w.uvarint(34);
  }
  w.stringField(26, m.reason);
  w.stringField(18, m.state);
  w.stringField(10, m.id);
}

/** Returns the encoded message in a new buffer. */
export function encodeOperation(m: Partial<Operation>): Uint8Array {
  const w = startWriter();
  writeOperation(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readOperation(r: Reader, end: number): Operation {
  const m = newOperation();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 10:
        m.id = r.string();
        break;
      case 18:
        m.state = r.string();
        break;
      case 26:
        m.reason = r.string();
        break;
      case 34:
        m.plan = readPlan(r, r.lengthEnd());
        break;
      case 42:
        m.requestedBy = r.string();
        break;
      case 48:
        m.startedAtMs = r.uint64();
        break;
      case 56:
        m.endedAtMs = r.uint64();
        break;
      case 64:
        m.index = r.uint64();
        break;
      case 72:
        m.allowLowerTolerance = r.bool();
        break;
      case 80:
        m.waitTimeoutMs = r.uint64();
        break;
      case 90:
        m.ending = r.string();
        break;
      case 96:
        m.stepsDone = r.uint32();
        break;
      case 106:
        m.waitingFor = r.string();
        break;
      case 114:
        m.catchUps.push(readCatchUp(r, r.lengthEnd()));
        continue;
      default:
        r.skipUnknown(tag, [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14]);
    }
    fields += 1;
    if (fields > 13) r.countExtraField();
  }
  r.expectEnd(end);
  return m;
}

/** Decodes a message. Byte fields alias `bytes`. @throws ProtoError if the input is malformed. */
export function decodeOperation(bytes: Uint8Array): Operation {
  const r = startReader(bytes);
  try {
    return readOperation(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `quoratepb.HistoryRequest` */
export interface HistoryRequest {
}

/** Returns a `HistoryRequest` with every field at its default. */
export function newHistoryRequest(): HistoryRequest {
  return {};
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeHistoryRequest(_w: Writer, _m: Partial<HistoryRequest>): void {
}

/** Returns the encoded message in a new buffer. */
export function encodeHistoryRequest(m: Partial<HistoryRequest>): Uint8Array {
  const w = startWriter();
  writeHistoryRequest(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readHistoryRequest(r: Reader, end: number): HistoryRequest {
  const m = newHistoryRequest();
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
export function decodeHistoryRequest(bytes: Uint8Array): HistoryRequest {
  const r = startReader(bytes);
  try {
    return readHistoryRequest(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `quoratepb.HistoryResponse` */
export interface HistoryResponse {
  operations: Operation[];
}

/** Returns a `HistoryResponse` with every field at its default. */
export function newHistoryResponse(): HistoryResponse {
  return {
    operations: [],
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeHistoryResponse(w: Writer, m: Partial<HistoryResponse>): void {
  if (m.operations !== undefined) {
    for (let i = m.operations.length - 1; i >= 0; i--) {
      const end = w.mark();
      writeOperation(w, m.operations[i] as Operation);
      w.uvarint(end - w.mark());
      w.uvarint(10);
    }
  }
}

/** Returns the encoded message in a new buffer. */
export function encodeHistoryResponse(m: Partial<HistoryResponse>): Uint8Array {
  const w = startWriter();
  writeHistoryResponse(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readHistoryResponse(r: Reader, end: number): HistoryResponse {
  const m = newHistoryResponse();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 10:
        m.operations.push(readOperation(r, r.lengthEnd()));
        continue;
      default:
        r.skipUnknown(tag, [1]);
    }
    fields += 1;
    if (fields > 0) r.countExtraField();
  }
  r.expectEnd(end);
  return m;
}

/** Decodes a message. Byte fields alias `bytes`. @throws ProtoError if the input is malformed. */
export function decodeHistoryResponse(bytes: Uint8Array): HistoryResponse {
  const r = startReader(bytes);
  try {
    return readHistoryResponse(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `quoratepb.CheckPeerRequest` */
export interface CheckPeerRequest {
  peerUrls: string[];
  token: string;
}

/** Returns a `CheckPeerRequest` with every field at its default. */
export function newCheckPeerRequest(): CheckPeerRequest {
  return {
    peerUrls: [],
    token: "",
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeCheckPeerRequest(w: Writer, m: Partial<CheckPeerRequest>): void {
  w.stringField(18, m.token);
  if (m.peerUrls !== undefined) {
    for (let i = m.peerUrls.length - 1; i >= 0; i--) {
      w.string(m.peerUrls[i] as string);
      w.uvarint(10);
    }
  }
}

/** Returns the encoded message in a new buffer. */
export function encodeCheckPeerRequest(m: Partial<CheckPeerRequest>): Uint8Array {
  const w = startWriter();
  writeCheckPeerRequest(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readCheckPeerRequest(r: Reader, end: number): CheckPeerRequest {
  const m = newCheckPeerRequest();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 10:
        m.peerUrls.push(r.string());
        continue;
      case 18:
        m.token = r.string();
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
export function decodeCheckPeerRequest(bytes: Uint8Array): CheckPeerRequest {
  const r = startReader(bytes);
  try {
    return readCheckPeerRequest(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `quoratepb.CheckPeerResponse` */
export interface CheckPeerResponse {
}

/** Returns a `CheckPeerResponse` with every field at its default. */
export function newCheckPeerResponse(): CheckPeerResponse {
  return {};
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeCheckPeerResponse(_w: Writer, _m: Partial<CheckPeerResponse>): void {
}

/** Returns the encoded message in a new buffer. */
export function encodeCheckPeerResponse(m: Partial<CheckPeerResponse>): Uint8Array {
  const w = startWriter();
  writeCheckPeerResponse(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readCheckPeerResponse(r: Reader, end: number): CheckPeerResponse {
  const m = newCheckPeerResponse();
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
export function decodeCheckPeerResponse(bytes: Uint8Array): CheckPeerResponse {
  const r = startReader(bytes);
  try {
    return readCheckPeerResponse(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `quoratepb.Setting` */
export interface Setting {
  name: string;
  value: string;
}

/** Returns a `Setting` with every field at its default. */
export function newSetting(): Setting {
  return {
    name: "",
    value: "",
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeSetting(w: Writer, m: Partial<Setting>): void {
  w.stringField(18, m.value);
  w.stringField(10, m.name);
}

/** Returns the encoded message in a new buffer. */
export function encodeSetting(m: Partial<Setting>): Uint8Array {
  const w = startWriter();
  writeSetting(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readSetting(r: Reader, end: number): Setting {
  const m = newSetting();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 10:
        m.name = r.string();
        break;
      case 18:
        m.value = r.string();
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
export function decodeSetting(bytes: Uint8Array): Setting {
  const r = startReader(bytes);
  try {
    return readSetting(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `quoratepb.GetSettingsRequest` */
export interface GetSettingsRequest {
}

/** Returns a `GetSettingsRequest` with every field at its default. */
export function newGetSettingsRequest(): GetSettingsRequest {
  return {};
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeGetSettingsRequest(_w: Writer, _m: Partial<GetSettingsRequest>): void {
}

/** Returns the encoded message in a new buffer. */
export function encodeGetSettingsRequest(m: Partial<GetSettingsRequest>): Uint8Array {
  const w = startWriter();
  writeGetSettingsRequest(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readGetSettingsRequest(r: Reader, end: number): GetSettingsRequest {
  const m = newGetSettingsRequest();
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
export function decodeGetSettingsRequest(bytes: Uint8Array): GetSettingsRequest {
  const r = startReader(bytes);
  try {
    return readGetSettingsRequest(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `quoratepb.SetSettingsRequest` */
export interface SetSettingsRequest {
  settings: Setting[];
}

/** Returns a `SetSettingsRequest` with every field at its default. */
export function newSetSettingsRequest(): SetSettingsRequest {
  return {
    settings: [],
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeSetSettingsRequest(w: Writer, m: Partial<SetSettingsRequest>): void {
  if (m.settings !== undefined) {
    for (let i = m.settings.length - 1; i >= 0; i--) {
      const end = w.mark();
      writeSetting(w, m.settings[i] as Setting);
      w.uvarint(end - w.mark());
      w.uvarint(10);
    }
  }
}

/** Returns the encoded message in a new buffer. */
export function encodeSetSettingsRequest(m: Partial<SetSettingsRequest>): Uint8Array {
  const w = startWriter();
  writeSetSettingsRequest(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readSetSettingsRequest(r: Reader, end: number): SetSettingsRequest {
  const m = newSetSettingsRequest();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 10:
        m.settings.push(readSetting(r, r.lengthEnd()));
        continue;
      default:
        r.skipUnknown(tag, [1]);
    }
    fields += 1;
    if (fields > 0) r.countExtraField();
  }
  r.expectEnd(end);
  return m;
}

/** Decodes a message. Byte fields alias `bytes`. @throws ProtoError if the input is malformed. */
export function decodeSetSettingsRequest(bytes: Uint8Array): SetSettingsRequest {
  const r = startReader(bytes);
  try {
    return readSetSettingsRequest(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `quoratepb.SettingsResponse` */
export interface SettingsResponse {
  settings: Setting[];
}

/** Returns a `SettingsResponse` with every field at its default. */
export function newSettingsResponse(): SettingsResponse {
  return {
    settings: [],
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeSettingsResponse(w: Writer, m: Partial<SettingsResponse>): void {
  if (m.settings !== undefined) {
    for (let i = m.settings.length - 1; i >= 0; i--) {
      const end = w.mark();
      writeSetting(w, m.settings[i] as Setting);
      w.uvarint(end - w.mark());
      w.uvarint(10);
    }
  }
}

/** Returns the encoded message in a new buffer. */
export function encodeSettingsResponse(m: Partial<SettingsResponse>): Uint8Array {
  const w = startWriter();
  writeSettingsResponse(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readSettingsResponse(r: Reader, end: number): SettingsResponse {
  const m = newSettingsResponse();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 10:
        m.settings.push(readSetting(r, r.lengthEnd()));
        continue;
      default:
        r.skipUnknown(tag, [1]);
    }
    fields += 1;
    if (fields > 0) r.countExtraField();
  }
  r.expectEnd(end);
  return m;
}

/** Decodes a message. Byte fields alias `bytes`. @throws ProtoError if the input is malformed. */
export function decodeSettingsResponse(bytes: Uint8Array): SettingsResponse {
  const r = startReader(bytes);
  try {
    return readSettingsResponse(r, bytes.length);
  } finally {
    r.release();
  }
}

/** Full method names of `quoratepb.Membership`. */
export const MembershipMethods = {
  status: "/quoratepb.Membership/Status",
  plan: "/quoratepb.Membership/Plan",
  apply: "/quoratepb.Membership/Apply",
  watch: "/quoratepb.Membership/Watch",
  cancel: "/quoratepb.Membership/Cancel",
  history: "/quoratepb.Membership/History",
  checkPeer: "/quoratepb.Membership/CheckPeer",
  getSettings: "/quoratepb.Membership/GetSettings",
  setSettings: "/quoratepb.Membership/SetSettings",
} as const;

/** `quoratepb.TrafficRequest` */
export interface TrafficRequest {
  durationMs: number;
}

/** Returns a `TrafficRequest` with every field at its default. */
export function newTrafficRequest(): TrafficRequest {
  return {
    durationMs: 0,
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeTrafficRequest(w: Writer, m: Partial<TrafficRequest>): void {
  w.numberField(8, m.durationMs);
}

/** Returns the encoded message in a new buffer. */
export function encodeTrafficRequest(m: Partial<TrafficRequest>): Uint8Array {
  const w = startWriter();
  writeTrafficRequest(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readTrafficRequest(r: Reader, end: number): TrafficRequest {
  const m = newTrafficRequest();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 8:
        m.durationMs = r.uint32();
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
export function decodeTrafficRequest(bytes: Uint8Array): TrafficRequest {
  const r = startReader(bytes);
  try {
    return readTrafficRequest(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `quoratepb.TrafficRow` */
export interface TrafficRow {
  name: Uint8Array;
  calls: number;
  receivedBytes: number;
  sentBytes: number;
  timeMicros: number;
  watches: number;
  refused: number;
}

/** Returns a `TrafficRow` with every field at its default. */
export function newTrafficRow(): TrafficRow {
  return {
    name: emptyBytes,
    calls: 0,
    receivedBytes: 0,
    sentBytes: 0,
    timeMicros: 0,
    watches: 0,
    refused: 0,
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeTrafficRow(w: Writer, m: Partial<TrafficRow>): void {
  w.numberField(56, m.refused);
  w.numberField(48, m.watches);
  w.numberField(40, m.timeMicros);
  w.numberField(32, m.sentBytes);
  w.numberField(24, m.receivedBytes);
  w.numberField(16, m.calls);
  w.bytesField(10, m.name);
}

/** Returns the encoded message in a new buffer. */
export function encodeTrafficRow(m: Partial<TrafficRow>): Uint8Array {
  const w = startWriter();
  writeTrafficRow(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readTrafficRow(r: Reader, end: number): TrafficRow {
  const m = newTrafficRow();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 10:
        m.name = r.bytes();
        break;
      case 16:
        m.calls = r.uint64();
        break;
      case 24:
        m.receivedBytes = r.uint64();
        break;
      case 32:
        m.sentBytes = r.uint64();
        break;
      case 40:
        m.timeMicros = r.uint64();
        break;
      case 48:
        m.watches = r.uint64();
        break;
      case 56:
        m.refused = r.uint64();
        break;
      default:
        r.skipUnknown(tag, [1, 2, 3, 4, 5, 6, 7]);
    }
    fields += 1;
    if (fields > 7) r.countExtraField();
  }
  r.expectEnd(end);
  return m;
}

/** Decodes a message. Byte fields alias `bytes`. @throws ProtoError if the input is malformed. */
export function decodeTrafficRow(bytes: Uint8Array): TrafficRow {
  const r = startReader(bytes);
  try {
    return readTrafficRow(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `quoratepb.TrafficResponse` */
export interface TrafficResponse {
  header: ResponseHeader | undefined;
  total: TrafficRow | undefined;
  clients: TrafficRow[];
  prefixes: TrafficRow[];
}

/** Returns a `TrafficResponse` with every field at its default. */
export function newTrafficResponse(): TrafficResponse {
  return {
    header: undefined,
    total: undefined,
    clients: [],
    prefixes: [],
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeTrafficResponse(w: Writer, m: Partial<TrafficResponse>): void {
  if (m.prefixes !== undefined) {
    for (let i = m.prefixes.length - 1; i >= 0; i--) {
      const end = w.mark();
      writeTrafficRow(w, m.prefixes[i] as TrafficRow);
      w.uvarint(end - w.mark());
      w.uvarint(34);
    }
  }
  if (m.clients !== undefined) {
    for (let i = m.clients.length - 1; i >= 0; i--) {
      const end = w.mark();
      writeTrafficRow(w, m.clients[i] as TrafficRow);
      w.uvarint(end - w.mark());
      w.uvarint(26);
    }
  }
  if (m.total !== undefined) {
    const end = w.mark();
    writeTrafficRow(w, m.total);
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
export function encodeTrafficResponse(m: Partial<TrafficResponse>): Uint8Array {
  const w = startWriter();
  writeTrafficResponse(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readTrafficResponse(r: Reader, end: number): TrafficResponse {
  const m = newTrafficResponse();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 10:
        m.header = readResponseHeader(r, r.lengthEnd());
        break;
      case 18:
        m.total = readTrafficRow(r, r.lengthEnd());
        break;
      case 26:
        m.clients.push(readTrafficRow(r, r.lengthEnd()));
        continue;
      case 34:
        m.prefixes.push(readTrafficRow(r, r.lengthEnd()));
        continue;
      default:
        r.skipUnknown(tag, [1, 2, 3, 4]);
    }
    fields += 1;
    if (fields > 2) r.countExtraField();
  }
  r.expectEnd(end);
  return m;
}

/** Decodes a message. Byte fields alias `bytes`. @throws ProtoError if the input is malformed. */
export function decodeTrafficResponse(bytes: Uint8Array): TrafficResponse {
  const r = startReader(bytes);
  try {
    return readTrafficResponse(r, bytes.length);
  } finally {
    r.release();
  }
}

/** Full method names of `quoratepb.Traffic`. */
export const TrafficMethods = {
  sample: "/quoratepb.Traffic/Sample",
} as const;

/** `quoratepb.AuthorsRequest` */
export interface AuthorsRequest {
  revisions: number[];
}

/** Returns a `AuthorsRequest` with every field at its default. */
export function newAuthorsRequest(): AuthorsRequest {
  return {
    revisions: [],
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeAuthorsRequest(w: Writer, m: Partial<AuthorsRequest>): void {
  if (m.revisions !== undefined && m.revisions.length > 0) {
    const end = w.mark();
    for (let i = m.revisions.length - 1; i >= 0; i--) w.varint(m.revisions[i] as number);
    w.uvarint(end - w.mark());
    w.uvarint(10);
  }
}

/** Returns the encoded message in a new buffer. */
export function encodeAuthorsRequest(m: Partial<AuthorsRequest>): Uint8Array {
  const w = startWriter();
  writeAuthorsRequest(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readAuthorsRequest(r: Reader, end: number): AuthorsRequest {
  const m = newAuthorsRequest();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 10: {
        const packedEnd = r.lengthEnd();
        while (r.at < packedEnd) if (m.revisions.push(r.int64()) > numbersMax) r.countExtraField();
        break;
      }
      case 8:
        m.revisions.push(r.int64());
        break;
      default:
        r.skipUnknown(tag, [1]);
    }
    fields += 1;
    if (fields > 0) r.countExtraField();
  }
  r.expectEnd(end);
  return m;
}

/** Decodes a message. Byte fields alias `bytes`. @throws ProtoError if the input is malformed. */
export function decodeAuthorsRequest(bytes: Uint8Array): AuthorsRequest {
  const r = startReader(bytes);
  try {
    return readAuthorsRequest(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `quoratepb.RevisionAuthor` */
export interface RevisionAuthor {
  revision: number;
  timeline: string;
  kind: string;
  unixSeconds: number;
  user: string;
  certificate: string;
  address: string;
}

/** Returns a `RevisionAuthor` with every field at its default. */
export function newRevisionAuthor(): RevisionAuthor {
  return {
    revision: 0,
    timeline: "",
    kind: "",
    unixSeconds: 0,
    user: "",
    certificate: "",
    address: "",
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeRevisionAuthor(w: Writer, m: Partial<RevisionAuthor>): void {
  w.stringField(58, m.address);
  w.stringField(50, m.certificate);
  w.stringField(42, m.user);
  w.numberField(32, m.unixSeconds);
  w.stringField(26, m.kind);
  w.stringField(18, m.timeline);
  w.numberField(8, m.revision);
}

/** Returns the encoded message in a new buffer. */
export function encodeRevisionAuthor(m: Partial<RevisionAuthor>): Uint8Array {
  const w = startWriter();
  writeRevisionAuthor(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readRevisionAuthor(r: Reader, end: number): RevisionAuthor {
  const m = newRevisionAuthor();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 8:
        m.revision = r.int64();
        break;
      case 18:
        m.timeline = r.string();
        break;
      case 26:
        m.kind = r.string();
        break;
      case 32:
        m.unixSeconds = r.uint32();
        break;
      case 42:
        m.user = r.string();
        break;
      case 50:
        m.certificate = r.string();
        break;
      case 58:
        m.address = r.string();
        break;
      default:
        r.skipUnknown(tag, [1, 2, 3, 4, 5, 6, 7]);
    }
    fields += 1;
    if (fields > 7) r.countExtraField();
  }
  r.expectEnd(end);
  return m;
}

/** Decodes a message. Byte fields alias `bytes`. @throws ProtoError if the input is malformed. */
export function decodeRevisionAuthor(bytes: Uint8Array): RevisionAuthor {
  const r = startReader(bytes);
  try {
    return readRevisionAuthor(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `quoratepb.AuthorsResponse` */
export interface AuthorsResponse {
  header: ResponseHeader | undefined;
  authors: RevisionAuthor[];
  startRevision: number;
  evictedRevision: number;
  snapshotRevision: number;
}

/** Returns a `AuthorsResponse` with every field at its default. */
export function newAuthorsResponse(): AuthorsResponse {
  return {
    header: undefined,
    authors: [],
    startRevision: 0,
    evictedRevision: 0,
    snapshotRevision: 0,
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeAuthorsResponse(w: Writer, m: Partial<AuthorsResponse>): void {
  w.numberField(40, m.snapshotRevision);
  w.numberField(32, m.evictedRevision);
  w.numberField(24, m.startRevision);
  if (m.authors !== undefined) {
    for (let i = m.authors.length - 1; i >= 0; i--) {
      const end = w.mark();
      writeRevisionAuthor(w, m.authors[i] as RevisionAuthor);
      w.uvarint(end - w.mark());
      w.uvarint(18);
    }
  }
  if (m.header !== undefined) {
    const end = w.mark();
    writeResponseHeader(w, m.header);
    w.uvarint(end - w.mark());
    w.uvarint(10);
  }
}

/** Returns the encoded message in a new buffer. */
export function encodeAuthorsResponse(m: Partial<AuthorsResponse>): Uint8Array {
  const w = startWriter();
  writeAuthorsResponse(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readAuthorsResponse(r: Reader, end: number): AuthorsResponse {
  const m = newAuthorsResponse();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 10:
        m.header = readResponseHeader(r, r.lengthEnd());
        break;
      case 18:
        m.authors.push(readRevisionAuthor(r, r.lengthEnd()));
        continue;
      case 24:
        m.startRevision = r.int64();
        break;
      case 32:
        m.evictedRevision = r.int64();
        break;
      case 40:
        m.snapshotRevision = r.int64();
        break;
      default:
        r.skipUnknown(tag, [1, 2, 3, 4, 5]);
    }
    fields += 1;
    if (fields > 4) r.countExtraField();
  }
  r.expectEnd(end);
  return m;
}

/** Decodes a message. Byte fields alias `bytes`. @throws ProtoError if the input is malformed. */
export function decodeAuthorsResponse(bytes: Uint8Array): AuthorsResponse {
  const r = startReader(bytes);
  try {
    return readAuthorsResponse(r, bytes.length);
  } finally {
    r.release();
  }
}

/** Full method names of `quoratepb.Authors`. */
export const AuthorsMethods = {
  find: "/quoratepb.Authors/Find",
} as const;
