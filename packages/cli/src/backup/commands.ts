/** The commands backup and undo. They load their code only when they run, so that other commands start faster. */
import type { CtlCommand } from "../ctl/command.ts";
import { bool, exact, string } from "../ctl/options.ts";
import { identityOption, pointOptions } from "./flags.ts";

const yes = { ...bool("yes", "false", "Do not ask"), letter: "y" };

const commands: readonly CtlCommand[] = [
  {
    path: ["backup", "run"],
    usage: "<folder | s3://bucket/prefix>",
    help: "Saves snapshots and ships all changes every second, until it is stopped; works with etcd too",
    options: [
      string(
        "keep",
        "How far back a restore must be possible, or forever (default: what the target has stored, or 14d)",
      ),
      string("accept-keep", "The period of --keep again, so that a shorter one deletes at once, and not after a day"),
      string("interval", "The time between two uploads of changes, up to 1m", "1s"),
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
    help: "Prints the times and revisions that can be restored, and the gaps",
    options: [identityOption],
    run: async (c) => (await import("./read.ts")).listBackup(c),
  },
  {
    path: ["backup", "verify"],
    usage: "<target>",
    help: "Reads every segment, rebuilds the newest state, and fails if a running cluster has other or newer writes",
    options: [identityOption],
    run: async (c) => (await import("./read.ts")).verifyBackupTarget(c),
  },
  {
    path: ["backup", "accept"],
    usage: "<target>",
    help: "Agrees that the cluster has left earlier timelines, so that they expire; shows their keys, and asks first",
    options: [identityOption, yes],
    run: async (c) => (await import("./accept.ts")).accept(c),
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
    usage:
      "--revisions <list> | --namespace <name> | (--prefix <prefix> | <key>) (--to-revision <revision> | --to-time <time>)",
    help: "Takes revisions back, or brings keys to an earlier state; shows the difference, and asks first",
    options: [
      { ...exact("revisions", "Take back only what these revisions changed, as in 98,100-103"), kind: "list" },
      string("namespace", "Bring back this deleted namespace of Kubernetes, or with --to-time its missing objects"),
      bool("force", "false", "Also write objects of Kubernetes that may be undecodable, marked or without an owner"),
      { ...exact("prefix", "The keys that begin with this text; can be repeated"), kind: "list" },
      bool("all-keys", "false", "All keys of the cluster"),
      bool("deleted-only", "false", "Only put back keys that do not exist now; never delete or overwrite"),
      string("lost-after", "Only repeat the writes of --history after this revision, which the cluster has lost"),
      string("from", "The target of backup run; needed for --to-time, and after a compaction"),
      ...pointOptions,
      { name: "max-txn-ops", kind: "uint", fallback: "128", help: "Maximum number of keys in a transaction" },
      yes,
    ],
    run: async (c) => (await import("./undo.ts")).undo(c),
  },
];

export const backupCommands: readonly CtlCommand[] = commands.map((command) => ({
  ...command,
  run: async (c) => c.ask(command.run(c).catch((await import("./invocation.ts")).throwExplained)),
}));
