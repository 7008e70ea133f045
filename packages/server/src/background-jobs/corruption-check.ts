/**
 * Finds members whose data differ from those of the others: before the start, regularly, and after compactions. This
 * file collects hashes, logs, and raises alarms. The rules are in `hash-decisions.ts`.
 */
import { hexId, type Logger, type MemberId } from "@quorate/base";
import { adviseOther } from "@quorate/datadir";
import type { MemberOptions } from "@quorate/member";
import {
  compareHashes,
  type HashComparison,
  type Disagreement,
  judgeCompaction,
  judgeSurvey,
  type KeysHash,
  type PeerHash,
  type Survey,
} from "./hash-decisions.ts";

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
  /** As in `MvccStore`. */
  isJump(revision: number): boolean;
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

const startWarnings: Readonly<Record<HashComparison, string | undefined>> = {
  equal: undefined,
  noKeys: undefined,
  noAnswer: "cannot compare the data with a member",
  otherCompaction: "cannot compare the data with a member that is compacted to another revision",
  different: "another member has different data at the same revision",
};

/**
 * Compares the data of this member with those of the others before it serves clients.
 *
 * @returns the members that have other data.
 */
export async function findDifferentPeers(local: LocalHashes): Promise<MemberId[]> {
  const own = await local.hash(0);
  const peers = await local.peerHashes(own.revision);
  const judged = peers.map((peer) => ({ ...peer, comparison: compareHashes(own, peer.hash) }));
  for (const { id, hash, problem, comparison } of judged) {
    const warning = startWarnings[comparison];
    if (warning === undefined || hash?.hash === own.hash) continue;
    local.logger.log("warn", warning, {
      "remote-peer-id": hexId(id),
      "local-member-revision": own.revision,
      ...(hash === undefined ? { error: problem } : { "local-member-hash": own.hash, "remote-peer-hash": hash.hash }),
    });
  }
  return judged.filter(({ comparison }) => comparison === "different").map(({ id }) => id);
}

async function takeSurvey(cluster: CheckedCluster): Promise<Survey> {
  const reference = await cluster.hash(0);
  const peers = await cluster.peerHashes(reference.revision);
  await cluster.whenLinearizable();
  const caughtUp = await cluster.hash(0);
  const { memberId: leaderId, storeRevision } = cluster;
  const next = caughtUp.compactRevision + 1;
  const compactRevisionMax = next > 1 && cluster.isJump(next) ? next : caughtUp.compactRevision;
  return { leaderId, reference, peers, caughtUp, storeRevision, compactRevisionMax };
}

/** Compares the present data of all members. Only the leader calls it. */
export async function checkPresentData(cluster: CheckedCluster): Promise<void> {
  const { advice, logger } = cluster;
  const verdict = judgeSurvey(await takeSurvey(cluster));
  for (const { id, reason } of verdict.suspects) {
    logger.log("error", "found data inconsistency", { "member-id": hexId(id), reason, advice });
    await cluster.raiseAlarm(id);
  }
  if (verdict.kind === "compared") {
    logger.log("info", "finished peer corruption check", { "number-of-peers-checked": verdict.answers });
  }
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
    const { compactionHashes, logger, memberId } = this.#cluster;
    const unchecked = compactionHashes.filter(
      ({ revision, hasNoKeys }) => revision > this.#checkedRevision && hasNoKeys !== true,
    );
    for (const own of unchecked) {
      const verdict = judgeCompaction(memberId, own, await this.#cluster.peerHashes(own.revision));
      if (verdict.kind === "incomplete") continue;
      if (verdict.kind === "agreement") this.#checkedRevision = own.revision;
      else await this.#report(own, verdict);
      break;
    }
    logger.log("info", "finished compact hash check", {
      "number-of-hashes-checked": unchecked.length,
      "last-revision-checked": this.#checkedRevision,
    });
  }

  async #report(own: KeysHash, { votes, outvoted }: Disagreement): Promise<void> {
    const { advice, logger } = this.#cluster;
    const hashes = votes.map(({ hash, ids }) => `${hash}: ${ids.map(hexId).join(" ")}`);
    logger.log("error", "detected compaction hash mismatch", {
      "leader-compact-revision": own.compactRevision,
      "leader-hash-revision": own.revision,
      hashes,
      advice,
    });
    for (const id of outvoted) await this.#cluster.raiseAlarm(id);
  }
}
