import {
  canLoseText,
  type EditAction,
  editText,
  type OperationEnding,
  foreignChange,
  isAddition,
  isByPolicy,
  isKnownEdit,
  isKnownPlan,
  type KnownEdit,
  type KnownOperation,
  type KnownPlan,
  type Layout,
  leadAction,
  type MemberEdit,
  nameOrId,
  type Operation,
  type Plan,
  planFor,
  stateOf,
  type PlannedStep,
  stepsFor,
  survivesLess,
} from "@quorate/api";
import { invariant, type MemberId, noMember, LogThrottle } from "@quorate/base";
import { pinRow, pinsAfter, profileOf, runningOperation } from "@quorate/datadir";
import type { MemberContext } from "../../context.ts";
import type { Leadership } from "../../elections/leadership.ts";
import { supports } from "../../membership/facts/support.ts";
import type { Readiness } from "../../membership/facts/readiness.ts";
import { lackingSupport, layoutOf, ownLearners } from "./cluster-layout.ts";
import type { LeaderLog } from "./leader-log.ts";
import { type StepObstacle, StepChecks } from "./step-checks.ts";

/** A new leader waits this number of heartbeat intervals for the first answers of connected members. */
const meetingHeartbeats = 3;
/** A wait appears in the log after this time. */
const warnAfterMs = 5000;

/**
 * Executes the running operation while this member leads (ADR 13). It plans again from the present members before each
 * step, so a new leader needs nothing but the stored edits.
 *
 * ```
 *   running ──(no step is left)──────────────────────────────────────────▶ succeeded
 *      └──(cancel, time limit, other change)──▶ ending: removes its learners ──▶ cancelled, failed
 * ```
 */
export class OperationDriver {
  readonly #context: MemberContext;
  readonly #log: LeaderLog;
  readonly #readiness: Readiness;
  readonly #leadership: Pick<Leadership, "beginTransfer">;
  readonly #checks: StepChecks;
  readonly #logThrottle: LogThrottle;
  #led = { term: 0, sinceMs: 0 };
  /** Why the operation waits, and since when. `key` names the term and the operation. */
  #waiting: { readonly key: string; readonly text: string; readonly sinceMs: number } | undefined;
  /** Whether the driver has just appended an entry. It then takes the next step as soon as that entry is applied. */
  #isAppending = false;
  #nextClaimMs = 0;

  constructor(
    context: MemberContext,
    log: LeaderLog,
    readiness: Readiness,
    leadership: Pick<Leadership, "beginTransfer">,
  ) {
    this.#context = context;
    this.#log = log;
    this.#readiness = readiness;
    this.#leadership = leadership;
    this.#checks = new StepChecks(context, readiness, () => this.advance());
    this.#logThrottle = new LogThrottle(() => context.clock.nowMs());
  }

  /** Whether this member leads, and knows enough for a decision. */
  get mayDecide(): boolean {
    const { clock, link, membership, node, options } = this.#context;
    if (this.#context.serviceTasks.isStopped || !this.#log.isSettled) return false;
    if (this.#led.term !== node.term) this.#led = { term: node.term, sinceMs: clock.nowMs() };
    if (clock.nowMs() - this.#led.sinceMs >= meetingHeartbeats * options.heartbeatMs) return true;
    return membership.list().every(({ id }) => link.activeSince(id) === 0 || this.#readiness.isHealthy(id));
  }

  /** Returns why the running operation does not go on, or an empty text. */
  waitingFor(operation: Operation): string {
    return this.#waiting?.key === this.#keyOf(operation) ? this.#waiting.text : "";
  }

  #keyOf({ index }: Operation): string {
    return `${this.#context.node.term} ${index}`;
  }

  onApplied(): void {
    if (this.#isAppending && this.#log.isSettled) this.advance();
  }

  /** Takes the next step if it is due. Called at each tick. */
  advance(): void {
    const { localId, membership, node, storage } = this.#context;
    const operation = runningOperation(storage.stateMachine.extension);
    if (node.role !== "leader") return this.#claimLeadership(operation);
    if (!this.mayDecide) return;
    const { lastIndex } = node;
    // An outgoing voter can be elected while the last entry of a joint change is not committed.
    if (membership.get(localId)?.isLearner === true) this.#moveLeader(undefined);
    else if (membership.joint !== undefined) this.#leaveJoint();
    else if (operation?.plan !== undefined) this.#drive(operation, operation.plan);
    this.#isAppending = node.lastIndex > lastIndex;
  }

  /**
   * Requests a leadership transfer to this member if the leader cannot continue the operation. This happens if a new
   * member turns out to run etcd, and wins an election.
   */
  #claimLeadership(operation: Operation | undefined): void {
    const { clock, identity, lead, localId, membership, node, options } = this.#context;
    this.#isAppending = false;
    if (
      operation === undefined ||
      lead === noMember ||
      clock.nowMs() < this.#nextClaimMs ||
      this.#context.serviceTasks.isStopped
    )
      return;
    if (identity.peer(lead).trust === "unknown" || supports(this.#context, lead, "operations")) return;
    if (membership.get(localId)?.isLearner !== false) return;
    this.#nextClaimMs = clock.nowMs() + 3 * options.electionMs;
    node.transferLeader(localId);
    this.#context.schedule();
  }

  #moveLeader(edits: readonly KnownEdit[] | undefined): void {
    const isFit = (id: MemberId): boolean => this.#readiness.isHealthy(id) && supports(this.#context, id, "operations");
    const stays = (id: MemberId): boolean =>
      edits?.some((edit) => edit.id === id && (edit.action === "remove" || edit.action === "demote")) !== true;
    if (this.#leadership.beginTransfer((id) => isFit(id) && stays(id)) === undefined)
      this.#leadership.beginTransfer(isFit);
  }

  /**
   * Leaves the joint configuration. This works without a stored operation, because the extension state can be lost
   * while the configuration remains.
   */
  #leaveJoint(): void {
    const { localId, membership, node } = this.#context;
    if (membership.halfOf(localId) === "outgoing") this.#moveLeader(undefined);
    else if (this.#checks.haveClientsLeft(node.term, membership.joint?.removed ?? [])) {
      this.#log.changeJointly({ kind: "leave", isForced: false });
    }
  }

  #drive(operation: KnownOperation, plan: Plan): void {
    if (operation.ending !== "") {
      const [learner] = ownLearners(this.#context, operation);
      return learner === undefined ? this.#finish(operation, plan, operation.ending) : this.#log.remove(learner.id);
    }
    if (plan.edits[0]?.action === leadAction) return this.#transferLeadership(operation, plan, plan.edits[0]);
    if (!isKnownPlan(plan)) {
      const unknown = plan.edits.filter((edit) => !isKnownEdit(edit)).map(editText);
      return this.end(
        operation,
        "failed",
        `the leader runs an earlier release, which cannot execute ${unknown.join(" ")}`,
      );
    }
    const layout = layoutOf(this.#context, this.#readiness, plan.edits);
    const change = foreignChange(layout, plan, (id) => this.#context.membership.isRemoved(id));
    if (change !== undefined) return this.end(operation, "failed", `the members have changed: ${change}`);
    if (layout.isSingleSteps !== plan.isSingleSteps && !this.#keepsPlan(operation, plan, layout)) return;
    const steps = stepsFor(layout, plan.edits);
    const catchUp = steps[0]?.action === "catch-up" ? steps.shift() : undefined;
    const [step] = steps;
    const needsAnswers = catchUp !== undefined || step?.action === "enter-joint";
    const obstacle =
      (needsAnswers ? this.#checks.whyNotReady(catchUp?.edits ?? []) : undefined) ??
      this.#whyUnsafe(operation, plan, layout, steps);
    if (obstacle !== undefined) return this.#wait(operation, obstacle);
    if (step?.action === "move-leader")
      this.#wait(operation, { text: "no other voter has taken over the leadership", isProgress: false });
    else this.#waiting = undefined;
    if (step === undefined) this.#finish(operation, plan, "succeeded");
    else if (this.#log.isSettled) this.#take(step, plan.edits);
  }

  #transferLeadership(operation: KnownOperation, plan: Plan, transferee: MemberEdit): void {
    if (transferee.id === this.#context.localId) return this.#finish(operation, plan, "succeeded");
    this.#wait(operation, { text: `${transferee.member} has not taken over the leadership`, isProgress: false });
    if (this.#log.isSettled)
      this.#leadership.beginTransfer((id) => id === transferee.id && this.#readiness.isHealthy(id));
  }

  /** Falls back to single steps if a member has turned out to run etcd. @returns false if it has stored a change. */
  #keepsPlan(operation: KnownOperation, plan: KnownPlan, layout: Layout): boolean {
    if (!layout.isSingleSteps) return true;
    const lacking = lackingSupport(this.#context, plan.edits);
    const names = lacking.map((member) => plan.edits.find(({ id }) => id === member.id)?.member ?? nameOrId(member));
    const fact = `${names.join(", ")} cannot apply a joint change`;
    const left = layout.members.filter(
      ({ id }) => !plan.edits.some((edit) => edit.action === "remove" && edit.id === id),
    );
    const isDemoted = ({ action, id }: KnownEdit): boolean =>
      action === "demote" && this.#context.membership.get(id)?.isLearner === false;
    const drivers = left.filter(({ id, role }) => role === "voter" && !lacking.some((one) => one.id === id));
    if (isByPolicy(operation) || plan.edits.some(isDemoted) || drivers.length === 0) {
      this.end(operation, "failed", `${fact}; use member add, member promote and member remove instead`);
      return false;
    }
    const { steps, missingGuarantees } = planFor(layout, plan.edits);
    const notes = [`${fact}, so the voters change one at a time.`, ...missingGuarantees];
    this.#log.store({ ...operation, plan: { ...plan, steps, isSingleSteps: true, missingGuarantees: notes } });
    return false;
  }

  /** Judges the next step by the present health and by the zones that the new members really have. */
  #whyUnsafe(
    operation: KnownOperation,
    plan: KnownPlan,
    layout: Layout,
    steps: readonly PlannedStep[],
  ): StepObstacle | undefined {
    const { options, storage } = this.#context;
    const blocked = (text: string): StepObstacle => ({ text, isProgress: false });
    if (steps[0]?.action === "add-learner") {
      const isFull = layout.members.filter(({ role }) => role !== "voter").length >= options.learnersMax;
      return isFull && layout.isSingleSteps ? blocked("no learner slot is free") : undefined;
    }
    const fatal = steps.find(({ keepsQuorum }) => !keepsQuorum);
    if (fatal !== undefined) return blocked(`too few voters are healthy for the step "${fatal.description}"`);
    const after = steps.at(-1);
    if (operation.allowLowerTolerance || after === undefined) return undefined;
    // An operator has accepted the plan. The policy cancels its own plan if a silent voter has returned since.
    const isAsPlanned = !isByPolicy(operation) && !survivesLess(after, plan.before);
    if (isAsPlanned || !survivesLess(after, stateOf(layout.members))) return undefined;
    const zones = plan.edits.filter(isAddition).flatMap(({ id, member, zone }) => {
      const real = profileOf(storage.stateMachine, id)?.zone || zone;
      return real === zone ? [] : `, because ${member} runs with --zone ${real}`;
    });
    return blocked(`the cluster could lose only ${canLoseText(after)} afterwards${zones.join("")}`);
  }

  #wait(operation: KnownOperation, { text, isProgress }: StepObstacle): void {
    const { clock, logger } = this.#context;
    const key = this.#keyOf(operation);
    const sinceMs = this.#waiting?.key === key && !isProgress ? this.#waiting.sinceMs : clock.nowMs();
    this.#waiting = { key, text, sinceMs };
    const waitedMs = clock.nowMs() - sinceMs;
    if (waitedMs >= operation.waitTimeoutMs) {
      this.end(operation, "failed", `${text}, and the time limit of ${operation.waitTimeoutMs / 1000} s is over`);
    } else if (waitedMs >= warnAfterMs && this.#logThrottle.passes(`${key} ${text}`)) {
      const advice = "to end it, run `quoratectl member cancel`";
      logger.log("warn", "a change of members waits", { "operation-id": operation.id, reason: text, advice });
    }
  }

  #take({ action, edits, description, keepsQuorum }: PlannedStep, all: readonly KnownEdit[]): void {
    const { logger, membership, node, options } = this.#context;
    const idsOf = (...actions: EditAction[]): MemberId[] =>
      edits.flatMap((edit) => (actions.includes(edit.action) ? edit.id : []));
    const [edit] = edits;
    if (action === "move-leader") return this.#moveLeader(all);
    invariant(edit !== undefined, "a step serves no edit", () => ({ description }));
    invariant(keepsQuorum || action === "add-learner", "a step takes the quorum away", () => ({ description }));
    if (action === "remove" && !this.#checks.haveClientsLeft(node.term, [edit.id])) return;
    logger.log("info", "a change of members takes a step", { step: description });
    switch (action) {
      case "add-learner": {
        const isExtra = membership.list().filter(({ isLearner }) => isLearner).length >= options.learnersMax;
        const member = { id: edit.id, peerUrls: edit.peerUrls, isLearner: true, name: "", clientUrls: [] };
        return this.#log.addLearner(member, isExtra);
      }
      case "enter-joint":
        return this.#log.changeJointly({
          kind: "enter",
          promoted: idsOf("add", "promote"),
          demoted: idsOf("demote"),
          removed: idsOf("remove"),
        });
      case "promote":
        return this.#log.promote(edit.id);
      case "remove":
        return this.#log.remove(edit.id);
      default:
        // `#drive` waits for learners, and `advance` leaves a joint configuration.
        action satisfies "catch-up" | "leave-joint";
    }
  }

  /** Lets an operation remove its learners, and then end. Call this only if `mayDecide`. */
  end(operation: KnownOperation, ending: OperationEnding, reason: string): void {
    invariant(operation.ending === "", "an operation gets a second ending", () => ({ id: operation.id }));
    invariant(this.#context.membership.joint === undefined, "an operation is abandoned during its joint change");
    this.#log.store({ ...operation, ending, reason });
    this.#isAppending = true;
  }

  /**
   * Stores the final state of an operation. This entry follows the last change, so its commit proves that the final
   * configuration is in force.
   */
  #finish(operation: KnownOperation, plan: Plan, state: "succeeded" | OperationEnding): void {
    const { clock, logger, storage } = this.#context;
    invariant(this.#context.membership.joint === undefined, "an operation ends in a joint configuration");
    const isTidy = state === "succeeded" || ownLearners(this.#context, operation).length === 0;
    invariant(isTidy, "an operation leaves its learners behind", () => ({ id: operation.id, state }));
    const after = stateOf(layoutOf(this.#context, this.#readiness, []).members);
    const endedAtMs = Math.max(0, Math.floor(clock.wallMs()));
    const pins = isByPolicy(operation)
      ? plan.edits.flatMap(({ action, id }) => (action === "demote" ? pinRow(id, "") : []))
      : pinsAfter(storage.stateMachine, plan.edits, plan.before?.voters.length ?? 0);
    this.#log.store(
      { ...operation, state, ending: "", endedAtMs, plan: { ...plan, steps: [], configuration: "", after } },
      state === "succeeded" ? pins : [],
    );
    logger.log(state === "failed" ? "warn" : "info", "a change of members has ended", {
      "operation-id": operation.id,
      edits: plan.edits.map(editText).join(" "),
      state,
      reason: operation.reason,
      "can-lose": canLoseText(after),
    });
  }
}
