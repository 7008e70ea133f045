/** All limits for memory derive from one total. */
import { invariant } from "./errors.ts";

const mib = 1024 * 1024;

/** For Node itself, and for garbage that is not collected yet. */
const reservedBytes = 128 * mib;
/** The lowest total. */
export const memoryBytesMin: number = 192 * mib;

/** The percentage of the remaining memory that a memory budget gets, and the size in MiB from which more does not help. */
type Share = readonly [percent: number, mostMib: number];

/** The budgets of each process that serves clients. */
const servingShares = {
  /** Requests that have not arrived completely. */
  incompleteRequests: [7, 512],
  /** Requests whose handlers run. */
  requests: [9, 512],
  /** Calls and their headers. */
  openCalls: [4, 512],
  /** Responses that clients have not read. Large ones wait when a third of it is used. */
  responses: [6, 768],
  watches: [8, 1024],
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
/** The budgets that members and proxies have in common. */
export type ServingMemorySizes = Readonly<Record<keyof typeof servingShares, number>>;

/** Members post up to 4 MiB of proposals in one message, and one request more. */
const postedBytes = 4 * mib;

function remainingBytes(totalBytes: number): number {
  invariant(totalBytes >= memoryBytesMin, "the memory is too small", () => ({ totalBytes }));
  return totalBytes - reservedBytes;
}

function divide<Name extends string>(
  shares: Readonly<Record<Name, Share>>,
  totalBytes: number,
  requestBytesMax: number,
): Record<Name, number> {
  const least: Readonly<Record<string, number>> = {
    incompleteRequests: 2 * requestBytesMax,
    peerPosts: postedBytes + 2 * requestBytesMax,
  } satisfies Partial<MemorySizes>;
  const limits = Object.entries<Share>(shares).map(([name, [percent, mostMib]]) => {
    const share = Math.floor((remainingBytes(totalBytes) * percent) / 100);
    return [name, Math.min(Math.max(share, least[name] ?? 0), mostMib * mib)];
  });
  return Object.fromEntries(limits) as Record<Name, number>;
}

/**
 * Divides the memory of a member among its budgets.
 *
 * @param totalBytes at least `memoryBytesMin`.
 * @param requestBytesMax the size of the largest request. The budgets that evict always have room for one.
 */
export function memoryLimits(totalBytes: number, requestBytesMax = 0): MemorySizes {
  return divide({ ...servingShares, ...memberShares }, totalBytes, requestBytesMax);
}

/** Divides the memory of a proxy among its budgets. The parameters are those of `memoryLimits`. */
export function proxyMemoryLimits(totalBytes: number, requestBytesMax = 0): ProxyMemorySizes {
  return divide({ ...servingShares, ...proxyShares }, totalBytes, requestBytesMax);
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

/**
 * Returns the unread responses up to which a member drops none. Those of writes cannot wait for the budget `responses`.
 * They exceed it only briefly, because clients that do not read are then disconnected.
 */
export const responseBurstBytes = (totalBytes: number): number =>
  Math.min(Math.floor(remainingBytes(totalBytes) / 3), 512 * mib);

/**
 * Returns `memoryLimits`, with the allowance of `responseBurstBytes` for requests too. A whole burst can be incomplete,
 * and then complete, so each of the two budgets gets half. They overlap with the others, which are rarely full together.
 */
export function burstMemoryLimits(totalBytes: number, requestBytesMax = 0): MemorySizes {
  const limits = memoryLimits(totalBytes, requestBytesMax);
  const burstBytes = Math.floor(responseBurstBytes(totalBytes) / 2);
  return {
    ...limits,
    incompleteRequests: Math.max(limits.incompleteRequests, burstBytes),
    requests: Math.max(limits.requests, burstBytes),
  };
}

/** Returns how much of a burst is proposed at a time. The rest waits in `requests`, so later budgets need no allowance. */
export const writeWindowBytes = ({ proposals }: MemorySizes): number => Math.min(proposals / 4, 16 * mib);

/**
 * Returns the memory budget of the key index, which has all keys and revisions. The others are rarely full together, so
 * it overlaps with them. No write is refused at this size, but `compact-near-quota` keeps the index below it.
 */
export const indexBytesMax = (totalBytes: number): number => Math.floor(remainingBytes(totalBytes) / 2);

/** The limits of a member with any amount of memory. They are the defaults of all parts. */
export const largestLimits: MemorySizes = memoryLimits(Number.POSITIVE_INFINITY);
