/** The commands ls, export, import, history, auth export and auth import. They load their code only when they run. */
import { identityOption, timelineOption } from "../backup/flags.ts";
import type { CtlCommand } from "../ctl/command.ts";
import { bool, string } from "../ctl/options.ts";

const dryRun = bool("dry-run", "false", "Only show the difference");
const yes = { ...bool("yes", "false", "Do not ask"), letter: "y" };

const commands: readonly CtlCommand[] = [
  {
    path: ["ls"],
    usage: "[prefix]",
    help: "Lists the keys and folders directly below a prefix; a slash ends a folder",
    options: [],
    run: async (c) => (await import("./ls.ts")).listChildren(c),
  },
  {
    path: ["export"],
    usage: "<prefix>",
    help: "Prints the keys below a prefix as sorted JSON, without those that have a lease",
    options: [string("rev", "The revision to read (default: the newest)")],
    run: async (c) => (await import("./export.ts")).exportPrefix(c),
  },
  {
    path: ["import"],
    usage: "<prefix> <file | ->",
    help: "Writes the keys of a JSON or YAML file below a prefix; shows the difference, and asks first",
    options: [
      bool("prune", "false", "Also delete the keys that the file lacks"),
      bool("all-keys", "false", "Allow --prune with the empty prefix"),
      dryRun,
      bool("check", "false", "Like --dry-run, but exit with 1 if keys differ"),
      { name: "max-txn-ops", kind: "uint", fallback: "128", help: "Maximum number of keys in a transaction" },
      yes,
    ],
    run: async (c) => (await import("./import.ts")).importFile(c),
  },
  {
    path: ["history"],
    usage: "<key> [options]",
    help: "Lists the changes of a key with time and author, also after its deletion",
    options: [
      bool("prefix", "false", "All keys that begin with this text"),
      bool("deleted", "false", "Only deletions"),
      string("since", 'Only changes from this revision or time on, such as 98, "10m ago" or 14:05'),
      string("limit", "Only this many of the newest changes"),
      string("from", "Search this target of backup run instead of the cluster"),
      timelineOption,
      identityOption,
    ],
    run: async (c) => (await import("./history.ts")).printHistory(c),
  },
  {
    path: ["auth", "export"],
    usage: "",
    help: "Prints all users, roles and permissions as JSON, or with -w yaml as YAML, without passwords",
    options: [],
    run: async (c) => (await import("./access.ts")).exportAccess(c),
  },
  {
    path: ["auth", "import"],
    usage: "<file | ->",
    help: "Sets the users, roles and permissions of a JSON or YAML file; shows the difference, and asks first",
    options: [
      bool("prune", "false", "Also delete the users and roles that the file lacks, except root"),
      dryRun,
      bool("check", "false", "Like --dry-run, but exit with 1 if users or roles differ"),
      yes,
    ],
    run: async (c) => (await import("./access.ts")).importAccess(c),
  },
];

export const keyCommands: readonly CtlCommand[] = commands.map((command) => ({
  ...command,
  run: async (c) => c.ask(command.run(c).catch((await import("../invocation.ts")).throwWithAdvice)),
}));
