/** The command watch: one range, or many in interactive mode. */
import { ctlAdvice, keyArguments, KvError, newResponseHeader } from "@quorate/api";
import { emptyBytes, goQuoteBytes } from "@quorate/base";
import { type Client, ClientError, CompactedError, type WatchBatch, type WatchRequest } from "@quorate/client";
import { CommandError, Exit } from "../io.ts";
import type { Options } from "../pflag.ts";
import { goQuote } from "../print/go-text.ts";
import { watchPrintout } from "../print/kv-printouts.ts";
import type { Printer } from "../print/printer.ts";
import { defineCommand } from "../tool.ts";
import type { CtlCommand } from "./command.ts";
import { callText, type Context, type ContextWith, toCommandError } from "./context.ts";
import { splitWords } from "./line-words.ts";
import { parseWatchLine, variableWords, type WatchWords, watchFlags, watchRequest, watchWords } from "./watch-line.ts";

/** Runs the command for each event of a batch. Its failure ends all watches. */
async function runFor({ header, events }: WatchBatch, command: readonly string[], c: Context): Promise<void> {
  for (const { type, kv } of events) {
    const { failure } = await c.io.run(command, {
      ETCD_WATCH_REVISION: String(header.revision),
      ETCD_WATCH_EVENT_TYPE: goQuote(type.toUpperCase()),
      ETCD_WATCH_KEY: goQuoteBytes(kv.key),
      ETCD_WATCH_VALUE: goQuoteBytes(kv.value),
    });
    if (failure === undefined) continue;
    c.io.err(`command [${command.map(goQuote).join(" ")}] error (${failure})\n`);
    throw new CommandError(Exit.error, "");
  }
}

/** Prints why a watch ended. As in etcd, the text for a refused user contains the gRPC status. */
function reportEnd(error: KvError | ClientError, print: Printer, c: Context): void {
  const isRefusedUser = error instanceof KvError && [permissionDenied, unauthenticated].includes(error.status);
  const text = isRefusedUser ? callText(new ClientError(error.status, error.message, "")) : error.message;
  c.io.err(`watch was canceled (${text})\n`);
  const compacted = error instanceof CompactedError ? error : undefined;
  const header = compacted === undefined ? undefined : (compacted.header ?? newResponseHeader());
  print(watchPrintout({ header, events: [], compactRevision: compacted?.compactRevision ?? 0, canceled: true }));
}

/** Returns the explanation of an error. After a compaction, it adds a command that watches the remaining events. */
function explanationOf(error: KvError | ClientError, request: WatchRequest, c: Context): string | undefined {
  if (!(error instanceof CompactedError)) return error.explanation;
  const flag = `--rev=${error.compactRevision}`;
  const keys = keyArguments(request.key ?? emptyBytes, request.rangeEnd ?? emptyBytes);
  const how = keys === undefined ? `\`${flag}\`` : ctlAdvice(c.endpoints, "watch", ...keys, flag);
  return `${error.explanation ?? ""} Or skip the lost events with ${how}.`;
}

const permissionDenied = 7;
const unauthenticated = 16;

/** Prints the events of one watch until it ends. */
async function printEvents(client: Client, request: WatchRequest, { command }: WatchWords, c: Context): Promise<void> {
  const print = c.printer();
  // Only the simple format hides where a response ends. The other formats need complete responses, however large.
  const whole = c.options.writeOut === "simple" ? {} : { fragment: false };
  try {
    for await (const batch of client.watch({ ...request, ...whole }, { leaderTimeoutMs: c.timeoutMs })) {
      if (batch.events.length === 0) c.io.out(`progress notify: ${batch.header.revision}\n`);
      print(watchPrintout({ ...batch, compactRevision: 0, canceled: false }));
      await c.io.drained();
      if (command.length > 0) await runFor(batch, command, c);
    }
  } catch (error) {
    if (!(error instanceof KvError || error instanceof ClientError)) throw error;
    reportEnd(error, print, c);
    c.explain(explanationOf(error, request, c));
  }
}

/** Runs one line of the interactive mode. Returns a promise for the end of the watch that it started. */
function runLine(
  line: string,
  client: Client,
  fromVariables: readonly string[],
  c: Context,
): Promise<void> | undefined {
  const [name, ...args] = splitWords(line);
  const refuse = (why: string): undefined => {
    c.io.err(`Invalid command${why}\n`);
    return undefined;
  };
  if (name === undefined) return refuse(`: ${line} (watch and progress supported)`);
  if (name === "progress") {
    if (args.length > 0) return refuse(` ${line} (progress takes no arguments)`);
    client.requestProgress();
    return undefined;
  }
  if (name !== "watch") return refuse(` ${line} (only support watch)`);
  if (args.length === 0 && fromVariables.length === 0) {
    return refuse(` ${line} (command type or key is not provided)`);
  }
  const { options, given } = parseWatchLine(args);
  const words = watchWords(given, fromVariables);
  let request: WatchRequest;
  try {
    request = watchRequest(words.words, options);
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    return refuse(` ${line} (${error.message})`);
  }
  return printEvents(client, request, words, c);
}

/** Runs lines from stdin until one fails, or until the command of a watch fails. */
async function interact(c: ContextWith<typeof watchFlags>, fromVariables: readonly string[]): Promise<never> {
  const flag = watchFlags.find(([name]) => name !== "interactive" && c.options.isTyped(name));
  const [word = flag && `--${flag[0]}`] = c.args;
  if (word !== undefined) {
    const message = `watch --interactive takes its arguments from its input, so it would ignore ${JSON.stringify(word)}`;
    throw new CommandError(Exit.badArgs, message, "Write each watch as a line on standard input, as in: watch KEY");
  }
  c.printer();
  const client = await c.lastingClient();
  return new Promise((_, reject) => {
    const read = async (): Promise<void> => {
      for (;;) {
        const line = await c.io.readLine();
        if (line === undefined) throw new CommandError(Exit.invalidInput, "error reading watch request line: EOF");
        runLine(line, client, fromVariables, c)?.catch(reject);
      }
    };
    read().catch(reject);
  });
}

async function watchOnce(
  c: Context,
  options: Options<typeof watchFlags>,
  fromVariables: readonly string[],
): Promise<never> {
  const words = watchWords(c.program, fromVariables);
  const request = watchRequest(words.words, options);
  c.printer();
  await printEvents(await c.lastingClient(), request, words, c);
  throw new CommandError(Exit.interrupted, "watch is canceled by the server");
}

const watch: CtlCommand = defineCommand({
  path: ["watch"],
  usage: "[options] [key or prefix] [range_end] [--] [exec-command arg1 arg2 ...]",
  hasRangeEnd: true,
  help: "Prints events of keys as they happen, and runs a command for each event",
  options: watchFlags,
  async run(c) {
    const fromVariables = variableWords(c.io.variables);
    try {
      return await (c.options.interactive ? interact(c, fromVariables) : watchOnce(c, c.options, fromVariables));
    } catch (error) {
      throw toCommandError(error);
    }
  },
});

export const watchCommands: readonly CtlCommand[] = [watch];
