import type { Compare, RequestOp } from "@quorate/api";
import { CommandError, Exit } from "../io.ts";
import { txnPrintout } from "../print/kv-printouts.ts";
import { defineCommand } from "../tool.ts";
import type { CtlCommand } from "./command.ts";
import type { ContextWith } from "./context.ts";
import { parseCompare, parseOperation } from "./txn-text.ts";

const txnOptions = [["interactive", "bool", "false", "Prompt for the lines", { letter: "i" }]] as const;

/** Reads lines until an empty one. The end of the input before it is an error. */
async function section<T>(
  c: ContextWith<typeof txnOptions>,
  prompt: string,
  parse: (line: string) => T | Promise<T>,
): Promise<T[]> {
  if (c.options.interactive) c.io.out(`${prompt}\n`);
  const items: T[] = [];
  for (;;) {
    const line = (await c.io.readLine())?.trim();
    if (line === undefined) throw new CommandError(Exit.invalidInput, "EOF");
    if (line === "") return items;
    items.push(await parse(line));
  }
}

const txn: CtlCommand = defineCommand({
  path: ["txn"],
  usage: "[options]",
  help: "Reads comparisons and operations from stdin and runs them as one transaction",
  options: txnOptions,
  async run(c) {
    const print = c.printer();
    if (c.args.length !== 0) throw new CommandError(Exit.badArgs, "txn command does not accept argument");
    const operation = (line: string): Promise<Partial<RequestOp>> => parseOperation(line, c.io);
    const compare = await section(c, "compares:", parseCompare);
    const success = await section(c, "success requests (get, put, del):", operation);
    const failure = await section(c, "failure requests (get, put, del):", operation);
    const request = {
      compare: compare as Compare[],
      success: success as RequestOp[],
      failure: failure as RequestOp[],
    };
    print(txnPrintout(await c.ask((await c.client()).txn(request))));
    return Exit.success;
  },
});

export const txnCommands: readonly CtlCommand[] = [txn];
