/** The requests and responses about users and roles that have names. Their fields are those of `rpc.proto`. */
import { bytesField, byteText, type ProtoCodec, messageCodec, optional, repeated, textField } from "./fields.ts";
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

export const namedRequest: ProtoCodec<Named> = messageCodec({ name: textField(1) });

export const userAddRequest: ProtoCodec<Named & NewPassword & { readonly hasNoPassword: boolean }> = messageCodec({
  name: textField(1),
  password: bytesField(2),
  hasNoPassword: noPasswordOption(3),
  hashedPassword: textField(4),
});

export const passwordChangeRequest: ProtoCodec<Named & NewPassword> = messageCodec({
  name: textField(1),
  password: bytesField(2),
  hashedPassword: textField(3),
});

/** Grants or revokes a role of the user `name`. */
export const userRoleRequest: ProtoCodec<Named & { readonly role: string }> = messageCodec({
  name: textField(1),
  role: textField(2),
});

export const permissionGrantRequest: ProtoCodec<Named & { readonly permission: PermissionRecord | undefined }> =
  messageCodec({
    name: textField(1),
    permission: optional(2, permissionCodec),
  });

export const permissionRevokeRequest: ProtoCodec<Named & Omit<PermissionRecord, "type">> = messageCodec({
  name: textField(1),
  key: bytesField(2),
  rangeEnd: bytesField(3),
});

/** `InternalAuthenticateRequest` of `raft_internal.proto`. */
export const loginRequest: ProtoCodec<Named & { readonly simpleToken: string }> = messageCodec({
  name: textField(1),
  simpleToken: textField(3),
});

/** A response with an encoded header, and a list of users or roles. */
export const namesResponse: ProtoCodec<{ readonly header: Uint8Array; readonly names: readonly string[] }> =
  messageCodec({
    header: bytesField(1),
    names: repeated(2, byteText),
  });
