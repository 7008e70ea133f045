/** Plans the writes that bring the keys of some ranges back to an earlier state. */
import type { KeyValue } from "@quorate/api";
import type { Client } from "@quorate/client";
import { withLiveLeases } from "../apply.ts";
import { KeysError } from "../errors.ts";
import {
  batchBytesMax,
  type KeyDifference,
  differencesOf,
  type KeyPlan,
  type Skipped,
  type SortedKeys,
  toTransactions,
  txnOpsDefault,
} from "../plan.ts";
import { type RequestRange, readHead, readKeys } from "../ranges.ts";
import { select, type Selection } from "./selection.ts";

export interface UndoRequest extends Selection {
  /** In order, and without overlaps. */
  readonly ranges: readonly RequestRange[];
  /** An old revision of the cluster, or the keys from a backup. */
  readonly past: number | SortedKeys;
  /** `basis` of a plan that the user has seen. Default: the current revision. */
  readonly basis?: number | undefined;
  readonly txnOpsMax?: number;
}

/** Only reads. @throws the errors of the client, such as `compacted`. */
export async function planUndo(client: Client, request: UndoRequest): Promise<KeyPlan> {
  const { ranges, past, txnOpsMax = txnOpsDefault } = request;
  const basis = request.basis ?? (await readHead(client, undefined, ranges[0]?.key)).revision;
  if (typeof past === "number" && past > basis)
    throw new KeysError(`revision ${past} is in the future: the cluster is at revision ${basis}`);
  async function* keysAt(revision: number): AsyncGenerator<KeyValue, void> {
    for (const range of ranges) yield* readKeys(client, range, revision);
  }
  const selected: KeyDifference[] = [];
  const skipped: Skipped[] = [];
  for (const difference of await differencesOf(typeof past === "number" ? keysAt(past) : past, keysAt(basis))) {
    const why = select(difference, request);
    if (why === "undo") selected.push(difference);
    else if (why !== "leave") skipped.push({ ...difference, why });
  }
  const writes = await withLiveLeases(client, selected, skipped);
  // The members may have a lower request limit than the default.
  return { basis, transactions: toTransactions(writes, txnOpsMax, batchBytesMax), skipped };
}
