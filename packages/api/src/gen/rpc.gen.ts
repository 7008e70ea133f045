// Generated from proto/rpc.proto by `npm run gen`. Do not edit.
import type { ClusterId, MemberId, LeaseId } from "@quorate/base";
import { emptyBytes } from "@quorate/base";
import { decodeByTable, encodeByTable, newByTable, readByTable, writeByTable, type FieldTable } from "../field-table.ts";
import { numbersMax, type Reader, startReader, startWriter, type Writer } from "../wire.ts";
import { type Event, readEvent, writeEvent } from "./kv.gen.ts";
import { type UserAddOptions, readUserAddOptions, writeUserAddOptions, type Permission, readPermission, writePermission } from "./auth.gen.ts";

/** Full method names of `etcdserverpb.KV`. */
export const KVMethods = {
  range: "/etcdserverpb.KV/Range",
  rangeStream: "/etcdserverpb.KV/RangeStream",
  put: "/etcdserverpb.KV/Put",
  deleteRange: "/etcdserverpb.KV/DeleteRange",
  txn: "/etcdserverpb.KV/Txn",
  compact: "/etcdserverpb.KV/Compact",
} as const;

/** Full method names of `etcdserverpb.Watch`. */
export const WatchMethods = {
  watch: "/etcdserverpb.Watch/Watch",
} as const;

/** Full method names of `etcdserverpb.Lease`. */
export const LeaseMethods = {
  leaseGrant: "/etcdserverpb.Lease/LeaseGrant",
  leaseRevoke: "/etcdserverpb.Lease/LeaseRevoke",
  leaseKeepAlive: "/etcdserverpb.Lease/LeaseKeepAlive",
  leaseTimeToLive: "/etcdserverpb.Lease/LeaseTimeToLive",
  leaseLeases: "/etcdserverpb.Lease/LeaseLeases",
} as const;

/** Full method names of `etcdserverpb.Cluster`. */
export const ClusterMethods = {
  memberAdd: "/etcdserverpb.Cluster/MemberAdd",
  memberRemove: "/etcdserverpb.Cluster/MemberRemove",
  memberUpdate: "/etcdserverpb.Cluster/MemberUpdate",
  memberList: "/etcdserverpb.Cluster/MemberList",
  memberPromote: "/etcdserverpb.Cluster/MemberPromote",
} as const;

/** Full method names of `etcdserverpb.Maintenance`. */
export const MaintenanceMethods = {
  alarm: "/etcdserverpb.Maintenance/Alarm",
  status: "/etcdserverpb.Maintenance/Status",
  defragment: "/etcdserverpb.Maintenance/Defragment",
  hash: "/etcdserverpb.Maintenance/Hash",
  hashKV: "/etcdserverpb.Maintenance/HashKV",
  snapshot: "/etcdserverpb.Maintenance/Snapshot",
  moveLeader: "/etcdserverpb.Maintenance/MoveLeader",
  downgrade: "/etcdserverpb.Maintenance/Downgrade",
} as const;

/** Full method names of `etcdserverpb.Auth`. */
export const AuthMethods = {
  authEnable: "/etcdserverpb.Auth/AuthEnable",
  authDisable: "/etcdserverpb.Auth/AuthDisable",
  authStatus: "/etcdserverpb.Auth/AuthStatus",
  authenticate: "/etcdserverpb.Auth/Authenticate",
  userAdd: "/etcdserverpb.Auth/UserAdd",
  userGet: "/etcdserverpb.Auth/UserGet",
  userList: "/etcdserverpb.Auth/UserList",
  userDelete: "/etcdserverpb.Auth/UserDelete",
  userChangePassword: "/etcdserverpb.Auth/UserChangePassword",
  userGrantRole: "/etcdserverpb.Auth/UserGrantRole",
  userRevokeRole: "/etcdserverpb.Auth/UserRevokeRole",
  roleAdd: "/etcdserverpb.Auth/RoleAdd",
  roleGet: "/etcdserverpb.Auth/RoleGet",
  roleList: "/etcdserverpb.Auth/RoleList",
  roleDelete: "/etcdserverpb.Auth/RoleDelete",
  roleGrantPermission: "/etcdserverpb.Auth/RoleGrantPermission",
  roleRevokePermission: "/etcdserverpb.Auth/RoleRevokePermission",
} as const;

/** `etcdserverpb.ResponseHeader` */
export interface ResponseHeader {
  clusterId: ClusterId;
  memberId: MemberId;
  revision: number;
  raftTerm: number;
}

/** Returns a `ResponseHeader` with every field at its default. */
export function newResponseHeader(): ResponseHeader {
  return {
    clusterId: 0n as ClusterId,
    memberId: 0n as MemberId,
    revision: 0,
    raftTerm: 0,
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeResponseHeader(w: Writer, m: Partial<ResponseHeader>): void {
  w.numberField(32, m.raftTerm);
  w.numberField(24, m.revision);
  w.bigField(16, m.memberId);
  w.bigField(8, m.clusterId);
}

/** Returns the encoded message in a new buffer. */
export function encodeResponseHeader(m: Partial<ResponseHeader>): Uint8Array {
  const w = startWriter();
  writeResponseHeader(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readResponseHeader(r: Reader, end: number): ResponseHeader {
  const m = newResponseHeader();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 8:
        m.clusterId = r.bigUint64() as ClusterId;
        break;
      case 16:
        m.memberId = r.bigUint64() as MemberId;
        break;
      case 24:
        m.revision = r.int64();
        break;
      case 32:
        m.raftTerm = r.uint64();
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
export function decodeResponseHeader(bytes: Uint8Array): ResponseHeader {
  const r = startReader(bytes);
  try {
    return readResponseHeader(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `etcdserverpb.RangeRequest` */
export interface RangeRequest {
  key: Uint8Array;
  rangeEnd: Uint8Array;
  limit: number;
  revision: number;
  sortOrder: number;
  sortTarget: number;
  serializable: boolean;
  keysOnly: boolean;
  countOnly: boolean;
  minModRevision: number;
  maxModRevision: number;
  minCreateRevision: number;
  maxCreateRevision: number;
}

/** Returns a `RangeRequest` with every field at its default. */
export function newRangeRequest(): RangeRequest {
  return {
    key: emptyBytes,
    rangeEnd: emptyBytes,
    limit: 0,
    revision: 0,
    sortOrder: 0,
    sortTarget: 0,
    serializable: false,
    keysOnly: false,
    countOnly: false,
    minModRevision: 0,
    maxModRevision: 0,
    minCreateRevision: 0,
    maxCreateRevision: 0,
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeRangeRequest(w: Writer, m: Partial<RangeRequest>): void {
  w.numberField(104, m.maxCreateRevision);
  w.numberField(96, m.minCreateRevision);
  w.numberField(88, m.maxModRevision);
  w.numberField(80, m.minModRevision);
  w.boolField(72, m.countOnly);
  w.boolField(64, m.keysOnly);
  w.boolField(56, m.serializable);
  w.numberField(48, m.sortTarget);
  w.numberField(40, m.sortOrder);
  w.numberField(32, m.revision);
  w.numberField(24, m.limit);
  w.bytesField(18, m.rangeEnd);
  w.bytesField(10, m.key);
}

/** Returns the encoded message in a new buffer. */
export function encodeRangeRequest(m: Partial<RangeRequest>): Uint8Array {
  const w = startWriter();
  writeRangeRequest(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readRangeRequest(r: Reader, end: number): RangeRequest {
  const m = newRangeRequest();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 10:
        m.key = r.bytes();
        break;
      case 18:
        m.rangeEnd = r.bytes();
        break;
      case 24:
        m.limit = r.int64();
        break;
      case 32:
        m.revision = r.int64();
        break;
      case 40:
        m.sortOrder = r.int32();
        break;
      case 48:
        m.sortTarget = r.int32();
        break;
      case 56:
        m.serializable = r.bool();
        break;
      case 64:
        m.keysOnly = r.bool();
        break;
      case 72:
        m.countOnly = r.bool();
        break;
      case 80:
        m.minModRevision = r.int64();
        break;
      case 88:
        m.maxModRevision = r.int64();
        break;
      case 96:
        m.minCreateRevision = r.int64();
        break;
      case 104:
        m.maxCreateRevision = r.int64();
        break;
      default:
        r.skipUnknown(tag, [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13]);
    }
    fields += 1;
    if (fields > 13) r.countExtraField();
  }
  r.expectEnd(end);
  return m;
}

/** Decodes a message. Byte fields alias `bytes`. @throws ProtoError if the input is malformed. */
export function decodeRangeRequest(bytes: Uint8Array): RangeRequest {
  const r = startReader(bytes);
  try {
    return readRangeRequest(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `etcdserverpb.RangeRequest.SortOrder` */
export const SortOrder = {
  NONE: 0,
  ASCEND: 1,
  DESCEND: 2,
} as const;

/** `etcdserverpb.RangeRequest.SortTarget` */
export const SortTarget = {
  KEY: 0,
  VERSION: 1,
  CREATE: 2,
  MOD: 3,
  VALUE: 4,
} as const;

/** `etcdserverpb.RangeResponse` */
export interface RangeResponse {
  header: ResponseHeader | undefined;
  kvs: Uint8Array[];
  more: boolean;
  count: number;
}

/** Returns a `RangeResponse` with every field at its default. */
export function newRangeResponse(): RangeResponse {
  return {
    header: undefined,
    kvs: [],
    more: false,
    count: 0,
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeRangeResponse(w: Writer, m: Partial<RangeResponse>): void {
  w.numberField(32, m.count);
  w.boolField(24, m.more);
  if (m.kvs !== undefined) {
    for (let i = m.kvs.length - 1; i >= 0; i--) {
      w.bytes(m.kvs[i] as Uint8Array);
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
export function encodeRangeResponse(m: Partial<RangeResponse>): Uint8Array {
  const w = startWriter();
  writeRangeResponse(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readRangeResponse(r: Reader, end: number): RangeResponse {
  const m = newRangeResponse();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 10:
        m.header = readResponseHeader(r, r.lengthEnd());
        break;
      case 18:
        m.kvs.push(r.bytes());
        continue;
      case 24:
        m.more = r.bool();
        break;
      case 32:
        m.count = r.int64();
        break;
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
export function decodeRangeResponse(bytes: Uint8Array): RangeResponse {
  const r = startReader(bytes);
  try {
    return readRangeResponse(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `etcdserverpb.PutRequest` */
export interface PutRequest {
  key: Uint8Array;
  value: Uint8Array;
  lease: LeaseId;
  prevKv: boolean;
  ignoreValue: boolean;
  ignoreLease: boolean;
}

/** Returns a `PutRequest` with every field at its default. */
export function newPutRequest(): PutRequest {
  return {
    key: emptyBytes,
    value: emptyBytes,
    lease: 0n as LeaseId,
    prevKv: false,
    ignoreValue: false,
    ignoreLease: false,
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writePutRequest(w: Writer, m: Partial<PutRequest>): void {
  w.boolField(48, m.ignoreLease);
  w.boolField(40, m.ignoreValue);
  w.boolField(32, m.prevKv);
  w.bigField(24, m.lease);
  w.bytesField(18, m.value);
  w.bytesField(10, m.key);
}

/** Returns the encoded message in a new buffer. */
export function encodePutRequest(m: Partial<PutRequest>): Uint8Array {
  const w = startWriter();
  writePutRequest(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readPutRequest(r: Reader, end: number): PutRequest {
  const m = newPutRequest();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 10:
        m.key = r.bytes();
        break;
      case 18:
        m.value = r.bytes();
        break;
      case 24:
        m.lease = r.bigInt64() as LeaseId;
        break;
      case 32:
        m.prevKv = r.bool();
        break;
      case 40:
        m.ignoreValue = r.bool();
        break;
      case 48:
        m.ignoreLease = r.bool();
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
export function decodePutRequest(bytes: Uint8Array): PutRequest {
  const r = startReader(bytes);
  try {
    return readPutRequest(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `etcdserverpb.PutResponse` */
export interface PutResponse {
  header: ResponseHeader | undefined;
  prevKv: Uint8Array | undefined;
}

/** Returns a `PutResponse` with every field at its default. */
export function newPutResponse(): PutResponse {
  return {
    header: undefined,
    prevKv: undefined,
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writePutResponse(w: Writer, m: Partial<PutResponse>): void {
  if (m.prevKv !== undefined) {
    w.bytes(m.prevKv);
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
export function encodePutResponse(m: Partial<PutResponse>): Uint8Array {
  const w = startWriter();
  writePutResponse(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readPutResponse(r: Reader, end: number): PutResponse {
  const m = newPutResponse();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 10:
        m.header = readResponseHeader(r, r.lengthEnd());
        break;
      case 18:
        m.prevKv = r.bytes();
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
export function decodePutResponse(bytes: Uint8Array): PutResponse {
  const r = startReader(bytes);
  try {
    return readPutResponse(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `etcdserverpb.DeleteRangeRequest` */
export interface DeleteRangeRequest {
  key: Uint8Array;
  rangeEnd: Uint8Array;
  prevKv: boolean;
}

/** Returns a `DeleteRangeRequest` with every field at its default. */
export function newDeleteRangeRequest(): DeleteRangeRequest {
  return {
    key: emptyBytes,
    rangeEnd: emptyBytes,
    prevKv: false,
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeDeleteRangeRequest(w: Writer, m: Partial<DeleteRangeRequest>): void {
  w.boolField(24, m.prevKv);
  w.bytesField(18, m.rangeEnd);
  w.bytesField(10, m.key);
}

/** Returns the encoded message in a new buffer. */
export function encodeDeleteRangeRequest(m: Partial<DeleteRangeRequest>): Uint8Array {
  const w = startWriter();
  writeDeleteRangeRequest(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readDeleteRangeRequest(r: Reader, end: number): DeleteRangeRequest {
  const m = newDeleteRangeRequest();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 10:
        m.key = r.bytes();
        break;
      case 18:
        m.rangeEnd = r.bytes();
        break;
      case 24:
        m.prevKv = r.bool();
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
export function decodeDeleteRangeRequest(bytes: Uint8Array): DeleteRangeRequest {
  const r = startReader(bytes);
  try {
    return readDeleteRangeRequest(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `etcdserverpb.DeleteRangeResponse` */
export interface DeleteRangeResponse {
  header: ResponseHeader | undefined;
  deleted: number;
  prevKvs: Uint8Array[];
}

/** Returns a `DeleteRangeResponse` with every field at its default. */
export function newDeleteRangeResponse(): DeleteRangeResponse {
  return {
    header: undefined,
    deleted: 0,
    prevKvs: [],
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeDeleteRangeResponse(w: Writer, m: Partial<DeleteRangeResponse>): void {
  if (m.prevKvs !== undefined) {
    for (let i = m.prevKvs.length - 1; i >= 0; i--) {
      w.bytes(m.prevKvs[i] as Uint8Array);
      w.uvarint(26);
    }
  }
  w.numberField(16, m.deleted);
  if (m.header !== undefined) {
    const end = w.mark();
    writeResponseHeader(w, m.header);
    w.uvarint(end - w.mark());
    w.uvarint(10);
  }
}

/** Returns the encoded message in a new buffer. */
export function encodeDeleteRangeResponse(m: Partial<DeleteRangeResponse>): Uint8Array {
  const w = startWriter();
  writeDeleteRangeResponse(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readDeleteRangeResponse(r: Reader, end: number): DeleteRangeResponse {
  const m = newDeleteRangeResponse();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 10:
        m.header = readResponseHeader(r, r.lengthEnd());
        break;
      case 16:
        m.deleted = r.int64();
        break;
      case 26:
        m.prevKvs.push(r.bytes());
        continue;
      default:
        r.skipUnknown(tag, [1, 2, 3]);
    }
    fields += 1;
    if (fields > 2) r.countExtraField();
  }
  r.expectEnd(end);
  return m;
}

/** Decodes a message. Byte fields alias `bytes`. @throws ProtoError if the input is malformed. */
export function decodeDeleteRangeResponse(bytes: Uint8Array): DeleteRangeResponse {
  const r = startReader(bytes);
  try {
    return readDeleteRangeResponse(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `etcdserverpb.RequestOp` */
export interface RequestOp {
  requestRange: RangeRequest | undefined;
  requestPut: PutRequest | undefined;
  requestDeleteRange: DeleteRangeRequest | undefined;
  requestTxn: TxnRequest | undefined;
}

/** Returns a `RequestOp` with every field at its default. */
export function newRequestOp(): RequestOp {
  return {
    requestRange: undefined,
    requestPut: undefined,
    requestDeleteRange: undefined,
    requestTxn: undefined,
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeRequestOp(w: Writer, m: Partial<RequestOp>): void {
  if (m.requestTxn !== undefined) {
    const end = w.mark();
    writeTxnRequest(w, m.requestTxn);
    w.uvarint(end - w.mark());
    w.uvarint(34);
  }
  if (m.requestDeleteRange !== undefined) {
    const end = w.mark();
    writeDeleteRangeRequest(w, m.requestDeleteRange);
    w.uvarint(end - w.mark());
    w.uvarint(26);
  }
  if (m.requestPut !== undefined) {
    const end = w.mark();
    writePutRequest(w, m.requestPut);
    w.uvarint(end - w.mark());
    w.uvarint(18);
  }
  if (m.requestRange !== undefined) {
    const end = w.mark();
    writeRangeRequest(w, m.requestRange);
    w.uvarint(end - w.mark());
    w.uvarint(10);
  }
}

/** Returns the encoded message in a new buffer. */
export function encodeRequestOp(m: Partial<RequestOp>): Uint8Array {
  const w = startWriter();
  writeRequestOp(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readRequestOp(r: Reader, end: number): RequestOp {
  const m = newRequestOp();
  r.enter();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 10:
        m.requestRange = readRangeRequest(r, r.lengthEnd());
        m.requestPut = undefined;
        m.requestDeleteRange = undefined;
        m.requestTxn = undefined;
        break;
      case 18:
        m.requestPut = readPutRequest(r, r.lengthEnd());
        m.requestRange = undefined;
        m.requestDeleteRange = undefined;
        m.requestTxn = undefined;
        break;
      case 26:
        m.requestDeleteRange = readDeleteRangeRequest(r, r.lengthEnd());
        m.requestRange = undefined;
        m.requestPut = undefined;
        m.requestTxn = undefined;
        break;
      case 34:
        m.requestTxn = readTxnRequest(r, r.lengthEnd());
        m.requestRange = undefined;
        m.requestPut = undefined;
        m.requestDeleteRange = undefined;
        break;
      default:
        r.skipUnknown(tag, [1, 2, 3, 4]);
    }
    fields += 1;
    if (fields > 1) r.countExtraField();
  }
  r.expectEnd(end);
  r.leave();
  return m;
}

/** Decodes a message. Byte fields alias `bytes`. @throws ProtoError if the input is malformed. */
export function decodeRequestOp(bytes: Uint8Array): RequestOp {
  const r = startReader(bytes);
  try {
    return readRequestOp(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `etcdserverpb.ResponseOp` */
export interface ResponseOp {
  responseRange: RangeResponse | undefined;
  responsePut: PutResponse | undefined;
  responseDeleteRange: DeleteRangeResponse | undefined;
  responseTxn: TxnResponse | undefined;
}

/** Returns a `ResponseOp` with every field at its default. */
export function newResponseOp(): ResponseOp {
  return {
    responseRange: undefined,
    responsePut: undefined,
    responseDeleteRange: undefined,
    responseTxn: undefined,
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeResponseOp(w: Writer, m: Partial<ResponseOp>): void {
  if (m.responseTxn !== undefined) {
    const end = w.mark();
    writeTxnResponse(w, m.responseTxn);
    w.uvarint(end - w.mark());
    w.uvarint(34);
  }
  if (m.responseDeleteRange !== undefined) {
    const end = w.mark();
    writeDeleteRangeResponse(w, m.responseDeleteRange);
    w.uvarint(end - w.mark());
    w.uvarint(26);
  }
  if (m.responsePut !== undefined) {
    const end = w.mark();
    writePutResponse(w, m.responsePut);
    w.uvarint(end - w.mark());
    w.uvarint(18);
  }
  if (m.responseRange !== undefined) {
    const end = w.mark();
    writeRangeResponse(w, m.responseRange);
    w.uvarint(end - w.mark());
    w.uvarint(10);
  }
}

/** Returns the encoded message in a new buffer. */
export function encodeResponseOp(m: Partial<ResponseOp>): Uint8Array {
  const w = startWriter();
  writeResponseOp(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readResponseOp(r: Reader, end: number): ResponseOp {
  const m = newResponseOp();
  r.enter();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 10:
        m.responseRange = readRangeResponse(r, r.lengthEnd());
        m.responsePut = undefined;
        m.responseDeleteRange = undefined;
        m.responseTxn = undefined;
        break;
      case 18:
        m.responsePut = readPutResponse(r, r.lengthEnd());
        m.responseRange = undefined;
        m.responseDeleteRange = undefined;
        m.responseTxn = undefined;
        break;
      case 26:
        m.responseDeleteRange = readDeleteRangeResponse(r, r.lengthEnd());
        m.responseRange = undefined;
        m.responsePut = undefined;
        m.responseTxn = undefined;
        break;
      case 34:
        m.responseTxn = readTxnResponse(r, r.lengthEnd());
        m.responseRange = undefined;
        m.responsePut = undefined;
        m.responseDeleteRange = undefined;
        break;
      default:
        r.skipUnknown(tag, [1, 2, 3, 4]);
    }
    fields += 1;
    if (fields > 1) r.countExtraField();
  }
  r.expectEnd(end);
  r.leave();
  return m;
}

/** Decodes a message. Byte fields alias `bytes`. @throws ProtoError if the input is malformed. */
export function decodeResponseOp(bytes: Uint8Array): ResponseOp {
  const r = startReader(bytes);
  try {
    return readResponseOp(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `etcdserverpb.Compare` */
export interface Compare {
  result: number;
  target: number;
  key: Uint8Array;
  version: number | undefined;
  createRevision: number | undefined;
  modRevision: number | undefined;
  value: Uint8Array | undefined;
  lease: LeaseId | undefined;
  rangeEnd: Uint8Array;
}

/** Returns a `Compare` with every field at its default. */
export function newCompare(): Compare {
  return {
    result: 0,
    target: 0,
    key: emptyBytes,
    version: undefined,
    createRevision: undefined,
    modRevision: undefined,
    value: undefined,
    lease: undefined,
    rangeEnd: emptyBytes,
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeCompare(w: Writer, m: Partial<Compare>): void {
  w.bytesField(514, m.rangeEnd);
  if (m.lease !== undefined) {
    w.bigVarint(m.lease);
    w.uvarint(64);
  }
  if (m.value !== undefined) {
    w.bytes(m.value);
    w.uvarint(58);
  }
  if (m.modRevision !== undefined) {
    w.varint(m.modRevision);
    w.uvarint(48);
  }
  if (m.createRevision !== undefined) {
    w.varint(m.createRevision);
    w.uvarint(40);
  }
  if (m.version !== undefined) {
    w.varint(m.version);
    w.uvarint(32);
  }
  w.bytesField(26, m.key);
  w.numberField(16, m.target);
  w.numberField(8, m.result);
}

/** Returns the encoded message in a new buffer. */
export function encodeCompare(m: Partial<Compare>): Uint8Array {
  const w = startWriter();
  writeCompare(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readCompare(r: Reader, end: number): Compare {
  const m = newCompare();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 8:
        m.result = r.int32();
        break;
      case 16:
        m.target = r.int32();
        break;
      case 26:
        m.key = r.bytes();
        break;
      case 32:
        m.version = r.int64();
        m.createRevision = undefined;
        m.modRevision = undefined;
        m.value = undefined;
        m.lease = undefined;
        break;
      case 40:
        m.createRevision = r.int64();
        m.version = undefined;
        m.modRevision = undefined;
        m.value = undefined;
        m.lease = undefined;
        break;
      case 48:
        m.modRevision = r.int64();
        m.version = undefined;
        m.createRevision = undefined;
        m.value = undefined;
        m.lease = undefined;
        break;
      case 58:
        m.value = r.bytes();
        m.version = undefined;
        m.createRevision = undefined;
        m.modRevision = undefined;
        m.lease = undefined;
        break;
      case 64:
        m.lease = r.bigInt64() as LeaseId;
        m.version = undefined;
        m.createRevision = undefined;
        m.modRevision = undefined;
        m.value = undefined;
        break;
      case 514:
        m.rangeEnd = r.bytes();
        break;
      default:
        r.skipUnknown(tag, [1, 2, 3, 4, 5, 6, 7, 8, 64]);
    }
    fields += 1;
    if (fields > 5) r.countExtraField();
  }
  r.expectEnd(end);
  return m;
}

/** Decodes a message. Byte fields alias `bytes`. @throws ProtoError if the input is malformed. */
export function decodeCompare(bytes: Uint8Array): Compare {
  const r = startReader(bytes);
  try {
    return readCompare(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `etcdserverpb.Compare.CompareResult` */
export const CompareResult = {
  EQUAL: 0,
  GREATER: 1,
  LESS: 2,
  NOT_EQUAL: 3,
} as const;

/** `etcdserverpb.Compare.CompareTarget` */
export const CompareTarget = {
  VERSION: 0,
  CREATE: 1,
  MOD: 2,
  VALUE: 3,
  LEASE: 4,
} as const;

/** `etcdserverpb.TxnRequest` */
export interface TxnRequest {
  compare: Compare[];
  success: RequestOp[];
  failure: RequestOp[];
}

/** Returns a `TxnRequest` with every field at its default. */
export function newTxnRequest(): TxnRequest {
  return {
    compare: [],
    success: [],
    failure: [],
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeTxnRequest(w: Writer, m: Partial<TxnRequest>): void {
  if (m.failure !== undefined) {
    for (let i = m.failure.length - 1; i >= 0; i--) {
      const end = w.mark();
      writeRequestOp(w, m.failure[i] as RequestOp);
      w.uvarint(end - w.mark());
      w.uvarint(26);
    }
  }
  if (m.success !== undefined) {
    for (let i = m.success.length - 1; i >= 0; i--) {
      const end = w.mark();
      writeRequestOp(w, m.success[i] as RequestOp);
      w.uvarint(end - w.mark());
      w.uvarint(18);
    }
  }
  if (m.compare !== undefined) {
    for (let i = m.compare.length - 1; i >= 0; i--) {
      const end = w.mark();
      writeCompare(w, m.compare[i] as Compare);
      w.uvarint(end - w.mark());
      w.uvarint(10);
    }
  }
}

/** Returns the encoded message in a new buffer. */
export function encodeTxnRequest(m: Partial<TxnRequest>): Uint8Array {
  const w = startWriter();
  writeTxnRequest(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readTxnRequest(r: Reader, end: number): TxnRequest {
  const m = newTxnRequest();
  r.enter();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 10:
        m.compare.push(readCompare(r, r.lengthEnd()));
        continue;
      case 18:
        m.success.push(readRequestOp(r, r.lengthEnd()));
        continue;
      case 26:
        m.failure.push(readRequestOp(r, r.lengthEnd()));
        continue;
      default:
        r.skipUnknown(tag, [1, 2, 3]);
    }
    fields += 1;
    if (fields > 0) r.countExtraField();
  }
  r.expectEnd(end);
  r.leave();
  return m;
}

/** Decodes a message. Byte fields alias `bytes`. @throws ProtoError if the input is malformed. */
export function decodeTxnRequest(bytes: Uint8Array): TxnRequest {
  const r = startReader(bytes);
  try {
    return readTxnRequest(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `etcdserverpb.TxnResponse` */
export interface TxnResponse {
  header: ResponseHeader | undefined;
  succeeded: boolean;
  responses: ResponseOp[];
}

/** Returns a `TxnResponse` with every field at its default. */
export function newTxnResponse(): TxnResponse {
  return {
    header: undefined,
    succeeded: false,
    responses: [],
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeTxnResponse(w: Writer, m: Partial<TxnResponse>): void {
  if (m.responses !== undefined) {
    for (let i = m.responses.length - 1; i >= 0; i--) {
      const end = w.mark();
      writeResponseOp(w, m.responses[i] as ResponseOp);
      w.uvarint(end - w.mark());
      w.uvarint(26);
    }
  }
  w.boolField(16, m.succeeded);
  if (m.header !== undefined) {
    const end = w.mark();
    writeResponseHeader(w, m.header);
    w.uvarint(end - w.mark());
    w.uvarint(10);
  }
}

/** Returns the encoded message in a new buffer. */
export function encodeTxnResponse(m: Partial<TxnResponse>): Uint8Array {
  const w = startWriter();
  writeTxnResponse(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readTxnResponse(r: Reader, end: number): TxnResponse {
  const m = newTxnResponse();
  r.enter();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 10:
        m.header = readResponseHeader(r, r.lengthEnd());
        break;
      case 16:
        m.succeeded = r.bool();
        break;
      case 26:
        m.responses.push(readResponseOp(r, r.lengthEnd()));
        continue;
      default:
        r.skipUnknown(tag, [1, 2, 3]);
    }
    fields += 1;
    if (fields > 2) r.countExtraField();
  }
  r.expectEnd(end);
  r.leave();
  return m;
}

/** Decodes a message. Byte fields alias `bytes`. @throws ProtoError if the input is malformed. */
export function decodeTxnResponse(bytes: Uint8Array): TxnResponse {
  const r = startReader(bytes);
  try {
    return readTxnResponse(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `etcdserverpb.CompactionRequest` */
export interface CompactionRequest {
  revision: number;
  physical: boolean;
}

const fieldsOfCompactionRequest: FieldTable = [
  [1, "revision", "int64"],
  [2, "physical", "bool"],
];

export function newCompactionRequest(): CompactionRequest {
  return newByTable(fieldsOfCompactionRequest);
}

export function writeCompactionRequest(w: Writer, m: Partial<CompactionRequest>): void {
  writeByTable(fieldsOfCompactionRequest, w, m);
}

export function encodeCompactionRequest(m: Partial<CompactionRequest>): Uint8Array {
  return encodeByTable(fieldsOfCompactionRequest, m);
}

export function readCompactionRequest(r: Reader, end: number): CompactionRequest {
  return readByTable(fieldsOfCompactionRequest, r, end);
}

export function decodeCompactionRequest(bytes: Uint8Array): CompactionRequest {
  return decodeByTable(fieldsOfCompactionRequest, bytes);
}

/** `etcdserverpb.CompactionResponse` */
export interface CompactionResponse {
  header: ResponseHeader | undefined;
}

const fieldsOfCompactionResponse: FieldTable = [
  [1, "header", [readResponseHeader, writeResponseHeader]],
];

export function newCompactionResponse(): CompactionResponse {
  return newByTable(fieldsOfCompactionResponse);
}

export function writeCompactionResponse(w: Writer, m: Partial<CompactionResponse>): void {
  writeByTable(fieldsOfCompactionResponse, w, m);
}

export function encodeCompactionResponse(m: Partial<CompactionResponse>): Uint8Array {
  return encodeByTable(fieldsOfCompactionResponse, m);
}

export function readCompactionResponse(r: Reader, end: number): CompactionResponse {
  return readByTable(fieldsOfCompactionResponse, r, end);
}

export function decodeCompactionResponse(bytes: Uint8Array): CompactionResponse {
  return decodeByTable(fieldsOfCompactionResponse, bytes);
}

/** `etcdserverpb.HashRequest` */
export interface HashRequest {
}

const fieldsOfHashRequest: FieldTable = [
];

export function newHashRequest(): HashRequest {
  return newByTable(fieldsOfHashRequest);
}

export function writeHashRequest(w: Writer, m: Partial<HashRequest>): void {
  writeByTable(fieldsOfHashRequest, w, m);
}

export function encodeHashRequest(m: Partial<HashRequest>): Uint8Array {
  return encodeByTable(fieldsOfHashRequest, m);
}

export function readHashRequest(r: Reader, end: number): HashRequest {
  return readByTable(fieldsOfHashRequest, r, end);
}

export function decodeHashRequest(bytes: Uint8Array): HashRequest {
  return decodeByTable(fieldsOfHashRequest, bytes);
}

/** `etcdserverpb.HashKVRequest` */
export interface HashKVRequest {
  revision: number;
}

const fieldsOfHashKVRequest: FieldTable = [
  [1, "revision", "int64"],
];

export function newHashKVRequest(): HashKVRequest {
  return newByTable(fieldsOfHashKVRequest);
}

export function writeHashKVRequest(w: Writer, m: Partial<HashKVRequest>): void {
  writeByTable(fieldsOfHashKVRequest, w, m);
}

export function encodeHashKVRequest(m: Partial<HashKVRequest>): Uint8Array {
  return encodeByTable(fieldsOfHashKVRequest, m);
}

export function readHashKVRequest(r: Reader, end: number): HashKVRequest {
  return readByTable(fieldsOfHashKVRequest, r, end);
}

export function decodeHashKVRequest(bytes: Uint8Array): HashKVRequest {
  return decodeByTable(fieldsOfHashKVRequest, bytes);
}

/** `etcdserverpb.HashKVResponse` */
export interface HashKVResponse {
  header: ResponseHeader | undefined;
  hash: number;
  compactRevision: number;
  hashRevision: number;
}

const fieldsOfHashKVResponse: FieldTable = [
  [1, "header", [readResponseHeader, writeResponseHeader]],
  [2, "hash", "uint32"],
  [3, "compactRevision", "int64"],
  [4, "hashRevision", "int64"],
];

export function newHashKVResponse(): HashKVResponse {
  return newByTable(fieldsOfHashKVResponse);
}

export function writeHashKVResponse(w: Writer, m: Partial<HashKVResponse>): void {
  writeByTable(fieldsOfHashKVResponse, w, m);
}

export function encodeHashKVResponse(m: Partial<HashKVResponse>): Uint8Array {
  return encodeByTable(fieldsOfHashKVResponse, m);
}

export function readHashKVResponse(r: Reader, end: number): HashKVResponse {
  return readByTable(fieldsOfHashKVResponse, r, end);
}

export function decodeHashKVResponse(bytes: Uint8Array): HashKVResponse {
  return decodeByTable(fieldsOfHashKVResponse, bytes);
}

/** `etcdserverpb.HashResponse` */
export interface HashResponse {
  header: ResponseHeader | undefined;
  hash: number;
}

const fieldsOfHashResponse: FieldTable = [
  [1, "header", [readResponseHeader, writeResponseHeader]],
  [2, "hash", "uint32"],
];

export function newHashResponse(): HashResponse {
  return newByTable(fieldsOfHashResponse);
}

export function writeHashResponse(w: Writer, m: Partial<HashResponse>): void {
  writeByTable(fieldsOfHashResponse, w, m);
}

export function encodeHashResponse(m: Partial<HashResponse>): Uint8Array {
  return encodeByTable(fieldsOfHashResponse, m);
}

export function readHashResponse(r: Reader, end: number): HashResponse {
  return readByTable(fieldsOfHashResponse, r, end);
}

export function decodeHashResponse(bytes: Uint8Array): HashResponse {
  return decodeByTable(fieldsOfHashResponse, bytes);
}

/** `etcdserverpb.SnapshotRequest` */
export interface SnapshotRequest {
}

const fieldsOfSnapshotRequest: FieldTable = [
];

export function newSnapshotRequest(): SnapshotRequest {
  return newByTable(fieldsOfSnapshotRequest);
}

export function writeSnapshotRequest(w: Writer, m: Partial<SnapshotRequest>): void {
  writeByTable(fieldsOfSnapshotRequest, w, m);
}

export function encodeSnapshotRequest(m: Partial<SnapshotRequest>): Uint8Array {
  return encodeByTable(fieldsOfSnapshotRequest, m);
}

export function readSnapshotRequest(r: Reader, end: number): SnapshotRequest {
  return readByTable(fieldsOfSnapshotRequest, r, end);
}

export function decodeSnapshotRequest(bytes: Uint8Array): SnapshotRequest {
  return decodeByTable(fieldsOfSnapshotRequest, bytes);
}

/** `etcdserverpb.SnapshotResponse` */
export interface SnapshotResponse {
  header: ResponseHeader | undefined;
  remainingBytes: number;
  blob: Uint8Array;
  version: string;
}

const fieldsOfSnapshotResponse: FieldTable = [
  [1, "header", [readResponseHeader, writeResponseHeader]],
  [2, "remainingBytes", "uint64"],
  [3, "blob", "bytes"],
  [4, "version", "string"],
];

export function newSnapshotResponse(): SnapshotResponse {
  return newByTable(fieldsOfSnapshotResponse);
}

export function writeSnapshotResponse(w: Writer, m: Partial<SnapshotResponse>): void {
  writeByTable(fieldsOfSnapshotResponse, w, m);
}

export function encodeSnapshotResponse(m: Partial<SnapshotResponse>): Uint8Array {
  return encodeByTable(fieldsOfSnapshotResponse, m);
}

export function readSnapshotResponse(r: Reader, end: number): SnapshotResponse {
  return readByTable(fieldsOfSnapshotResponse, r, end);
}

export function decodeSnapshotResponse(bytes: Uint8Array): SnapshotResponse {
  return decodeByTable(fieldsOfSnapshotResponse, bytes);
}

/** `etcdserverpb.WatchRequest` */
export interface WatchRequest {
  createRequest: WatchCreateRequest | undefined;
  cancelRequest: WatchCancelRequest | undefined;
  progressRequest: WatchProgressRequest | undefined;
}

/** Returns a `WatchRequest` with every field at its default. */
export function newWatchRequest(): WatchRequest {
  return {
    createRequest: undefined,
    cancelRequest: undefined,
    progressRequest: undefined,
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeWatchRequest(w: Writer, m: Partial<WatchRequest>): void {
  if (m.progressRequest !== undefined) {
    const end = w.mark();
    writeWatchProgressRequest(w, m.progressRequest);
    w.uvarint(end - w.mark());
    w.uvarint(26);
  }
  if (m.cancelRequest !== undefined) {
    const end = w.mark();
    writeWatchCancelRequest(w, m.cancelRequest);
    w.uvarint(end - w.mark());
    w.uvarint(18);
  }
  if (m.createRequest !== undefined) {
    const end = w.mark();
    writeWatchCreateRequest(w, m.createRequest);
    w.uvarint(end - w.mark());
    w.uvarint(10);
  }
}

/** Returns the encoded message in a new buffer. */
export function encodeWatchRequest(m: Partial<WatchRequest>): Uint8Array {
  const w = startWriter();
  writeWatchRequest(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readWatchRequest(r: Reader, end: number): WatchRequest {
  const m = newWatchRequest();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 10:
        m.createRequest = readWatchCreateRequest(r, r.lengthEnd());
        m.cancelRequest = undefined;
        m.progressRequest = undefined;
        break;
      case 18:
        m.cancelRequest = readWatchCancelRequest(r, r.lengthEnd());
        m.createRequest = undefined;
        m.progressRequest = undefined;
        break;
      case 26:
        m.progressRequest = readWatchProgressRequest(r, r.lengthEnd());
        m.createRequest = undefined;
        m.cancelRequest = undefined;
        break;
      default:
        r.skipUnknown(tag, [1, 2, 3]);
    }
    fields += 1;
    if (fields > 1) r.countExtraField();
  }
  r.expectEnd(end);
  return m;
}

/** Decodes a message. Byte fields alias `bytes`. @throws ProtoError if the input is malformed. */
export function decodeWatchRequest(bytes: Uint8Array): WatchRequest {
  const r = startReader(bytes);
  try {
    return readWatchRequest(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `etcdserverpb.WatchCreateRequest` */
export interface WatchCreateRequest {
  key: Uint8Array;
  rangeEnd: Uint8Array;
  startRevision: number;
  progressNotify: boolean;
  filters: number[];
  prevKv: boolean;
  watchId: number;
  fragment: boolean;
}

/** Returns a `WatchCreateRequest` with every field at its default. */
export function newWatchCreateRequest(): WatchCreateRequest {
  return {
    key: emptyBytes,
    rangeEnd: emptyBytes,
    startRevision: 0,
    progressNotify: false,
    filters: [],
    prevKv: false,
    watchId: 0,
    fragment: false,
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeWatchCreateRequest(w: Writer, m: Partial<WatchCreateRequest>): void {
  w.boolField(64, m.fragment);
  w.numberField(56, m.watchId);
  w.boolField(48, m.prevKv);
  if (m.filters !== undefined && m.filters.length > 0) {
    const end = w.mark();
    for (let i = m.filters.length - 1; i >= 0; i--) w.varint(m.filters[i] as number);
    w.uvarint(end - w.mark());
    w.uvarint(42);
  }
  w.boolField(32, m.progressNotify);
  w.numberField(24, m.startRevision);
  w.bytesField(18, m.rangeEnd);
  w.bytesField(10, m.key);
}

/** Returns the encoded message in a new buffer. */
export function encodeWatchCreateRequest(m: Partial<WatchCreateRequest>): Uint8Array {
  const w = startWriter();
  writeWatchCreateRequest(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readWatchCreateRequest(r: Reader, end: number): WatchCreateRequest {
  const m = newWatchCreateRequest();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 10:
        m.key = r.bytes();
        break;
      case 18:
        m.rangeEnd = r.bytes();
        break;
      case 24:
        m.startRevision = r.int64();
        break;
      case 32:
        m.progressNotify = r.bool();
        break;
      case 42: {
        const packedEnd = r.lengthEnd();
        while (r.at < packedEnd) if (m.filters.push(r.int32()) > numbersMax) r.countExtraField();
        break;
      }
      case 40:
        m.filters.push(r.int32());
        break;
      case 48:
        m.prevKv = r.bool();
        break;
      case 56:
        m.watchId = r.int64();
        break;
      case 64:
        m.fragment = r.bool();
        break;
      default:
        r.skipUnknown(tag, [1, 2, 3, 4, 5, 6, 7, 8]);
    }
    fields += 1;
    if (fields > 7) r.countExtraField();
  }
  r.expectEnd(end);
  return m;
}

/** Decodes a message. Byte fields alias `bytes`. @throws ProtoError if the input is malformed. */
export function decodeWatchCreateRequest(bytes: Uint8Array): WatchCreateRequest {
  const r = startReader(bytes);
  try {
    return readWatchCreateRequest(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `etcdserverpb.WatchCreateRequest.FilterType` */
export const FilterType = {
  NOPUT: 0,
  NODELETE: 1,
} as const;

/** `etcdserverpb.WatchCancelRequest` */
export interface WatchCancelRequest {
  watchId: number;
}

const fieldsOfWatchCancelRequest: FieldTable = [
  [1, "watchId", "int64"],
];

export function newWatchCancelRequest(): WatchCancelRequest {
  return newByTable(fieldsOfWatchCancelRequest);
}

export function writeWatchCancelRequest(w: Writer, m: Partial<WatchCancelRequest>): void {
  writeByTable(fieldsOfWatchCancelRequest, w, m);
}

export function encodeWatchCancelRequest(m: Partial<WatchCancelRequest>): Uint8Array {
  return encodeByTable(fieldsOfWatchCancelRequest, m);
}

export function readWatchCancelRequest(r: Reader, end: number): WatchCancelRequest {
  return readByTable(fieldsOfWatchCancelRequest, r, end);
}

export function decodeWatchCancelRequest(bytes: Uint8Array): WatchCancelRequest {
  return decodeByTable(fieldsOfWatchCancelRequest, bytes);
}

/** `etcdserverpb.WatchProgressRequest` */
export interface WatchProgressRequest {
}

const fieldsOfWatchProgressRequest: FieldTable = [
];

export function newWatchProgressRequest(): WatchProgressRequest {
  return newByTable(fieldsOfWatchProgressRequest);
}

export function writeWatchProgressRequest(w: Writer, m: Partial<WatchProgressRequest>): void {
  writeByTable(fieldsOfWatchProgressRequest, w, m);
}

export function encodeWatchProgressRequest(m: Partial<WatchProgressRequest>): Uint8Array {
  return encodeByTable(fieldsOfWatchProgressRequest, m);
}

export function readWatchProgressRequest(r: Reader, end: number): WatchProgressRequest {
  return readByTable(fieldsOfWatchProgressRequest, r, end);
}

export function decodeWatchProgressRequest(bytes: Uint8Array): WatchProgressRequest {
  return decodeByTable(fieldsOfWatchProgressRequest, bytes);
}

/** `etcdserverpb.WatchResponse` */
export interface WatchResponse {
  header: ResponseHeader | undefined;
  watchId: number;
  created: boolean;
  canceled: boolean;
  compactRevision: number;
  cancelReason: string;
  fragment: boolean;
  events: Event[];
}

/** Returns a `WatchResponse` with every field at its default. */
export function newWatchResponse(): WatchResponse {
  return {
    header: undefined,
    watchId: 0,
    created: false,
    canceled: false,
    compactRevision: 0,
    cancelReason: "",
    fragment: false,
    events: [],
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeWatchResponse(w: Writer, m: Partial<WatchResponse>): void {
  if (m.events !== undefined) {
    for (let i = m.events.length - 1; i >= 0; i--) {
      const end = w.mark();
      writeEvent(w, m.events[i] as Event);
      w.uvarint(end - w.mark());
      w.uvarint(90);
    }
  }
  w.boolField(56, m.fragment);
  w.stringField(50, m.cancelReason);
  w.numberField(40, m.compactRevision);
  w.boolField(32, m.canceled);
  w.boolField(24, m.created);
  w.numberField(16, m.watchId);
  if (m.header !== undefined) {
    const end = w.mark();
    writeResponseHeader(w, m.header);
    w.uvarint(end - w.mark());
    w.uvarint(10);
  }
}

/** Returns the encoded message in a new buffer. */
export function encodeWatchResponse(m: Partial<WatchResponse>): Uint8Array {
  const w = startWriter();
  writeWatchResponse(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readWatchResponse(r: Reader, end: number): WatchResponse {
  const m = newWatchResponse();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 10:
        m.header = readResponseHeader(r, r.lengthEnd());
        break;
      case 16:
        m.watchId = r.int64();
        break;
      case 24:
        m.created = r.bool();
        break;
      case 32:
        m.canceled = r.bool();
        break;
      case 40:
        m.compactRevision = r.int64();
        break;
      case 50:
        m.cancelReason = r.string();
        break;
      case 56:
        m.fragment = r.bool();
        break;
      case 90:
        m.events.push(readEvent(r, r.lengthEnd()));
        continue;
      default:
        r.skipUnknown(tag, [1, 2, 3, 4, 5, 6, 7, 11]);
    }
    fields += 1;
    if (fields > 7) r.countExtraField();
  }
  r.expectEnd(end);
  return m;
}

/** Decodes a message. Byte fields alias `bytes`. @throws ProtoError if the input is malformed. */
export function decodeWatchResponse(bytes: Uint8Array): WatchResponse {
  const r = startReader(bytes);
  try {
    return readWatchResponse(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `etcdserverpb.LeaseGrantRequest` */
export interface LeaseGrantRequest {
  ttl: number;
  id: LeaseId;
}

const fieldsOfLeaseGrantRequest: FieldTable = [
  [1, "ttl", "int64"],
  [2, "id", "bigInt64"],
];

export function newLeaseGrantRequest(): LeaseGrantRequest {
  return newByTable(fieldsOfLeaseGrantRequest);
}

export function writeLeaseGrantRequest(w: Writer, m: Partial<LeaseGrantRequest>): void {
  writeByTable(fieldsOfLeaseGrantRequest, w, m);
}

export function encodeLeaseGrantRequest(m: Partial<LeaseGrantRequest>): Uint8Array {
  return encodeByTable(fieldsOfLeaseGrantRequest, m);
}

export function readLeaseGrantRequest(r: Reader, end: number): LeaseGrantRequest {
  return readByTable(fieldsOfLeaseGrantRequest, r, end);
}

export function decodeLeaseGrantRequest(bytes: Uint8Array): LeaseGrantRequest {
  return decodeByTable(fieldsOfLeaseGrantRequest, bytes);
}

/** `etcdserverpb.LeaseGrantResponse` */
export interface LeaseGrantResponse {
  header: ResponseHeader | undefined;
  id: LeaseId;
  ttl: number;
  error: string;
}

const fieldsOfLeaseGrantResponse: FieldTable = [
  [1, "header", [readResponseHeader, writeResponseHeader]],
  [2, "id", "bigInt64"],
  [3, "ttl", "int64"],
  [4, "error", "string"],
];

export function newLeaseGrantResponse(): LeaseGrantResponse {
  return newByTable(fieldsOfLeaseGrantResponse);
}

export function writeLeaseGrantResponse(w: Writer, m: Partial<LeaseGrantResponse>): void {
  writeByTable(fieldsOfLeaseGrantResponse, w, m);
}

export function encodeLeaseGrantResponse(m: Partial<LeaseGrantResponse>): Uint8Array {
  return encodeByTable(fieldsOfLeaseGrantResponse, m);
}

export function readLeaseGrantResponse(r: Reader, end: number): LeaseGrantResponse {
  return readByTable(fieldsOfLeaseGrantResponse, r, end);
}

export function decodeLeaseGrantResponse(bytes: Uint8Array): LeaseGrantResponse {
  return decodeByTable(fieldsOfLeaseGrantResponse, bytes);
}

/** `etcdserverpb.LeaseRevokeRequest` */
export interface LeaseRevokeRequest {
  id: LeaseId;
}

const fieldsOfLeaseRevokeRequest: FieldTable = [
  [1, "id", "bigInt64"],
];

export function newLeaseRevokeRequest(): LeaseRevokeRequest {
  return newByTable(fieldsOfLeaseRevokeRequest);
}

export function writeLeaseRevokeRequest(w: Writer, m: Partial<LeaseRevokeRequest>): void {
  writeByTable(fieldsOfLeaseRevokeRequest, w, m);
}

export function encodeLeaseRevokeRequest(m: Partial<LeaseRevokeRequest>): Uint8Array {
  return encodeByTable(fieldsOfLeaseRevokeRequest, m);
}

export function readLeaseRevokeRequest(r: Reader, end: number): LeaseRevokeRequest {
  return readByTable(fieldsOfLeaseRevokeRequest, r, end);
}

export function decodeLeaseRevokeRequest(bytes: Uint8Array): LeaseRevokeRequest {
  return decodeByTable(fieldsOfLeaseRevokeRequest, bytes);
}

/** `etcdserverpb.LeaseRevokeResponse` */
export interface LeaseRevokeResponse {
  header: ResponseHeader | undefined;
}

const fieldsOfLeaseRevokeResponse: FieldTable = [
  [1, "header", [readResponseHeader, writeResponseHeader]],
];

export function newLeaseRevokeResponse(): LeaseRevokeResponse {
  return newByTable(fieldsOfLeaseRevokeResponse);
}

export function writeLeaseRevokeResponse(w: Writer, m: Partial<LeaseRevokeResponse>): void {
  writeByTable(fieldsOfLeaseRevokeResponse, w, m);
}

export function encodeLeaseRevokeResponse(m: Partial<LeaseRevokeResponse>): Uint8Array {
  return encodeByTable(fieldsOfLeaseRevokeResponse, m);
}

export function readLeaseRevokeResponse(r: Reader, end: number): LeaseRevokeResponse {
  return readByTable(fieldsOfLeaseRevokeResponse, r, end);
}

export function decodeLeaseRevokeResponse(bytes: Uint8Array): LeaseRevokeResponse {
  return decodeByTable(fieldsOfLeaseRevokeResponse, bytes);
}

/** `etcdserverpb.LeaseCheckpoint` */
export interface LeaseCheckpoint {
  id: LeaseId;
  remainingTtl: number;
}

/** Returns a `LeaseCheckpoint` with every field at its default. */
export function newLeaseCheckpoint(): LeaseCheckpoint {
  return {
    id: 0n as LeaseId,
    remainingTtl: 0,
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeLeaseCheckpoint(w: Writer, m: Partial<LeaseCheckpoint>): void {
  w.numberField(16, m.remainingTtl);
  w.bigField(8, m.id);
}

/** Returns the encoded message in a new buffer. */
export function encodeLeaseCheckpoint(m: Partial<LeaseCheckpoint>): Uint8Array {
  const w = startWriter();
  writeLeaseCheckpoint(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readLeaseCheckpoint(r: Reader, end: number): LeaseCheckpoint {
  const m = newLeaseCheckpoint();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 8:
        m.id = r.bigInt64() as LeaseId;
        break;
      case 16:
        m.remainingTtl = r.int64();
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
export function decodeLeaseCheckpoint(bytes: Uint8Array): LeaseCheckpoint {
  const r = startReader(bytes);
  try {
    return readLeaseCheckpoint(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `etcdserverpb.LeaseCheckpointRequest` */
export interface LeaseCheckpointRequest {
  checkpoints: LeaseCheckpoint[];
}

/** Returns a `LeaseCheckpointRequest` with every field at its default. */
export function newLeaseCheckpointRequest(): LeaseCheckpointRequest {
  return {
    checkpoints: [],
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeLeaseCheckpointRequest(w: Writer, m: Partial<LeaseCheckpointRequest>): void {
  if (m.checkpoints !== undefined) {
    for (let i = m.checkpoints.length - 1; i >= 0; i--) {
      const end = w.mark();
      writeLeaseCheckpoint(w, m.checkpoints[i] as LeaseCheckpoint);
      w.uvarint(end - w.mark());
      w.uvarint(10);
    }
  }
}

/** Returns the encoded message in a new buffer. */
export function encodeLeaseCheckpointRequest(m: Partial<LeaseCheckpointRequest>): Uint8Array {
  const w = startWriter();
  writeLeaseCheckpointRequest(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readLeaseCheckpointRequest(r: Reader, end: number): LeaseCheckpointRequest {
  const m = newLeaseCheckpointRequest();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 10:
        m.checkpoints.push(readLeaseCheckpoint(r, r.lengthEnd()));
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
export function decodeLeaseCheckpointRequest(bytes: Uint8Array): LeaseCheckpointRequest {
  const r = startReader(bytes);
  try {
    return readLeaseCheckpointRequest(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `etcdserverpb.LeaseCheckpointResponse` */
export interface LeaseCheckpointResponse {
  header: ResponseHeader | undefined;
}

/** Returns a `LeaseCheckpointResponse` with every field at its default. */
export function newLeaseCheckpointResponse(): LeaseCheckpointResponse {
  return {
    header: undefined,
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeLeaseCheckpointResponse(w: Writer, m: Partial<LeaseCheckpointResponse>): void {
  if (m.header !== undefined) {
    const end = w.mark();
    writeResponseHeader(w, m.header);
    w.uvarint(end - w.mark());
    w.uvarint(10);
  }
}

/** Returns the encoded message in a new buffer. */
export function encodeLeaseCheckpointResponse(m: Partial<LeaseCheckpointResponse>): Uint8Array {
  const w = startWriter();
  writeLeaseCheckpointResponse(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readLeaseCheckpointResponse(r: Reader, end: number): LeaseCheckpointResponse {
  const m = newLeaseCheckpointResponse();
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
export function decodeLeaseCheckpointResponse(bytes: Uint8Array): LeaseCheckpointResponse {
  const r = startReader(bytes);
  try {
    return readLeaseCheckpointResponse(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `etcdserverpb.LeaseKeepAliveRequest` */
export interface LeaseKeepAliveRequest {
  id: LeaseId;
}

/** Returns a `LeaseKeepAliveRequest` with every field at its default. */
export function newLeaseKeepAliveRequest(): LeaseKeepAliveRequest {
  return {
    id: 0n as LeaseId,
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeLeaseKeepAliveRequest(w: Writer, m: Partial<LeaseKeepAliveRequest>): void {
  w.bigField(8, m.id);
}

/** Returns the encoded message in a new buffer. */
export function encodeLeaseKeepAliveRequest(m: Partial<LeaseKeepAliveRequest>): Uint8Array {
  const w = startWriter();
  writeLeaseKeepAliveRequest(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readLeaseKeepAliveRequest(r: Reader, end: number): LeaseKeepAliveRequest {
  const m = newLeaseKeepAliveRequest();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 8:
        m.id = r.bigInt64() as LeaseId;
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
export function decodeLeaseKeepAliveRequest(bytes: Uint8Array): LeaseKeepAliveRequest {
  const r = startReader(bytes);
  try {
    return readLeaseKeepAliveRequest(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `etcdserverpb.LeaseKeepAliveResponse` */
export interface LeaseKeepAliveResponse {
  header: ResponseHeader | undefined;
  id: LeaseId;
  ttl: number;
}

/** Returns a `LeaseKeepAliveResponse` with every field at its default. */
export function newLeaseKeepAliveResponse(): LeaseKeepAliveResponse {
  return {
    header: undefined,
    id: 0n as LeaseId,
    ttl: 0,
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeLeaseKeepAliveResponse(w: Writer, m: Partial<LeaseKeepAliveResponse>): void {
  w.numberField(24, m.ttl);
  w.bigField(16, m.id);
  if (m.header !== undefined) {
    const end = w.mark();
    writeResponseHeader(w, m.header);
    w.uvarint(end - w.mark());
    w.uvarint(10);
  }
}

/** Returns the encoded message in a new buffer. */
export function encodeLeaseKeepAliveResponse(m: Partial<LeaseKeepAliveResponse>): Uint8Array {
  const w = startWriter();
  writeLeaseKeepAliveResponse(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readLeaseKeepAliveResponse(r: Reader, end: number): LeaseKeepAliveResponse {
  const m = newLeaseKeepAliveResponse();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 10:
        m.header = readResponseHeader(r, r.lengthEnd());
        break;
      case 16:
        m.id = r.bigInt64() as LeaseId;
        break;
      case 24:
        m.ttl = r.int64();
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
export function decodeLeaseKeepAliveResponse(bytes: Uint8Array): LeaseKeepAliveResponse {
  const r = startReader(bytes);
  try {
    return readLeaseKeepAliveResponse(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `etcdserverpb.LeaseTimeToLiveRequest` */
export interface LeaseTimeToLiveRequest {
  id: LeaseId;
  keys: boolean;
}

const fieldsOfLeaseTimeToLiveRequest: FieldTable = [
  [1, "id", "bigInt64"],
  [2, "keys", "bool"],
];

export function newLeaseTimeToLiveRequest(): LeaseTimeToLiveRequest {
  return newByTable(fieldsOfLeaseTimeToLiveRequest);
}

export function writeLeaseTimeToLiveRequest(w: Writer, m: Partial<LeaseTimeToLiveRequest>): void {
  writeByTable(fieldsOfLeaseTimeToLiveRequest, w, m);
}

export function encodeLeaseTimeToLiveRequest(m: Partial<LeaseTimeToLiveRequest>): Uint8Array {
  return encodeByTable(fieldsOfLeaseTimeToLiveRequest, m);
}

export function readLeaseTimeToLiveRequest(r: Reader, end: number): LeaseTimeToLiveRequest {
  return readByTable(fieldsOfLeaseTimeToLiveRequest, r, end);
}

export function decodeLeaseTimeToLiveRequest(bytes: Uint8Array): LeaseTimeToLiveRequest {
  return decodeByTable(fieldsOfLeaseTimeToLiveRequest, bytes);
}

/** `etcdserverpb.LeaseTimeToLiveResponse` */
export interface LeaseTimeToLiveResponse {
  header: ResponseHeader | undefined;
  id: LeaseId;
  ttl: number;
  grantedTtl: number;
  keys: Uint8Array[];
}

const fieldsOfLeaseTimeToLiveResponse: FieldTable = [
  [1, "header", [readResponseHeader, writeResponseHeader]],
  [2, "id", "bigInt64"],
  [3, "ttl", "int64"],
  [4, "grantedTtl", "int64"],
  [5, "keys", "bytes", true],
];

export function newLeaseTimeToLiveResponse(): LeaseTimeToLiveResponse {
  return newByTable(fieldsOfLeaseTimeToLiveResponse);
}

export function writeLeaseTimeToLiveResponse(w: Writer, m: Partial<LeaseTimeToLiveResponse>): void {
  writeByTable(fieldsOfLeaseTimeToLiveResponse, w, m);
}

export function encodeLeaseTimeToLiveResponse(m: Partial<LeaseTimeToLiveResponse>): Uint8Array {
  return encodeByTable(fieldsOfLeaseTimeToLiveResponse, m);
}

export function readLeaseTimeToLiveResponse(r: Reader, end: number): LeaseTimeToLiveResponse {
  return readByTable(fieldsOfLeaseTimeToLiveResponse, r, end);
}

export function decodeLeaseTimeToLiveResponse(bytes: Uint8Array): LeaseTimeToLiveResponse {
  return decodeByTable(fieldsOfLeaseTimeToLiveResponse, bytes);
}

/** `etcdserverpb.LeaseLeasesRequest` */
export interface LeaseLeasesRequest {
}

const fieldsOfLeaseLeasesRequest: FieldTable = [
];

export function newLeaseLeasesRequest(): LeaseLeasesRequest {
  return newByTable(fieldsOfLeaseLeasesRequest);
}

export function writeLeaseLeasesRequest(w: Writer, m: Partial<LeaseLeasesRequest>): void {
  writeByTable(fieldsOfLeaseLeasesRequest, w, m);
}

export function encodeLeaseLeasesRequest(m: Partial<LeaseLeasesRequest>): Uint8Array {
  return encodeByTable(fieldsOfLeaseLeasesRequest, m);
}

export function readLeaseLeasesRequest(r: Reader, end: number): LeaseLeasesRequest {
  return readByTable(fieldsOfLeaseLeasesRequest, r, end);
}

export function decodeLeaseLeasesRequest(bytes: Uint8Array): LeaseLeasesRequest {
  return decodeByTable(fieldsOfLeaseLeasesRequest, bytes);
}

/** `etcdserverpb.LeaseStatus` */
export interface LeaseStatus {
  id: LeaseId;
}

/** Returns a `LeaseStatus` with every field at its default. */
export function newLeaseStatus(): LeaseStatus {
  return {
    id: 0n as LeaseId,
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeLeaseStatus(w: Writer, m: Partial<LeaseStatus>): void {
  w.bigField(8, m.id);
}

/** Returns the encoded message in a new buffer. */
export function encodeLeaseStatus(m: Partial<LeaseStatus>): Uint8Array {
  const w = startWriter();
  writeLeaseStatus(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readLeaseStatus(r: Reader, end: number): LeaseStatus {
  const m = newLeaseStatus();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 8:
        m.id = r.bigInt64() as LeaseId;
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
export function decodeLeaseStatus(bytes: Uint8Array): LeaseStatus {
  const r = startReader(bytes);
  try {
    return readLeaseStatus(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `etcdserverpb.LeaseLeasesResponse` */
export interface LeaseLeasesResponse {
  header: ResponseHeader | undefined;
  leases: LeaseStatus[];
}

const fieldsOfLeaseLeasesResponse: FieldTable = [
  [1, "header", [readResponseHeader, writeResponseHeader]],
  [2, "leases", [readLeaseStatus, writeLeaseStatus], true],
];

export function newLeaseLeasesResponse(): LeaseLeasesResponse {
  return newByTable(fieldsOfLeaseLeasesResponse);
}

export function writeLeaseLeasesResponse(w: Writer, m: Partial<LeaseLeasesResponse>): void {
  writeByTable(fieldsOfLeaseLeasesResponse, w, m);
}

export function encodeLeaseLeasesResponse(m: Partial<LeaseLeasesResponse>): Uint8Array {
  return encodeByTable(fieldsOfLeaseLeasesResponse, m);
}

export function readLeaseLeasesResponse(r: Reader, end: number): LeaseLeasesResponse {
  return readByTable(fieldsOfLeaseLeasesResponse, r, end);
}

export function decodeLeaseLeasesResponse(bytes: Uint8Array): LeaseLeasesResponse {
  return decodeByTable(fieldsOfLeaseLeasesResponse, bytes);
}

/** `etcdserverpb.Member` */
export interface Member {
  id: MemberId;
  name: string;
  peerUrls: string[];
  clientUrls: string[];
  isLearner: boolean;
}

const fieldsOfMember: FieldTable = [
  [1, "id", "bigUint64"],
  [2, "name", "string"],
  [3, "peerUrls", "string", true],
  [4, "clientUrls", "string", true],
  [5, "isLearner", "bool"],
];

export function newMember(): Member {
  return newByTable(fieldsOfMember);
}

export function writeMember(w: Writer, m: Partial<Member>): void {
  writeByTable(fieldsOfMember, w, m);
}

export function encodeMember(m: Partial<Member>): Uint8Array {
  return encodeByTable(fieldsOfMember, m);
}

export function readMember(r: Reader, end: number): Member {
  return readByTable(fieldsOfMember, r, end);
}

export function decodeMember(bytes: Uint8Array): Member {
  return decodeByTable(fieldsOfMember, bytes);
}

/** `etcdserverpb.MemberAddRequest` */
export interface MemberAddRequest {
  peerUrls: string[];
  isLearner: boolean;
}

const fieldsOfMemberAddRequest: FieldTable = [
  [1, "peerUrls", "string", true],
  [2, "isLearner", "bool"],
];

export function newMemberAddRequest(): MemberAddRequest {
  return newByTable(fieldsOfMemberAddRequest);
}

export function writeMemberAddRequest(w: Writer, m: Partial<MemberAddRequest>): void {
  writeByTable(fieldsOfMemberAddRequest, w, m);
}

export function encodeMemberAddRequest(m: Partial<MemberAddRequest>): Uint8Array {
  return encodeByTable(fieldsOfMemberAddRequest, m);
}

export function readMemberAddRequest(r: Reader, end: number): MemberAddRequest {
  return readByTable(fieldsOfMemberAddRequest, r, end);
}

export function decodeMemberAddRequest(bytes: Uint8Array): MemberAddRequest {
  return decodeByTable(fieldsOfMemberAddRequest, bytes);
}

/** `etcdserverpb.MemberAddResponse` */
export interface MemberAddResponse {
  header: ResponseHeader | undefined;
  member: Member | undefined;
  members: Member[];
}

const fieldsOfMemberAddResponse: FieldTable = [
  [1, "header", [readResponseHeader, writeResponseHeader]],
  [2, "member", () => fieldsOfMember],
  [3, "members", () => fieldsOfMember, true],
];

export function newMemberAddResponse(): MemberAddResponse {
  return newByTable(fieldsOfMemberAddResponse);
}

export function writeMemberAddResponse(w: Writer, m: Partial<MemberAddResponse>): void {
  writeByTable(fieldsOfMemberAddResponse, w, m);
}

export function encodeMemberAddResponse(m: Partial<MemberAddResponse>): Uint8Array {
  return encodeByTable(fieldsOfMemberAddResponse, m);
}

export function readMemberAddResponse(r: Reader, end: number): MemberAddResponse {
  return readByTable(fieldsOfMemberAddResponse, r, end);
}

export function decodeMemberAddResponse(bytes: Uint8Array): MemberAddResponse {
  return decodeByTable(fieldsOfMemberAddResponse, bytes);
}

/** `etcdserverpb.MemberRemoveRequest` */
export interface MemberRemoveRequest {
  id: MemberId;
}

const fieldsOfMemberRemoveRequest: FieldTable = [
  [1, "id", "bigUint64"],
];

export function newMemberRemoveRequest(): MemberRemoveRequest {
  return newByTable(fieldsOfMemberRemoveRequest);
}

export function writeMemberRemoveRequest(w: Writer, m: Partial<MemberRemoveRequest>): void {
  writeByTable(fieldsOfMemberRemoveRequest, w, m);
}

export function encodeMemberRemoveRequest(m: Partial<MemberRemoveRequest>): Uint8Array {
  return encodeByTable(fieldsOfMemberRemoveRequest, m);
}

export function readMemberRemoveRequest(r: Reader, end: number): MemberRemoveRequest {
  return readByTable(fieldsOfMemberRemoveRequest, r, end);
}

export function decodeMemberRemoveRequest(bytes: Uint8Array): MemberRemoveRequest {
  return decodeByTable(fieldsOfMemberRemoveRequest, bytes);
}

/** `etcdserverpb.MemberRemoveResponse` */
export interface MemberRemoveResponse {
  header: ResponseHeader | undefined;
  members: Member[];
}

const fieldsOfMemberRemoveResponse: FieldTable = [
  [1, "header", [readResponseHeader, writeResponseHeader]],
  [2, "members", () => fieldsOfMember, true],
];

export function newMemberRemoveResponse(): MemberRemoveResponse {
  return newByTable(fieldsOfMemberRemoveResponse);
}

export function writeMemberRemoveResponse(w: Writer, m: Partial<MemberRemoveResponse>): void {
  writeByTable(fieldsOfMemberRemoveResponse, w, m);
}

export function encodeMemberRemoveResponse(m: Partial<MemberRemoveResponse>): Uint8Array {
  return encodeByTable(fieldsOfMemberRemoveResponse, m);
}

export function readMemberRemoveResponse(r: Reader, end: number): MemberRemoveResponse {
  return readByTable(fieldsOfMemberRemoveResponse, r, end);
}

export function decodeMemberRemoveResponse(bytes: Uint8Array): MemberRemoveResponse {
  return decodeByTable(fieldsOfMemberRemoveResponse, bytes);
}

/** `etcdserverpb.MemberUpdateRequest` */
export interface MemberUpdateRequest {
  id: MemberId;
  peerUrls: string[];
}

const fieldsOfMemberUpdateRequest: FieldTable = [
  [1, "id", "bigUint64"],
  [2, "peerUrls", "string", true],
];

export function newMemberUpdateRequest(): MemberUpdateRequest {
  return newByTable(fieldsOfMemberUpdateRequest);
}

export function writeMemberUpdateRequest(w: Writer, m: Partial<MemberUpdateRequest>): void {
  writeByTable(fieldsOfMemberUpdateRequest, w, m);
}

export function encodeMemberUpdateRequest(m: Partial<MemberUpdateRequest>): Uint8Array {
  return encodeByTable(fieldsOfMemberUpdateRequest, m);
}

export function readMemberUpdateRequest(r: Reader, end: number): MemberUpdateRequest {
  return readByTable(fieldsOfMemberUpdateRequest, r, end);
}

export function decodeMemberUpdateRequest(bytes: Uint8Array): MemberUpdateRequest {
  return decodeByTable(fieldsOfMemberUpdateRequest, bytes);
}

/** `etcdserverpb.MemberUpdateResponse` */
export interface MemberUpdateResponse {
  header: ResponseHeader | undefined;
  members: Member[];
}

const fieldsOfMemberUpdateResponse: FieldTable = [
  [1, "header", [readResponseHeader, writeResponseHeader]],
  [2, "members", () => fieldsOfMember, true],
];

export function newMemberUpdateResponse(): MemberUpdateResponse {
  return newByTable(fieldsOfMemberUpdateResponse);
}

export function writeMemberUpdateResponse(w: Writer, m: Partial<MemberUpdateResponse>): void {
  writeByTable(fieldsOfMemberUpdateResponse, w, m);
}

export function encodeMemberUpdateResponse(m: Partial<MemberUpdateResponse>): Uint8Array {
  return encodeByTable(fieldsOfMemberUpdateResponse, m);
}

export function readMemberUpdateResponse(r: Reader, end: number): MemberUpdateResponse {
  return readByTable(fieldsOfMemberUpdateResponse, r, end);
}

export function decodeMemberUpdateResponse(bytes: Uint8Array): MemberUpdateResponse {
  return decodeByTable(fieldsOfMemberUpdateResponse, bytes);
}

/** `etcdserverpb.MemberListRequest` */
export interface MemberListRequest {
  linearizable: boolean;
}

const fieldsOfMemberListRequest: FieldTable = [
  [1, "linearizable", "bool"],
];

export function newMemberListRequest(): MemberListRequest {
  return newByTable(fieldsOfMemberListRequest);
}

export function writeMemberListRequest(w: Writer, m: Partial<MemberListRequest>): void {
  writeByTable(fieldsOfMemberListRequest, w, m);
}

export function encodeMemberListRequest(m: Partial<MemberListRequest>): Uint8Array {
  return encodeByTable(fieldsOfMemberListRequest, m);
}

export function readMemberListRequest(r: Reader, end: number): MemberListRequest {
  return readByTable(fieldsOfMemberListRequest, r, end);
}

export function decodeMemberListRequest(bytes: Uint8Array): MemberListRequest {
  return decodeByTable(fieldsOfMemberListRequest, bytes);
}

/** `etcdserverpb.MemberListResponse` */
export interface MemberListResponse {
  header: ResponseHeader | undefined;
  members: Member[];
}

const fieldsOfMemberListResponse: FieldTable = [
  [1, "header", [readResponseHeader, writeResponseHeader]],
  [2, "members", () => fieldsOfMember, true],
];

export function newMemberListResponse(): MemberListResponse {
  return newByTable(fieldsOfMemberListResponse);
}

export function writeMemberListResponse(w: Writer, m: Partial<MemberListResponse>): void {
  writeByTable(fieldsOfMemberListResponse, w, m);
}

export function encodeMemberListResponse(m: Partial<MemberListResponse>): Uint8Array {
  return encodeByTable(fieldsOfMemberListResponse, m);
}

export function readMemberListResponse(r: Reader, end: number): MemberListResponse {
  return readByTable(fieldsOfMemberListResponse, r, end);
}

export function decodeMemberListResponse(bytes: Uint8Array): MemberListResponse {
  return decodeByTable(fieldsOfMemberListResponse, bytes);
}

/** `etcdserverpb.MemberPromoteRequest` */
export interface MemberPromoteRequest {
  id: MemberId;
}

const fieldsOfMemberPromoteRequest: FieldTable = [
  [1, "id", "bigUint64"],
];

export function newMemberPromoteRequest(): MemberPromoteRequest {
  return newByTable(fieldsOfMemberPromoteRequest);
}

export function writeMemberPromoteRequest(w: Writer, m: Partial<MemberPromoteRequest>): void {
  writeByTable(fieldsOfMemberPromoteRequest, w, m);
}

export function encodeMemberPromoteRequest(m: Partial<MemberPromoteRequest>): Uint8Array {
  return encodeByTable(fieldsOfMemberPromoteRequest, m);
}

export function readMemberPromoteRequest(r: Reader, end: number): MemberPromoteRequest {
  return readByTable(fieldsOfMemberPromoteRequest, r, end);
}

export function decodeMemberPromoteRequest(bytes: Uint8Array): MemberPromoteRequest {
  return decodeByTable(fieldsOfMemberPromoteRequest, bytes);
}

/** `etcdserverpb.MemberPromoteResponse` */
export interface MemberPromoteResponse {
  header: ResponseHeader | undefined;
  members: Member[];
}

const fieldsOfMemberPromoteResponse: FieldTable = [
  [1, "header", [readResponseHeader, writeResponseHeader]],
  [2, "members", () => fieldsOfMember, true],
];

export function newMemberPromoteResponse(): MemberPromoteResponse {
  return newByTable(fieldsOfMemberPromoteResponse);
}

export function writeMemberPromoteResponse(w: Writer, m: Partial<MemberPromoteResponse>): void {
  writeByTable(fieldsOfMemberPromoteResponse, w, m);
}

export function encodeMemberPromoteResponse(m: Partial<MemberPromoteResponse>): Uint8Array {
  return encodeByTable(fieldsOfMemberPromoteResponse, m);
}

export function readMemberPromoteResponse(r: Reader, end: number): MemberPromoteResponse {
  return readByTable(fieldsOfMemberPromoteResponse, r, end);
}

export function decodeMemberPromoteResponse(bytes: Uint8Array): MemberPromoteResponse {
  return decodeByTable(fieldsOfMemberPromoteResponse, bytes);
}

/** `etcdserverpb.DefragmentRequest` */
export interface DefragmentRequest {
}

const fieldsOfDefragmentRequest: FieldTable = [
];

export function newDefragmentRequest(): DefragmentRequest {
  return newByTable(fieldsOfDefragmentRequest);
}

export function writeDefragmentRequest(w: Writer, m: Partial<DefragmentRequest>): void {
  writeByTable(fieldsOfDefragmentRequest, w, m);
}

export function encodeDefragmentRequest(m: Partial<DefragmentRequest>): Uint8Array {
  return encodeByTable(fieldsOfDefragmentRequest, m);
}

export function readDefragmentRequest(r: Reader, end: number): DefragmentRequest {
  return readByTable(fieldsOfDefragmentRequest, r, end);
}

export function decodeDefragmentRequest(bytes: Uint8Array): DefragmentRequest {
  return decodeByTable(fieldsOfDefragmentRequest, bytes);
}

/** `etcdserverpb.DefragmentResponse` */
export interface DefragmentResponse {
  header: ResponseHeader | undefined;
}

const fieldsOfDefragmentResponse: FieldTable = [
  [1, "header", [readResponseHeader, writeResponseHeader]],
];

export function newDefragmentResponse(): DefragmentResponse {
  return newByTable(fieldsOfDefragmentResponse);
}

export function writeDefragmentResponse(w: Writer, m: Partial<DefragmentResponse>): void {
  writeByTable(fieldsOfDefragmentResponse, w, m);
}

export function encodeDefragmentResponse(m: Partial<DefragmentResponse>): Uint8Array {
  return encodeByTable(fieldsOfDefragmentResponse, m);
}

export function readDefragmentResponse(r: Reader, end: number): DefragmentResponse {
  return readByTable(fieldsOfDefragmentResponse, r, end);
}

export function decodeDefragmentResponse(bytes: Uint8Array): DefragmentResponse {
  return decodeByTable(fieldsOfDefragmentResponse, bytes);
}

/** `etcdserverpb.MoveLeaderRequest` */
export interface MoveLeaderRequest {
  targetId: MemberId;
}

const fieldsOfMoveLeaderRequest: FieldTable = [
  [1, "targetId", "bigUint64"],
];

export function newMoveLeaderRequest(): MoveLeaderRequest {
  return newByTable(fieldsOfMoveLeaderRequest);
}

export function writeMoveLeaderRequest(w: Writer, m: Partial<MoveLeaderRequest>): void {
  writeByTable(fieldsOfMoveLeaderRequest, w, m);
}

export function encodeMoveLeaderRequest(m: Partial<MoveLeaderRequest>): Uint8Array {
  return encodeByTable(fieldsOfMoveLeaderRequest, m);
}

export function readMoveLeaderRequest(r: Reader, end: number): MoveLeaderRequest {
  return readByTable(fieldsOfMoveLeaderRequest, r, end);
}

export function decodeMoveLeaderRequest(bytes: Uint8Array): MoveLeaderRequest {
  return decodeByTable(fieldsOfMoveLeaderRequest, bytes);
}

/** `etcdserverpb.MoveLeaderResponse` */
export interface MoveLeaderResponse {
  header: ResponseHeader | undefined;
}

const fieldsOfMoveLeaderResponse: FieldTable = [
  [1, "header", [readResponseHeader, writeResponseHeader]],
];

export function newMoveLeaderResponse(): MoveLeaderResponse {
  return newByTable(fieldsOfMoveLeaderResponse);
}

export function writeMoveLeaderResponse(w: Writer, m: Partial<MoveLeaderResponse>): void {
  writeByTable(fieldsOfMoveLeaderResponse, w, m);
}

export function encodeMoveLeaderResponse(m: Partial<MoveLeaderResponse>): Uint8Array {
  return encodeByTable(fieldsOfMoveLeaderResponse, m);
}

export function readMoveLeaderResponse(r: Reader, end: number): MoveLeaderResponse {
  return readByTable(fieldsOfMoveLeaderResponse, r, end);
}

export function decodeMoveLeaderResponse(bytes: Uint8Array): MoveLeaderResponse {
  return decodeByTable(fieldsOfMoveLeaderResponse, bytes);
}

/** `etcdserverpb.AlarmType` */
export const AlarmType = {
  NONE: 0,
  NOSPACE: 1,
  CORRUPT: 2,
} as const;

/** `etcdserverpb.AlarmRequest` */
export interface AlarmRequest {
  action: number;
  memberId: MemberId;
  alarm: number;
}

const fieldsOfAlarmRequest: FieldTable = [
  [1, "action", "int32"],
  [2, "memberId", "bigUint64"],
  [3, "alarm", "int32"],
];

export function newAlarmRequest(): AlarmRequest {
  return newByTable(fieldsOfAlarmRequest);
}

export function writeAlarmRequest(w: Writer, m: Partial<AlarmRequest>): void {
  writeByTable(fieldsOfAlarmRequest, w, m);
}

export function encodeAlarmRequest(m: Partial<AlarmRequest>): Uint8Array {
  return encodeByTable(fieldsOfAlarmRequest, m);
}

export function readAlarmRequest(r: Reader, end: number): AlarmRequest {
  return readByTable(fieldsOfAlarmRequest, r, end);
}

export function decodeAlarmRequest(bytes: Uint8Array): AlarmRequest {
  return decodeByTable(fieldsOfAlarmRequest, bytes);
}

/** `etcdserverpb.AlarmRequest.AlarmAction` */
export const AlarmAction = {
  GET: 0,
  ACTIVATE: 1,
  DEACTIVATE: 2,
} as const;

/** `etcdserverpb.AlarmMember` */
export interface AlarmMember {
  memberId: MemberId;
  alarm: number;
}

const fieldsOfAlarmMember: FieldTable = [
  [1, "memberId", "bigUint64"],
  [2, "alarm", "int32"],
];

export function newAlarmMember(): AlarmMember {
  return newByTable(fieldsOfAlarmMember);
}

export function writeAlarmMember(w: Writer, m: Partial<AlarmMember>): void {
  writeByTable(fieldsOfAlarmMember, w, m);
}

export function encodeAlarmMember(m: Partial<AlarmMember>): Uint8Array {
  return encodeByTable(fieldsOfAlarmMember, m);
}

export function readAlarmMember(r: Reader, end: number): AlarmMember {
  return readByTable(fieldsOfAlarmMember, r, end);
}

export function decodeAlarmMember(bytes: Uint8Array): AlarmMember {
  return decodeByTable(fieldsOfAlarmMember, bytes);
}

/** `etcdserverpb.AlarmResponse` */
export interface AlarmResponse {
  header: ResponseHeader | undefined;
  alarms: AlarmMember[];
}

const fieldsOfAlarmResponse: FieldTable = [
  [1, "header", [readResponseHeader, writeResponseHeader]],
  [2, "alarms", () => fieldsOfAlarmMember, true],
];

export function newAlarmResponse(): AlarmResponse {
  return newByTable(fieldsOfAlarmResponse);
}

export function writeAlarmResponse(w: Writer, m: Partial<AlarmResponse>): void {
  writeByTable(fieldsOfAlarmResponse, w, m);
}

export function encodeAlarmResponse(m: Partial<AlarmResponse>): Uint8Array {
  return encodeByTable(fieldsOfAlarmResponse, m);
}

export function readAlarmResponse(r: Reader, end: number): AlarmResponse {
  return readByTable(fieldsOfAlarmResponse, r, end);
}

export function decodeAlarmResponse(bytes: Uint8Array): AlarmResponse {
  return decodeByTable(fieldsOfAlarmResponse, bytes);
}

/** `etcdserverpb.DowngradeRequest` */
export interface DowngradeRequest {
  action: number;
  version: string;
}

const fieldsOfDowngradeRequest: FieldTable = [
  [1, "action", "int32"],
  [2, "version", "string"],
];

export function newDowngradeRequest(): DowngradeRequest {
  return newByTable(fieldsOfDowngradeRequest);
}

export function writeDowngradeRequest(w: Writer, m: Partial<DowngradeRequest>): void {
  writeByTable(fieldsOfDowngradeRequest, w, m);
}

export function encodeDowngradeRequest(m: Partial<DowngradeRequest>): Uint8Array {
  return encodeByTable(fieldsOfDowngradeRequest, m);
}

export function readDowngradeRequest(r: Reader, end: number): DowngradeRequest {
  return readByTable(fieldsOfDowngradeRequest, r, end);
}

export function decodeDowngradeRequest(bytes: Uint8Array): DowngradeRequest {
  return decodeByTable(fieldsOfDowngradeRequest, bytes);
}

/** `etcdserverpb.DowngradeRequest.DowngradeAction` */
export const DowngradeAction = {
  VALIDATE: 0,
  ENABLE: 1,
  CANCEL: 2,
} as const;

/** `etcdserverpb.DowngradeResponse` */
export interface DowngradeResponse {
  header: ResponseHeader | undefined;
  version: string;
}

const fieldsOfDowngradeResponse: FieldTable = [
  [1, "header", [readResponseHeader, writeResponseHeader]],
  [2, "version", "string"],
];

export function newDowngradeResponse(): DowngradeResponse {
  return newByTable(fieldsOfDowngradeResponse);
}

export function writeDowngradeResponse(w: Writer, m: Partial<DowngradeResponse>): void {
  writeByTable(fieldsOfDowngradeResponse, w, m);
}

export function encodeDowngradeResponse(m: Partial<DowngradeResponse>): Uint8Array {
  return encodeByTable(fieldsOfDowngradeResponse, m);
}

export function readDowngradeResponse(r: Reader, end: number): DowngradeResponse {
  return readByTable(fieldsOfDowngradeResponse, r, end);
}

export function decodeDowngradeResponse(bytes: Uint8Array): DowngradeResponse {
  return decodeByTable(fieldsOfDowngradeResponse, bytes);
}

/** `etcdserverpb.DowngradeVersionTestRequest` */
export interface DowngradeVersionTestRequest {
  ver: string;
}

const fieldsOfDowngradeVersionTestRequest: FieldTable = [
  [1, "ver", "string"],
];

export function newDowngradeVersionTestRequest(): DowngradeVersionTestRequest {
  return newByTable(fieldsOfDowngradeVersionTestRequest);
}

export function writeDowngradeVersionTestRequest(w: Writer, m: Partial<DowngradeVersionTestRequest>): void {
  writeByTable(fieldsOfDowngradeVersionTestRequest, w, m);
}

export function encodeDowngradeVersionTestRequest(m: Partial<DowngradeVersionTestRequest>): Uint8Array {
  return encodeByTable(fieldsOfDowngradeVersionTestRequest, m);
}

export function readDowngradeVersionTestRequest(r: Reader, end: number): DowngradeVersionTestRequest {
  return readByTable(fieldsOfDowngradeVersionTestRequest, r, end);
}

export function decodeDowngradeVersionTestRequest(bytes: Uint8Array): DowngradeVersionTestRequest {
  return decodeByTable(fieldsOfDowngradeVersionTestRequest, bytes);
}

/** `etcdserverpb.StatusRequest` */
export interface StatusRequest {
}

const fieldsOfStatusRequest: FieldTable = [
];

export function newStatusRequest(): StatusRequest {
  return newByTable(fieldsOfStatusRequest);
}

export function writeStatusRequest(w: Writer, m: Partial<StatusRequest>): void {
  writeByTable(fieldsOfStatusRequest, w, m);
}

export function encodeStatusRequest(m: Partial<StatusRequest>): Uint8Array {
  return encodeByTable(fieldsOfStatusRequest, m);
}

export function readStatusRequest(r: Reader, end: number): StatusRequest {
  return readByTable(fieldsOfStatusRequest, r, end);
}

export function decodeStatusRequest(bytes: Uint8Array): StatusRequest {
  return decodeByTable(fieldsOfStatusRequest, bytes);
}

/** `etcdserverpb.StatusResponse` */
export interface StatusResponse {
  header: ResponseHeader | undefined;
  version: string;
  dbSize: number;
  leader: MemberId;
  raftIndex: number;
  raftTerm: number;
  raftAppliedIndex: number;
  errors: string[];
  dbSizeInUse: number;
  isLearner: boolean;
  storageVersion: string;
  dbSizeQuota: bigint;
  downgradeInfo: DowngradeInfo | undefined;
}

const fieldsOfStatusResponse: FieldTable = [
  [1, "header", [readResponseHeader, writeResponseHeader]],
  [2, "version", "string"],
  [3, "dbSize", "int64"],
  [4, "leader", "bigUint64"],
  [5, "raftIndex", "uint64"],
  [6, "raftTerm", "uint64"],
  [7, "raftAppliedIndex", "uint64"],
  [8, "errors", "string", true],
  [9, "dbSizeInUse", "int64"],
  [10, "isLearner", "bool"],
  [11, "storageVersion", "string"],
  [12, "dbSizeQuota", "bigInt64"],
  [13, "downgradeInfo", () => fieldsOfDowngradeInfo],
];

export function newStatusResponse(): StatusResponse {
  return newByTable(fieldsOfStatusResponse);
}

export function writeStatusResponse(w: Writer, m: Partial<StatusResponse>): void {
  writeByTable(fieldsOfStatusResponse, w, m);
}

export function encodeStatusResponse(m: Partial<StatusResponse>): Uint8Array {
  return encodeByTable(fieldsOfStatusResponse, m);
}

export function readStatusResponse(r: Reader, end: number): StatusResponse {
  return readByTable(fieldsOfStatusResponse, r, end);
}

export function decodeStatusResponse(bytes: Uint8Array): StatusResponse {
  return decodeByTable(fieldsOfStatusResponse, bytes);
}

/** `etcdserverpb.DowngradeInfo` */
export interface DowngradeInfo {
  enabled: boolean;
  targetVersion: string;
}

const fieldsOfDowngradeInfo: FieldTable = [
  [1, "enabled", "bool"],
  [2, "targetVersion", "string"],
];

export function newDowngradeInfo(): DowngradeInfo {
  return newByTable(fieldsOfDowngradeInfo);
}

export function writeDowngradeInfo(w: Writer, m: Partial<DowngradeInfo>): void {
  writeByTable(fieldsOfDowngradeInfo, w, m);
}

export function encodeDowngradeInfo(m: Partial<DowngradeInfo>): Uint8Array {
  return encodeByTable(fieldsOfDowngradeInfo, m);
}

export function readDowngradeInfo(r: Reader, end: number): DowngradeInfo {
  return readByTable(fieldsOfDowngradeInfo, r, end);
}

export function decodeDowngradeInfo(bytes: Uint8Array): DowngradeInfo {
  return decodeByTable(fieldsOfDowngradeInfo, bytes);
}

/** `etcdserverpb.AuthEnableRequest` */
export interface AuthEnableRequest {
}

const fieldsOfAuthEnableRequest: FieldTable = [
];

export function newAuthEnableRequest(): AuthEnableRequest {
  return newByTable(fieldsOfAuthEnableRequest);
}

export function writeAuthEnableRequest(w: Writer, m: Partial<AuthEnableRequest>): void {
  writeByTable(fieldsOfAuthEnableRequest, w, m);
}

export function encodeAuthEnableRequest(m: Partial<AuthEnableRequest>): Uint8Array {
  return encodeByTable(fieldsOfAuthEnableRequest, m);
}

export function readAuthEnableRequest(r: Reader, end: number): AuthEnableRequest {
  return readByTable(fieldsOfAuthEnableRequest, r, end);
}

export function decodeAuthEnableRequest(bytes: Uint8Array): AuthEnableRequest {
  return decodeByTable(fieldsOfAuthEnableRequest, bytes);
}

/** `etcdserverpb.AuthDisableRequest` */
export interface AuthDisableRequest {
}

const fieldsOfAuthDisableRequest: FieldTable = [
];

export function newAuthDisableRequest(): AuthDisableRequest {
  return newByTable(fieldsOfAuthDisableRequest);
}

export function writeAuthDisableRequest(w: Writer, m: Partial<AuthDisableRequest>): void {
  writeByTable(fieldsOfAuthDisableRequest, w, m);
}

export function encodeAuthDisableRequest(m: Partial<AuthDisableRequest>): Uint8Array {
  return encodeByTable(fieldsOfAuthDisableRequest, m);
}

export function readAuthDisableRequest(r: Reader, end: number): AuthDisableRequest {
  return readByTable(fieldsOfAuthDisableRequest, r, end);
}

export function decodeAuthDisableRequest(bytes: Uint8Array): AuthDisableRequest {
  return decodeByTable(fieldsOfAuthDisableRequest, bytes);
}

/** `etcdserverpb.AuthStatusRequest` */
export interface AuthStatusRequest {
}

const fieldsOfAuthStatusRequest: FieldTable = [
];

export function newAuthStatusRequest(): AuthStatusRequest {
  return newByTable(fieldsOfAuthStatusRequest);
}

export function writeAuthStatusRequest(w: Writer, m: Partial<AuthStatusRequest>): void {
  writeByTable(fieldsOfAuthStatusRequest, w, m);
}

export function encodeAuthStatusRequest(m: Partial<AuthStatusRequest>): Uint8Array {
  return encodeByTable(fieldsOfAuthStatusRequest, m);
}

export function readAuthStatusRequest(r: Reader, end: number): AuthStatusRequest {
  return readByTable(fieldsOfAuthStatusRequest, r, end);
}

export function decodeAuthStatusRequest(bytes: Uint8Array): AuthStatusRequest {
  return decodeByTable(fieldsOfAuthStatusRequest, bytes);
}

/** `etcdserverpb.AuthenticateRequest` */
export interface AuthenticateRequest {
  name: string;
  password: string;
}

const fieldsOfAuthenticateRequest: FieldTable = [
  [1, "name", "string"],
  [2, "password", "string"],
];

export function newAuthenticateRequest(): AuthenticateRequest {
  return newByTable(fieldsOfAuthenticateRequest);
}

export function writeAuthenticateRequest(w: Writer, m: Partial<AuthenticateRequest>): void {
  writeByTable(fieldsOfAuthenticateRequest, w, m);
}

export function encodeAuthenticateRequest(m: Partial<AuthenticateRequest>): Uint8Array {
  return encodeByTable(fieldsOfAuthenticateRequest, m);
}

export function readAuthenticateRequest(r: Reader, end: number): AuthenticateRequest {
  return readByTable(fieldsOfAuthenticateRequest, r, end);
}

export function decodeAuthenticateRequest(bytes: Uint8Array): AuthenticateRequest {
  return decodeByTable(fieldsOfAuthenticateRequest, bytes);
}

/** `etcdserverpb.AuthUserAddRequest` */
export interface AuthUserAddRequest {
  name: string;
  password: string;
  options: UserAddOptions | undefined;
  hashedPassword: string;
}

const fieldsOfAuthUserAddRequest: FieldTable = [
  [1, "name", "string"],
  [2, "password", "string"],
  [3, "options", [readUserAddOptions, writeUserAddOptions]],
  [4, "hashedPassword", "string"],
];

export function newAuthUserAddRequest(): AuthUserAddRequest {
  return newByTable(fieldsOfAuthUserAddRequest);
}

export function writeAuthUserAddRequest(w: Writer, m: Partial<AuthUserAddRequest>): void {
  writeByTable(fieldsOfAuthUserAddRequest, w, m);
}

export function encodeAuthUserAddRequest(m: Partial<AuthUserAddRequest>): Uint8Array {
  return encodeByTable(fieldsOfAuthUserAddRequest, m);
}

export function readAuthUserAddRequest(r: Reader, end: number): AuthUserAddRequest {
  return readByTable(fieldsOfAuthUserAddRequest, r, end);
}

export function decodeAuthUserAddRequest(bytes: Uint8Array): AuthUserAddRequest {
  return decodeByTable(fieldsOfAuthUserAddRequest, bytes);
}

/** `etcdserverpb.AuthUserGetRequest` */
export interface AuthUserGetRequest {
  name: string;
}

const fieldsOfAuthUserGetRequest: FieldTable = [
  [1, "name", "string"],
];

export function newAuthUserGetRequest(): AuthUserGetRequest {
  return newByTable(fieldsOfAuthUserGetRequest);
}

export function writeAuthUserGetRequest(w: Writer, m: Partial<AuthUserGetRequest>): void {
  writeByTable(fieldsOfAuthUserGetRequest, w, m);
}

export function encodeAuthUserGetRequest(m: Partial<AuthUserGetRequest>): Uint8Array {
  return encodeByTable(fieldsOfAuthUserGetRequest, m);
}

export function readAuthUserGetRequest(r: Reader, end: number): AuthUserGetRequest {
  return readByTable(fieldsOfAuthUserGetRequest, r, end);
}

export function decodeAuthUserGetRequest(bytes: Uint8Array): AuthUserGetRequest {
  return decodeByTable(fieldsOfAuthUserGetRequest, bytes);
}

/** `etcdserverpb.AuthUserDeleteRequest` */
export interface AuthUserDeleteRequest {
  name: string;
}

const fieldsOfAuthUserDeleteRequest: FieldTable = [
  [1, "name", "string"],
];

export function newAuthUserDeleteRequest(): AuthUserDeleteRequest {
  return newByTable(fieldsOfAuthUserDeleteRequest);
}

export function writeAuthUserDeleteRequest(w: Writer, m: Partial<AuthUserDeleteRequest>): void {
  writeByTable(fieldsOfAuthUserDeleteRequest, w, m);
}

export function encodeAuthUserDeleteRequest(m: Partial<AuthUserDeleteRequest>): Uint8Array {
  return encodeByTable(fieldsOfAuthUserDeleteRequest, m);
}

export function readAuthUserDeleteRequest(r: Reader, end: number): AuthUserDeleteRequest {
  return readByTable(fieldsOfAuthUserDeleteRequest, r, end);
}

export function decodeAuthUserDeleteRequest(bytes: Uint8Array): AuthUserDeleteRequest {
  return decodeByTable(fieldsOfAuthUserDeleteRequest, bytes);
}

/** `etcdserverpb.AuthUserChangePasswordRequest` */
export interface AuthUserChangePasswordRequest {
  name: string;
  password: string;
  hashedPassword: string;
}

const fieldsOfAuthUserChangePasswordRequest: FieldTable = [
  [1, "name", "string"],
  [2, "password", "string"],
  [3, "hashedPassword", "string"],
];

export function newAuthUserChangePasswordRequest(): AuthUserChangePasswordRequest {
  return newByTable(fieldsOfAuthUserChangePasswordRequest);
}

export function writeAuthUserChangePasswordRequest(w: Writer, m: Partial<AuthUserChangePasswordRequest>): void {
  writeByTable(fieldsOfAuthUserChangePasswordRequest, w, m);
}

export function encodeAuthUserChangePasswordRequest(m: Partial<AuthUserChangePasswordRequest>): Uint8Array {
  return encodeByTable(fieldsOfAuthUserChangePasswordRequest, m);
}

export function readAuthUserChangePasswordRequest(r: Reader, end: number): AuthUserChangePasswordRequest {
  return readByTable(fieldsOfAuthUserChangePasswordRequest, r, end);
}

export function decodeAuthUserChangePasswordRequest(bytes: Uint8Array): AuthUserChangePasswordRequest {
  return decodeByTable(fieldsOfAuthUserChangePasswordRequest, bytes);
}

/** `etcdserverpb.AuthUserGrantRoleRequest` */
export interface AuthUserGrantRoleRequest {
  user: string;
  role: string;
}

const fieldsOfAuthUserGrantRoleRequest: FieldTable = [
  [1, "user", "string"],
  [2, "role", "string"],
];

export function newAuthUserGrantRoleRequest(): AuthUserGrantRoleRequest {
  return newByTable(fieldsOfAuthUserGrantRoleRequest);
}

export function writeAuthUserGrantRoleRequest(w: Writer, m: Partial<AuthUserGrantRoleRequest>): void {
  writeByTable(fieldsOfAuthUserGrantRoleRequest, w, m);
}

export function encodeAuthUserGrantRoleRequest(m: Partial<AuthUserGrantRoleRequest>): Uint8Array {
  return encodeByTable(fieldsOfAuthUserGrantRoleRequest, m);
}

export function readAuthUserGrantRoleRequest(r: Reader, end: number): AuthUserGrantRoleRequest {
  return readByTable(fieldsOfAuthUserGrantRoleRequest, r, end);
}

export function decodeAuthUserGrantRoleRequest(bytes: Uint8Array): AuthUserGrantRoleRequest {
  return decodeByTable(fieldsOfAuthUserGrantRoleRequest, bytes);
}

/** `etcdserverpb.AuthUserRevokeRoleRequest` */
export interface AuthUserRevokeRoleRequest {
  name: string;
  role: string;
}

const fieldsOfAuthUserRevokeRoleRequest: FieldTable = [
  [1, "name", "string"],
  [2, "role", "string"],
];

export function newAuthUserRevokeRoleRequest(): AuthUserRevokeRoleRequest {
  return newByTable(fieldsOfAuthUserRevokeRoleRequest);
}

export function writeAuthUserRevokeRoleRequest(w: Writer, m: Partial<AuthUserRevokeRoleRequest>): void {
  writeByTable(fieldsOfAuthUserRevokeRoleRequest, w, m);
}

export function encodeAuthUserRevokeRoleRequest(m: Partial<AuthUserRevokeRoleRequest>): Uint8Array {
  return encodeByTable(fieldsOfAuthUserRevokeRoleRequest, m);
}

export function readAuthUserRevokeRoleRequest(r: Reader, end: number): AuthUserRevokeRoleRequest {
  return readByTable(fieldsOfAuthUserRevokeRoleRequest, r, end);
}

export function decodeAuthUserRevokeRoleRequest(bytes: Uint8Array): AuthUserRevokeRoleRequest {
  return decodeByTable(fieldsOfAuthUserRevokeRoleRequest, bytes);
}

/** `etcdserverpb.AuthRoleAddRequest` */
export interface AuthRoleAddRequest {
  name: string;
}

const fieldsOfAuthRoleAddRequest: FieldTable = [
  [1, "name", "string"],
];

export function newAuthRoleAddRequest(): AuthRoleAddRequest {
  return newByTable(fieldsOfAuthRoleAddRequest);
}

export function writeAuthRoleAddRequest(w: Writer, m: Partial<AuthRoleAddRequest>): void {
  writeByTable(fieldsOfAuthRoleAddRequest, w, m);
}

export function encodeAuthRoleAddRequest(m: Partial<AuthRoleAddRequest>): Uint8Array {
  return encodeByTable(fieldsOfAuthRoleAddRequest, m);
}

export function readAuthRoleAddRequest(r: Reader, end: number): AuthRoleAddRequest {
  return readByTable(fieldsOfAuthRoleAddRequest, r, end);
}

export function decodeAuthRoleAddRequest(bytes: Uint8Array): AuthRoleAddRequest {
  return decodeByTable(fieldsOfAuthRoleAddRequest, bytes);
}

/** `etcdserverpb.AuthRoleGetRequest` */
export interface AuthRoleGetRequest {
  role: string;
}

const fieldsOfAuthRoleGetRequest: FieldTable = [
  [1, "role", "string"],
];

export function newAuthRoleGetRequest(): AuthRoleGetRequest {
  return newByTable(fieldsOfAuthRoleGetRequest);
}

export function writeAuthRoleGetRequest(w: Writer, m: Partial<AuthRoleGetRequest>): void {
  writeByTable(fieldsOfAuthRoleGetRequest, w, m);
}

export function encodeAuthRoleGetRequest(m: Partial<AuthRoleGetRequest>): Uint8Array {
  return encodeByTable(fieldsOfAuthRoleGetRequest, m);
}

export function readAuthRoleGetRequest(r: Reader, end: number): AuthRoleGetRequest {
  return readByTable(fieldsOfAuthRoleGetRequest, r, end);
}

export function decodeAuthRoleGetRequest(bytes: Uint8Array): AuthRoleGetRequest {
  return decodeByTable(fieldsOfAuthRoleGetRequest, bytes);
}

/** `etcdserverpb.AuthUserListRequest` */
export interface AuthUserListRequest {
}

const fieldsOfAuthUserListRequest: FieldTable = [
];

export function newAuthUserListRequest(): AuthUserListRequest {
  return newByTable(fieldsOfAuthUserListRequest);
}

export function writeAuthUserListRequest(w: Writer, m: Partial<AuthUserListRequest>): void {
  writeByTable(fieldsOfAuthUserListRequest, w, m);
}

export function encodeAuthUserListRequest(m: Partial<AuthUserListRequest>): Uint8Array {
  return encodeByTable(fieldsOfAuthUserListRequest, m);
}

export function readAuthUserListRequest(r: Reader, end: number): AuthUserListRequest {
  return readByTable(fieldsOfAuthUserListRequest, r, end);
}

export function decodeAuthUserListRequest(bytes: Uint8Array): AuthUserListRequest {
  return decodeByTable(fieldsOfAuthUserListRequest, bytes);
}

/** `etcdserverpb.AuthRoleListRequest` */
export interface AuthRoleListRequest {
}

const fieldsOfAuthRoleListRequest: FieldTable = [
];

export function newAuthRoleListRequest(): AuthRoleListRequest {
  return newByTable(fieldsOfAuthRoleListRequest);
}

export function writeAuthRoleListRequest(w: Writer, m: Partial<AuthRoleListRequest>): void {
  writeByTable(fieldsOfAuthRoleListRequest, w, m);
}

export function encodeAuthRoleListRequest(m: Partial<AuthRoleListRequest>): Uint8Array {
  return encodeByTable(fieldsOfAuthRoleListRequest, m);
}

export function readAuthRoleListRequest(r: Reader, end: number): AuthRoleListRequest {
  return readByTable(fieldsOfAuthRoleListRequest, r, end);
}

export function decodeAuthRoleListRequest(bytes: Uint8Array): AuthRoleListRequest {
  return decodeByTable(fieldsOfAuthRoleListRequest, bytes);
}

/** `etcdserverpb.AuthRoleDeleteRequest` */
export interface AuthRoleDeleteRequest {
  role: string;
}

const fieldsOfAuthRoleDeleteRequest: FieldTable = [
  [1, "role", "string"],
];

export function newAuthRoleDeleteRequest(): AuthRoleDeleteRequest {
  return newByTable(fieldsOfAuthRoleDeleteRequest);
}

export function writeAuthRoleDeleteRequest(w: Writer, m: Partial<AuthRoleDeleteRequest>): void {
  writeByTable(fieldsOfAuthRoleDeleteRequest, w, m);
}

export function encodeAuthRoleDeleteRequest(m: Partial<AuthRoleDeleteRequest>): Uint8Array {
  return encodeByTable(fieldsOfAuthRoleDeleteRequest, m);
}

export function readAuthRoleDeleteRequest(r: Reader, end: number): AuthRoleDeleteRequest {
  return readByTable(fieldsOfAuthRoleDeleteRequest, r, end);
}

export function decodeAuthRoleDeleteRequest(bytes: Uint8Array): AuthRoleDeleteRequest {
  return decodeByTable(fieldsOfAuthRoleDeleteRequest, bytes);
}

/** `etcdserverpb.AuthRoleGrantPermissionRequest` */
export interface AuthRoleGrantPermissionRequest {
  name: string;
  perm: Permission | undefined;
}

const fieldsOfAuthRoleGrantPermissionRequest: FieldTable = [
  [1, "name", "string"],
  [2, "perm", [readPermission, writePermission]],
];

export function newAuthRoleGrantPermissionRequest(): AuthRoleGrantPermissionRequest {
  return newByTable(fieldsOfAuthRoleGrantPermissionRequest);
}

export function writeAuthRoleGrantPermissionRequest(w: Writer, m: Partial<AuthRoleGrantPermissionRequest>): void {
  writeByTable(fieldsOfAuthRoleGrantPermissionRequest, w, m);
}

export function encodeAuthRoleGrantPermissionRequest(m: Partial<AuthRoleGrantPermissionRequest>): Uint8Array {
  return encodeByTable(fieldsOfAuthRoleGrantPermissionRequest, m);
}

export function readAuthRoleGrantPermissionRequest(r: Reader, end: number): AuthRoleGrantPermissionRequest {
  return readByTable(fieldsOfAuthRoleGrantPermissionRequest, r, end);
}

export function decodeAuthRoleGrantPermissionRequest(bytes: Uint8Array): AuthRoleGrantPermissionRequest {
  return decodeByTable(fieldsOfAuthRoleGrantPermissionRequest, bytes);
}

/** `etcdserverpb.AuthRoleRevokePermissionRequest` */
export interface AuthRoleRevokePermissionRequest {
  role: string;
  key: Uint8Array;
  rangeEnd: Uint8Array;
}

const fieldsOfAuthRoleRevokePermissionRequest: FieldTable = [
  [1, "role", "string"],
  [2, "key", "bytes"],
  [3, "rangeEnd", "bytes"],
];

export function newAuthRoleRevokePermissionRequest(): AuthRoleRevokePermissionRequest {
  return newByTable(fieldsOfAuthRoleRevokePermissionRequest);
}

export function writeAuthRoleRevokePermissionRequest(w: Writer, m: Partial<AuthRoleRevokePermissionRequest>): void {
  writeByTable(fieldsOfAuthRoleRevokePermissionRequest, w, m);
}

export function encodeAuthRoleRevokePermissionRequest(m: Partial<AuthRoleRevokePermissionRequest>): Uint8Array {
  return encodeByTable(fieldsOfAuthRoleRevokePermissionRequest, m);
}

export function readAuthRoleRevokePermissionRequest(r: Reader, end: number): AuthRoleRevokePermissionRequest {
  return readByTable(fieldsOfAuthRoleRevokePermissionRequest, r, end);
}

export function decodeAuthRoleRevokePermissionRequest(bytes: Uint8Array): AuthRoleRevokePermissionRequest {
  return decodeByTable(fieldsOfAuthRoleRevokePermissionRequest, bytes);
}

/** `etcdserverpb.AuthEnableResponse` */
export interface AuthEnableResponse {
  header: ResponseHeader | undefined;
}

const fieldsOfAuthEnableResponse: FieldTable = [
  [1, "header", [readResponseHeader, writeResponseHeader]],
];

export function newAuthEnableResponse(): AuthEnableResponse {
  return newByTable(fieldsOfAuthEnableResponse);
}

export function writeAuthEnableResponse(w: Writer, m: Partial<AuthEnableResponse>): void {
  writeByTable(fieldsOfAuthEnableResponse, w, m);
}

export function encodeAuthEnableResponse(m: Partial<AuthEnableResponse>): Uint8Array {
  return encodeByTable(fieldsOfAuthEnableResponse, m);
}

export function readAuthEnableResponse(r: Reader, end: number): AuthEnableResponse {
  return readByTable(fieldsOfAuthEnableResponse, r, end);
}

export function decodeAuthEnableResponse(bytes: Uint8Array): AuthEnableResponse {
  return decodeByTable(fieldsOfAuthEnableResponse, bytes);
}

/** `etcdserverpb.AuthDisableResponse` */
export interface AuthDisableResponse {
  header: ResponseHeader | undefined;
}

const fieldsOfAuthDisableResponse: FieldTable = [
  [1, "header", [readResponseHeader, writeResponseHeader]],
];

export function newAuthDisableResponse(): AuthDisableResponse {
  return newByTable(fieldsOfAuthDisableResponse);
}

export function writeAuthDisableResponse(w: Writer, m: Partial<AuthDisableResponse>): void {
  writeByTable(fieldsOfAuthDisableResponse, w, m);
}

export function encodeAuthDisableResponse(m: Partial<AuthDisableResponse>): Uint8Array {
  return encodeByTable(fieldsOfAuthDisableResponse, m);
}

export function readAuthDisableResponse(r: Reader, end: number): AuthDisableResponse {
  return readByTable(fieldsOfAuthDisableResponse, r, end);
}

export function decodeAuthDisableResponse(bytes: Uint8Array): AuthDisableResponse {
  return decodeByTable(fieldsOfAuthDisableResponse, bytes);
}

/** `etcdserverpb.AuthStatusResponse` */
export interface AuthStatusResponse {
  header: ResponseHeader | undefined;
  enabled: boolean;
  authRevision: number;
}

const fieldsOfAuthStatusResponse: FieldTable = [
  [1, "header", [readResponseHeader, writeResponseHeader]],
  [2, "enabled", "bool"],
  [3, "authRevision", "uint64"],
];

export function newAuthStatusResponse(): AuthStatusResponse {
  return newByTable(fieldsOfAuthStatusResponse);
}

export function writeAuthStatusResponse(w: Writer, m: Partial<AuthStatusResponse>): void {
  writeByTable(fieldsOfAuthStatusResponse, w, m);
}

export function encodeAuthStatusResponse(m: Partial<AuthStatusResponse>): Uint8Array {
  return encodeByTable(fieldsOfAuthStatusResponse, m);
}

export function readAuthStatusResponse(r: Reader, end: number): AuthStatusResponse {
  return readByTable(fieldsOfAuthStatusResponse, r, end);
}

export function decodeAuthStatusResponse(bytes: Uint8Array): AuthStatusResponse {
  return decodeByTable(fieldsOfAuthStatusResponse, bytes);
}

/** `etcdserverpb.AuthenticateResponse` */
export interface AuthenticateResponse {
  header: ResponseHeader | undefined;
  token: string;
}

const fieldsOfAuthenticateResponse: FieldTable = [
  [1, "header", [readResponseHeader, writeResponseHeader]],
  [2, "token", "string"],
];

export function newAuthenticateResponse(): AuthenticateResponse {
  return newByTable(fieldsOfAuthenticateResponse);
}

export function writeAuthenticateResponse(w: Writer, m: Partial<AuthenticateResponse>): void {
  writeByTable(fieldsOfAuthenticateResponse, w, m);
}

export function encodeAuthenticateResponse(m: Partial<AuthenticateResponse>): Uint8Array {
  return encodeByTable(fieldsOfAuthenticateResponse, m);
}

export function readAuthenticateResponse(r: Reader, end: number): AuthenticateResponse {
  return readByTable(fieldsOfAuthenticateResponse, r, end);
}

export function decodeAuthenticateResponse(bytes: Uint8Array): AuthenticateResponse {
  return decodeByTable(fieldsOfAuthenticateResponse, bytes);
}

/** `etcdserverpb.AuthUserAddResponse` */
export interface AuthUserAddResponse {
  header: ResponseHeader | undefined;
}

const fieldsOfAuthUserAddResponse: FieldTable = [
  [1, "header", [readResponseHeader, writeResponseHeader]],
];

export function newAuthUserAddResponse(): AuthUserAddResponse {
  return newByTable(fieldsOfAuthUserAddResponse);
}

export function writeAuthUserAddResponse(w: Writer, m: Partial<AuthUserAddResponse>): void {
  writeByTable(fieldsOfAuthUserAddResponse, w, m);
}

export function encodeAuthUserAddResponse(m: Partial<AuthUserAddResponse>): Uint8Array {
  return encodeByTable(fieldsOfAuthUserAddResponse, m);
}

export function readAuthUserAddResponse(r: Reader, end: number): AuthUserAddResponse {
  return readByTable(fieldsOfAuthUserAddResponse, r, end);
}

export function decodeAuthUserAddResponse(bytes: Uint8Array): AuthUserAddResponse {
  return decodeByTable(fieldsOfAuthUserAddResponse, bytes);
}

/** `etcdserverpb.AuthUserGetResponse` */
export interface AuthUserGetResponse {
  header: ResponseHeader | undefined;
  roles: string[];
}

const fieldsOfAuthUserGetResponse: FieldTable = [
  [1, "header", [readResponseHeader, writeResponseHeader]],
  [2, "roles", "string", true],
];

export function newAuthUserGetResponse(): AuthUserGetResponse {
  return newByTable(fieldsOfAuthUserGetResponse);
}

export function writeAuthUserGetResponse(w: Writer, m: Partial<AuthUserGetResponse>): void {
  writeByTable(fieldsOfAuthUserGetResponse, w, m);
}

export function encodeAuthUserGetResponse(m: Partial<AuthUserGetResponse>): Uint8Array {
  return encodeByTable(fieldsOfAuthUserGetResponse, m);
}

export function readAuthUserGetResponse(r: Reader, end: number): AuthUserGetResponse {
  return readByTable(fieldsOfAuthUserGetResponse, r, end);
}

export function decodeAuthUserGetResponse(bytes: Uint8Array): AuthUserGetResponse {
  return decodeByTable(fieldsOfAuthUserGetResponse, bytes);
}

/** `etcdserverpb.AuthUserDeleteResponse` */
export interface AuthUserDeleteResponse {
  header: ResponseHeader | undefined;
}

const fieldsOfAuthUserDeleteResponse: FieldTable = [
  [1, "header", [readResponseHeader, writeResponseHeader]],
];

export function newAuthUserDeleteResponse(): AuthUserDeleteResponse {
  return newByTable(fieldsOfAuthUserDeleteResponse);
}

export function writeAuthUserDeleteResponse(w: Writer, m: Partial<AuthUserDeleteResponse>): void {
  writeByTable(fieldsOfAuthUserDeleteResponse, w, m);
}

export function encodeAuthUserDeleteResponse(m: Partial<AuthUserDeleteResponse>): Uint8Array {
  return encodeByTable(fieldsOfAuthUserDeleteResponse, m);
}

export function readAuthUserDeleteResponse(r: Reader, end: number): AuthUserDeleteResponse {
  return readByTable(fieldsOfAuthUserDeleteResponse, r, end);
}

export function decodeAuthUserDeleteResponse(bytes: Uint8Array): AuthUserDeleteResponse {
  return decodeByTable(fieldsOfAuthUserDeleteResponse, bytes);
}

/** `etcdserverpb.AuthUserChangePasswordResponse` */
export interface AuthUserChangePasswordResponse {
  header: ResponseHeader | undefined;
}

const fieldsOfAuthUserChangePasswordResponse: FieldTable = [
  [1, "header", [readResponseHeader, writeResponseHeader]],
];

export function newAuthUserChangePasswordResponse(): AuthUserChangePasswordResponse {
  return newByTable(fieldsOfAuthUserChangePasswordResponse);
}

export function writeAuthUserChangePasswordResponse(w: Writer, m: Partial<AuthUserChangePasswordResponse>): void {
  writeByTable(fieldsOfAuthUserChangePasswordResponse, w, m);
}

export function encodeAuthUserChangePasswordResponse(m: Partial<AuthUserChangePasswordResponse>): Uint8Array {
  return encodeByTable(fieldsOfAuthUserChangePasswordResponse, m);
}

export function readAuthUserChangePasswordResponse(r: Reader, end: number): AuthUserChangePasswordResponse {
  return readByTable(fieldsOfAuthUserChangePasswordResponse, r, end);
}

export function decodeAuthUserChangePasswordResponse(bytes: Uint8Array): AuthUserChangePasswordResponse {
  return decodeByTable(fieldsOfAuthUserChangePasswordResponse, bytes);
}

/** `etcdserverpb.AuthUserGrantRoleResponse` */
export interface AuthUserGrantRoleResponse {
  header: ResponseHeader | undefined;
}

const fieldsOfAuthUserGrantRoleResponse: FieldTable = [
  [1, "header", [readResponseHeader, writeResponseHeader]],
];

export function newAuthUserGrantRoleResponse(): AuthUserGrantRoleResponse {
  return newByTable(fieldsOfAuthUserGrantRoleResponse);
}

export function writeAuthUserGrantRoleResponse(w: Writer, m: Partial<AuthUserGrantRoleResponse>): void {
  writeByTable(fieldsOfAuthUserGrantRoleResponse, w, m);
}

export function encodeAuthUserGrantRoleResponse(m: Partial<AuthUserGrantRoleResponse>): Uint8Array {
  return encodeByTable(fieldsOfAuthUserGrantRoleResponse, m);
}

export function readAuthUserGrantRoleResponse(r: Reader, end: number): AuthUserGrantRoleResponse {
  return readByTable(fieldsOfAuthUserGrantRoleResponse, r, end);
}

export function decodeAuthUserGrantRoleResponse(bytes: Uint8Array): AuthUserGrantRoleResponse {
  return decodeByTable(fieldsOfAuthUserGrantRoleResponse, bytes);
}

/** `etcdserverpb.AuthUserRevokeRoleResponse` */
export interface AuthUserRevokeRoleResponse {
  header: ResponseHeader | undefined;
}

const fieldsOfAuthUserRevokeRoleResponse: FieldTable = [
  [1, "header", [readResponseHeader, writeResponseHeader]],
];

export function newAuthUserRevokeRoleResponse(): AuthUserRevokeRoleResponse {
  return newByTable(fieldsOfAuthUserRevokeRoleResponse);
}

export function writeAuthUserRevokeRoleResponse(w: Writer, m: Partial<AuthUserRevokeRoleResponse>): void {
  writeByTable(fieldsOfAuthUserRevokeRoleResponse, w, m);
}

export function encodeAuthUserRevokeRoleResponse(m: Partial<AuthUserRevokeRoleResponse>): Uint8Array {
  return encodeByTable(fieldsOfAuthUserRevokeRoleResponse, m);
}

export function readAuthUserRevokeRoleResponse(r: Reader, end: number): AuthUserRevokeRoleResponse {
  return readByTable(fieldsOfAuthUserRevokeRoleResponse, r, end);
}

export function decodeAuthUserRevokeRoleResponse(bytes: Uint8Array): AuthUserRevokeRoleResponse {
  return decodeByTable(fieldsOfAuthUserRevokeRoleResponse, bytes);
}

/** `etcdserverpb.AuthRoleAddResponse` */
export interface AuthRoleAddResponse {
  header: ResponseHeader | undefined;
}

const fieldsOfAuthRoleAddResponse: FieldTable = [
  [1, "header", [readResponseHeader, writeResponseHeader]],
];

export function newAuthRoleAddResponse(): AuthRoleAddResponse {
  return newByTable(fieldsOfAuthRoleAddResponse);
}

export function writeAuthRoleAddResponse(w: Writer, m: Partial<AuthRoleAddResponse>): void {
  writeByTable(fieldsOfAuthRoleAddResponse, w, m);
}

export function encodeAuthRoleAddResponse(m: Partial<AuthRoleAddResponse>): Uint8Array {
  return encodeByTable(fieldsOfAuthRoleAddResponse, m);
}

export function readAuthRoleAddResponse(r: Reader, end: number): AuthRoleAddResponse {
  return readByTable(fieldsOfAuthRoleAddResponse, r, end);
}

export function decodeAuthRoleAddResponse(bytes: Uint8Array): AuthRoleAddResponse {
  return decodeByTable(fieldsOfAuthRoleAddResponse, bytes);
}

/** `etcdserverpb.AuthRoleGetResponse` */
export interface AuthRoleGetResponse {
  header: ResponseHeader | undefined;
  perm: Permission[];
}

const fieldsOfAuthRoleGetResponse: FieldTable = [
  [1, "header", [readResponseHeader, writeResponseHeader]],
  [2, "perm", [readPermission, writePermission], true],
];

export function newAuthRoleGetResponse(): AuthRoleGetResponse {
  return newByTable(fieldsOfAuthRoleGetResponse);
}

export function writeAuthRoleGetResponse(w: Writer, m: Partial<AuthRoleGetResponse>): void {
  writeByTable(fieldsOfAuthRoleGetResponse, w, m);
}

export function encodeAuthRoleGetResponse(m: Partial<AuthRoleGetResponse>): Uint8Array {
  return encodeByTable(fieldsOfAuthRoleGetResponse, m);
}

export function readAuthRoleGetResponse(r: Reader, end: number): AuthRoleGetResponse {
  return readByTable(fieldsOfAuthRoleGetResponse, r, end);
}

export function decodeAuthRoleGetResponse(bytes: Uint8Array): AuthRoleGetResponse {
  return decodeByTable(fieldsOfAuthRoleGetResponse, bytes);
}

/** `etcdserverpb.AuthRoleListResponse` */
export interface AuthRoleListResponse {
  header: ResponseHeader | undefined;
  roles: string[];
}

const fieldsOfAuthRoleListResponse: FieldTable = [
  [1, "header", [readResponseHeader, writeResponseHeader]],
  [2, "roles", "string", true],
];

export function newAuthRoleListResponse(): AuthRoleListResponse {
  return newByTable(fieldsOfAuthRoleListResponse);
}

export function writeAuthRoleListResponse(w: Writer, m: Partial<AuthRoleListResponse>): void {
  writeByTable(fieldsOfAuthRoleListResponse, w, m);
}

export function encodeAuthRoleListResponse(m: Partial<AuthRoleListResponse>): Uint8Array {
  return encodeByTable(fieldsOfAuthRoleListResponse, m);
}

export function readAuthRoleListResponse(r: Reader, end: number): AuthRoleListResponse {
  return readByTable(fieldsOfAuthRoleListResponse, r, end);
}

export function decodeAuthRoleListResponse(bytes: Uint8Array): AuthRoleListResponse {
  return decodeByTable(fieldsOfAuthRoleListResponse, bytes);
}

/** `etcdserverpb.AuthUserListResponse` */
export interface AuthUserListResponse {
  header: ResponseHeader | undefined;
  users: string[];
}

const fieldsOfAuthUserListResponse: FieldTable = [
  [1, "header", [readResponseHeader, writeResponseHeader]],
  [2, "users", "string", true],
];

export function newAuthUserListResponse(): AuthUserListResponse {
  return newByTable(fieldsOfAuthUserListResponse);
}

export function writeAuthUserListResponse(w: Writer, m: Partial<AuthUserListResponse>): void {
  writeByTable(fieldsOfAuthUserListResponse, w, m);
}

export function encodeAuthUserListResponse(m: Partial<AuthUserListResponse>): Uint8Array {
  return encodeByTable(fieldsOfAuthUserListResponse, m);
}

export function readAuthUserListResponse(r: Reader, end: number): AuthUserListResponse {
  return readByTable(fieldsOfAuthUserListResponse, r, end);
}

export function decodeAuthUserListResponse(bytes: Uint8Array): AuthUserListResponse {
  return decodeByTable(fieldsOfAuthUserListResponse, bytes);
}

/** `etcdserverpb.AuthRoleDeleteResponse` */
export interface AuthRoleDeleteResponse {
  header: ResponseHeader | undefined;
}

const fieldsOfAuthRoleDeleteResponse: FieldTable = [
  [1, "header", [readResponseHeader, writeResponseHeader]],
];

export function newAuthRoleDeleteResponse(): AuthRoleDeleteResponse {
  return newByTable(fieldsOfAuthRoleDeleteResponse);
}

export function writeAuthRoleDeleteResponse(w: Writer, m: Partial<AuthRoleDeleteResponse>): void {
  writeByTable(fieldsOfAuthRoleDeleteResponse, w, m);
}

export function encodeAuthRoleDeleteResponse(m: Partial<AuthRoleDeleteResponse>): Uint8Array {
  return encodeByTable(fieldsOfAuthRoleDeleteResponse, m);
}

export function readAuthRoleDeleteResponse(r: Reader, end: number): AuthRoleDeleteResponse {
  return readByTable(fieldsOfAuthRoleDeleteResponse, r, end);
}

export function decodeAuthRoleDeleteResponse(bytes: Uint8Array): AuthRoleDeleteResponse {
  return decodeByTable(fieldsOfAuthRoleDeleteResponse, bytes);
}

/** `etcdserverpb.AuthRoleGrantPermissionResponse` */
export interface AuthRoleGrantPermissionResponse {
  header: ResponseHeader | undefined;
}

const fieldsOfAuthRoleGrantPermissionResponse: FieldTable = [
  [1, "header", [readResponseHeader, writeResponseHeader]],
];

export function newAuthRoleGrantPermissionResponse(): AuthRoleGrantPermissionResponse {
  return newByTable(fieldsOfAuthRoleGrantPermissionResponse);
}

export function writeAuthRoleGrantPermissionResponse(w: Writer, m: Partial<AuthRoleGrantPermissionResponse>): void {
  writeByTable(fieldsOfAuthRoleGrantPermissionResponse, w, m);
}

export function encodeAuthRoleGrantPermissionResponse(m: Partial<AuthRoleGrantPermissionResponse>): Uint8Array {
  return encodeByTable(fieldsOfAuthRoleGrantPermissionResponse, m);
}

export function readAuthRoleGrantPermissionResponse(r: Reader, end: number): AuthRoleGrantPermissionResponse {
  return readByTable(fieldsOfAuthRoleGrantPermissionResponse, r, end);
}

export function decodeAuthRoleGrantPermissionResponse(bytes: Uint8Array): AuthRoleGrantPermissionResponse {
  return decodeByTable(fieldsOfAuthRoleGrantPermissionResponse, bytes);
}

/** `etcdserverpb.AuthRoleRevokePermissionResponse` */
export interface AuthRoleRevokePermissionResponse {
  header: ResponseHeader | undefined;
}

const fieldsOfAuthRoleRevokePermissionResponse: FieldTable = [
  [1, "header", [readResponseHeader, writeResponseHeader]],
];

export function newAuthRoleRevokePermissionResponse(): AuthRoleRevokePermissionResponse {
  return newByTable(fieldsOfAuthRoleRevokePermissionResponse);
}

export function writeAuthRoleRevokePermissionResponse(w: Writer, m: Partial<AuthRoleRevokePermissionResponse>): void {
  writeByTable(fieldsOfAuthRoleRevokePermissionResponse, w, m);
}

export function encodeAuthRoleRevokePermissionResponse(m: Partial<AuthRoleRevokePermissionResponse>): Uint8Array {
  return encodeByTable(fieldsOfAuthRoleRevokePermissionResponse, m);
}

export function readAuthRoleRevokePermissionResponse(r: Reader, end: number): AuthRoleRevokePermissionResponse {
  return readByTable(fieldsOfAuthRoleRevokePermissionResponse, r, end);
}

export function decodeAuthRoleRevokePermissionResponse(bytes: Uint8Array): AuthRoleRevokePermissionResponse {
  return decodeByTable(fieldsOfAuthRoleRevokePermissionResponse, bytes);
}

/** `etcdserverpb.RangeStreamResponse` */
export interface RangeStreamResponse {
  rangeResponse: RangeResponse | undefined;
}

const fieldsOfRangeStreamResponse: FieldTable = [
  [1, "rangeResponse", [readRangeResponse, writeRangeResponse]],
];

export function newRangeStreamResponse(): RangeStreamResponse {
  return newByTable(fieldsOfRangeStreamResponse);
}

export function writeRangeStreamResponse(w: Writer, m: Partial<RangeStreamResponse>): void {
  writeByTable(fieldsOfRangeStreamResponse, w, m);
}

export function encodeRangeStreamResponse(m: Partial<RangeStreamResponse>): Uint8Array {
  return encodeByTable(fieldsOfRangeStreamResponse, m);
}

export function readRangeStreamResponse(r: Reader, end: number): RangeStreamResponse {
  return readByTable(fieldsOfRangeStreamResponse, r, end);
}

export function decodeRangeStreamResponse(bytes: Uint8Array): RangeStreamResponse {
  return decodeByTable(fieldsOfRangeStreamResponse, bytes);
}
