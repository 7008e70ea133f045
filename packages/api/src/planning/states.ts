/**
 * The states and actions of operations. Messages and stored rows have them as texts, because a newer release can add
 * more. Compare only the results of these functions, so that the compiler finds a wrong or a forgotten case.
 *
 * ```
 *   running ──────────────────────────────────▶ succeeded
 *      └──▶ running with an ending ──▶ cancelled, failed
 * ```
 */
import type { MemberEdit, Operation, Plan } from "../gen/quorate.gen.ts";

const operationStates = ["running", "succeeded", "cancelled", "failed"] as const;
export type OperationState = (typeof operationStates)[number];

/** The state that an operation takes after it has removed its learners. */
export type OperationEnding = Extract<OperationState, "cancelled" | "failed">;

/** The edits that an operator can ask for. */
export const editActions = ["add", "add-learner", "remove", "promote", "demote"] as const;
export type EditAction = (typeof editActions)[number];

/** The history also has changes of peer URLs. */
export type HistoryAction = EditAction | "update";

/** The only edit of an operation with which the policy transfers the leadership. */
export const leadAction = "move-leader";

/** The server adds the address to the name of each client, so no client has this one. */
export const policyRequester = "policy";

export const isByPolicy = ({ requestedBy }: Pick<Operation, "requestedBy">): boolean => requestedBy === policyRequester;

export type StepAction =
  "add-learner" | "catch-up" | "move-leader" | "enter-joint" | "leave-joint" | "promote" | "remove";

/** An edit that this release can execute. */
export interface KnownEdit extends MemberEdit {
  action: EditAction;
}

export interface KnownPlan extends Plan {
  edits: KnownEdit[];
}

/** An operation as this release writes it. */
export interface KnownOperation extends Operation {
  state: OperationState;
  ending: OperationEnding | "";
}

/** An operation with an `unknown` state counts as ended. */
export const stateOfOperation = ({ state }: Pick<Operation, "state">): OperationState | "unknown" =>
  operationStates.find((known) => known === state) ?? "unknown";

export const isRunning = (operation: Pick<Operation, "state">): boolean => stateOfOperation(operation) === "running";

/** Returns undefined if the operation has ended. The ending of a newer release counts as a failure. */
export function asRunning(operation: Operation): KnownOperation | undefined {
  if (!isRunning(operation)) return undefined;
  const { ending } = operation;
  return { ...operation, state: "running", ending: ending === "" || ending === "cancelled" ? ending : "failed" };
}

export const actionOf = ({ action }: Pick<MemberEdit, "action">): EditAction | "unknown" =>
  editActions.find((known) => known === action) ?? "unknown";

export const isKnownEdit = (edit: MemberEdit): edit is KnownEdit => actionOf(edit) !== "unknown";

export const isKnownPlan = (plan: Plan): plan is KnownPlan => plan.edits.every(isKnownEdit);

/** Returns the edits of an operation, without those of a newer release. */
export const knownEditsOf = ({ plan }: Pick<Operation, "plan">): KnownEdit[] => plan?.edits.filter(isKnownEdit) ?? [];
