import {
  ClusterMethods,
  decodeMemberAddRequest,
  decodeMemberListRequest,
  decodeMemberPromoteRequest,
  decodeMemberRemoveRequest,
  decodeMemberUpdateRequest,
  encodeMemberAddResponse,
  encodeMemberListResponse,
  encodeMemberPromoteResponse,
  encodeMemberRemoveResponse,
  encodeMemberUpdateResponse,
  KvError,
  type Member as ApiMember,
} from "@quorate/api";
import type { CallBase } from "@quorate/grpc";
import { asRequested, type Member } from "@quorate/member";
import type { MemberRecord } from "@quorate/state";
import { type CallContext, type Methods, unaryAsync } from "../../calls/calls.ts";
import type { Headers } from "../../calls/header.ts";
import { requesterOf } from "./membership.ts";
import { promoteHere } from "./promotion.ts";

/** Converts a member to the form of the client API. */
export const toApiMember = (member: MemberRecord): ApiMember => ({
  id: member.id,
  name: member.name,
  peerUrls: [...member.peerUrls],
  clientUrls: [...member.clientUrls],
  isLearner: member.isLearner,
});

/** Returns all members that this member knows, sorted by id. Pending voters appear as voters. */
export const apiMembers = (member: Member): ApiMember[] =>
  member.machine.membership.list().map((record) => toApiMember(asRequested(member.machine, record)));

/** Resolves when this member has applied everything that was committed at the time of the call. */
export function whenLinearizable(member: Member): Promise<void> {
  return new Promise((resolve, reject) => member.linearizable({ ready: resolve, fail: reject }));
}

/** A longer request would have thousands of URLs. */
const urlBytesMax = 64 * 1024;

/** Refuses long requests before they are decoded. An empty URL needs only two bytes. */
const short =
  <Request>(decode: (bytes: Uint8Array) => Request) =>
  (bytes: Uint8Array): Request => {
    if (bytes.length > urlBytesMax)
      throw new KvError("memberBadUrls", { explanation: "The request has too many URLs." });
    return decode(bytes);
  };

/** Lets the history show the client of a change. */
const named = (signal: AbortSignal, call: CallBase): AbortSignal => Object.assign(signal, { by: requesterOf(call) });

/** `etcdserverpb.Cluster`. */
export function registerCluster(server: Methods, context: CallContext, headers: Headers): void {
  const { member } = context;
  const list = (): { header: ReturnType<Headers["ofCluster"]>; members: ApiMember[] } => ({
    header: headers.ofCluster(),
    members: apiMembers(member),
  });
  unaryAsync(
    server,
    context,
    ClusterMethods.memberAdd,
    short(decodeMemberAddRequest),
    async (request, signal, call) => {
      const added = await member.changes.add(request.peerUrls, request.isLearner, named(signal, call));
      return encodeMemberAddResponse({ ...list(), member: toApiMember(added) });
    },
  );
  unaryAsync(server, context, ClusterMethods.memberRemove, decodeMemberRemoveRequest, async (request, signal, call) => {
    await member.changes.remove(request.id, named(signal, call));
    return encodeMemberRemoveResponse(list());
  });
  unaryAsync(
    server,
    context,
    ClusterMethods.memberUpdate,
    short(decodeMemberUpdateRequest),
    async (request, signal, call) => {
      await member.changes.update(request.id, request.peerUrls, named(signal, call));
      return encodeMemberUpdateResponse(list());
    },
  );
  unaryAsync(
    server,
    context,
    ClusterMethods.memberPromote,
    decodeMemberPromoteRequest,
    async (request, signal, call) => {
      if (member.isLeader) await promoteHere(member, context.metrics, request.id, named(signal, call));
      else await member.changes.promote(request.id, signal);
      return encodeMemberPromoteResponse(list());
    },
  );
  unaryAsync(server, context, ClusterMethods.memberList, decodeMemberListRequest, async (request) => {
    if (request.linearizable) await whenLinearizable(member);
    return encodeMemberListResponse(list());
  });
}
