import type { MemberContext } from "../context.ts";

const pollMs = 5;

/**
 * Answers the leader's notice that the joint configuration removes this member. It acts only on what it has applied itself,
 * because only then the removal is certain.
 *
 * @param sendClientsAway resolves when the open requests are answered.
 */
export async function prepareToLeave(context: MemberContext, sendClientsAway: () => Promise<void>): Promise<void> {
  const { clock, localId, options } = context;
  const isLeaving = (): boolean => context.membership.joint?.removed.includes(localId) === true;
  const deadlineMs = clock.nowMs() + options.electionMs / 2;
  while (!isLeaving() && clock.nowMs() < deadlineMs) {
    await new Promise<void>((resolve) => clock.startTimer(pollMs, resolve));
  }
  if (isLeaving()) await sendClientsAway();
}
