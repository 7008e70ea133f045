import {
  encodeStatusDetails,
  errorTable,
  type Explained,
  explainQuorum,
  isMissing,
  isOwnClient,
  KvError,
  type KvErrorCode,
  LeaseMethods,
  mayBeApplied,
  refusalDetails,
  Status,
  WatchMethods,
} from "@quorate/api";
import { FileReplacedError, NoSpaceError, SnapshotAbortedError } from "@quorate/backend";
import {
  type Call,
  DiskError,
  emptyBytes,
  errorText,
  type FailDetails,
  type Logger,
  LogThrottle,
  type UnaryCall,
} from "@quorate/base";
import { methods, ofUnknownOutcome } from "@quorate/calls";
import { LockQueueError } from "@quorate/locks";
import type { Member } from "@quorate/member";
import { pageHeaderIn } from "../../http/credential-headers.ts";
import type { StatusMonitor } from "../../status/monitor.ts";
import { RedirectError } from "../redirect-rules.ts";
import { type AccessObservers, AccessRefusals } from "./access.ts";
import { explainCorruption, explainQuota } from "./active-alarms.ts";
import type { RefusalContext } from "./members.ts";
import { explainRevision, type RefusedRequest } from "./revisions.ts";
import { explainLearner, explainNotLeader, explainTransfer, explainTransferee } from "./roles.ts";

/** Thousands of calls fail together when the quorum is lost. They share one look at the members for this time. */
const viewMs = 50;

/** Clients get the text of these errors, without a code or an explanation. */
const plainErrors = [LockQueueError, NoSpaceError, FileReplacedError, SnapshotAbortedError, DiskError];

const lateWriteText = " A write that has timed out may still be applied when the quorum is back.";

function requestOf(call: Call & Partial<Pick<UnaryCall, "message">>): RefusedRequest {
  return { path: call.path, message: call.message ?? emptyBytes };
}

/**
 * etcd 3.6 has changed the status of a learner's refusal. Go's client gives up its watches and renewals after the new one,
 * and its version 3.5 tries another member only after the old one.
 */
function statusOf({ metadata, path }: Call, { code, status }: KvError): number {
  if (code !== "notSupportedForLearner") return status;
  const isResumedStream = path === WatchMethods.watch || path === LeaseMethods.leaseKeepAlive;
  const needsOldStatus = isResumedStream || metadata.get("client-api-version") === "3.5";
  return needsOldStatus ? Status.unavailable : status;
}

function explainPageHeader({ metadata, peer }: Call): Explained | undefined {
  const header = pageHeaderIn(metadata);
  if (header === undefined || peer.commonName === undefined) return undefined;
  return {
    explanation: `The certificate names no user, because a request with the header ${header} may come from a web page. Omit that header, or pass --user.`,
  };
}

function explainLimit(limit: number, unit: string, flag: string): Explained {
  return {
    explanation: `A request can have at most ${limit} ${unit}. Split it, or raise ${flag} on all members.`,
    details: { limit: String(limit) },
  };
}

/**
 * Adds the facts of this member to a refusal when it is sent: revisions, sizes, names and addresses. So the code that
 * refuses needs only an error code, and a request that succeeds pays nothing.
 */
export class Refusals {
  readonly #member: Member;
  readonly #status: Pick<StatusMonitor, "latest" | "isConnected">;
  readonly #logger: Logger;
  readonly access: AccessRefusals;
  readonly #logThrottle: LogThrottle;
  #last: (RefusalContext & { readonly atMs: number; readonly noQuorum: ReturnType<typeof explainQuorum> }) | undefined;

  constructor(
    member: Member,
    status: Pick<StatusMonitor, "latest" | "isConnected">,
    logger: Logger,
    observers: AccessObservers,
  ) {
    this.access = new AccessRefusals(member, logger, observers);
    this.#member = member;
    this.#status = status;
    this.#logger = logger;
    this.#logThrottle = new LogThrottle(() => member.clock.nowMs());
  }

  /** Ends a call if its error is an expected one. @returns false for any other error. */
  answer(call: Call, error: unknown): boolean {
    if (error instanceof KvError) this.refuse(call, error);
    else if (error instanceof RedirectError) call.fail(Status.unavailable, error.message);
    else if (plainErrors.some((type) => error instanceof type))
      call.fail(Status.unknown, errorText(error), ofUnknownOutcome(call));
    else return false;
    return true;
  }

  /** Ends a call with a refusal. @param status some services of etcd use another one than its table. */
  refuse(call: Call, error: KvError, status: number = statusOf(call, error)): void {
    const denied = this.access.note(call, error);
    const found =
      error.explanation === undefined && !call.cancelled ? (denied ?? this.#explain(call, error.code)) : undefined;
    const details = refusalDetails(call.metadata.get("user-agent"), status, error, found);
    call.fail(status, error.message, mayBeApplied(error) ? ofUnknownOutcome(call, details) : details);
  }

  /**
   * Explains why a call will miss its deadline, if members are missing. After the deadline, no client would read it.
   *
   * Only Quorate's client gets this early answer. etcd's would report it with another text than its own deadline.
   */
  beforeDeadline(call: Call): FailDetails | undefined {
    if (methods.get(call.path)?.isLocal === true) return undefined;
    const found = this.#quorum(lateWriteText) ?? explainTransfer(this.#view(), requestOf(call));
    if (found === undefined || !isOwnClient(call.metadata.get("user-agent"))) return undefined;
    const [status, text] = errorTable.contextDeadlineExceeded;
    return { statusDetails: encodeStatusDetails(status, text, found) };
  }

  /** Returns undefined if the default explanation says everything. */
  #explain(call: Call, code: KvErrorCode): Explained | undefined {
    const member = this.#member;
    switch (code) {
      case "compacted":
      case "futureRev":
        return explainRevision(member, requestOf(call), code === "compacted");
      case "noSpace":
        return explainQuota(this.#view());
      case "corrupt":
        return explainCorruption(this.#view());
      case "timeout":
      case "timeoutDueToLeaderFail":
      case "timeoutDueToConnectionLost":
        return this.#quorum(lateWriteText);
      case "noLeader":
      case "leaderChanged":
      case "unhealthy":
      case "raftProposalDropped":
      case "contextDeadlineExceeded":
        return this.#quorum();
      case "notLeader":
        return explainNotLeader(member, requestOf(call)) ?? this.#quorum();
      case "badLeaderTransferee":
        return explainTransferee(this.#view(), requestOf(call));
      case "notSupportedForLearner":
        return explainLearner(this.#view());
      case "userEmpty":
        return explainPageHeader(call);
      case "requestTooLarge":
        return explainLimit(member.options.requestBytesMax, "bytes", "--max-request-bytes");
      case "tooManyOps":
        return explainLimit(member.options.txnOpsMax, "compares or operations, nested ones included", "--max-txn-ops");
      default:
        return undefined;
    }
  }

  #view(): RefusalContext & { readonly noQuorum: ReturnType<typeof explainQuorum> } {
    const member = this.#member;
    const atMs = member.clock.nowMs();
    if (this.#last !== undefined && atMs - this.#last.atMs < viewMs) return this.#last;
    const { members, quorumDoubt } = this.#status.latest;
    // The status of a follower is a second old, but it knows at once when a connection has ended.
    const rows = members.map((row) =>
      row.id === member.id || isMissing(row) || this.#status.isConnected(row.id)
        ? row
        : { ...row, state: "unreachable" as const },
    );
    const noQuorum =
      quorumDoubt === "" ? explainQuorum(rows, member.id, member.options.advertiseClientUrls.slice(0, 1)) : undefined;
    this.#last = { member, rows, noQuorum, atMs };
    return this.#last;
  }

  /** Also logs the missing members, once a minute, because etcd's tools show no explanations. */
  #quorum(addition = ""): Explained | undefined {
    const { noQuorum } = this.#view();
    if (noQuorum === undefined) return undefined;
    const { explanation, details } = noQuorum;
    if (this.#logThrottle.passes(`${details?.["missingIds"]} ${details?.["fencedIds"]}`)) {
      this.#logger.log("warn", "requests fail, because members are missing", { advice: explanation });
    }
    return { ...noQuorum, explanation: explanation + addition };
  }
}
