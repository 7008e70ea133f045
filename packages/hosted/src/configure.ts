import { InputError } from "@quorate/client";
import { type CompleteFlags, readCommand, type ServerCommand } from "@quorate/config";
import type { StartHooks } from "@quorate/server";

type Serve = Extract<ServerCommand, { kind: "serve" }>;

/** Reads flags, and no variables of the environment. @throws InputError */
export function configure(args: readonly string[], completeFlags?: CompleteFlags): Serve {
  return toServe(readCommand(args, { completeFlags }));
}

/** Does the same with the defaults of `quorate join`. */
export async function configureJoin(args: readonly string[], hooks: StartHooks): Promise<Serve> {
  return toServe(await hooks.readCommand((completeFlags) => readCommand(args, { completeFlags })));
}

function toServe(command: ServerCommand): Serve {
  if (command.kind === "serve") return command;
  if (command.kind !== "refused") throw new InputError(`--${command.kind} starts no member`);
  throw new InputError(
    command.problems.map(({ flag, message }) => (message.includes(flag) ? message : `${message} (${flag})`)).join("; "),
  );
}

export const toFlags = (values: Readonly<Record<string, string | number>>): string[] =>
  Object.entries(values).map(([name, value]) => `--${name}=${value}`);
