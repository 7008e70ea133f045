// Generated from proto/quorate.proto by `npm run gen`. Do not edit.
import type { MemberId } from "@quorate/base";
import { decodeByTable, encodeByTable, newByTable, readByTable, writeByTable, type FieldTable } from "../field-table.ts";
import { type Reader, type Writer } from "../wire.ts";
import { type ResponseHeader, readResponseHeader, writeResponseHeader } from "./rpc.gen.ts";

/** `quoratepb.ClusterStatusRequest` */
export interface ClusterStatusRequest {
}

const fieldsOfClusterStatusRequest: FieldTable = [
];

export function newClusterStatusRequest(): ClusterStatusRequest {
  return newByTable(fieldsOfClusterStatusRequest);
}

export function writeClusterStatusRequest(w: Writer, m: Partial<ClusterStatusRequest>): void {
  writeByTable(fieldsOfClusterStatusRequest, w, m);
}

export function encodeClusterStatusRequest(m: Partial<ClusterStatusRequest>): Uint8Array {
  return encodeByTable(fieldsOfClusterStatusRequest, m);
}

export function readClusterStatusRequest(r: Reader, end: number): ClusterStatusRequest {
  return readByTable(fieldsOfClusterStatusRequest, r, end);
}

export function decodeClusterStatusRequest(bytes: Uint8Array): ClusterStatusRequest {
  return decodeByTable(fieldsOfClusterStatusRequest, bytes);
}

/** `quoratepb.CanLose` */
export interface CanLose {
  members: number;
  zones: number;
}

const fieldsOfCanLose: FieldTable = [
  [1, "members", "uint32"],
  [2, "zones", "uint32"],
];

export function newCanLose(): CanLose {
  return newByTable(fieldsOfCanLose);
}

export function writeCanLose(w: Writer, m: Partial<CanLose>): void {
  writeByTable(fieldsOfCanLose, w, m);
}

export function encodeCanLose(m: Partial<CanLose>): Uint8Array {
  return encodeByTable(fieldsOfCanLose, m);
}

export function readCanLose(r: Reader, end: number): CanLose {
  return readByTable(fieldsOfCanLose, r, end);
}

export function decodeCanLose(bytes: Uint8Array): CanLose {
  return decodeByTable(fieldsOfCanLose, bytes);
}

/** `quoratepb.MemberHealth` */
export interface MemberHealth {
  id: MemberId;
  name: string;
  role: string;
  zone: string;
  state: string;
  reason: string;
  lagEntries: number;
  isLagUnknown: boolean;
  lastContactMs: number;
  reconnections: number;
  peerUrls: string[];
  clientUrls: string[];
  isForeign: boolean;
  half: string;
}

const fieldsOfMemberHealth: FieldTable = [
  [1, "id", "bigUint64"],
  [2, "name", "string"],
  [3, "role", "string"],
  [4, "zone", "string"],
  [5, "state", "string"],
  [6, "reason", "string"],
  [7, "lagEntries", "uint64"],
  [8, "isLagUnknown", "bool"],
  [9, "lastContactMs", "int64"],
  [10, "reconnections", "uint32"],
  [11, "peerUrls", "string", true],
  [12, "clientUrls", "string", true],
  [13, "isForeign", "bool"],
  [14, "half", "string"],
];

export function newMemberHealth(): MemberHealth {
  return newByTable(fieldsOfMemberHealth);
}

export function writeMemberHealth(w: Writer, m: Partial<MemberHealth>): void {
  writeByTable(fieldsOfMemberHealth, w, m);
}

export function encodeMemberHealth(m: Partial<MemberHealth>): Uint8Array {
  return encodeByTable(fieldsOfMemberHealth, m);
}

export function readMemberHealth(r: Reader, end: number): MemberHealth {
  return readByTable(fieldsOfMemberHealth, r, end);
}

export function decodeMemberHealth(bytes: Uint8Array): MemberHealth {
  return decodeByTable(fieldsOfMemberHealth, bytes);
}

/** `quoratepb.ClusterStatusResponse` */
export interface ClusterStatusResponse {
  header: ResponseHeader | undefined;
  leader: MemberId;
  hasQuorum: boolean;
  voters: number;
  quorum: number;
  canLose: CanLose | undefined;
  members: MemberHealth[];
  commitIndex: number;
  missingGuarantees: string[];
  operation: string;
}

const fieldsOfClusterStatusResponse: FieldTable = [
  [1, "header", [readResponseHeader, writeResponseHeader]],
  [2, "leader", "bigUint64"],
  [3, "hasQuorum", "bool"],
  [4, "voters", "uint32"],
  [5, "quorum", "uint32"],
  [6, "canLose", () => fieldsOfCanLose],
  [7, "members", () => fieldsOfMemberHealth, true],
  [8, "commitIndex", "uint64"],
  [9, "missingGuarantees", "string", true],
  [10, "operation", "string"],
];

export function newClusterStatusResponse(): ClusterStatusResponse {
  return newByTable(fieldsOfClusterStatusResponse);
}

export function writeClusterStatusResponse(w: Writer, m: Partial<ClusterStatusResponse>): void {
  writeByTable(fieldsOfClusterStatusResponse, w, m);
}

export function encodeClusterStatusResponse(m: Partial<ClusterStatusResponse>): Uint8Array {
  return encodeByTable(fieldsOfClusterStatusResponse, m);
}

export function readClusterStatusResponse(r: Reader, end: number): ClusterStatusResponse {
  return readByTable(fieldsOfClusterStatusResponse, r, end);
}

export function decodeClusterStatusResponse(bytes: Uint8Array): ClusterStatusResponse {
  return decodeByTable(fieldsOfClusterStatusResponse, bytes);
}

/** `quoratepb.MemberEdit` */
export interface MemberEdit {
  action: string;
  member: string;
  peerUrls: string[];
  zone: string;
  id: MemberId;
}

const fieldsOfMemberEdit: FieldTable = [
  [1, "action", "string"],
  [2, "member", "string"],
  [3, "peerUrls", "string", true],
  [4, "zone", "string"],
  [5, "id", "bigUint64"],
];

export function newMemberEdit(): MemberEdit {
  return newByTable(fieldsOfMemberEdit);
}

export function writeMemberEdit(w: Writer, m: Partial<MemberEdit>): void {
  writeByTable(fieldsOfMemberEdit, w, m);
}

export function encodeMemberEdit(m: Partial<MemberEdit>): Uint8Array {
  return encodeByTable(fieldsOfMemberEdit, m);
}

export function readMemberEdit(r: Reader, end: number): MemberEdit {
  return readByTable(fieldsOfMemberEdit, r, end);
}

export function decodeMemberEdit(bytes: Uint8Array): MemberEdit {
  return decodeByTable(fieldsOfMemberEdit, bytes);
}

/** `quoratepb.PlanStep` */
export interface PlanStep {
  action: string;
  description: string;
  voters: string[];
  outgoing: string[];
  canLose: CanLose | undefined;
  mustBeUp: string[];
  reversible: boolean;
}

const fieldsOfPlanStep: FieldTable = [
  [1, "action", "string"],
  [2, "description", "string"],
  [3, "voters", "string", true],
  [4, "outgoing", "string", true],
  [5, "canLose", () => fieldsOfCanLose],
  [6, "mustBeUp", "string", true],
  [7, "reversible", "bool"],
];

export function newPlanStep(): PlanStep {
  return newByTable(fieldsOfPlanStep);
}

export function writePlanStep(w: Writer, m: Partial<PlanStep>): void {
  writeByTable(fieldsOfPlanStep, w, m);
}

export function encodePlanStep(m: Partial<PlanStep>): Uint8Array {
  return encodeByTable(fieldsOfPlanStep, m);
}

export function readPlanStep(r: Reader, end: number): PlanStep {
  return readByTable(fieldsOfPlanStep, r, end);
}

export function decodePlanStep(bytes: Uint8Array): PlanStep {
  return decodeByTable(fieldsOfPlanStep, bytes);
}

/** `quoratepb.Plan` */
export interface Plan {
  edits: MemberEdit[];
  before: PlanStep | undefined;
  steps: PlanStep[];
  after: PlanStep | undefined;
  configuration: string;
  isSingleSteps: boolean;
  missingGuarantees: string[];
}

const fieldsOfPlan: FieldTable = [
  [1, "edits", () => fieldsOfMemberEdit, true],
  [2, "before", () => fieldsOfPlanStep],
  [3, "steps", () => fieldsOfPlanStep, true],
  [4, "after", () => fieldsOfPlanStep],
  [5, "configuration", "string"],
  [6, "isSingleSteps", "bool"],
  [7, "missingGuarantees", "string", true],
];

export function newPlan(): Plan {
  return newByTable(fieldsOfPlan);
}

export function writePlan(w: Writer, m: Partial<Plan>): void {
  writeByTable(fieldsOfPlan, w, m);
}

export function encodePlan(m: Partial<Plan>): Uint8Array {
  return encodeByTable(fieldsOfPlan, m);
}

export function readPlan(r: Reader, end: number): Plan {
  return readByTable(fieldsOfPlan, r, end);
}

export function decodePlan(bytes: Uint8Array): Plan {
  return decodeByTable(fieldsOfPlan, bytes);
}

/** `quoratepb.PlanRequest` */
export interface PlanRequest {
  edits: MemberEdit[];
}

const fieldsOfPlanRequest: FieldTable = [
  [1, "edits", () => fieldsOfMemberEdit, true],
];

export function newPlanRequest(): PlanRequest {
  return newByTable(fieldsOfPlanRequest);
}

export function writePlanRequest(w: Writer, m: Partial<PlanRequest>): void {
  writeByTable(fieldsOfPlanRequest, w, m);
}

export function encodePlanRequest(m: Partial<PlanRequest>): Uint8Array {
  return encodeByTable(fieldsOfPlanRequest, m);
}

export function readPlanRequest(r: Reader, end: number): PlanRequest {
  return readByTable(fieldsOfPlanRequest, r, end);
}

export function decodePlanRequest(bytes: Uint8Array): PlanRequest {
  return decodeByTable(fieldsOfPlanRequest, bytes);
}

/** `quoratepb.ApplyRequest` */
export interface ApplyRequest {
  edits: MemberEdit[];
  id: string;
  configuration: string;
  allowLowerTolerance: boolean;
  waitTimeoutMs: number;
  requestedBy: string;
}

const fieldsOfApplyRequest: FieldTable = [
  [1, "edits", () => fieldsOfMemberEdit, true],
  [2, "id", "string"],
  [3, "configuration", "string"],
  [4, "allowLowerTolerance", "bool"],
  [5, "waitTimeoutMs", "uint64"],
  [6, "requestedBy", "string"],
];

export function newApplyRequest(): ApplyRequest {
  return newByTable(fieldsOfApplyRequest);
}

export function writeApplyRequest(w: Writer, m: Partial<ApplyRequest>): void {
  writeByTable(fieldsOfApplyRequest, w, m);
}

export function encodeApplyRequest(m: Partial<ApplyRequest>): Uint8Array {
  return encodeByTable(fieldsOfApplyRequest, m);
}

export function readApplyRequest(r: Reader, end: number): ApplyRequest {
  return readByTable(fieldsOfApplyRequest, r, end);
}

export function decodeApplyRequest(bytes: Uint8Array): ApplyRequest {
  return decodeByTable(fieldsOfApplyRequest, bytes);
}

/** `quoratepb.OperationRequest` */
export interface OperationRequest {
  id: string;
}

const fieldsOfOperationRequest: FieldTable = [
  [1, "id", "string"],
];

export function newOperationRequest(): OperationRequest {
  return newByTable(fieldsOfOperationRequest);
}

export function writeOperationRequest(w: Writer, m: Partial<OperationRequest>): void {
  writeByTable(fieldsOfOperationRequest, w, m);
}

export function encodeOperationRequest(m: Partial<OperationRequest>): Uint8Array {
  return encodeByTable(fieldsOfOperationRequest, m);
}

export function readOperationRequest(r: Reader, end: number): OperationRequest {
  return readByTable(fieldsOfOperationRequest, r, end);
}

export function decodeOperationRequest(bytes: Uint8Array): OperationRequest {
  return decodeByTable(fieldsOfOperationRequest, bytes);
}

/** `quoratepb.CatchUp` */
export interface CatchUp {
  member: string;
  unit: string;
  done: number;
  total: number;
}

const fieldsOfCatchUp: FieldTable = [
  [1, "member", "string"],
  [2, "unit", "string"],
  [3, "done", "uint64"],
  [4, "total", "uint64"],
];

export function newCatchUp(): CatchUp {
  return newByTable(fieldsOfCatchUp);
}

export function writeCatchUp(w: Writer, m: Partial<CatchUp>): void {
  writeByTable(fieldsOfCatchUp, w, m);
}

export function encodeCatchUp(m: Partial<CatchUp>): Uint8Array {
  return encodeByTable(fieldsOfCatchUp, m);
}

export function readCatchUp(r: Reader, end: number): CatchUp {
  return readByTable(fieldsOfCatchUp, r, end);
}

export function decodeCatchUp(bytes: Uint8Array): CatchUp {
  return decodeByTable(fieldsOfCatchUp, bytes);
}

/** `quoratepb.Operation` */
export interface Operation {
  id: string;
  state: string;
  reason: string;
  plan: Plan | undefined;
  requestedBy: string;
  startedAtMs: number;
  endedAtMs: number;
  index: number;
  allowLowerTolerance: boolean;
  waitTimeoutMs: number;
  ending: string;
  stepsDone: number;
  waitingFor: string;
  catchUps: CatchUp[];
}

const fieldsOfOperation: FieldTable = [
  [1, "id", "string"],
  [2, "state", "string"],
  [3, "reason", "string"],
  [4, "plan", () => fieldsOfPlan],
  [5, "requestedBy", "string"],
  [6, "startedAtMs", "uint64"],
  [7, "endedAtMs", "uint64"],
  [8, "index", "uint64"],
  [9, "allowLowerTolerance", "bool"],
  [10, "waitTimeoutMs", "uint64"],
  [11, "ending", "string"],
  [12, "stepsDone", "uint32"],
  [13, "waitingFor", "string"],
  [14, "catchUps", () => fieldsOfCatchUp, true],
];

export function newOperation(): Operation {
  return newByTable(fieldsOfOperation);
}

export function writeOperation(w: Writer, m: Partial<Operation>): void {
  writeByTable(fieldsOfOperation, w, m);
}

export function encodeOperation(m: Partial<Operation>): Uint8Array {
  return encodeByTable(fieldsOfOperation, m);
}

export function readOperation(r: Reader, end: number): Operation {
  return readByTable(fieldsOfOperation, r, end);
}

export function decodeOperation(bytes: Uint8Array): Operation {
  return decodeByTable(fieldsOfOperation, bytes);
}

/** `quoratepb.HistoryRequest` */
export interface HistoryRequest {
}

const fieldsOfHistoryRequest: FieldTable = [
];

export function newHistoryRequest(): HistoryRequest {
  return newByTable(fieldsOfHistoryRequest);
}

export function writeHistoryRequest(w: Writer, m: Partial<HistoryRequest>): void {
  writeByTable(fieldsOfHistoryRequest, w, m);
}

export function encodeHistoryRequest(m: Partial<HistoryRequest>): Uint8Array {
  return encodeByTable(fieldsOfHistoryRequest, m);
}

export function readHistoryRequest(r: Reader, end: number): HistoryRequest {
  return readByTable(fieldsOfHistoryRequest, r, end);
}

export function decodeHistoryRequest(bytes: Uint8Array): HistoryRequest {
  return decodeByTable(fieldsOfHistoryRequest, bytes);
}

/** `quoratepb.HistoryResponse` */
export interface HistoryResponse {
  operations: Operation[];
}

const fieldsOfHistoryResponse: FieldTable = [
  [1, "operations", () => fieldsOfOperation, true],
];

export function newHistoryResponse(): HistoryResponse {
  return newByTable(fieldsOfHistoryResponse);
}

export function writeHistoryResponse(w: Writer, m: Partial<HistoryResponse>): void {
  writeByTable(fieldsOfHistoryResponse, w, m);
}

export function encodeHistoryResponse(m: Partial<HistoryResponse>): Uint8Array {
  return encodeByTable(fieldsOfHistoryResponse, m);
}

export function readHistoryResponse(r: Reader, end: number): HistoryResponse {
  return readByTable(fieldsOfHistoryResponse, r, end);
}

export function decodeHistoryResponse(bytes: Uint8Array): HistoryResponse {
  return decodeByTable(fieldsOfHistoryResponse, bytes);
}

/** `quoratepb.CheckPeerRequest` */
export interface CheckPeerRequest {
  peerUrls: string[];
  token: string;
}

const fieldsOfCheckPeerRequest: FieldTable = [
  [1, "peerUrls", "string", true],
  [2, "token", "string"],
];

export function newCheckPeerRequest(): CheckPeerRequest {
  return newByTable(fieldsOfCheckPeerRequest);
}

export function writeCheckPeerRequest(w: Writer, m: Partial<CheckPeerRequest>): void {
  writeByTable(fieldsOfCheckPeerRequest, w, m);
}

export function encodeCheckPeerRequest(m: Partial<CheckPeerRequest>): Uint8Array {
  return encodeByTable(fieldsOfCheckPeerRequest, m);
}

export function readCheckPeerRequest(r: Reader, end: number): CheckPeerRequest {
  return readByTable(fieldsOfCheckPeerRequest, r, end);
}

export function decodeCheckPeerRequest(bytes: Uint8Array): CheckPeerRequest {
  return decodeByTable(fieldsOfCheckPeerRequest, bytes);
}

/** `quoratepb.CheckPeerResponse` */
export interface CheckPeerResponse {
}

const fieldsOfCheckPeerResponse: FieldTable = [
];

export function newCheckPeerResponse(): CheckPeerResponse {
  return newByTable(fieldsOfCheckPeerResponse);
}

export function writeCheckPeerResponse(w: Writer, m: Partial<CheckPeerResponse>): void {
  writeByTable(fieldsOfCheckPeerResponse, w, m);
}

export function encodeCheckPeerResponse(m: Partial<CheckPeerResponse>): Uint8Array {
  return encodeByTable(fieldsOfCheckPeerResponse, m);
}

export function readCheckPeerResponse(r: Reader, end: number): CheckPeerResponse {
  return readByTable(fieldsOfCheckPeerResponse, r, end);
}

export function decodeCheckPeerResponse(bytes: Uint8Array): CheckPeerResponse {
  return decodeByTable(fieldsOfCheckPeerResponse, bytes);
}

/** Full method names of `quoratepb.Membership`. */
export const MembershipMethods = {
  status: "/quoratepb.Membership/Status",
  plan: "/quoratepb.Membership/Plan",
  apply: "/quoratepb.Membership/Apply",
  watch: "/quoratepb.Membership/Watch",
  cancel: "/quoratepb.Membership/Cancel",
  history: "/quoratepb.Membership/History",
  checkPeer: "/quoratepb.Membership/CheckPeer",
} as const;
