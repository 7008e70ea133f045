/** Brings the keys of some ranges back to an earlier state, with ordinary writes. */
import {
  CompareTarget,
  decodeKeyValue,
  type KeyValue,
  KvError,
  newRangeRequest,
  newCompare,
  newDeleteRangeRequest,
  newPutRequest,
  newRequestOp,
  type RequestOp,
} from "@quorate/api";
import { errorText, invariant, toLeaseId } from "@quorate/base";
import type { Client } from "@quorate/client";
import { type RequestRange, readHead, readKeys } from "../cluster.ts";
import { BackupError } from "../errors.ts";
import { mapAhead, type LongTask } from "../work.ts";
import {
  type Difference,
  differencesOf,
  isSame,
  select,
  type Selection,
  type Skipped,
  type SortedKeys,
  toTransactions,
  txnOpsDefault,
  type UndoPlan,
} from "./plan.ts";

export interface UndoRequest extends Selection {
  /** In order, and without overlaps. */
  readonly ranges: readonly RequestRange[];
  /** A revision in the cluster's history, or the keys from a backup. */
  readonly past: number | SortedKeys;
  /** `basis` of a plan that the user has seen. Default: the current revision. */
  readonly basis?: number | undefined;
  readonly txnOpsMax?: number;
}

const leaseCallsMax = 64;

/** Returns the keys that can still get their lease, and adds the others to `skipped`. */
async function withLiveLeases(client: Client, keys: readonly Difference[], skipped: Skipped[]): Promise<Difference[]> {
  const leases = new Set(keys.flatMap((one) => one.past?.lease || []));
  const ended = new Set<bigint | undefined>();
  const ask = async (id: bigint) => ({ id, ttl: (await client.leaseTimeToLive(toLeaseId(id))).ttl });
  for await (const { id, ttl } of mapAhead(leases, leaseCallsMax, ask)) if (ttl < 0) ended.add(id);
  for (const one of keys) if (ended.has(one.past?.lease)) skipped.push({ ...one, why: "leaseEnded" });
  return keys.filter((one) => !ended.has(one.past?.lease));
}

/** Only reads. @throws the errors of the client, such as `compacted`. */
export async function planUndo(client: Client, request: UndoRequest): Promise<UndoPlan> {
  const { ranges, past, txnOpsMax = txnOpsDefault } = request;
  const basis = request.basis ?? (await readHead(client, undefined, ranges[0]?.key)).revision;
  if (typeof past === "number" && past > basis)
    throw new BackupError(`revision ${past} is in the future: the cluster is at revision ${basis}`);
  async function* keysAt(revision: number): AsyncGenerator<KeyValue, void> {
    for (const range of ranges) yield* readKeys(client, range, revision);
  }
  const selected: Difference[] = [];
  const skipped: Skipped[] = [];
  for (const difference of await differencesOf(typeof past === "number" ? keysAt(past) : past, keysAt(basis))) {
    const why = select(difference, request);
    if (why === "undo") selected.push(difference);
    else if (why !== "leave") skipped.push({ ...difference, why });
  }
  return { basis, transactions: toTransactions(await withLiveLeases(client, selected, skipped), txnOpsMax), skipped };
}

const toOp = ({ key, past }: Difference): RequestOp =>
  past === undefined
    ? { ...newRequestOp(), requestDeleteRange: { ...newDeleteRangeRequest(), key } }
    : { ...newRequestOp(), requestPut: { ...newPutRequest(), key, value: past.value, lease: past.lease } };

/** Writes all keys or none. @returns the keys for another attempt, which are fewer. The others go into `skipped`. */
async function attempt(client: Client, keys: readonly Difference[], skipped: Skipped[]): Promise<Difference[]> {
  const unchanged = { ...newCompare(), target: CompareTarget.MOD };
  const compare = keys.map(({ key, now }) => ({ ...unchanged, key, modRevision: now?.modRevision ?? 0 }));
  const failure = keys.map(({ key }) => ({ ...newRequestOp(), requestRange: { ...newRangeRequest(), key } }));
  try {
    const { succeeded, responses } = await client.txn({ compare, success: keys.map(toOp), failure });
    if (succeeded) return [];
    const left: Difference[] = [];
    for (const [at, one] of keys.entries()) {
      const row = responses[at]?.responseRange?.kvs[0];
      const now = row && decodeKeyValue(row);
      if (now?.modRevision === one.now?.modRevision) left.push(one);
      else if (!isSame(one.past, now)) skipped.push({ ...one, why: "changed" });
    }
    invariant(left.length < keys.length, "a failed comparison shows a changed key");
    return left;
  } catch (error) {
    if (!(error instanceof KvError && error.code === "leaseNotFound")) throw error;
    const left = await withLiveLeases(client, keys, skipped);
    if (left.length === keys.length) throw error;
    return left;
  }
}

/** Never overwrites a change since the plan. @returns the keys that it has left out. @throws BackupError */
export async function applyUndo(client: Client, { transactions }: UndoPlan, work?: LongTask): Promise<Skipped[]> {
  const skipped: Skipped[] = [];
  for (const [done, keys] of transactions.entries()) {
    const stopped = (why: string, advice = "Run the undo again. It shows what is left to do."): BackupError =>
      new BackupError(`the undo has stopped after ${done} of ${transactions.length} transactions: ${why}`, advice);
    if (work?.signal.aborted === true) throw stopped("it was interrupted");
    try {
      for (let left = keys; left.length > 0; ) left = await attempt(client, left, skipped);
    } catch (error) {
      const isTooLarge = error instanceof KvError && ["tooManyOps", "requestTooLarge"].includes(error.code);
      throw stopped(errorText(error), isTooLarge ? "Run `quoratectl undo` with a lower --max-txn-ops." : undefined);
    }
    work?.onProgress("Writing transactions:", done + 1, transactions.length, "items");
  }
  return skipped;
}
