/** The flags of the commands for continuous backups. */
import type { ContextWith } from "../ctl/context.ts";
import type { FlagContext } from "../invocation.ts";
import type { Declaring } from "../pflag.ts";
import type { maxTxnOpsOption, yesOption } from "../shared-options.ts";

export const identityOption = [
  "identity",
  "string",
  "",
  "File with the secret key of an encrypted backup, from age-keygen",
] as const;

export const timelineOption = [
  "history",
  "string",
  "",
  "A timeline from backup list, if the cluster was restored before",
] as const;

const revisionOrTime = [
  ["to-revision", "string", "", "The last revision to include"],
  ["to-time", "string", "", 'The time of the state: "10m ago", a local time such as 14:05, or RFC 3339'],
] as const;

/** The flags that choose a state in a continuous backup. */
export const pointOptions: PointOptions = [...revisionOrTime, timelineOption, identityOption];
export type PointOptions = readonly [...typeof revisionOrTime, typeof timelineOption, typeof identityOption];

export const backupRunOptions = [
  [
    "keep",
    "string",
    "",
    "How far back a restore must be possible, or forever (default: what the target has stored, or 14d)",
  ],
  [
    "accept-keep",
    "string",
    "",
    "The period of --keep again, so that a shorter one deletes at once, and not after a day",
  ],
  ["interval", "string", "1s", "The time between two uploads of changes, up to 1m"],
  ["snapshot-interval", "string", "6h", "The longest time between two snapshots"],
  ["encrypt-to", "list", "", "Public keys of age, separated by commas"],
  ["metrics-addr", "string", "", "Address for /metrics, for example 127.0.0.1:2382"],
  ["accept-cluster", "string", "", "ID of a cluster that replaces the one in the target, as after a restore"],
] as const;

export const undoOptions = [
  ["revisions", "list", "", "Take back only what these revisions changed, as in 98,100-103", { isExact: true }],
  ["namespace", "string", "", "Bring back this deleted namespace of Kubernetes, or with --to-time its missing objects"],
  ["force", "bool", "false", "Also write objects of Kubernetes that may be undecodable, marked or without an owner"],
  ["prefix", "list", "", "The keys that begin with this text; can be repeated", { isExact: true }],
  ["all-keys", "bool", "false", "All keys of the cluster"],
  ["deleted-only", "bool", "false", "Only put back keys that do not exist now; never delete or overwrite"],
  ["lost-after", "string", "", "Only repeat the writes of --history after this revision, which the cluster has lost"],
  ["from", "string", "", "The target of backup run; needed for --to-time, and after a compaction"],
] as const;

export type UndoContext = ContextWith<typeof undoOptions | PointOptions | typeof maxTxnOpsOption | typeof yesOption>;

/** A context whose `--from` names a continuous backup. */
export type FromBackupContext = FlagContext<PointOptions> & { readonly options: Declaring<"from", string> };
