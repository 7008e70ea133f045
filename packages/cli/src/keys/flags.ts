/** The flags of the commands for keys. */
import type { identityOption, timelineOption } from "../backup/flags.ts";
import type { ContextWith } from "../ctl/context.ts";
import type { maxTxnOpsOption, yesOption } from "../shared-options.ts";

export const exportOptions = [["rev", "string", "", "The revision to read (default: the newest)"]] as const;

export const importOptions = [
  ["prune", "bool", "false", "Also delete the keys that the file lacks"],
  ["all-keys", "bool", "false", "Allow --prune with the empty prefix"],
  ["dry-run", "bool", "false", "Only show the difference"],
  ["check", "bool", "false", "Like --dry-run, but exit with 1 if keys differ"],
] as const;

export const historyOptions = [
  ["prefix", "bool", "false", "All keys that begin with this text"],
  ["deleted", "bool", "false", "Only deletions"],
  ["since", "string", "", 'Only changes from this revision or time on, such as 98, "10m ago" or 14:05'],
  ["limit", "string", "", "Only this many of the newest changes"],
  ["from", "string", "", "Search this target of backup run instead of the cluster"],
] as const;

export const accessImportOptions = [
  ["prune", "bool", "false", "Also delete the users and roles that the file lacks, except root"],
  ["dry-run", "bool", "false", "Only show the difference"],
  ["check", "bool", "false", "Like --dry-run, but exit with 1 if users or roles differ"],
] as const;

export type ImportContext = ContextWith<typeof importOptions | typeof maxTxnOpsOption | typeof yesOption>;
export type HistoryContext = ContextWith<typeof historyOptions | typeof timelineOption | typeof identityOption>;
