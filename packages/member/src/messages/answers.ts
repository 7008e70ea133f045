/** Answers the calls of other machines. */
import { KvError, ProtoError } from "@quorate/api";
import { fromHex } from "@quorate/base";
import { checkedPeerUrls, isPendingVoter, toJson } from "@quorate/datadir";
import {
  type InitKind,
  type AdminMethod,
  type ParsedRequest,
  parseRequest,
  type RpcMethod,
  type RequestOf,
  type ResponseOf,
} from "../peer-rpc/methods.ts";
import { reach } from "../peer-rpc/reach.ts";
import type { PeerCaller } from "../options.ts";
import { SeedPeerWatch } from "../controllers/seed-peers/seed-peer-watch.ts";
import { confirmNewDisk } from "../identity/fencing/adoption.ts";
import { laterMembers } from "../identity/handshake/own-handshake.ts";
import { passedMax } from "../identity/split-brain/branch-watch.ts";
import { haveDiverged } from "../identity/handshake/divergence.ts";
import { divergentWritesOf } from "../identity/split-brain/divergent-writes.ts";
import { termsOf, whyDistrusted } from "../controllers/joining/admission.ts";
import type { MemberParts } from "../parts.ts";

/** Undefined if this member cannot answer, because it stops, or because the call is for another one. */
type Response<Kind extends RpcMethod> = ResponseOf<Kind> | undefined;

type Call<Kind extends RpcMethod> = (
  request: RequestOf<Kind>,
  parts: MemberParts,
  caller: PeerCaller,
) => Promise<Response<Kind>> | Response<Kind>;

type MemberKind = Exclude<RpcMethod, InitKind>;

/**
 * Who may send a kind of request. `anyone` is each caller that the peer port accepts, which may include clients.
 * The other kinds need the rights of a member.
 */
type Senders<Kind extends RpcMethod> = "anyone" | { readonly refusal: (why: string) => Response<Kind> };

/** The admin calls of `quorate recover`. */
const operators: Senders<AdminMethod> = { refusal: (why) => ({ kind: "refused", why }) };

const senders: { readonly [Kind in MemberKind]: Senders<Kind> } = {
  // A machine sends these before the cluster knows its certificate.
  handshake: "anyone",
  newDisk: "anyone",
  emptyStart: "anyone",
  conflictingPeer: "anyone",
  // The terms of admission decide, and they accept any certificate of an announced machine.
  rejoin: "anyone",
  // A caller without the rights of a member gets no keys.
  report: "anyone",
  // These change nothing.
  find: "anyone",
  joiner: "anyone",
  space: "anyone",
  limits: "anyone",
  token: "anyone",
  reach: "anyone",
  operation: {
    refusal: (explanation) => ({ refusal: { code: "permissionDenied", explanation } }),
  },
  leave: { refusal: () => ({}) },
  votes: { refusal: () => ({ areSettled: false }) },
  hold: operators,
  recover: operators,
  pause: operators,
  stop: operators,
  drop: operators,
};

const calls: { readonly [Kind in MemberKind]: Call<Kind> } = {
  handshake: (handshake, { context }) => context.identity.answer(handshake).then((own) => own && { handshake: own }),
  newDisk: async ({ clusterId, id }, { context, leadership, requests }) => {
    if (clusterId !== context.clusterId) return undefined;
    await leadership.underThisLeader(() => requests.whenLinearizable());
    return { floor: confirmNewDisk(context, id) };
  },
  emptyStart: ({ clusterId, id }, { context }) => {
    if (clusterId === context.clusterId) context.identity.onEmptyStart(id);
    return {};
  },
  conflictingPeer: async (request, { context }) => {
    const urls = checkedPeerUrls(request.urls);
    if (request.clusterId === context.clusterId && urls !== undefined) await context.identity.exchangeHandshakes(urls);
    return {};
  },
  find: (joiner, { rejoinHandler }) => rejoinHandler.find(joiner),
  rejoin: (joiner, { rejoinHandler }, caller) => rejoinHandler.decide(joiner, caller),
  report: async (request, { blocked, context, recovery, rejoinHandler, commandLine }, caller) => {
    const { against, joiner, confirm, from, met, trust } = request;
    const { branches } = context.identity;
    if (against !== undefined && met !== undefined) branches.onHandshake(against);
    for (const other of met?.slice(0, passedMax) ?? []) branches.onHandshake(other, { isPassedOn: true });
    if (commandLine instanceof SeedPeerWatch) commandLine.onAsked(from ?? []);
    const isConfirmed = confirm === true && (await recovery.isConfirmed());
    const handshake = await context.identity.handshake();
    if (handshake === undefined) return undefined;
    const { connected, recoversFrom } = recovery;
    const members = context.membership.list();
    const finding = joiner && rejoinHandler.find(joiner);
    if (joiner !== undefined && finding !== undefined) blocked.onAsked(joiner, finding);
    const refusal = caller.kind === "client" ? whyDistrusted(termsOf(context.storage.stateMachine), caller) : undefined;
    const divergentWrites =
      against && haveDiverged(handshake, against) ? divergentWritesOf(context, handshake, against) : undefined;
    const isForCommand = met === undefined && joiner === undefined && from === undefined;
    return {
      kind: "member",
      handshake,
      members,
      callers: laterMembers(context),
      connected,
      isConfirmed,
      isPendingVoter: isPendingVoter(context.storage.stateMachine, context.localId),
      recoversFrom,
      finding,
      refusal,
      divergentWrites: divergentWrites && refusal !== undefined ? { ...divergentWrites, keys: [] } : divergentWrites,
      divergedMembers: isForCommand && refusal === undefined ? branches.diverged : [],
      compactRevision: Math.max(0, context.storage.stateMachine.store.compactRevision),
      trust: trust === true ? context.options.clusterKey?.trust() : undefined,
    };
  },
  hold: ({ replaces, ...seen }, { recovery }) => recovery.hold(seen, replaces),
  recover: ({ recovery, ...seen }, parts) => parts.recovery.recover(seen, recovery),
  pause: ({ runId, term }, { recovery }) => recovery.pause(runId, term),
  stop: ({ kept }, { recovery }) => recovery.stopFor(kept),
  drop: ({ runId, logs }, { recovery }) => recovery.drop(runId, logs),
  joiner: (_request, { context }) => ({ token: context.identity.runId }),
  operation: ({ clusterId, call, request }, { context, operations }) =>
    clusterId === context.clusterId && call !== undefined ? operations.answer(call, fromHex(request)) : {},
  leave: async ({ clusterId, id }, { context }) => {
    if (clusterId === context.clusterId && id === context.localId) await context.drainClients();
    return {};
  },
  votes: async ({ clusterId, id, runId, phase }, { context, policy }) =>
    clusterId === context.clusterId ? { areSettled: await policy.areVotesSettled(id, runId, phase) } : undefined,
  space: async ({ clusterId, id }, { context, space }) =>
    clusterId === context.clusterId && id === context.localId ? { space: await space.report() } : undefined,
  limits: (_request, { context }) => ({ learnersMax: context.options.learnersMax }),
  token: ({ token }, { context }) => ({ isSame: token === context.options.initialClusterToken }),
  reach: (request, { context }) => {
    const urls = checkedPeerUrls(request.urls);
    const isOwn = request.clusterId === context.clusterId;
    return isOwn && urls !== undefined ? reach(context.rpc, urls, request.token) : undefined;
  },
};

const isForMember = (parsed: ParsedRequest): parsed is ParsedRequest<MemberKind> => parsed.kind in calls;

function answer<Kind extends MemberKind>(
  { kind, request }: ParsedRequest<Kind>,
  parts: MemberParts,
  caller: PeerCaller,
): ReturnType<Call<Kind>> {
  const allowed: Senders<Kind> = senders[kind];
  if (allowed !== "anyone") {
    const why = whyDistrusted(termsOf(parts.context.storage.stateMachine), caller);
    if (why !== undefined) return allowed.refusal(why);
  }
  return calls[kind](request, parts, caller);
}

/** Returns the body of the response. Undefined if the request is malformed. */
export async function answerIdentityCall(
  parts: MemberParts,
  body: string,
  caller: PeerCaller,
): Promise<string | undefined> {
  const parsed = parseRequest(body);
  if (parsed === undefined || !isForMember(parsed)) return undefined;
  try {
    return toJson((await answer(parsed, parts, caller)) ?? {});
  } catch (error) {
    if (error instanceof KvError) return toJson({ kind: "wait", reason: error.explanation ?? error.message });
    if (error instanceof ProtoError) return undefined;
    throw error;
  }
}
