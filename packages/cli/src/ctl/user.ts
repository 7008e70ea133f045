/** The commands that manage users. */
import { hasOtherBytes } from "../byte-text.ts";
import { CommandError, Exit } from "../io.ts";
import { warnOfStrayCharacters } from "../pflag.ts";
import { authPrintout, changeOutput, roleOutput, userOutput, usersOutput } from "../print/auth.ts";
import { authCommand } from "./auth.ts";
import type { CtlCommand } from "./command.ts";
import type { ContextWith } from "./context.ts";

const badArgs = (message: string): CommandError => new CommandError(Exit.badArgs, message);

const interactive = [
  "interactive",
  "bool",
  "true",
  "Ask for the password twice; with false, read one line of standard input",
] as const;

/** @param given the password from the command line. */
async function newPassword(
  { io, options }: ContextWith<typeof interactive>,
  name: string,
  given?: string,
): Promise<string> {
  const password = given ?? (await io.readSecret(`Password of ${name}: `));
  if (password === "") {
    const advice = "Give a password. For a user that has only a client certificate, use `user add --no-password`.";
    throw new CommandError(Exit.badArgs, "empty password", advice);
  }
  if (hasOtherBytes(password)) throw badArgs("a password must be valid UTF-8");
  if (given !== undefined) return password;
  warnOfStrayCharacters("the password", password, (text) => io.err(text));
  if (options.interactive && (await io.readSecret(`Type password of ${name} again for confirmation: `)) !== password) {
    throw new CommandError(
      Exit.badArgs,
      "given passwords are different",
      "To read the password once, pass --interactive=false.",
    );
  }
  return password;
}

export const userCommands: readonly CtlCommand[] = [
  authCommand({
    line: "user add <user name or user:password> [options]",
    help: "Adds a user",
    options: [
      interactive,
      ["new-user-password", "string", "", "The password; the name may then contain a colon", { isExact: true }],
      ["no-password", "bool", "false", "Add a user that has only a client certificate"],
    ],
    takes: [1, 1, "user add command requires user name as its argument"],
    async prepare(c, word) {
      const ofFlag = c.options.newUserPassword;
      const hasNone = c.options.noPassword;
      if (hasNone && ofFlag !== "") throw badArgs("--no-password and --new-user-password exclude each other");
      const name = hasNone || ofFlag !== "" ? word : word.replace(/:.*/s, "");
      if (name === "") throw badArgs("empty user name is not allowed");
      const given = name === word ? ofFlag || undefined : word.slice(name.length + 1);
      const password = hasNone ? undefined : await newPassword(c, name, given);
      return async (auth) => changeOutput(await auth.userAdd(name, password), `User ${name} created`);
    },
  }),
  authCommand({
    line: "user delete <user name>",
    help: "Deletes a user",
    takes: [1, 1, "user delete command requires user name as its argument"],
    prepare: (_c, name) => async (auth) => changeOutput(await auth.userDelete(name), `User ${name} deleted`),
  }),
  authCommand({
    line: "user get <user name> [options]",
    help: "Prints the roles of a user",
    options: [["detail", "bool", "false", "Print the permissions of these roles"]],
    takes: [1, 1, "user get command requires user name as its argument"],
    prepare: (c, name) => async (auth) => {
      const user = await auth.userGet(name);
      if (!c.options.detail) return userOutput(name, user);
      c.io.out(`User: ${name}\n`);
      for (const role of user.roles) {
        c.io.out("\n");
        c.printer()(authPrintout(roleOutput(role, await auth.roleGet(role))));
      }
      return undefined;
    },
  }),
  authCommand({
    line: "user list",
    help: "Lists all users",
    takes: [0, 0, "user list command requires no arguments"],
    prepare: () => async (auth) => usersOutput(await auth.userList()),
  }),
  authCommand({
    line: "user passwd <user name> [options]",
    help: "Changes the password of a user",
    options: [interactive],
    takes: [1, 1, "user passwd command requires user name as its argument"],
    async prepare(c, name) {
      const password = await newPassword(c, name);
      return async (auth) => changeOutput(await auth.userChangePassword(name, password), "Password updated");
    },
  }),
  authCommand({
    line: "user grant-role <user name> <role name>",
    help: "Gives a role to a user",
    takes: [2, 2, "user grant command requires user name and role name as its argument"],
    prepare: (_c, name, role) => async (auth) =>
      changeOutput(await auth.userGrantRole(name, role), `Role ${role} is granted to user ${name}`),
  }),
  authCommand({
    line: "user revoke-role <user name> <role name>",
    help: "Takes a role from a user",
    takes: [2, 2, "user revoke-role requires user name and role name as its argument"],
    prepare: (_c, name, role) => async (auth) =>
      changeOutput(await auth.userRevokeRole(name, role), `Role ${role} is revoked from user ${name}`),
  }),
];
