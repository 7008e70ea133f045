import { LogLimit, type MemberId } from "@quorate/base";
import { type ConfChange, ConfChangeType, type Entry, EntryType } from "@quorate/raft";
import { parseConfChange, profileOf, toMembershipChange } from "@quorate/datadir";
import type { MemberContext } from "../../context.ts";
import { asExtraLearner, withLearnerLimit } from "../2-decision/capacity.ts";
import type { ChangeRefusal } from "../advice.ts";
import type { ChangeParts } from "./change-queue.ts";
import { leaderRefusalRow } from "./leader-refusals.ts";
import { checkAdd, checkPromote, checkRemove, viewOf } from "../2-decision/reconfiguration.ts";
import { checkUnchanged } from "../2-decision/updates.ts";

/** Checks the membership changes that other members have proposed to this leader. */
export class ForwardedChanges {
  readonly #context: MemberContext;
  readonly #parts: ChangeParts;
  readonly #log: LogLimit;
  /** For each sender, its last refused change. */
  readonly #refused: Map<MemberId, { readonly id: bigint; isReporting: boolean }> = new Map();
  /** For each sender, the last removal for which this member has begun a leadership transfer. */
  readonly #transferredFor: Map<MemberId, bigint> = new Map();

  constructor(context: MemberContext, parts: ChangeParts) {
    this.#context = context;
    this.#parts = parts;
    this.#log = new LogLimit(context.logger, context.clock);
  }

  /**
   * Tells whether the leader may append a proposal as it is.
   *
   * Its sender has checked the change, but may not know the last one yet. Two changes that are safe on their own can
   * together take away the quorum.
   *
   * A sender retries a proposal if it does not learn its outcome in time. If both arrive, the late one could undo a
   * newer change of URLs.
   */
  allows({ type, data }: Entry, sender: MemberId): boolean {
    if (type !== EntryType.confChange) return true;
    const change = parseConfChange(data);
    if (this.#parts.queue.hasApplied(change.id)) return false;
    // Keep refusing a retry, because the sender may have reported the refusal to its client.
    if (this.#refused.get(sender)?.id === change.id) return false;
    const refusal = this.#check(change);
    if (refusal === undefined) {
      this.#transferBefore(change, sender);
      return !this.#maybeAppendCorrected(change);
    }
    this.#log.log("warn", "ignored a change of members that another member has proposed", {
      reason: refusal.explanation,
    });
    this.#report(sender, change.id, refusal);
    return false;
  }

  /**
   * Appends the addition of a learner in another form: as a joint entry if no slot is free, which only the leader may
   * write, or with the limit of learners if its sender has left that out.
   */
  #maybeAppendCorrected(change: ConfChange): boolean {
    const corrected = asExtraLearner(this.#context, change) ?? withLearnerLimit(this.#context, change);
    if (corrected === undefined) return false;
    this.#context.node.proposeConfChange(corrected);
    this.#context.schedule();
    return true;
  }

  /**
   * Begins a leadership transfer if the change removes this leader, because a sender that runs etcd does not ask for
   * one. The proposal waits for the next leader.
   *
   * Each removal gets one transfer. Otherwise two members that are both to be removed could pass the leadership back
   * and forth for ever.
   */
  #transferBefore({ id, type, nodeId }: ConfChange, sender: MemberId): void {
    if (type !== ConfChangeType.removeNode || nodeId !== this.#context.localId) return;
    if (this.#transferredFor.get(sender) === id) return;
    if (this.#parts.leadership.beginTransfer() !== undefined) this.#transferredFor.set(sender, id);
  }

  #check(change: ConfChange): ChangeRefusal | undefined {
    const { type, nodeId, member } = toMembershipChange(0, change);
    const outdated = checkUnchanged(this.#context, member?.marks?.judgedFor);
    if (type === ConfChangeType.updateNode || outdated !== undefined) return outdated;
    if (!this.#context.options.strictReconfigCheck) return undefined;
    // Ignore the age of the connections, because the sender has checked it.
    const view = viewOf(this.#context, Number.POSITIVE_INFINITY);
    if (type === ConfChangeType.removeNode) return checkRemove(view, nodeId);
    return member?.isPromote === true
      ? checkPromote(view, nodeId)
      : checkAdd(view, type === ConfChangeType.addLearnerNode);
  }

  /** Reports a refusal to the sender. etcd cannot read a report, and retries its proposal. */
  #report(sender: MemberId, id: bigint, refusal: ChangeRefusal): void {
    const { membership, storage } = this.#context;
    for (const other of this.#refused.keys()) if (membership.get(other) === undefined) this.#refused.delete(other);
    if (profileOf(storage.stateMachine, sender) === undefined || this.#refused.get(sender)?.isReporting === true)
      return;
    const refused = { id, isReporting: true };
    this.#refused.set(sender, refused);
    this.#parts.requests.proposeExtension([leaderRefusalRow(sender, id, refusal)]).then(
      () => {
        refused.isReporting = false;
      },
      () => this.#refused.delete(sender),
    );
  }
}
