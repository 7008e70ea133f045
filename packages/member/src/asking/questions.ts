/**
 * The questions at `POST /quorate/identity`. A request is a JSON object with one field, which names its kind. Members answer
 * in `running/messages/answers.ts`, and other machines in `lifecycle/waiting-machine.ts`.
 */
import type { Explained, KvErrorCode } from "@quorate/api";
import { fromHex, type MemberId, toHex } from "@quorate/base";
import type { Floor } from "../data-dir/identity-file.ts";
import type { DroppedLog, Recovery } from "../options.ts";
import type { Fields } from "../records/json.ts";
import { type Handshake, readHandshake, readPosition } from "./handshake.ts";
import type { InitPlan } from "./init-plan.ts";
import { readReply, type Reply, type Seen } from "./orders.ts";
import { type Applicant, type Decision, type Finding, readDecision, readFinding } from "./rejoin-messages.ts";
import { type MemberReport, type Question, readReport, type WaitingReport } from "./reports.ts";

export interface SpaceReport {
  /** It defragments, or is asking the others whether it may. */
  readonly isBusy: boolean;
  readonly hasRoom: boolean;
}

export const operationCalls = ["plan", "apply", "cancel", "get"] as const;
export type OperationCall = (typeof operationCalls)[number];

/** What the leader tells a member that has forwarded a call. It is empty if the member must ask again. */
export interface ForwardedAnswer {
  readonly response?: string | undefined;
  readonly refusal?: (Explained & { readonly code: KvErrorCode; readonly explanation: string }) | undefined;
}

/** Why a machine was not reached. `why` is empty if it was. */
export interface Reach {
  readonly why: string;
  /** Only a deadline has passed, so the next attempt may reach it. */
  readonly isLate: boolean;
}

/** `new` is the first start of a member. */
export const phases = ["new", "restarted", "stopping"] as const;
export type Phase = (typeof phases)[number];

type Nothing = Readonly<Record<string, never>>;
type Urls = readonly string[];
type InCluster<More> = More & { readonly clusterId: bigint };
type AboutMember = InCluster<{ id: MemberId }>;

/** For each kind, the request and the response. */
interface Questions {
  handshake: [Handshake, { handshake: Handshake }];
  newDisk: [AboutMember, { floor: Floor | undefined }];
  emptyStart: [AboutMember, Nothing];
  rival: [InCluster<{ urls: Urls }>, Nothing];
  /** A machine that runs no member has no finding. */
  find: [Applicant, Finding | undefined];
  rejoin: [Applicant, Decision];
  report: [Question, WaitingReport | MemberReport];
  applicant: [Nothing, { token: unknown }];
  reach: [InCluster<{ urls: Urls; token: string }>, Reach];
  operation: [InCluster<{ call: OperationCall; request: string }>, ForwardedAnswer];
  leave: [AboutMember, Nothing];
  votes: [AboutMember & { runId: string; phase: Phase }, { areSettled: boolean }];
  space: [AboutMember, { space: SpaceReport }];
  limits: [Nothing, { learnersMax: number }];
  token: [{ token: string }, { isSame: boolean }];
  hold: [Seen & { replaces: MemberId }, Reply];
  recover: [Seen & { recovery?: Recovery }, Reply];
  pause: [{ runId: string; term: number }, Reply];
  stop: [{ kept: Handshake }, Reply];
  drop: [{ runId: string; logs: readonly DroppedLog[] }, Reply];
  reservation: [InitPlan & { replaces: bigint }, Reply];
  seal: [{ id: bigint; sha256: string }, Reply];
  found: [{ id: bigint }, Reply];
}

export type QuestionKind = keyof Questions;
export type InitKind = "reservation" | "seal" | "found";
export type OrderKind = "hold" | "recover" | "pause" | "stop" | "drop" | InitKind;
export type RequestOf<Kind extends QuestionKind> = Questions[Kind][0];
export type ResponseOf<Kind extends QuestionKind> = Questions[Kind][1];

const readNothing = (): Nothing => ({});

/** Each throws if the response has another form. */
export const responseReaders: { readonly [Kind in QuestionKind]: (f: Fields) => ResponseOf<Kind> } = {
  handshake: (f) => ({ handshake: f.object("card", readHandshake) }),
  newDisk: (f) => ({
    floor: f.optional("floor", (one) => ({ term: one.count("term"), log: one.object("log", readPosition) })),
  }),
  emptyStart: readNothing,
  rival: readNothing,
  find: (f) => (f.raw("kind") === "waiting" ? undefined : readFinding(f)),
  rejoin: readDecision,
  report: readReport,
  applicant: (f) => ({ token: f.raw("token") }),
  reach: (f) => ({ why: f.text("why"), isLate: f.flag("isLate") }),
  operation: (f) => ({
    response: f.has("response") ? toHex(fromHex(f.text("response"))) : undefined,
    refusal: f.raw("refusal") as ForwardedAnswer["refusal"],
  }),
  leave: readNothing,
  votes: (f) => ({ areSettled: f.flag("areSettled") }),
  space: (f) => ({ space: f.object("space", (one) => ({ isBusy: one.flag("isBusy"), hasRoom: one.flag("hasRoom") })) }),
  limits: (f) => ({ learnersMax: f.count("learnersMax") }),
  token: (f) => ({ isSame: f.flag("isSame") }),
  hold: readReply,
  recover: readReply,
  pause: readReply,
  stop: readReply,
  drop: readReply,
  reservation: readReply,
  seal: readReply,
  found: readReply,
};
