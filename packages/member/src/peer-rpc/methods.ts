/**
 * The RPC methods at `POST /quorate/identity`. A request is a JSON object with one field, which names its kind. Members answer
 * in `member/messages/answers.ts`, and other machines in `machine/waiting-machine.ts`.
 */
import type { Explained, KvErrorCode } from "@quorate/api";
import { answered, type RpcResult, fromHex, type MemberId } from "@quorate/base";
import * as v from "valibot";
import {
  boolean,
  count,
  type DroppedLog,
  droppedLogSchema,
  type Floor,
  fromJson,
  fromJsonValue,
  id64,
  type JsonSchema,
  maybe,
  memberId,
  object,
  strings,
} from "@quorate/datadir";
import { type Handshake, handshakeSchema, positionSchema } from "./handshake.ts";
import { type ReservationRequest, reservationRequestSchema } from "./init-plan.ts";
import {
  type HoldRequest,
  holdRequestSchema,
  type RecoverRequest,
  recoverRequestSchema,
  type AdminResponse,
  replySchema,
} from "./admin.ts";
import { outdatedSenderOf } from "./outdated.ts";
import {
  type JoinerInfo,
  joinerSchema,
  type JoinDecision,
  decisionSchema,
  type JoinerStatus,
  joinerStatusSchema,
} from "./rejoin-messages.ts";
import {
  type MemberReport,
  type ReportRequest,
  reportRequestSchema,
  reportSchema,
  type WaitingReport,
} from "./reports.ts";

export interface SpaceReport {
  /** Whether the member defragments, or is asking the others whether it may. */
  readonly isBusy: boolean;
  readonly hasRoom: boolean;
}

const operationCalls = ["plan", "apply", "cancel", "get"] as const;
export type OperationCall = (typeof operationCalls)[number];

/** What the leader tells a member that has forwarded a call. It is empty if the member must ask again. */
export interface ForwardedAnswer {
  readonly response?: string | undefined;
  readonly refusal?: (Explained & { readonly code: KvErrorCode; readonly explanation: string }) | undefined;
}

/** Why a machine was not reached. `why` is empty if it was. */
export interface ReachabilityResult {
  readonly why: string;
  /** Only a deadline has passed, so the next attempt may reach it. */
  readonly isLate: boolean;
}

/** `new` is the first start of a member. */
const phases = ["new", "restarted", "stopping"] as const;
export type RunPhase = (typeof phases)[number];

type Nothing = Readonly<Record<string, never>>;
type Urls = readonly string[];
type InCluster<More> = More & { readonly clusterId: bigint };
type AboutMember = InCluster<{ id: MemberId }>;

/** For each kind, the request and the response. */
interface RpcMethods {
  handshake: [Handshake, { handshake: Handshake }];
  newDisk: [AboutMember, { floor: Floor | undefined }];
  emptyStart: [AboutMember, Nothing];
  conflictingPeer: [InCluster<{ urls: Urls }>, Nothing];
  /** The response is undefined if the asked machine runs no member. */
  find: [JoinerInfo, JoinerStatus | undefined];
  rejoin: [JoinerInfo, JoinDecision];
  report: [ReportRequest, WaitingReport | MemberReport];
  joiner: [Nothing, { token: unknown }];
  reach: [InCluster<{ urls: Urls; token: string }>, ReachabilityResult];
  /** `call` is undefined if only a later release knows it. */
  operation: [InCluster<{ call: OperationCall | undefined; request: string }>, ForwardedAnswer];
  leave: [AboutMember, Nothing];
  votes: [AboutMember & { runId: string; phase: RunPhase }, { areSettled: boolean }];
  space: [AboutMember, { space: SpaceReport }];
  limits: [Nothing, { learnersMax: number }];
  token: [{ token: string }, { isSame: boolean }];
  hold: [HoldRequest, AdminResponse];
  recover: [RecoverRequest, AdminResponse];
  pause: [{ runId: string; term: number }, AdminResponse];
  stop: [{ kept: Handshake }, AdminResponse];
  drop: [{ runId: string; logs: readonly DroppedLog[] }, AdminResponse];
  reservation: [ReservationRequest, AdminResponse];
  seal: [{ id: bigint; sha256: string }, AdminResponse];
  bootstrap: [{ id: bigint }, AdminResponse];
}

export type RpcMethod = keyof RpcMethods;
export type InitKind = "reservation" | "seal" | "bootstrap";
export type AdminMethod = "hold" | "recover" | "pause" | "stop" | "drop" | InitKind;
export type RequestOf<Kind extends RpcMethod> = RpcMethods[Kind][0];
export type ResponseOf<Kind extends RpcMethod> = RpcMethods[Kind][1];

const nothing: JsonSchema<Nothing> = object({});
const aboutMember = { clusterId: id64, id: memberId };
const hex = v.pipe(
  v.string(),
  v.transform((text) => fromHex(text).toHex()),
);

const schemas: { readonly [Kind in RpcMethod]: [JsonSchema<RequestOf<Kind>>, JsonSchema<ResponseOf<Kind>>] } = {
  handshake: [handshakeSchema, object({ handshake: handshakeSchema })],
  newDisk: [object(aboutMember), object({ floor: maybe(object({ term: count, log: positionSchema })) })],
  emptyStart: [object(aboutMember), nothing],
  conflictingPeer: [object({ clusterId: id64, urls: strings }), nothing],
  find: [
    joinerSchema,
    v.union([
      v.pipe(
        object({ kind: v.literal("waiting") }),
        v.transform(() => undefined),
      ),
      joinerStatusSchema,
    ]),
  ],
  rejoin: [joinerSchema, decisionSchema],
  report: [reportRequestSchema, reportSchema],
  joiner: [nothing, object({ token: maybe(v.unknown()) })],
  reach: [object({ clusterId: id64, urls: strings, token: v.string() }), object({ why: v.string(), isLate: boolean })],
  operation: [
    object({
      clusterId: id64,
      call: v.pipe(
        v.string(),
        v.transform((call) => operationCalls.find((one) => one === call)),
      ),
      request: hex,
    }),
    object({ response: maybe(hex), refusal: maybe(v.unknown() as JsonSchema<ForwardedAnswer["refusal"]>) }),
  ],
  leave: [object(aboutMember), nothing],
  votes: [object({ ...aboutMember, runId: v.string(), phase: v.picklist(phases) }), object({ areSettled: boolean })],
  space: [object(aboutMember), object({ space: object({ isBusy: boolean, hasRoom: boolean }) })],
  limits: [nothing, object({ learnersMax: count })],
  token: [object({ token: v.string() }), object({ isSame: boolean })],
  hold: [holdRequestSchema, replySchema],
  recover: [recoverRequestSchema, replySchema],
  pause: [object({ runId: v.string(), term: count }), replySchema],
  stop: [object({ kept: handshakeSchema }), replySchema],
  drop: [object({ runId: v.string(), logs: v.array(droppedLogSchema) }), replySchema],
  reservation: [reservationRequestSchema, replySchema],
  seal: [object({ id: id64, sha256: v.string() }), replySchema],
  bootstrap: [object({ id: id64 }), replySchema],
};

export type ParsedRequest<Kinds extends RpcMethod = RpcMethod> = {
  [Kind in Kinds]: { readonly kind: Kind; readonly request: RequestOf<Kind> };
}[Kinds];

const kinds = Object.keys(schemas) as RpcMethod[];
const requestSchema = object(Object.fromEntries(kinds.map((kind) => [kind, v.exactOptional(schemas[kind][0])])));

/** Returns undefined if the request is malformed, of an unknown kind, or from a release that is too old. */
export function parseRequest(body: string): ParsedRequest | undefined {
  if (outdatedSenderOf(body) !== undefined) return undefined;
  const [kind, request] = Object.entries(fromJson(requestSchema, body) ?? {})[0] ?? [];
  return kind === undefined ? undefined : ({ kind, request } as ParsedRequest);
}

/** Returns undefined if the response has another form. */
export function parseResponse<Kind extends RpcMethod>(
  kind: Kind,
  body: string,
): RpcResult<ResponseOf<Kind>> | undefined {
  try {
    return answered(fromJsonValue(schemas[kind][1], JSON.parse(body)));
  } catch {
    return undefined;
  }
}
