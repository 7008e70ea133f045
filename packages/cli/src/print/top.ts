/** Prints what the clients of a cluster do. */
import { escapeControls } from "@quorate/base";
import { type Top, topCells, topColumns } from "@quorate/doctor";
import { keyReportPrinter, reportedKeyText } from "./key-report.ts";
import { columns } from "./table.ts";

function topText({ durationMs, members, total, clients, prefixes }: Top, isHex: boolean): string {
  if (members.length === 0) return "";
  const head = topColumns.map((name) => name.toUpperCase());
  const byClient = clients.map((row) => [...topCells(row), escapeControls(row.client)]);
  const byPrefix = prefixes.map((row) => [...topCells(row), reportedKeyText(row.prefix, isHex)]);
  return [
    `The clients of ${escapeControls(members.join(", "))} in ${durationMs / 1000} s:\n`,
    columns([[...head, "CLIENT"], [...topCells(total), "(total)"], ...byClient]),
    ...(byPrefix.length > 0 ? [columns([[...head, "PREFIX"], ...byPrefix])] : []),
  ].join("\n");
}

/** @throws CommandError for an unknown form. */
export function topPrinter(form: string, isHex: boolean): (top: Top) => string {
  return keyReportPrinter(form, isHex, topText);
}
