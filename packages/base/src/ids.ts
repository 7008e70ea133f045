/**
 * IDs use all 64 bits, so they are bigints. Each kind has its own type, so that they cannot be mixed up.
 * Counters (term, index, revision, version) are safe integers. Decoders check them.
 */

/** Unsigned 64 bits. 0 means "no member". */
export type MemberId = bigint & { readonly idKind: "member" };
/** Unsigned 64 bits. */
export type ClusterId = bigint & { readonly idKind: "cluster" };
/** Signed 64 bits. 0 means "no lease". */
export type LeaseId = bigint & { readonly idKind: "lease" };
/** The ID of a proposal, unsigned 64 bits. */
export type RequestId = bigint & { readonly idKind: "request" };

/** A Raft term. 0 before the first election. */
export type Term = number;
/** A position in the Raft log. The first entry has index 1, and 0 means "before the first entry". */
export type LogIndex = number;

/** No leader, no vote, or no transfer target. */
export const noMember: MemberId = 0n as MemberId;

const u64 = (value: bigint): bigint => BigInt.asUintN(64, value);

/** Returns the low 64 bits of `value` as a member ID. */
export const toMemberId = (value: bigint): MemberId => u64(value) as MemberId;
/** Returns the low 64 bits of `value` as a cluster ID. */
export const toClusterId = (value: bigint): ClusterId => u64(value) as ClusterId;
/** Returns the low 64 bits of `value` as a request ID. */
export const toRequestId = (value: bigint): RequestId => u64(value) as RequestId;
/** Returns the low 64 bits of `value` as a signed lease ID. */
export const toLeaseId = (value: bigint): LeaseId => BigInt.asIntN(64, value) as LeaseId;

/** Formats an ID like etcd in logs, headers and paths: lower-case hexadecimal without padding. */
export const hexId = (id: bigint): string => u64(id).toString(16);

/**
 * Parses a hexadecimal ID without prefix.
 *
 * @returns undefined if `text` does not have 1 to 16 hexadecimal digits.
 */
export function parseHexId(text: string): bigint | undefined {
  return /^[0-9a-fA-F]{1,16}$/.test(text) ? BigInt(`0x${text}`) : undefined;
}

/** Compares IDs as unsigned numbers. */
export const compareIds = (a: bigint, b: bigint): number => (a < b ? -1 : a > b ? 1 : 0);

/** Formats a lease ID like `%016x`. Lease IDs are signed. */
export function leaseHex(id: bigint): string {
  return id < 0n ? `-${(-id).toString(16).padStart(15, "0")}` : id.toString(16).padStart(16, "0");
}
