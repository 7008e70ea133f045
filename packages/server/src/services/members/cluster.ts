import { ClusterMethods, type Member as ApiMember, type MemberListResponse } from "@quorate/api";
import type { Call } from "@quorate/base";
import { asRequested, type Member } from "@quorate/member";
import type { MemberRecord } from "@quorate/state";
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
  member.machine.membership.list().map((record) => toApiMember(asRequested(member.machine, record)));

/** Lets the history show the client of a change. */
const named = (signal: AbortSignal, call: Call): AbortSignal => Object.assign(signal, { by: clientName(call) });

/** `etcdserverpb.Cluster`. */
export function registerCluster(routes: ServiceRoutes, { member, headers, metrics }: CallContext): void {
  const list = (): MemberListResponse => ({ header: headers.ofCluster(), members: apiMembers(member) });
  routes.async(ClusterMethods.memberAdd, async ({ peerUrls, isLearner }, { signal, call }) => {
    const added = await member.changes.add(peerUrls, isLearner, named(signal, call));
    return { ...list(), member: toApiMember(added) };
  });
  routes.async(ClusterMethods.memberRemove, async ({ id }, { signal, call }) => {
    await member.changes.remove(id, named(signal, call));
    return list();
  });
  routes.async(ClusterMethods.memberUpdate, async ({ id, peerUrls }, { signal, call }) => {
    await member.changes.update(id, peerUrls, named(signal, call));
    return list();
  });
  routes.async(ClusterMethods.memberPromote, async ({ id }, { signal, call }) => {
    if (member.isLeader) await promoteHere(member, metrics, id, named(signal, call));
    else await member.changes.promote(id, signal);
    return list();
  });
  routes.async(ClusterMethods.memberList, async ({ linearizable }) => {
    if (linearizable) await member.whenLinearizable();
    return list();
  });
}
