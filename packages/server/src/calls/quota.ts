import { AlarmAction, type AlarmRequest, AlarmType, encodeAlarmRequest, KvError } from "@quorate/api";
import { anonymous, leaseCost, RequestKind } from "@quorate/state";
import type { Member } from "@quorate/member";

/** Refuses writes for which the database or the memory has no room. */
export class Quota {
  readonly #member: Member;
  #alarmRaised = false;

  constructor(member: Member) {
    this.#member = member;
  }

  /** Refuses a write that would exceed the quota, and raises the NOSPACE alarm. */
  check(cost: number): void {
    const member = this.#member;
    if (member.stateMachine.store.index.arena.isNearlyFull) {
      throw new KvError("noSpace", {
        reason: "INDEX_FULL",
        explanation:
          "The index has no room for further keys. Delete some, and compact up to the revision of the deletion.",
      });
    }
    // With this alarm, the applier refuses the request.
    if (member.stateMachine.alarms.corrupt || !member.stateMachine.overQuota(cost)) return;
    this.raiseNoSpace();
    throw new KvError("noSpace");
  }

  /**
   * Raises the NOSPACE alarm for this member. It does not repeat the request until the alarm is active or has failed.
   */
  raiseNoSpace(): void {
    const member = this.#member;
    if (this.#alarmRaised || member.stateMachine.alarms.noSpace) return;
    this.#alarmRaised = true;
    const request: AlarmRequest = { action: AlarmAction.ACTIVATE, memberId: member.id, alarm: AlarmType.NOSPACE };
    const done = (): void => {
      this.#alarmRaised = false;
    };
    member.propose(RequestKind.alarm, encodeAlarmRequest(request), { settle: done, fail: done }, anonymous);
  }

  /** @throws KvError if there is no room for another lease. */
  checkLease(): void {
    this.check(leaseCost);
    const { stateMachine, options } = this.#member;
    const count = stateMachine.leases.size;
    if (count < (options.leasesMax ?? Number.POSITIVE_INFINITY)) return;
    throw new KvError("noSpace", {
      reason: "TOO_MANY_LEASES",
      details: { leases: String(count) },
      explanation:
        `The cluster has ${count} leases, and this member has no memory for more. Revoke some, or start all members ` +
        "with a higher --memory-limit and a heap of this size: NODE_OPTIONS=--max-old-space-size=MEGABYTES.",
    });
  }
}
