/** Tells an operator which access a restore has taken away, and how to give it back. */
import { bytesOfText } from "@quorate/base";
import { keyText, keyWord } from "@quorate/keys";
import type { PermissionRecord } from "@quorate/state";
import type { AccessLoss } from "./access.ts";

export const storedNameText = (name: string): string => keyText(bytesOfText(name));

/** @param words as in records, with one character for each byte. */
function command(start: string, ...words: readonly (string | Uint8Array)[]): string {
  const quoted = words.map((word) => keyWord(typeof word === "string" ? bytesOfText(word) : word));
  const endOfFlags = quoted.some((word) => /^'?-/.test(word)) ? ["--"] : [];
  return `\`${["quoratectl", start, ...endOfFlags, ...quoted].join(" ")}\``;
}

function grantCommand(role: string, { type, key, rangeEnd }: PermissionRecord): string {
  const isZero = (bytes: Uint8Array): boolean => bytes.length === 1 && bytes[0] === 0;
  const kind = ["read", "write"][type] ?? "readwrite";
  if (isZero(rangeEnd)) return command("role grant-permission --from-key", role, kind, isZero(key) ? "" : key);
  return command("role grant-permission", role, kind, key, ...(rangeEnd.length === 0 ? [] : [rangeEnd]));
}

function explain(loss: AccessLoss): [what: string, commands: string[]] {
  const { name, roles, hasNoPassword } = loss.user;
  const grant = (role: string): string => command("user grant-role", name, role);
  switch (loss.kind) {
    case "deleted":
      return [
        "is left out, because it was deleted later",
        [command(hasNoPassword ? "user add --no-password" : "user add", name), ...roles.map(grant)],
      ];
    case "password":
      return [
        loss.now === "later" ? "has the password that was set later" : "has no password, as it had none later",
        [command("user passwd", name)],
      ];
    case "role":
      return [`lacks the role ${storedNameText(loss.role)}, which was revoked later`, [grant(loss.role)]];
    case "permissions":
      return [
        `lacks permissions of the role ${storedNameText(loss.role)}, which were revoked later`,
        loss.permissions.map((permission) => grantCommand(loss.role, permission)),
      ];
  }
}

/** Returns a warning, without its last full stop. */
export function lossText(loss: AccessLoss): string {
  const [what, commands] = explain(loss);
  const text = `user ${storedNameText(loss.user.name)} ${what}. To let it in as before, run ${commands.join(" and ")}`;
  const isRootPassword = loss.kind === "password" && loss.user.name === "root";
  return isRootPassword ? `${text}. With --cluster-key or a certificate for root, that needs no password` : text;
}
