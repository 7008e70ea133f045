import { forAnyShell, hasErrorText, KvError, quorumOf } from "@quorate/api";
import { hexId, LogLimit, type MemberId, plural, type Signal } from "@quorate/base";
import { ConfChangeType } from "@quorate/raft";
import { changeContext, type MemberRecord, parseVersion } from "@quorate/state";
import type { MemberContext } from "../../context.ts";
import type { Leadership } from "../../elections/leadership.ts";
import type { Requests } from "../../requests/requests.ts";
import {
  checkKeepsQuorum,
  checkPending,
  checkRemovedCount,
  marginAfterAddition,
  newMemberId,
  learnerSlotOf,
} from "../2-decision/additions.ts";
import type { ChangeRefusal } from "../advice.ts";
import { type ChangeQueue, type ChangeSignal, changesMax } from "../3-proposal/change-queue.ts";
import {
  appliedRefusal,
  badUrls,
  learnerBehind,
  neededLearner,
  refuseChange,
  toChangeError,
  tooManyChanges,
  urlHolder,
} from "../2-decision/change-refusals.ts";
import { checkedPeerUrls, isPeerUrlOfEtcd34 } from "../../../records/member-data.ts";
import { isPendingVoter } from "../../../records/pending-voters.ts";
import {
  checkAdd,
  checkLastVoter,
  checkPromote,
  checkRemove,
  isReachable,
  learnerReadyShare,
  viewOf,
  voters,
} from "../2-decision/reconfiguration.ts";
import type { Readiness } from "../facts/readiness.ts";
import { checkUnchanged, judgeUpdate, silentVoters } from "../2-decision/updates.ts";

/** Time for which a request waits until a running learner is ready or promoted. Tools give up after 5 s. */
const promotionWaitMs = 3000;

type Role = "voter" | "pending-voter" | "learner" | "spare";

/**
 * Handles changes of members that clients request. All methods reject with a `KvError` that explains itself, or with an
 * `AbortError` if the signal fired.
 */
export class MembershipChanges {
  readonly #queue: ChangeQueue;
  readonly #context: MemberContext;
  readonly #requests: Pick<Requests, "whenLinearizable">;
  readonly #leadership: Pick<Leadership, "moveFrom" | "untilChange">;
  readonly #readiness: Readiness;
  readonly #log: LogLimit;
  /** Number of requests that wait for other members outside the queue. */
  #waiting = 0;

  constructor(
    context: MemberContext,
    queue: ChangeQueue,
    requests: Pick<Requests, "whenLinearizable">,
    leadership: Pick<Leadership, "moveFrom" | "untilChange">,
    readiness: Readiness,
  ) {
    this.#readiness = readiness;
    this.#leadership = leadership;
    this.#context = context;
    this.#requests = requests;
    this.#log = new LogLimit(context.logger, context.clock);
    this.#queue = queue;
  }

  /** etcd's `MemberAdd`. Returns the new member as the caller asked for it, even if it is a pending voter. */
  async add(urls: readonly string[], isLearner: boolean, signal?: Signal): Promise<MemberRecord> {
    const peerUrls = this.#checkUrls(urls);
    refuseChange(checkRemovedCount(this.#context.membership.removedCount));
    if (isLearner) return await this.#addLearner(peerUrls, signal);
    if (this.#context.options.memberAddPolicy === "immediate") {
      return await this.#add(peerUrls, "voter", () => this.#checkAdd(false), signal);
    }
    for (let attempt = 1; ; attempt++) {
      try {
        return await this.#addVoter(peerUrls, signal);
      } catch (error) {
        // Another change has come first.
        const isOvertaken =
          error instanceof KvError && (error.code === "tooManyLearners" || error.reason === "MEMBERS_CHANGED");
        if (!isOvertaken || attempt === 3) throw error;
      }
    }
  }

  /**
   * Adds a machine that runs as a pending voter, also while a voter is missing. Ignores `--member-add-policy`. Refuses if
   * `whyNoPending` returns a reason.
   */
  async addPending(urls: readonly string[], signal?: Signal): Promise<MemberRecord> {
    const peerUrls = this.#checkUrls(urls);
    refuseChange(checkRemovedCount(this.#context.membership.removedCount) ?? this.whyNoPending());
    return await this.#add(peerUrls, "pending-voter", () => undefined, signal);
  }

  /** Adds a machine that runs as a spare, also while a voter is missing. */
  async addSpare(urls: readonly string[]): Promise<MemberRecord> {
    refuseChange(checkRemovedCount(this.#context.membership.removedCount));
    return await this.#add(this.#checkUrls(urls), "spare", () => undefined, undefined);
  }

  /** Returns why no pending voter can be added. @param leaving a member that the caller will remove before. */
  whyNoPending(leaving?: MemberId): ChangeRefusal | undefined {
    return checkPending(this.#context, leaving);
  }

  #checkAdd(isLearner: boolean, nowMs?: number): ChangeRefusal | undefined {
    return this.#context.options.strictReconfigCheck ? checkAdd(viewOf(this.#context, nowMs), isLearner) : undefined;
  }

  async #addLearner(peerUrls: readonly string[], signal: Signal | undefined): Promise<MemberRecord> {
    const check = (): ChangeRefusal | undefined => this.#checkAdd(true);
    refuseChange(check());
    if (this.#isPromotionNear() && learnerSlotOf(this.#context) !== "free") await this.#catchUp(signal);
    return await this.#add(peerUrls, "learner", check, signal);
  }

  async #addVoter(peerUrls: readonly string[], signal: Signal | undefined): Promise<MemberRecord> {
    // A pending voter does not change the quorum, so the age of the connections does not matter.
    const checkConnected = (): ChangeRefusal | undefined => this.#checkAdd(false, Number.POSITIVE_INFINITY);
    const isTaken = (): boolean => urlHolder(this.#context.membership.list(), peerUrls) !== undefined;
    refuseChange(checkConnected());
    const isPlain = learnerSlotOf(this.#context) === "free" && this.whyNoPending() === undefined;
    if (!isTaken() && !isPlain) await this.#catchUp(signal);
    // The members refuse a URL that is taken when they apply the entry, and with etcd's error.
    if (isTaken()) refuseChange(this.#checkAdd(false));
    const obstacle = this.whyNoPending();
    if (obstacle === undefined || isTaken()) return await this.#add(peerUrls, "pending-voter", checkConnected, signal);
    if (learnerSlotOf(this.#context) === "crowded") {
      refuseChange(checkKeepsQuorum(viewOf(this.#context), obstacle) ?? { ...obstacle, code: "notEnoughStarted" });
    }
    const { ids: silent, judgedFor } = await this.#counted(() => silentVoters(this.#context));
    const check = (): ChangeRefusal | undefined =>
      this.#checkAdd(false) ??
      checkKeepsQuorum({ ...viewOf(this.#context), silent }, obstacle) ??
      checkUnchanged(this.#context, judgedFor);
    return await this.#add(peerUrls, "voter", check, signal, { why: obstacle.explanation, judgedFor });
  }

  async #add(
    peerUrls: readonly string[],
    role: Role,
    check: () => ChangeRefusal | undefined,
    signal: Signal | undefined,
    { why, ...judged }: { readonly why: string; readonly judgedFor?: number } = {
      why: "--member-add-policy is immediate",
    },
  ): Promise<MemberRecord> {
    refuseChange(check());
    const id = newMemberId(this.#context, peerUrls);
    const member: MemberRecord = { id, peerUrls, isLearner: role !== "voter", name: "", clientUrls: [] };
    const type = member.isLearner ? ConfChangeType.addLearnerNode : ConfChangeType.addNode;
    const context = changeContext(member);
    const marks = role === "pending-voter" ? { isPending: true } : role === "spare" ? { isSpare: true } : judged;
    const isInForce = (): boolean => this.#context.membership.get(id) !== undefined;
    const margin = marginAfterAddition(viewOf(this.#context));
    await this.#queue.propose({ type, nodeId: id, context, marks, peerUrls, check, isInForce }, signal);
    if (role === "voter") {
      const until = margin < 0 ? "has no quorum" : `can lose ${margin} more ${plural(margin, "member")}`;
      this.#log.log("warn", "added a voter that does not run yet", {
        "added-peer-id": hexId(id),
        effect: `until it runs, the cluster ${until}`,
        reason: why,
      });
    }
    return { ...member, isLearner: role === "learner" || role === "spare" };
  }

  /** Tells whether a pending voter runs. Tools make their next change as soon as it answers. */
  #isPromotionNear(): boolean {
    const view = viewOf(this.#context);
    return view.pending?.some((id) => isReachable(view, id)) === true;
  }

  /** Waits until the last changes of the cluster are applied here, and for a promotion that is near. */
  async #catchUp(signal: Signal | undefined): Promise<void> {
    const { clock } = this.#context;
    const deadlineMs = clock.nowMs() + promotionWaitMs;
    await this.#counted(async () => {
      await this.#requests.whenLinearizable();
      while (this.#isPromotionNear() && clock.nowMs() < deadlineMs) await this.#pause(20, signal);
    });
  }

  async #counted<T>(wait: () => Promise<T>): Promise<T> {
    if (this.#waiting >= changesMax) throw toChangeError(tooManyChanges(viewOf(this.#context), changesMax));
    this.#waiting += 1;
    try {
      return await wait();
    } finally {
      this.#waiting -= 1;
    }
  }

  /** Returns the sorted URLs. @throws KvError if a member could not use them. */
  #checkUrls(urls: readonly string[]): string[] {
    const peerUrls = checkedPeerUrls(urls);
    if (peerUrls === undefined) throw toChangeError(badUrls(urls));
    if (parseVersion(this.#context.membership.clusterVersion)?.minor === 4 && !peerUrls.every(isPeerUrlOfEtcd34)) {
      const explanation = "members of etcd 3.4 cannot parse these URLs; use the form unix://NAME:PORT.";
      throw new KvError("memberBadUrls", { explanation });
    }
    return peerUrls;
  }

  async remove(id: MemberId, signal?: Signal): Promise<void> {
    const check = (): ChangeRefusal | undefined => {
      const view = viewOf(this.#context);
      return this.#context.options.strictReconfigCheck ? checkRemove(view, id) : checkLastVoter(view, id);
    };
    if (check()?.reason === "LAST_VOTER" && this.#isPromotionNear()) await this.#catchUp(signal);
    refuseChange(check());
    if (id === this.#context.lead) await this.#counted(() => this.#leadership.moveFrom(id));
    const isInForce = (): boolean => this.#context.membership.isRemoved(id);
    await this.#queue.propose({ type: ConfChangeType.removeNode, nodeId: id, check, isInForce }, signal);
  }

  /** Refuses URLs at which no quorum would answer. */
  async update(id: MemberId, urls: readonly string[], signal?: Signal): Promise<void> {
    const { clock, options, requestTimeoutMs } = this.#context;
    const peerUrls = this.#checkUrls(urls);
    if (!options.strictReconfigCheck) return await this.recordUrls(id, peerUrls, undefined, signal);
    for (const deadlineMs = clock.nowMs() + requestTimeoutMs; ; await this.#pause(20, signal)) {
      try {
        return await this.#judgeAndUpdate(id, peerUrls, signal);
      } catch (error) {
        if (!(error instanceof KvError && error.reason === "MEMBERS_CHANGED") || clock.nowMs() >= deadlineMs)
          throw error;
      }
    }
  }

  async #judgeAndUpdate(id: MemberId, peerUrls: readonly string[], signal: Signal | undefined): Promise<void> {
    this.#queue.checkWanted(signal);
    const verdict = await this.#counted(() => judgeUpdate(this.#context, id, peerUrls));
    if (verdict.kind === "answers") return await this.recordUrls(id, peerUrls, undefined, signal);
    if (verdict.kind === "refused")
      throw toChangeError(checkUnchanged(this.#context, verdict.judgedFor) ?? verdict.refusal);
    await this.recordUrls(id, peerUrls, verdict.judgedFor, signal);
    if (verdict.warning === undefined) return;
    this.#log.log("warn", "updated a member that does not run at its new peer URLs", {
      advice: forAnyShell(verdict.warning),
    });
  }

  /** Changes peer URLs that the caller has checked. @param judgedFor see `UpdateVerdict`. */
  async recordUrls(id: MemberId, peerUrls: readonly string[], judgedFor?: number, signal?: Signal): Promise<void> {
    const member: MemberRecord = { id, peerUrls, isLearner: false, name: "", clientUrls: [] };
    const context = changeContext(member);
    const marks = judgedFor === undefined ? {} : { judgedFor };
    const check = (): ChangeRefusal | undefined => checkUnchanged(this.#context, judgedFor);
    const isInForce = (): boolean => this.#context.membership.get(id)?.peerUrls.join() === peerUrls.join();
    await this.#queue.propose(
      { type: ConfChangeType.updateNode, nodeId: id, context, marks, peerUrls, check, isInForce },
      signal,
    );
  }

  /** Promotes a learner, or a pending voter before its time. A follower forwards the request to the leader. */
  async promote(id: MemberId, signal?: ChangeSignal): Promise<void> {
    await this.#counted(() => this.#promote(id, signal));
  }

  async #promote(id: MemberId, signal: ChangeSignal | undefined): Promise<void> {
    const deadlineMs = this.#context.clock.nowMs() + this.#context.requestTimeoutMs;
    const wasLearner = this.#context.membership.get(id)?.isLearner === true;
    for (let isInDoubt = false; ; ) {
      this.#queue.checkWanted(signal);
      // The last leader may have made the change without answering. Only a current list of members tells.
      if (isInDoubt && wasLearner && this.#context.membership.get(this.#context.lead) !== undefined) {
        await this.#requests.whenLinearizable().catch(() => undefined);
        if (this.#context.membership.get(id)?.isLearner === false) return;
      }
      const lead = this.#context.lead;
      if (lead === this.#context.localId) return await this.promoteAsLeader(id, signal);
      const leader = this.#context.membership.get(lead);
      if (leader !== undefined) {
        // The leader checks the user again, and cannot see the certificate of the client.
        if (this.#context.storage.machine.auth.isEnabled && signal?.token === undefined) throw new KvError("notLeader");
        const outcome = await this.#forwardPromotion(leader, id, deadlineMs, signal?.token);
        if (outcome === "promoted") return;
        isInDoubt = true;
      }
      if (this.#context.clock.nowMs() >= deadlineMs) throw new KvError(leader === undefined ? "noLeader" : "timeout");
      await this.#pause(100, signal);
    }
  }

  /** Promotes by etcd's rule. A learner that the new quorum would need must also be ready. */
  async promoteAsLeader(id: MemberId, signal?: Signal): Promise<void> {
    if (this.#context.membership.get(id) === undefined) await this.#whenApplied(signal);
    const status = this.#context.node.status();
    if (status.role !== "leader") throw new KvError("notLeader");
    const learner = status.progress.find((progress) => progress.id === id);
    if (learner === undefined) throw toChangeError(appliedRefusal(this.#context, "memberNotFound", id));
    const leaderMatch = status.progress.find((progress) => progress.id === this.#context.localId)?.match ?? 0;
    if (learner.match < leaderMatch * learnerReadyShare) {
      const refusal = learnerBehind(viewOf(this.#context), id, { match: learner.match, leaderMatch });
      // etcd gives this error also for a voter that lags behind.
      const { explanation } = learner.isLearner ? refusal : appliedRefusal(this.#context, "memberNotLearner", id);
      throw toChangeError({ ...refusal, explanation });
    }
    const isStrict = this.#context.options.strictReconfigCheck || isPendingVoter(this.#context.storage.machine, id);
    if (!isStrict) return await this.#proposePromotion(id, () => undefined, signal);
    const { clock } = this.#context;
    refuseChange(checkPromote(viewOf(this.#context), id));
    const deadlineMs = clock.nowMs() + promotionWaitMs;
    while (this.#checkNeeded(id) !== undefined && clock.nowMs() < deadlineMs) await this.#pause(20, signal);
    if (this.#context.node.role !== "leader") throw new KvError("notLeader");
    await this.#proposePromotion(id, () => checkPromote(viewOf(this.#context), id) ?? this.#checkNeeded(id), signal);
  }

  /** Refuses a learner for which each write would have to wait after its promotion. Only a leader can tell. */
  #checkNeeded(id: MemberId): ChangeRefusal | undefined {
    const { membership, node } = this.#context;
    const learner = membership.get(id);
    if (node.role !== "leader" || learner?.isLearner !== true) return undefined;
    const now = voters(membership.list());
    if (now.filter((voter) => this.#readiness.isHealthy(voter.id)).length >= quorumOf(now.length + 1)) return undefined;
    const why = this.#readiness.whyNotReady(id);
    return why && neededLearner(viewOf(this.#context), learner, why.text);
  }

  /** Promotes a learner unless `obstacle` returns a reason at the time of the proposal. */
  async promoteIf(id: MemberId, obstacle: () => string | undefined): Promise<void> {
    const check = (): ChangeRefusal | undefined => {
      const why = obstacle();
      return why === undefined ? undefined : { code: "learnerNotReady", explanation: `Member ${hexId(id)} ${why}.` };
    };
    await this.#proposePromotion(id, check, undefined);
  }

  async #proposePromotion(
    id: MemberId,
    check: () => ChangeRefusal | undefined,
    signal: Signal | undefined,
  ): Promise<void> {
    refuseChange(check());
    const wasPending = isPendingVoter(this.#context.storage.machine, id);
    const context = changeContext({ id, peerUrls: [], isLearner: true, name: "", clientUrls: [] }, true);
    const isInForce = (): boolean => this.#context.membership.get(id)?.isLearner === false;
    try {
      await this.#queue.propose({ type: ConfChangeType.addNode, nodeId: id, context, check, isInForce }, signal);
    } catch (error) {
      // The automatic promotion and a requested one can overtake each other.
      if (!wasPending || !isInForce()) throw error;
    }
  }

  /** The learner may have been added at another member, which can apply a committed entry earlier than the leader. */
  async #whenApplied(signal: Signal | undefined): Promise<void> {
    const { node } = this.#context;
    const { commit } = node;
    while (node.applied < commit) await this.#pause(10, signal);
  }

  async #forwardPromotion(
    leader: MemberRecord,
    id: MemberId,
    deadlineMs: number,
    token?: string,
  ): Promise<"promoted" | "retry"> {
    const context = this.#context;
    const leftMs = Math.max(1, deadlineMs - context.clock.nowMs());
    const wasPending = isPendingVoter(context.storage.machine, id);
    let answer: { readonly status: number; readonly body: string } | undefined;
    try {
      answer = await this.#leadership.untilChange(context.directory.promote(leader.peerUrls, id, leftMs, token));
    } catch (error) {
      this.#log.log("warn", "failed to forward a promotion to the leader", { error: String(error) });
      return "retry";
    }
    if (answer === undefined) return "retry";
    // The answer has only etcd's text, so this member explains it with its own knowledge.
    if (answer.status === 200) return "promoted";
    if (answer.status === 404) throw toChangeError(appliedRefusal(context, "memberNotFound", id));
    if (answer.status === 412) {
      const isBehind = hasErrorText(answer.body, "learnerNotReady");
      if (!isBehind && wasPending) return "promoted";
      const isVoter = !isBehind || context.membership.get(id)?.isLearner === false;
      const refusal = isVoter ? appliedRefusal(context, "memberNotLearner", id) : learnerBehind(viewOf(context), id);
      throw toChangeError({ ...refusal, code: isBehind ? "learnerNotReady" : "memberNotLearner" });
    }
    if (!hasErrorText(answer.body, "notEnoughStarted")) return "retry";
    const refusal = checkPromote(viewOf(context), id);
    // Otherwise this member knows of a start that the leader did not know yet.
    if (refusal?.code === "notEnoughStarted") throw toChangeError(refusal);
    return "retry";
  }

  async #pause(ms: number, signal: Signal | undefined): Promise<void> {
    this.#queue.checkWanted(signal);
    await new Promise<void>((resolve) => this.#context.clock.startTimer(ms, resolve));
  }
}
