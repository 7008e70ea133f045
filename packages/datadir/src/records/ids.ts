import { type ClusterId, compareIds, type MemberId, toClusterId, toMemberId, utf8Encode } from "@quorate/base";
import { sha1 } from "./sha1.ts";

const firstEight = (digest: Uint8Array): bigint =>
  new DataView(digest.buffer, digest.byteOffset, digest.byteLength).getBigUint64(0);

/**
 * Returns the ID of a member, with etcd's algorithm.
 *
 * @param peerUrls in any order.
 * @param token the cluster token for members of a new cluster. Empty for a member that is added later.
 * @param addedAtSeconds Unix time. Only for a member that is added later.
 */
export function memberIdFor(peerUrls: readonly string[], token: string, addedAtSeconds?: number): MemberId {
  const time = addedAtSeconds === undefined ? "" : String(addedAtSeconds);
  return toMemberId(firstEight(sha1(utf8Encode([...peerUrls].sort().join("") + token + time))));
}

/** Returns the ID of a new cluster with these members, with etcd's algorithm. */
export function clusterIdFor(members: readonly MemberId[]): ClusterId {
  const bytes = new DataView(new ArrayBuffer(members.length * 8));
  for (const [i, id] of [...members].sort(compareIds).entries()) bytes.setBigUint64(i * 8, id);
  return toClusterId(firstEight(sha1(new Uint8Array(bytes.buffer))));
}

/**
 * Creates request IDs with the layout of etcd: 16 bits of the member ID, 40 bits of the start time in milliseconds, and
 * 8 bits that start at 0. The lower 48 bits are a counter.
 */
export class RequestIds {
  /** The upper 16 bits, which all IDs of this member have. */
  readonly origin: number;
  #serial: number;

  constructor(member: MemberId, startedAtMs: number) {
    this.origin = Number(BigInt.asUintN(16, member));
    // The wall clock can be set to a time before 1970, but the counter must not be negative.
    const startedMs = Math.floor(startedAtMs) % 2 ** 40;
    this.#serial = (startedMs < 0 ? startedMs + 2 ** 40 : startedMs) * 256;
  }

  /** Returns the lower 48 bits of the next ID. */
  nextSerial(): number {
    this.#serial = this.#serial + 1 < 2 ** 48 ? this.#serial + 1 : 0;
    return this.#serial;
  }

  /** Returns the complete ID with these lower 48 bits. */
  whole(serial: number): bigint {
    return (BigInt(this.origin) << 48n) | BigInt(serial);
  }
}
