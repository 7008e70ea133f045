/** The commands ls, export, import, history, auth export and auth import. They load their code only when they run. */
import { identityOption, timelineOption } from "../backup/flags.ts";
import type { CtlCommand } from "../ctl/command.ts";
import { maxTxnOpsOption, yesOption } from "../shared-options.ts";
import { defineCommand } from "../tool.ts";
import { accessImportOptions, exportOptions, historyOptions, importOptions } from "./flags.ts";

const commands: readonly CtlCommand[] = [
  {
    path: ["ls"],
    usage: "[prefix]",
    help: "Lists the keys and folders directly below a prefix; a slash ends a folder",
    options: [],
    run: async (c) => (await import("./ls.ts")).listChildren(c),
  },
  defineCommand({
    path: ["export"],
    usage: "<prefix>",
    help: "Prints the keys below a prefix as sorted JSON, without those that have a lease",
    options: exportOptions,
    run: async (c) => (await import("./export.ts")).exportPrefix(c),
  }),
  defineCommand({
    path: ["import"],
    usage: "<prefix> <file | ->",
    help: "Writes the keys of a JSON or YAML file below a prefix; shows the difference, and asks first",
    options: [...importOptions, maxTxnOpsOption, yesOption],
    run: async (c) => (await import("./import.ts")).importFile(c),
  }),
  defineCommand({
    path: ["history"],
    usage: "<key> [options]",
    help: "Lists the changes of a key with time and author, also after its deletion",
    options: [...historyOptions, timelineOption, identityOption],
    run: async (c) => (await import("./history.ts")).printHistory(c),
  }),
  {
    path: ["auth", "export"],
    usage: "",
    help: "Prints all users, roles and permissions as JSON, or with -w yaml as YAML, without passwords",
    options: [],
    run: async (c) => (await import("./access.ts")).exportAccess(c),
  },
  defineCommand({
    path: ["auth", "import"],
    usage: "<file | ->",
    help: "Sets the users, roles and permissions of a JSON or YAML file; shows the difference, and asks first",
    options: [...accessImportOptions, yesOption],
    run: async (c) => (await import("./access.ts")).importAccess(c),
  }),
];

export const keyCommands: readonly CtlCommand[] = commands.map((command) => ({
  ...command,
  run: async (c) => c.ask(command.run(c).catch((await import("../invocation.ts")).throwWithAdvice)),
}));
