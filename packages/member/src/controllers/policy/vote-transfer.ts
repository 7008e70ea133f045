import { isByPolicy, type Operation, quorumOf } from "@quorate/api";
import { type MemberId, sleepOn, type Timer } from "@quorate/base";
import { isSpare, storedOperations } from "@quorate/datadir";
import type { RunPhase } from "../../peer-rpc/methods.ts";
import type { MemberContext } from "../../context.ts";
import { shutdownLimits } from "./shutdown-limits.ts";
import type { Policy } from "./policy.ts";

/** Lets a member that starts or stops wait until the leader has moved the votes. `wait-decision.ts` has the leader's rules. */
export class VoteTransfer {
  readonly #context: MemberContext;
  readonly #policy: Pick<Policy, "areVotesSettled">;
  #phase: RunPhase;
  /** Whether `beforeStop` has stopped waiting. */
  #hasEnded = false;

  constructor(context: MemberContext, policy: Pick<Policy, "areVotesSettled">) {
    this.#context = context;
    this.#policy = policy;
    // A member gets the list of the others only at the start at which it joins.
    this.#phase = context.storage.remotes.length > 0 ? "new" : "restarted";
  }

  get #isOver(): boolean {
    return this.#hasEnded || this.#context.serviceTasks.isStopped;
  }

  /**
   * Waits until this spare has any vote that is due. Call this after the member has published its attributes. Never
   * resolves if the member stops before.
   */
  async beforeReady(): Promise<void> {
    const { localId, membership, options, storage } = this.#context;
    const mayGetVote = isSpare(storage.stateMachine, localId) || membership.halfOf(localId) === "incoming";
    if (options.reserve !== "spare" || !mayGetVote) return;
    await this.#askWhile(() => true);
    if (this.#isOver) await new Promise<never>(() => undefined);
  }

  /**
   * Delays a shutdown until the leader has moved this member's vote. It waits for up to one grace period, and longer
   * while votes move, because a stop during that change can lose the quorum.
   */
  async beforeStop(): Promise<void> {
    const { clock, link, localId, membership, options, storage } = this.#context;
    const runs = (id: MemberId): boolean => id === localId || link.activeSince(id) > 0;
    const mayChange = (): boolean => {
      const { voters, learners } = membership.confState();
      const { lead } = this.#context;
      // Only the leader knows whether a spare runs. A new one may have no connection to this member yet.
      const hasSpare = membership.joint !== undefined || learners.some((id) => isSpare(storage.stateMachine, id));
      return hasSpare && ((lead !== localId && runs(lead)) || voters.filter(runs).length >= quorumOf(voters.length));
    };
    if (options.reserve !== "spare" || !mayChange()) return;
    this.#phase = "stopping";
    const lastAction = (): Operation | undefined =>
      storedOperations(storage.stateMachine.extension).findLast(isByPolicy);
    await new Promise<void>((resolve, reject) => {
      const wait = (periods: number, before: Operation | undefined): Timer =>
        clock.startTimer(shutdownLimits.graceMs, () => {
          const action = lastAction();
          const isMoving = action?.state === "running" || action?.id !== before?.id || action?.state !== before?.state;
          if (isMoving && periods < shutdownLimits.votePeriodsMax) timer = wait(periods + 1, action);
          else resolve();
        });
      let timer = wait(1, lastAction());
      this.#askWhile(mayChange)
        .finally(() => timer.cancel())
        .then(resolve, reject);
    });
    this.#hasEnded = true;
  }

  async #askWhile(isUseful: () => boolean): Promise<void> {
    const { clock, options } = this.#context;
    while (!this.#isOver && isUseful() && !(await this.#areSettled())) await sleepOn(clock, options.heartbeatMs);
  }

  async #areSettled(): Promise<boolean> {
    const { clusterId, identity, lead, localId: id, rpc, membership } = this.#context;
    const { runId } = identity;
    const phase = this.#phase;
    if (lead === id) return await this.#policy.areVotesSettled(id, runId, phase);
    const urls = membership.get(lead)?.peerUrls;
    if (urls === undefined) return false;
    const result = await rpc.call(urls, "votes", { clusterId, id, runId, phase });
    // A leader of etcd moves no vote for this member.
    return result.kind === "unimplemented" || (result.kind === "answer" && result.value.areSettled);
  }
}
