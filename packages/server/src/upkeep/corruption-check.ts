// `checkPresentData` is derived from etcd. Copyright The etcd Authors, Apache License 2.0. See NOTICE.
/**
 * Finds members whose data differ from those of the others: before the start, regularly, and after compactions. Members
 * with the same timeline have the same hash at the same revision, if they are also compacted to the same revision.
 */
import { hexId, type Logger, type MemberId, noMember } from "@quorate/base";
import { adviseOther, type MemberOptions } from "@quorate/member";

/** The hash of a member's keys up to `revision`. */
export interface KeysHash {
  readonly hash: number;
  readonly revision: number;
  readonly compactRevision: number;
  /** True if members that have not compacted yet have another hash for the same data. */
  readonly hasNoKeys?: boolean;
}

/** What another member says of itself. */
export interface PeerHash {
  readonly id: MemberId;
  /** Undefined if the member did not give one. */
  readonly hash: KeysHash | undefined;
  /** The newest revision of the member. */
  readonly storeRevision: number;
  /** Why there is no hash. */
  readonly problem: string;
}

export interface LocalHashes {
  readonly memberId: MemberId;
  readonly logger: Logger;
  /** @param revision 0: the newest. */
  hash(revision: number): Promise<KeysHash>;
  peerHashes(revision: number): Promise<readonly PeerHash[]>;
}

/** What the checks of the leader need in addition. */
export interface CheckedCluster extends LocalHashes {
  readonly advice: string;
  /** The newest revision of this member. */
  readonly storeRevision: number;
  /** Hashes that this member stored before its compactions, newest first. */
  readonly compactionHashes: readonly KeysHash[];
  /** Resolves when this member has applied everything that is committed. */
  whenLinearizable(): Promise<void>;
  /** Raises the CORRUPT alarm for a member, or for the whole cluster with `noMember`. */
  raiseAlarm(id: MemberId): Promise<void>;
}

/** The member that differs can be the one that is right. */
export const corruptionAdvice = (options: MemberOptions): string =>
  `A member that differs from the majority may hold the only copy of a write. For each one, ${adviseOther(options, "replace")}.`;

/** Tells whether the hashes must be equal. `own` is that of this member. */
const areComparable = (own: KeysHash, other: KeysHash): boolean =>
  own.compactRevision === other.compactRevision && own.hasNoKeys !== true;

/**
 * Compares the data of this member with those of the others before it serves clients.
 *
 * @returns the members that have other data.
 */
export async function findDifferentPeers(local: LocalHashes): Promise<MemberId[]> {
  const { logger } = local;
  const own = await local.hash(0);
  const different: MemberId[] = [];
  for (const { id, hash, problem } of await local.peerHashes(own.revision)) {
    const facts = { "remote-peer-id": hexId(id), "local-member-revision": own.revision };
    if (hash === undefined) {
      logger.log("warn", "cannot compare the data with a member", { ...facts, error: problem });
    } else if (hash.hash !== own.hash && own.hasNoKeys !== true) {
      const hashes = { "local-member-hash": own.hash, "remote-peer-hash": hash.hash };
      const isDifferent = areComparable(own, hash);
      const what = isDifferent ? "hash" : "compact revision";
      logger.log("warn", `found different ${what} values from remote peer`, { ...facts, ...hashes });
      if (isDifferent) different.push(id);
    }
  }
  return different;
}

/** Compares the present data of all members. Only the leader calls it. */
export async function checkPresentData(cluster: CheckedCluster): Promise<void> {
  const { advice, logger, memberId } = cluster;
  const first = await cluster.hash(0);
  const peers = await cluster.peerHashes(first.revision);
  await cluster.whenLinearizable();
  const second = await cluster.hash(0);
  const reportCorrupt = async (id: MemberId, reason: string): Promise<void> => {
    logger.log("error", "found data inconsistency", { "member-id": hexId(id), reason, advice });
    await cluster.raiseAlarm(id);
  };
  if (first.revision === second.revision && areComparable(first, second) && first.hash !== second.hash) {
    return await reportCorrupt(memberId, "two hashes of the leader at the same revision differ");
  }
  let checked = 0;
  for (const { id, hash, storeRevision } of peers) {
    if (hash === undefined) continue;
    checked += 1;
    let reason = "";
    // The leader has applied everything by now, so no member can be ahead of it.
    if (storeRevision > cluster.storeRevision) reason = `revision ${storeRevision} is ahead of the leader`;
    else if (hash.compactRevision > second.compactRevision) {
      reason = `compact revision ${hash.compactRevision} is ahead of the leader`;
    } else if (areComparable(first, hash) && hash.hash !== first.hash) {
      reason = `the hash at revision ${first.revision} is ${hash.hash}, not ${first.hash}`;
    }
    if (reason !== "") await reportCorrupt(id, reason);
  }
  logger.log("info", "finished peer corruption check", { "number-of-peers-checked": checked });
}

/** Compares the hashes that members store before their compactions. */
export class CompactionCheck {
  readonly #cluster: CheckedCluster;
  /** All members agreed at this revision. */
  #checkedRevision = 0;

  constructor(cluster: CheckedCluster) {
    this.#cluster = cluster;
  }

  /** Checks the newest compaction that all members can answer for. Only the leader calls it. */
  async check(): Promise<void> {
    const { compactionHashes, logger } = this.#cluster;
    const unchecked = compactionHashes.filter(
      ({ revision, hasNoKeys }) => revision > this.#checkedRevision && hasNoKeys !== true,
    );
    for (const own of unchecked) {
      const peers = await this.#cluster.peerHashes(own.revision);
      if (await this.#compare(own, peers)) break;
    }
    logger.log("info", "finished compact hash check", {
      "number-of-hashes-checked": unchecked.length,
      "last-revision-checked": this.#checkedRevision,
    });
  }

  /** Returns whether older hashes need no check. */
  async #compare(own: KeysHash, peers: readonly PeerHash[]): Promise<boolean> {
    const { memberId } = this.#cluster;
    const membersOf = new Map<number, MemberId[]>([[own.hash, [memberId]]]);
    let compared = 0;
    for (const { id, hash } of peers) {
      if (hash === undefined || !areComparable(own, hash)) continue;
      compared += 1;
      membersOf.set(hash.hash, [...(membersOf.get(hash.hash) ?? []), id]);
    }
    if (membersOf.size === 1) {
      if (compared < peers.length) return false;
      this.#checkedRevision = own.revision;
      return true;
    }
    await this.#reportMinority(own, membersOf, Math.floor((peers.length + 1) / 2) + 1);
    return true;
  }

  /** The majority is right. Without one, the whole cluster is suspected. */
  async #reportMinority(
    own: KeysHash,
    membersOf: ReadonlyMap<number, readonly MemberId[]>,
    quorum: number,
  ): Promise<void> {
    const { advice, logger } = this.#cluster;
    const groups = [...membersOf.values()];
    const majority = groups.find((members) => members.length >= quorum);
    const corrupt = majority === undefined ? [noMember] : groups.filter((group) => group !== majority).flat();
    const hashes = [...membersOf].map(([hash, members]) => `${hash}: ${members.map(hexId).join(" ")}`);
    logger.log("error", "detected compaction hash mismatch", {
      "leader-compact-revision": own.compactRevision,
      "leader-hash-revision": own.revision,
      hashes,
      advice,
    });
    for (const id of corrupt) await this.#cluster.raiseAlarm(id);
  }
}
