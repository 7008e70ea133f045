import {
  type DeleteRangeRequest,
  type KvErrorCode,
  PermissionType,
  type PutRequest,
  type RequestOp,
  type TxnRequest,
} from "@quorate/api";
import { copyBytes, emptyBytes, type LeaseId, utf8Encode } from "@quorate/base";
import type { Leases } from "../leases.ts";
import type { ClusterMembership } from "../membership.ts";
import type { Tables } from "../ports.ts";
import { parseVersion } from "../version.ts";
import { PermittedKeys } from "./permitted-keys.ts";
import { type Records, type RoleRecord, roleRecords, type UserRecord, userRecords } from "./records.ts";
import { SimpleTokens } from "./simple-tokens.ts";

/** The user of a request. It is part of the log entry. */
export interface Requester {
  /** One character for each byte. */
  readonly username: string;
  /** The revision of users and roles with which the user was identified. 0 without a user. */
  readonly authRevision: number;
}

/** The requester for the member itself, and for all clients while authentication is off. */
export const anonymous: Requester = { username: "", authRevision: 0 };

/** The name of the first user, and of the role that may do everything. */
export const rootName = "root";

/** Why a request is refused. Undefined if it is permitted. */
export type Denial = KvErrorCode | undefined;

/** What a user has lacked for a request. */
export interface MissingPermission {
  readonly username: string;
  /** `root` is that role, and has no keys. */
  readonly access: "read" | "write" | "root";
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
  /** The request has named only the lease of this key. */
  readonly isOfLease?: boolean;
}

export interface AuthOptions {
  /** A simple token ends after this time without a use. */
  readonly tokenTtlMs: number;
  nowMs(): number;
  /** Returns the bcrypt text of a password. Only entries of etcd 3.4 need this. */
  hashPassword(password: Uint8Array): string;
}

/** For a state machine that serves no clients. Its tokens never end, and a password of etcd 3.4 matches nothing. */
export const offlineAuth: AuthOptions = { tokenTtlMs: 0, nowMs: () => 0, hashPassword: () => "" };

/** What some roles permit together. The keys are collected at their first use. */
interface Rights {
  readonly roles: readonly string[];
  readonly isRoot: boolean;
  read: PermittedKeys | undefined;
  write: PermittedKeys | undefined;
}

const enabledKey = utf8Encode("authEnabled");
const revisionKey = utf8Encode("authRevision");
const missingKeyBytesMax = 4096;
const noLease = 0n as LeaseId;

/** Tells whether a database has authentication enabled. */
export const usesAuthentication = ({ auth }: Pick<Tables, "auth">): boolean => auth.get(enabledKey)?.[0] === 1;

/** The users and roles, and what they permit. All checks permit everything while authentication is off. */
export class AuthStore {
  readonly users: Records<UserRecord>;
  readonly roles: Records<RoleRecord>;
  readonly tokens: SimpleTokens;
  /** The cause of the latest `permissionDenied`. It only explains that refusal, and is not replicated. */
  lastMissing: MissingPermission | undefined = undefined;
  readonly #table: Tables["auth"];
  readonly #leases: Leases;
  readonly #isVersion37: () => boolean;
  /** Of the users that have made a request since the last change of their record or of one of their roles. */
  readonly #rights: Map<string, Rights> = new Map();
  /** Those that were created since the last change, by their roles. So users with the same roles share them. */
  readonly #newRights: Map<string, Rights> = new Map();
  #isEnabled: boolean;
  #revision: number;

  constructor(
    tables: Tables,
    leases: Leases,
    membership: Pick<ClusterMembership, "clusterVersion">,
    options: AuthOptions,
  ) {
    this.users = userRecords(tables.authUsers);
    this.roles = roleRecords(tables.authRoles);
    this.users.onWrite = (name) => void this.#rights.delete(name);
    this.roles.onWrite = (role) => this.#forgetRole(role);
    this.tokens = new SimpleTokens(options.tokenTtlMs, () => options.nowMs());
    this.#table = tables.auth;
    this.#leases = leases;
    this.#isVersion37 = () => (parseVersion(membership.clusterVersion)?.minor ?? 0) >= 7;
    this.#isEnabled = usesAuthentication(tables);
    this.#revision = Math.max(1, tables.auth.get(revisionKey)?.reduce((sum, byte) => sum * 256 + byte, 0) ?? 0);
  }

  get isEnabled(): boolean {
    return this.#isEnabled;
  }

  /** Starts at 1, and grows with each change of users or roles. */
  get revision(): number {
    return this.#revision;
  }

  /** The requester for what a member does by itself, such as revoking an ended lease. */
  get root(): Requester {
    return this.#isEnabled ? { username: rootName, authRevision: this.#revision } : anonymous;
  }

  setEnabled(isEnabled: boolean): void {
    this.#isEnabled = isEnabled;
    this.#table.put(enabledKey, Uint8Array.of(Number(isEnabled)));
  }

  /** Call this after each change of users or roles. */
  onChange(): void {
    this.#revision += 1;
    this.#newRights.clear();
    const bytes = new Uint8Array(8);
    new DataView(bytes.buffer).setBigUint64(0, BigInt(this.#revision));
    this.#table.put(revisionKey, bytes);
  }

  #forgetRole(role: string): void {
    this.#newRights.clear();
    for (const [name, { roles }] of this.#rights) if (roles.includes(role)) this.#rights.delete(name);
  }

  #rightsOf(name: string): Rights | undefined {
    let rights = this.#rights.get(name);
    if (rights !== undefined) return rights;
    const roles = this.users.get(name)?.roles;
    if (roles === undefined) return undefined;
    const key = JSON.stringify(roles);
    rights = this.#newRights.get(key) ?? { roles, isRoot: roles.includes(rootName), read: undefined, write: undefined };
    this.#newRights.set(key, rights);
    this.#rights.set(name, rights);
    return rights;
  }

  #keysOf(rights: Rights, access: "read" | "write"): PermittedKeys {
    return (rights[access] ??= this.#collectKeys(rights.roles, access));
  }

  #collectKeys(roles: readonly string[], access: "read" | "write"): PermittedKeys {
    const own: number = access === "read" ? PermissionType.READ : PermissionType.WRITE;
    const permissions = roles
      .flatMap((role) => this.roles.get(role)?.permissions ?? [])
      .filter(({ type }) => type === own || type === PermissionType.READWRITE);
    return new PermittedKeys(permissions, this.#isVersion37);
  }

  checkUser({ authRevision }: Requester): Denial {
    return this.#isEnabled && authRevision === 0 ? "userEmpty" : undefined;
  }

  /** As in etcd, an old revision does not matter here. */
  checkAdmin({ username }: Requester): Denial {
    if (!this.#isEnabled) return undefined;
    if (username === "") return "userEmpty";
    const rights = this.#rightsOf(username);
    return rights === undefined ? "userNotFound" : rights.isRoot ? undefined : this.#deny(username, "root");
  }

  checkKeys(who: Requester, access: "read" | "write", key: Uint8Array, rangeEnd: Uint8Array = emptyBytes): Denial {
    if (!this.#isEnabled) return undefined;
    if (who.authRevision < this.#revision) return who.authRevision === 0 ? "userEmpty" : "authOldRevision";
    const rights = this.#rightsOf(who.username);
    return rights !== undefined && (rights.isRoot || this.#keysOf(rights, access).contains(key, rangeEnd))
      ? undefined
      : this.#deny(who.username, access, key, rangeEnd);
  }

  #deny(
    username: string,
    access: MissingPermission["access"],
    key: Uint8Array = emptyBytes,
    rangeEnd: Uint8Array = emptyBytes,
  ): Denial {
    const kept = (bytes: Uint8Array): Uint8Array =>
      bytes.length === 0 ? emptyBytes : copyBytes(bytes.subarray(0, missingKeyBytesMax));
    this.lastMissing = { username, access, key: kept(key), rangeEnd: kept(rangeEnd) };
    return "permissionDenied";
  }

  /** Checks all keys of a lease. */
  checkLease(who: Requester, access: "read" | "write", id: LeaseId): Denial {
    if (id === noLease || !this.#isEnabled || this.#rightsOf(who.username)?.isRoot === true) return undefined;
    for (const slot of this.#leases.slotsOf(id)) {
      const denial = this.checkKeys(who, access, this.#leases.keyAt(slot, id) ?? emptyBytes);
      if (denial === undefined) continue;
      if (denial === "permissionDenied") this.lastMissing &&= { ...this.lastMissing, isOfLease: true };
      return denial;
    }
    return undefined;
  }

  checkPut(who: Requester, { key, lease, prevKv }: PutRequest): Denial {
    return (
      this.checkKeys(who, "write", key) ??
      this.checkLease(who, "write", lease) ??
      (prevKv ? this.checkKeys(who, "read", key) : undefined)
    );
  }

  checkDelete(who: Requester, { key, rangeEnd, prevKv }: DeleteRangeRequest): Denial {
    return (
      this.checkKeys(who, "write", key, rangeEnd) ?? (prevKv ? this.checkKeys(who, "read", key, rangeEnd) : undefined)
    );
  }

  /** Checks both branches, whichever is taken. @param checked leases whose keys the user may write. */
  checkTxn(who: Requester, { compare, success, failure }: TxnRequest, checked: Set<LeaseId> = new Set()): Denial {
    if (!this.#isEnabled) return undefined;
    let denial: Denial;
    for (const { key, rangeEnd } of compare) denial ??= this.checkKeys(who, "read", key, rangeEnd);
    for (const op of success) denial ??= this.#checkOp(who, op, checked);
    for (const op of failure) denial ??= this.#checkOp(who, op, checked);
    return denial;
  }

  #checkOp(who: Requester, op: RequestOp, checked: Set<LeaseId>): Denial {
    const { requestRange: range, requestPut: put, requestDeleteRange: deletion, requestTxn: txn } = op;
    if (range !== undefined) return this.checkKeys(who, "read", range.key, range.rangeEnd);
    if (deletion !== undefined) return this.checkDelete(who, deletion);
    if (put === undefined) return txn && this.checkTxn(who, txn, checked);
    if (checked.has(put.lease)) return this.checkPut(who, { ...put, lease: noLease });
    checked.add(put.lease);
    return this.checkPut(who, put);
  }
}
