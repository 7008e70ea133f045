/** The command make-mirror: copies keys to another cluster, and then all their changes. */
import { cleanSetting, escapeControls, settingItems } from "@quorate/base";
import type { Client } from "@quorate/client";
import { textToBytes } from "../byte-text.ts";
import { CommandError, Exit } from "../io.ts";
import type { CtlCommand } from "./command.ts";
import type { Context } from "./context.ts";
import { bool, exact, string } from "./options.ts";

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
  throw new CommandError(
    Exit.badArgs,
    "the destination is the same cluster, so the mirror would copy its own writes",
    "Name another cluster, or a --dest-prefix outside of --prefix.",
  );
}

async function runMirror(c: Context, signal: AbortSignal): Promise<void> {
  const { options, io } = c;
  const prefix = options.string("prefix");
  const newPrefix = options.bool("no-dest-prefix") ? "" : options.string("dest-prefix") || prefix;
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
    prunes: options.bool("prune"),
    opsMax: options.number("max-txn-ops"),
    timeoutMs: c.timeoutMs,
    report: (text) => io.err(`${escapeControls(text)}\n`),
  });
  const report = async (): Promise<void> => {
    for (await io.sleep(reportMs, signal); !signal.aborted; await io.sleep(reportMs, signal))
      io.out(`${mirror.count}\n`);
  };
  const revision = options.number("rev");
  await Promise.race([report(), mirror.run(revision > 1 ? revision : undefined)]);
}

export const makeMirror: CtlCommand = {
  path: ["make-mirror"],
  usage: "[options] <destination>",
  help: "Copies keys to another cluster, and then their changes, until it is interrupted; leases are not copied",
  options: [
    exact("prefix", "Copy only the keys with this prefix"),
    exact("dest-prefix", "Replace the prefix by this one"),
    bool("no-dest-prefix", "false", "Remove the prefix"),
    bool("prune", "false", "Delete the keys below the prefix of the destination that the source lacks"),
    { name: "rev", kind: "int", fallback: "0", help: "Copy only the changes from this revision on" },
    { name: "max-txn-ops", kind: "uint", fallback: "128", help: "The --max-txn-ops of the destination" },
    string("dest-cert", "File with the client certificate for the destination"),
    string("dest-key", "File with the key of this certificate"),
    string("dest-credentials", "Folder from quorateutl cluster-key issue for the destination"),
    string("dest-cacert", "File with the CAs of the destination"),
    bool("dest-insecure-transport", "true", "Connect without TLS, unless a certificate or an https endpoint is given"),
    exact("dest-user", "User name at the destination, or name:password"),
    exact("dest-password", "Password, if --dest-user does not contain it"),
  ],
  async run(c) {
    if (c.args.length !== 1) throw new CommandError(Exit.badArgs, "make-mirror takes one destination argument");
    if (c.options.bool("no-dest-prefix") && c.options.string("dest-prefix") !== "") {
      throw new CommandError(
        Exit.badArgs,
        "`--dest-prefix` and `--no-dest-prefix` cannot be set at the same time, choose one",
      );
    }
    if (c.options.number("max-txn-ops") < 1) throw new CommandError(Exit.badArgs, "--max-txn-ops must be at least 1");
    if (c.options.bool("prune") && c.options.number("rev") > 1)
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
};
