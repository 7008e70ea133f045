/** The rows of the buckets `authUsers` and `authRoles`: `authpb.User` and `authpb.Role`. */
import { bytesOfText, copyBytes, textOfBytes } from "@quorate/base";
import type { Table } from "../ports.ts";
import { encodeFields, Fields } from "./fields.ts";

export interface UserRecord {
  readonly name: string;
  /** The bcrypt text. Empty if no password matches. */
  readonly hash: string;
  /** Sorted. */
  readonly roles: readonly string[];
  /** The user has only a client certificate. */
  readonly hasNoPassword: boolean;
}

export interface PermissionRecord {
  /** 0: read, 1: write, 2: both. Others allow nothing. */
  readonly type: number;
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}

export interface RoleRecord {
  readonly name: string;
  /** Sorted by key. */
  readonly permissions: readonly PermissionRecord[];
}

export function decodePermission(message: Uint8Array): PermissionRecord {
  const fields = new Fields(copyBytes(message));
  return { type: fields.number(1), key: fields.bytes(2), rangeEnd: fields.bytes(3) };
}

export const encodePermission = ({ type, key, rangeEnd }: PermissionRecord): Uint8Array =>
  encodeFields(type, key, rangeEnd);

/** A bucket with records by name. */
export class Records<T extends { readonly name: string }> {
  readonly #table: Table;
  readonly #decode: (row: Fields) => T;
  readonly #encode: (record: T) => Uint8Array;

  constructor(table: Table, decode: (row: Fields) => T, encode: (record: T) => Uint8Array) {
    this.#table = table;
    this.#decode = decode;
    this.#encode = encode;
  }

  get(name: string): T | undefined {
    const row = name === "" ? undefined : this.#table.get(bytesOfText(name));
    return row && this.#decode(new Fields(row));
  }

  /** Returns all records, sorted by name. */
  all(): T[] {
    const records: T[] = [];
    this.#table.range(new Uint8Array(0), undefined, (_key, row) => records.push(this.#decode(new Fields(row))) > 0);
    return records;
  }

  put(record: T): void {
    this.#table.put(bytesOfText(record.name), this.#encode(record));
  }

  delete(name: string): void {
    this.#table.delete(bytesOfText(name));
  }
}

export const userRecords = (table: Table): Records<UserRecord> =>
  new Records<UserRecord>(
    table,
    (row) => ({
      name: row.text(1),
      hash: row.text(2),
      roles: row.all(3).map(textOfBytes),
      hasNoPassword: new Fields(row.bytes(4)).number(1) !== 0,
    }),
    (user) => encodeFields(user.name, user.hash, user.roles, [encodeFields(Number(user.hasNoPassword))]),
  );

export const roleRecords = (table: Table): Records<RoleRecord> =>
  new Records<RoleRecord>(
    table,
    (row) => ({ name: row.text(1), permissions: row.all(2).map(decodePermission) }),
    (role) => encodeFields(role.name, role.permissions.map(encodePermission)),
  );
