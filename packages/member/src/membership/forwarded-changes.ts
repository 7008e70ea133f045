import { LogLimit } from "@quorate/base";
import { type ConfChange, ConfChangeType, type Entry, EntryType } from "@quorate/raft";
import { type MembershipChanges, viewOf } from "./changes.ts";
import type { MemberContext } from "../context.ts";
import { parseConfChange, toMembershipChange } from "./membership-entries.ts";
import { checkAdd, checkPromote, checkRemove, type Refusal } from "./reconfiguration.ts";

/** Checks the changes of members that other members have proposed to this leader. */
export class ForwardedChanges {
  readonly #context: MemberContext;
  readonly #changes: Pick<MembershipChanges, "hasApplied">;
  readonly #log: LogLimit;

  constructor(context: MemberContext, changes: Pick<MembershipChanges, "hasApplied">) {
    this.#context = context;
    this.#changes = changes;
    this.#log = new LogLimit(context.logger, context.clock);
  }

  /**
   * Tells whether the leader may append a proposal.
   *
   * Its sender has checked the change, but may not know the last one yet. Two changes that are safe on their own can
   * together take away the quorum. The sender soon checks and proposes the change again.
   *
   * A sender also repeats a proposal if it does not learn its outcome in time. If both arrive, the late one could undo a
   * newer change of URLs.
   */
  allows({ type, data }: Entry): boolean {
    if (type !== EntryType.confChange) return true;
    const change = parseConfChange(data);
    if (this.#changes.hasApplied(change.id)) return false;
    const refusal = this.#context.options.strictReconfigCheck ? this.#check(change) : undefined;
    if (refusal === undefined) return true;
    this.#log.log("warn", "ignored a change of members that another member has proposed", {
      reason: refusal.explanation,
    });
    return false;
  }

  #check(change: ConfChange): Refusal | undefined {
    const { type, nodeId, member } = toMembershipChange(0, change);
    // The sender has checked for how long the members are connected.
    const view = { ...viewOf(this.#context), nowMs: Number.POSITIVE_INFINITY };
    if (type === ConfChangeType.removeNode) return checkRemove(view, nodeId);
    if (type === ConfChangeType.updateNode) return undefined;
    return member?.isPromote === true
      ? checkPromote(view, nodeId)
      : checkAdd(view, type === ConfChangeType.addLearnerNode);
  }
}
