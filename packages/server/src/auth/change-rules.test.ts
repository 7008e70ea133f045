import { PermissionType } from "@quorate/api";
import { expect, test } from "vitest";
import { allowMoreThan, passwordRefusal, permissionRefusal } from "./change-rules.ts";

const { READ, WRITE, READWRITE } = PermissionType;
const hash = btoa(`$2a$10$${"a".repeat(53)}`);

test.for([
  ["p", "", false, 6, undefined],
  ["", "", false, 4, undefined],
  ["", "", true, 6, undefined],
  ["", hash, false, 5, undefined],
  ["p", "", true, 6, "cannot have a password"],
  ["", hash, true, 6, "cannot have a password"],
  ["p", hash, false, 6, "only one"],
  ["", hash, false, 4, "version 3.4"],
  ["", atob(hash), false, 6, "No password matches"],
  ["", `${hash}!`, false, 6, "No password matches"],
  ["", btoa(`$2a$99$${"a".repeat(53)}`), false, 6, "No password matches"],
] as const)(
  "the password %j with the hash %j, no_password %s and version 3.%i has the refusal %s",
  ([password, hashedPassword, hasNoPassword, minor, text]) => {
    const refusal = passwordRefusal({ password, hashedPassword }, hasNoPassword, minor);
    expect(refusal?.explanation).toEqual(text && expect.stringContaining(text));
  },
);

test.for([
  ["app", READ, undefined],
  ["app", undefined, undefined],
  ["root", READWRITE, undefined],
  ["app", 3, "no type 3"],
  ["root", WRITE, "another role"],
  ["root", undefined, "another role"],
] as const)("the role %s with the access %s has the refusal %s", ([role, type, text]) => {
  expect(permissionRefusal(role, type)?.explanation).toEqual(text && expect.stringContaining(text));
});

test.for([
  [[READ], READ, false],
  [[READ, READ], READ, false],
  [[READ, READWRITE], READWRITE, false],
  [[READWRITE, READ], READ, true],
  [[READ, WRITE], WRITE, true],
  // Another administrator has revoked the permission meanwhile. It must not return.
  [[], READ, false],
] as const)("permissions of the types %j allow more than type %i: %s", ([types, type, result]) => {
  expect(allowMoreThan(types, type)).toBe(result);
});
