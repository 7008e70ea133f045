/** Shows and applies one change of users or roles. */
import { randomUUID } from "node:crypto";
import { utf8Encode } from "@quorate/base";
import type { Auth, AuthChange } from "@quorate/client";
import { keyText } from "../quoting.ts";
import { permissionNames, permittedRangeText } from "./permissions.ts";
import type { AccessChange } from "./plan.ts";

const nameText = (name: string): string => keyText(utf8Encode(name));

/** Returns a line of the preview. No control character is left in it. */
export function accessChangeLine(change: AccessChange): string {
  const [verb = ""] = change.kind.split("-");
  const subject = `${verb.padEnd(6)} ${"user" in change ? `user ${nameText(change.user)}` : `role ${nameText(change.role)}`}`;
  if ("permission" in change)
    return `${subject}: ${permissionNames[change.permission.permType]} on ${permittedRangeText(change.permission)}`;
  return "user" in change && "role" in change ? `${subject}: role ${nameText(change.role)}` : subject;
}

export function applyAccessChange(auth: Auth, change: AccessChange): Promise<AuthChange> {
  switch (change.kind) {
    case "add-role":
      return auth.roleAdd(change.role);
    case "add-user":
      // Nobody knows this password. With the option "no password", the user could never get one.
      return auth.userAdd(change.user, randomUUID());
    case "grant-permission":
      return auth.roleGrantPermission(change.role, change.permission);
    case "revoke-permission":
      return auth.roleRevokePermission(change.role, change.permission);
    case "grant-role":
      return auth.userGrantRole(change.user, change.role);
    case "revoke-role":
      return auth.userRevokeRole(change.user, change.role);
    case "delete-user":
      return auth.userDelete(change.user);
    case "delete-role":
      return auth.roleDelete(change.role);
  }
}
