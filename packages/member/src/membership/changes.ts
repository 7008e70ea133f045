import { KvError, type KvErrorCode } from "@quorate/api";
import { emptyBytes, hexId, type MemberId, noMember, type Signal, AbortError } from "@quorate/base";
import { type ConfChange, ConfChangeType, encodeConfChange } from "@quorate/raft";
import { changeContext, type MemberRecord, parseVersion } from "@quorate/state";
import type { MemberContext } from "../context.ts";
import { memberIdFor } from "../ids.ts";
import { checkedPeerUrls, isPeerUrlOfEtcd34 } from "./member-data.ts";
import { membershipFault, removedMembersMax } from "./membership-entries.ts";
import {
  checkAdd,
  checkLastVoter,
  checkPromote,
  checkRemove,
  learnerReadyShare,
  type ReconfigurationView,
  type Refusal,
} from "./reconfiguration.ts";

/** The outcome of a change of members. `refused` is the reason if the members refused it when they applied it. */
export type ChangeOutcome = { readonly refused: KvErrorCode } | { readonly refused: undefined };

/** Maximum of waiting changes, and of promotions that wait for the leader. Above it, requests are refused. */
const changesMax = 64;

interface PendingChange {
  readonly change: ConfChange;
  readonly settle: (outcome: ChangeOutcome) => void;
  readonly fail: (error: Error) => void;
  /** Checks the change against the current members. Returns the reason if it must not be made now. */
  readonly check: () => Refusal | undefined;
  /** Tells whether the change has taken effect. */
  readonly isInForce: () => boolean;
  proposedMs: number;
  /** Raft accepted the proposal, so its entry may be in the log. */
  mayBeInLog: boolean;
  /** When, and in which term, this member first sent the change to another leader. */
  forwarded: { readonly term: number; readonly sinceMs: number } | undefined;
}

/** A change that was probably lost is proposed again after this time. Members refuse a change that is already made. */
const reproposeMs = 2000;

const replacedRetryMs = 300;

/** A leader with a quorum applies a change within this time. Otherwise it has refused the change, which it does not report. */
const leaderAnswerMs = 10_000;

/** Number of applied changes whose IDs are kept. */
const appliedMax = 1000;

/** Handles changes of members that clients request: checks them, proposes one at a time, and waits until they apply. */
export class MembershipChanges {
  readonly #context: MemberContext;
  /** The first change is proposed, the others wait. Raft allows only one unapplied change. */
  readonly #queue: PendingChange[] = [];
  /** The IDs of the last applied changes, oldest first. */
  readonly #applied: bigint[] = [];
  /** Number of promotions that wait for the leader. */
  #forwarding = 0;
  #stopped: Error | undefined;

  constructor(context: MemberContext) {
    this.#context = context;
  }

  /** Returns the new member. Rejects with a `KvError`, or with an `AbortError` if the signal fired. */
  async add(urls: readonly string[], isLearner: boolean, signal?: Signal): Promise<MemberRecord> {
    const peerUrls = this.#checkUrls(urls);
    const check = (): Refusal | undefined =>
      this.#context.options.strictReconfigCheck ? checkAdd(viewOf(this.#context), isLearner) : undefined;
    refuse(checkRemovedCount(this.#context.membership.removedCount) ?? check());
    const id = this.#newId(peerUrls);
    const member: MemberRecord = { id, peerUrls, isLearner, name: "", clientUrls: [] };
    const type = isLearner ? ConfChangeType.addLearnerNode : ConfChangeType.addNode;
    const isInForce = (): boolean => this.#context.membership.get(id) !== undefined;
    await this.#propose({ type, nodeId: id, context: changeContext(member) }, check, isInForce, signal);
    return member;
  }

  /** Returns the sorted URLs. @throws KvError if a member could not use them. */
  #checkUrls(urls: readonly string[]): string[] {
    const peerUrls = checkedPeerUrls(urls);
    if (peerUrls === undefined) throw badUrlsError(urls);
    if (parseVersion(this.#context.membership.clusterVersion)?.minor === 4 && !peerUrls.every(isPeerUrlOfEtcd34)) {
      const explanation = "members of etcd 3.4 cannot parse these URLs; use the form unix://NAME:PORT.";
      throw new KvError("memberBadUrls", { explanation });
    }
    return peerUrls;
  }

  /** The ID depends on the current second. The ID of a removed member can never be used again. */
  #newId(peerUrls: readonly string[]): MemberId {
    for (let second = Math.floor(this.#context.clock.wallMs() / 1000); ; second++) {
      const id = memberIdFor(peerUrls, "", second);
      if (!this.#context.membership.isRemoved(id)) return id;
    }
  }

  async remove(id: MemberId, signal?: Signal): Promise<void> {
    const check = (): Refusal | undefined => {
      const view = viewOf(this.#context);
      return this.#context.options.strictReconfigCheck ? checkRemove(view, id) : checkLastVoter(view, id);
    };
    refuse(check());
    const isInForce = (): boolean => this.#context.membership.isRemoved(id);
    const { removeNode } = ConfChangeType;
    await this.#propose({ type: removeNode, nodeId: id, context: emptyBytes }, check, isInForce, signal);
  }

  async update(id: MemberId, urls: readonly string[], signal?: Signal): Promise<void> {
    const peerUrls = this.#checkUrls(urls);
    const member: MemberRecord = { id, peerUrls, isLearner: false, name: "", clientUrls: [] };
    const check = (): undefined => undefined;
    const isInForce = (): boolean => this.#context.membership.get(id)?.peerUrls.join() === peerUrls.join();
    const { updateNode } = ConfChangeType;
    await this.#propose({ type: updateNode, nodeId: id, context: changeContext(member) }, check, isInForce, signal);
  }

  /** Promotes a learner. A follower forwards the request to the leader. */
  async promote(id: MemberId, signal?: Signal): Promise<void> {
    if (this.#forwarding >= changesMax) throw new KvError("tooManyRequests");
    this.#forwarding += 1;
    try {
      await this.#promote(id, signal);
    } finally {
      this.#forwarding -= 1;
    }
  }

  async #promote(id: MemberId, signal: Signal | undefined): Promise<void> {
    const deadlineMs = this.#context.clock.nowMs() + this.#context.requestTimeoutMs;
    for (;;) {
      if (this.#stopped !== undefined) throw this.#stopped;
      const lead = this.#context.lead;
      if (lead === this.#context.localId) return await this.promoteAsLeader(id, signal);
      const leader = this.#context.membership.get(lead);
      if (leader !== undefined) {
        const outcome = await this.#forwardPromotion(leader, id, deadlineMs);
        if (outcome === "promoted") return;
      }
      if (this.#context.clock.nowMs() >= deadlineMs) throw new KvError(leader === undefined ? "noLeader" : "timeout");
      await this.#pause(100, signal);
    }
  }

  async promoteAsLeader(id: MemberId, signal?: Signal): Promise<void> {
    if (this.#context.membership.get(id) === undefined) await this.#whenApplied(signal);
    const status = this.#context.node.status();
    if (status.role !== "leader") throw new KvError("notLeader");
    const learner = status.progress.find((progress) => progress.id === id);
    if (learner === undefined) throw new KvError("memberNotFound");
    const match = status.progress.find((progress) => progress.id === this.#context.localId)?.match ?? 0;
    if (learner.match < match * learnerReadyShare) {
      throw new KvError("learnerNotReady", {
        explanation: `member ${hexId(id)} has only ${learner.match} of ${match} entries; wait until it has ${learnerReadyShare * 100} %.`,
      });
    }
    const check = (): Refusal | undefined =>
      this.#context.options.strictReconfigCheck ? checkPromote(viewOf(this.#context), id) : undefined;
    refuse(check());
    const known = this.#context.membership.get(id);
    const member: MemberRecord = known ?? { id, peerUrls: [], isLearner: true, name: "", clientUrls: [] };
    const isInForce = (): boolean => this.#context.membership.get(id)?.isLearner === false;
    const { addNode } = ConfChangeType;
    await this.#propose({ type: addNode, nodeId: id, context: changeContext(member, true) }, check, isInForce, signal);
  }

  /** The learner may have been added at another member, which can apply a committed entry earlier than the leader. */
  async #whenApplied(signal: Signal | undefined): Promise<void> {
    const { node } = this.#context;
    const { commit } = node;
    while (node.applied < commit && this.#stopped === undefined) await this.#pause(10, signal);
  }

  async #forwardPromotion(leader: MemberRecord, id: MemberId, deadlineMs: number): Promise<"promoted" | "retry"> {
    const leftMs = Math.max(1, deadlineMs - this.#context.clock.nowMs());
    let answer: { readonly status: number; readonly body: string };
    try {
      answer = await this.#context.directory.promote(leader.peerUrls, id, leftMs);
    } catch (error) {
      this.#context.logger.log("warn", "failed to forward a promotion to the leader", { error: String(error) });
      return "retry";
    }
    if (answer.status === 200) return "promoted";
    if (answer.status === 404) throw new KvError("memberNotFound");
    if (answer.status === 412) {
      throw new KvError(answer.body.includes("in sync with leader") ? "learnerNotReady" : "memberNotLearner");
    }
    if (answer.body.includes("not enough started members")) throw new KvError("notEnoughStarted");
    return "retry";
  }

  #pause(ms: number, signal: Signal | undefined): Promise<void> {
    return new Promise((resolve, reject) => {
      if (signal?.aborted === true) {
        reject(new AbortError());
        return;
      }
      this.#context.clock.startTimer(ms, resolve);
    });
  }

  async #propose(
    wanted: Omit<ConfChange, "id">,
    check: () => Refusal | undefined,
    isInForce: () => boolean,
    signal: Signal | undefined,
  ): Promise<void> {
    if (this.#stopped !== undefined) throw this.#stopped;
    if (signal?.aborted === true)
      throw new AbortError("the request was cancelled; the change of members was not proposed");
    if (this.#queue.length >= changesMax) throw new KvError("tooManyRequests");
    const { ids } = this.#context;
    const change: ConfChange = { id: ids.whole(ids.nextSerial()), ...wanted };
    // The leader would drop such a proposal of another member without an answer.
    const fault = membershipFault(encodeConfChange(change));
    if (fault !== undefined) {
      throw new KvError(change.nodeId === noMember ? "memberNotFound" : "memberBadUrls", { explanation: `${fault}.` });
    }
    const outcome = await new Promise<ChangeOutcome>((resolve, reject) => {
      const pending: PendingChange = {
        change,
        settle: resolve,
        fail: reject,
        check,
        isInForce,
        proposedMs: Number.NEGATIVE_INFINITY,
        mayBeInLog: false,
        forwarded: undefined,
      };
      this.#queue.push(pending);
      signal?.addEventListener("abort", () => this.#abort(pending), { once: true });
      this.proposeNext();
    });
    if (outcome.refused !== undefined) throw new KvError(outcome.refused satisfies KvErrorCode);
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
    const now = this.#context.clock.nowMs();
    if (now - first.proposedMs < reproposeMs) return;
    // The members may have changed since the first check.
    const refusal = first.check();
    if (refusal !== undefined) {
      // An earlier proposal may still be applied, so the outcome is a timeout and not a refusal.
      this.#failFirst(first, first.mayBeInLog ? { code: "timeout", explanation: refusal.explanation } : refusal);
      return;
    }
    if (this.#isRefusedByLeader(first)) {
      const explanation =
        "the leader did not apply this change in time, perhaps because it refused it; check the log of the leader, and the member list before you retry.";
      this.#failFirst(first, { code: "timeout", explanation });
      return;
    }
    const result = this.#context.node.proposeConfChange(first.change);
    if (result.kind !== "accepted") return;
    if (result.replaced === "impossible" && !first.mayBeInLog) {
      this.#failFirst(first, {
        code: "unhealthy",
        explanation: "this change is not possible with the current members; check the member list.",
      });
      return;
    }
    // Raft replaced the entry because another change is not applied yet. So try again soon.
    first.proposedMs = result.replaced === undefined ? now : now - reproposeMs + replacedRetryMs;
    if (result.replaced === undefined) first.mayBeInLog = true;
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

  /** Removes the first change from the queue, and refuses it. */
  #failFirst(first: PendingChange, { code, explanation }: Refusal): void {
    this.#queue.shift();
    first.fail(new KvError(code, { explanation }));
    this.proposeNext();
  }

  /** Tells whether the change with this ID was applied recently. */
  hasApplied(id: bigint): boolean {
    return this.#applied.includes(id);
  }

  /** Called when the entry of a change is applied. Returns its waiter if the change was proposed here. */
  take(id: bigint): { settle(outcome: ChangeOutcome): void } | undefined {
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
    for (const pending of this.#queue.filter(({ mayBeInLog }) => mayBeInLog)) {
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

/** Returns what this member knows about the cluster now. */
export function viewOf({ localId, clock, link, membership }: MemberContext): ReconfigurationView {
  return {
    local: localId,
    members: membership.list(),
    nowMs: clock.nowMs(),
    activeSince: (id) => link.activeSince(id),
  };
}

function refuse(refusal: Refusal | undefined): void {
  if (refusal !== undefined) throw new KvError(refusal.code, { explanation: refusal.explanation });
}

/** Each added member may be removed later, and the cluster keeps its ID for ever. */
function checkRemovedCount(count: number): Refusal | undefined {
  if (count < removedMembersMax) return undefined;
  return {
    code: "tooManyRequests",
    explanation: `this cluster has removed ${count} members, and its snapshots have no room for more; restore a backup into a new cluster.`,
  };
}

/** Clients accept only short errors. */
const shownUrlsMax = 200;

function badUrlsError(urls: readonly string[]): KvError {
  return new KvError("memberBadUrls", {
    explanation: `[${urls.join(", ").slice(0, shownUrlsMax)}]: use http or https URLs with host and port but no path, or unix or unixs URLs; at most 100 URLs with 16 KiB together.`,
  });
}
