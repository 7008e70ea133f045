/** The command make-mirror: copies keys to another cluster, and then all their changes. */
import {
  decodeKeyValue,
  type KeyValue,
  newDeleteRangeRequest,
  newPutRequest,
  newRequestOp,
  type RequestOp,
} from "@quorate/api";
import { cleanSetting, concatBytes, settingItems } from "@quorate/base";
import { type Client, prefixEnd, type WatchEvent } from "@quorate/client";
import { textToBytes } from "../byte-text.ts";
import { CommandError, Exit } from "../io.ts";
import type { CtlCommand } from "./command.ts";
import type { Context } from "./context.ts";
import { bool, exact, string } from "./options.ts";

const reportMs = 30_000;
const pageKeys = 1000;
/** The size limit of one transaction. It is below the default of `--max-request-bytes`. */
const txnBytesMax = 1024 * 1024;

const bytesOf = ({ requestPut, requestDeleteRange }: RequestOp): number =>
  (requestPut?.value.length ?? 0) + ((requestPut ?? requestDeleteRange)?.key.length ?? 0);

class Mirror {
  /** The number of keys that were written or deleted. */
  count = 0;
  readonly #source: Client;
  readonly #destination: Client;
  readonly #prefix: Uint8Array;
  readonly #newPrefix: Uint8Array;
  readonly #opsMax: number;

  constructor(source: Client, destination: Client, prefix: string, newPrefix: string, opsMax: number) {
    this.#source = source;
    this.#destination = destination;
    this.#prefix = textToBytes(prefix);
    this.#newPrefix = textToBytes(newPrefix);
    this.#opsMax = opsMax;
  }

  get #range(): { key: Uint8Array; rangeEnd: Uint8Array } {
    return { key: this.#prefix.length === 0 ? Uint8Array.of(0) : this.#prefix, rangeEnd: prefixEnd(this.#prefix) };
  }

  #toOp(type: WatchEvent["type"], kv: KeyValue): RequestOp {
    const key = concatBytes([this.#newPrefix, kv.key.subarray(this.#prefix.length)]);
    if (type === "put") return { ...newRequestOp(), requestPut: { ...newPutRequest(), key, value: kv.value } };
    return { ...newRequestOp(), requestDeleteRange: { ...newDeleteRangeRequest(), key } };
  }

  /** Writes to the destination, in one transaction if the operations fit. */
  async #write(ops: readonly RequestOp[]): Promise<void> {
    for (let from = 0; from < ops.length; ) {
      let bytes = 0;
      const success = ops
        .slice(from, from + this.#opsMax)
        .filter((op, at) => (bytes += bytesOf(op)) <= txnBytesMax || at === 0);
      await this.#destination.txn({ success });
      from += success.length;
      this.count += success.length;
    }
  }

  /** Copies all keys. Returns the revision that was copied. */
  async copy(): Promise<number> {
    let { key } = this.#range;
    let revision = 0;
    for (;;) {
      const { header, kvs, more } = await this.#source.range({ ...this.#range, key, revision, limit: pageKeys });
      const pairs = kvs.map(decodeKeyValue);
      revision ||= header?.revision ?? 0;
      await this.#write(pairs.map((kv) => this.#toOp("put", kv)));
      if (!more) return revision;
      key = concatBytes([(pairs.at(-1) as KeyValue).key, Uint8Array.of(0)]);
    }
  }

  async follow(startRevision: number): Promise<void> {
    for await (const { events } of this.#source.watch({ ...this.#range, startRevision })) {
      let ops: RequestOp[] = [];
      for (const [at, { type, kv }] of events.entries()) {
        ops.push(this.#toOp(type, kv));
        if (events[at + 1]?.kv.modRevision === kv.modRevision) continue;
        await this.#write(ops);
        ops = [];
      }
    }
  }
}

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
  const destination = await c.lastingClient(settingItems(cleanSetting(c.args[0] as string)), "dest-");
  await refuseCircle(source, destination, prefix, newPrefix);
  const mirror = new Mirror(source, destination, prefix, newPrefix, options.number("max-txn-ops"));
  const report = async (): Promise<void> => {
    for (await io.sleep(reportMs, signal); !signal.aborted; await io.sleep(reportMs, signal))
      io.out(`${mirror.count}\n`);
  };
  const revision = options.number("rev");
  await Promise.race([report(), (async () => mirror.follow(revision > 1 ? revision : (await mirror.copy()) + 1))()]);
}

export const makeMirror: CtlCommand = {
  path: ["make-mirror"],
  usage: "[options] <destination>",
  help: "Copies keys to another cluster, and then their changes, until it is interrupted; leases are not copied",
  options: [
    exact("prefix", "Copy only the keys with this prefix"),
    exact("dest-prefix", "Replace the prefix by this one"),
    bool("no-dest-prefix", "false", "Remove the prefix"),
    { name: "rev", kind: "int", fallback: "0", help: "Copy only the changes from this revision on" },
    { name: "max-txn-ops", kind: "uint", fallback: "128", help: "Maximum number of operations in a transaction" },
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
    const ended = new AbortController();
    await c.ask(runMirror(c, ended.signal).finally(() => ended.abort()));
    return Exit.success;
  },
};
