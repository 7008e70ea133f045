import type { LeaderLoss } from "@quorate/api";
import { hexId, LogLimit, type MemberId, noMember, type Term } from "@quorate/base";
import type { MemberContext } from "../context.ts";

const lossesKept = 32;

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
  readonly #heartbeatLog: LogLimit;
  #loggedLead: MemberId = noMember;
  /** Time of the last heartbeat of this member. Undefined while it is not the leader. */
  #heartbeatMs: number | undefined;
  /** The last leader, and since when this member has none. */
  #led: { readonly leader: MemberId; readonly term: Term; lostAtMs?: number } | undefined;
  readonly #losses: (Omit<LeaderLoss, "agoMs"> & { readonly atMs: number })[] = [];

  constructor(context: MemberContext) {
    this.#context = context;
    this.#changeLog = new LogLimit(context.logger, context.clock);
    this.#heartbeatLog = new LogLimit(context.logger, context.clock);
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
    const { clock, localId, lead, membership, options } = this.#context;
    const { heartbeatMs } = options;
    const beforeMs = this.#heartbeatMs;
    const nowMs = clock.nowMs();
    this.#heartbeatMs = lead === localId ? nowMs : undefined;
    if (beforeMs === undefined || this.#heartbeatMs === undefined) return;
    const exceededMs = nowMs - beforeMs - 2 * heartbeatMs;
    if (exceededMs <= 0) return;
    for (const { id } of membership.list()) {
      if (id === localId) continue;
      this.lateHeartbeats += 1;
      this.#heartbeatLog.log(
        "warn",
        "leader failed to send out heartbeat on time; took too long, leader is overloaded",
        {
          to: hexId(id),
          "heartbeat-interval": `${heartbeatMs}ms`,
          "expected-duration": `${2 * heartbeatMs}ms`,
          "exceeded-duration": `${exceededMs.toFixed(3)}ms`,
        },
      );
    }
  }
}
