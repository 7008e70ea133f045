/** The commands auth enable, disable and status, and what the commands for users and roles share. */
import { KvError } from "@quorate/api";
import type { Auth } from "@quorate/client";
import { hasOtherBytes } from "../byte-text.ts";
import { CommandError, Exit } from "../io.ts";
import type { OptionRow } from "../option.ts";
import { type AuthOutput, authPrintout, statusOutput } from "../print/auth.ts";
import { defineCommand } from "../tool.ts";
import type { CtlCommand } from "./command.ts";
import type { Context, ContextWith } from "./context.ts";

interface AuthCommand<Rows> {
  /** The words of the command and its usage, such as `role get <role name>`. */
  readonly line: string;
  readonly help: string;
  readonly options?: Rows;
  /** The fewest and the most arguments, and the error for another number. */
  readonly takes: readonly [min: number, max: number, otherwise: string];
  /** Checks the arguments before there is a connection. Returns the request. */
  readonly prepare: (c: ContextWith<NoInfer<Rows>>, first: string, second: string) => Request | Promise<Request>;
}

/** Sends the request of a command. Returns nothing if it prints the result itself, the same in every format. */
type Request = (auth: Auth) => Promise<AuthOutput | void>;

export function authCommand<const Rows extends readonly OptionRow[] = []>(command: AuthCommand<Rows>): CtlCommand {
  const [group = "", name = "", ...usage] = command.line.split(" ");
  const [min, max, otherwise] = command.takes;
  return defineCommand<Context, Rows>({
    path: [group, name],
    usage: usage.join(" "),
    help: command.help,
    options: command.options ?? ([] as readonly OptionRow[] as Rows),
    async run(c) {
      const print = c.printer();
      if (c.args.length < min || c.args.length > max) throw new CommandError(Exit.badArgs, otherwise);
      const [first = "", second = ""] = c.args;
      if (hasOtherBytes(first)) throw new CommandError(Exit.badArgs, "a name must be valid UTF-8");
      const request = await command.prepare(c, first, second);
      const output = await c.ask(request((await c.client()).auth));
      if (output !== undefined) print(authPrintout(output));
      return Exit.success;
    },
  });
}

/** Enables authentication. Gives the user root its role, if that is all that is missing. */
async function enable(auth: Auth): Promise<void> {
  try {
    await auth.enable();
  } catch (error) {
    if (!(error instanceof KvError && error.code === "rootRoleNotExist")) throw error;
    await auth.roleAdd("root").catch((failure: unknown) => {
      if (!(failure instanceof KvError && failure.code === "roleAlreadyExist")) throw failure;
    });
    await auth.userGrantRole("root", "root");
    await auth.enable();
  }
}

export const authCommands: readonly CtlCommand[] = [
  authCommand({
    line: "auth enable",
    help: "Requires a user for each request; add the user root first",
    takes: [0, 0, "auth enable command does not accept any arguments"],
    prepare: (c) => async (auth) => {
      await enable(auth);
      c.io.out("Authentication Enabled\n");
    },
  }),
  authCommand({
    line: "auth disable",
    help: "Lets everybody make all requests; keeps the users and roles",
    takes: [0, 0, "auth disable command does not accept any arguments"],
    prepare: (c) => async (auth) => {
      await auth.disable();
      c.io.out("Authentication Disabled\n");
    },
  }),
  authCommand({
    line: "auth status",
    help: "Tells whether authentication is on",
    takes: [0, 0, "auth status command does not accept any arguments"],
    prepare: () => async (auth) => statusOutput(await auth.status()),
  }),
];
