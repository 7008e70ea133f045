/**
 * Adds the facts of this member to a refusal when it is sent: revisions, sizes, names and addresses. So the code that
 * refuses needs only an error code, and a request that succeeds pays nothing.
 */
import {
  type Explained,
  isOwnClient,
  type KvError,
  MaintenanceMethods,
  refusalDetails,
  encodeStatusDetails,
  errorTable,
} from "@quorate/api";
import { emptyBytes } from "@quorate/base";
import type { CallBase, FailDetails, ServerCall } from "@quorate/grpc";
import type { Member } from "@quorate/member";
import { explainCorruption, explainQuota } from "./alarms.ts";
import { explainQuorum } from "./quorum.ts";
import { explainRevision, type RefusedRequest } from "./revisions.ts";
import { explainLearner, explainNotLeader, explainTransfer, explainTransferee } from "./roles.ts";

function requestOf(call: CallBase & Partial<Pick<ServerCall, "message">>): RefusedRequest {
  return { path: call.path, message: call.message ?? emptyBytes };
}

/** Returns undefined if the default explanation says everything. */
function explainCode(member: Member, call: CallBase, { code }: KvError): Explained | undefined {
  switch (code) {
    case "compacted":
    case "futureRev":
      return explainRevision(member, requestOf(call), code === "compacted");
    case "noSpace":
      return explainQuota(member);
    case "corrupt":
      return explainCorruption(member);
    case "timeout":
    case "timeoutDueToLeaderFail":
    case "timeoutDueToConnectionLost":
      return explainQuorum(member, true);
    case "noLeader":
    case "leaderChanged":
    case "unhealthy":
    case "raftProposalDropped":
    case "contextDeadlineExceeded":
      return explainQuorum(member, false);
    case "notLeader":
      return explainNotLeader(member, requestOf(call)) ?? explainQuorum(member, false);
    case "badLeaderTransferee":
      return explainTransferee(member, requestOf(call));
    case "notSupportedForLearner":
      return explainLearner(member);
    case "requestTooLarge":
      return explainLimit(member.options.requestBytesMax, "bytes", "--max-request-bytes");
    case "tooManyOps":
      return explainLimit(member.options.txnOpsMax, "compares or operations, with nested ones", "--max-txn-ops");
    default:
      return undefined;
  }
}

function explainLimit(limit: number, unit: string, flag: string): Explained {
  return {
    explanation: `A request can have at most ${limit} ${unit}. Split it, or raise ${flag} on all members.`,
    details: { limit: String(limit) },
  };
}

/** Ends a call with a refusal and its explanation. @param status some services of etcd use another one than its table. */
export function refuseCall(member: Member, call: CallBase, error: KvError, status: number = error.status): void {
  const isPlain = error.explanation === undefined && !call.cancelled;
  const found = isPlain ? explainCode(member, call, error) : undefined;
  call.fail(status, error.message, refusalDetails(call.metadata.get("user-agent"), status, error, found));
}

/** These calls can take long, and need no other member. */
const localMethods: ReadonlySet<string> = new Set([
  MaintenanceMethods.defragment,
  MaintenanceMethods.hash,
  MaintenanceMethods.hashKV,
  MaintenanceMethods.snapshot,
]);

/**
 * Explains why a call will miss its deadline, if members are missing. After the deadline, no client would read it.
 *
 * Only Quorate's client gets this early answer. etcd's would report it with another text than its own deadline.
 */
export function explainDeadline(member: Member, call: CallBase): FailDetails | undefined {
  if (localMethods.has(call.path) || !isOwnClient(call.metadata.get("user-agent"))) return undefined;
  const found = explainQuorum(member, true) ?? explainTransfer(member, requestOf(call));
  const [status, text] = errorTable.contextDeadlineExceeded;
  return found && { statusDetails: encodeStatusDetails(status, text, found) };
}
