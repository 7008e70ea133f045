/** The command make-mirror: copies keys to another cluster, and then all their changes. */
import type { StatusResponse } from "@quorate/api";
import { cleanSetting, escapeControls, settingItems } from "@quorate/base";
import { type Client, matchStores } from "@quorate/client";
import { textToBytes } from "../byte-text.ts";
import { CommandError, Exit } from "../io.ts";
import { defineCommand } from "../tool.ts";
import type { CtlCommand } from "./command.ts";
import type { ContextWith } from "./context.ts";
import { destinationOptions } from "./credentials.ts";

const mirrorOptions = [
  ["prefix", "string", "", "Copy only the keys with this prefix", { isExact: true }],
  ["dest-prefix", "string", "", "Replace the prefix by this one", { isExact: true }],
  ["no-dest-prefix", "bool", "false", "Remove the prefix"],
  ["prune", "bool", "false", "Delete the keys below the prefix of the destination that the source lacks"],
  ["rev", "int", "0", "Copy only the changes from this revision on"],
  ["max-txn-ops", "uint", "128", "The --max-txn-ops of the destination"],
] as const;

const reportMs = 30_000;
/** On a slow link, a ping waits for the large request before it. Writes have their own deadlines. */
const keepaliveTimeoutMs = 600_000;

/** Refuses a mirror into its own source, which would copy its own writes until the database is full. */
async function refuseCircle(source: Client, destination: Client, prefix: string, newPrefix: string): Promise<void> {
  if (!prefix.startsWith(newPrefix) && !newPrefix.startsWith(prefix)) return;
  const [from, to] = await Promise.all([source.memberList(false), destination.memberList(false)]);
  const urlsOf = ({ members }: typeof from): string =>
    members
      .flatMap(({ clientUrls }) => clientUrls)
      .sort()
      .join();
  if (from.header?.clusterId !== to.header?.clusterId || urlsOf(from) !== urlsOf(to)) return;
  // Two stores with equal flags have equal lists too.
  const stateOf = (client: Client): Promise<StatusResponse | undefined> => client.status().catch(() => undefined);
  const [before, there, after] = [await stateOf(source), await stateOf(destination), await stateOf(source)];
  if (before !== undefined && matchStores(before, there, after) === "twin") return;
  throw new CommandError(
    Exit.badArgs,
    "the destination is the same cluster, so the mirror would copy its own writes",
    "Name another cluster, or a --dest-prefix outside of --prefix.",
  );
}

async function runMirror(c: ContextWith<typeof mirrorOptions>, signal: AbortSignal): Promise<void> {
  const { options, io } = c;
  const prefix = options.prefix;
  const newPrefix = options.noDestPrefix ? "" : options.destPrefix || prefix;
  const source = await c.lastingClient();
  const destination = await c.lastingClient(settingItems(cleanSetting(c.args[0] as string)), "dest-", {
    // The destination decides how large a request may be.
    ...(!options.given("max-request-bytes") && { requestBytesMax: Infinity }),
    ...(!options.given("keepalive-timeout") && { keepaliveTimeoutMs }),
  });
  await refuseCircle(source, destination, prefix, newPrefix);
  const mirror = new (await import("@quorate/keys")).Mirror(source, destination, {
    prefix: textToBytes(prefix),
    newPrefix: textToBytes(newPrefix),
    prunes: options.prune,
    opsMax: options.maxTxnOps,
    timeoutMs: c.timeoutMs,
    report: (text) => io.err(`${escapeControls(text)}\n`),
  });
  const report = async (): Promise<void> => {
    for (await io.sleep(reportMs, signal); !signal.aborted; await io.sleep(reportMs, signal))
      io.out(`${mirror.count}\n`);
  };
  const revision = options.rev;
  await Promise.race([report(), mirror.run(revision > 1 ? revision : undefined)]);
}

export const makeMirror: CtlCommand = defineCommand({
  path: ["make-mirror"],
  usage: "[options] <destination>",
  help: "Copies keys to another cluster, and then their changes, until it is interrupted; leases are not copied",
  options: [...mirrorOptions, ...destinationOptions],
  async run(c) {
    if (c.args.length !== 1) throw new CommandError(Exit.badArgs, "make-mirror takes one destination argument");
    if (c.options.noDestPrefix && c.options.destPrefix !== "") {
      throw new CommandError(
        Exit.badArgs,
        "`--dest-prefix` and `--no-dest-prefix` cannot be set at the same time, choose one",
      );
    }
    if (c.options.maxTxnOps < 1) throw new CommandError(Exit.badArgs, "--max-txn-ops must be at least 1");
    if (c.options.prune && c.options.rev > 1)
      throw new CommandError(Exit.badArgs, "--prune and --rev exclude each other");
    const { throwWithAdvice } = await import("../invocation.ts");
    const ended = new AbortController();
    await c.ask(
      runMirror(c, ended.signal)
        .catch(throwWithAdvice)
        .finally(() => ended.abort()),
    );
    return Exit.success;
  },
});
