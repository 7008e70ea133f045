/** Tells from two handshakes whether their logs have diverged, and where. Nothing here decides who goes on. */
import type { LogIndex } from "@quorate/base";
import {
  areBootstrappedApart,
  differAt,
  type DroppedLog,
  type EntryPosition,
  forkPointIndex,
  type LogSummary,
  relationOf,
} from "@quorate/datadir";
import { isBlank } from "../../peer-rpc/handshake.ts";
import type { HandshakeFields } from "./fields.ts";

type Log = LogSummary &
  HandshakeFields<"clusterId" | "lastTerm" | "bootstrapIndex" | "writtenAt" | "members" | "recovery" | "seedPeers">;

/** Tells whether a log that ends at `a` is less up to date than one that ends at `b` (§5.4.1). */
export const endsBefore = (a: EntryPosition, b: EntryPosition): boolean =>
  a.term < b.term || (a.term === b.term && a.index < b.index);

/** Tells whether the member runs with `quorate start`, and not with etcd's flags. */
export const runsStart = ({ branch }: HandshakeFields<"seedPeers">): boolean => branch.seedPeers !== undefined;

export const listsMember = ({ branch }: HandshakeFields<"members">, { id }: HandshakeFields<"id">): boolean =>
  branch.members.some((member) => member.id === id);

/** Tells whether the log has a recovery or a forced start from `at` on. */
export const isRecovered = ({ bootstrapIndex }: HandshakeFields<"bootstrapIndex">, at: LogIndex): boolean =>
  bootstrapIndex > 1 && bootstrapIndex >= at;

/** Returns the fork point: the first entry that one log has and the other one may lack. */
export const forkPointOf = (
  a: HandshakeFields<"clusterId" | "spans">,
  b: HandshakeFields<"clusterId" | "spans">,
): LogIndex => (a.clusterId === b.clusterId ? forkPointIndex(a, b) : 1);

/** Tells whether `one` has a client write at or after its fork point with `other`. */
export const hasDivergentWrites = (
  one: HandshakeFields<"clusterId" | "spans" | "writtenAt">,
  other: HandshakeFields<"clusterId" | "spans">,
): boolean => one.branch.writtenAt >= forkPointOf(one, other);

/** Tells whether the operator who has dropped `log` has seen all writes of the member. */
export const covers = (
  log: DroppedLog,
  member: HandshakeFields<"clusterId" | "id" | "bootstrapIndex" | "spans" | "writtenAt">,
): boolean =>
  log.clusterId === member.clusterId &&
  member.bootstrapIndex <= log.bootstrapIndex &&
  (log.absent.includes(member.id) || forkPointIndex(log, member) > member.branch.writtenAt);

/**
 * Tells whether `other` must not simply follow the recovered member, although their logs show no fork yet. Either the
 * recovery has evicted it, or Raft would overwrite client writes in its log that `quorate recover` has never compared.
 */
function leavesBehind(recovered: Log, other: Log, at: LogIndex): boolean {
  if (recovered.bootstrapIndex <= other.bootstrapIndex) return false;
  // A member that does not list itself is still joining, so its absence from the other list is no eviction.
  if (recovered.branch.members.length > 0 && !listsMember(recovered, other) && listsMember(other, other)) return true;
  const wasCompared = recovered.branch.recovery?.survivors.includes(other.id) === true;
  return !wasCompared && other.branch.writtenAt >= at && differAt(recovered, other, at);
}

/** Returns the fork point that a recovery has caused between two members with one cluster ID, or undefined. */
export function partedByRecovery(a: Log, b: Log): LogIndex | undefined {
  if (a.clusterId !== b.clusterId || isBlank(a) || isBlank(b) || Math.max(a.bootstrapIndex, b.bootstrapIndex) <= 1)
    return undefined;
  const at = forkPointIndex(a, b);
  // Between members with etcd's flags, `--force-new-cluster` does not count as a recovery.
  const counts = (one: Log): boolean =>
    isRecovered(one, at) && (runsStart(a) || runsStart(b) || (one.branch.recovery?.at ?? 0) >= at);
  if (relationOf(a, b).kind === "forked")
    return (counts(a) || counts(b)) && !areBootstrappedApart(a, b) ? at : undefined;
  return (counts(a) && leavesBehind(a, b, at)) || (counts(b) && leavesBehind(b, a, at)) ? at : undefined;
}

/** Tells whether the members can never be in one cluster with their present files. */
export const haveDiverged = (a: Log, b: Log): boolean =>
  a.clusterId !== b.clusterId || relationOf(a, b).kind === "forked" || partedByRecovery(a, b) !== undefined;

/** Tells whether both clusters have a member with the same name at the same URL. */
export function shareMachine(a: HandshakeFields<"members">, b: HandshakeFields<"members">): boolean {
  const names = new Map(a.branch.members.flatMap(({ name, peerUrls }) => peerUrls.map((url) => [url, name])));
  return b.branch.members.some(({ name, peerUrls }) => name !== "" && peerUrls.some((url) => names.get(url) === name));
}
