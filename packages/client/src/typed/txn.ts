/** Sends a transaction, and decodes its results. */
import {
  type Compare,
  CompareResult,
  CompareTarget,
  decodeKeyValue,
  type DeleteRangeRequest,
  KvError,
  newCompare,
  newDeleteRangeRequest,
  newPutRequest,
  newRangeRequest,
  newRequestOp,
  type PutRequest,
  type RangeRequest,
  type RequestOp,
  type ResponseOp,
} from "@quorate/api";
import type { LeaseId } from "@quorate/base";
import { SessionLostError } from "../concurrency/session.ts";
import { withOutcome } from "../errors.ts";
import type { Calls } from "./calls.ts";
import { encodeIn, entryIn, keyIn, rangeIn } from "./entries.ts";
import { InputError, InvalidValueError } from "./errors.ts";
import { type CallLimits, checkNames, checkOptions, demand, describeArgument } from "./input.ts";
import type { AnyOp, Condition, LeaseOwner, ResultOf } from "./operations.ts";

export interface Txn<Then extends readonly AnyOp[], Else extends readonly AnyOp[]> {
  /** All must be true. */
  readonly if?: readonly Condition[];
  readonly then?: Then;
  readonly else?: Else;
}

export type Results<Ops extends readonly AnyOp[]> = { -readonly [At in keyof Ops]: ResultOf<Ops[At]> };

/** `results` has one result for each operation of the branch that ran. */
export type TxnResult<Then extends readonly AnyOp[], Else extends readonly AnyOp[]> =
  | { readonly succeeded: true; readonly revision: number; readonly results: Results<Then> }
  | { readonly succeeded: false; readonly revision: number; readonly results: Results<Else> };

const relations = {
  "=": CompareResult.EQUAL,
  "!=": CompareResult.NOT_EQUAL,
  "<": CompareResult.LESS,
  ">": CompareResult.GREATER,
} as const;

const targets = {
  modRevision: CompareTarget.MOD,
  createRevision: CompareTarget.CREATE,
  version: CompareTarget.VERSION,
  value: CompareTarget.VALUE,
} as const;

export const putOp = (put: Partial<PutRequest>): RequestOp => ({
  ...newRequestOp(),
  requestPut: { ...newPutRequest(), ...put },
});

export const deleteOp = (range: Partial<DeleteRangeRequest>): RequestOp => ({
  ...newRequestOp(),
  requestDeleteRange: { ...newDeleteRangeRequest(), ...range },
});

const rangeOp = (range: Partial<RangeRequest>): RequestOp => ({
  ...newRequestOp(),
  requestRange: { ...newRangeRequest(), ...range },
});

/** @param modRevision 0 for a missing key. */
export const isUnchanged = (key: Uint8Array, modRevision: number): Compare => ({
  ...newCompare(),
  key,
  target: CompareTarget.MOD,
  modRevision,
});

const lost = (cause: unknown): SessionLostError =>
  withOutcome(
    new SessionLostError("the session of this write has ended; open a new session", { cause }),
    "not-applied",
  );

/** @throws SessionLostError */
export function leaseOfSession(session: LeaseOwner | undefined): LeaseId {
  if (session?.signal.aborted === true) throw lost(session.signal.reason);
  return session?.leaseId ?? (0n as LeaseId);
}

/** Throws the error of a write, as a SessionLostError if its lease is gone. */
export function throwForLease(error: unknown): never {
  throw error instanceof KvError && error.code === "leaseNotFound" ? lost(error) : error;
}

export async function toCompares(conditions: readonly Condition[] = []): Promise<Compare[]> {
  demand(Array.isArray(conditions), "if", "an array of conditions", conditions);
  const compares: Compare[] = [];
  for (const one of conditions as readonly Condition[]) {
    demand(Object.hasOwn(targets, one?.target), "a condition", "like keyspace.when(key).exists() or lock.held", one);
    const operand = one.target === "value" ? await encodeIn(one, one.key, one.operand as never) : one.operand;
    const facts = { key: keyIn(one, one.key), target: targets[one.target], result: relations[one.relation] };
    compares.push({ ...newCompare(), ...facts, [one.target]: operand });
  }
  return compares;
}

export async function toRequest(op: AnyOp): Promise<RequestOp> {
  switch (op?.type) {
    case "get":
      return rangeOp({ key: keyIn(op, op.key) });
    case "list":
    case "count":
      return rangeOp({ ...rangeIn(op, op.key), countOnly: op.type === "count" });
    case "put":
      return putOp({
        key: keyIn(op, op.key),
        value: await encodeIn(op, op.key, op.value as never),
        lease: leaseOfSession(op.session),
      });
    case "delete":
      return deleteOp({ key: keyIn(op, op.key) });
    case "deletePrefix":
      return deleteOp(rangeIn(op, op.key));
    default:
      throw new InputError(
        `an operation must come from keyspace.op, such as keyspace.op.put(…), but is ${describeArgument(op)}`,
      );
  }
}

async function toRequests(name: string, ops: readonly AnyOp[] = []): Promise<RequestOp[]> {
  demand(Array.isArray(ops), name, "an array of operations", ops);
  return await Promise.all((ops as readonly AnyOp[]).map(toRequest));
}

async function resultOf(op: AnyOp, response: ResponseOp | undefined, revision: number): Promise<unknown> {
  if (op.type === "put") return { revision };
  if (op.type === "count") return response?.responseRange?.count ?? 0;
  const deleted = response?.responseDeleteRange?.deleted ?? 0;
  if (op.type === "delete") return deleted > 0;
  if (op.type === "deletePrefix") return deleted;
  const entries = [];
  for (const kv of response?.responseRange?.kvs ?? []) entries.push(await entryIn(op, decodeKeyValue(kv)));
  return op.type === "get" ? entries[0] : entries;
}

export async function runTxn<Then extends readonly AnyOp[], Else extends readonly AnyOp[]>(
  calls: Calls,
  txn: Txn<Then, Else>,
  options: CallLimits | undefined,
): Promise<TxnResult<Then, Else>> {
  checkNames("a transaction", txn, ["if", "then", "else"]);
  checkOptions("txn", options);
  const compare = await toCompares(txn.if);
  const success = await toRequests("then", txn.then);
  const failure = await toRequests("else", txn.else);
  const writes = [...success, ...failure].some(({ requestRange }) => requestRange === undefined);
  // Without operations, a member would compare its own state, which may be old.
  if (success.length + failure.length === 0 && compare[0])
    success.push(rangeOp({ key: compare[0].key, countOnly: true }));
  const { succeeded, header, responses } = await calls[writes ? "write" : "read"]("txn", "", options, (request) =>
    calls.client.txn({ compare, success, failure }, request),
  ).catch(throwForLease);
  const revision = header?.revision ?? 0;
  const ops: readonly AnyOp[] = (succeeded ? txn.then : txn.else) ?? [];
  try {
    const results = await Promise.all(ops.map((op, at) => resultOf(op, responses[at], revision)));
    return { succeeded, revision, results } as TxnResult<Then, Else>;
  } catch (error) {
    throw writes && error instanceof InvalidValueError ? withOutcome(error, "applied") : error;
  }
}
