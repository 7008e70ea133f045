/** quorateutl works on the files of a stopped member. */
import type { Disk } from "@quorate/base";
import { toolVersionText } from "@quorate/config/version";
import { completionCommand } from "../completion.ts";
import { Exit, type Io } from "../io.ts";
import { withPipedArgument } from "../piped-database.ts";
import { runTool, type Tool, warnOfSplitList } from "../tool.ts";
import { clusterKeyCommands } from "./cluster-key-commands.ts";
import type { UtlCommand, UtlContext } from "./context.ts";
import { utlOptions } from "./flags.ts";
import { offlineCommands } from "./offline-commands.ts";
import { restoreCommands } from "./restore-command.ts";
import { snapshotFileCommands } from "./snapshot-status.ts";
import { walCommands } from "./wal-dump.ts";

const version: UtlCommand = {
  path: ["version"],
  usage: "",
  argumentsMax: 0,
  help: "Prints the version",
  options: [],
  async run(c) {
    c.io.out(toolVersionText("etcdutl"));
    return Exit.success;
  },
};

/** Runs one invocation of quorateutl. `args` are the arguments without the program's name. Returns the exit status. */
export function runUtl(args: readonly string[], io: Io, disk: Disk): Promise<number> {
  const tool: Tool<UtlContext, typeof utlOptions> = {
    name: "quorateutl",
    summary: "Reads and checks the files of a stopped member.",
    note: "",
    commands: [
      ...snapshotFileCommands.map(withPipedArgument),
      ...restoreCommands.map(withPipedArgument),
      ...offlineCommands,
      ...walCommands,
      ...clusterKeyCommands,
      completionCommand("quorateutl"),
      version,
    ],
    options: utlOptions,
    prepare: (own, options, words) => ({ io: own, options, args: words, disk }),
    release: async () => undefined,
  };
  warnOfSplitList(args, io);
  return runTool(tool, args, io);
}
