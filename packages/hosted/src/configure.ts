import { InputError } from "@quorate/client";
import { type CompleteFlags, readCommand, type ServerCommand } from "@quorate/server";

/** Reads flags, and no variables of the environment. @throws InputError */
export function configure(
  args: readonly string[],
  completeFlags?: CompleteFlags,
): Extract<ServerCommand, { kind: "serve" }> {
  const command = readCommand(args, { completeFlags });
  if (command.kind === "serve") return command;
  if (command.kind !== "refused") throw new InputError(`--${command.kind} starts no member`);
  throw new InputError(
    command.problems.map(({ flag, message }) => (message.includes(flag) ? message : `${message} (${flag})`)).join("; "),
  );
}

export const toFlags = (values: Readonly<Record<string, string | number>>): string[] =>
  Object.entries(values).map(([name, value]) => `--${name}=${value}`);
