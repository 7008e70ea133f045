/** What the agent does, as pure functions. */
import type { ClusterHead } from "@quorate/keys";
import type { Likeness } from "../format/marks.ts";
import { type Timeline, timelineName, type Segment, type SnapshotFacts, type Tail } from "../format/names.ts";
import { haveSameUsers, withSettings } from "../format/setup.ts";
import { spansOf } from "../restore/coverage.ts";
import { skewMsMax } from "../times.ts";

/** What the cluster has at the last revision of the target. `unknown`: it is compacted, or did not arrive in time. */
export type Overlap = Likeness | "unknown";

export interface AgentStartFacts {
  /** The newest timeline of the target. */
  readonly newest: Timeline | undefined;
  /** Read after the target, so that another agent cannot be ahead of it. */
  readonly head: ClusterHead;
  /** The cluster that may follow another one in this target. */
  readonly acceptedClusterId: string | undefined;
  readonly encrypts: boolean;
  readonly overlap: Overlap | undefined;
}

export type AgentStart =
  | { readonly kind: "otherCluster"; readonly owner: string }
  | { readonly kind: "needsEncryption" }
  /** Find the overlap, and decide again. */
  | { readonly kind: "compare"; readonly tail: Tail }
  | { readonly kind: "continue"; readonly timeline: string; readonly tail: Tail }
  /** `unsure`: only the snapshot shows whether it begins the next timeline, or continues the newest one. */
  | { readonly kind: "newTimeline" | "unsure"; readonly timeline: string };

/** Decides how to go on, at the start and after each lost connection. Two agents choose the same name. */
export function decideAgentStart({ newest, head, acceptedClusterId, encrypts, overlap }: AgentStartFacts): AgentStart {
  const timeline = timelineName((newest?.number ?? 0) + 1, head.clusterId);
  const newTimeline: AgentStart = { kind: "newTimeline", timeline };
  const tail = newest?.segments.at(-1);
  if (newest === undefined || tail === undefined) return newTimeline;
  const isOther = newest.clusterId !== head.clusterId;
  if (isOther && acceptedClusterId !== head.clusterId) return { kind: "otherCluster", owner: newest.clusterId };
  if (tail.isEncrypted && !encrypts) return { kind: "needsEncryption" };
  if (isOther || head.revision < tail.last || overlap === "different") return newTimeline;
  if (overlap === "unknown" || overlap === "alike") return { kind: "unsure", timeline };
  return overlap === "same" ? { kind: "continue", timeline: newest.name, tail } : { kind: "compare", tail };
}

/** Returns the end of the segments before the newest gap. If the cluster still has that revision, the gap can be filled. */
export function tailBeforeGap(segments: readonly Segment[]): Tail | undefined {
  const gap = spansOf(segments).findLast(({ state }) => state !== "restorable");
  return gap && segments.findLast(({ last }) => last === gap.first - 1);
}

/** A small database is not saved again for fewer events. */
const eventBytesMin = 64 * 1024 * 1024;

export interface BaseSnapshot extends SnapshotFacts {
  /** Its size with the history, which a member must send for each snapshot. Only the agent that has saved it knows this. */
  readonly receivedBytes?: number;
}

export interface SnapshotNeeds {
  /** The newest snapshot. Undefined if the newest revision cannot be restored completely from it. */
  readonly base: BaseSnapshot | undefined;
  readonly setup: string;
  /** As in `withSettings`. */
  readonly settings: string | undefined;
  /** Shipped since `base`. */
  readonly eventBytes: number;
  readonly nowMs: number;
  readonly intervalMs: number;
}

/** Returns why a snapshot is due, for the log. */
export function snapshotReason(needs: SnapshotNeeds): string | undefined {
  const { base, setup, settings, eventBytes, nowMs, intervalMs } = needs;
  if (base === undefined) return "the target lacks a segment or the TTL of a lease";
  if (!haveSameUsers(setup, base.setup)) return "users, roles or public keys have changed";
  if (withSettings(base.setup, settings) !== base.setup) return "the last one may lack a setting of the cluster";
  // An export contains all these events, and must fit the quota.
  if (eventBytes >= Math.max(eventBytesMin, (base.receivedBytes ?? base.bytes) / 2)) return "many events were shipped";
  if (base.lastMs > nowMs + skewMsMax) return "the last one has a time in the future";
  return nowMs - base.lastMs >= intervalMs ? "the interval has passed" : undefined;
}
