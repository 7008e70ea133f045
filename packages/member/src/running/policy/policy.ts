import {
  isByPolicy,
  leadAction,
  type MemberEdit,
  nameOrId,
  newMemberEdit,
  type Operation,
  type Plan,
  planFor,
  type PolicyStatus,
  policyRequester,
  stateOfOperation,
  survivesLess,
} from "@quorate/api";
import { invariant, type MemberId } from "@quorate/base";
import type { MemberContext } from "../context.ts";
import type { Replacement } from "../membership/replacement.ts";
import { profileOf } from "../../records/profiles.ts";
import { lacks } from "../membership/support.ts";
import { layoutOf } from "../operations/cluster-layout.ts";
import type { DecisionParts, Decisions } from "../operations/decisions.ts";
import { runningOperation, storedOperations } from "../../records/operation-store.ts";
import { settingsOf } from "../../records/settings.ts";
import { isPinned, isSpare, pinnedTermKey } from "../../records/spares.ts";
import { actionText, decidePolicy, type PolicyAction, type PolicyMember, type PolicyVerdict } from "./verdict.ts";

/** A member is steady after this number of election timeouts. Each recent action for it doubles that. */
const steadyElections = 10;
const doublingsMax = 6;
const recentMs = 30 * 60_000;
/** An operator's change waits for a running action, so that must end soon. Writes wait for a leader's one attempt. */
const waitElections = { voters: 3, leader: 1.5 } as const;

export interface PolicyParts extends Pick<DecisionParts, "driver" | "readiness"> {
  readonly decisions: Pick<Decisions, "begin">;
  readonly replacement: Pick<Replacement, "isReplacing">;
}

/** Collects the facts for `decidePolicy` while this member leads, and starts its actions as operations. */
export class Policy {
  readonly #context: MemberContext;
  readonly #parts: PolicyParts;
  /** Only the leader hears all members, so each term starts with an empty map. */
  #health: ReadonlyMap<MemberId, { readonly isHealthy: boolean; readonly sinceMs: number }> = new Map();
  #term = 0;
  /** The start of this member's last action. */
  #actedMs: number = Number.NEGATIVE_INFINITY;

  constructor(context: MemberContext, parts: PolicyParts) {
    this.#context = context;
    this.#parts = parts;
  }

  onTick(): void {
    const { membership, node, storage } = this.#context;
    if (node.role !== "leader") return;
    this.#observe();
    const hasChoice = membership.confState().learners.length > 0 || settingsOf(storage.machine.own).leaderZone !== "";
    if (!hasChoice || !this.#parts.driver.mayDecide || this.#parts.replacement.isReplacing) return;
    const next = this.#verdict()?.next;
    if (next?.inMs === 0) this.#start(next);
  }

  /** Undefined unless this member leads, and the policy applies to some member. */
  status(): PolicyStatus | undefined {
    const verdict = this.#context.node.role === "leader" ? this.#verdict() : undefined;
    const { next, notes = [] } = verdict ?? {};
    const action = { next: next ? actionText(next) : "", reason: next?.reason ?? "", inMs: Math.ceil(next?.inMs ?? 0) };
    return verdict && { ...action, notes: [...notes] };
  }

  #observe(): void {
    const { clock, membership, node } = this.#context;
    const before = node.term === this.#term ? this.#health : undefined;
    this.#term = node.term;
    this.#health = new Map(
      membership.list().map(({ id }) => {
        const [isHealthy, last] = [this.#parts.readiness.isHealthy(id), before?.get(id)];
        return [id, last?.isHealthy === isHealthy ? last : { isHealthy, sinceMs: clock.nowMs() }];
      }),
    );
  }

  #members(recent: readonly Operation[]): PolicyMember[] {
    const { clock, node, storage } = this.#context;
    const { readiness } = this.#parts;
    return layoutOf(this.#context, readiness, []).members.map((member) => {
      const { id, role, isHealthy } = member;
      const health = node.term === this.#term ? this.#health.get(id) : undefined;
      const gains = recent.filter(({ plan }) => plan?.edits.some((edit) => edit.id === id && edit.action !== "demote"));
      return {
        ...member,
        reserve: profileOf(storage.machine, id)?.reserve,
        isSpare: isSpare(storage.machine, id),
        isPinned: isPinned(storage.machine, id),
        isForeign: lacks(this.#context, member, "spares"),
        isReady: role !== "voter" && readiness.whyNotReady(id) === undefined,
        forMs: health?.isHealthy === isHealthy ? clock.nowMs() - health.sinceMs : 0,
        // The first vote of a member is no sign that it flaps.
        steadyMs: this.#backOffMs(gains.length - 1),
      };
    });
  }

  #backOffMs(doublings: number): number {
    return steadyElections * this.#context.options.electionMs * 2 ** Math.max(0, Math.min(doublingsMax, doublings));
  }

  #verdict(): PolicyVerdict | undefined {
    const { clock, localId, membership, node, storage } = this.#context;
    const { own } = storage.machine;
    if (membership.list().every(({ id }) => profileOf(storage.machine, id)?.reserve === undefined)) return undefined;
    const isChanging = runningOperation(own) !== undefined || membership.joint !== undefined;
    if (isChanging || own.wantsCopy || membership.get(localId)?.isLearner !== false)
      return { next: undefined, notes: ["The policy waits while the members change."] };
    const isRecent = ({ startedAtMs }: Operation): boolean => Math.abs(clock.wallMs() - startedAtMs) < recentMs;
    const recent = storedOperations(own).filter((operation) => isByPolicy(operation) && isRecent(operation));
    const { next, notes } = decidePolicy({
      members: this.#members(recent),
      leader: localId,
      isLeaderPinned: own.get(pinnedTermKey) === String(node.term),
      settings: settingsOf(own),
    });
    const failures =
      recent.length - 1 - recent.findLastIndex((operation) => stateOfOperation(operation) === "succeeded");
    const pauseMs = failures === 0 ? 0 : this.#actedMs + this.#backOffMs(failures - 1) - clock.nowMs();
    return { next: next && { ...next, inMs: Math.max(next.inMs, pauseMs) }, notes };
  }

  #planOf({ kind, gaining, losing }: PolicyAction): Plan {
    const layout = layoutOf(this.#context, this.#parts.readiness, []);
    const edits = <Action extends string>(action: Action, members: readonly PolicyMember[]) =>
      members.map((one) => ({ ...newMemberEdit(), action, id: one.id, member: nameOrId(one) }) satisfies MemberEdit);
    if (kind === "move-leader") return { ...planFor(layout, []), edits: edits(leadAction, gaining) };
    return planFor(layout, [...edits("promote", gaining), ...edits("demote", losing)]);
  }

  #start(action: PolicyAction): void {
    const { clock, node, options } = this.#context;
    const plan = this.#planOf(action);
    const isSafe = plan.steps.every((step) => !survivesLess(step, plan.before));
    invariant(isSafe, "an action of the policy lowers the tolerance", () => ({ action: actionText(action) }));
    this.#actedMs = clock.nowMs();
    this.#parts.decisions.begin(plan, {
      id: `${action.kind}-${node.term}-${node.lastIndex + 1}`,
      requestedBy: policyRequester,
      reason: action.reason,
      allowLowerTolerance: false,
      waitTimeoutMs: Math.ceil(waitElections[action.kind === "move-leader" ? "leader" : "voters"] * options.electionMs),
    });
  }
}
