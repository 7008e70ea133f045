/** The commands backup and undo. They load their code only when they run, so that other commands start faster. */
import type { CtlCommand } from "../ctl/command.ts";
import { bool, exact, string } from "../ctl/options.ts";
import { identityOption, pointOptions } from "./flags.ts";

const commands: readonly CtlCommand[] = [
  {
    path: ["backup", "run"],
    usage: "<folder | s3://bucket/prefix>",
    help: "Saves snapshots and ships all changes every second, until it is stopped; works with etcd too",
    options: [
      string("keep", "How far back a restore must be possible, or forever", "14d"),
      string("snapshot-interval", "The longest time between two snapshots", "6h"),
      { name: "encrypt-to", kind: "list", fallback: "", help: "Public keys of age, separated by commas" },
      string("metrics-addr", "Address for /metrics, for example 127.0.0.1:2382"),
      string("accept-cluster", "ID of a cluster that replaces the one in the target, as after a restore"),
    ],
    run: async (c) => (await import("./run.ts")).run(c),
  },
  {
    path: ["backup", "list"],
    usage: "<target>",
    help: "Prints the times and revisions that can be restored, and the holes",
    options: [],
    run: async (c) => (await import("./read.ts")).list(c),
  },
  {
    path: ["backup", "verify"],
    usage: "<target>",
    help: "Reads every piece, rebuilds the newest state, and compares it with the cluster if that runs",
    options: [identityOption],
    run: async (c) => (await import("./read.ts")).verify(c),
  },
  {
    path: ["backup", "export"],
    usage: "<target> <filename>",
    help: "Writes the newest or an earlier state to an ordinary snapshot file",
    options: pointOptions,
    run: async (c) => (await import("./read.ts")).exportFile(c),
  },
  {
    path: ["undo"],
    usage: "(--prefix <prefix> | <key>) (--to-revision <revision> | --to-time <time>)",
    help: "Brings keys back to an earlier state; shows the difference, and asks first",
    options: [
      exact("prefix", "The keys that begin with this text"),
      bool("all-keys", "false", "All keys of the cluster"),
      string("from", "The target of backup run; needed for --to-time, and after a compaction"),
      ...pointOptions,
      { name: "max-txn-ops", kind: "uint", fallback: "128", help: "Maximum number of keys in a transaction" },
      { ...bool("yes", "false", "Do not ask"), letter: "y" },
    ],
    run: async (c) => (await import("./undo.ts")).undo(c),
  },
];

export const backupCommands: readonly CtlCommand[] = commands.map((command) => ({
  ...command,
  run: async (c) => c.ask(command.run(c).catch((await import("./invocation.ts")).throwExplained)),
}));
