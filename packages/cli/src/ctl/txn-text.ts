/** Parses the input of `txn`: one comparison or operation per line. */
import { type Compare, CompareResult, CompareTarget, type RequestOp } from "@quorate/api";
import { goQuoteBytes, toLeaseId } from "@quorate/base";
import { CommandError, Exit, type Io } from "../io.ts";
import { defaultOptions, type Options, parseOptions, UsageError } from "../pflag.ts";
import { goUnquotePrefix } from "../print/go-text.ts";
import { warnOfRange } from "./kv.ts";
import { splitWords } from "./line-words.ts";
import { parseDecimal } from "../numbers.ts";
import { delOptions, delRequest, getOptions, getRequest, putOptions, putRequest } from "./kv-requests.ts";

function invalid(message: string, advice?: string): CommandError {
  return new CommandError(Exit.invalidInput, message, advice);
}

const ignoring = (what: string, rest: string): string => `${what}; it would ignore ${JSON.stringify(rest)}`;

const results: ReadonlyMap<string, number> = new Map([
  ["=", CompareResult.EQUAL],
  ["!=", CompareResult.NOT_EQUAL],
  [">", CompareResult.GREATER],
  ["<", CompareResult.LESS],
]);

/** The numeric fields that a comparison can use, with the request field for the number. */
const numbers: ReadonlyMap<string, readonly [target: number, field: "version" | "createRevision" | "modRevision"]> =
  new Map([
    ["ver", [CompareTarget.VERSION, "version"]],
    ["version", [CompareTarget.VERSION, "version"]],
    ["c", [CompareTarget.CREATE, "createRevision"]],
    ["create", [CompareTarget.CREATE, "createRevision"]],
    ["m", [CompareTarget.MOD, "modRevision"]],
    ["mod", [CompareTarget.MOD, "modRevision"]],
  ]);

interface Parts {
  readonly target: string;
  readonly key: Uint8Array;
  readonly operator: string;
  readonly value: Uint8Array;
}

const none: Uint8Array = new Uint8Array(0);

/** Splits `target("key") op "value"` into its parts. */
function split(line: string): Parts {
  const paren = line.indexOf("(");
  if (paren < 0) throw invalid(`malformed comparison: ${line}`);
  const target = line.slice(0, paren);
  const found = (key: Uint8Array, operator: string, value: Uint8Array): CommandError => {
    const got = `${target}(${goQuoteBytes(key)}) ${operator} ${goQuoteBytes(value)}`;
    return invalid(`malformed comparison: ${line}; got ${got}`);
  };
  const key = goUnquotePrefix(line.slice(paren + 1).trimStart());
  if (key === undefined) throw found(none, "", none);
  const operator = /^\)\s*(\S+)\s*/.exec(key.rest);
  if (operator === null) throw found(key.value, "", none);
  const value = goUnquotePrefix(key.rest.slice(operator[0].length));
  if (value === undefined) throw found(key.value, operator[1] as string, none);
  const rest = value.rest.trim();
  if (rest !== "")
    throw invalid(ignoring(`malformed comparison: ${line}`, rest), "Write each comparison on a line of its own.");
  return { target, key: key.value, operator: operator[1] as string, value: value.value };
}

/** Parses one comparison. */
export function parseCompare(line: string): Partial<Compare> {
  const { target, key, operator, value } = split(line);
  const result = results.get(operator);
  if (result === undefined) throw invalid(`malformed comparison: ${line} (unknown operator ${operator})`);
  if (target === "val" || target === "value") return { key, result, target: CompareTarget.VALUE, value };
  const text = new TextDecoder().decode(value);
  if (target === "lease") {
    if (!/^[0-9a-fA-F]{1,16}$/.test(text)) throw invalid(`invalid txn compare request: ${line}`);
    return { key, result, target: CompareTarget.LEASE, lease: toLeaseId(BigInt(`0x${text}`)) };
  }
  const number = numbers.get(target);
  if (number === undefined) throw invalid(`malformed comparison: ${line} (unknown target ${target})`);
  const counter = parseDecimal(text);
  if (typeof counter !== "number") throw invalid(`invalid txn compare request: ${line}`);
  return { key, result, target: number[0], [number[1]]: counter };
}

/** Parses one operation. It has the syntax of the commands `put`, `get` and `del`. */
export async function parseOperation(line: string, io: Pick<Io, "err" | "sleep">): Promise<Partial<RequestOp>> {
  const words = splitWords(line);
  if (words.length < 2) throw invalid(`invalid txn compare request: ${line}`);
  const argsOf = (options: Options): string[] => {
    try {
      return parseOptions(words.slice(1), options);
    } catch (error) {
      throw error instanceof UsageError ? invalid(`invalid txn request: ${line}`) : error;
    }
  };
  const twoArgsOf = (options: Options): string[] => {
    const args = argsOf(options);
    if (args[2] === undefined) return args;
    throw invalid(
      ignoring(`invalid txn request: ${line}`, args[2]),
      "Put a key or a value with spaces in quotation marks.",
    );
  };
  if (words[0] === "get") {
    const options = defaultOptions(getOptions);
    return { requestRange: full(getRequest(twoArgsOf(options), options)) };
  }
  if (words[0] === "put") {
    const options = defaultOptions(putOptions);
    return { requestPut: full(await putRequest(twoArgsOf(options), options, async () => none)) };
  }
  if (words[0] !== "del") throw invalid(`invalid txn request: ${line}`);
  const options = defaultOptions(delOptions);
  const args = argsOf(options);
  const request = delRequest(args, options);
  await warnOfRange(args, options, io);
  return { requestDeleteRange: full(request) };
}

/** The encoder of nested messages writes missing fields as defaults, so a partial message is enough. */
function full<T>(message: Partial<T>): T {
  return message as T;
}
