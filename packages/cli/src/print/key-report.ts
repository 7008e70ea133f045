/** Shared code of the reports that contain keys: `top` and `usage`. */
import { goQuoteBytes } from "@quorate/base";
import { CommandError, Exit } from "../io.ts";

const shownBytesMax = 200;

export function reportedKeyText(base64: string, isHex: boolean): string {
  const key = Buffer.from(base64, "base64");
  const start = key.subarray(0, shownBytesMax);
  const text = isHex ? start.toString("hex").replaceAll(/../g, "\\x$&") : goQuoteBytes(start).slice(1, -1);
  return key.length > shownBytesMax ? `${text}…` : text;
}

/** @throws CommandError for an unknown form. */
export function keyReportPrinter<Report>(
  form: string,
  isHex: boolean,
  textOf: (report: Report, isHex: boolean) => string,
): (report: Report) => string {
  if (form === "simple" || form === "table") return (report) => textOf(report, isHex);
  if (form !== "json") throw new CommandError(Exit.badFeature, "unsupported output format", "Use -w simple or json.");
  if (isHex) throw new CommandError(Exit.badArgs, "--hex has no effect with -w json, which has keys in base64");
  return (report) => `${JSON.stringify(report)}\n`;
}
