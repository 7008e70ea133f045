/** Who a new log belongs to, and what it begins with. */
import { type ClusterId, compareIds, type MemberId } from "@quorate/base";
import { ConfChangeType, encodeConfChange, type Entry, EntryType, type HardState, newEntry } from "@quorate/raft";
import { changeContext, type MemberRecord } from "@quorate/state";
import type { RemoteMember } from "../options.ts";
import { clusterIdFor, memberIdFor } from "../records/ids.ts";

/** How a member without a log starts: as part of a new cluster, or joining an existing one. */
export type FirstLogPlan =
  | {
      readonly kind: "new";
      readonly memberId: MemberId;
      readonly clusterId: ClusterId;
      /** All members of the new cluster, by ascending id. */
      readonly members: readonly MemberRecord[];
    }
  | {
      readonly kind: "join";
      readonly memberId: MemberId;
      readonly clusterId: ClusterId;
      readonly remotes: readonly RemoteMember[];
    };

/** A cluster that does not exist yet. */
export interface NewCluster {
  readonly clusterId: ClusterId;
  /** By ascending ID. */
  readonly members: readonly MemberRecord[];
}

/** Derives the IDs of a new cluster from its names, peer URLs and token, as every member of it does. */
export function newCluster(cluster: ReadonlyMap<string, readonly string[]>, token: string): NewCluster {
  const members = [...cluster].map(([name, urls]): MemberRecord => {
    const peerUrls = [...urls].sort();
    return { id: memberIdFor(peerUrls, token), peerUrls, isLearner: false, name, clientUrls: [] };
  });
  members.sort((a, b) => compareIds(a.id, b.id));
  return { clusterId: clusterIdFor(members.map((member) => member.id)), members };
}

/** Returns the first entries of a new cluster's log and their hard state. They are identical on all members. */
export function initialLog(members: readonly MemberRecord[]): {
  readonly entries: Entry[];
  readonly hardState: HardState;
} {
  const entries = members.map((member, i) =>
    newEntry(
      EntryType.confChange,
      1,
      i + 1,
      encodeConfChange({ id: 0n, type: ConfChangeType.addNode, nodeId: member.id, context: changeContext(member) }),
    ),
  );
  return { entries, hardState: { term: 1, vote: 0n as MemberId, commit: entries.length } };
}
