/** The difference between two states of a range, as transactions. */
import type { KeyValue } from "@quorate/api";
import { compareBytes, equalBytes, goQuoteBytes, leaseHex, textOfBytes } from "@quorate/base";

/** At least one of the two states exists. */
export interface Difference {
  readonly key: Uint8Array;
  readonly past: KeyValue | undefined;
  readonly now: KeyValue | undefined;
}

export interface Skipped extends Difference {
  /**
   * - `leaseEnded`: without its lease, the key would stay for ever.
   * - `createdAgain`: it was deleted, but exists by now.
   * - `changed`: a client has written it since the preview, or since the loss.
   * - `mayBeDeleted`: the search for deletions since the loss has not ended, or the cluster has compacted these revisions.
   */
  readonly why: "leaseEnded" | "createdAgain" | "changed" | "mayBeDeleted";
}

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

export function select(
  { past, now }: Difference,
  { isDeletedOnly, lostAfter, deletedSince, isInBackup }: Selection,
): "undo" | "leave" | Skipped["why"] {
  if (isDeletedOnly === true && now !== undefined)
    return past === undefined || past.createRevision === now.createRevision ? "leave" : "createdAgain";
  // The cluster has not touched this key since, so the difference comes from a lost write.
  if (lostAfter === undefined || (now !== undefined && (now.modRevision <= lostAfter || isInBackup?.(now) === true)))
    return "undo";
  // If a key from the shared time is missing on one side, that side has deleted it.
  const wasShared = [past, now].some((one) => one !== undefined && one.createRevision <= lostAfter);
  if (past === undefined) return wasShared ? "changed" : "leave";
  if (past.modRevision <= lostAfter) return "leave";
  if (now !== undefined || wasShared || deletedSince?.keys.has(textOfBytes(past.key)) === true) return "changed";
  return deletedSince?.isComplete === false ? "mayBeDeleted" : "undo";
}

export interface UndoPlan {
  /** The revision of `now` in the differences. */
  readonly basis: number;
  readonly transactions: readonly (readonly Difference[])[];
  readonly skipped: readonly Skipped[];
}

/** etcd's default. */
export const txnOpsDefault = 128;
/** Below etcd's default limit of a request. */
const txnBytesMax = 1024 * 1024;

export type SortedKeys = AsyncIterator<KeyValue, unknown> | Iterator<KeyValue, unknown>;

/** Compares values and leases, and not revisions. So a second run finds only what the first one has left. */
export const isSame = (past: KeyValue | undefined, now: KeyValue | undefined): boolean =>
  past === undefined || now === undefined
    ? past === now
    : past.lease === now.lease && equalBytes(past.value, now.value);

export async function differencesOf(pastKeys: SortedKeys, nowKeys: SortedKeys): Promise<Difference[]> {
  const take = async (keys: SortedKeys): Promise<KeyValue | undefined> => {
    const next = await keys.next();
    return next.done === true ? undefined : next.value;
  };
  const differences: Difference[] = [];
  let past = await take(pastKeys);
  let now = await take(nowKeys);
  for (;;) {
    if (past !== undefined && (now === undefined || compareBytes(past.key, now.key) < 0)) {
      differences.push({ key: past.key, past, now: undefined });
      past = await take(pastKeys);
    } else if (now === undefined) {
      return differences;
    } else if (past === undefined || !equalBytes(past.key, now.key)) {
      differences.push({ key: now.key, past: undefined, now });
      now = await take(nowKeys);
    } else {
      if (!isSame(past, now)) differences.push({ key: now.key, past, now });
      past = await take(pastKeys);
      now = await take(nowKeys);
    }
  }
}

/**
 * The keys return in the order of their creation, and deletions come last. So an owner exists before its dependents,
 * which a garbage collector such as that of Kubernetes would otherwise delete again.
 */
export function toTransactions(differences: readonly Difference[], opsMax: number): Difference[][] {
  const transactions: Difference[][] = [];
  let bytes = 0;
  const rank = ({ past }: Difference): number => past?.createRevision ?? Number.MAX_SAFE_INTEGER;
  for (const difference of differences.toSorted((a, b) => rank(a) - rank(b))) {
    const size = 3 * difference.key.length + (difference.past?.value.length ?? 0) + 64;
    const open = transactions.at(-1);
    bytes += size;
    if (open !== undefined && open.length < opsMax && bytes <= txnBytesMax) open.push(difference);
    else {
      transactions.push([difference]);
      bytes = size;
    }
  }
  return transactions;
}

const valueBytesShown = 40;

function stateText({ value, lease }: KeyValue): string {
  const rest = value.length > valueBytesShown ? `... (${value.length} bytes)` : "";
  return `${goQuoteBytes(value.subarray(0, valueBytesShown))}${rest}${lease === 0n ? "" : ` with lease ${leaseHex(lease)}`}`;
}

export function skipLine({ key, past, why }: Skipped): string {
  const reasons: Record<Skipped["why"], string> = {
    leaseEnded: `its lease ${leaseHex(past?.lease ?? 0n)} has ended`,
    createdAgain: "it was created again",
    changed: "another client has changed it",
    mayBeDeleted: "a client may have deleted it since",
  };
  return `skip   ${goQuoteBytes(key)}: ${reasons[why]}`;
}

/** Yields one line for each key. */
export function* planLines({ transactions, skipped }: UndoPlan): Generator<string, void> {
  yield* skipped.map(skipLine);
  for (const { key, past, now } of transactions.flat().sort((a, b) => compareBytes(a.key, b.key))) {
    const action =
      past === undefined ? `delete ${goQuoteBytes(key)}` : `put    ${goQuoteBytes(key)} = ${stateText(past)}`;
    yield now === undefined ? action : `${action}, now ${stateText(now)}`;
  }
}

export function planSummary({ transactions, skipped }: UndoPlan): string {
  const all = transactions.flat();
  const puts = all.filter(({ past }) => past !== undefined).length;
  const counts = `Keys: ${puts} to put, ${all.length - puts} to delete, ${skipped.length} to skip.`;
  if (transactions.length <= 1) return counts;
  return `${counts} This needs ${transactions.length} transactions, so clients can see a part of the change.`;
}
