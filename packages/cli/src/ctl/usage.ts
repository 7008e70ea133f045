/** The command usage. It loads the database engine only when it runs. */
import { textOfBytes } from "@quorate/base";
import { textToBytes } from "../byte-text.ts";
import { CommandError, Exit } from "../io.ts";
import { defineCommand } from "../tool.ts";
import type { CtlCommand } from "./command.ts";

export const usageCommand: CtlCommand = defineCommand({
  path: ["usage"],
  usage: "[snapshot-file]",
  help: "Shows what fills the database: keys, live bytes and old revisions by prefix, and the keys with the most revisions",
  options: [
    ["prefix", "string", "", "Count only the keys with this prefix", { isExact: true }],
    ["separator", "string", "/", "The character that ends a prefix", { isExact: true }],
    ["by-namespace", "bool", "false", "One row for each namespace of Kubernetes"],
  ],
  async run(c) {
    const [file, ...rest] = c.args;
    if (rest.length > 0) throw new CommandError(Exit.badArgs, "usage accepts at most one argument: a snapshot file");
    const [separator, ...more] = textToBytes(c.options.separator);
    if (separator === undefined || more.length > 0)
      throw new CommandError(Exit.badArgs, "--separator must be one byte, such as / or :");
    const isByNamespace = c.options.byNamespace;
    if (isByNamespace && c.options.given("separator"))
      throw new CommandError(Exit.badArgs, "--by-namespace and --separator exclude each other");
    const [{ usagePrinter }, { readUsage }] = await Promise.all([
      import("../print/usage.ts"),
      import("./usage-read.ts"),
    ]);
    const print = usagePrinter(c.options.writeOut, c.options.hex);
    // A large database takes longer than the default timeout.
    const timeoutMs = c.options.given("command-timeout") ? c.timeoutMs : undefined;
    const prefix = textToBytes(c.options.prefix);
    const grouping = isByNamespace
      ? new (await import("@quorate/keys")).NamespaceGrouping(textOfBytes(prefix))
      : undefined;
    c.io.out(print(await readUsage(c, { file, timeoutMs, prefix, separator, grouping })));
    return Exit.success;
  },
});
