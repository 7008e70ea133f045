/** Brings the keys of a range back to an earlier state, with ordinary writes. */
import {
  CompareTarget,
  KvError,
  newCompare,
  newDeleteRangeRequest,
  newPutRequest,
  newRequestOp,
  type RequestOp,
} from "@quorate/api";
import { errorText, toLeaseId } from "@quorate/base";
import type { Client } from "@quorate/client";
import { type KeyRange, readHead, readKeys } from "../cluster.ts";
import { BackupError } from "../errors.ts";
import { mapAhead, type Work } from "../work.ts";
import {
  type Difference,
  differencesOf,
  type SortedKeys,
  toTransactions,
  txnOpsDefault,
  type UndoPlan,
} from "./plan.ts";

export interface UndoRequest {
  readonly range: KeyRange;
  /** A revision in the cluster's history, or the keys from a backup. */
  readonly past: number | SortedKeys;
  /** `basis` of a plan that the user has seen. Default: the current revision. */
  readonly basis?: number | undefined;
  readonly txnOpsMax?: number;
}

const leaseCallsMax = 64;

/** Only reads. @throws the errors of the client, such as `compacted`. */
export async function planUndo(client: Client, request: UndoRequest): Promise<UndoPlan> {
  const { range, past, txnOpsMax = txnOpsDefault } = request;
  const basis = request.basis ?? (await readHead(client, undefined, range.key)).revision;
  if (typeof past === "number" && past > basis)
    throw new BackupError(`revision ${past} is in the future: the cluster is at revision ${basis}`);
  const pastKeys = typeof past === "number" ? readKeys(client, range, past) : past;
  const differences = await differencesOf(pastKeys, readKeys(client, range, basis));
  const leases = new Set(differences.flatMap((one) => one.past?.lease || []));
  const ended = new Set<bigint | undefined>();
  const ask = async (id: bigint) => ({ id, ttl: (await client.leaseTimeToLive(toLeaseId(id))).ttl });
  for await (const { id, ttl } of mapAhead(leases, leaseCallsMax, ask)) if (ttl < 0) ended.add(id);
  const possible = differences.filter((one) => !ended.has(one.past?.lease));
  const skipped = differences.filter((one) => ended.has(one.past?.lease));
  return { basis, transactions: toTransactions(possible, txnOpsMax), skipped };
}

const toOp = ({ key, past }: Difference): RequestOp =>
  past === undefined
    ? { ...newRequestOp(), requestDeleteRange: { ...newDeleteRangeRequest(), key } }
    : { ...newRequestOp(), requestPut: { ...newPutRequest(), key, value: past.value, lease: past.lease } };

/** Stops at the first transaction with a key that has changed since the plan. @throws BackupError */
export async function applyUndo(client: Client, { transactions }: UndoPlan, work?: Work): Promise<void> {
  for (const [done, keys] of transactions.entries()) {
    const stopped = (why: string, advice = "Run the undo again. It shows what is left to do."): BackupError =>
      new BackupError(`the undo has stopped after ${done} of ${transactions.length} transactions: ${why}`, advice);
    if (work?.signal.aborted === true) throw stopped("it was interrupted");
    const unchanged = { ...newCompare(), target: CompareTarget.MOD };
    const compare = keys.map(({ key, now }) => ({ ...unchanged, key, modRevision: now?.modRevision ?? 0 }));
    const { succeeded } = await client.txn({ compare, success: keys.map(toOp) }).catch((error: unknown) => {
      const isTooLarge = error instanceof KvError && ["tooManyOps", "requestTooLarge"].includes(error.code);
      throw stopped(errorText(error), isTooLarge ? "Run `quoratectl undo` with a lower --max-txn-ops." : undefined);
    });
    if (!succeeded) throw stopped("another client has changed a key since the preview");
    work?.onProgress("Writing transactions:", done + 1, transactions.length, "items");
  }
}
