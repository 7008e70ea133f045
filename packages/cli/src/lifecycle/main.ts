/** The commands that work on the peer ports: `quorate init` and `quorate recover`. */
import { escapeControls, InvariantError } from "@quorate/base";
import { LifecycleError } from "@quorate/machine";
import { withWholePeers } from "@quorate/daemon/start";
import { CommandError, Exit, type Io } from "../io.ts";
import { nodeIo } from "../node-io.ts";
import { withPipedFlag } from "../piped-database.ts";
import { type Command, runTool, type Tool } from "../tool.ts";
import { accessOptions, contextOf, type LifecycleContext } from "./context.ts";
import { initSubcommand } from "./init.ts";
import { recoverSubcommand } from "./recover.ts";

export const explained = <C>(command: Command<C>): Command<C> => ({
  ...command,
  run: (c) =>
    command.run(c).catch((error: unknown) => {
      if (!(error instanceof LifecycleError)) throw error;
      throw new CommandError(Exit.error, escapeControls(error.message), error.explanation);
    }),
});

const connectNowhere: Io["connect"] = () => {
  throw new InvariantError("these commands use no client port");
};

/** @param args begin with the name of the command. Returns the exit status. */
export function runLifecycle(args: readonly string[]): Promise<number> {
  const tool: Tool<LifecycleContext, typeof accessOptions> = {
    name: "quorate",
    summary: "Bootstraps or recovers a cluster.",
    note: "",
    commands: [withPipedFlag("from", initSubcommand), recoverSubcommand].map(explained),
    options: accessOptions,
    prepare: (io, options, [word]) => {
      if (word === undefined) return contextOf(io, options);
      throw new CommandError(Exit.error, `unexpected argument ${JSON.stringify(word)}; name the machines in --peers`);
    },
    release: async () => undefined,
  };
  return runTool(tool, withWholePeers(args), nodeIo(connectNowhere));
}
