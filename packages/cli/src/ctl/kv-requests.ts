/** Requests of `put`, `get` and `del`, shared by the commands and by the operations of a transaction. */
import type { DeleteRangeRequest, PutRequest, RangeRequest } from "@quorate/api";
import { SortOrder, SortTarget } from "@quorate/api";
import { type LeaseId, toLeaseId } from "@quorate/base";
import { prefixEnd } from "@quorate/client";
import { textToBytes } from "../byte-text.ts";
import { CommandError, Exit } from "../io.ts";
import type { Option, Options } from "../pflag.ts";
import { goQuote } from "../print/go-text.ts";
import { parseHexLease } from "../numbers.ts";

const bool = (name: string, help: string): Option => ({ name, kind: "bool", fallback: "false", help });
const int = (name: string, help: string): Option => ({ name, kind: "int", fallback: "0", help });
const string = (name: string, fallback: string, help: string): Option => ({ name, kind: "string", fallback, help });

export const putOptions: readonly Option[] = [
  string("lease", "0", "ID of the lease to attach to the key, in hexadecimal"),
  bool("prev-kv", "Print the previous key-value pair"),
  bool("ignore-value", "Keep the current value and change only the lease"),
  bool("ignore-lease", "Keep the current lease and change only the value"),
];

export const getOptions: readonly Option[] = [
  string("consistency", "l", "l for linearizable, s for serializable (may be outdated)"),
  string("order", "", "Order of the results: ASCEND or DESCEND"),
  string("sort-by", "", "Field to sort by: CREATE, KEY, MODIFY, VALUE or VERSION"),
  int("limit", "Maximum number of results; 0 means all"),
  bool("prefix", "Use all keys with this prefix"),
  bool("from-key", "Use all keys greater than or equal to this key"),
  int("rev", "Revision to read; 0 means the current one"),
  bool("keys-only", "Print only keys"),
  bool("count-only", "Get only the number of keys; needs --write-out=fields"),
  bool("print-value-only", "Print only values; needs --write-out=simple"),
  int("min-create-rev", "Minimum create revision"),
  int("max-create-rev", "Maximum create revision"),
  int("min-mod-rev", "Minimum modification revision"),
  int("max-mod-rev", "Maximum modification revision"),
];

export const delOptions: readonly Option[] = [
  bool("prefix", "Use all keys with this prefix"),
  bool("prev-kv", "Print the deleted key-value pairs"),
  bool("from-key", "Use all keys greater than or equal to this key"),
  bool("range", "Delete a range without the delay of 2 seconds"),
];

const nul = new Uint8Array(1);

function badArgs(message: string): CommandError {
  return new CommandError(Exit.badArgs, message);
}

/** Returns the range of the key, the range end and the flags. */
function range(args: readonly string[], options: Options): { key: Uint8Array; rangeEnd: Uint8Array } {
  if (options.bool("prefix") && options.bool("from-key")) {
    throw badArgs("`--prefix` and `--from-key` cannot be set at the same time, choose one");
  }
  const open = options.bool("prefix") || options.bool("from-key");
  if (args.length > 1 && open) {
    throw badArgs("too many arguments, only accept one argument when `--prefix` or `--from-key` is set");
  }
  const key = textToBytes(args[0] as string);
  if (open && key.length === 0) return { key: nul, rangeEnd: nul };
  if (options.bool("prefix")) return { key, rangeEnd: prefixEnd(key) };
  if (options.bool("from-key")) return { key, rangeEnd: nul };
  return { key, rangeEnd: textToBytes(args[1] ?? "") };
}

/** Parses `l` or `s`. */
export function parseIsSerializable(consistency: string): boolean {
  if (consistency === "s") return true;
  if (consistency === "l") return false;
  throw new CommandError(Exit.badFeature, `unknown consistency flag ${goQuote(consistency)}`);
}

const orders: ReadonlyMap<string, number> = new Map([
  ["", SortOrder.NONE],
  ["ASCEND", SortOrder.ASCEND],
  ["DESCEND", SortOrder.DESCEND],
]);

const targets: ReadonlyMap<string, number> = new Map([
  ["", SortTarget.KEY],
  ["CREATE", SortTarget.CREATE],
  ["KEY", SortTarget.KEY],
  ["MODIFY", SortTarget.MOD],
  ["VALUE", SortTarget.VALUE],
  ["VERSION", SortTarget.VERSION],
]);

function sorting(options: Options): { sortOrder: number; sortTarget: number } {
  const order = orders.get(options.string("order").toUpperCase());
  if (order === undefined) throw new CommandError(Exit.badFeature, `bad sort order ${options.string("order")}`);
  const target = targets.get(options.string("sort-by").toUpperCase());
  if (target === undefined) throw new CommandError(Exit.badFeature, `bad sort target ${options.string("sort-by")}`);
  // The server returns keys in ascending order without sorting.
  if (target === SortTarget.KEY && order === SortOrder.ASCEND) return { sortOrder: SortOrder.NONE, sortTarget: target };
  return { sortOrder: order, sortTarget: target };
}

/** Returns the bounds of `--min-create-rev` and `--max-create-rev`, or of the same flags for mod revisions. */
function bounds(options: Options, what: "create" | "mod"): { min: number; max: number } {
  const min = Math.max(0, options.number(`min-${what}-rev`));
  const max = Math.max(0, options.number(`max-${what}-rev`));
  if (max > 0 && min > max) {
    const word = what === "create" ? "Create" : "Mod";
    throw new CommandError(Exit.badFeature, `getMin${word}Rev(=${min}) > getMax${word}Rev(=${max})`);
  }
  return { min, max };
}

export function getRequest(args: readonly string[], options: Options): Partial<RangeRequest> {
  if (args.length === 0) throw badArgs("get command needs one argument as key and an optional argument as range_end");
  if (options.bool("keys-only") && options.bool("count-only")) {
    throw badArgs("`--keys-only` and `--count-only` cannot be set at the same time, choose one");
  }
  const serializable = parseIsSerializable(options.string("consistency"));
  const created = bounds(options, "create");
  const modified = bounds(options, "mod");
  return {
    ...range(args, options),
    ...sorting(options),
    serializable,
    limit: options.number("limit"),
    revision: Math.max(0, options.number("rev")),
    keysOnly: options.bool("keys-only"),
    countOnly: options.bool("count-only"),
    minCreateRevision: created.min,
    maxCreateRevision: created.max,
    minModRevision: modified.min,
    maxModRevision: modified.max,
  };
}

export function delRequest(args: readonly string[], options: Options): Partial<DeleteRangeRequest> {
  if (args.length === 0 || args.length > 2) {
    throw badArgs("del command needs one argument as key and an optional argument as range_end");
  }
  return { ...range(args, options), prevKv: options.bool("prev-kv") };
}

function leaseId(text: string): LeaseId {
  const id = parseHexLease(text);
  if (typeof id === "bigint") return toLeaseId(id);
  throw badArgs(`bad lease ID (strconv.ParseInt: parsing ${goQuote(text)}: ${id.why}), expecting ID in Hex`);
}

/**
 * Creates the request of `put`.
 *
 * @param readValue reads the value if the arguments do not contain it.
 */
export async function putRequest(
  args: readonly string[],
  options: Options,
  readValue: () => Promise<Uint8Array>,
): Promise<Partial<PutRequest>> {
  const needs = "put command needs 1 argument and input from stdin or 2 arguments";
  const key = args[0];
  if (key === undefined) throw badArgs(needs);
  const ignoreValue = options.bool("ignore-value");
  if (ignoreValue && args.length > 1) throw badArgs("put command needs only 1 argument when 'ignore-value' is set");
  let value: Uint8Array = new Uint8Array(0);
  if (!ignoreValue) {
    value = args[1] === undefined ? await readValue() : textToBytes(args[1]);
    if (args[1] === undefined && value.length === 0) throw badArgs(needs);
  }
  return {
    key: textToBytes(key),
    value,
    lease: leaseId(options.string("lease")),
    prevKv: options.bool("prev-kv"),
    ignoreValue,
    ignoreLease: options.bool("ignore-lease"),
  };
}
