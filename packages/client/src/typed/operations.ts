/** The conditions and operations of transactions. They are plain data until `txn` sends them. */
import type { LeaseId } from "@quorate/base";
import type { Entry, Space } from "./entries.ts";
import { InputError } from "./errors.ts";
import { checkName, checkNames, checkText, demand } from "./input.ts";

/** The result of a write. */
export interface Written {
  /** The revision of the store after the write. */
  readonly revision: number;
}

/** The part of a session that a write needs. */
export interface LeaseOwner {
  readonly leaseId: LeaseId;
  readonly signal: AbortSignal;
}

export type Relation = "=" | "!=" | "<" | ">";

/** A comparison of one key. Create it with `keyspace.when(key)`, or take `lock.held`. */
export type Condition = { readonly key: string; readonly relation: Relation } & (
  | { readonly target: "modRevision" | "createRevision" | "version"; readonly prefix: string; readonly operand: number }
  | ({ readonly target: "value"; readonly operand: unknown } & Space)
);

/** With one argument, tests for equality. A missing key has the number 0. */
export interface NumberTest {
  (operand: number): Condition;
  (relation: Relation, operand: number): Condition;
}

/** The conditions for one key. */
export interface When<Input> {
  exists(): Condition;
  missing(): Condition;
  /** Compares the encoded bytes, so the order of JSON properties matters. False for a missing key. */
  value(value: Input): Condition;
  readonly modRevision: NumberTest;
  readonly createRevision: NumberTest;
  readonly version: NumberTest;
}

/** One operation of a transaction. */
export interface Op<Type, Value = unknown> extends Space<Value> {
  readonly type: Type;
  /** For the operations on many keys, their start. */
  readonly key: string;
}

export type GetOp<Value> = Op<"get", Value>;
export type ListOp<Value> = Op<"list", Value>;
export type CountOp = Op<"count">;
export type DeleteOp = Op<"delete">;
export type DeletePrefixOp = Op<"deletePrefix">;
/** A put in a transaction. */
export interface PutOp extends Op<"put"> {
  readonly value: unknown;
  readonly session?: LeaseOwner | undefined;
}

export type AnyOp = GetOp<unknown> | ListOp<unknown> | CountOp | PutOp | DeleteOp | DeletePrefixOp;

export type ResultOf<One> =
  One extends GetOp<infer Value>
    ? Entry<Value> | undefined
    : One extends ListOp<infer Value>
      ? Entry<Value>[]
      : One extends PutOp
        ? Written
        : One extends DeleteOp
          ? boolean
          : number;

/** The operations of a keyspace. Each gives the same result as the method with its name. */
export interface Ops<Value, Input> {
  get(key: string): GetOp<Value>;
  /** Reads all entries in one response. */
  list(prefix?: string): ListOp<Value>;
  count(prefix?: string): CountOp;
  /** `txn` encodes the value, so do not change it before. */
  put(key: string, value: Input, options?: { readonly session?: LeaseOwner | undefined }): PutOp;
  delete(key: string): DeleteOp;
  deletePrefix(prefix: string): DeletePrefixOp;
}

/** An unset variable must not delete a whole keyspace. */
export function checkPrefixToDelete(prefix: string): void {
  if (prefix === "")
    throw new InputError("an empty prefix would delete the whole keyspace; if you mean it, call deleteAll()");
  checkName("the prefix to delete", prefix);
}

export function checkSession(session: LeaseOwner | undefined): void {
  const isRight = session === undefined || typeof session?.leaseId === "bigint";
  demand(isRight, "session", "the result of session()", session);
}

export function opsOf<Value, Input>({ prefix, codec }: Space<Value, Input>): Ops<Value, Input> {
  const op = <Type extends string>(type: Type, key: string, extra?: unknown): Op<Type, Value> => {
    checkText("the key", key);
    // `keys.map(op.get)` passes an index.
    if (typeof extra === "object") throw new InputError(`op.${type} takes no options`);
    return { type, prefix, key, codec };
  };
  return {
    get: (key, extra?: unknown) => op("get", key, extra),
    list: (start = "", extra?: unknown) => op("list", start, extra),
    count: (start = "", extra?: unknown) => op("count", start, extra),
    put: (key, value, options = {}) => {
      checkNames("op.put", options, ["session"]);
      checkSession(options.session);
      return { ...op("put" as const, key), value, ...options };
    },
    delete: (key) => op("delete", key),
    deletePrefix: (start) => {
      checkPrefixToDelete(start);
      return op("deletePrefix", start);
    },
  };
}

export function whenOf<Input>({ prefix, codec }: Space<unknown, Input>, key: string): When<Input> {
  checkText("the key", key);
  const test =
    (target: "modRevision" | "createRevision" | "version"): NumberTest =>
    (first: Relation | number, second?: number) => {
      const [relation, operand] =
        typeof first === "string" && second !== undefined ? [first, second] : ["=" as const, first];
      demand(["=", "!=", "<", ">"].includes(relation), "the relation", "=, !=, < or >", relation);
      demand(
        typeof operand === "number" && Number.isSafeInteger(operand) && operand >= 0,
        target,
        "an integer",
        operand,
      );
      return { target, prefix, key, relation, operand };
    };
  return {
    exists: () => test("version")(">", 0),
    missing: () => test("version")(0),
    value: (operand, extra?: unknown) => {
      if (extra !== undefined) throw new InputError("value() tests for equality, and takes only the value");
      return { target: "value", prefix, codec, key, relation: "=", operand };
    },
    modRevision: test("modRevision"),
    createRevision: test("createRevision"),
    version: test("version"),
  };
}
