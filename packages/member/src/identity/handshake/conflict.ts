/** Decides from two handshakes whether their members may exchange Raft messages. Both members get the same result. */
import type { LogIndex } from "@quorate/base";
import { areBootstrappedApart, type LogRelation, relationOf } from "@quorate/datadir";
import { type Handshake, isBlank } from "../../peer-rpc/handshake.ts";
import { partedByRecovery } from "./divergence.ts";

/** Why two members must not exchange Raft messages, as one of them sees it. Several reasons can hold. */
export interface Conflict {
  readonly isOtherCluster: boolean;
  /** The other member knows another disk for this one. */
  readonly isOwnDiskLost: boolean;
  /** This member knows another disk for the other one. */
  readonly isOtherDiskLost: boolean;
  /** The other member's cluster has removed this one by `--force-new-cluster`, or after a fork. */
  readonly isForcedOut: boolean;
  /** The logs differ from this index on. Undefined if nothing shows that they differ. */
  readonly forkedAt: LogIndex | undefined;
  /** The logs share an entry of a leader, and do not differ. */
  readonly isRelated: boolean;
  /** Nothing shows that the timelines began with different first starts or restores. */
  readonly hasCommonPast: boolean;
}

/** Tells whether `witness` knows that `member` had another disk. */
function hasLostDisk(member: Handshake, witness: Handshake, relation: LogRelation): boolean {
  const { receiver } = witness;
  if (receiver === undefined) return false;
  if (receiver.disk === undefined) return receiver.isPublished && isBlank(member);
  // The cluster has confirmed this disk. The witness lags behind, and remembers another process that used the same ID.
  if (member.isConfirmed && relation.kind === "related") return false;
  return receiver.disk.name !== member.disk.name && receiver.disk.generation >= member.disk.generation;
}

/**
 * Tells whether `member` has run in a cluster, but never in that of `witness`. This finds another timeline after an
 * upgrade, when neither disks nor lineages are known yet.
 */
function isStranger(member: Handshake, witness: Handshake): boolean {
  const { receiver } = witness;
  const isUnseen = receiver?.isAwaitedInitialMember === true && receiver.disk === undefined;
  return isUnseen && member.isPublished && witness.isPublished && member.receiver?.disk === undefined;
}

/** @returns undefined if the members belong to one timeline, and have the disks that the other one knows. */
export function conflictOf(own: Handshake, other: Handshake): Conflict | undefined {
  const isOtherCluster = own.clusterId !== other.clusterId;
  const relation: LogRelation = isOtherCluster ? { kind: "forked", index: 1 } : relationOf(own, other);
  const areStrangers = relation.kind === "unknown" && (isStranger(own, other) || isStranger(other, own));
  const isRemoved = !isOtherCluster && other.receiver?.membership === "removed";
  const forcedAt = isRemoved ? (other.receiver?.forcedAt ?? 0) : 0;
  const forks = [
    relation.kind === "forked" ? relation.index : 0,
    areStrangers ? 1 : 0,
    forcedAt,
    partedByRecovery(own, other) ?? 0,
  ].filter((at) => at > 0);
  const forkedAt = forks.length === 0 ? undefined : Math.min(...forks);
  const isOwnDiskLost = hasLostDisk(own, other, relation);
  const isOtherDiskLost = hasLostDisk(other, own, relation);
  if (forkedAt === undefined && !isOwnDiskLost && !isOtherDiskLost) return undefined;
  const isForcedOut = isRemoved && forkedAt !== undefined;
  const isRelated = relation.kind === "related" && forkedAt === undefined;
  const hasCommonPast = !isOtherCluster && !(relation.kind === "forked" && areBootstrappedApart(own, other));
  return { isOtherCluster, isOwnDiskLost, isOtherDiskLost, isForcedOut, forkedAt, isRelated, hasCommonPast };
}
