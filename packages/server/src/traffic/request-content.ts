/**
 * Reads what an operator may see of an encoded request. Only the fields in these tables are read, so no value and no
 * password can appear. The work does not grow with the request, which may also be malformed.
 */
import {
  ElectionMethods,
  KVMethods,
  LeaseMethods,
  LockMethods,
  ProtoError,
  startReader,
  WatchMethods,
} from "@quorate/api";
import { goQuoteBytes } from "@quorate/base";

/** The names and kinds of fields, by their numbers. */
interface Shape {
  [field: number]: readonly [name: string, kind: "key" | "end" | "size" | "number" | Shape];
}

const keys: Shape = { 1: ["key", "key"], 2: ["range_end", "end"] };
const range: Shape = { ...keys, 3: ["limit", "number"], 4: ["revision", "number"] };
const put: Shape = { 1: ["key", "key"], 2: ["value_size", "size"] };
const named: Shape = { 1: ["name", "key"] };
const operation: Shape = { 1: ["request_range", range], 2: ["request_put", put], 3: ["request_delete_range", keys] };
const txn: Shape = {
  1: ["compare", { 3: ["key", "key"], 64: ["range_end", "end"] }],
  2: ["success", operation],
  3: ["failure", operation],
};
operation[4] = ["request_txn", txn];

const shapes: ReadonlyMap<string, Shape> = new Map<string, Shape>([
  [KVMethods.range, range],
  [KVMethods.rangeStream, range],
  [KVMethods.put, put],
  [KVMethods.deleteRange, keys],
  [KVMethods.txn, txn],
  [KVMethods.compact, { 1: ["revision", "number"] }],
  [WatchMethods.watch, { 1: ["create_request", keys] }],
  [LeaseMethods.leaseRevoke, { 1: ["id", "number"] }],
  [LockMethods.unlock, { 1: ["key", "key"] }],
  [ElectionMethods.leader, named],
  [ElectionMethods.observe, named],
  [ElectionMethods.proclaim, { 1: ["leader", named] }],
  [ElectionMethods.resign, { 1: ["leader", named] }],
]);

const readFieldsMax = 1024;
const shownFieldsMax = 24;
const shownKeyBytesMax = 200;
const depthMax = 8;

type Field = readonly [...Shape[number], value: Uint8Array | bigint];

/** Returns the first known fields of one level, up to a malformed one. */
function fieldsOf(shape: Shape, message: Uint8Array, countMax: number): Field[] {
  const fields: Field[] = [];
  const r = startReader(message);
  try {
    for (let i = 0; i < readFieldsMax && fields.length < countMax && r.at < message.length; i++) {
      const tag = r.tag(message.length);
      const known = shape[tag >>> 3];
      if (known === undefined || (tag & 7) !== (known[1] === "number" ? 0 : 2)) r.skip(tag);
      else fields.push([known[0], known[1], known[1] === "number" ? r.bigInt64() : r.bytes()]);
    }
  } catch (error) {
    if (!(error instanceof ProtoError)) throw error;
  } finally {
    r.release();
  }
  return fields;
}

/** Returns the first key of a request. Undefined if it does not begin with one. */
export function firstKeyOf(path: string, request: Uint8Array): Uint8Array | undefined {
  let shape = shapes.get(path);
  let message = request;
  for (let depth = 0; shape !== undefined && depth < depthMax; depth++) {
    const [, kind, value] = fieldsOf(shape, message, 1)[0] ?? [];
    if (!(value instanceof Uint8Array)) return undefined;
    if (typeof kind === "string") return kind === "key" ? value : undefined;
    shape = kind;
    message = value;
  }
  return undefined;
}

function textOf(shape: Shape, message: Uint8Array, budget: { fields: number }): string {
  const words: string[] = [];
  for (const [name, kind, value] of fieldsOf(shape, message, budget.fields + 1)) {
    if (budget.fields === 0) return [...words, "…"].join(" ");
    budget.fields -= 1;
    if (typeof value === "bigint") words.push(`${name}:${value}`);
    else if (kind === "size") words.push(`${name}:${value.length}`);
    else if (typeof kind === "object") words.push(`${name}:<${textOf(kind, value, budget)}>`);
    else
      words.push(
        `${name}:${goQuoteBytes(value.subarray(0, shownKeyBytesMax))}${value.length > shownKeyBytesMax ? "…" : ""}`,
      );
  }
  return words.join(" ");
}

export interface RequestContent {
  /** 1 for a put, and the operations in both branches of a transaction. */
  readonly count: number;
  readonly bytes: number;
  /** In protobuf's text format, as etcd logs it. */
  readonly text: string;
}

/** As in etcd, other methods have the count and size -1. The size of a login would tell the length of its password. */
export function requestContentOf(path: string, request: Uint8Array): RequestContent {
  const shape = shapes.get(path);
  if (shape === undefined) return { count: -1, bytes: -1, text: "" };
  const operations = fieldsOf(shape, request, readFieldsMax).filter(([, kind]) => kind === operation);
  const text = textOf(shape, request, { fields: shownFieldsMax });
  return { count: shape === put ? 1 : operations.length, bytes: request.length, text };
}
