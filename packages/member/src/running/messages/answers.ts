/** Answers the questions of other machines. */
import { KvError, ProtoError } from "@quorate/api";
import { fromHex } from "@quorate/base";
import { readHandshake } from "../../asking/handshake.ts";
import { readRecovery, readSeen } from "../../asking/orders.ts";
import {
  type InitKind,
  operationCalls,
  type OrderKind,
  phases,
  type QuestionKind,
  type ResponseOf,
} from "../../asking/questions.ts";
import { reach } from "../../asking/reach.ts";
import { readApplicant } from "../../asking/rejoin-messages.ts";
import type { PeerCaller } from "../../options.ts";
import { Fields, jsonName, toJson } from "../../records/json.ts";
import { checkedPeerUrls } from "../../records/member-data.ts";
import { isPendingVoter } from "../../records/pending-voters.ts";
import { readDroppedLog } from "../../records/recoveries.ts";
import { SeedPeerWatch } from "../seed-peers/seed-peer-watch.ts";
import { confirmNewDisk } from "../fencing/adoption.ts";
import { laterMembers } from "../handshake/own-handshake.ts";
import { passedMax } from "../split-brain/branch-watch.ts";
import { haveDiverged } from "../handshake/divergence.ts";
import { divergentWritesOf } from "../split-brain/divergent-writes.ts";
import { termsOf, whyDistrusted } from "../membership/admission.ts";
import { prepareToLeave } from "../operations/leaving.ts";
import type { MemberParts } from "../parts.ts";

/** Undefined if this member cannot answer, because it stops, or because the question is for another one. */
type Response<Kind extends QuestionKind> = ResponseOf<Kind> | undefined;

/** Reads a request, and returns the function that answers it. */
type Call<Kind extends QuestionKind> = (
  request: Fields,
  parts: MemberParts,
  caller: PeerCaller,
) => () => Promise<Response<Kind>> | Response<Kind>;

/** Refuses an order of `quorate recover` if its caller lacks the rights of a member. */
const order =
  <Kind extends OrderKind>(call: Call<Kind>): Call<Kind> =>
  (request, parts, caller) => {
    const why = whyDistrusted(termsOf(parts.context.storage.machine), caller);
    return why === undefined ? call(request, parts, caller) : () => ({ kind: "refused", why });
  };

const calls: { readonly [Kind in Exclude<QuestionKind, InitKind>]: Call<Kind> } = {
  handshake: (request, { context }) => {
    const handshake = readHandshake(request);
    return () => context.identity.answer(handshake).then((own) => own && { handshake: own });
  },
  newDisk: (request, { context, requests }) => {
    const clusterId = request.id("clusterId") as bigint;
    const id = request.id("id");
    return async () => {
      if (clusterId !== context.clusterId) return undefined;
      await requests.whenLinearizable();
      return { floor: confirmNewDisk(context, id) };
    };
  },
  emptyStart: (request, { context }) => {
    const clusterId = request.id("clusterId") as bigint;
    const id = request.id("id");
    return () => {
      if (clusterId === context.clusterId) context.identity.onEmptyStart(id);
      return {};
    };
  },
  rival: (request, { context }) => {
    const urls = checkedPeerUrls(request.texts("urls"));
    const isOwn = (request.id("clusterId") as bigint) === context.clusterId;
    return async () => {
      if (isOwn && urls !== undefined) await context.identity.greet(urls);
      return {};
    };
  },
  find: (request, { replacement }) => {
    const applicant = readApplicant(request);
    return () => replacement.find(applicant);
  },
  rejoin: (request, { replacement }, caller) => {
    const applicant = readApplicant(request);
    return () => replacement.decide(applicant, caller);
  },
  report: (request, { blocked, context, recovery, replacement, commandLine }, caller) => {
    const applicant = request.optional("applicant", readApplicant);
    const confirms = request.flag("confirm");
    const from = request.has("from") ? request.texts("from") : [];
    const against = request.optional("against", readHandshake);
    const met = request.has("met") ? request.objects("met", readHandshake).slice(0, passedMax) : undefined;
    return async () => {
      const { branches } = context.identity;
      if (against !== undefined && met !== undefined) branches.meet(against);
      for (const other of met ?? []) branches.meet(other, { isPassedOn: true });
      if (commandLine instanceof SeedPeerWatch) commandLine.onAsked(from);
      const isConfirmed = confirms && (await recovery.isConfirmed());
      const handshake = await context.identity.handshake();
      if (handshake === undefined) return undefined;
      const { connected, recoversFrom } = recovery;
      const members = context.membership.list();
      const finding = applicant && replacement.find(applicant);
      if (applicant !== undefined && finding !== undefined) blocked.onAsked(applicant, finding);
      const refusal = caller.kind === "client" ? whyDistrusted(termsOf(context.storage.machine), caller) : undefined;
      const divergentWrites =
        against && haveDiverged(handshake, against) ? divergentWritesOf(context, handshake, against) : undefined;
      const isForCommand = met === undefined && applicant === undefined && !request.has("from");
      return {
        kind: "member",
        handshake,
        members,
        callers: laterMembers(context),
        connected,
        isConfirmed,
        isPendingVoter: isPendingVoter(context.storage.machine, context.localId),
        recoversFrom,
        finding,
        refusal,
        divergentWrites: divergentWrites && refusal !== undefined ? { ...divergentWrites, keys: [] } : divergentWrites,
        opposites: isForCommand && refusal === undefined ? branches.diverged : [],
        compactRevision: Math.max(0, context.storage.machine.store.compactRevision),
        trust: request.flag("trust") ? context.options.clusterKey?.trust() : undefined,
      };
    };
  },
  hold: order((request, { recovery }) => {
    const seen = readSeen(request);
    const replaces = request.id("replaces");
    return () => recovery.hold(seen, replaces);
  }),
  recover: order((request, { recovery }) => {
    const seen = readSeen(request);
    const order = request.optional("recovery", readRecovery);
    return () => recovery.recover(seen, order);
  }),
  pause: order((request, { recovery }) => {
    const runId = request.text("badge");
    const term = request.count("term");
    return () => recovery.pause(runId, term);
  }),
  stop: order((request, { recovery }) => {
    const kept = request.object("kept", readHandshake);
    return () => recovery.stopFor(kept);
  }),
  drop: order((request, { recovery }) => {
    const runId = request.text("badge");
    const logs = request.objects("logs", readDroppedLog);
    return () => recovery.drop(runId, logs);
  }),
  applicant:
    (_request, { context }) =>
    () => ({ token: context.identity.runId }),
  operation: (request, { context, operations }) => {
    const call = operationCalls.find((name) => name === request.text("call"));
    const message = fromHex(request.text("request"));
    const isOwn = (request.id("clusterId") as bigint) === context.clusterId;
    return () => (isOwn && call !== undefined ? operations.answer(call, message) : {});
  },
  leave: (request, { context, listener }) => {
    const isOwn = (request.id("clusterId") as bigint) === context.clusterId && request.id("id") === context.localId;
    return async () => {
      if (isOwn) await prepareToLeave(context, () => listener.onLeaving());
      return {};
    };
  },
  votes: (request, { context, policy }) => {
    const id = request.id("id");
    const runId = request.text("badge");
    const phase = request.choice("phase", phases);
    const isOwn = (request.id("clusterId") as bigint) === context.clusterId;
    return async () => (isOwn ? { areSettled: await policy.areVotesSettled(id, runId, phase) } : undefined);
  },
  space: (request, { context, space }) => {
    const isOwn = (request.id("clusterId") as bigint) === context.clusterId && request.id("id") === context.localId;
    return async () => (isOwn ? { space: await space.report() } : undefined);
  },
  limits:
    (_request, { context }) =>
    () => ({ learnersMax: context.options.learnersMax }),
  token: (request, { context }) => {
    const isSame = request.text("token") === context.options.initialClusterToken;
    return () => ({ isSame });
  },
  reach: (request, { context }) => {
    const urls = checkedPeerUrls(request.texts("urls"));
    const token = request.text("token");
    const isOwn = (request.id("clusterId") as bigint) === context.clusterId;
    return () => (isOwn && urls !== undefined ? reach(context.machines, urls, token) : undefined);
  },
};

/** Returns the body of the response. Undefined if the request is malformed. */
export async function answerIdentityCall(
  parts: MemberParts,
  body: string,
  caller: PeerCaller,
): Promise<string | undefined> {
  const answer = Fields.parse(body, (fields) => {
    const [kind, call] = Object.entries(calls).find(([name]) => fields.raw(jsonName(name)) !== undefined) ?? [];
    return kind === undefined ? undefined : fields.object(jsonName(kind), (request) => call?.(request, parts, caller));
  });
  try {
    return answer === undefined ? undefined : toJson((await answer()) ?? {});
  } catch (error) {
    if (error instanceof KvError) return toJson({ kind: "wait", reason: error.explanation ?? error.message });
    if (error instanceof ProtoError) return undefined;
    throw error;
  }
}
