import { hexId, LogLimit, type MemberId, noMember, type Term } from "@quorate/base";
import type { MemberContext } from "../context.ts";

/** Counts and logs changes of the leader, and heartbeats that this member sends too late while it is the leader. */
export class LeaderMonitor {
  leaderChanges = 0;
  /** Number of late heartbeats. Each counts once for every other member. */
  lateHeartbeats = 0;
  /** Time of the last election of a leader, or 0 if there was none. */
  electedAtMs = 0;
  readonly #context: MemberContext;
  /** Forged messages can change the leader again and again. */
  readonly #changeLog: LogLimit;
  readonly #heartbeatLog: LogLimit;
  #loggedLead: MemberId = noMember;
  /** Time of the last heartbeat of this member. Undefined while it is not the leader. */
  #heartbeatMs: number | undefined;

  constructor(context: MemberContext) {
    this.#context = context;
    this.#changeLog = new LogLimit(context.logger, context.clock);
    this.#heartbeatLog = new LogLimit(context.logger, context.clock);
  }

  onLeadChanged(lead: MemberId, term: Term): void {
    this.#log(lead, term);
    if (lead === noMember) return;
    this.leaderChanges += 1;
    this.electedAtMs = this.#context.clock.nowMs();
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
