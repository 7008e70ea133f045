import { ProtoError, startReader, startWriter } from "@quorate/api";
import { bytesOfText, concatBytes, emptyBytes, textOfBytes, utf8Decode } from "@quorate/base";
import { entryData } from "@quorate/raft";

/**
 * Types of requests in log entries: the field numbers of `InternalRaftRequest`. `none` is the empty entry of a new
 * leader. `v2` is a request of the v2 store, which has another format.
 */
export const RequestKind = {
  none: 0,
  v2: 2,
  range: 3,
  put: 4,
  deleteRange: 5,
  txn: 6,
  compaction: 7,
  leaseGrant: 8,
  leaseRevoke: 9,
  alarm: 10,
  leaseCheckpoint: 11,
  header: 100,
  authEnable: 1000,
  authDisable: 1011,
  authenticate: 1012,
  authStatus: 1013,
  authUserAdd: 1100,
  authUserDelete: 1101,
  authUserGet: 1102,
  authUserChangePassword: 1103,
  authUserGrantRole: 1104,
  authUserRevokeRole: 1105,
  authUserList: 1106,
  authRoleList: 1107,
  authRoleAdd: 1200,
  authRoleDelete: 1201,
  authRoleGet: 1202,
  authRoleGrantPermission: 1203,
  authRoleRevokePermission: 1204,
  clusterVersionSet: 1300,
  clusterMemberAttrSet: 1301,
  downgradeInfoSet: 1302,
  downgradeVersionTest: 9900,
} as const;

/**
 * The field of `InternalRaftRequest` with an `ExtensionChange`. etcd skips it if it follows
 * a request that they know. Alone, it would stop them. So a change without another request follows an empty range, which they skip too.
 */
const extensionField = 20_000;

/** The tags of the fields that this file reads and writes: the number of a field, and its wire type. */
const requestTag = { id: 1 << 3 } as const;
const headerTag = { id: 1 << 3, username: (2 << 3) | 2, authRevision: 3 << 3 } as const;
const v2Tag = { id: 1 << 3, method: (2 << 3) | 2, path: (3 << 3) | 2, value: (4 << 3) | 2 } as const;

/** The decoded data of a log entry. Its byte fields are parts of the entry's memory. */
export interface RaftRequest {
  /** Upper 16 bits of the request ID. They identify the member that proposed it. */
  readonly origin: number;
  /** Lower 48 bits of the request ID. */
  readonly serial: number;
  /** A field number of `InternalRaftRequest`: one of `RequestKind`, or an unknown one. */
  readonly kind: number;
  /** The encoded message of this field. For `v2`, the whole entry. */
  readonly body: Uint8Array;
  /** One character for each byte. */
  readonly username: string;
  readonly authRevision: number;
  /** An encoded `ExtensionChange`. */
  readonly extension?: Uint8Array;
}

const emptyRequest: RaftRequest = {
  origin: 0,
  serial: 0,
  kind: RequestKind.none,
  body: emptyBytes,
  username: "",
  authRevision: 0,
};

/** If an entry has several requests, etcd prefers these. */
const firstKinds: ReadonlySet<number> = new Set([
  RequestKind.clusterVersionSet,
  RequestKind.clusterMemberAttrSet,
  RequestKind.downgradeInfoSet,
]);

/**
 * Decodes the data of a normal entry.
 *
 * @param fieldsMax limit for an entry that is not committed yet. Such an entry is also checked more strictly.
 * @throws ProtoError if `data` is neither an `InternalRaftRequest` nor a v2 request.
 */
export function parseRaftRequest(data: Uint8Array, fieldsMax: number = Number.POSITIVE_INFINITY): RaftRequest {
  if (data.length === 0) return emptyRequest;
  const r = startReader(data);
  let kind: number = RequestKind.none;
  let body: Uint8Array = emptyBytes;
  let serial = 0;
  let origin = 0;
  let header: Uint8Array | undefined;
  let extension: Uint8Array | undefined;
  try {
    for (let fields = 1; r.at < data.length; fields++) {
      if (fields > fieldsMax) throw new ProtoError("request has too many fields");
      const tag = r.tag(data.length);
      const field = tag >>> 3;
      if (tag === requestTag.id) {
        serial = r.low48();
        origin = r.highPart;
      } else if ((tag & 7) !== 2) {
        r.skip(tag);
      } else if (field === RequestKind.header) {
        header = r.bytes();
      } else if (field === extensionField && kind !== RequestKind.none) {
        extension = r.bytes();
      } else {
        const value = r.bytes();
        if (field === RequestKind.v2 && isV2Method(value)) {
          if (fieldsMax !== Number.POSITIVE_INFINITY) checkV2Request(data, fieldsMax);
          return parseV2(data);
        }
        if (kind === RequestKind.none || (firstKinds.has(field) && !firstKinds.has(kind))) {
          kind = field;
          body = value;
        }
      }
    }
    r.expectEnd(data.length);
  } finally {
    r.release();
  }
  if (header === undefined) return { origin, serial, kind, body, username: "", authRevision: 0 };
  const request = withHeader(header, { origin, serial, kind, body }, fieldsMax);
  return extension === undefined ? request : { ...request, extension };
}

function withHeader(
  header: Uint8Array,
  parts: { readonly origin: number; readonly serial: number; readonly kind: number; readonly body: Uint8Array },
  fieldsMax: number,
): RaftRequest {
  const r = startReader(header);
  let { origin, serial } = parts;
  let username = "";
  let authRevision = 0;
  try {
    for (let fields = 1; r.at < header.length; fields++) {
      if (fields > fieldsMax) throw new ProtoError("request has too many fields");
      const tag = r.tag(header.length);
      if (tag === headerTag.id) {
        const low = r.low48();
        if (parts.serial === 0 && parts.origin === 0) {
          serial = low;
          origin = r.highPart;
        }
      } else if (tag === headerTag.username) username = textOfBytes(r.bytes());
      else if (tag === headerTag.authRevision) authRevision = r.uint64();
      else r.skip(tag);
    }
  } finally {
    r.release();
  }
  return { origin, serial, kind: parts.kind, body: parts.body, username, authRevision };
}

function isV2Method(bytes: Uint8Array): boolean {
  if (bytes.length < 3 || bytes.length > 6) return false;
  const text = utf8Decode(bytes);
  return text === "PUT" || text === "POST" || text === "DELETE" || text === "QGET" || text === "SYNC";
}

function parseV2(data: Uint8Array): RaftRequest {
  const { id } = readV2Request(data);
  return {
    ...emptyRequest,
    origin: Number(id >> 48n),
    serial: Number(id & 0xffffffffffffn),
    kind: RequestKind.v2,
    body: data,
  };
}

/** A request of the v2 store, as far as Quorate needs it. */
export interface V2Request {
  readonly id: bigint;
  readonly method: string;
  readonly path: string;
  readonly value: Uint8Array;
}

/** Longer paths belong to clients, and have no effect. So they are cut. */
const v2PathMax = 256;

/** The wire types of the fields of a v2 request. Index: field number. */
const v2WireTypes = [-1, 0, 2, 2, 2, 0, 2, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0];

/**
 * Checks a v2 request that is not committed yet. Members of etcd end if their log has a malformed one.
 *
 * @throws ProtoError
 */
export function checkV2Request(body: Uint8Array, fieldsMax: number): void {
  const r = startReader(body);
  try {
    for (let fields = 1; r.at < body.length; fields++) {
      if (fields > fieldsMax) throw new ProtoError("request has too many fields");
      const tag = r.tag(body.length);
      const type = v2WireTypes[tag >>> 3];
      if (type !== undefined && type !== (tag & 7)) {
        throw new ProtoError(`field ${tag >>> 3} has the wrong wire type ${tag & 7}`);
      }
      r.skip(tag);
    }
    r.expectEnd(body.length);
  } finally {
    r.release();
  }
}

/** Decodes a committed request of the v2 store. Its value can be a megabyte of a client, and remains encoded. */
export function readV2Request(body: Uint8Array): V2Request {
  const r = startReader(body);
  r.isTolerant = true;
  const text = (): string => utf8Decode(r.bytes().subarray(0, v2PathMax));
  let id = 0n;
  let method = "";
  let path = "";
  let value = emptyBytes;
  try {
    while (r.at < body.length) {
      const tag = r.tag(body.length);
      if (tag === v2Tag.id) id = r.bigUint64();
      else if (tag === v2Tag.method) method = text();
      else if (tag === v2Tag.path) path = text();
      else if (tag === v2Tag.value) value = r.bytes();
      else r.skip(tag);
    }
  } finally {
    r.release();
  }
  return { id, method, path, value };
}

/** The ID and the user of a request, for the header of its entry. */
export interface RequestOrigin {
  readonly origin: number;
  readonly serial: number;
  readonly username: string;
  readonly authRevision: number;
}

/** Larger requests are copied directly into the entry. Smaller ones go through the memory of the writer. */
const largeBodyBytesMin = 32 * 1024;

/**
 * Encodes an `InternalRaftRequest` with an encoded message, in etcd's order: first the request, then the header.
 *
 * @param kind the field number.
 * @param body the encoded request. It is copied.
 */
export function encodeRaftRequest(kind: number, body: Uint8Array, from: RequestOrigin): Uint8Array {
  const w = startWriter();
  const end = w.mark();
  if (from.authRevision > 0) {
    w.uvarint(from.authRevision);
    w.uvarint(headerTag.authRevision);
  }
  if (from.username !== "") {
    w.bytes(bytesOfText(from.username));
    w.uvarint(headerTag.username);
  }
  w.parts64(from.origin, from.serial);
  w.uvarint(headerTag.id);
  w.uvarint(end - w.mark());
  w.uvarint((RequestKind.header << 3) | 2);
  if (body.length < largeBodyBytesMin) {
    w.bytes(body);
    w.uvarint((kind << 3) | 2);
    return w.finish();
  }
  const header = w.finish();
  w.start();
  w.uvarint(body.length);
  w.uvarint((kind << 3) | 2);
  const tagAndLength = w.finish();
  const data = entryData(tagAndLength.length + body.length + header.length);
  data.set(tagAndLength);
  data.set(body, tagAndLength.length);
  data.set(header, tagAndLength.length + body.length);
  return data;
}

/** Adds an encoded `ExtensionChange` to the result of `encodeRaftRequest`. */
export function withExtensionChange(data: Uint8Array, change: Uint8Array): Uint8Array {
  const w = startWriter();
  w.bytes(change);
  w.uvarint((extensionField << 3) | 2);
  return concatBytes([data, w.finish()]);
}
