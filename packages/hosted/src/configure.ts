import { InputError } from "@quorate/client";
import { readCommand, type ServerCommand } from "@quorate/config";

type Serve = Extract<ServerCommand, { kind: "serve" }>;

/** Reads flags, and no variables of the environment. @throws InputError */
export function configure(args: readonly string[]): Serve {
  return toServe(readCommand(args));
}

/** @throws InputError unless the command starts a member. */
export function toServe(command: ServerCommand): Serve {
  if (command.kind === "serve") return command;
  if (command.kind !== "refused") throw new InputError(`--${command.kind} starts no member`);
  throw new InputError(
    command.problems.map(({ flag, message }) => (message.includes(flag) ? message : `${message} (${flag})`)).join("; "),
  );
}

export const toFlags = (values: Readonly<Record<string, string | number>>): string[] =>
  Object.entries(values).map(([name, value]) => `--${name}=${value}`);
