/** Only the leader knows the progress of a learner. So a follower forwards the request for a promotion, not its entry. */
import { hasErrorText, KvError } from "@quorate/api";
import type { LogLimit, MemberId } from "@quorate/base";
import { isPendingVoter } from "@quorate/datadir";
import type { PromoteAnswer } from "../../options.ts";
import type { MemberContext } from "../../context.ts";
import { appliedRefusal, learnerBehind, toChangeError } from "../2-decision/change-refusals.ts";
import { checkPromote, viewOf } from "../2-decision/reconfiguration.ts";
import type { ChangeCaller, ChangeParts } from "../3-proposal/change-queue.ts";

/** Asks each leader until one decides. @param promoteHere runs if this member leads. */
export async function promoteAtLeader(
  context: MemberContext,
  { queue, requests, leadership }: ChangeParts,
  log: LogLimit,
  id: MemberId,
  caller: ChangeCaller,
  promoteHere: () => Promise<void>,
): Promise<void> {
  const { clock, peerRpc, storage } = context;
  const deadlineMs = clock.nowMs() + context.requestTimeoutMs;
  const wasLearner = context.membership.get(id)?.isLearner === true;
  for (let isInDoubt = false; ; await queue.pause(100, caller)) {
    queue.checkWanted(caller);
    // The last leader may have made the change without answering. Only a current list of members tells.
    if (isInDoubt && wasLearner && context.membership.get(context.lead) !== undefined) {
      await requests.whenLinearizable().catch(() => undefined);
      if (context.membership.get(id)?.isLearner === false) return;
    }
    if (context.lead === context.localId) return await promoteHere();
    const leader = context.membership.get(context.lead);
    if (leader !== undefined) {
      // The leader checks the user again, and cannot see the certificate of the client.
      if (storage.stateMachine.auth.isEnabled && caller.token === undefined) throw new KvError("notLeader");
      const wasPending = isPendingVoter(storage.stateMachine, id);
      const leftMs = Math.max(1, deadlineMs - clock.nowMs());
      const request = peerRpc.promote(leader.peerUrls, id, leftMs, caller.token);
      const answer = await leadership.untilChange(request).catch((error: unknown) => {
        log.log("warn", "failed to forward a promotion to the leader", { error: String(error) });
      });
      if (answer !== undefined && isPromoted(context, id, answer, wasPending)) return;
      isInDoubt = true;
    }
    if (clock.nowMs() >= deadlineMs) throw new KvError(leader === undefined ? "noLeader" : "timeout");
  }
}

/**
 * Tells whether the leader's answer means success, and throws if it is a final refusal. The answer has only etcd's
 * text, so this member adds the explanation.
 */
function isPromoted(context: MemberContext, id: MemberId, answer: PromoteAnswer, wasPending: boolean): boolean {
  if (answer.status === 200) return true;
  const view = viewOf(context);
  if (answer.status === 404) throw toChangeError(appliedRefusal(view, "memberNotFound", id));
  if (answer.status === 412) {
    const isBehind = hasErrorText(answer.body, "learnerNotReady");
    if (!isBehind && wasPending) return true;
    const isVoter = !isBehind || context.membership.get(id)?.isLearner === false;
    const refusal = isVoter ? appliedRefusal(view, "memberNotLearner", id) : learnerBehind(view, id);
    throw toChangeError({ ...refusal, code: isBehind ? "learnerNotReady" : "memberNotLearner" });
  }
  const refusal = hasErrorText(answer.body, "notEnoughStarted") ? checkPromote(view, id) : undefined;
  // If the check passes here, a member has started that the leader did not know of yet, so the caller retries.
  if (refusal?.code === "notEnoughStarted") throw toChangeError(refusal);
  return false;
}
