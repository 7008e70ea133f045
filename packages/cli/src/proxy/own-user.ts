/** The user with which a proxy or a gateway makes its own calls. */
import type { User } from "@quorate/client";
import { CommandError, Exit, type Io } from "../io.ts";
import type { Options } from "../pflag.ts";

export const userOption = [
  "user",
  "string",
  "",
  "name:password for the calls of this program itself, or set QUORATE_USER. Clients never act as this user",
  { isExact: true },
] as const;

/** Returns undefined without a user. @throws CommandError if the name or the password is missing. */
export function ownUser({ variables }: Io, options: Options<typeof userOption>): User | undefined {
  const source = options.given("user") ? "--user" : "QUORATE_USER";
  // A file of variables or a secret often leaves its line end in the value.
  const text = (options.given("user") ? options.user : (variables[source] ?? "")).replace(/[\r\n]+$/, "");
  if (text === "") return undefined;
  const [, name, password] = /^([^:]+):(.+)$/s.exec(text) ?? [];
  if (name === undefined || password === undefined)
    throw new CommandError(Exit.error, `${source} must have the form name:password`);
  return { name, password };
}
