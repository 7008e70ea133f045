/** The commands put, get, del and compaction. */
import { newRangeResponse, type RangeResponse } from "@quorate/api";
import { CommandError, Exit } from "../io.ts";
import { goQuote } from "../print/go-text.ts";
import type { CtlCommand } from "./command.ts";
import { delOptions, delRequest, getOptions, getRequest, putOptions, putRequest } from "./kv-requests.ts";
import { longCall } from "./long-call.ts";
import { parseDecimal } from "../numbers.ts";
import { deletePrintout, putPrintout, rangePrintout } from "../print/kv-printouts.ts";
import { defineCommand } from "../tool.ts";

const delPauseMs = 2000;

const put: CtlCommand = defineCommand({
  path: ["put"],
  usage: "[options] <key> <value> (<value> can also be given from stdin)",
  argumentsMax: 2,
  help: "Sets the value of a key",
  options: putOptions,
  async run(c) {
    const print = c.printer();
    const request = await putRequest(c.args, c.options, () => c.io.readAll());
    print(putPrintout(await c.ask((await c.client()).put(request))));
    return Exit.success;
  },
});

async function joinParts(parts: AsyncIterable<RangeResponse>): Promise<RangeResponse> {
  const kvs: Uint8Array[] = [];
  let last = newRangeResponse();
  for await (last of parts) for (const kv of last.kvs) kvs.push(kv);
  return { ...last, kvs };
}

const get: CtlCommand = defineCommand({
  path: ["get"],
  usage: "[options] <key> [range_end]",
  hasRangeEnd: true,
  argumentsMax: 2,
  help: "Gets a key or a range of keys",
  options: [...getOptions, ["stream", "bool", "false", "Receive the keys in parts; needs Quorate or etcd 3.7"]],
  async run(c) {
    const valueOnly = c.options.printValueOnly;
    const print = c.printer(valueOnly);
    const client = await c.client();
    const request = getRequest(c.args, c.options);
    const response = await c.ask(c.options.stream ? joinParts(client.rangeStream(request)) : client.range(request));
    const form = c.options.writeOut;
    if (c.options.countOnly && form !== "fields") {
      throw new CommandError(Exit.badArgs, "--count-only is only for `--write-out=fields`");
    }
    if (valueOnly && form !== "simple") {
      throw new CommandError(Exit.badArgs, "print-value-only is only for `--write-out=simple`");
    }
    print(rangePrintout(response));
    return Exit.success;
  },
});

/**
 * Warns before `del` deletes a range, and gives the user time to interrupt: a second argument is easily meant as a
 * second key.
 */
export async function warnOfRange(
  args: readonly string[],
  options: { readonly range: boolean },
  io: { err(text: string): void; sleep(ms: number): Promise<void> },
): Promise<void> {
  if (args.length < 2 || options.range) return;
  const range = `${goQuote(args[0] as string)} and ${goQuote(args[1] as string)}`;
  const interrupt = "Please interrupt the command within next 2 seconds to cancel.";
  const advice = "You can provide `--range` flag to avoid the delay.";
  io.err(`Warning: Keys between ${range} will be deleted. ${interrupt} ${advice}\n`);
  await io.sleep(delPauseMs);
}

const del: CtlCommand = defineCommand({
  path: ["del"],
  usage: "[options] <key> [range_end]",
  hasRangeEnd: true,
  help: "Deletes a key or the range of keys [key, range_end)",
  options: [...delOptions, ["dry-run", "bool", "false", "Only show what would be deleted"]],
  async run(c) {
    const print = c.printer();
    const request = delRequest(c.args, c.options);
    if (c.options.dryRun) {
      print(deletePrintout(await c.ask((await import("../keys/deletion.ts")).dryRunOfDeletion(c, request))));
      return Exit.success;
    }
    await warnOfRange(c.args, c.options, c.io);
    const response = await c.ask((await c.client()).deleteRange(request));
    print(deletePrintout(response));
    if (c.io.isTerminal && response.deleted > 1 && response.header !== undefined)
      (await import("../keys/deletion.ts")).printUndoOfDeletion(c, response.header.revision);
    return Exit.success;
  },
});

/** Parses a signed decimal number. The error has Go's text. */
function decimal(text: string): number {
  const value = parseDecimal(text);
  if (typeof value === "number") return value;
  throw new CommandError(Exit.error, `strconv.ParseInt: parsing ${goQuote(text)}: ${value.why}`);
}

const compaction: CtlCommand = defineCommand({
  path: ["compaction"],
  alias: "compact",
  usage: "[options] <revision>",
  help: "Deletes old revisions of all keys",
  options: [["physical", "bool", "false", "Wait until the member has deleted them from its database"]],
  async run(c) {
    c.printer();
    if (c.args.length !== 1) throw new CommandError(Exit.badArgs, "compaction command needs 1 argument");
    const revision = decimal(c.args[0] as string);
    const client = await c.client();
    const request = { revision, physical: c.options.physical };
    await c.ask(
      request.physical ? longCall(c, client, (options) => client.compact(request, options)) : client.compact(request),
    );
    c.io.out(`compacted revision ${revision}\n`);
    return Exit.success;
  },
});

export const kvCommands: readonly CtlCommand[] = [put, get, del, compaction];
