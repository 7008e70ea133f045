/** A report as text for people. */
import { escapeControls, plural } from "@quorate/base";
import { counted, type Finding, needsAction, type DoctorReport, type Step } from "./finding.ts";

function stepLines({ text, command, on, onlyIf }: Step, at: number): string[] {
  const where = [onlyIf === undefined ? "" : `only if ${onlyIf}`, on === undefined ? "" : `on ${on}`].filter(
    (part) => part !== "",
  );
  return [
    `  ${at + 1}. ${where.length === 0 ? "" : `[${where.join(", ")}] `}${text}`,
    ...(command === undefined ? [] : [`       ${command}`]),
  ];
}

const detailLines = ({ evidence, steps }: Pick<Finding, "evidence" | "steps">): string[] => [
  ...evidence.map((line) => `  - ${line}`),
  ...steps.flatMap(stepLines),
];

export function reportText({ summary, policy = [], findings, unchecked, recovery }: DoctorReport): string {
  const count = findings.filter(needsAction).length;
  const paragraphs = [
    count === 0 ? [summary, ...policy] : [summary],
    ...findings.map((finding) => [
      `${finding.severity.toUpperCase()}: ${finding.title} (${finding.code})`,
      ...detailLines(finding),
    ]),
    ...(count === 0 || policy.length === 0 ? [] : [policy]),
    ...(recovery === undefined ? [] : [["If the members cannot form a quorum again:", ...detailLines(recovery)]]),
    ...(unchecked.length === 0 ? [] : [["Not checked:", ...unchecked.map((line) => `  - ${line}`)]]),
    [count === 0 ? "Nothing needs action." : `${counted(count, "finding")} ${plural(count, "needs", "need")} action.`],
  ];
  // Names and errors come from other machines.
  return paragraphs.map((lines) => `${lines.map(escapeControls).join("\n")}\n`).join("\n");
}
