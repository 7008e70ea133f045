/** Explains requests that went to a member with the wrong role, and failed transfers of the leadership. */
import {
  absenceText,
  ctlAdvice,
  decodeMoveLeaderRequest,
  type Explained,
  isMissing,
  MaintenanceMethods,
  memberText,
  ProtoError,
} from "@quorate/api";
import { hexId, type MemberId, noMember } from "@quorate/base";
import type { Member } from "@quorate/member";
import { adviceHere, endpointsOf, nameOf, presentVoters, type RefusalContext } from "./members.ts";
import type { RefusedRequest } from "./revisions.ts";

function targetOf({ path, message }: RefusedRequest): MemberId | undefined {
  if (path !== MaintenanceMethods.moveLeader) return undefined;
  try {
    return decodeMoveLeaderRequest(message).targetId;
  } catch (error) {
    // A deadline can pass before the handler has looked at the request.
    if (error instanceof ProtoError) return undefined;
    throw error;
  }
}

/** Explains `notLeader`. Undefined if this member knows no other leader. */
export function explainNotLeader(member: Member, request: RefusedRequest): Explained | undefined {
  const { id, lead } = member;
  if (lead === noMember || lead === id) return undefined;
  const endpoints = member.stateMachine.membership.get(lead)?.clientUrls.slice(0, 1) ?? [];
  const target = targetOf(request);
  let next = `Send the request to ${endpoints[0] ?? "the leader"}.`;
  if (target === lead) next = "Nothing is left to do.";
  else if (target !== undefined) next = `Run ${ctlAdvice(endpoints, "move-leader", hexId(target))}.`;
  return {
    explanation: `Only the leader serves this request. The leader is ${nameOf(member, lead)}, not ${nameOf(member, id)}. ${next}`,
    details: { leaderId: hexId(lead), endpoints: endpoints.join() },
  };
}

/** Advises another voter as the new leader. */
function otherTarget(view: RefusalContext): string {
  const { member } = view;
  const other = presentVoters(view).find(({ id }) => id !== member.id);
  if (other === undefined) return "No other voter can take over now.";
  return `To hand over to ${memberText(other)}, run ${adviceHere(member, "move-leader", hexId(other.id))}.`;
}

/** Explains `badLeaderTransferee`. */
export function explainTransferee(view: RefusalContext, request: RefusedRequest): Explained {
  const { member } = view;
  const target = targetOf(request) ?? noMember;
  const promote = adviceHere(member, "member", "promote", hexId(target));
  const explanation =
    member.stateMachine.membership.get(target) === undefined
      ? `No member has the ID ${hexId(target)}. ${otherTarget(view)}`
      : `${nameOf(member, target)} has no vote yet, so it cannot lead. When it has caught up, run ${promote}, and retry.`;
  return { explanation, details: { targetId: hexId(target) } };
}

/** Explains a transfer of the leadership to a member that is missing. Undefined for all other requests. */
export function explainTransfer(view: RefusalContext, request: RefusedRequest): Explained | undefined {
  const target = targetOf(request);
  const absence = view.rows.find((row) => row.id === target && isMissing(row));
  if (absence === undefined) return undefined;
  return {
    explanation: `The leadership has not moved, because ${absenceText(absence)} ${otherTarget(view)}`,
    reason: "TIMEOUT_LEADER_TRANSFER",
    details: { targetId: hexId(absence.id) },
  };
}

/** Explains `notSupportedForLearner`. */
export function explainLearner(view: RefusalContext): Explained {
  const { member } = view;
  const endpoints = endpointsOf(presentVoters(view));
  const promote = ctlAdvice(endpoints, "member", "promote", hexId(member.id));
  const next =
    endpoints.length === 0
      ? `It reaches no voter. ${adviceHere(member, "member", "status")} shows who is missing.`
      : `Send the request to ${endpoints.join()}, or make this member a voter with ${promote}.`;
  return {
    explanation: `${nameOf(member, member.id)} has no vote yet, so it serves only serializable reads, its status, and the maintenance of its own files. ${next}`,
    details: { memberId: hexId(member.id), endpoints: endpoints.join() },
  };
}
