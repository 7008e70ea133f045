/** Prints the report of `quoratectl doctor` and `quorateutl doctor`. */
import { needsAction, type DoctorReport, reportText } from "@quorate/doctor";
import { CommandError, Exit, type Io, outputColumns } from "../io.ts";

/** Returns a function that prints a report, and returns the exit code. @throws CommandError for an unknown form. */
export function reportPrinter(io: Io, form: string): (report: DoctorReport) => number {
  if (form !== "simple" && form !== "json")
    throw new CommandError(Exit.badFeature, "unsupported output format", "Use -w simple or json.");
  return (report) => {
    const isHealthy = !report.findings.some(needsAction);
    io.out(form === "json" ? `${JSON.stringify({ isHealthy, ...report })}\n` : reportText(report, outputColumns(io)));
    return isHealthy ? Exit.success : Exit.error;
  };
}
