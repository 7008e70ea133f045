/** The output of both doctors. */
import { CommandError, Exit, type Io } from "../io.ts";
import { shown } from "../print/status-advice.ts";
import { counted, type Finding, type Report, type Step } from "./finding.ts";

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

function reportText({ summary, findings, unchecked, recovery }: Report): string {
  const paragraphs = [
    [summary],
    ...findings.map((finding) => [
      `${finding.severity.toUpperCase()}: ${finding.title} (${finding.code})`,
      ...detailLines(finding),
    ]),
    ...(recovery === undefined ? [] : [["If the members cannot form a quorum again:", ...detailLines(recovery)]]),
    ...(unchecked.length === 0 ? [] : [["Not checked:", ...unchecked.map((line) => `  - ${line}`)]]),
    [
      findings.length === 0
        ? "Nothing needs action."
        : `${counted(findings.length, "finding")} ${findings.length === 1 ? "needs" : "need"} action.`,
    ],
  ];
  // Names and errors come from other machines.
  return paragraphs.map((lines) => `${lines.map(shown).join("\n")}\n`).join("\n");
}

/** Returns a function that prints a report, and returns the exit code. @throws CommandError for an unknown form. */
export function reportPrinter(io: Io, form: string): (report: Report) => number {
  if (form !== "simple" && form !== "json")
    throw new CommandError(Exit.badFeature, "unsupported output format", "Use -w simple or json.");
  return (report) => {
    const isHealthy = report.findings.length === 0;
    io.out(form === "json" ? `${JSON.stringify({ isHealthy, ...report })}\n` : reportText(report));
    return isHealthy ? Exit.success : Exit.error;
  };
}
