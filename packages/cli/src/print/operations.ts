/** The output of `member plan`, `apply`, `cancel` and `history`. */
import {
  canLoseText,
  editText,
  fitAdvice,
  type MemberEdit,
  type Operation,
  type Plan,
  type PlanStep,
  quorumOf,
  stateOfOperation,
  survivesLess,
} from "@quorate/api";
import { escapeControls, hexId, noMember } from "@quorate/base";
import { asciiTable, columns } from "./table.ts";

function stateJson(step: PlanStep | undefined): object {
  const { voters = [], outgoing = [], canLose, mustBeUp = [] } = step ?? {};
  return {
    voters: voters.length,
    quorum: quorumOf(voters.length),
    canLose: { members: canLose?.members ?? 0, zones: canLose?.zones ?? 0 },
    voterNames: voters,
    ...(outgoing.length > 0 && {
      outgoing: { voters: outgoing.length, quorum: quorumOf(outgoing.length), voterNames: outgoing },
    }),
    mustBeUp,
  };
}

const editJson = ({ id, ...edit }: MemberEdit): object => ({ ...edit, id: id === noMember ? "" : hexId(id) });

export function planJson(plan: Plan): object {
  return {
    steps: plan.steps.map((step) => ({
      action: step.action,
      description: step.description,
      ...stateJson(step),
      reversible: step.reversible,
    })),
    edits: plan.edits.map(editJson),
    before: stateJson(plan.before),
    after: stateJson(plan.after),
    lowersTolerance: survivesLess(plan.after, plan.before),
    singleSteps: plan.isSingleSteps,
    missingGuarantees: plan.missingGuarantees,
  };
}

const timeOf = (ms: number): string | null => (ms === 0 || ms > 8e15 ? null : new Date(ms).toISOString());

export function operationJson({ id, state, reason, requestedBy, startedAtMs, endedAtMs, plan }: Operation): object {
  const times = { startedAt: timeOf(startedAtMs), endedAt: timeOf(endedAtMs) };
  return { id, state, reason, requestedBy, ...times, ...(plan && planJson(plan)) };
}

function table(header: readonly string[], rows: readonly (readonly string[])[], isBoxed: boolean): string {
  const cells = rows.map((row) => row.map(escapeControls));
  return isBoxed ? asciiTable(header, cells) : columns([header, ...cells]);
}

function stateCells(step: PlanStep | undefined): string[] {
  const halves = [step?.outgoing ?? [], step?.voters ?? []].filter((half) => half.length > 0);
  return [
    halves.map((half) => half.join(",")).join(" + "),
    halves.map((half) => quorumOf(half.length)).join(" + "),
    canLoseText(step, ", "),
    step?.mustBeUp.join(",") || "-",
  ];
}

/** Returns the table of the steps, and what is at risk. */
export function planText(plan: Plan, isBoxed: boolean): string {
  const { before, steps, after, missingGuarantees } = plan;
  const rows = steps.map((step, at) => [
    String(at + 1),
    step.description,
    ...stateCells(step),
    step.reversible ? "yes" : "no",
  ]);
  const header = ["#", "STEP", "VOTERS", "QUORUM", "CAN LOSE", "MUST BE UP", "UNDO"];
  const weaker = steps.flatMap((step, at) => (survivesLess(step, before) ? at + 1 : []));
  const verdict = survivesLess(after, before)
    ? `WARNING: the cluster can lose ${canLoseText(before)} now, but only ${canLoseText(after)} afterwards. This needs --allow-lower-tolerance.`
    : weaker.length > 0
      ? `WARNING: the cluster survives less than now after step ${weaker.join(", ")}. In the end it can lose ${canLoseText(after)}.`
      : `No step survives less than the cluster does now. In the end it can lose ${canLoseText(after)}.`;
  const missing =
    missingGuarantees.length === 0
      ? []
      : ["", "Missing guarantees:", ...missingGuarantees.map((text) => `  ${escapeControls(text)}`)];
  return `${table(header, [["", "now", ...stateCells(before), ""], ...rows], isBoxed)}\n${[verdict, ...missing].join("\n")}\n`;
}

const startText = ({ startedAtMs }: Operation): string => timeOf(startedAtMs)?.replace(/\.\d+/, "") ?? "unknown";
const changeText = ({ plan }: Operation): string =>
  (plan?.edits ?? []).map((edit) => editText(edit).slice(2)).join("; ");
const reasonOf = (operation: Operation): string =>
  stateOfOperation(operation) === "cancelled" ? "" : operation.reason;

/** Returns an operation as a paragraph, with a line for each fact that it has. */
function historyParagraph(operation: Operation, width: number): string {
  const { id, state, requestedBy, plan } = operation;
  const canLose = `${canLoseText(plan?.after)} (before: ${canLoseText(plan?.before)})`;
  const facts = Object.entries({
    change: changeText(operation),
    reason: reasonOf(operation),
    by: requestedBy,
    voters: plan?.after?.voters.join(", ") ?? "",
    "can lose": plan?.after === undefined ? "" : canLose,
  });
  const indent = " ".repeat(12);
  const lines = facts.flatMap(([label, text]) =>
    text === ""
      ? []
      : fitAdvice(indent + escapeControls(text), width).map((line, at) =>
          at === 0 ? `  ${label}:`.padEnd(indent.length) + line.trimStart() : line,
        ),
  );
  const title = escapeControls(`${startText(operation)}  ${state}  ${id || "(single change)"}`);
  return `${[...fitAdvice(title, width), ...lines].join("\n")}\n`;
}

/** Returns a row for each operation, or paragraphs if such a table would be wider than `width`. */
export function historyText(operations: readonly Operation[], isBoxed: boolean, width: number): string {
  if (operations.length === 0) return "The cluster has recorded no change of members.\n";
  const text = historyTable(operations, isBoxed);
  if (text.split("\n").every((line) => line.length <= width)) return text;
  return operations.map((operation) => historyParagraph(operation, width)).join("\n");
}

function historyTable(operations: readonly Operation[], isBoxed: boolean): string {
  const counts = (step: PlanStep | undefined): string => `${step?.canLose?.members ?? 0}/${step?.canLose?.zones ?? 0}`;
  const rows = operations.map((one) => [
    startText(one),
    one.id || "(single change)",
    one.requestedBy || "unknown",
    changeText(one),
    one.plan?.after?.voters.join(",") ?? "",
    `${counts(one.plan?.before)} -> ${counts(one.plan?.after)}`,
    reasonOf(one) === "" ? one.state : `${one.state}: ${one.reason}`,
  ]);
  return table(
    ["STARTED", "OPERATION", "BY", "CHANGE", "VOTERS AFTER", "CAN LOSE (MEMBERS/ZONES)", "STATE"],
    rows,
    isBoxed,
  );
}
