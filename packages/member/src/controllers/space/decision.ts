/** The decisions of `--auto-defrag` and `compact-near-quota`. */
import { diskReserveBytes, diskReserveBytesMin } from "@quorate/base";
import type { SpaceReport } from "../../peer-rpc/methods.ts";

export interface SpaceFacts {
  readonly sizeBytes: number;
  /** Without the pages that only readers hold. */
  readonly inUseBytes: number;
  /** 0 or less: no quota. */
  readonly quotaBytes: number;
  readonly requestBytesMax: number;
  readonly compactsNearQuota: boolean;
}

const sizeBytesMin = 100 * 2 ** 20;
/** The unused share of a file from which a defragmentation pays: for a large file, near the quota, and without headroom. */
const wasteMin = { large: 0.45, near: 0.1, full: 0.05 } as const;
const nearQuota = 0.8;
/**
 * `compact-near-quota` holds a busy file just above `nearQuota`, and the next writes fill the pages that it frees. The file
 * grows to this share if they do not fit there, if they outrun the compaction, or if a snapshot still reads those pages.
 */
const nearQuotaCompacting = 0.85;

/** Tells whether the database is so far below its quota that the next writes would not raise the alarm again. */
export function hasHeadroom({ sizeBytes, quotaBytes, requestBytesMax }: SpaceFacts): boolean {
  return (
    quotaBytes <= 0 || quotaBytes - sizeBytes > Math.max(0.05 * quotaBytes, Math.min(requestBytesMax, quotaBytes / 2))
  );
}

export function isWorthDefragmenting(facts: SpaceFacts): boolean {
  const { sizeBytes, inUseBytes, quotaBytes, compactsNearQuota } = facts;
  const wastes = (share: number): boolean => sizeBytes - inUseBytes >= share * sizeBytes;
  if (!hasHeadroom(facts)) return wastes(wasteMin.full);
  const nearShare = compactsNearQuota ? nearQuotaCompacting : nearQuota;
  if (quotaBytes > 0 && sizeBytes >= nearShare * quotaBytes) return wastes(wasteMin.near);
  return sizeBytes >= sizeBytesMin && wastes(wasteMin.large);
}

/** The copy can be larger than the used pages. */
export const freeBytesNeeded = ({ inUseBytes }: SpaceFacts): number =>
  Math.ceil(1.15 * inUseBytes) + diskReserveBytesMin;

export interface SnapshotCost {
  readonly heldBytes: number;
  readonly freeBytes: number;
  /** The database file has just grown. An abort does not return that space, so it must come early. */
  readonly isGrowing: boolean;
}

/** A snapshot that holds little goes on, because it may be the backup of a member whose disk is small or nearly full. */
export const mustAbortSnapshots = ({ heldBytes, freeBytes, isGrowing }: SnapshotCost): boolean =>
  freeBytes < (isGrowing ? diskReserveBytes : diskReserveBytesMin) && heldBytes > freeBytes / 4;

/** What a member says after a quorum has confirmed that it is up to date. */
export interface OtherMember {
  readonly label: string;
  readonly isVoter: boolean;
  /** `unimplemented`: etcd answers, which tells nothing. */
  readonly report: SpaceReport | "unimplemented" | "silent";
}

/** Returns why this member must not defragment now. A spare may be gone for good, so only voters must answer. */
export function whyNotItsTurn(others: readonly OtherMember[]): string | undefined {
  const ill = others.find(({ isVoter, report }) => isVoter && report === "silent");
  if (ill !== undefined) return `voter ${ill.label} is not healthy`;
  const busy = others.find(({ report }) => typeof report === "object" && report.isBusy);
  return busy && `it is the turn of ${busy.label}`;
}

/** A learner that returns without headroom raises the alarm again. */
export const allHaveHeadroom = (others: readonly OtherMember[]): boolean =>
  others.every(({ isVoter, report }) =>
    report === "silent" ? !isVoter : report !== "unimplemented" && report.hasRoom,
  );

/** A small quota is filled by a few requests, so it needs a larger share as its margin. */
export const marginBytes = (quotaBytes: number): number =>
  Math.max((1 - nearQuota) * quotaBytes, Math.min(quotaBytes / 2, 32 * 2 ** 20));
