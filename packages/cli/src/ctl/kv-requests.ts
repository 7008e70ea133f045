/** Requests of `put`, `get` and `del`, shared by the commands and by the operations of a transaction. */
import type { DeleteRangeRequest, PutRequest, RangeRequest } from "@quorate/api";
import { SortOrder, SortTarget } from "@quorate/api";
import { type LeaseId, toLeaseId } from "@quorate/base";
import { prefixEnd } from "@quorate/client";
import { textToBytes } from "../byte-text.ts";
import { CommandError, Exit } from "../io.ts";
import type { Declaring, Options } from "../pflag.ts";
import { goQuote } from "../print/go-text.ts";
import { parseHexLease } from "../numbers.ts";

export const putOptions = [
  ["lease", "string", "0", "ID of the lease to attach to the key, in hexadecimal"],
  ["prev-kv", "bool", "false", "Print the previous key-value pair"],
  ["ignore-value", "bool", "false", "Keep the current value and change only the lease"],
  ["ignore-lease", "bool", "false", "Keep the current lease and change only the value"],
] as const;

export const getOptions = [
  ["consistency", "string", "l", "l for linearizable, s for serializable (may be outdated)"],
  ["order", "string", "", "Order of the results: ASCEND or DESCEND"],
  ["sort-by", "string", "", "Field to sort by: CREATE, KEY, MODIFY, VALUE or VERSION"],
  ["limit", "int", "0", "Maximum number of results; 0 means all"],
  ["prefix", "bool", "false", "Use all keys with this prefix"],
  ["from-key", "bool", "false", "Use all keys greater than or equal to this key"],
  ["rev", "int", "0", "Revision to read; 0 means the current one"],
  ["keys-only", "bool", "false", "Print only keys"],
  ["count-only", "bool", "false", "Get only the number of keys; needs --write-out=fields"],
  ["print-value-only", "bool", "false", "Print only values; needs --write-out=simple"],
  ["min-create-rev", "int", "0", "Minimum create revision"],
  ["max-create-rev", "int", "0", "Maximum create revision"],
  ["min-mod-rev", "int", "0", "Minimum modification revision"],
  ["max-mod-rev", "int", "0", "Maximum modification revision"],
] as const;

export const delOptions = [
  ["prefix", "bool", "false", "Use all keys with this prefix"],
  ["prev-kv", "bool", "false", "Print the deleted key-value pairs"],
  ["from-key", "bool", "false", "Use all keys greater than or equal to this key"],
  ["range", "bool", "false", "Delete a range without the delay of 2 seconds"],
] as const;

const nul = new Uint8Array(1);

function badArgs(message: string): CommandError {
  return new CommandError(Exit.badArgs, message);
}

/** Returns the range of the key, the range end and the flags. */
function range(
  args: readonly string[],
  options: Declaring<"prefix" | "from-key", boolean>,
): { key: Uint8Array; rangeEnd: Uint8Array } {
  if (options.prefix && options.fromKey) {
    throw badArgs("`--prefix` and `--from-key` cannot be set at the same time, choose one");
  }
  const open = options.prefix || options.fromKey;
  if (args.length > 1 && open) {
    throw badArgs("too many arguments, only accept one argument when `--prefix` or `--from-key` is set");
  }
  const key = textToBytes(args[0] as string);
  if (open && key.length === 0) return { key: nul, rangeEnd: nul };
  if (options.prefix) return { key, rangeEnd: prefixEnd(key) };
  if (options.fromKey) return { key, rangeEnd: nul };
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

function sorting(options: Options<typeof getOptions>): { sortOrder: number; sortTarget: number } {
  const order = orders.get(options.order.toUpperCase());
  if (order === undefined) throw new CommandError(Exit.badFeature, `bad sort order ${options.order}`);
  const target = targets.get(options.sortBy.toUpperCase());
  if (target === undefined) throw new CommandError(Exit.badFeature, `bad sort target ${options.sortBy}`);
  // The server returns keys in ascending order without sorting.
  if (target === SortTarget.KEY && order === SortOrder.ASCEND) return { sortOrder: SortOrder.NONE, sortTarget: target };
  return { sortOrder: order, sortTarget: target };
}

/** Returns the bounds of `--min-create-rev` and `--max-create-rev`, or of the same flags for mod revisions. */
function bounds(options: Options<typeof getOptions>, what: "create" | "mod"): { min: number; max: number } {
  const min = Math.max(0, options.get(`min-${what}-rev`));
  const max = Math.max(0, options.get(`max-${what}-rev`));
  if (max > 0 && min > max) {
    const word = what === "create" ? "Create" : "Mod";
    throw new CommandError(Exit.badFeature, `getMin${word}Rev(=${min}) > getMax${word}Rev(=${max})`);
  }
  return { min, max };
}

export function getRequest(args: readonly string[], options: Options<typeof getOptions>): Partial<RangeRequest> {
  if (args.length === 0) throw badArgs("get command needs one argument as key and an optional argument as range_end");
  if (options.keysOnly && options.countOnly) {
    throw badArgs("`--keys-only` and `--count-only` cannot be set at the same time, choose one");
  }
  const serializable = parseIsSerializable(options.consistency);
  const created = bounds(options, "create");
  const modified = bounds(options, "mod");
  return {
    ...range(args, options),
    ...sorting(options),
    serializable,
    limit: options.limit,
    revision: Math.max(0, options.rev),
    keysOnly: options.keysOnly,
    countOnly: options.countOnly,
    minCreateRevision: created.min,
    maxCreateRevision: created.max,
    minModRevision: modified.min,
    maxModRevision: modified.max,
  };
}

export function delRequest(args: readonly string[], options: Options<typeof delOptions>): Partial<DeleteRangeRequest> {
  if (args.length === 0 || args.length > 2) {
    throw badArgs("del command needs one argument as key and an optional argument as range_end");
  }
  return { ...range(args, options), prevKv: options.prevKv };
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
  options: Options<typeof putOptions>,
  readValue: () => Promise<Uint8Array>,
): Promise<Partial<PutRequest>> {
  const needs = "put command needs 1 argument and input from stdin or 2 arguments";
  const key = args[0];
  if (key === undefined) throw badArgs(needs);
  const ignoreValue = options.ignoreValue;
  if (ignoreValue && args.length > 1) throw badArgs("put command needs only 1 argument when 'ignore-value' is set");
  let value: Uint8Array = new Uint8Array(0);
  if (!ignoreValue) {
    value = args[1] === undefined ? await readValue() : textToBytes(args[1]);
    if (args[1] === undefined && value.length === 0) throw badArgs(needs);
  }
  return {
    key: textToBytes(key),
    value,
    lease: leaseId(options.lease),
    prevKv: options.prevKv,
    ignoreValue,
    ignoreLease: options.ignoreLease,
  };
}
