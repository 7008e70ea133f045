import {
  cutLinksIn,
  isByPolicy,
  KvError,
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
import {
  isPinned,
  isSpare,
  pinnedTermKey,
  profileOf,
  runningOperation,
  settingsOf,
  stopIndexOf,
  stoppingRow,
  storedOperations,
} from "@quorate/datadir";
import type { RunPhase } from "../../peer-rpc/methods.ts";
import type { Requests } from "../../requests/requests.ts";
import type { MemberContext } from "../../context.ts";
import type { RejoinHandler } from "../joining/rejoin-handler.ts";
import { lacks } from "../../membership/facts/support.ts";
import { layoutOf } from "../operations/cluster-layout.ts";
import type { OperationRequestParts, OperationRequestHandler } from "../operations/request-handler.ts";
import {
  actionText,
  decidePolicy,
  type PolicyAction,
  type PolicyFacts,
  type PolicyMember,
  type PolicyDecision,
} from "./decision.ts";
import { shutdownLimits } from "./shutdown-limits.ts";
import { mayBeReady, mayStop } from "./wait-decision.ts";

/** A member is steady after this number of election timeouts. Each recent action for it doubles that. */
const steadyElections = 10;
const doublingsMax = 6;
const recentMs = 30 * 60_000;
/**
 * The time limits of actions, in election timeouts. They are short, because an operator's change waits for a running
 * action, and writes wait during the single attempt at a leadership transfer.
 */
const waitElections = { voters: 3, leader: 1.5 } as const;

export interface PolicyParts extends Pick<OperationRequestParts, "driver" | "readiness"> {
  readonly requestHandler: Pick<OperationRequestHandler, "begin">;
  readonly rejoinHandler: Pick<RejoinHandler, "isReplacing">;
  readonly requests: Pick<Requests, "proposeExtension">;
}

/** Collects the facts for `decidePolicy` while this member leads, and starts its actions as operations. */
export class Policy {
  readonly #context: MemberContext;
  readonly #parts: PolicyParts;
  /**
   * The health of each member, and since when. Only the leader hears all members, so each term starts with an empty
   * map.
   */
  #health: ReadonlyMap<MemberId, { readonly isHealthy: boolean; readonly sinceMs: number }> = new Map();
  #term = 0;
  /** The new members that wait to become ready, with their run IDs and the times of their first requests. */
  readonly #arrivals: Map<MemberId, { readonly runId: string; readonly sinceMs: number }> = new Map();
  /** The start of this member's last action. */
  #actedMs: number = Number.NEGATIVE_INFINITY;

  constructor(context: MemberContext, parts: PolicyParts) {
    this.#context = context;
    this.#parts = parts;
  }

  onTick(): void {
    const { membership, node, storage } = this.#context;
    if (node.role !== "leader") return this.#arrivals.clear();
    this.#observe();
    const hasChoice =
      membership.confState().learners.length > 0 || settingsOf(storage.stateMachine.extension).leaderZone !== "";
    if (!hasChoice || !this.#parts.driver.mayDecide || this.#parts.rejoinHandler.isReplacing) return;
    const next = this.#decision()?.next;
    if (next?.inMs === 0) this.#start(next);
  }

  /** Undefined unless this member leads, and the policy applies to some member. */
  status(): PolicyStatus | undefined {
    const decision = this.#context.node.role === "leader" ? this.#decision() : undefined;
    const { next, notes = [] } = decision ?? {};
    const action = { next: next ? actionText(next) : "", reason: next?.reason ?? "", inMs: Math.ceil(next?.inMs ?? 0) };
    return decision && { ...action, notes: [...notes] };
  }

  /** Tells whether a member that starts or stops may go on. After false, that member retries, perhaps at a new leader. */
  async areVotesSettled(id: MemberId, runId: string, phase: RunPhase): Promise<boolean> {
    const { clock, identity, localId, membership, node, options, storage } = this.#context;
    if (node.role !== "leader" || membership.get(id) === undefined || runId !== this.#runIdOf(id)) return false;
    if (phase === "stopping" && !(await this.#recordStop(id, runId))) return false;
    if (phase === "new" && !this.#isNew(id)) this.#arrivals.set(id, { runId, sinceMs: clock.nowMs() });
    if (!this.#parts.driver.mayDecide || membership.joint !== undefined) return false;
    const running = runningOperation(storage.stateMachine.extension);
    const facts = this.#facts([]);
    const self = facts.members.find((one) => one.id === id);
    // Add a margin, because the arrival time of a message is accurate only to one tick.
    const sinceMs = (this.#arrivals.get(id)?.sinceMs ?? 0) + 2 * options.heartbeatMs;
    const others = facts.members.filter((one) => one.role === "voter" && one.isHealthy && one.id !== localId);
    const areVotersHeard = others.every((one) => identity.peer(one.id).heardMs > sinceMs);
    const mayGoOn =
      self === undefined || (phase === "stopping" ? mayStop(facts, self) : mayBeReady(facts, self, areVotersHeard));
    // An operator's change can take minutes, and may be waiting for this member, so the member goes on. Only a new
    // member outside the change waits, because it could take no vote meanwhile.
    const isBystander = phase === "new" && running?.plan?.edits.every((edit) => edit.id !== id) === true;
    const areSettled = running === undefined ? mayGoOn : !isByPolicy(running) && !isBystander;
    if (areSettled) this.#arrivals.delete(id);
    return areSettled;
  }

  /** Records that a process shuts down. The row is replicated, so that no later leader gives that process a vote. */
  async #recordStop(id: MemberId, runId: string): Promise<boolean> {
    const { node, storage } = this.#context;
    try {
      if (stopIndexOf(storage.stateMachine, id, runId) === undefined)
        await this.#parts.requests.proposeExtension([stoppingRow(id, runId, node.lastIndex)]);
      return true;
    } catch (error) {
      if (error instanceof KvError) return false;
      throw error;
    }
  }

  #runIdOf(id: MemberId): string | undefined {
    const { identity, localId } = this.#context;
    return id === localId ? identity.runId : identity.peer(id).handshake?.runId;
  }

  #isNew(id: MemberId): boolean {
    const arrival = this.#arrivals.get(id);
    return arrival !== undefined && arrival.runId === this.#runIdOf(id);
  }

  #observe(): void {
    const { clock, membership, node } = this.#context;
    const before = node.term === this.#term ? this.#health : undefined;
    this.#term = node.term;
    for (const id of this.#arrivals.keys()) if (!this.#isNew(id)) this.#arrivals.delete(id);
    this.#health = new Map(
      membership.list().map(({ id }) => {
        const isHealthy = this.#parts.readiness.isHealthy(id);
        const last = before?.get(id);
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
        reserve: profileOf(storage.stateMachine, id)?.reserve,
        isSpare: isSpare(storage.stateMachine, id),
        isPinned: isPinned(storage.stateMachine, id),
        isForeign: lacks(this.#context, member, "spares"),
        isReady: role !== "voter" && readiness.whyNotReady(id) === undefined,
        isConnected: this.#context.link.activeSince(id) > 0,
        isNew: this.#isNew(id),
        stopIndex: stopIndexOf(storage.stateMachine, id, this.#runIdOf(id)),
        forMs: health?.isHealthy === isHealthy ? clock.nowMs() - health.sinceMs : 0,
        // The first vote of a member is no sign that it flaps.
        steadyMs: this.#backOffMs(gains.length - 1),
      };
    });
  }

  #facts(recent: readonly Operation[]): PolicyFacts {
    const { localId, node, storage } = this.#context;
    const { extension } = storage.stateMachine;
    return {
      members: this.#members(recent),
      leader: localId,
      isLeaderPinned: extension.get(pinnedTermKey) === String(node.term),
      settings: settingsOf(extension),
    };
  }

  #backOffMs(doublings: number): number {
    return steadyElections * this.#context.options.electionMs * 2 ** Math.max(0, Math.min(doublingsMax, doublings));
  }

  #decision(): PolicyDecision | undefined {
    const { clock, localId, membership, storage } = this.#context;
    const { extension } = storage.stateMachine;
    if (membership.list().every(({ id }) => profileOf(storage.stateMachine, id)?.reserve === undefined))
      return undefined;
    const isChanging = runningOperation(extension) !== undefined || membership.joint !== undefined;
    if (isChanging || extension.wantsCopy || membership.get(localId)?.isLearner !== false)
      return { next: undefined, notes: ["The policy waits while the members change."] };
    const isRecent = ({ startedAtMs }: Operation): boolean => Math.abs(clock.wallMs() - startedAtMs) < recentMs;
    const recent = storedOperations(extension).filter((operation) => isByPolicy(operation) && isRecent(operation));
    const { next, notes } = decidePolicy(this.#facts(recent));
    // Skip the backoff, because a member that shuts down cannot wait.
    if (next?.kind === "hand-over") return { next, notes };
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
    // With cut links, a joint configuration can survive less than each of its halves.
    if (!isSafe && cutLinksIn(layoutOf(this.#context, this.#parts.readiness, []).members).length > 0) return;
    invariant(isSafe, "an action of the policy lowers the tolerance", () => ({ action: actionText(action) }));
    this.#actedMs = clock.nowMs();
    const waitMs = Math.ceil(waitElections[action.kind === "move-leader" ? "leader" : "voters"] * options.electionMs);
    this.#parts.requestHandler.begin(plan, {
      id: `${action.kind}-${node.term}-${node.lastIndex + 1}`,
      requestedBy: policyRequester,
      reason: action.reason,
      allowLowerTolerance: false,
      waitTimeoutMs: action.kind === "hand-over" ? Math.min(waitMs, shutdownLimits.voteAttemptMs) : waitMs,
    });
  }
}
