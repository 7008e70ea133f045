/** Plans the writes that bring the keys of some ranges back to an earlier state. */
import type { Client } from "@quorate/client";
import { withLiveLeases } from "../apply.ts";
import { KeysError } from "../errors.ts";
import { doomAmong } from "../kubernetes/deletions.ts";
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
import { type ClusterHead, type RequestRange, readHead, readRanges } from "../ranges.ts";
import { select, type Selection, type UndoDecision } from "./selection.ts";

export interface UndoScope {
  /** In order, and without overlaps. */
  readonly ranges: readonly RequestRange[];
  /** `basis` of a plan that the user has seen. Default: the current revision. */
  readonly basis?: number | undefined;
  readonly txnOpsMax?: number;
}

export interface UndoRequest extends UndoScope, Selection {
  /** An old revision of the cluster, or the keys from a backup. */
  readonly past: number | SortedKeys;
}

/** Returns the state that an undo compares with. @throws KeysError if the revision `named` comes after it. */
export async function headOfUndo(client: Client, { ranges, basis }: UndoScope, named: number): Promise<ClusterHead> {
  const head = await readHead(client, undefined, ranges[0]?.key);
  const revision = basis ?? head.revision;
  if (named > revision)
    throw new KeysError(`revision ${named} is in the future: the cluster is at revision ${revision}`);
  return { ...head, revision };
}

export async function toUndoPlan(
  client: Client,
  judged: readonly (KeyDifference & { readonly why: UndoDecision })[],
  { clusterId, revision: basis }: ClusterHead,
  txnOpsMax: number = txnOpsDefault,
): Promise<KeyPlan> {
  const selected: KeyDifference[] = [];
  const skipped: Skipped[] = [];
  const doomOf = doomAmong(judged.flatMap(({ wanted }) => wanted ?? []));
  for (const { why: decision, ...difference } of judged) {
    const why = (decision === "undo" && difference.wanted && doomOf(difference.wanted)) || decision;
    if (why === "undo") selected.push(difference);
    else if (why !== "leave") skipped.push({ ...difference, why });
  }
  const writes = await withLiveLeases(client, selected, skipped);
  // The members may have a lower request limit than the default.
  return { clusterId, basis, transactions: toTransactions(writes, txnOpsMax, batchBytesMax), skipped };
}

/** Only reads. @throws the errors of the client, such as `compacted`. */
export async function planUndo(client: Client, request: UndoRequest): Promise<KeyPlan> {
  const { ranges, past } = request;
  const head = await headOfUndo(client, request, typeof past === "number" ? past : 0);
  const pastKeys = typeof past === "number" ? readRanges(client, ranges, past) : past;
  const differences = await differencesOf(pastKeys, readRanges(client, ranges, head.revision));
  const judged = differences.map((one) => ({ ...one, why: select(one, request) }));
  return await toUndoPlan(client, judged, head, request.txnOpsMax);
}
