import { KvError, type KvErrorCode } from "@quorate/api";
import { AbortError, emptyBytes, noMember, type Signal } from "@quorate/base";
import { type ConfChange, encodeConfChange } from "@quorate/raft";
import { type ChangeMarks, withMarks } from "@quorate/state";
import type { MemberContext } from "../../context.ts";
import { asExtraLearner } from "../2-decision/additions.ts";
import { memberCommand, type ChangeRefusal } from "../advice.ts";
import { appliedRefusal, toChangeError, tooManyChanges } from "../2-decision/change-refusals.ts";
import { leaderRefusalOf } from "./leader-refusals.ts";
import { membershipFault } from "../../../records/membership-entries.ts";
import { profileOf } from "../../../records/profiles.ts";
import { viewOf } from "../2-decision/reconfiguration.ts";

/** The outcome of a change of members. `refused` is the reason if the members refused it when they applied it. */
export type MemberChangeOutcome = { readonly refused: KvErrorCode } | { readonly refused: undefined };

/** Maximum of waiting changes, and of requests that wait for other members. Above it, requests are refused. */
export const changesMax = 64;

/** The signal of a request. `by` names its client for the history. */
export type ChangeSignal = Signal & { readonly by?: string; readonly token?: string | undefined };

/** A change that a caller wants. */
export interface WantedChange extends Pick<ConfChange, "type" | "nodeId"> {
  readonly context?: Uint8Array;
  readonly marks?: ChangeMarks;
  /** The new URLs, for the text of a refusal. */
  readonly peerUrls?: readonly string[];
  /** Checks the change against the current members. Returns the reason if it must not be made now. */
  readonly check: () => ChangeRefusal | undefined;
  /** Tells whether the change has taken effect. */
  readonly isInForce: () => boolean;
}

interface PendingChange extends Pick<WantedChange, "check" | "isInForce"> {
  readonly change: ConfChange;
  readonly settle: (outcome: MemberChangeOutcome) => void;
  readonly fail: (error: Error) => void;
  proposedMs: number;
  /** How often Raft has accepted the proposal. Each time, its entry may have reached the log. */
  copies: number;
  /** When, and in which term, this member first sent the change to another leader. */
  forwarded: { readonly term: number; readonly sinceMs: number } | undefined;
}

/** A change that was probably lost is proposed again after this time. Members refuse a change that is already made. */
const reproposeMs = 2000;

const replacedRetryMs = 300;

/** A leader with a quorum applies a change within this time. Otherwise it has refused the change without a report. */
const leaderAnswerMs = 10_000;

/** Number of applied changes whose IDs are kept. */
const appliedMax = 1000;

/** An earlier proposal may still be applied, so the outcome is a timeout and not a refusal. */
const asUnknown = (refusal: ChangeRefusal): ChangeRefusal => ({
  ...refusal,
  code: "timeout",
  reason: "OUTCOME_UNKNOWN",
  explanation: `This change may still take effect, but it cannot be repeated now. ${refusal.explanation}`,
});

/** Proposes one change of members at a time, and waits until it is applied. */
export class ChangeQueue {
  readonly #context: MemberContext;
  /** The first change is proposed, the others wait. Raft allows only one unapplied change. */
  readonly #queue: PendingChange[] = [];
  /** The IDs of the last applied changes, oldest first. */
  readonly #applied: bigint[] = [];
  #stopped: Error | undefined;

  constructor(context: MemberContext) {
    this.#context = context;
  }

  /** @throws the error of `stop`, or an `AbortError`. */
  checkWanted(signal: Signal | undefined): void {
    if (this.#stopped !== undefined) throw this.#stopped;
    if (signal?.aborted === true)
      throw new AbortError("the request was cancelled; the change of members was not proposed");
  }

  /** Resolves when the change is applied here. Rejects with a `KvError`, or with an `AbortError` if the signal fired. */
  async propose(wanted: WantedChange, signal: ChangeSignal | undefined): Promise<void> {
    this.checkWanted(signal);
    if (this.#queue.length >= changesMax) throw toChangeError(tooManyChanges(viewOf(this.#context), changesMax));
    const { clock, ids, options } = this.#context;
    const { type, nodeId, check, isInForce } = wanted;
    const marks = { ...wanted.marks, by: signal?.by ?? `member ${options.name}`, atMs: Math.floor(clock.wallMs()) };
    const context = withMarks(wanted.context ?? emptyBytes, marks);
    const change: ConfChange = { id: ids.whole(ids.nextSerial()), type, nodeId, context };
    // The leader would drop such a proposal of another member without an answer.
    const fault = membershipFault(encodeConfChange(change));
    if (fault !== undefined) {
      if (nodeId === noMember) throw toChangeError(appliedRefusal(this.#context, "memberNotFound", nodeId));
      throw new KvError("memberBadUrls", { explanation: `${fault}; give fewer or shorter URLs.` });
    }
    const { refused } = await new Promise<MemberChangeOutcome>((resolve, reject) => {
      const pending: PendingChange = {
        change,
        settle: resolve,
        fail: reject,
        check,
        isInForce,
        proposedMs: Number.NEGATIVE_INFINITY,
        copies: 0,
        forwarded: undefined,
      };
      this.#queue.push(pending);
      signal?.addEventListener("abort", () => this.#abort(pending), { once: true });
      this.proposeNext();
    });
    if (refused !== undefined) throw toChangeError(appliedRefusal(this.#context, refused, nodeId, wanted.peerUrls));
  }

  #abort(pending: PendingChange): void {
    const at = this.#queue.indexOf(pending);
    if (at < 0) return;
    this.#queue.splice(at, 1);
    pending.fail(new AbortError("the request was cancelled; the change of members may still take effect"));
    this.proposeNext();
  }

  /** Proposes the first change, and repeats the proposal if it is probably lost. Called at each tick. */
  proposeNext(): void {
    const first = this.#queue[0];
    if (first === undefined) return;
    const reported = leaderRefusalOf(this.#context, first.change.id);
    if (reported !== undefined) return this.#refuseFirst(first, reported, first.copies - 1);
    const now = this.#context.clock.nowMs();
    if (now - first.proposedMs < reproposeMs) return;
    // The members may have changed since the first check.
    const refusal = first.check();
    if (refusal !== undefined) return this.#refuseFirst(first, refusal, first.copies);
    if (this.#isRefusedByLeader(first)) {
      const list = memberCommand(viewOf(this.#context), "list");
      const explanation = `The leader did not apply this change in time, perhaps because it refused it; its log says why. Check the members with ${list} before you retry.`;
      this.#failFirst(first, { code: "timeout", reason: "OUTCOME_UNKNOWN", explanation });
      return;
    }
    const result = this.#context.node.proposeConfChange(asExtraLearner(this.#context, first.change) ?? first.change);
    if (result.kind !== "accepted") return;
    if (result.replaced === "impossible" && first.copies === 0) {
      this.#failFirst(first, appliedRefusal(this.#context, "unhealthy", first.change.nodeId));
      return;
    }
    // Raft replaced the entry because another change is not applied yet. So try again soon.
    first.proposedMs = result.replaced === undefined ? now : now - reproposeMs + replacedRetryMs;
    if (result.replaced === undefined) first.copies += 1;
    this.#context.schedule();
  }

  /** Tells whether the same leader has received the change several times, but has not applied it. */
  #isRefusedByLeader(first: PendingChange): boolean {
    const { node, localId, clock, options } = this.#context;
    if (node.lead === noMember || node.lead === localId) first.forwarded = undefined;
    else if (first.forwarded?.term !== node.term) first.forwarded = { term: node.term, sinceMs: clock.nowMs() };
    // Without a quorum, a leader steps down after an election timeout. Then the change waits for the next leader.
    const limitMs = leaderAnswerMs + 2 * options.electionMs;
    return first.forwarded !== undefined && clock.nowMs() - first.forwarded.sinceMs > limitMs;
  }

  /** @param copies proposals of the change whose outcome is unknown. */
  #refuseFirst(first: PendingChange, refusal: ChangeRefusal, copies: number): void {
    const { lead, storage } = this.#context;
    // A leader that has published a profile drops an update if the members have changed since its check.
    const isFinal = refusal.reason === "MEMBERS_CHANGED" && profileOf(storage.machine, lead) !== undefined;
    this.#failFirst(first, copies <= 0 || isFinal ? refusal : asUnknown(refusal));
  }

  /** Removes the first change from the queue, and refuses it. */
  #failFirst(first: PendingChange, refusal: ChangeRefusal): void {
    this.#queue.shift();
    first.fail(toChangeError(refusal));
    this.proposeNext();
  }

  /** Tells whether the change with this ID was applied recently. */
  hasApplied(id: bigint): boolean {
    return this.#applied.includes(id);
  }

  /** Called when the entry of a change is applied. Returns its waiter if the change was proposed here. */
  take(id: bigint): { settle(outcome: MemberChangeOutcome): void } | undefined {
    if (this.#applied.push(id) > appliedMax) this.#applied.shift();
    const at = this.#queue.findIndex((pending) => pending.change.id === id);
    if (at < 0) return undefined;
    const [pending] = this.#queue.splice(at, 1);
    this.#context.clock.nextTurn(() => this.proposeNext());
    return pending;
  }

  /**
   * Called after a snapshot replaced the state, because the snapshot may contain entries of pending changes. A proposed
   * change that is now in force succeeds. The others are proposed again.
   */
  onStateReplaced(): void {
    for (const pending of this.#queue.filter(({ copies }) => copies > 0)) {
      if (pending.isInForce()) this.take(pending.change.id)?.settle({ refused: undefined });
      else pending.proposedMs = Number.NEGATIVE_INFINITY;
    }
    this.proposeNext();
  }

  /** Fails all pending and all later changes. */
  stop(error: Error): void {
    this.#stopped = error;
    for (const pending of this.#queue.splice(0)) pending.fail(error);
  }
}
