/** The commands backup and undo. They load their code only when they run, so that other commands start faster. */
import type { CtlCommand } from "../ctl/command.ts";
import { maxTxnOpsOption, yesOption } from "../shared-options.ts";
import { defineCommand } from "../tool.ts";
import { backupRunOptions, identityOption, pointOptions, undoOptions } from "./flags.ts";

const commands: readonly CtlCommand[] = [
  defineCommand({
    path: ["backup", "run"],
    usage: "<folder | s3://bucket/prefix>",
    help: "Saves snapshots and ships all changes every second, until it is stopped; works with etcd too",
    options: backupRunOptions,
    run: async (c) => (await import("./run.ts")).run(c),
  }),
  defineCommand({
    path: ["backup", "list"],
    usage: "<target>",
    help: "Prints the times and revisions that can be restored, and the gaps",
    options: [identityOption],
    run: async (c) => (await import("./read.ts")).listBackup(c),
  }),
  defineCommand({
    path: ["backup", "verify"],
    usage: "<target>",
    help: "Reads every segment, rebuilds the newest state, and fails if a running cluster has other or newer writes",
    options: [identityOption],
    run: async (c) => (await import("./read.ts")).verifyBackupTarget(c),
  }),
  defineCommand({
    path: ["backup", "accept"],
    usage: "<target>",
    help: "Agrees that the cluster has left earlier timelines, so that they expire; shows their keys, and asks first",
    options: [identityOption, yesOption],
    run: async (c) => (await import("./accept.ts")).accept(c),
  }),
  defineCommand({
    path: ["backup", "export"],
    usage: "<target> <filename>",
    help: "Writes the newest or an earlier state to an ordinary snapshot file",
    options: pointOptions,
    run: async (c) => (await import("./read.ts")).exportFile(c),
  }),
  defineCommand({
    path: ["undo"],
    usage:
      "--revisions <list> | --namespace <name> | (--prefix <prefix> | <key>) (--to-revision <revision> | --to-time <time>)",
    help: "Takes revisions back, or brings keys to an earlier state; shows the difference, and asks first",
    options: [...undoOptions, ...pointOptions, maxTxnOpsOption, yesOption],
    run: async (c) => (await import("./undo.ts")).undo(c),
  }),
];

export const backupCommands: readonly CtlCommand[] = commands.map((command) => ({
  ...command,
  run: async (c) => c.ask(command.run(c).catch((await import("./invocation.ts")).throwExplained)),
}));
