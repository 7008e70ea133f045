import { type ClusterId, hexId, type MemberId } from "@quorate/base";
import type { TimelineNode } from "./timeline-tree.ts";

/** What the simulator knows about a data directory. A copy of the directory has a copy of these facts. */
export interface DataFacts {
  /** Undefined until a member has run on the directory. */
  owner: Owner | undefined;
  /** The last entry of the log. Undefined for an empty log. */
  last: TimelineNode | undefined;
  /** The last entry that was applied. */
  applied: TimelineNode | undefined;
  /** The directory was replaced by an earlier state. `copy`: its member can know this. `silent`: it cannot. */
  rollback: "copy" | "silent" | undefined;
  /** It is a copy of a directory that has run, its member can know this, and no start has succeeded since. */
  isNewCopy: boolean;
  /** It has data that was never written, and no start has succeeded since. */
  isDamaged: boolean;
  /** A forced start has begun, and no start has succeeded since. It may have written its entries. */
  isBeingForced: boolean;
  /** The members that `--force-new-cluster` has removed on it. */
  forcedOut: readonly MemberId[];
  /** Its member was fenced or has stopped because of another disk or timeline, and had a reason. */
  hasStayedOut: boolean;
  /** Its member has stopped, because the cluster lists it at a URL that it got after this copy was made. */
  isTakenForMoved: boolean;
  /** The disk of each other member at their first handshake, by {@link Owner.key}. */
  readonly met: Map<string, number>;
}

/** The member of a directory. */
export interface Owner {
  readonly id: MemberId;
  readonly clusterId: ClusterId;
  /** Both IDs as text. */
  readonly key: string;
  /** Counts the directories on which a member with these IDs has run. The first has the number 1. */
  readonly disk: number;
  /** No member with this ID has run on another directory before, in any cluster. */
  readonly isFirstOfId: boolean;
  /** A member with these IDs has run on another directory of the same origin before. */
  readonly isLater: boolean;
}

export const ownerKey = (clusterId: ClusterId, id: MemberId): string => `${hexId(clusterId)} ${hexId(id)}`;

/** @param start the last entry of a restored log. */
export const newData = (start?: TimelineNode): DataFacts => ({
  owner: undefined,
  last: start,
  applied: start,
  rollback: undefined,
  isNewCopy: false,
  isDamaged: false,
  isBeingForced: false,
  forcedOut: [],
  hasStayedOut: false,
  isTakenForMoved: false,
  met: new Map(),
});

export const copyOfData = (data: DataFacts): DataFacts => ({ ...data, met: new Map(data.met) });

/** Whether the directory has taken the place of a lost one. */
export const isLaterDisk = ({ owner }: DataFacts): boolean => owner?.isLater === true;

/** Whether the member of `data` has met the member of `other` with another disk. */
export function knowsAnotherDisk(data: DataFacts, { owner }: DataFacts): boolean {
  return owner !== undefined && (data.met.get(owner.key) ?? owner.disk) !== owner.disk;
}
