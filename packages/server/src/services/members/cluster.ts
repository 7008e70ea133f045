import { ClusterMethods, type Member as ApiMember, type MemberListResponse } from "@quorate/api";
import type { Call } from "@quorate/base";
import { asRequested } from "@quorate/datadir";
import type { ChangeCaller, Member } from "@quorate/member";
import type { MemberRecord, Requester } from "@quorate/state";
import { tokenOf } from "../../auth/users.ts";
import { clientName } from "../../calls/admit.ts";
import type { CallContext, ServiceRoutes } from "../../calls/context.ts";
import { promoteHere } from "./promotion.ts";

/** Converts a member to the form of the client API. */
const toApiMember = (member: MemberRecord): ApiMember => ({
  id: member.id,
  name: member.name,
  peerUrls: [...member.peerUrls],
  clientUrls: [...member.clientUrls],
  isLearner: member.isLearner,
});

/** Returns all members that this member knows, sorted by id. Pending voters appear as voters. */
const apiMembers = (member: Member): ApiMember[] =>
  member.stateMachine.membership.list().map((record) => toApiMember(asRequested(member.stateMachine, record)));

/** Lets the history show the client of a change, and the leader check its user. */
const callerOf = ({ signal, call, who }: { signal: AbortSignal; call: Call; who: Requester }): ChangeCaller => ({
  name: clientName(call, who),
  token: tokenOf(call),
  signal,
  deadlineMs: call.deadlineMs,
});

/** `etcdserverpb.Cluster`. */
export function registerCluster(routes: ServiceRoutes, { member, headers, metrics }: CallContext): void {
  const list = (): MemberListResponse => ({ header: headers.ofCluster(), members: apiMembers(member) });
  routes.async(ClusterMethods.memberAdd, async ({ peerUrls, isLearner }, parts) => {
    const added = await member.changes.add(peerUrls, isLearner, callerOf(parts));
    return { ...list(), member: toApiMember(added) };
  });
  routes.async(ClusterMethods.memberRemove, async ({ id }, parts) => {
    await member.changes.remove(id, callerOf(parts));
    // A member may not have applied its own removal.
    return { ...list(), members: apiMembers(member).filter((one) => one.id !== id) };
  });
  routes.async(ClusterMethods.memberUpdate, async ({ id, peerUrls }, parts) => {
    await member.changes.update(id, peerUrls, callerOf(parts));
    return list();
  });
  routes.async(ClusterMethods.memberPromote, async ({ id }, parts) => {
    if (member.isLeader) await promoteHere(member, metrics, id, callerOf(parts));
    else {
      await member.changes.promote(id, callerOf(parts));
      // The leader has applied the change. The list of this member should show it too.
      await member.whenLinearizable().catch(() => undefined);
    }
    return list();
  });
  routes.async(ClusterMethods.memberList, async ({ linearizable }) => {
    if (linearizable) await member.whenLinearizable();
    return list();
  });
}
