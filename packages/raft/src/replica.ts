import { Fifo, type LogIndex } from "@quorate/base";
import { hasVote, type Seat } from "./member-table.ts";
import { noEntries } from "./message.ts";
import type { NodeState } from "./node-state.ts";
import type { AppendPayload, AppendPayloads } from "./payloads.ts";
import type { ProgressStatus } from "./status.ts";
import { type Entry, type Message, MessageType } from "./types.ts";

/** The leader asks whether the logs match at the cursor. */
interface Searching {
  readonly kind: "searching";
  /** The first question at a new position brings entries, which saves a round trip if the guess is right. */
  owesEntries: boolean;
  /** The member seems to lack an acknowledged entry. The leader believes this only after it has asked again. */
  loss: "none" | "suspected" | "asked";
}

/** The leader sends entries without waiting for answers, until the window is full (§10.2.2). */
interface Streaming {
  readonly kind: "streaming";
  readonly window: Fifo<{ readonly last: LogIndex; readonly bytes: number }>;
  bytes: number;
  /** Until entries have arrived, the window holds one append. The way to a member may be open only for empty ones. */
  hasDelivered: boolean;
}

/** A snapshot that ends at the cursor, or later, is on its way or is being installed. */
interface Restoring {
  readonly kind: "restoring";
  deliveredAt: number | undefined;
}

const statusNames = { searching: "probe", streaming: "replicate", restoring: "snapshot" } as const;

/**
 * What a leader knows about one member's log, and what it owes that member.
 *
 * ```
 *   searching, restoring ── the cursor is acknowledged ──────────────▶ streaming
 *   streaming ───────────── a refusal, or a message was not sent ────▶ searching
 *   searching, streaming ── the entries after the cursor are gone ───▶ restoring
 *   restoring ───────────── the snapshot has failed, or was dropped ─▶ searching
 * ```
 *
 * One mechanism repairs every lost message (rule 13). A member that answers a heartbeat while the leader waits for it gets
 * a *probe*: an empty append at the cursor, at most once a tick. The probe travels after the earlier appends. So its answer
 * acknowledges all of them, or says where to continue. Silence never repeats entries, so a slow link gets no copies.
 */
export class ReplicaState {
  seat: Seat;
  /** The member has stored the leader's log up to here. */
  match: LogIndex = 0;
  /** The tick of its last answer. A new replica gets one election timeout of credit. */
  heardAt: number;
  /** The newest round of reads that it has confirmed. */
  readRound = 0;
  /** The caller reads entries for it from the disk. */
  awaitsEntries = false;
  readonly #node: NodeState;
  #phase: Searching | Streaming | Restoring = { kind: "searching", owesEntries: true, loss: "none" };
  /** The next append follows this index. */
  #cursor: LogIndex;
  /** The commit index that the member can derive from the last append. */
  #toldCommit: LogIndex = 0;
  #owesProbe = true;
  #nextProbeAt = 0;
  #losses = 0;

  constructor(node: NodeState, seat: Seat) {
    this.#node = node;
    this.seat = seat;
    this.heardAt = node.now;
    this.#cursor = node.log.lastIndex;
  }

  status(): ProgressStatus {
    const { seat, match } = this;
    const state = statusNames[this.#phase.kind];
    return { id: seat.id, match, next: this.#cursor + 1, state, isLearner: !hasVote(seat), regressions: this.#losses };
  }

  onAcknowledged(index: LogIndex): void {
    this.match = Math.max(this.match, index);
    const phase = this.#phase;
    if (phase.kind === "streaming") {
      for (let sent = phase.window.first; sent !== undefined && sent.last <= index; sent = phase.window.first) {
        phase.bytes -= sent.bytes;
        phase.window.shift();
        phase.hasDelivered = true;
      }
    } else if (index >= this.#cursor) {
      this.#phase = { kind: "streaming", window: new Fifo(), bytes: 0, hasDelivered: index > this.#cursor };
    }
    if (index < this.#cursor) return;
    this.#cursor = index;
    this.#owesProbe = false;
  }

  onRefused({ index, rejectHint, logTerm }: Message): void {
    if (!this.#awaitsAnswerAt(index)) return;
    if (index <= this.match && !this.#confirmLoss()) return;
    const hint = Math.min(rejectHint, index - 1);
    // etcd 3.4 names no term.
    const guess = logTerm === 0 ? hint : this.#node.log.lastPossibleMatch(hint, logTerm);
    this.#searchAt(Math.max(guess, this.match)).owesEntries = true;
  }

  #awaitsAnswerAt(index: LogIndex): boolean {
    const phase = this.#phase;
    if (phase.kind === "streaming") return index > this.match && index <= this.#cursor;
    if (index !== this.#cursor || index === 0) return false;
    if (phase.kind === "searching") return true;
    // A probe can overtake a delivered snapshot that the receiver still checks.
    return phase.deliveredAt !== undefined && this.#node.now >= phase.deliveredAt + this.#node.config.electionTicks;
  }

  /** The member has refused an index that it had acknowledged. Returns false if the refusal may just be old. */
  #confirmLoss(): boolean {
    if (this.#phase.kind !== "searching" || this.#phase.loss !== "asked") {
      this.#suspectLoss();
      return false;
    }
    this.#node.emit({ kind: "entriesLost", member: this.seat.id, acknowledged: this.match });
    this.#losses += 1;
    this.match = 0;
    return true;
  }

  #suspectLoss(): void {
    if (this.#phase.kind !== "searching" || this.#phase.loss === "none") this.#searchAt(this.match).loss = "suspected";
  }

  /** The member has refused a heartbeat, because its log ends at `lastIndex`. */
  onLossReported(lastIndex: LogIndex): void {
    if (lastIndex < this.match && this.#phase.kind !== "restoring") {
      if (this.#phase.kind === "streaming") this.#nextProbeAt = 0;
      this.#suspectLoss();
    }
    this.onHeartbeatAnswered();
  }

  onHeartbeatAnswered(): void {
    const phase = this.#phase;
    if (phase.kind === "streaming" && this.match === this.#cursor) return;
    if (phase.kind === "restoring" && phase.deliveredAt === undefined) return;
    if (this.#node.now < this.#nextProbeAt) return;
    this.#nextProbeAt = this.#node.now + 1;
    this.#owesProbe = true;
  }

  /** The cursor stays, because earlier appends may still arrive. If none is open, the report may be late. */
  onUnreachable(): void {
    if (this.#phase.kind === "streaming") this.#searchAt(this.#cursor).owesEntries = this.match === this.#cursor;
  }

  onSnapshotReported(ok: boolean): void {
    if (this.#phase.kind !== "restoring") return;
    if (ok) this.#phase.deliveredAt ??= this.#node.now;
    else this.#searchAt(this.#cursor);
  }

  /** Drops all that the member has confirmed, and asks it again. A running snapshot still gets its report. */
  forget(): void {
    this.match = this.readRound = this.#nextProbeAt = 0;
    if (this.#phase.kind === "restoring") return;
    this.#searchAt(this.#node.log.lastIndex);
    this.#owesProbe = true;
  }

  /** Starts a search that sends nothing until the member answers a heartbeat. */
  #searchAt(cursor: LogIndex): Searching {
    this.#cursor = cursor;
    this.#owesProbe = false;
    this.#phase = { kind: "searching", owesEntries: false, loss: "none" };
    return this.#phase;
  }

  /** Sends all that the leader owes this member, except for heartbeats. */
  flush(payloads: AppendPayloads): void {
    const { log } = this.#node;
    while (this.#cursor < log.lastIndex && this.#hasRoom()) {
      const isKnown = log.termAt(this.#cursor) !== undefined;
      const payload = isKnown ? payloads.startingAt(this.#cursor + 1, this.seat.id) : undefined;
      if (payload === undefined) this.#offerSnapshot();
      else if (payload === "reading") this.awaitsEntries = true;
      else this.#sendPayload(payload);
    }
    const owesCommit = this.#phase.kind === "streaming" && Math.min(log.commit, this.#cursor) > this.#toldCommit;
    if (this.#owesProbe || owesCommit) this.#sendAfterCursor(noEntries);
  }

  #hasRoom(): boolean {
    const phase = this.#phase;
    if (this.awaitsEntries || phase.kind === "restoring") return false;
    if (phase.kind === "searching") return phase.owesEntries;
    const { inflightMessagesMax, inflightBytesMax } = this.#node.config;
    if (phase.window.length === 0) return true;
    return phase.hasDelivered && phase.window.length < inflightMessagesMax && phase.bytes < inflightBytesMax;
  }

  #sendPayload({ entries, bytes }: AppendPayload): void {
    this.#sendAfterCursor(entries);
    const phase = this.#phase;
    if (phase.kind !== "streaming") return;
    this.#cursor += entries.length;
    phase.window.push({ last: this.#cursor, bytes });
    phase.bytes += bytes;
  }

  #sendAfterCursor(entries: readonly Entry[]): void {
    const { log } = this.#node;
    const logTerm = log.termAt(this.#cursor);
    if (logTerm === undefined) return this.#offerSnapshot();
    const append = this.#node.send(MessageType.app, this.seat.id);
    append.index = this.#cursor;
    append.logTerm = logTerm;
    append.entries = entries;
    append.commit = log.commit;
    this.#toldCommit = Math.min(log.commit, this.#cursor + entries.length);
    this.#owesProbe = false;
    if (this.#phase.kind !== "searching") return;
    if (!this.awaitsEntries) this.#phase.owesEntries = false;
    if (this.#phase.loss === "suspected") this.#phase.loss = "asked";
  }

  /** A snapshot is expensive, so a silent member gets none. The next probe leads here again. */
  #offerSnapshot(): void {
    const { config, now } = this.#node;
    const snapshot = now - this.heardAt <= config.electionTicks ? config.snapshot(this.seat.id) : undefined;
    if (snapshot === undefined) {
      this.#searchAt(this.#cursor);
      return;
    }
    this.#node.send(MessageType.snap, this.seat.id).snapshot = snapshot;
    this.#phase = { kind: "restoring", deliveredAt: undefined };
    this.#cursor = snapshot.metadata.index;
    this.#owesProbe = false;
  }
}
