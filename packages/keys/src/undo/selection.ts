import type { KeyValue } from "@quorate/api";
import { textOfBytes } from "@quorate/base";
import { isQueueKey } from "@quorate/client/queue-rules";
import type { KeyDifference, Skipped } from "../plan.ts";

/** Limits an undo to a part of the differences. */
export interface Selection {
  /** Only puts back the keys that do not exist. */
  readonly isDeletedOnly?: boolean;
  /** Only repeats the writes after this revision, at which the cluster has left the timeline of `past`. */
  readonly lostAfter?: number | undefined;
  /** Tells whether the timeline of `past` has had this very state. `lostAfter` may be lower than the true revision. */
  readonly isInBackup?: ((state: KeyValue) => boolean) | undefined;
  /** The keys that the cluster has deleted after that, by `textOfBytes`. */
  readonly deletedSince?: { readonly keys: ReadonlySet<string>; readonly isComplete: boolean } | undefined;
}

export type UndoDecision = "undo" | "leave" | Skipped["why"];

/** No undo overwrites or deletes a key that has a lease now, because a running program owns it. */
export function sparingLeases(now: KeyValue | undefined, verdict: UndoDecision): UndoDecision {
  if (now === undefined || now.lease === 0n || verdict === "leave") return verdict;
  if (isQueueKey(now)) return "isLock";
  return verdict === "undo" ? "hasLease" : verdict;
}

export const select = (difference: KeyDifference, selection: Selection): UndoDecision =>
  sparingLeases(difference.now, selectByRevisions(difference, selection));

function selectByRevisions(
  { wanted: past, now }: KeyDifference,
  { isDeletedOnly, lostAfter, deletedSince, isInBackup }: Selection,
): UndoDecision {
  if (isDeletedOnly === true && now !== undefined)
    return past === undefined || past.createRevision === now.createRevision ? "leave" : "createdAgain";
  // The cluster has not touched this key since, so the difference comes from a lost write.
  if (lostAfter === undefined || (now !== undefined && (now.modRevision <= lostAfter || isInBackup?.(now) === true)))
    return "undo";
  // If a key from the shared time is missing on one branch, that branch has deleted it.
  const wasShared = [past, now].some((one) => one !== undefined && one.createRevision <= lostAfter);
  if (past === undefined) return wasShared ? "changed" : "leave";
  if (past.modRevision <= lostAfter) return "leave";
  if (now !== undefined || wasShared || deletedSince?.keys.has(textOfBytes(past.key)) === true) return "changed";
  return deletedSince?.isComplete === false ? "mayBeDeleted" : "undo";
}
