import { KvError } from "@quorate/api";
import { hexId, invariant, LogLimit, type MemberId, plural, shareOfCallMs } from "@quorate/base";
import { ConfChangeType } from "@quorate/raft";
import { changeContext, type MemberRecord, parseVersion } from "@quorate/state";
import { checkedPeerUrls, isPeerUrlOfEtcd34, isPendingVoter } from "@quorate/datadir";
import type { MemberContext } from "../../context.ts";
import { type Addition, additionFacts, checkAddition, decideAddition } from "../2-decision/additions.ts";
import { badUrls, refuseChange, toChangeError, tooManyChanges } from "../2-decision/change-refusals.ts";
import { checkPending, checkRemovedCount, marginAfterAddition, newMemberId } from "../2-decision/capacity.ts";
import { checkPromotion, decidePromotion, promotionFacts, promotionWaitMs } from "../2-decision/promotions.ts";
import { checkLastVoter, checkRemove, isPromotionNear, viewOf } from "../2-decision/reconfiguration.ts";
import { checkUnchanged, judgeUpdate, silentVoters } from "../2-decision/updates.ts";
import { type ChangeCaller, type ChangeCheck, type ChangeParts, changesMax } from "../3-proposal/change-queue.ts";
import type { ChangeRefusal } from "../advice.ts";
import type { Readiness } from "../facts/readiness.ts";
import { promoteAtLeader } from "./promotion-forwarding.ts";

/**
 * Handles requests for a single membership change: gathers the facts, asks for the decision, waits, and proposes. All
 * methods reject with a `KvError` that explains itself, or with an `AbortError` if the caller's signal fired.
 */
export class MembershipChanges {
  readonly #context: MemberContext;
  readonly #parts: ChangeParts;
  readonly #log: LogLimit;
  readonly #readiness: Readiness;
  /** Number of requests that wait for other members outside the queue. */
  #waiting = 0;

  constructor(context: MemberContext, parts: ChangeParts, readiness: Readiness) {
    this.#context = context;
    this.#parts = parts;
    this.#log = new LogLimit(context.logger, context.clock);
    this.#readiness = readiness;
  }

  /** etcd's `MemberAdd`. Returns the new member as the caller asked for it, even if it is a pending voter. */
  async add(urls: readonly string[], isLearner: boolean, caller: ChangeCaller = {}): Promise<MemberRecord> {
    const peerUrls = this.#checkUrls(urls);
    refuseChange(checkRemovedCount(this.#context.membership.removedCount));
    const isRoleFixed = isLearner || this.#context.options.memberAddPolicy === "immediate";
    for (let attempt = 1; ; attempt++) {
      try {
        return await this.#add(peerUrls, isLearner ? "learner" : "voter", caller);
      } catch (error) {
        // Another change has come first, so another role may fit now.
        const isOvertaken =
          error instanceof KvError && (error.code === "tooManyLearners" || error.reason === "MEMBERS_CHANGED");
        if (!isOvertaken || isRoleFixed || attempt === 3) throw error;
      }
    }
  }

  /** Adds a running machine as a pending voter, even if a voter is missing. Ignores `--member-add-policy`. */
  async addPending(urls: readonly string[]): Promise<MemberRecord> {
    const peerUrls = this.#checkUrls(urls);
    refuseChange(checkRemovedCount(this.#context.membership.removedCount));
    return await this.#add(peerUrls, "pending-voter", {});
  }

  /** Adds a running machine as a spare, even if a voter is missing. */
  async addSpare(urls: readonly string[]): Promise<MemberRecord> {
    refuseChange(checkRemovedCount(this.#context.membership.removedCount));
    return await this.#add(this.#checkUrls(urls), "spare", {});
  }

  /** Returns why no pending voter can be added. @param leaving a member that the caller will remove before. */
  whyNoPending(leaving?: MemberId): ChangeRefusal | undefined {
    return checkPending(this.#context, leaving);
  }

  async #add(peerUrls: readonly string[], wanted: Addition["role"], caller: ChangeCaller): Promise<MemberRecord> {
    for (let hasWaited = false; ; hasWaited = true) {
      const decision = decideAddition(wanted, additionFacts(this.#context, peerUrls), hasWaited);
      if (decision.kind === "refuse") throw toChangeError(decision.refusal);
      if (decision.kind === "add") return await this.#proposeAddition(peerUrls, decision, caller);
      invariant(!hasWaited, "an addition waits twice");
      await this.#catchUp(caller);
    }
  }

  async #proposeAddition(peerUrls: readonly string[], addition: Addition, caller: ChangeCaller): Promise<MemberRecord> {
    const { role, obstacle } = addition;
    const probed = obstacle && (await this.#counted(() => silentVoters(this.#context, caller.deadlineMs)));
    const check: ChangeCheck = () =>
      checkAddition(viewOf(this.#context), addition, probed?.ids) ?? checkUnchanged(this.#context, probed?.judgedFor);
    refuseChange(check());
    const id = newMemberId(this.#context, peerUrls);
    const member: MemberRecord = { id, peerUrls, isLearner: role !== "voter", name: "", clientUrls: [] };
    const type = member.isLearner ? ConfChangeType.addLearnerNode : ConfChangeType.addNode;
    const context = changeContext(member);
    const judged = probed === undefined ? {} : { judgedFor: probed.judgedFor };
    const ofRole = role === "pending-voter" ? { isPending: true } : role === "spare" ? { isSpare: true } : judged;
    const marks = { ...ofRole, learnersMax: this.#context.options.learnersMax };
    const isInForce = (): boolean => this.#context.membership.get(id) !== undefined;
    const margin = marginAfterAddition(viewOf(this.#context));
    await this.#parts.queue.propose({ type, nodeId: id, context, marks, peerUrls, check, isInForce }, caller);
    if (role === "voter") {
      const until = margin < 0 ? "has no quorum" : `can lose ${margin} more ${plural(margin, "member")}`;
      this.#log.log("warn", "added a voter that does not run yet", {
        "added-peer-id": hexId(id),
        effect: `until it runs, the cluster ${until}`,
        reason: obstacle?.explanation ?? "--member-add-policy is immediate",
      });
    }
    return { ...member, isLearner: role === "learner" || role === "spare" };
  }

  async remove(id: MemberId, caller: ChangeCaller = {}): Promise<void> {
    const rule = this.#context.options.strictReconfigCheck ? checkRemove : checkLastVoter;
    const check: ChangeCheck = () => rule(viewOf(this.#context), id);
    if (check()?.reason === "LAST_VOTER" && isPromotionNear(viewOf(this.#context))) await this.#catchUp(caller);
    refuseChange(check());
    if (id === this.#context.lead) await this.#counted(() => this.#parts.leadership.transferFrom(id));
    const isInForce = (): boolean => this.#context.membership.isRemoved(id);
    await this.#parts.queue.propose({ type: ConfChangeType.removeNode, nodeId: id, check, isInForce }, caller);
  }

  /** Changes the peer URLs of a member. With the strict check, it refuses URLs at which no quorum would answer. */
  async update(id: MemberId, urls: readonly string[], caller: ChangeCaller = {}): Promise<void> {
    const { clock, options, requestTimeoutMs } = this.#context;
    const peerUrls = this.#checkUrls(urls);
    if (!options.strictReconfigCheck) return await this.recordUrls(id, peerUrls, caller);
    for (const deadlineMs = clock.nowMs() + requestTimeoutMs; ; await this.#parts.queue.pause(20, caller)) {
      try {
        return await this.#judgeAndUpdate(id, peerUrls, caller);
      } catch (error) {
        const isOvertaken = error instanceof KvError && error.reason === "MEMBERS_CHANGED";
        if (!isOvertaken || clock.nowMs() >= deadlineMs) throw error;
      }
    }
  }

  async #judgeAndUpdate(id: MemberId, peerUrls: readonly string[], caller: ChangeCaller): Promise<void> {
    this.#parts.queue.checkWanted(caller);
    const decision = await this.#counted(() => judgeUpdate(this.#context, id, peerUrls, caller.deadlineMs));
    if (decision.kind === "answers") return await this.recordUrls(id, peerUrls, caller);
    if (decision.kind === "refused")
      throw toChangeError(checkUnchanged(this.#context, decision.judgedFor) ?? decision.refusal);
    await this.recordUrls(id, peerUrls, caller, decision.judgedFor);
    if (decision.warning === undefined) return;
    const advice = decision.warning;
    this.#log.log("warn", "updated a member that does not run at its new peer URLs", { advice });
  }

  /** Changes peer URLs that the caller has checked. @param judgedFor see `UpdateDecision`. */
  recordUrls(id: MemberId, peerUrls: readonly string[], caller: ChangeCaller = {}, judgedFor?: number): Promise<void> {
    const type = ConfChangeType.updateNode;
    const context = changeContext({ id, peerUrls, isLearner: false, name: "", clientUrls: [] });
    const marks = judgedFor === undefined ? {} : { judgedFor };
    const check: ChangeCheck = () => checkUnchanged(this.#context, judgedFor);
    const isInForce = (): boolean => this.#context.membership.get(id)?.peerUrls.join() === peerUrls.join();
    return this.#parts.queue.propose({ type, nodeId: id, context, marks, peerUrls, check, isInForce }, caller);
  }

  /**
   * Promotes a learner, or a pending voter before its automatic promotion. A follower forwards the request to the
   * leader.
   */
  async promote(id: MemberId, caller: ChangeCaller = {}): Promise<void> {
    const here = (): Promise<void> => this.promoteAsLeader(id, caller);
    await this.#counted(() => promoteAtLeader(this.#context, this.#parts, this.#log, id, caller, here));
  }

  /** Like `promote`, but a follower refuses. */
  async promoteAsLeader(id: MemberId, caller: ChangeCaller = {}): Promise<void> {
    const { clock, node, options, storage } = this.#context;
    // The learner may have been added at another member, which can apply a committed entry earlier than the leader.
    const awaitedIndex = this.#context.membership.get(id) === undefined ? node.commit : 0;
    while (node.applied < awaitedIndex) await this.#parts.queue.pause(10, caller);
    const isStrict = options.strictReconfigCheck || isPendingVoter(storage.stateMachine, id);
    const facts = () => promotionFacts(this.#context, this.#readiness, id);
    const check: ChangeCheck = () => checkPromotion(facts(), isStrict);
    const startedMs = clock.nowMs();
    const limitMs = this.#promotionWaitMs(caller);
    for (let waitedMs = 0; ; waitedMs = clock.nowMs() - startedMs) {
      const decision = decidePromotion(facts(), isStrict, waitedMs, limitMs);
      if (decision.kind === "not-leader") throw new KvError("notLeader");
      if (decision.kind === "refuse") throw toChangeError(decision.refusal);
      if (decision.kind === "promote") return await this.proposePromotion(id, check, caller);
      await this.#parts.queue.pause(20, caller);
    }
  }

  /** Promotes a learner that has just passed `check`. */
  async proposePromotion(id: MemberId, check: ChangeCheck, caller: ChangeCaller = {}): Promise<void> {
    const wasPending = isPendingVoter(this.#context.storage.stateMachine, id);
    const context = changeContext({ id, peerUrls: [], isLearner: true, name: "", clientUrls: [] }, true);
    const isInForce = (): boolean => this.#context.membership.get(id)?.isLearner === false;
    try {
      await this.#parts.queue.propose({ type: ConfChangeType.addNode, nodeId: id, context, check, isInForce }, caller);
    } catch (error) {
      // The automatic promotion and a requested one can overtake each other.
      if (!wasPending || !isInForce()) throw error;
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

  #promotionWaitMs({ deadlineMs }: ChangeCaller): number {
    return Math.min(promotionWaitMs, shareOfCallMs(deadlineMs, this.#context.clock.nowMs()));
  }

  /** Waits until the last changes of the cluster are applied here, and for a promotion that is near. */
  async #catchUp(caller: ChangeCaller): Promise<void> {
    const { clock } = this.#context;
    const { queue, requests } = this.#parts;
    const deadlineMs = clock.nowMs() + this.#promotionWaitMs(caller);
    await this.#counted(async () => {
      await requests.whenLinearizable();
      while (isPromotionNear(viewOf(this.#context)) && clock.nowMs() < deadlineMs) await queue.pause(20, caller);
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
}
