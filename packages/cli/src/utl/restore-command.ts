import { defineCommand } from "../tool.ts";
import type { UtlCommand } from "./context.ts";
import { restoreOptions } from "./flags.ts";

export const restoreCommands: readonly UtlCommand[] = [
  defineCommand({
    path: ["snapshot", "restore"],
    usage: "<filename>",
    help: "Makes new data directories from a snapshot",
    options: restoreOptions,
    // The other commands start faster without the code of the server.
    run: async (c) => await (await import("./restore.ts")).runRestore(c),
  }),
];
