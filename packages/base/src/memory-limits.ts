/** All limits for memory derive from one total. */
import { invariant } from "./errors.ts";

const mib = 1024 * 1024;

/** For Node itself, and for garbage that is not collected yet. */
const reservedBytes = 128 * mib;
/** The lowest total. */
export const memoryBytesMin: number = 192 * mib;

/** The percentage of the remaining memory that a memory budget gets, and the size in MiB from which more does not help. */
type Share = readonly [percent: number, mostMib: number];

/** What each process has that serves clients. */
const servingShares = {
  /** The `MemoryPool`. It overlaps a little with the budgets of a member, which are rarely full together. */
  pool: [40, 2048],
} as const;

/** The further budgets of a member. */
const memberShares = {
  /** Events that are collected for watchers, and not delivered yet. */
  watchEvents: [3, 384],
  /** Responses of transactions and deletions that wait to be read or encoded. See also `txnResponseBytesMax`. */
  txnResponses: [3, 256],
  /** Proposals of this member that have no outcome. */
  proposals: [9, 256],
  /** Proposals of other members that wait while the leader transfers the leadership. */
  forwardedProposals: [3, 64],
  /** Raft's entries, for members that lag behind or receive a snapshot. */
  log: [20, 1024],
  pageCache: [5, 256],
  /** Changes during a defragmentation. */
  journal: [2, 256],
  /** Large messages on the streams of members that wait for their check. Each member can send all its proposals. */
  streamedChecks: [15, 64],
  /** The same for posted messages and for snapshots, which have one half each. */
  postedChecks: [1, 128],
  /** Posted messages that have not arrived completely. */
  peerPosts: [1, 128],
  /** Responses about leases that other members have not read. */
  peerResponses: [2, 256],
  /** The time and the author of recent writes. A million writes need 10 MiB, and more if they have many authors. */
  authors: [2, 64],
} as const;

/** The further budgets of a proxy. */
const proxyShares = {
  /** Answers for serializable reads. */
  rangeCache: [25, 64],
  /** The pairs that a proxy with leasing owns. */
  leasedKeys: [25, 64],
} as const;

export type MemoryBudgetName = keyof typeof servingShares | keyof typeof memberShares;
/** A number of bytes for each budget of a member. */
export type MemorySizes = Readonly<Record<MemoryBudgetName, number>>;
/** The same for a proxy. */
export type ProxyMemorySizes = Readonly<Record<keyof typeof servingShares | keyof typeof proxyShares, number>>;

/** Members post up to 4 MiB of proposals in one message, and one request more. */
const postedBytes = 4 * mib;
/** The log cannot store a larger request, even if `--max-request-bytes` is higher. */
const entryBytesMax = 512 * mib;

function remainingBytes(totalBytes: number): number {
  invariant(totalBytes >= memoryBytesMin, "the memory is too small", () => ({ totalBytes }));
  return totalBytes - reservedBytes;
}

function divide<Name extends string>(
  shares: Readonly<Record<Name, Share>>,
  totalBytes: number,
  requestBytesMax: number,
): Record<Name, number> {
  const twoRequests = 2 * Math.min(requestBytesMax, entryBytesMax);
  const least: Readonly<Record<string, number>> = {
    proposals: twoRequests,
    forwardedProposals: twoRequests,
    streamedChecks: twoRequests,
    peerPosts: postedBytes + twoRequests,
  } satisfies Partial<MemorySizes>;
  const limits = Object.entries<Share>(shares).map(([name, [percent, mostMib]]) => {
    const share = Math.floor((remainingBytes(totalBytes) * percent) / 100);
    return [name, Math.max(Math.min(share, mostMib * mib), least[name] ?? 0)];
  });
  return Object.fromEntries(limits) as Record<Name, number>;
}

/**
 * Divides the memory of a member among its budgets.
 *
 * @param totalBytes at least `memoryBytesMin`.
 * @param requestBytesMax the size of the largest request. The budgets on its way have room for other writes next to it.
 */
export function memoryLimits(totalBytes: number, requestBytesMax = 0): MemorySizes {
  return divide({ ...servingShares, ...memberShares }, totalBytes, requestBytesMax);
}

/** Divides the memory of a proxy among its budgets. @param totalBytes at least `memoryBytesMin`. */
export function proxyMemoryLimits(totalBytes: number): ProxyMemorySizes {
  return divide({ ...servingShares, ...proxyShares }, totalBytes, 0);
}

/**
 * Returns the memory above which the response of a transaction is an error.
 *
 * One response may exceed the budget `txnResponses`, as one range may exceed `responses`. Further large transactions
 * wait meanwhile. So only a response that is larger than all budgets together is refused. The largest pair always fits.
 */
export function txnResponseBytesMax(totalBytes: number, requestBytesMax = 0): number {
  return Math.min(Math.max(remainingBytes(totalBytes), 2 * requestBytesMax), 1024 * mib);
}

/** Returns how much of a burst is proposed at a time. The rest waits in the pool, so later budgets can be small. */
export const writeWindowBytes = ({ proposals }: MemorySizes): number => Math.min(proposals / 4, 16 * mib);

/**
 * Returns the memory budget of the key index, which has all keys and revisions. The others are rarely full together, so
 * it overlaps with them. No write is refused at this size, but `compact-near-quota` keeps the index below it.
 */
export const indexBytesMax = (totalBytes: number): number => Math.floor(remainingBytes(totalBytes) / 2);

/** The limits of a member with any amount of memory. They are the defaults of all parts. */
export const largestLimits: MemorySizes = memoryLimits(Number.POSITIVE_INFINITY);
