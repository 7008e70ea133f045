/** Decides whether a failed call or stream is tried again. */
import { Status } from "@quorate/api";
import { codeOfMessage } from "./errors.ts";
import type { Failure } from "./transport.ts";

/** Tells whether a call may be repeated if its outcome is unknown. Reads may, writes may not. */
export type Repeat = "read" | "write";

/** Tells whether the error says that another member may serve the call. */
function wantsOtherMember(failure: Failure): boolean {
  const code = codeOfMessage(failure.message);
  return code === "noLeader" || code === "notCapable" || code === "notSupportedForLearner";
}

/** A read may always be repeated. A write may be repeated only if no server can have proposed it. */
export function mayRepeat(failure: Failure, repeat: Repeat): boolean {
  // A voter can be demoted while it has clients.
  if (failure.unsent || codeOfMessage(failure.message) === "notSupportedForLearner") return true;
  return repeat === "read" && (failure.status === Status.unavailable || wantsOtherMember(failure));
}

/** Tells whether a member has refused or dropped a call for lack of a leader, before it could be proposed. */
export function foundNoLeader({ message }: Failure): boolean {
  return codeOfMessage(message) === "noLeader" || message === "raft proposal dropped";
}

/** How long a call is repeated. */
export interface Patience {
  readonly hasDeadline: boolean;
  /** The caller wants to know at once that there is no leader. */
  readonly requiresLeader: boolean;
  /** The call is forwarded for another client, which repeats it too. */
  readonly isForwarded: boolean;
  /** The call has used its `searchMs`. */
  readonly hasSearched: boolean;
}

/** Tells whether a call that may be repeated ends before its deadline, after it was sent to each address. */
export function givesUp(
  failure: Failure,
  { hasDeadline, requiresLeader, isForwarded, hasSearched }: Patience,
): boolean {
  const code = codeOfMessage(failure.message);
  if (code === "leaderChanged") return false;
  if (code === "noLeader" ? requiresLeader : wantsOtherMember(failure)) return true;
  return hasSearched && (!hasDeadline || (isForwarded && code !== undefined));
}

/** Tells whether another member may serve the stream, because this member or the connection to it failed. */
export function mayResume(failure: Failure): boolean {
  const { status } = failure;
  return (
    wantsOtherMember(failure) ||
    status === Status.unavailable ||
    status === Status.internal ||
    // The client did not cancel the stream. A server does so when it stops.
    status === Status.canceled
  );
}
