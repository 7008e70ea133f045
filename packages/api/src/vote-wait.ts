/** Words why a member that has caught up has no vote yet. The status, its gate, the console and doctor use these. */
import type { MemberHealth } from "./gen/quorate.gen.ts";

/** Tells whether a member runs and has caught up, but still lacks the vote that it was added for. */
export const waitsForVote = ({ role, state, callError }: MemberHealth): boolean =>
  state === "healthy" && role !== "voter" && (role === "pending-voter" || callError !== "");

/** Returns the cause as a clause, or an empty text if the leader has found none. */
export const voteWaitCause = ({ callError, peerUrls }: MemberHealth): string =>
  callError && `the leader cannot call it at ${peerUrls.join()} (${callError})`;

export const voteWaitAdvice = ({ peerUrls }: MemberHealth): string =>
  `Let it listen at ${peerUrls.join()}, and open that port to all members, in the firewall or the Service. It then gets its vote by itself.`;
