/** The state of one member, judged from evidence. */
import { connectionFaultOf, connectionReason, type MemberState } from "@quorate/api";

/** A member is in a crash loop after this many restarts within `loopWindowMs`. */
const loopRestarts = 3;
const loopWindowMs = 45_000;
/** The loop has ended when no restart has followed for this time, and for 1.5 times its interval. */
const stableMsMin = 5000;

export interface HealthFacts {
  /** Why its vote does not count. */
  readonly fence: string | undefined;
  /** Why it counts as unreachable. Undefined if it answers. */
  readonly silence: string | undefined;
  /** Why the member applies no entries, according to its own report. */
  readonly stall?: string | undefined;
  /** Why it cannot be dialled, unless its port is just closed. */
  readonly dialError?: string | undefined;
  /** It has never told the cluster that it runs. */
  readonly isNew: boolean;
  /** It lacks entries that were committed a second ago or earlier. */
  readonly isBehind: boolean;
  /** Time since each of its restarts, the oldest first. */
  readonly restartsAgoMs: readonly number[];
}

function crashLoop(restartsAgoMs: readonly number[]): string | undefined {
  const first = restartsAgoMs.at(-loopRestarts);
  const last = restartsAgoMs.at(-1);
  if (first === undefined || last === undefined || first - last > loopWindowMs) return undefined;
  const intervalMs = (first - last) / (loopRestarts - 1);
  if (last > Math.max(stableMsMin, 1.5 * intervalMs)) return undefined;
  return `it has come back ${loopRestarts} times in the last ${Math.ceil(first / 1000)} s`;
}

/** Returns the first state that fits, with its reason. */
export function judge({ fence, silence, dialError, stall, isNew, isBehind, restartsAgoMs }: HealthFacts): {
  state: MemberState;
  reason: string;
} {
  if (fence !== undefined) return { state: "fenced", reason: fence };
  const loop = crashLoop(restartsAgoMs);
  if (loop !== undefined) return { state: "crash-looping", reason: loop };
  if (silence !== undefined) {
    const state = isNew ? "unstarted" : "unreachable";
    // For a member that has run, a timeout tells no more than its silence.
    const isTelling =
      dialError !== undefined && (isNew || ["name", "certificate"].includes(connectionFaultOf(dialError)));
    return { state, reason: isTelling ? connectionReason(dialError) : isNew ? "" : silence };
  }
  if (stall !== undefined) return { state: "stalled", reason: stall };
  return { state: isNew || isBehind ? "catching-up" : "healthy", reason: "" };
}
