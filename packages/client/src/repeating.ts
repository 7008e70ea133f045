/** Decides whether a failed call or stream is tried again. */
import { type Explained, Status } from "@quorate/api";
import { callFailureOf, lastErrorText } from "@quorate/base";
import { codeOfMessage } from "./errors.ts";
import type { Failure } from "./transport.ts";

/** Tells whether a call may be retried if its outcome is unknown. Reads may, writes may not. */
export type Repeat = "read" | "write";

/** Tells whether the error says that another member may serve the call. */
function wantsOtherMember(failure: Failure): boolean {
  const code = codeOfMessage(failure.message);
  return code === "noLeader" || code === "notCapable" || code === "notSupportedForLearner";
}

/** A read may always be repeated. A write may be repeated only if no server can have proposed it. */
function mayRepeat(failure: Failure, repeat: Repeat): boolean {
  // A voter can be demoted while it has clients.
  if (failure.unsent || codeOfMessage(failure.message) === "notSupportedForLearner") return true;
  return repeat === "read" && (failure.status === Status.unavailable || wantsOtherMember(failure));
}

/** Tells whether a member has refused or dropped a call for lack of a leader, before it could be proposed. */
export function foundNoLeader({ message }: Failure): boolean {
  const code = codeOfMessage(message);
  return code === "noLeader" || code === "raftProposalDropped";
}

/** The facts about a call that decide what follows a failed attempt. */
export interface CallFacts {
  readonly repeat: Repeat;
  /** The call is repeated after "no leader", even if it is a write. */
  readonly waitsForLeader: boolean;
  /** The call may have waited for other clients, for example for a lock, and its member answers other calls. */
  readonly waitsForOthers: boolean;
}

export interface RetryDecision {
  /** The call is sent again, fails with this error, or fails with its deadline. */
  readonly next: "repeat" | "fail" | "time-out";
  /** The next attempt, and all later calls, start at another member. */
  readonly leavesMember: boolean;
}

/** Decides what follows a failed attempt. */
export function decideRetry(failure: Failure, { repeat, waitsForLeader, waitsForOthers }: CallFacts): RetryDecision {
  const isLate = failure.status === Status.deadlineExceeded;
  const isRepeatable = mayRepeat(failure, repeat) || (waitsForLeader && foundNoLeader(failure));
  const isSuspect = (isLate && !waitsForOthers) || isRepeatable || failure.status === Status.unavailable;
  // A member that reports a new leader works. The next endpoint may be the old leader, which does not.
  const leavesMember = isSuspect && codeOfMessage(failure.message) !== "leaderChanged";
  if (isLate) return { next: "time-out", leavesMember };
  return { next: isRepeatable ? "repeat" : "fail", leavesMember };
}

const pauseMsMin = 25;
const pauseMsMax = 400;

/** Returns the pause after each address has failed. @param round 0 for the first pause. */
export function roundPauseMs(round: number): number {
  return Math.min(pauseMsMin * 2 ** round, pauseMsMax);
}

/** A call asks why members close its connections when they have done so for this time. */
const disconnectedMs = 300;

/** Tells whether members keep closing new connections, as they do after a start without a quorum. */
export function keepsBeingDisconnected({ unsent, message }: Failure, elapsedMs: number): boolean {
  return unsent && callFailureOf(message).isBrokenOff && elapsedMs >= disconnectedMs;
}

/** Explains the deadline of a call. */
export type DeadlineCause = Pick<Failure, "explanation" | "reason" | "details" | "lastError">;

/**
 * Returns what explains the deadline after one more failure: the last error, or the last one that named an outage.
 *
 * @param last the endpoint and the text of the failure.
 */
export function explainDeadline(
  before: DeadlineCause,
  { explanation, reason, details }: Explained,
  last: string,
): DeadlineCause {
  if (reason === "NO_QUORUM" || reason === "DISK_STALLED") return { explanation, reason, details };
  const { isDialing, fault } = callFailureOf(last);
  const isRejected = isDialing && (fault === "no-protocol" || fault === "closed");
  // A port with TLS closes a connection without it, and cannot say why.
  const mayNeedTls = fault === "closed" && !/^(https|unixs):/.test(last);
  const tls = mayNeedTls ? " If this port requires TLS, the client needs credentials or an https endpoint." : "";
  const hint = isRejected
    ? `.${tls} If this is the client port of a machine that waits for its cluster, \`quoratectl doctor\` says for what.`
    : "";
  return before.reason === undefined ? { explanation: lastErrorText(last + hint) } : before;
}

/** How long a call is repeated. */
export interface RetryLimits {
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
  { hasDeadline, requiresLeader, isForwarded, hasSearched }: RetryLimits,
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
