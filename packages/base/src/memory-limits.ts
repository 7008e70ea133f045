/** All limits for memory derive from one total. */
import { invariant } from "./errors.ts";

const mib = 1024 * 1024;

/** For Node itself, and for garbage that is not collected yet. */
const reservedBytes = 128 * mib;
/** The lowest total. */
export const memoryBytesMin: number = 192 * mib;

/** The percentage of the remaining memory that each account gets, and the size in MiB from which more does not help. */
const shares = {
  /** Requests that have not arrived completely. */
  incompleteRequests: [7, 512],
  /** Requests whose handlers run. */
  requests: [9, 512],
  /** Calls and their headers. */
  openCalls: [4, 512],
  /** Responses that clients have not read. Large ones wait when a third of it is used. */
  responses: [6, 768],
  watches: [8, 1024],
  /** Proposals of this member that have no outcome. */
  proposals: [9, 256],
  /** Proposals of other members that wait while the leader hands over. */
  forwardedProposals: [3, 64],
  /** Raft's entries, for members that lag behind or receive a snapshot. */
  log: [25, 1024],
  pageCache: [6, 256],
  /** Changes during a defragmentation. */
  journal: [2, 256],
  /** Large messages on the streams of members that wait for their check. Each member can send all its proposals. */
  streamedChecks: [17, 64],
  /** The same for posted messages and for snapshots, which have one half each. */
  postedChecks: [1, 128],
  /** Posted messages that have not arrived completely. */
  peerPosts: [1, 128],
  /** Responses about leases that other members have not read. */
  peerResponses: [2, 256],
} as const;

export type AccountName = keyof typeof shares;
/** A number of bytes for each account. */
export type MemorySizes = Readonly<Record<AccountName, number>>;

/** Members post up to 4 MiB of proposals in one message, and one request more. */
const postedBytes = 4 * mib;

/**
 * Divides the memory of a process among the accounts.
 *
 * @param totalBytes at least `memoryBytesMin`.
 * @param requestBytesMax the size of the largest request. The accounts that evict always have room for one.
 */
export function memoryLimits(totalBytes: number, requestBytesMax = 0): MemorySizes {
  invariant(totalBytes >= memoryBytesMin, "the memory is too small", () => ({ totalBytes }));
  const least: Partial<MemorySizes> = {
    incompleteRequests: 2 * requestBytesMax,
    peerPosts: postedBytes + 2 * requestBytesMax,
  };
  const limits = Object.entries(shares).map(([name, [percent, mostMib]]) => {
    const share = Math.floor(((totalBytes - reservedBytes) * percent) / 100);
    return [name, Math.min(Math.max(share, least[name as AccountName] ?? 0), mostMib * mib)];
  });
  return Object.fromEntries(limits) as MemorySizes;
}

/** The limits with any amount of memory. They are the defaults of all parts. */
export const largestLimits: MemorySizes = memoryLimits(Number.POSITIVE_INFINITY);
