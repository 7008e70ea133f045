/** Records the membership changes that belong to no operation. Every member derives the same row from their entries. */
import {
  actionOf,
  type HistoryAction,
  type LayoutMember,
  nameOrId,
  newOperation,
  newPlan,
  type Operation,
  type PlanStep,
  stateOf,
} from "@quorate/api";
import { hexId, type LogIndex } from "@quorate/base";
import type { ChangeMarks, MembershipEffect, StateMachine } from "@quorate/state";
import { isPendingVoter } from "./pending-voters.ts";
import { zoneOf } from "./profiles.ts";
import { allOperations, rowOfOperation } from "./operation-store.ts";
import { replacedKey } from "./row-keys.ts";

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

/**
 * Returns the history with what has become known since each row was written: the name of a member that was added before
 * its first start, and that a removal was part of a replacement. The rows stay, because all releases must derive the same.
 */
export function explainedHistory({
  membership,
  extension,
}: Pick<StateMachine, "membership" | "extension">): Operation[] {
  const operations = allOperations(extension);
  const edits = operations.flatMap(({ plan }) => plan?.edits ?? []);
  const known = [...edits.map(({ id, member }) => ({ id, name: member })), ...membership.list()];
  const names = new Map(
    known.flatMap((one) => (nameOrId(one) === hexId(one.id) ? [] : [[hexId(one.id), nameOrId(one)]])),
  );
  const named = (text: string): string => names.get(text) ?? text;
  const withNames = (step: PlanStep | undefined): PlanStep | undefined =>
    step && {
      ...step,
      voters: step.voters.map(named),
      outgoing: step.outgoing.map(named),
      mustBeUp: step.mustBeUp.map(named),
    };
  return operations.map((operation) => {
    const { id, plan, reason } = operation;
    if (plan === undefined) return operation;
    const isReplaced =
      id === "" && plan.edits.some((edit) => actionOf(edit) === "remove" && extension.get(replacedKey(edit.id)));
    return {
      ...operation,
      reason: isReplaced ? "its data was lost, and a machine with its name or address has replaced it" : reason,
      plan: {
        ...plan,
        edits: plan.edits.map((edit) => ({ ...edit, member: named(edit.member) })),
        before: withNames(plan.before),
        after: withNames(plan.after),
      },
    };
  });
}
