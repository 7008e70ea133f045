import { actionOf, isAddition, KvError } from "@quorate/api";
import { hexId, type Job, type MemberId, noMember, LogThrottle } from "@quorate/base";
import type { MemberRecord } from "@quorate/state";
import { isPendingVoter, runningOperation } from "@quorate/datadir";
import type { MemberContext } from "../../context.ts";
import { probe } from "../facts/address-probe.ts";
import { type ChangeRefusal, memberCommand, label } from "../advice.ts";
import type { MembershipChanges } from "./changes.ts";
import { supports } from "../facts/support.ts";
import { healthyAfterMs, type Readiness } from "../facts/readiness.ts";
import { viewOf } from "../2-decision/reconfiguration.ts";

const promotionPollMs = 10;

/** Gives pending voters their votes when they are ready. It keeps no state that another leader would need. */
export class VoterPromoter {
  readonly #readiness: Readiness;
  readonly #context: MemberContext;
  readonly #changes: MembershipChanges;
  readonly #logThrottle: LogThrottle;
  /** For each pending voter, since when it is known here. */
  readonly #sinceMs: Map<MemberId, number> = new Map();
  readonly #job: Job<MemberId>;

  constructor(context: MemberContext, changes: MembershipChanges, readiness: Readiness) {
    this.#context = context;
    this.#changes = changes;
    this.#logThrottle = new LogThrottle(() => context.clock.nowMs());
    this.#readiness = readiness;
    this.#job = context.serviceTasks.job();
  }

  /**
   * Resolves when this member is not a pending voter, and not the only new member of an operation. Several new members may
   * be started one after the other, so none of them waits. Never resolves if this member stops before.
   *
   * @param isExcused ends the wait earlier.
   */
  async whenNotPending(isExcused: () => boolean): Promise<void> {
    const { localId, serviceTasks, storage } = this.#context;
    const isOnlyNewcomer = (): boolean => {
      const edits = runningOperation(storage.stateMachine.extension)?.plan?.edits ?? [];
      const [first, second] = edits.filter(isAddition);
      if (first?.id !== localId || second !== undefined) return false;
      return actionOf(first) === "add" && this.#context.membership.get(localId)?.isLearner === true;
    };
    await serviceTasks.until(
      () => isExcused() || (!isPendingVoter(storage.stateMachine, localId) && !isOnlyNewcomer()),
      promotionPollMs,
    );
  }

  onTick(): void {
    const { clock, membership, storage } = this.#context;
    for (const id of this.#sinceMs.keys()) if (!isPendingVoter(storage.stateMachine, id)) this.#sinceMs.delete(id);
    for (const member of membership.list()) {
      if (!isPendingVoter(storage.stateMachine, member.id)) continue;
      const sinceMs = this.#sinceMs.get(member.id) ?? clock.nowMs();
      this.#sinceMs.set(member.id, sinceMs);
      this.#job.run(() => this.#promote(member, sinceMs), member.id);
    }
  }

  /** @returns the pause before the next attempt. */
  async #promote(member: MemberRecord, sinceMs: number): Promise<number> {
    const { clock, options } = this.#context;
    const obstacle = await this.#attempt(member).catch((error: unknown) => {
      if (error instanceof KvError) return `was not promoted (${error.message})`;
      throw error;
    });
    if (obstacle !== undefined && clock.nowMs() - sinceMs >= healthyAfterMs) this.#warn(member, obstacle);
    return this.#isLeader ? 0 : options.electionMs;
  }

  get #isLeader(): boolean {
    return this.#context.node.role === "leader";
  }

  /** Tries to promote a pending voter. Returns why it is still pending, if this member should log that. */
  async #attempt(member: MemberRecord): Promise<string | undefined> {
    if (!this.#isLeader) return await this.#askLeader(member);
    const { id } = member;
    const before = this.#readiness.whyNotReady(id)?.text;
    if (before !== undefined) return before;
    // An open connection can belong to a frozen process, or to one that listens at another URL.
    const answer = await probe(this.#context, id, member.peerUrls);
    if (!answer.answers) return `does not answer at its peer URLs (${answer.why})`;
    const obstacle = this.#readiness.whyNotReady(id, answer.handshake?.applied)?.text;
    if (obstacle === undefined) await this.#changes.proposePromotion(id, () => this.#checkReady(id));
    return obstacle;
  }

  #checkReady(id: MemberId): ChangeRefusal | undefined {
    const why = this.#readiness.whyNotReady(id);
    return why && { code: "learnerNotReady", explanation: `Member ${hexId(id)} ${why.text}.` };
  }

  /**
   * Asks for the promotion if the leader runs etcd. Such a leader does not know pending voters,
   * and promotes only on request, by etcd's rule.
   */
  async #askLeader(member: MemberRecord): Promise<string | undefined> {
    const { clock, lead, link, localId, options } = this.#context;
    if (lead === noMember || supports(this.#context, lead, "pending-voters")) {
      return member.id === localId ? "waits for the leader, whose log says why" : undefined;
    }
    const sinceMs = link.activeSince(member.id === localId ? lead : member.id);
    if (member.name === "" || sinceMs === 0 || clock.nowMs() - sinceMs < options.electionMs) return "is not connected";
    const answer = await probe(this.#context, member.id, member.peerUrls);
    if (!answer.answers) return `does not answer at its peer URLs (${answer.why})`;
    if (answer.handshake?.fence !== undefined) return "is fenced";
    await this.#changes.promote(member.id);
    return undefined;
  }

  #warn(member: MemberRecord, obstacle: string): void {
    if (this.#context.serviceTasks.isStopped || !this.#logThrottle.passes(`${member.id} ${obstacle}`)) return;
    const remove = memberCommand(viewOf(this.#context), "remove", member);
    this.#context.logger.log("warn", "an added member has no vote yet", {
      "member-id": hexId(member.id),
      "peer-urls": [...member.peerUrls],
      reason: `member ${label(member)} ${obstacle}`,
      advice: `it gets its vote when it runs at these URLs and has caught up; to undo the addition, run ${remove}`,
    });
  }
}
