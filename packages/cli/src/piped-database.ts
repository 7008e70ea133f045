/** Copies a piped database to a temporary file, because reading a database needs random access. */
import { invariant } from "@quorate/base";
import { isPipe } from "@quorate/platform/small-files";
import type { Io } from "./io.ts";
import type { Options } from "./pflag.ts";
import type { Command } from "./tool.ts";

/** Calls `use` with `path`, or with a copy if it is a pipe. */
export async function withSeekable<Result>(
  io: Io,
  path: string,
  use: (path: string) => Promise<Result>,
): Promise<Result> {
  if (!isPipe(path)) return await use(path);
  return await (await import("./backup/pipe-copy.ts")).withCopy(io, path, use);
}

/** Lets a command take a pipe as its first argument. */
export const withPipedArgument = <C extends { io: Io; args: readonly string[] }>(command: Command<C>): Command<C> => ({
  ...command,
  run: (c) => {
    const [first, ...rest] = c.args;
    return first === undefined
      ? command.run(c)
      : withSeekable(c.io, first, (path) => command.run({ ...c, args: [path, ...rest] }));
  },
});

/** Lets a command take a pipe in one of its flags. */
export function withPipedFlag<C extends { io: Io; options: Options }>(flag: string, command: Command<C>): Command<C> {
  const option = command.options.find(({ name }) => name === flag);
  invariant(option !== undefined, "the command lacks this flag", () => ({ flag }));
  return {
    ...command,
    run: (c) => {
      const given = String(c.options.get(option));
      return withSeekable(c.io, given, (path) => {
        if (path !== given) c.options.set(option, path);
        return command.run(c);
      });
    },
  };
}
