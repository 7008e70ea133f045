/** The rows of the buckets `authUsers` and `authRoles`: `authpb.User` and `authpb.Role`. */
import { bytesOfText, emptyBytes, textOfBytes } from "@quorate/base";
import type { StateTable } from "../ports.ts";
import {
  bytesField,
  byteText,
  type ProtoCodec,
  converted,
  type ProtoField,
  int32,
  messageCodec,
  optional,
  repeated,
  textField,
} from "./fields.ts";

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

/** `authpb.Permission`. */
export const permissionCodec: ProtoCodec<PermissionRecord> = messageCodec({
  type: int32(1),
  key: bytesField(2),
  rangeEnd: bytesField(3),
});

/** A field with `authpb.UserAddOptions`. It is always written, as in etcd. */
export const noPasswordOption = (no: number): ProtoField<boolean> =>
  converted(
    optional(no, messageCodec({ noPassword: int32(1) })),
    (options) => (options?.noPassword ?? 0) !== 0,
    (hasNoPassword) => ({ noPassword: Number(hasNoPassword) }),
  );

const userCodec: ProtoCodec<UserRecord> = messageCodec({
  name: textField(1),
  hash: textField(2),
  roles: repeated(3, byteText),
  hasNoPassword: noPasswordOption(4),
});

const roleCodec: ProtoCodec<RoleRecord> = messageCodec({
  name: textField(1),
  permissions: repeated(2, permissionCodec),
});

/** A bucket with records by name. */
export class Records<T extends { readonly name: string }> {
  readonly #table: StateTable;
  readonly #codec: ProtoCodec<T>;
  /** Called with the name of each record that is written or deleted. */
  onWrite: (name: string) => void = () => undefined;

  constructor(table: StateTable, codec: ProtoCodec<T>) {
    this.#table = table;
    this.#codec = codec;
  }

  get(name: string): T | undefined {
    const row = name === "" ? undefined : this.#table.get(bytesOfText(name));
    return row && this.#codec.decode(row);
  }

  /** Returns all records, sorted by name. */
  all(): T[] {
    const records: T[] = [];
    this.#table.range(emptyBytes, undefined, (_key, row) => records.push(this.#codec.decode(row)) > 0);
    return records;
  }

  /** Returns the sorted names, without decoding the records. */
  names(): string[] {
    const names: string[] = [];
    this.#table.range(emptyBytes, undefined, (key) => names.push(textOfBytes(key)) > 0);
    return names;
  }

  put(record: T): void {
    this.#table.put(bytesOfText(record.name), this.#codec.encode(record));
    this.onWrite(record.name);
  }

  delete(name: string): void {
    this.#table.delete(bytesOfText(name));
    this.onWrite(name);
  }
}

export const userRecords = (table: StateTable): Records<UserRecord> => new Records(table, userCodec);

export const roleRecords = (table: StateTable): Records<RoleRecord> => new Records(table, roleCodec);
