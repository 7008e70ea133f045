import { encodeKeyValue, newRangeResponse } from "@quorate/api";
import { AbortError } from "@quorate/base";
import { Election, observeLeaders } from "@quorate/client";
import { hasOtherBytes } from "../byte-text.ts";
import { CommandError, Exit } from "../io.ts";
import { rangePrintout } from "../print/kv-printouts.ts";
import { defineCommand } from "../tool.ts";
import type { CtlCommand } from "./command.ts";
import { type Context, toCommandError } from "./context.ts";
import { hold } from "./holding.ts";

const ttlSeconds = 60;

function badArgs(message: string): CommandError {
  return new CommandError(Exit.badArgs, message);
}

/**
 * Separates the arguments of `elect` from the command to run. As in etcdctl, up to two words in total are the name and
 * the proposal, even after `--`. So both can start with a dash.
 */
function namesAndCommand(
  words: readonly string[],
  command: readonly string[],
): { readonly words: readonly string[]; readonly command: readonly string[] } {
  const all = [...words, ...command];
  return all.length <= 2 ? { words: all, command: [] } : { words, command };
}

/** Prints each leader and each value that it proclaims, until interrupted. */
async function observe(c: Context, name: string): Promise<number> {
  const print = c.printer();
  const client = await c.lastingClient();
  const interrupted = new AbortController();
  const restore = c.io.onInterrupt(() => interrupted.abort());
  try {
    for await (const { header, kv } of observeLeaders(client, name, { signal: interrupted.signal })) {
      print(rangePrintout({ ...newRangeResponse(), header, kvs: [encodeKeyValue(kv)] }));
    }
    return Exit.success;
  } catch (error) {
    if (error instanceof AbortError) return Exit.success;
    throw toCommandError(error);
  } finally {
    restore();
  }
}

const elect: CtlCommand = defineCommand({
  path: ["elect"],
  usage: "<election-name> [proposal] [-- exec-command arg1 arg2 ...]",
  help: "Takes part in an election and leads until interrupted, or while a command runs; with -l prints the leader",
  options: [["listen", "bool", "false", "Only print the leader, now and after each change", { letter: "l" }]],
  async run(c) {
    const { words, command } = namesAndCommand(c.program.words, c.program.command ?? []);
    const [name, proposal] = words;
    if (name === undefined || words.length > 2) {
      throw badArgs("elect takes one election name argument and an optional proposal argument");
    }
    if (words.some(hasOtherBytes)) throw badArgs("the election name and the proposal must be valid UTF-8");
    const isListener = c.options.listen;
    if (isListener && proposal !== undefined) throw badArgs("proposal given but -l is set");
    if (isListener && command.length > 0) throw badArgs("command given but -l is set");
    if (isListener) return observe(c, name);
    if (proposal === undefined) throw badArgs("no proposal argument but -l not set");
    return hold(c, {
      ttlSeconds,
      command,
      variables: "ETCD_ELECTION",
      lost: "elect: session expired",
      make(session) {
        const election = new Election(session, name);
        return {
          key: election.key,
          take: (options) => election.campaign(proposal, options),
          untilGone: (signal) => election.untilGone(signal),
        };
      },
    });
  },
});

export const electCommands: readonly CtlCommand[] = [elect];
