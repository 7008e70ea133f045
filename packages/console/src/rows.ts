/** Converts the messages of a cluster to those of the page, and back. */
import {
  editText,
  faultPhrases,
  type MemberHealth,
  type Operation,
  type PlanStep,
  roleText,
  transferTrouble,
} from "@quorate/api";
import { hexId, parseHexId } from "@quorate/base";
import type { MemberRow, OperationRow, StepRow } from "./messages.ts";

/** The page has asked for something that cannot be done. The message is for the user. */
export class Refusal extends Error {}

/** The user has not seen all that a deletion would delete, and may overrule this. */
export class NewerWritesRefusal extends Refusal {}

/** The change has ended, and has left out a part. Another attempt would not help. */
export class PartialRefusal extends Refusal {}

export function bytesOf(base64: unknown): Buffer {
  if (typeof base64 !== "string" || !/^[\w+/]*={0,2}$/.test(base64))
    throw new Refusal("a key or a value is not base64");
  return Buffer.from(base64, "base64");
}

export function parseIdField(text: unknown): bigint {
  const id = typeof text === "string" ? parseHexId(text) : undefined;
  if (id === undefined) throw new Refusal("an ID is not hexadecimal");
  return id;
}

export function counterOf(value: unknown): number {
  if (typeof value === "number" && Number.isSafeInteger(value) && value >= 0) return value;
  throw new Refusal("a revision or a page is no integer");
}

export const labelOf = ({ name, id }: Pick<MemberHealth, "name" | "id">): string => name || hexId(id);

export function faultText(member: MemberHealth, members: readonly MemberHealth[]): string {
  const phrases = faultPhrases(member, members).join(" and ").replace("-", " ");
  return member.transfer?.obstacle ? `${phrases}: ${transferTrouble(member.transfer)}` : phrases;
}

export function memberRow(
  member: MemberHealth,
  leader: bigint,
  more: Pick<MemberRow, "version" | "down" | "fault">,
): MemberRow {
  const { id, half, zone, state, reason, peerUrls, clientUrls } = member;
  const lagEntries = member.isLagUnknown ? undefined : member.lagEntries;
  return {
    id: hexId(id),
    label: labelOf(member),
    role: roleText(member),
    half,
    zone,
    state,
    reason,
    ...(member.cutFrom.length > 0 && { cutFrom: member.cutFrom.map(hexId) }),
    isLeader: id === leader,
    lagEntries,
    lagMs: member.lagMs,
    peerUrls,
    clientUrls,
    ...more,
  };
}

export function stepRow({
  description,
  voters,
  outgoing,
  canLose = { members: 0, zones: 0 },
  reversible,
}: PlanStep): StepRow {
  return { description, voters, outgoing, canLose, isReversible: reversible };
}

export function toOperationRow({
  id,
  state,
  reason,
  requestedBy,
  startedAtMs,
  plan,
  stepsDone,
  waitingFor,
  catchUps,
}: Operation): OperationRow {
  const edits = (plan?.edits ?? []).map((edit) => editText(edit).slice(2)).join("; ");
  const additions = (plan?.edits ?? []).flatMap(({ member: name, peerUrls, zone }) =>
    peerUrls.map((peerUrl) => ({ name, peerUrl, zone })),
  );
  return {
    id,
    state,
    reason,
    edits,
    additions,
    requestedBy,
    startedAtMs,
    steps: plan?.steps.map(stepRow) ?? [],
    stepsDone,
    waitingFor,
    catchUps,
  };
}
