/** A report as text for people. */
import { fitAdvice, fitCommand } from "@quorate/api";
import { escapeControls, plural } from "@quorate/base";
import { counted, type Finding, needsAction, type DoctorReport, type Step } from "./finding.ts";

function stepLines({ text, command, on, onlyIf }: Step, at: number, columns: number): string[] {
  const where = [onlyIf === undefined ? "" : `only if ${onlyIf}`, on === undefined ? "" : `on ${on}`].filter(
    (part) => part !== "",
  );
  const line = `  ${at + 1}. ${where.length === 0 ? "" : `[${where.join(", ")}] `}${text}`;
  return [
    ...fitAdvice(escapeControls(line), columns, "     "),
    ...(command === undefined ? [] : fitCommand(escapeControls(command), "       ", columns)),
  ];
}

/** @param columns the width of the terminal. Without one, no line is wrapped. */
export function reportText(
  { summary, policy = [], findings, unchecked, recovery }: DoctorReport,
  columns: number = Number.POSITIVE_INFINITY,
): string {
  // Names and errors come from other machines.
  const prose = (...lines: readonly string[]): string[] =>
    lines.flatMap((line) => fitAdvice(escapeControls(line), columns));
  const items = (lines: readonly string[]): string[] =>
    lines.flatMap((line) => fitAdvice(`  - ${escapeControls(line)}`, columns, "    "));
  const details = ({ evidence, steps }: Pick<Finding, "evidence" | "steps">): string[] => [
    ...items(evidence),
    ...steps.flatMap((step, at) => stepLines(step, at, columns)),
  ];
  const count = findings.filter(needsAction).length;
  const paragraphs = [
    prose(summary, ...(count === 0 ? policy : [])),
    ...findings.map((finding) => [
      ...prose(`${finding.severity.toUpperCase()}: ${finding.title} (${finding.code})`),
      ...details(finding),
    ]),
    ...(count === 0 || policy.length === 0 ? [] : [prose(...policy)]),
    ...(recovery === undefined ? [] : [["If the members cannot form a quorum again:", ...details(recovery)]]),
    ...(unchecked.length === 0 ? [] : [["Not checked:", ...items(unchecked)]]),
    [count === 0 ? "Nothing needs action." : `${counted(count, "finding")} ${plural(count, "needs", "need")} action.`],
  ];
  return paragraphs.map((lines) => `${lines.join("\n")}\n`).join("\n");
}
