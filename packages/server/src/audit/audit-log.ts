/**
 * Turns changes into the JSON lines of `--audit-log`. Each line is built from the fields that are named here, so no
 * value and no password can appear.
 */
import { isUtf8 } from "node:buffer";
import { decodeCommitted, readDeleteRangeRequest, readLeaseRevokeRequest } from "@quorate/api";
import { bytesOfText, hexId, leaseHex, type LogIndex, utf8Decode } from "@quorate/base";
import type { ApplyListener, Author, Member } from "@quorate/member";
import { decodeKeyValue } from "@quorate/mvcc";
import {
  type MembershipEffect,
  namedRequest,
  type ApplyResult,
  permissionGrantRequest,
  permissionRevokeRequest,
  type RaftRequest,
  RequestKind,
  userRoleRequest,
} from "@quorate/state";

const keysMax = 1000;
const keyBytesMax = 1024;

type Fields = Readonly<Record<string, unknown>>;

/** Returns a key or a name as text if possible. A long one is cut, and has its full size in `bytes`. */
function bytesField(bytes: Uint8Array): string | Fields {
  if (bytes.length <= keyBytesMax && isUtf8(bytes)) return utf8Decode(bytes);
  const base64 = Buffer.from(bytes.subarray(0, keyBytesMax)).toString("base64");
  return bytes.length > keyBytesMax ? { base64, bytes: bytes.length } : { base64 };
}

const nameField = (stored: string): string | Fields => bytesField(bytesOfText(stored));

const rangeFields = ({ key, rangeEnd }: { key: Uint8Array; rangeEnd: Uint8Array }): Fields => ({
  key: bytesField(key),
  ...(rangeEnd.length > 0 && { "range-end": bytesField(rangeEnd) }),
});

const ofUser = (body: Uint8Array): Fields => ({ "target-user": nameField(namedRequest.decode(body).name) });
const ofRole = (body: Uint8Array): Fields => ({ role: nameField(namedRequest.decode(body).name) });
const ofUserRole = (body: Uint8Array): Fields => ({
  ...ofUser(body),
  role: nameField(userRoleRequest.decode(body).role),
});

function ofGrant(body: Uint8Array): Fields {
  const { permission } = permissionGrantRequest.decode(body);
  const type = ["read", "write", "readwrite"][permission?.type ?? 0] ?? permission?.type;
  return { ...ofRole(body), permission: type, ...(permission && rangeFields(permission)) };
}

type Row = readonly [operation: string, fieldsOf?: (body: Uint8Array) => Fields];

/** These get a line if they have changed keys. */
const keyRequests: Readonly<Partial<Record<number, Row>>> = {
  [RequestKind.put]: ["put"],
  [RequestKind.txn]: ["txn"],
  [RequestKind.deleteRange]: ["delete", (body) => rangeFields(decodeCommitted(readDeleteRangeRequest, body))],
  [RequestKind.leaseRevoke]: [
    "lease-revoke",
    (body) => ({ lease: leaseHex(decodeCommitted(readLeaseRevokeRequest, body).id) }),
  ],
};

/** These get a line unless they were refused. */
const authRequests: Readonly<Partial<Record<number, Row>>> = {
  [RequestKind.authEnable]: ["auth-enable"],
  [RequestKind.authDisable]: ["auth-disable"],
  [RequestKind.authUserAdd]: ["user-add", ofUser],
  [RequestKind.authUserDelete]: ["user-delete", ofUser],
  [RequestKind.authUserChangePassword]: ["user-change-password", ofUser],
  [RequestKind.authUserGrantRole]: ["user-grant-role", ofUserRole],
  [RequestKind.authUserRevokeRole]: ["user-revoke-role", ofUserRole],
  [RequestKind.authRoleAdd]: ["role-add", ofRole],
  [RequestKind.authRoleDelete]: ["role-delete", ofRole],
  [RequestKind.authRoleGrantPermission]: ["role-grant-permission", ofGrant],
  [RequestKind.authRoleRevokePermission]: [
    "role-revoke-permission",
    (body) => ({ ...ofRole(body), ...rangeFields(permissionRevokeRequest.decode(body)) }),
  ],
};

const authorFields = ({ kind, user, certificate, address }: Author): Fields => ({
  by: kind,
  ...(user !== "" && { user }),
  ...(certificate !== "" && { certificate }),
  ...(address !== "" && { address }),
});

/** JSON leaves these characters as they are, but terminals obey them. */
const escaped = (json: string): string =>
  json.replace(
    /[\x7f-\x9f\u2028-\u202e\u2066-\u2069]/g,
    (one) => `\\u${one.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );

export class AuditLog implements ApplyListener {
  readonly #member: Member;
  readonly #output: { write(line: string): void };

  /** Starts to record the changes of `member`. */
  constructor(member: Member, output: { write(line: string): void }) {
    this.#member = member;
    this.#output = output;
    member.listen(this);
  }

  /** @param author undefined if this member does not know the client. */
  record(operation: string, author: Author | undefined, fields: Fields): void {
    const { clock, options } = this.#member;
    const time = new Date(clock.wallMs()).toISOString();
    const line = { time, member: options.name, operation, ...(author && authorFields(author)), ...fields };
    this.#output.write(`${escaped(JSON.stringify(line))}\n`);
  }

  onRequest({ kind, body }: RaftRequest, outcome: ApplyResult, author: Author, revision: number): void {
    const row = revision > 0 ? keyRequests[kind] : outcome.kind === "refused" ? undefined : authRequests[kind];
    if (row === undefined) return;
    const [operation, fieldsOf] = row;
    this.record(operation, author, { ...fieldsOf?.(body), ...(revision > 0 && this.#changedKeys(revision)) });
  }

  /** @param range an empty key means none. */
  onRefused(author: Author, fields: Fields, range: Parameters<typeof rangeFields>[0]): void {
    this.record("refused", author, { ...fields, ...(range.key.length > 0 && rangeFields(range)) });
  }

  /** Reads the keys from the store. A request does not tell which branch has run, or which keys a range had. */
  #changedKeys(revision: number): Fields {
    const put: unknown[] = [];
    const deleted: unknown[] = [];
    let isCut = false;
    this.#member.storage.changes.historyFrom(revision).step(keysMax + 1, (row, _revision, isTombstone) => {
      isCut = put.length + deleted.length === keysMax;
      if (!isCut) (isTombstone ? deleted : put).push(bytesField(decodeKeyValue(row).key));
      return !isCut;
    });
    return { revision, put, deleted, ...(isCut ? { "more-keys": true } : {}) };
  }

  onMembersChanged(index: LogIndex, change: MembershipEffect): void {
    const { id, peerUrls } = change.kind === "removed" ? { id: change.id, peerUrls: undefined } : change.member;
    const { operations } = this.#member;
    // A change through etcd's API has a record of its own. A step of an operation has none.
    const single = operations.startedAt(index);
    this.record(`member-${change.kind}`, undefined, {
      index,
      "member-id": hexId(id),
      "peer-urls": peerUrls,
      "requested-by": single?.requestedBy || undefined,
      "during-operation": operations.running?.id,
    });
  }
}
