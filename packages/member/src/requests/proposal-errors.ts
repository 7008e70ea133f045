import { type Explained, KvError, type KvErrorCode } from "@quorate/api";
import { type MemberId, noMember } from "@quorate/base";
import type { MemberContext } from "../context.ts";
import type { LeaderMonitor } from "../elections/leader-monitor.ts";

/** Creates and counts the errors of failed proposals. */
export class ProposalErrors {
  count = 0;
  readonly #context: MemberContext;
  readonly #leaders: LeaderMonitor;

  constructor(context: MemberContext, leaders: LeaderMonitor) {
    this.#context = context;
    this.#leaders = leaders;
  }

  refusal(code: KvErrorCode, explained?: Explained): KvError {
    this.count += 1;
    return new KvError(code, explained);
  }

  /** Returns the error of a proposal whose entry may be in an installed snapshot. Its outcome is unknown. */
  unknownAfterSnapshot(): KvError {
    return this.refusal("timeout", {
      reason: "OUTCOME_UNKNOWN",
      explanation:
        "outcome unknown: this member installed a snapshot that may already contain the write; read the key before you retry.",
    });
  }

  /** Returns the error of a proposal without an outcome in time: the most likely reason among those of etcd. */
  timeout(startedMs: number): KvError {
    const { lead, localId, link, membership, options } = this.#context;
    const { electedAtMs } = this.#leaders;
    if (startedMs > electedAtMs - 2 * options.electionMs && startedMs < electedAtMs) {
      return this.refusal("timeoutDueToLeaderFail");
    }
    if (lead === noMember) return this.refusal("timeout");
    const since = (id: MemberId): number => (id === localId ? 1 : link.activeSince(id));
    if (lead === localId) {
      const members = membership.list();
      const connected = members.filter((member) => since(member.id) > 0 && since(member.id) < startedMs).length;
      if (connected < Math.floor(members.length / 2) + 1) return this.refusal("timeoutDueToConnectionLost");
    } else {
      const active = since(lead);
      if (active === 0 || active > startedMs) return this.refusal("timeoutDueToConnectionLost");
    }
    return this.refusal("timeout");
  }
}
