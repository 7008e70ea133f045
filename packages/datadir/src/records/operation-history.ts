/** Records the membership changes that belong to no operation. Every member derives the same row from their entries. */
import { type HistoryAction, type LayoutMember, nameOrId, newOperation, newPlan, stateOf } from "@quorate/api";
import type { LogIndex } from "@quorate/base";
import type { ChangeMarks, MembershipEffect, StateMachine } from "@quorate/state";
import { isPendingVoter } from "./pending-voters.ts";
import { zoneOf } from "./profiles.ts";
import { rowOfOperation } from "./operation-store.ts";

/** The longest text in a history row. Names and URLs can have 16 KiB, and all rows are written together. */
const textMax = 200;

/** Returns the members without knowledge of their health. A member that has ever started counts as healthy. */
export function recordedMembers(stateMachine: Pick<StateMachine, "membership" | "extension">): LayoutMember[] {
  return stateMachine.membership.list().map(({ id, name, peerUrls, isLearner }) => ({
    id,
    name,
    peerUrls,
    role: isPendingVoter(stateMachine, id) ? "pending-voter" : isLearner ? "learner" : "voter",
    half: stateMachine.membership.halfOf(id),
    zone: zoneOf(stateMachine, id),
    isHealthy: name !== "",
  }));
}

export interface RecordedChange {
  readonly effect: MembershipEffect;
  readonly marks: ChangeMarks;
  /** The members before the change. */
  readonly before: readonly LayoutMember[];
}

const actions: Readonly<Record<MembershipEffect["kind"], HistoryAction>> = {
  added: "add",
  promoted: "promote",
  demoted: "demote",
  updated: "update",
  removed: "remove",
};

export function recordChange(
  stateMachine: StateMachine,
  index: LogIndex,
  { effect, marks, before }: RecordedChange,
): void {
  const after = recordedMembers(stateMachine);
  const id = effect.kind === "removed" ? effect.id : effect.member.id;
  const member = (effect.kind === "removed" ? before : after).find((one) => one.id === id);
  const action: HistoryAction =
    effect.kind === "added" && member?.role === "learner" ? "add-learner" : actions[effect.kind];
  const urls = effect.kind === "added" || effect.kind === "updated" ? effect.member.peerUrls : [];
  const peerUrls = urls.slice(0, 4).map((url) => url.slice(0, textMax));
  const edit = { action, id, member: nameOrId(member ?? { id, name: "" }), peerUrls, zone: "" };
  // The marks come from the JSON of an entry, and may have any type.
  const atMs = Number.isSafeInteger(marks.atMs) ? Math.max(0, marks.atMs ?? 0) : 0;
  const { key, value } = rowOfOperation(stateMachine.extension, {
    ...newOperation(),
    index,
    state: "succeeded",
    ending: "",
    requestedBy: typeof marks.by === "string" ? marks.by.slice(0, textMax) : "",
    startedAtMs: atMs,
    endedAtMs: atMs,
    plan: { ...newPlan(), edits: [edit], before: stateOf(before), after: stateOf(after) },
  });
  stateMachine.extension.put(key, value, index);
}
