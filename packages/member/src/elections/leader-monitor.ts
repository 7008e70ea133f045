import type { LeaderLoss } from "@quorate/api";
import { hexId, LogLimit, LogThrottle, type MemberId, noMember, type Term } from "@quorate/base";
import type { MemberContext } from "../context.ts";

const lossesKept = 32;

/** The late heartbeats since the last warning, and the longest pause among them. */
interface LateHeartbeats {
  readonly count: number;
  readonly pauseMsMax: number;
}

const noneLate: LateHeartbeats = { count: 0, pauseMsMax: 0 };

/** Counts and logs changes of the leader, and heartbeats that this member sends too late while it is the leader. */
export class LeaderMonitor {
  leaderChanges = 0;
  /** Number of late heartbeats. Each counts once for every other member. */
  lateHeartbeats = 0;
  /** Time of the last election of a leader, or 0 if there was none. */
  electedAtMs = 0;
  readonly #context: MemberContext;
  /** Limits the log lines about leader changes, because forged messages can cause any number of them. */
  readonly #changeLog: LogLimit;
  /** A leader that lacks CPU is late several times a second, so one warning a minute sums these up. */
  readonly #heartbeatLog: LogThrottle;
  #unlogged: LateHeartbeats = noneLate;
  #loggedLead: MemberId = noMember;
  /** Time of the last heartbeat of this member. Undefined while it is not the leader. */
  #heartbeatMs: number | undefined;
  /** The last leader, and since when this member has none. */
  #led: { readonly leader: MemberId; readonly term: Term; lostAtMs?: number } | undefined;
  readonly #losses: (Omit<LeaderLoss, "agoMs"> & { readonly atMs: number })[] = [];

  constructor(context: MemberContext) {
    this.#context = context;
    this.#changeLog = new LogLimit(context.logger, context.clock);
    this.#heartbeatLog = new LogThrottle(() => context.clock.nowMs());
  }

  onLeadChanged(lead: MemberId, term: Term): void {
    this.#log(lead, term);
    this.#recordLoss(lead, term);
    if (lead === noMember) return;
    this.leaderChanges += 1;
    this.electedAtMs = this.#context.clock.nowMs();
  }

  #recordLoss(lead: MemberId, term: Term): void {
    const atMs = this.#context.clock.nowMs();
    const before = this.#led;
    if (lead !== noMember) this.#led = { leader: lead, term };
    if (before === undefined) return;
    before.lostAtMs ??= atMs;
    const isElection = term > before.term;
    if (lead === noMember || (isElection && this.#context.node.wasTransferred)) return;
    const loss = { leader: before.leader, isElection, leaderlessMs: Math.round(atMs - before.lostAtMs), atMs };
    if (this.#losses.push(loss) > lossesKept) this.#losses.shift();
  }

  losses(): LeaderLoss[] {
    const nowMs = this.#context.clock.nowMs();
    return this.#losses.map(({ atMs, ...loss }) => ({ ...loss, agoMs: Math.round(nowMs - atMs) }));
  }

  /** Logs the new leader with etcd's text, because scripts search for it. */
  #log(lead: MemberId, term: Term): void {
    const before = this.#loggedLead;
    this.#loggedLead = lead;
    let change = `lost leader ${hexId(before)}`;
    if (lead !== noMember) {
      change =
        before === noMember
          ? `elected leader ${hexId(lead)}`
          : `changed leader from ${hexId(before)} to ${hexId(lead)}`;
    }
    this.#changeLog.log("info", `raft.node: ${hexId(this.#context.localId)} ${change} at term ${term}`);
  }

  /** Call this at each tick, when a leader sends heartbeats. A heartbeat is late after twice its interval. */
  onTick(): void {
    const { clock, localId, lead, options } = this.#context;
    const beforeMs = this.#heartbeatMs;
    const nowMs = clock.nowMs();
    this.#heartbeatMs = lead === localId ? nowMs : undefined;
    const pauseMs = beforeMs === undefined || lead !== localId ? 0 : nowMs - beforeMs;
    if (pauseMs > 2 * options.heartbeatMs) {
      this.lateHeartbeats += this.#others().length;
      this.#unlogged = { count: this.#unlogged.count + 1, pauseMsMax: Math.max(this.#unlogged.pauseMsMax, pauseMs) };
    }
    if (this.#unlogged.count === 0) return;
    // Such a pause explains an election, so its line must have the right time.
    if (pauseMs >= options.electionMs) this.#heartbeatLog.clear();
    if (this.#heartbeatLog.passes("late")) this.#logLateHeartbeats();
  }

  #others(): MemberId[] {
    const { localId, membership } = this.#context;
    return membership.list().flatMap(({ id }) => (id === localId ? [] : id));
  }

  #logLateHeartbeats(): void {
    const { logger, options } = this.#context;
    const { count, pauseMsMax } = this.#unlogged;
    this.#unlogged = noneLate;
    for (const id of this.#others()) {
      logger.log("warn", "leader failed to send out heartbeat on time; took too long, leader is overloaded", {
        to: hexId(id),
        "heartbeat-interval": `${options.heartbeatMs}ms`,
        "expected-duration": `${2 * options.heartbeatMs}ms`,
        "exceeded-duration": `${(pauseMsMax - 2 * options.heartbeatMs).toFixed(3)}ms`,
        ...(count > 1 && { "late-heartbeats": count }),
      });
    }
  }
}
