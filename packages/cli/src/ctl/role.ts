/** The commands that manage roles. */
import { type Permission, PermissionType } from "@quorate/api";
import { prefixEnd } from "@quorate/client";
import { textToBytes } from "../byte-text.ts";
import { CommandError, Exit } from "../io.ts";
import { changeOutput, rangeText, roleOutput, rolesOutput } from "../print/auth.ts";
import { authCommand } from "./auth.ts";
import type { CtlCommand } from "./command.ts";
import type { ContextWith } from "./context.ts";

const nul = Uint8Array.of(0);
const keyOptions = [
  ["prefix", "bool", "false", "Use all keys with this prefix"],
  ["from-key", "bool", "false", "Use all keys greater than or equal to this key"],
] as const;

function keysOf(
  { options }: ContextWith<typeof keyOptions>,
  [text = "", end]: readonly string[],
): Pick<Permission, "key" | "rangeEnd"> {
  const [flag, second] = (["prefix", "from-key"] as const).filter((name) => options.get(name));
  if (second !== undefined)
    throw new CommandError(Exit.badArgs, "--from-key and --prefix flags are mutually exclusive");
  if (flag !== undefined && end !== undefined)
    throw new CommandError(Exit.badArgs, `unexpected endkey argument with --${flag} flag`);
  // Keys cannot be empty, so a single zero byte is the lowest key.
  const key = text === "" ? nul : textToBytes(text);
  if (flag === undefined) return { key, rangeEnd: textToBytes(end ?? "") };
  return { key, rangeEnd: flag === "prefix" && text !== "" ? prefixEnd(key) : nul };
}

export const roleCommands: readonly CtlCommand[] = [
  authCommand({
    line: "role add <role name>",
    help: "Adds a role",
    takes: [1, 1, "role add command requires role name as its argument"],
    prepare: (_c, name) => async (auth) => changeOutput(await auth.roleAdd(name), `Role ${name} created`),
  }),
  authCommand({
    line: "role delete <role name>",
    help: "Deletes a role, and takes it from all users",
    takes: [1, 1, "role delete command requires role name as its argument"],
    prepare: (_c, name) => async (auth) => changeOutput(await auth.roleDelete(name), `Role ${name} deleted`),
  }),
  authCommand({
    line: "role get <role name>",
    help: "Prints the permissions of a role",
    takes: [1, 1, "role get command requires role name as its argument"],
    prepare: (_c, name) => async (auth) => roleOutput(name, await auth.roleGet(name)),
  }),
  authCommand({
    line: "role list",
    help: "Lists all roles",
    takes: [0, 0, "role list command requires no arguments"],
    prepare: () => async (auth) => rolesOutput(await auth.roleList()),
  }),
  authCommand({
    line: "role grant-permission [options] <role name> read|write|readwrite <key> [endkey]",
    help: "Permits a role to use a key or a range of keys",
    options: keyOptions,
    takes: [3, 4, "role grant command requires role name, permission type, and key [endkey] as its argument"],
    prepare(c, name, type) {
      const permType = Object.keys(PermissionType).indexOf(type.toUpperCase());
      if (permType < 0)
        throw new CommandError(Exit.badArgs, `invalid permission type: ${type}`, "Use read, write or readwrite.");
      const permission = { permType, ...keysOf(c, c.args.slice(2)) };
      return async (auth) => changeOutput(await auth.roleGrantPermission(name, permission), `Role ${name} updated`);
    },
  }),
  authCommand({
    line: "role revoke-permission [options] <role name> <key> [endkey]",
    help: "Takes a permission from a role",
    options: keyOptions,
    takes: [2, 3, "role revoke-permission command requires role name and key [endkey] as its argument"],
    prepare(c, name, typed) {
      const keys = keysOf(c, c.args.slice(1));
      const what =
        keys.rangeEnd.length === 0 ? `key ${typed}` : `range ${rangeText(textToBytes(typed), keys.rangeEnd)}`;
      return async (auth) =>
        changeOutput(await auth.roleRevokePermission(name, keys), `Permission of ${what} is revoked from role ${name}`);
    },
  }),
];
