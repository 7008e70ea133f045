/** The commands ls, export, import and history. They load their code only when they run. */
import type { CtlCommand } from "../ctl/command.ts";
import { bool, string } from "../ctl/options.ts";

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
      bool("dry-run", "false", "Only show the difference"),
      bool("check", "false", "Like --dry-run, but exit with 1 if keys differ"),
      { name: "max-txn-ops", kind: "uint", fallback: "128", help: "Maximum number of keys in a transaction" },
      { ...bool("yes", "false", "Do not ask"), letter: "y" },
    ],
    run: async (c) => (await import("./import.ts")).importFile(c),
  },
  {
    path: ["history"],
    usage: "<key> [--prefix]",
    help: "Lists the changes of a key with time and author, also after its deletion",
    options: [bool("prefix", "false", "All keys that begin with this text")],
    run: async (c) => (await import("./history.ts")).printHistory(c),
  },
];

export const keyCommands: readonly CtlCommand[] = commands.map((command) => ({
  ...command,
  run: async (c) => c.ask(command.run(c).catch((await import("../invocation.ts")).throwWithAdvice)),
}));
