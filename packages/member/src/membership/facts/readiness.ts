/** Decides whether a member is *ready*, which means that making it a voter would not weaken the cluster. */
import { type Transfer, transferTrouble } from "@quorate/api";
import type { LogIndex, MemberId } from "@quorate/base";
import type { MemberContext } from "../../context.ts";
import type { MemberOptions } from "../../options.ts";
import { CommitTimes } from "./commit-times.ts";
import { Links } from "./links.ts";

/** A peer counts as healthy after this time with a connection. */
export const healthyAfterMs = 5000;

/** What the leader knows about a member. */
export interface ReadyEvidence {
  /** Whether the member has published its name. */
  readonly isStarted: boolean;
  /** Age of the connection. Undefined if there is none. */
  readonly connectedMs: number | undefined;
  /** Why the member cannot be dialled, unless its port is just closed. */
  readonly dialError?: string | undefined;
  /** How often the member has reconnected. */
  readonly reconnections: number;
  /** The disk of etcd has no identity. */
  readonly trust: "unknown" | "etcd" | "trusted" | "fenced";
  /** The number of committed entries that the member has not stored, or not applied. */
  readonly lagEntries: number;
  /** Time since the first of the lagging entries was committed. */
  readonly lagMs: number;
  readonly transfer?: Transfer | undefined;
}

type Timing = Pick<MemberOptions, "heartbeatMs" | "electionMs">;

/** The largest lag of a ready member. With a larger lag, a member refuses the writes of its clients. */
const lagEntriesMax = 5000;
export const lagMsMax = ({ electionMs }: Timing): number => Math.max(1000, electionMs);

/**
 * Returns how long a connection must last to be stable. The time is short at first, so that a join is fast. It grows
 * with each reconnection, because the member may keep crashing.
 */
const stableMs = (reconnections: number, { heartbeatMs }: Timing): number =>
  Math.min(healthyAfterMs, 2 * heartbeatMs * 4 ** reconnections);

/** Why a member is not ready. */
export interface NotReady {
  /** Only `catching-up` ends without intervention, however long it takes. */
  readonly kind: "unstarted" | "catching-up" | "other";
  /** The end of a sentence about the member. */
  readonly text: string;
}

function lagging(transfer: Transfer | undefined): NotReady {
  const trouble = transfer === undefined ? "" : transferTrouble(transfer);
  if (transfer !== undefined && transfer.obstacle !== "")
    return { kind: "other", text: `does not catch up (${trouble})` };
  return { kind: "catching-up", text: trouble === "" ? "is catching up" : `is catching up (${trouble})` };
}

/** Returns undefined if the member is ready. */
export function whyNotPromotable(evidence: ReadyEvidence, timing: Timing): NotReady | undefined {
  const { isStarted, connectedMs, dialError, reconnections, trust, lagEntries, lagMs } = evidence;
  const other = (text: string): NotReady => ({ kind: "other", text });
  if (trust === "fenced") return other("is fenced");
  if (connectedMs === undefined && dialError !== undefined) return other(`cannot be reached (${dialError})`);
  if (connectedMs === undefined)
    return isStarted ? other("is not connected") : { kind: "unstarted", text: "has not started" };
  if (lagEntries > lagEntriesMax || lagMs > lagMsMax(timing)) return lagging(evidence.transfer);
  if (!isStarted) return other("is still starting");
  if (connectedMs < stableMs(reconnections, timing)) return other("has no stable connection yet");
  return trust === "unknown" ? other("has not shown the identity of its disk") : undefined;
}

/** Collects the evidence while this member is the leader. */
export class Readiness {
  readonly #context: MemberContext;
  readonly #transferTo: (id: MemberId) => Transfer | undefined;
  readonly commits: CommitTimes = new CommitTimes();
  readonly links: Links;
  /** For each learner, the start of its last connection, and the number of earlier ones. */
  readonly #connections: Map<MemberId, { readonly sinceMs: number; readonly earlier: number }> = new Map();

  constructor(context: MemberContext, transferTo: (id: MemberId) => Transfer | undefined) {
    this.#transferTo = transferTo;
    this.#context = context;
    this.links = new Links(context);
  }

  onTick(): void {
    const { clock, link, membership, node } = this.#context;
    for (const id of this.#connections.keys()) if (membership.get(id)?.isLearner !== true) this.#connections.delete(id);
    for (const { id, isLearner } of membership.list()) {
      const sinceMs = isLearner ? link.activeSince(id) : 0;
      const last = this.#connections.get(id);
      if (sinceMs === 0 || sinceMs === last?.sinceMs) continue;
      this.#connections.set(id, { sinceMs, earlier: (last?.earlier ?? -1) + 1 });
    }
    this.commits.onTick(node.commit, clock.nowMs());
  }

  /**
   * Returns why a member is not ready. Only the leader knows the progress of other members.
   *
   * @param applied its applied index, if it has just reported that.
   */
  whyNotReady(id: MemberId, applied: LogIndex = Number.POSITIVE_INFINITY): NotReady | undefined {
    const { clock, identity, link, localId, membership, node, options } = this.#context;
    const reached = Math.min(applied, node.status().progress.find((progress) => progress.id === id)?.match ?? 0);
    const sinceMs = id === localId ? Number.NEGATIVE_INFINITY : link.activeSince(id);
    const evidence: ReadyEvidence = {
      isStarted: (membership.get(id)?.name ?? "") !== "",
      connectedMs: sinceMs === 0 ? undefined : clock.nowMs() - sinceMs,
      dialError: link.dialError?.(id),
      reconnections: this.#connections.get(id)?.earlier ?? 0,
      trust: id === localId ? "trusted" : identity.peer(id).trust,
      lagEntries: Math.max(0, node.commit - reached),
      lagMs: this.#lagMs(reached),
      transfer: this.#transferTo(id),
    };
    return whyNotPromotable(evidence, options);
  }

  /** Tells whether a member counts for the quorum now. Unlike *ready*, this needs no stable connection. */
  isHealthy(id: MemberId): boolean {
    const { clock, identity, link, localId, node, options } = this.#context;
    if (id === localId) return true;
    const isHeard = clock.nowMs() - identity.peer(id).heardMs <= Math.max(1500, 1.5 * options.electionMs);
    const match = node.status().progress.find((progress) => progress.id === id)?.match ?? 0;
    return link.activeSince(id) > 0 && isHeard && match > 0 && this.#lagMs(match) <= lagMsMax(options);
  }

  #lagMs(reached: LogIndex): number {
    const commit = this.commits.after(reached);
    if (commit === undefined) return 0;
    return commit.isEarlier ? Number.POSITIVE_INFINITY : this.#context.clock.nowMs() - commit.atMs;
  }
}
