/** The difference between two states of a range, as transactions. */
import type { KeyValue } from "@quorate/api";
import { compareBytes, equalBytes, goQuoteBytes, leaseHex } from "@quorate/base";

/** At least one of the two states exists. */
export interface Difference {
  readonly key: Uint8Array;
  readonly past: KeyValue | undefined;
  readonly now: KeyValue | undefined;
}

export interface UndoPlan {
  /** The revision of `now` in the differences. */
  readonly basis: number;
  /** In the order of the keys. */
  readonly transactions: readonly (readonly Difference[])[];
  /** Keys whose lease has ended. Without the lease, they would stay for ever. */
  readonly skipped: readonly Difference[];
}

/** etcd's default. */
export const txnOpsDefault = 128;
/** Below etcd's default limit of a request. */
const txnBytesMax = 1024 * 1024;

export type SortedKeys = AsyncIterator<KeyValue, unknown> | Iterator<KeyValue, unknown>;

/** Compares values and leases, and not revisions. So a second run finds only what the first one has left. */
export async function differencesOf(pastKeys: SortedKeys, nowKeys: SortedKeys): Promise<Difference[]> {
  const take = async (keys: SortedKeys): Promise<KeyValue | undefined> => {
    const next = await keys.next();
    return next.done === true ? undefined : next.value;
  };
  const differences: Difference[] = [];
  let [past, now] = [await take(pastKeys), await take(nowKeys)];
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
      if (past.lease !== now.lease || !equalBytes(past.value, now.value)) differences.push({ key: now.key, past, now });
      [past, now] = [await take(pastKeys), await take(nowKeys)];
    }
  }
}

export function toTransactions(differences: readonly Difference[], opsMax: number): Difference[][] {
  const transactions: Difference[][] = [];
  let bytes = 0;
  for (const difference of differences) {
    const size = 2 * difference.key.length + (difference.past?.value.length ?? 0) + 64;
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

/** Yields one line for each key. */
export function* planLines({ transactions, skipped }: UndoPlan): Generator<string, void> {
  for (const { key, past } of skipped)
    yield `skip   ${goQuoteBytes(key)}: its lease ${leaseHex(past?.lease ?? 0n)} has ended`;
  for (const { key, past, now } of transactions.flat()) {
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
