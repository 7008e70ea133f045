/** What this member remembers about the others between two looks at the cluster. */
import type { ClusterStatusResponse, MemberHealth, Slowness } from "@quorate/api";
import type { LogIndex, MemberId } from "@quorate/base";

/** How many reconnection times are kept for each peer. The latest ones are enough to show a crash loop. */
const reconnectionsKept = 8;

/** A stalled member repeats its report at this interval. */
export const reportMs = 1000;

/** How long a report of slowness counts. It spans several intervals, because a member that lacks CPU may miss some. */
const slownessKeptMs = 5 * reportMs;

export class PeerRecord {
  /** When any member last had contact with the peer. */
  contactMs: number = Number.NEGATIVE_INFINITY;
  /** The end of its log, as last reported. */
  index: LogIndex | undefined = undefined;
  /** Up to this time, it is known to have all committed entries. */
  currentMs: number | undefined = undefined;
  /** Why the peer's cluster key is outdated, according to its last report. Empty if the key is current. */
  outdatedKey = "";
  /** Why the last call at its peer port has failed, while it waits for its vote. */
  callError = "";
  reconnections = 0;
  readonly reconnectedMs: number[] = [];
  #activeSinceMs = 0;
  #stall: { readonly reason: string; readonly untilMs: number } | undefined;
  #slowness: { readonly causes: readonly Slowness[]; readonly untilMs: number } = { causes: [], untilMs: 0 };

  /** Takes what the member says about itself. */
  onReport({ state, reason, outdatedKey, slowness }: MemberHealth, nowMs: number): void {
    this.#slowness = { causes: slowness, untilMs: nowMs + slownessKeptMs };
    this.outdatedKey = outdatedKey;
    this.#stall = state === "stalled" ? { reason, untilMs: nowMs + 3 * reportMs } : undefined;
  }

  /** Returns why the member is stalled, if it has said so lately. */
  stallAt(nowMs: number): string | undefined {
    return this.#stall !== undefined && nowMs < this.#stall.untilMs ? this.#stall.reason : undefined;
  }

  slownessAt(nowMs: number): readonly Slowness[] {
    return nowMs < this.#slowness.untilMs ? this.#slowness.causes : [];
  }

  /** @param sinceMs the start of its connection, or 0 without one. */
  onConnection(sinceMs: number): void {
    if (sinceMs === 0 || sinceMs === this.#activeSinceMs) return;
    if (this.#activeSinceMs !== 0) {
      this.reconnections += 1;
      if (this.reconnectedMs.push(sinceMs) > reconnectionsKept) this.reconnectedMs.shift();
    }
    this.#activeSinceMs = sinceMs;
  }
}

export class PeerRecords {
  readonly #records = new Map<MemberId, PeerRecord>();

  of(id: MemberId): PeerRecord {
    let record = this.#records.get(id);
    if (record === undefined) this.#records.set(id, (record = new PeerRecord()));
    return record;
  }

  /** Remembers a status for the time without a leader, because followers hardly talk to each other. */
  learn({ members, commitIndex }: ClusterStatusResponse, nowMs: number): void {
    for (const id of this.#records.keys()) if (!members.some((member) => member.id === id)) this.#records.delete(id);
    for (const { id, lastContactMs, lagEntries, lagMs, isLagUnknown, outdatedKey } of members) {
      const record = this.of(id);
      if (lastContactMs >= 0) record.contactMs = Math.max(record.contactMs, nowMs - lastContactMs);
      record.outdatedKey = outdatedKey;
      record.currentMs = nowMs - lagMs;
      if (!isLagUnknown) record.index = commitIndex - lagEntries;
    }
  }
}
