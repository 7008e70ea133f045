/** The difference between two states of a range, as transactions. */
import type { KeyValue } from "@quorate/api";
import { compareBytes, equalBytes } from "@quorate/base";

/** At least one of the two states exists. */
export interface KeyDifference {
  readonly key: Uint8Array;
  readonly wanted: KeyValue | undefined;
  readonly now: KeyValue | undefined;
  /** If this key cannot be written, it is left out in silence. */
  readonly isOptional?: boolean;
}

export interface Skipped extends KeyDifference {
  /** `skipLine` explains each. */
  readonly why:
    | "leaseEnded"
    | "leaseDenied"
    | "createdAgain"
    | "changed"
    | "mayBeDeleted"
    | "changedAgain"
    | "hasLease"
    | "isLock"
    // Objects of Kubernetes.
    | "isMarked"
    | "mayBeMarked"
    | "inMarkedNamespace"
    | "isBeingDeleted"
    | "ownerGone"
    | "addressTaken"
    | "unknownKey"
    | "unknownFormat"
    | "noDefinition"
    | "unknownVersion"
    | "dropsVersion"
    | "unchecked"
    | "replaced"
    | "deletedBefore"
    | "otherRoot"
    | "deletedAgain";
}

export interface TransactionRule {
  /** The time to wait before the transaction. */
  readonly pauseMs: number;
  /** If a client has created this key, the plan stops. */
  readonly absentKey: Uint8Array | undefined;
}

export interface KeyPlan {
  /** Hexadecimal. */
  readonly clusterId: string;
  /** The revision of `now` in the differences. */
  readonly basis: number;
  readonly transactions: readonly (readonly KeyDifference[])[];
  /** One for each transaction. */
  readonly rules?: readonly TransactionRule[];
  readonly skipped: readonly Skipped[];
}

/** etcd's default. */
export const txnOpsDefault = 128;
/** Just below etcd's default limit of a request. */
const requestBytesMax = 1532 * 1024;
/** The size of each transaction if one is not enough. */
export const batchBytesMax: number = 1024 * 1024;

/** An upper bound of what a key adds to a transaction, which names it in a compare, a write and a read. */
export const txnBytesOf = ({ key, wanted }: KeyDifference): number => 3 * key.length + (wanted?.value.length ?? 0) + 64;

export type SortedKeys = AsyncIterator<KeyValue, unknown> | Iterator<KeyValue, unknown>;

/** Compares values and leases, and not revisions. So a second run finds only what the first one has left. */
export const isSame = (wanted: KeyValue | undefined, now: KeyValue | undefined): boolean =>
  wanted === undefined || now === undefined
    ? wanted === now
    : wanted.lease === now.lease && equalBytes(wanted.value, now.value);

/** @param isNeeded drops a difference at once, so that the keys of a large range need not stay in memory. */
export async function differencesOf(
  wantedKeys: SortedKeys,
  nowKeys: SortedKeys,
  isNeeded: (difference: KeyDifference) => boolean = () => true,
  isEqual: typeof isSame = isSame,
): Promise<KeyDifference[]> {
  const take = async (keys: SortedKeys): Promise<KeyValue | undefined> => {
    const next = await keys.next();
    return next.done === true ? undefined : next.value;
  };
  const differences: KeyDifference[] = [];
  const add = (difference: KeyDifference): void => {
    if (isNeeded(difference)) differences.push(difference);
  };
  let wanted = await take(wantedKeys);
  let now = await take(nowKeys);
  for (;;) {
    if (wanted !== undefined && (now === undefined || compareBytes(wanted.key, now.key) < 0)) {
      add({ key: wanted.key, wanted, now: undefined });
      wanted = await take(wantedKeys);
    } else if (now === undefined) {
      return differences;
    } else if (wanted === undefined || !equalBytes(wanted.key, now.key)) {
      add({ key: now.key, wanted: undefined, now });
      now = await take(nowKeys);
    } else {
      if (!isEqual(wanted, now)) add({ key: now.key, wanted, now });
      wanted = await take(wantedKeys);
      now = await take(nowKeys);
    }
  }
}

/**
 * The keys return in the order of their creation, and deletions come last. So an owner exists before its dependents,
 * which a garbage collector such as that of Kubernetes would otherwise delete again.
 *
 * @param singleBytesMax up to this size, all differences may share one transaction.
 */
export function toTransactions(
  differences: readonly KeyDifference[],
  opsMax: number,
  singleBytesMax: number = requestBytesMax,
): KeyDifference[][] {
  const transactions: KeyDifference[][] = [];
  const allBytes = differences.reduce((sum, one) => sum + txnBytesOf(one), 0);
  const bytesMax = allBytes <= singleBytesMax ? singleBytesMax : batchBytesMax;
  let bytes = 0;
  const rank = ({ wanted }: KeyDifference): number => wanted?.createRevision ?? Number.MAX_SAFE_INTEGER;
  for (const difference of differences.toSorted((a, b) => rank(a) - rank(b))) {
    const size = txnBytesOf(difference);
    const open = transactions.at(-1);
    bytes += size;
    if (open !== undefined && open.length < opsMax && bytes <= bytesMax) open.push(difference);
    else {
      transactions.push([difference]);
      bytes = size;
    }
  }
  return transactions;
}
