import { decodeCommitted, readLeaseRevokeRequest } from "@quorate/api";
import type { LeaseId, LogIndex } from "@quorate/base";
import { type Entry, EntryType, type RawNode } from "@quorate/raft";
import { parseRaftRequest, RequestKind } from "@quorate/state";

type Log = Pick<RawNode, "applied" | "commit" | "entriesAfter">;

function revokedBy({ type, data }: Entry): LeaseId | undefined {
  if (type !== EntryType.normal) return undefined;
  const { kind, body } = parseRaftRequest(data);
  return kind === RequestKind.leaseRevoke ? decodeCommitted(readLeaseRevokeRequest, body).id : undefined;
}

/**
 * Finds the revocations that are committed, but not applied here. A leader applies only what is on its own disk, so a
 * follower may have acknowledged them already. Each entry is read at most once.
 */
export class PendingRevocations {
  readonly #log: Log;
  /** The last revocation of each lease, in the order of the log. */
  readonly #indexes: Map<LeaseId, LogIndex> = new Map();
  #scanned: LogIndex = 0;

  constructor(log: Log) {
    this.#log = log;
  }

  has(id: LeaseId): boolean {
    const { applied, commit } = this.#log;
    for (const [lease, index] of this.#indexes) {
      if (index > applied) break;
      this.#indexes.delete(lease);
    }
    const after = Math.max(applied, this.#scanned);
    for (const entry of after < commit ? this.#log.entriesAfter(after).slice(0, commit - after) : []) {
      const lease = revokedBy(entry);
      if (lease === undefined) continue;
      this.#indexes.delete(lease);
      this.#indexes.set(lease, entry.index);
    }
    this.#scanned = commit;
    return this.#indexes.has(id);
  }
}
