// Generated from proto/auth.proto by `npm run gen`. Do not edit.
import { emptyBytes } from "@quorate/base";
import { type Reader, startReader, startWriter, type Writer } from "../wire.ts";

/** `authpb.UserAddOptions` */
export interface UserAddOptions {
  noPassword: boolean;
}

/** Returns a `UserAddOptions` with every field at its default. */
export function newUserAddOptions(): UserAddOptions {
  return {
    noPassword: false,
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeUserAddOptions(w: Writer, m: Partial<UserAddOptions>): void {
  w.boolField(8, m.noPassword);
}

/** Returns the encoded message in a new buffer. */
export function encodeUserAddOptions(m: Partial<UserAddOptions>): Uint8Array {
  const w = startWriter();
  writeUserAddOptions(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readUserAddOptions(r: Reader, end: number): UserAddOptions {
  const m = newUserAddOptions();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 8:
        m.noPassword = r.bool();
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
export function decodeUserAddOptions(bytes: Uint8Array): UserAddOptions {
  const r = startReader(bytes);
  try {
    return readUserAddOptions(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `authpb.User` */
export interface User {
  name: Uint8Array;
  password: Uint8Array;
  roles: string[];
  options: UserAddOptions | undefined;
}

/** Returns a `User` with every field at its default. */
export function newUser(): User {
  return {
    name: emptyBytes,
    password: emptyBytes,
    roles: [],
    options: undefined,
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeUser(w: Writer, m: Partial<User>): void {
  if (m.options !== undefined) {
    const end = w.mark();
    writeUserAddOptions(w, m.options);
    w.uvarint(end - w.mark());
    w.uvarint(34);
  }
  if (m.roles !== undefined) {
    for (let i = m.roles.length - 1; i >= 0; i--) {
      w.string(m.roles[i] as string);
      w.uvarint(26);
    }
  }
  w.bytesField(18, m.password);
  w.bytesField(10, m.name);
}

/** Returns the encoded message in a new buffer. */
export function encodeUser(m: Partial<User>): Uint8Array {
  const w = startWriter();
  writeUser(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readUser(r: Reader, end: number): User {
  const m = newUser();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 10:
        m.name = r.bytes();
        break;
      case 18:
        m.password = r.bytes();
        break;
      case 26:
        m.roles.push(r.string());
        continue;
      case 34:
        m.options = readUserAddOptions(r, r.lengthEnd());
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
export function decodeUser(bytes: Uint8Array): User {
  const r = startReader(bytes);
  try {
    return readUser(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `authpb.Permission` */
export interface Permission {
  permType: number;
  key: Uint8Array;
  rangeEnd: Uint8Array;
}

/** Returns a `Permission` with every field at its default. */
export function newPermission(): Permission {
  return {
    permType: 0,
    key: emptyBytes,
    rangeEnd: emptyBytes,
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writePermission(w: Writer, m: Partial<Permission>): void {
  w.bytesField(26, m.rangeEnd);
  w.bytesField(18, m.key);
  w.numberField(8, m.permType);
}

/** Returns the encoded message in a new buffer. */
export function encodePermission(m: Partial<Permission>): Uint8Array {
  const w = startWriter();
  writePermission(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readPermission(r: Reader, end: number): Permission {
  const m = newPermission();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 8:
        m.permType = r.int32();
        break;
      case 18:
        m.key = r.bytes();
        break;
      case 26:
        m.rangeEnd = r.bytes();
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
export function decodePermission(bytes: Uint8Array): Permission {
  const r = startReader(bytes);
  try {
    return readPermission(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `authpb.Permission.Type` */
export const PermissionType = {
  READ: 0,
  WRITE: 1,
  READWRITE: 2,
} as const;

/** `authpb.Role` */
export interface Role {
  name: Uint8Array;
  keyPermission: Permission[];
}

/** Returns a `Role` with every field at its default. */
export function newRole(): Role {
  return {
    name: emptyBytes,
    keyPermission: [],
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeRole(w: Writer, m: Partial<Role>): void {
  if (m.keyPermission !== undefined) {
    for (let i = m.keyPermission.length - 1; i >= 0; i--) {
      const end = w.mark();
      writePermission(w, m.keyPermission[i] as Permission);
      w.uvarint(end - w.mark());
      w.uvarint(18);
    }
  }
  w.bytesField(10, m.name);
}

/** Returns the encoded message in a new buffer. */
export function encodeRole(m: Partial<Role>): Uint8Array {
  const w = startWriter();
  writeRole(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readRole(r: Reader, end: number): Role {
  const m = newRole();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 10:
        m.name = r.bytes();
        break;
      case 18:
        m.keyPermission.push(readPermission(r, r.lengthEnd()));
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
export function decodeRole(bytes: Uint8Array): Role {
  const r = startReader(bytes);
  try {
    return readRole(r, bytes.length);
  } finally {
    r.release();
  }
}
