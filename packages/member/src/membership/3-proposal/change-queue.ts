import { KvError, type KvErrorCode } from "@quorate/api";
import { AbortError, emptyBytes, invariant, noMember, sleepOn, type Signal, type Term } from "@quorate/base";
import { type ConfChange, ConfChangeType, encodeConfChange } from "@quorate/raft";
import { type ChangeMarks, withMarks } from "@quorate/state";
import { membershipFault, profileOf } from "@quorate/datadir";
import type { MemberContext } from "../../context.ts";
import type { Leadership } from "../../elections/leadership.ts";
import type { Requests } from "../../requests/requests.ts";
import { asExtraLearner } from "../2-decision/capacity.ts";
import { memberCommand, type ChangeRefusal } from "../advice.ts";
import { appliedRefusal, toChangeError, tooManyChanges } from "../2-decision/change-refusals.ts";
import { leaderRefusalOf } from "./leader-refusals.ts";
import { announceRemoval } from "./removal-notice.ts";
import { viewOf } from "../2-decision/reconfiguration.ts";

/** Maximum of waiting changes, and of requests that wait for other members. Above it, requests are refused. */
export const changesMax = 64;

/** The parts of a member that a change needs until it is in the log. */
export interface ChangeParts {
  readonly queue: ChangeQueue;
  readonly requests: Pick<Requests, "proposeExtension" | "whenLinearizable">;
  readonly leadership: Pick<Leadership, "beginTransfer" | "transferFrom" | "untilChange">;
}

/** Who asks for a change. Empty if this member asks. */
export interface ChangeCaller {
  /** The client, as the history shows it. */
  readonly name?: string;
  /** Lets the leader check the user of a forwarded promotion. */
  readonly token?: string | undefined;
  readonly signal?: Signal;
  /** When the client gives up, by the clock of this member. */
  readonly deadlineMs?: number | undefined;
}

/** Checks a change against the current members before each proposal. Returns the reason if it must not be made now. */
export type ChangeCheck = () => ChangeRefusal | undefined;

/** A change that a caller wants. */
export interface WantedChange extends Pick<ConfChange, "type" | "nodeId"> {
  readonly context?: Uint8Array;
  readonly marks?: ChangeMarks;
  /** The new URLs, for the text of a refusal. */
  readonly peerUrls?: readonly string[];
  readonly check: ChangeCheck;
  /** Tells whether the change has taken effect. */
  readonly isInForce: () => boolean;
}

interface PendingChange extends Pick<WantedChange, "check" | "isInForce"> {
  readonly change: ConfChange;
  readonly settle: (refused: KvErrorCode | undefined) => void;
  readonly fail: (error: Error) => void;
  /** The state of the notice that precedes a removal. */
  notice?: "sent" | "over";
  proposedMs: number;
  /** The term of its last proposal. */
  term?: Term;
  /** How often Raft has accepted the proposal. Each time, its entry may have reached the log. */
  copies: number;
  /** When, and in which term, this member first sent the change to another leader. */
  forwarded?: { readonly term: number; readonly sinceMs: number } | undefined;
}

/** A change that was probably lost is proposed again after this time. Members refuse a change that is already made. */
const reproposeMs = 2000;

const replacedRetryMs = 300;

/** A leader with a quorum applies a change within this time. Otherwise it has refused the change without a report. */
const leaderAnswerMs = 10_000;

/** Number of applied changes whose IDs are kept. */
const appliedMax = 1000;

/** Converts a refusal to a timeout with an unknown outcome, because an earlier proposal may still be applied. */
const asUnknown = (refusal: ChangeRefusal): ChangeRefusal => ({
  ...refusal,
  code: "timeout",
  reason: "OUTCOME_UNKNOWN",
  explanation: `This change may still take effect, but it cannot be repeated now. ${refusal.explanation}`,
});

/** Proposes one membership change at a time, and waits until it is applied. */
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
  checkWanted({ signal }: ChangeCaller): void {
    if (this.#stopped !== undefined) throw this.#stopped;
    if (signal?.aborted === true)
      throw new AbortError("the request was cancelled; the change of members was not proposed");
  }

  /** Lets a request wait before it enters the queue. Rejects like `checkWanted`. */
  async pause(ms: number, caller: ChangeCaller): Promise<void> {
    this.checkWanted(caller);
    await sleepOn(this.#context.clock, ms);
  }

  /** Resolves when the change is applied here. Rejects with a `KvError`, or with an `AbortError` if the signal fired. */
  async propose(wanted: WantedChange, caller: ChangeCaller): Promise<void> {
    this.checkWanted(caller);
    if (this.#queue.length >= changesMax) throw toChangeError(tooManyChanges(viewOf(this.#context), changesMax));
    const { clock, ids, options } = this.#context;
    const { type, nodeId, check, isInForce } = wanted;
    const marks = { ...wanted.marks, by: caller.name ?? `member ${options.name}`, atMs: Math.floor(clock.wallMs()) };
    const context = withMarks(wanted.context ?? emptyBytes, marks);
    const change: ConfChange = { id: ids.whole(ids.nextSerial()), type, nodeId, context };
    // The leader would drop such a proposal of another member without an answer.
    const fault = membershipFault(encodeConfChange(change));
    if (fault !== undefined) {
      if (nodeId === noMember) throw toChangeError(appliedRefusal(viewOf(this.#context), "memberNotFound", nodeId));
      throw new KvError("memberBadUrls", { explanation: `${fault}; give fewer or shorter URLs.` });
    }
    const refused = await new Promise<KvErrorCode | undefined>((settle, fail) => {
      const pending = { change, settle, fail, check, isInForce, proposedMs: Number.NEGATIVE_INFINITY, copies: 0 };
      this.#queue.push(pending);
      caller.signal?.addEventListener("abort", () => this.#abort(pending), { once: true });
      this.proposeNext();
    });
    if (refused !== undefined)
      throw toChangeError(appliedRefusal(viewOf(this.#context), refused, nodeId, wanted.peerUrls));
  }

  #abort(pending: PendingChange): void {
    const at = this.#queue.indexOf(pending);
    if (at < 0) return;
    this.#queue.splice(at, 1);
    pending.fail(new AbortError("the request was cancelled; the change of members may still take effect"));
    this.proposeNext();
  }

  /** Proposes the first change, and retries the proposal if it is probably lost. Called at each tick. */
  proposeNext(): void {
    const first = this.#queue[0];
    if (first === undefined) return;
    invariant(this.#stopped === undefined, "a stopped queue holds a membership change");
    const isAlone = this.#queue.every((pending) => pending === first || pending.copies === 0);
    invariant(isAlone, "two membership changes of this queue are in flight");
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
      return this.#failFirst(first, { code: "timeout", reason: "OUTCOME_UNKNOWN", explanation });
    }
    if (first.change.type === ConfChangeType.removeNode && first.notice !== "over") return this.#announce(first);
    const result = this.#context.node.proposeConfChange(asExtraLearner(this.#context, first.change) ?? first.change);
    if (result.kind !== "accepted") return;
    if (result.replaced === "impossible" && first.copies === 0) {
      return this.#failFirst(first, appliedRefusal(viewOf(this.#context), "unhealthy", first.change.nodeId));
    }
    // Raft replaced the entry because another change is not applied yet. So try again soon.
    first.proposedMs = result.replaced === undefined ? now : now - reproposeMs + replacedRetryMs;
    first.term = this.#context.node.term;
    if (result.replaced === undefined) first.copies += 1;
    this.#context.schedule();
  }

  /** Drains the clients of the member to remove, but only if a leader is known. Then checks the removal again. */
  #announce(removal: PendingChange): void {
    if (removal.notice !== undefined || this.#context.node.lead === noMember) return;
    removal.notice = "sent";
    announceRemoval(this.#context, removal.change.nodeId)
      .then(() => {
        removal.notice = "over";
        this.proposeNext();
      })
      .catch((error: unknown) => this.#context.fail(error));
  }

  /** Called after an entry of `term` was applied. The next tick checks and proposes a change of an earlier term again. */
  repeatBefore(term: Term): void {
    const first = this.#queue[0];
    if (first?.term !== undefined && first.term < term) first.proposedMs = Number.NEGATIVE_INFINITY;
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

  /** @param copies the number of proposals of the change whose outcome is unknown. */
  #refuseFirst(first: PendingChange, refusal: ChangeRefusal, copies: number): void {
    const { lead, storage } = this.#context;
    // A leader that has published a profile drops an update if the members have changed since its check.
    const isFinal = refusal.reason === "MEMBERS_CHANGED" && profileOf(storage.stateMachine, lead) !== undefined;
    this.#failFirst(first, copies <= 0 || isFinal ? refusal : asUnknown(refusal));
  }

  /** Removes the first change from the queue, and refuses it. */
  #failFirst(first: PendingChange, refusal: ChangeRefusal): void {
    const removed = this.#queue.shift();
    invariant(removed === first, "a membership change is refused out of order");
    first.fail(toChangeError(refusal));
    this.proposeNext();
  }

  /** Tells whether the change with this ID was applied recently. */
  hasApplied(id: bigint): boolean {
    return this.#applied.includes(id);
  }

  /** Called when the entry of a change is applied. @param refused the reason if the members refused the change. */
  onApplied(id: bigint, refused?: KvErrorCode): void {
    if (this.#applied.push(id) > appliedMax) this.#applied.shift();
    const at = this.#queue.findIndex((pending) => pending.change.id === id);
    if (at < 0) return;
    const [pending] = this.#queue.splice(at, 1);
    this.#context.clock.nextTurn(() => this.proposeNext());
    pending?.settle(refused);
  }

  /**
   * Called after a snapshot replaced the state, because the snapshot may contain entries of pending changes. A proposed
   * change that is now in force succeeds. The others are proposed again.
   */
  onStateReplaced(): void {
    for (const pending of this.#queue.filter(({ copies }) => copies > 0)) {
      if (pending.isInForce()) this.onApplied(pending.change.id);
      else pending.proposedMs = Number.NEGATIVE_INFINITY;
    }
    this.proposeNext();
  }

  /**
   * Completes a request for this member's own removal. A lagging member learns of its removal only from the other
   * members, and never applies the entry.
   */
  onRetired(): void {
    const first = this.#queue[0];
    if (first?.change.type === ConfChangeType.removeNode && first.change.nodeId === this.#context.localId)
      this.onApplied(first.change.id);
  }

  /** Fails all pending and all later changes. */
  stop(error: Error): void {
    this.#stopped = error;
    for (const pending of this.#queue.splice(0)) pending.fail(error);
  }
}
