/** The requests and responses about users and roles that have names. Their fields are those of `rpc.proto`. */
import { bytes, byteText, type Codec, messageCodec, optional, repeated, text } from "./fields.ts";
import { noPasswordOption, permissionCodec, type PermissionRecord } from "./records.ts";

/** A request with only the name of a user or a role. */
interface Named {
  readonly name: string;
}

export interface NewPassword {
  readonly password: Uint8Array;
  /** The bcrypt text in base64. etcd 3.4 sends only the password. */
  readonly hashedPassword: string;
}

export const namedRequest: Codec<Named> = messageCodec({ name: text(1) });

export const userAddRequest: Codec<Named & NewPassword & { readonly hasNoPassword: boolean }> = messageCodec({
  name: text(1),
  password: bytes(2),
  hasNoPassword: noPasswordOption(3),
  hashedPassword: text(4),
});

export const passwordChangeRequest: Codec<Named & NewPassword> = messageCodec({
  name: text(1),
  password: bytes(2),
  hashedPassword: text(3),
});

/** Grants or revokes a role of the user `name`. */
export const userRoleRequest: Codec<Named & { readonly role: string }> = messageCodec({ name: text(1), role: text(2) });

export const permissionGrantRequest: Codec<Named & { readonly permission: PermissionRecord | undefined }> =
  messageCodec({
    name: text(1),
    permission: optional(2, permissionCodec),
  });

export const permissionRevokeRequest: Codec<Named & Omit<PermissionRecord, "type">> = messageCodec({
  name: text(1),
  key: bytes(2),
  rangeEnd: bytes(3),
});

/** `InternalAuthenticateRequest` of `raft_internal.proto`. */
export const loginRequest: Codec<Named & { readonly simpleToken: string }> = messageCodec({
  name: text(1),
  simpleToken: text(3),
});

/** A response with an encoded header, and a list of users or roles. */
export const namesResponse: Codec<{ readonly header: Uint8Array; readonly names: readonly string[] }> = messageCodec({
  header: bytes(1),
  names: repeated(2, byteText),
});
